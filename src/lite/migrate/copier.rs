//! Copies images, volumes and containers one after the other. Volumes and containers travel as backups, which the source
//! keeps only while they are sent.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use hyper::header::CONTENT_TYPE;
use hyper::{Method, Request};
use serde_json::{Value, json};

use super::directory::MigrationDirectory;
use super::draft::is_of;
use super::meter::CopyMeter;
use super::origin::{SourceServer, call, find, finish};
use super::report::{CopyOutcome, MigrationReport};
use super::{archive, images};
use crate::apply::{self, How, Invocation};
use crate::follow::{Ended, Goal, follow};
use crate::session::{Session, failure};
use seedbed_api::paths::escape;
use seedbed_client::BodyReader;
use seedbed_kinds::Resource as _;
use seedbed_kinds::instance::Instance;
use seedbed_model::{Declared, Desired, Key, MemberName, Revision};
use seedbed_remote::{below_object, of_collection};
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;

/// How long the source keeps a backup that no run has deleted, and how long a member may take to unpack one.
const BACKUP_LIFETIME: Duration = Duration::from_secs(24 * 3600);

const STOPPED: &str = "Stopped";

/// What may be done about containers that run on the source.
#[derive(Clone, Copy)]
pub struct RunningPolicy {
    /// They are stopped, within this time.
    pub stop: Option<Duration>,
    /// Their copies are started.
    pub start: bool,
    /// They are copied while they run.
    pub live: bool,
}

/// A volume or a container of the manifests.
#[derive(Clone)]
struct Workload {
    key: Key,
    declared: Declared,
    /// Its key on the source.
    original: Key,
}

/// The copies of one run.
pub struct Copier<'a> {
    origin: &'a SourceServer,
    session: &'a Session,
    directory: &'a mut MigrationDirectory,
    policy: RunningPolicy,
    images: Vec<&'a Key>,
    /// Each container comes right after its volumes, so that it is off for as short a time as possible.
    workloads: Vec<Workload>,
}

impl<'a> Copier<'a> {
    /// Finds the originals of the declared volumes and containers.
    pub fn new(
        origin: &'a SourceServer,
        session: &'a Session,
        directory: &'a mut MigrationDirectory,
        policy: RunningPolicy,
        declared: &Desired,
    ) -> Result<Self, Failure> {
        let mut workloads = Vec::new();
        for (key, declared) in declared.objects.iter().filter(|(key, _)| super::draft::is_workload(key)) {
            let member = declared.members.keys().next();
            match original(key, member, origin, &directory.progress.places) {
                Some(original) => workloads.push(Workload { key: key.clone(), declared: declared.clone(), original }),
                None if directory.progress.done.contains(key) => {}
                None => {
                    let text = format!("{key} is in the manifests, and the source has no such object, or several");
                    return Err(Failure::new(Exit::Failed, text).hint("take it out of the manifests"));
                }
            }
        }
        workloads.sort_by_cached_key(|it| {
            (origin.users(&it.original).next().unwrap_or(&it.original).clone(), it.is_instance())
        });
        let images = images::all(origin, declared).filter(|(_, refusal)| refusal.is_none()).map(|(key, _)| key);
        Ok(Self { origin, session, directory, policy, images: images.collect(), workloads })
    }

    /// All that is copied, each with what is special about it.
    pub fn ahead(&self) -> Vec<(String, String)> {
        let of_workload = |it: &Workload| {
            let runs = |key: &Key| self.origin.answer(key)["status"] != STOPPED;
            let running: Vec<&Key> = self.writers(it).into_iter().filter(|key| runs(key)).collect();
            let how = match running.iter().find_map(|key| self.obstacle(key)) {
                _ if self.directory.progress.done.contains(&it.key) => "done in an earlier run".to_owned(),
                Some(_) if self.policy.live => "while it is in use".to_owned(),
                Some(why) => format!("not yet: {why}"),
                None if running.is_empty() => String::new(),
                None => {
                    format!("after stopping {}", Vec::from_iter(running.iter().map(ToString::to_string)).join(", "))
                }
            };
            (it.key.to_string(), how)
        };
        let images = self.images.iter().map(|key| (images::label(key), String::new()));
        images.chain(self.workloads.iter().map(of_workload)).collect()
    }

