//! Copies images, volumes and containers one after the other. A container that was stopped for a copy is started again on the
//! source as soon as that copy cannot be completed.

use std::collections::BTreeSet;

use super::backups::BackupRoute;
use super::directory::MigrationDirectory;
use super::holds::CopyHold;
use super::meter::CopyMeter;
use super::origin::{SourceServer, find, is_stopped};
use super::originals::Originals;
use super::queue::{CopyQueue, NO_COPY, last_start};
use super::report::{CopyOutcome, MigrationReport};
use super::workload::MigratedWorkload;
use super::{copies, images};
use crate::session::{Session, failure};
use seedbed_host::archive::{ID_COUNT_KEY, IdCounts, shown};
use seedbed_model::{Config, Key, plural};
use seedbed_target_lxd::below_object;
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;

/// The copies of one run.
pub struct Copier<'a> {
    origin: &'a SourceServer,
    session: &'a Session,
    directory: &'a mut MigrationDirectory,
    report: &'a mut MigrationReport,
    queue: CopyQueue<'a>,
    originals: Originals<'a>,
    /// The copies that this run has made.
    fresh: BTreeSet<Key>,
    /// The originals that this run has tried to start again.
    released: BTreeSet<Key>,
}

impl<'a> Copier<'a> {
    pub fn new(
        (origin, session): (&'a SourceServer, &'a Session),
        queue: CopyQueue<'a>,
        directory: &'a mut MigrationDirectory,
        report: &'a mut MigrationReport,
    ) -> Self {
        let (originals, fresh, released) = (Originals::new(origin), BTreeSet::new(), BTreeSet::new());
        Self { origin, session, directory, report, queue, originals, fresh, released }
    }

    /// Copies all that can be copied now. One failure does not keep the other objects back.
    pub async fn copy_all(&mut self) {
        let (screen, count) = (self.session.screen, self.queue.images.len() + self.queue.workloads.len());
        let mut numbers = 1..;
        let mut meter =
            |label: &str| CopyMeter::new(screen, format!("[{}/{count}] {label}", numbers.next().unwrap_or_default()));
        self.clean_up(false).await;
        for key in self.queue.images.clone() {
            let meter = meter(&images::label(key));
            let result = self.copy_image(key, &meter).await;
            meter.end(&self.report.add(images::label(key), result));
        }
        for workload in self.queue.workloads.clone() {
            let meter = meter(&workload.key.to_string());
            let result = match self.queue.holds.get(&workload.original) {
                Some(CopyHold::Refused(why)) => Err(Failure::new(Exit::Refused, why)),
                Some(CopyHold::Waiting(why)) => Ok(CopyOutcome::Waiting(why.clone())),
                None => self.copy(&workload, &meter).await,
            };
            match result {
                Ok(CopyOutcome::Copied | CopyOutcome::Present) => drop(self.queue.complete.insert(workload.original)),
                _ => self.queue.hold(&workload.original, "it was not copied"),
            }
            meter.end(&self.report.add(workload.key.to_string(), result));
            self.clean_up(false).await;
        }
        self.clean_up(true).await;
    }

    /// Starts the originals again whose copies are held back, or at the end all without a complete copy. Then deletes the
    /// backups on the source.
    pub async fn clean_up(&mut self, is_end: bool) {
        loop {
            let is_in_vain =
                |key: &&Key| (is_end || self.queue.holds.contains_key(key)) && !self.origin.answer(key).is_null();
            let Some(container) = self.directory.progress.down.difference(&self.released).find(is_in_vain) else {
                break;
            };
            let container = container.clone();
            let meter = CopyMeter::new(self.session.screen, container.to_string());
            let result = meter.step("starting it again on the source", self.start_original(&container)).await;
            let runs = result.is_ok();
            meter.end(&self.report.add_original(container.to_string(), result));
            self.released.insert(container.clone());
            if runs {
                self.delete_outdated(&container).await;
            }
        }
        self.route().clean_up(self.directory).await;
    }