    /// Copies all that can be copied now. One failure does not keep the other objects back.
    pub async fn copy_all(&mut self, report: &mut MigrationReport) {
        let (screen, count) = (self.session.screen, self.images.len() + self.workloads.len());
        let mut numbers = 1..;
        let mut meter =
            |label: &str| CopyMeter::new(screen, format!("[{}/{count}] {label}", numbers.next().unwrap_or_default()));
        self.clean_up().await;
        for key in self.images.clone() {
            let meter = meter(&images::label(key));
            let result = self.copy_image(key, &meter).await;
            meter.end(&report.add(images::label(key), result));
        }
        let mut lacking = BTreeSet::new();
        for workload in self.workloads.clone() {
            let meter = meter(&workload.key.to_string());
            let needed = lacking.iter().find(|volume| self.origin.users(volume).any(|user| *user == workload.original));
            let result = match needed {
                Some(volume) => Ok(CopyOutcome::Waiting(format!("it needs {}", volume.unlocated()))),
                None => self.copy(&workload, &meter).await,
            };
            self.clean_up().await;
            if !matches!(result, Ok(CopyOutcome::Copied | CopyOutcome::Present)) {
                lacking.insert(workload.original.clone());
            }
            let is_off = self.directory.progress.stopped.contains(&workload.original);
            let result = result.map_err(|it| if is_off { it.hint("it was stopped on the source") } else { it });
            meter.end(&report.add(workload.key.to_string(), result));
        }
    }

    /// Deletes the backups that this migration has on the source, also those of a run that was killed.
    pub async fn clean_up(&mut self) {
        for key in self.directory.progress.packed.clone() {
            if let Err(failure) = self.delete_backups(&key).await {
                let text = format!("the backup of {key} stays on the source for a day: {}", failure.message);
                self.session.screen.say(&self.session.screen.talk.warning(&text));
            }
        }
    }

    async fn delete_backups(&mut self, key: &Key) -> Result<(), Failure> {
        let origin = self.origin;
        let urls = find(&origin.client, &origin.path(key, "/backups")).await.map_err(failure)?.unwrap_or_default();
        let names =
            urls.as_array().into_iter().flatten().filter_map(|url| url.as_str()?.split('?').next()?.rsplit('/').next());
        for name in names.filter(|name| name.starts_with(&self.directory.progress.backup_prefix)) {
            let path = origin.path(key, &format!("/backups/{name}"));
            call(&origin.client, Method::DELETE, &path, &Value::Null).await.map_err(failure)?;
        }
        self.directory.record(|progress| progress.packed.remove(key))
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
        self.directory.record(|progress| progress.done.insert(key.clone()))?;
        Ok(if is_ours { CopyOutcome::Copied } else { CopyOutcome::Present })
    }

    async fn copy(&mut self, workload: &Workload, meter: &CopyMeter) -> Result<CopyOutcome, Failure> {
        let key = &workload.key;
        let path = below_object(key, "", workload.member().filter(|_| !workload.is_instance()));
        if find(&self.session.client, &path).await.map_err(failure)?.is_none() {
            self.directory.record(|progress| (progress.sent.remove(key), progress.done.remove(key)))?;
            if let Some(volume) = self.outdated_volume(workload).filter(|_| !self.policy.live) {
                let why = format!("it has run since {volume} was copied: delete that copy to renew it, or add --live");
                return Ok(CopyOutcome::Waiting(why));
            }
            if let Some(why) = self.quiesce(workload, meter).await? {
                return Ok(CopyOutcome::Waiting(why));
            }
            let starts =
                self.origin.users(&workload.original).map(|it| (it.to_string(), self.last_start(it))).collect();
            self.directory.record(|progress| progress.last_starts.insert(workload.original.to_string(), starts))?;
            self.send(workload, meter).await?;
        } else if self.directory.progress.done.contains(key) {
            return Ok(CopyOutcome::Present);
        } else if !self.directory.progress.sent.contains(key) {
            return Err(Failure::new(Exit::Refused, "this cluster has one of that name, which is no copy")
                .hint("rename or delete it, or take this one out of the manifests"));
        }
        meter.step("finishing", self.declare(workload)).await?;
        if self.policy.start && self.directory.progress.stopped.contains(&workload.original) {
            meter.step("starting", self.start(key)).await?;
        }
        self.directory.record(|progress| progress.done.insert(key.clone()))?;
        Ok(CopyOutcome::Copied)
    }

    fn last_start(&self, container: &Key) -> String {
        self.origin.answer(container)["last_used_at"].as_str().unwrap_or_default().to_owned()
    }

    /// A volume whose copy may lack what a container has written to it.
    fn outdated_volume(&self, container: &Workload) -> Option<&Key> {
        let (name, now) = (container.original.to_string(), self.last_start(&container.original));
        let then =
            |volume: &Workload| self.directory.progress.last_starts.get(&volume.original.to_string())?.get(&name);
        self.workloads.iter().find(|volume| then(volume).is_some_and(|then| *then != now)).map(|volume| &volume.key)
    }

    /// The containers of the source that write to the files of a workload.
    fn writers<'w>(&'w self, workload: &'w Workload) -> Vec<&'w Key> {
        if workload.is_instance() { vec![&workload.original] } else { self.origin.users(&workload.original).collect() }
    }

    /// Why a running container of the source is not stopped.
    fn obstacle(&self, container: &Key) -> Option<String> {
        let why = if self.origin.answer(container)["ephemeral"] == true {
            "a stop would delete it, because it is ephemeral; --live copies without a stop"
        } else if !self.workloads.iter().any(|it| it.original == *container) {
            "it stays behind: stop it yourself, or add --live"
        } else if self.policy.stop.is_none() {
            "add --stop to stop it, or --live to copy without a stop"
        } else {
            return None;
        };
        Some(format!("{container} is running: {why}"))
    }

    /// Stops the containers that write to a workload, or returns why it has to wait.
    async fn quiesce(&mut self, workload: &Workload, meter: &CopyMeter) -> Result<Option<String>, Failure> {
        let (origin, mut running) = (self.origin, Vec::new());
        for key in self.writers(workload) {
            let now = find(&origin.client, &origin.path(key, "")).await.map_err(failure)?;
            match (now.filter(|now| now["status"] != STOPPED), self.obstacle(key)) {
                (Some(_), Some(why)) if !self.policy.live => return Ok(Some(why)),
                (Some(now), None) if now["ephemeral"] != true => running.push(key.clone()),
                _ => {}
            }
        }
        for key in running {
            self.directory.record(|progress| progress.stopped.insert(key.clone()))?;
            let request = json!({"action": "stop", "timeout": self.policy.stop.unwrap_or_default().as_secs().max(1)});
            let path = origin.path(&key, "/state");
            let stop = call(&origin.client, Method::PUT, &path, &request);
            if let Err(cause) = meter.step(&format!("stopping {key}"), stop).await {
                return Err(Failure::because(format!("stop {key} on the source"), &cause)
                    .hint("stop it there, or give it more time with --timeout"));
            }
        }
        Ok(None)
    }