    async fn start_original(&mut self, container: &Key) -> Result<(), Failure> {
        let progress = &self.directory.progress;
        if let Some(copy) = self.queue.container(container).filter(|it| progress.is_incomplete(&it.key)) {
            let was_started = progress.started.contains(&copy.key);
            let may_run = match find(&self.session.client, &copy.path("")).await {
                Ok(found) => found.is_some_and(|it| was_started || it["status"] == "Running"),
                Err(_) => was_started,
            };
            if may_run {
                return Err(Failure::new(Exit::NotConverged, "its copy was started, and both have the same addresses"));
            }
        }
        let has_started = self.originals.start(container).await.map_err(failure)?;
        // One that has not stopped in time may yet do so, and its copy is then to be started.
        self.directory
            .record(|progress| (progress.down.remove(container), has_started && progress.stopped.remove(container)))
    }

    /// Deletes the copies that lack what a container writes from now on: incomplete ones, and the volumes that this run has
    /// copied, unless a copied container uses them.
    async fn delete_outdated(&mut self, container: &Key) {
        for workload in self.queue.workloads.clone().iter().rev().filter(|it| it.writers.contains(container)) {
            let (key, progress) = (&workload.key, &self.directory.progress);
            let is_ours = self.fresh.contains(key) || progress.is_incomplete(key);
            if !is_ours || workload.writers.iter().any(|it| self.queue.complete.contains(it)) {
                continue;
            }
            let deleted = match copies::delete(workload, self.session).await.map_err(failure) {
                Ok(false) => continue,
                Ok(true) => self.directory.record(|progress| progress.forget_copy(key)),
                Err(failure) => Err(failure),
            };
            let line = match deleted {
                Ok(()) => {
                    let why = format!("its copy was deleted, because {container} runs on the source again");
                    self.queue.hold(&workload.original, &why);
                    self.report.take_back(key.to_string(), why.clone());
                    format!("{key}: {why}")
                }
                Err(cause) => self.session.screen.talk.warning(&format!("the outdated copy of {key} stays: {cause}")),
            };
            self.session.screen.say(&line);
        }
    }