    async fn send(&mut self, workload: &Workload, meter: &CopyMeter) -> Result<(), Failure> {
        let (origin, client, original) = (self.origin, &self.session.client, &workload.original);
        let now = jiff::Timestamp::now();
        let name = format!("{}{}", self.directory.progress.backup_prefix, now.as_millisecond());
        let backup =
            json!({"name": name, "expires_at": (now + BACKUP_LIFETIME).to_string(), "compression_algorithm": "none"});
        self.directory.record(|progress| progress.packed.insert(original.clone()))?;
        let packed = meter
            .step("packing", call(&origin.client, Method::POST, &origin.path(original, "/backups"), &backup))
            .await;
        packed.map_err(|cause| Failure::because("make a backup on the source", &cause))?;
        let (bytes, _) = meter
            .download(&origin.client, &origin.path(original, &format!("/backups/{}/export", escape(&name))))
            .await?;
        let request = Request::post(of_collection(&workload.key, workload.member()))
            .header(CONTENT_TYPE, "application/octet-stream")
            .body(archive::adapted(BodyReader::new(bytes), &workload.declared.spec).await?)
            .map_err(|cause| Failure::because("send the backup", &cause))?;
        self.directory.record(|progress| progress.sent.insert(workload.key.clone()))?;
        let answer = match meter.step("sending", client.upload(request)).await {
            // It was refused, so an object of its name is somebody else's.
            Err(error) if error.status().is_some_and(|status| status < 500) => {
                return self.directory.record(|progress| progress.sent.remove(&workload.key)).and(Err(failure(error)));
            }
            answer => answer.map_err(failure)?,
        };
        meter.step("unpacking", finish(client, answer.operation())).await.map_err(failure)
    }

    /// Waits until the files are unpacked, and applies the declaration: an import leaves out the hardware addresses.
    async fn declare(&self, workload: &Workload) -> Result<(), Failure> {
        let mut session = self.session.clone();
        session.screen.is_quiet = true;
        let keys = [workload.key.clone()];
        let unpacked =
            follow(&Goal { keys: &keys, revision: Revision::default(), limit: BACKUP_LIFETIME }, &session).await?;
        let unready =
            || Failure::new(Exit::NotConverged, "it is not ready").hint(format!("seedbed status {}", keys[0]));
        // An import that fails is taken back, and the apply would create the object empty.
        let path = below_object(&keys[0], "", workload.member().filter(|_| !workload.is_instance()));
        if unpacked.ended != Ended::Converged || find(&session.client, &path).await.map_err(failure)?.is_none() {
            return Err(unready());
        }
        let desired = Desired { objects: [(workload.key.clone(), workload.declared.clone())].into() };
        let invocation = Invocation::new(desired, Vec::new(), &[], &How { merge: true, ..How::default() });
        let plan = apply::plan(&invocation, &session).await?;
        let done = apply::commit(plan, &invocation, BACKUP_LIFETIME, &session).await?;
        if done.followed.ended == Ended::Converged { Ok(()) } else { Err(unready()) }
    }

    async fn start(&self, key: &Key) -> Result<(), Failure> {
        let (client, path) = (&self.session.client, below_object(key, "/state", None));
        if client.get::<Value>(&path).await.map_err(failure)?["status"] != STOPPED {
            return Ok(());
        }
        let started = call(client, Method::PUT, &path, &json!({"action": "start"})).await;
        started.map_err(|cause| Failure::because("start the copy", &cause))
    }
}

impl Workload {
    fn is_instance(&self) -> bool {
        is_of(&self.key, Instance::KIND)
    }

    fn member(&self) -> Option<&MemberName> {
        self.key.location.as_ref().or(self.declared.members.keys().next())
    }
}

/// The object of the source that a declaration stands for. Of several namesakes it is the one whose place `member` takes.
fn original(
    key: &Key,
    member: Option<&MemberName>,
    origin: &SourceServer,
    places: &BTreeMap<MemberName, MemberName>,
) -> Option<Key> {
    let mut found: Vec<&Key> = origin.keys(key.kind.as_str()).filter(|it| it.unlocated() == key.unlocated()).collect();
    if found.len() > 1 {
        found.retain(|it| it.location.as_ref().and_then(|old| places.get(old)) == key.location.as_ref().or(member));
    }
    <[&Key; 1]>::try_from(found).ok().map(|[only]| only.clone())
}