    fn route(&self) -> BackupRoute<'a> {
        BackupRoute { origin: self.origin, session: self.session }
    }

    async fn copy_image(&mut self, key: &Key, meter: &CopyMeter) -> Result<CopyOutcome, Failure> {
        let is_here = find(&self.session.client, &below_object(key, "", None)).await.map_err(failure)?.is_some();
        if is_here && self.directory.progress.done.contains(key) {
            return Ok(CopyOutcome::Present);
        }
        if !is_here {
            self.directory.record(|progress| (progress.sent.insert(key.clone()), progress.done.remove(key)))?;
            images::send(key, self.origin, self.session, meter).await?;
        }
        let is_ours = self.directory.progress.sent.contains(key);
        images::describe((key, is_ours), self.origin, self.session).await?;
        self.directory.record(|progress| progress.complete(key))?;
        Ok(if is_ours { CopyOutcome::Copied } else { CopyOutcome::Present })
    }

    async fn copy(&mut self, workload: &MigratedWorkload, meter: &CopyMeter) -> Result<CopyOutcome, Failure> {
        let (key, original) = (&workload.key, &workload.original);
        if !copies::exists(workload, self.session).await? {
            self.directory.record(|progress| progress.forget_copy(key))?;
            if let Some(why) = self.quiesce(workload, meter).await? {
                return Ok(CopyOutcome::Waiting(why));
            }
            self.send(workload, meter).await?;
        } else if self.directory.progress.done.contains(key) {
            // It may have been stopped for a new copy of a volume.
            let queue = &self.queue;
            if !queue.workloads.iter().any(|it| it.is_volume_of(original) && queue.holds.contains_key(&it.original)) {
                self.directory.record(|progress| progress.down.remove(original))?;
            }
            return Ok(CopyOutcome::Present);
        } else if !self.directory.progress.sent.contains(key) {
            return Err(Failure::new(Exit::Refused, NO_COPY));
        }
        let (mut declared, id_count) =
            (workload.declared.clone(), self.directory.progress.id_counts.get(&key.to_string()).copied());
        // The key came with the import. One that no manifest declares is left alone by later applies.
        if let Some(count) = id_count.filter(|_| declared.spec.config().value(ID_COUNT_KEY).is_some()) {
            let raised = Config::from([(ID_COUNT_KEY, count.to_string().as_str())]);
            declared.spec.set_config(&declared.spec.config().overlaid(&raised));
        }
        meter.step("finishing", copies::declare(workload, declared, self.session)).await?;
        if self.queue.policy.start && self.directory.progress.stopped.contains(original) {
            meter.step("starting", self.start_copy(workload)).await?;
        }
        if let Some(count) = id_count {
            self.note(format!(
                "{key}: it has got {ID_COUNT_KEY}={count} for the owners of its files: declare that too"
            ));
        }
        self.directory.record(|it| {
            it.complete(key);
            it.down.remove(original);
            it.started.remove(key);
        })?;
        Ok(CopyOutcome::Copied)
    }

    /// Stops the containers that write to a workload, or returns why it has to wait.
    async fn quiesce(&mut self, workload: &MigratedWorkload, meter: &CopyMeter) -> Result<Option<String>, Failure> {
        let (origin, policy, mut running) = (self.origin, self.queue.policy, Vec::new());
        for key in &workload.writers {
            let now = find(&origin.client, &origin.path(key, "")).await.map_err(failure)?;
            match (now.filter(|now| !is_stopped(now)), self.queue.obstacle(key)) {
                (Some(_), Some(why)) if !policy.live => return Ok(Some(why)),
                (Some(now), None) if now["ephemeral"] != true => running.push(key),
                _ => {}
            }
        }
        for key in running {
            self.directory
                .record(|progress| (progress.stopped.insert(key.clone()), progress.down.insert(key.clone())))?;
            let stop = self.originals.stop(key, policy.stop.unwrap_or_default());
            if let Err(cause) = meter.step(&format!("stopping {key}"), stop).await {
                return Err(Failure::because(format!("stop {key} on the source"), &cause)
                    .detail("it may still shut down")
                    .hint("stop it there, or give it more time with --timeout"));
            }
        }
        Ok(None)
    }

    async fn send(&mut self, workload: &MigratedWorkload, meter: &CopyMeter) -> Result<(), Failure> {
        let (key, original) = (&workload.key, &workload.original);
        let starts = workload.writers.iter().map(|it| (it.to_string(), last_start(it, self.origin))).collect();
        self.directory.record(|progress| progress.last_starts.insert(original.to_string(), starts))?;
        let containers: Vec<IdCounts> =
            workload.writers.iter().filter_map(|it| self.queue.ids.get(it)).cloned().collect();
        let volumes = self.queue.workloads.iter().filter(|it| it.is_volume_of(original));
        let of_volumes = volumes.filter_map(|it| self.directory.progress.highest_ids.get(&it.key.to_string()));
        let id_count = of_volumes.filter_map(|id| containers.first()?.count_for(*id)).max();
        let scan = self.route().transfer(workload, (&containers, id_count), self.directory, meter).await?;
        self.fresh.insert(key.clone());
        if let Some((count, first)) = scan.devices {
            let (nodes, first) = (plural(count, "device node"), shown(first.as_os_str().as_encoded_bytes()));
            self.note(format!(
                "{key}: the copy lacks {nodes}, such as {first}: use a device of the type unix-char or unix-block"
            ));
        }
        Ok(())
    }

    async fn start_copy(&mut self, container: &MigratedWorkload) -> Result<(), Failure> {
        self.directory.record(|progress| progress.started.insert(container.key.clone()))?;
        let Err(cause) = copies::start(container, self.session).await else { return Ok(()) };
        if copies::keep_off(container, self.session).await.is_ok() {
            self.directory.record(|progress| progress.started.remove(&container.key))?;
        }
        Err(Failure::because("start the copy", &cause))
    }

    /// Says what has turned out to be different afterwards.
    fn note(&mut self, text: String) {
        self.session.screen.say(&text);
        self.report.note(text);
    }
}
