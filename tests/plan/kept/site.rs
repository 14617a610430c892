//! Members with fake hosts, the real actuators and the real collector, under a pruning source. Each makes one step at a time.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::Mutex;
use seedbed_fake::{FakeBackups, FakeHost, FakeReplicas, FakeRepository};
use seedbed_host::{Host, ImageMetadata, MemberServices, MetadataFile, StepContext, VolumeId};
use seedbed_kinds::data::{self, KeptRecord};
use seedbed_kinds::follow_up::{FollowUp, InstanceTurn};
use seedbed_kinds::holders;
use seedbed_kinds::{self as kinds, ActOutcome, Intent, Rng, Work};
use seedbed_model::{
    Assignment, Change, ClusterState, Command, Condition, Expect, Key, MemberName, Object, Phase, PlacementPhase,
    PlacementPolicy, PlacementReport, Report, SyncPolicy, Write,
};
use seedbed_plan::requests::{self, ApiRequest, Refusal};
use seedbed_plan::{AcceptedLosses, Mode, Plan, kept, turns};
use serde_json::json;

use super::services::Services;
use crate::applies::stamp;
use crate::world::{Lcg, World, manifest};

const BASE: &str = "storage_pools: [{name: data, driver: dir}]
profiles: [{name: default, devices: {root: {type: disk, path: /, pool: data}}}]";

/// A volume on a member.
pub type Place = (MemberName, VolumeId);

pub struct Site {
    pub world: World,
    pub rng: Lcg,
    pub images: [String; 2],
    pub services: Arc<Services>,
    pub runtime: tokio::runtime::Runtime,
    /// What a member has read, and acts on later.
    taken: Option<(Object, Work)>,
    /// The last error of an actuator.
    pub failure: String,
}

impl Site {
    pub fn new(seed: u64, server: &str) -> Self {
        Self::with_members(1, seed, server)
    }

    pub fn with_members(count: u64, seed: u64, server: &str) -> Self {
        let (mut world, repository) = (World::with_members(count), FakeRepository::default());
        let fakes: Vec<_> = world.state().members().into_iter().map(|name| (name, FakeHost::new())).collect();
        let images = ["one", "two"].map(|name| {
            let properties = [("name".to_owned(), name.to_owned())].into();
            let metadata = ImageMetadata { architecture: "x86_64".to_owned(), properties, ..Default::default() };
            let image = Vec::from_iter(fakes.iter().map(|(_, fake)| fake.images.add(metadata.clone()))).remove(0);
            world.put(&Key::new("image", image.as_str()), PlacementPolicy::Record, json!({}));
            image.to_string()
        });
        world.put(&Key::new("source", "site"), PlacementPolicy::Record, json!({"path": "/site"}));
        world.apply(&manifest(&format!("{BASE}\nconfig: {{{server}}}")), Mode::Declarative);
        let host = |fake: FakeHost| Host {
            replicas: Arc::new(FakeReplicas::new(Arc::clone(&fake.volumes))),
            backups: Arc::new(FakeBackups::new(Arc::clone(&fake.volumes), repository.clone())),
            ..fake.host()
        };
        let hosts = fakes.into_iter().map(|(name, fake)| (name, host(fake))).collect();
        let services = Arc::new(Services { state: Mutex::default(), hosts });
        let runtime =
            tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build().expect("a runtime");
        let mut site = Self { world, rng: Lcg(seed), images, services, runtime, taken: None, failure: String::new() };
        site.settle();
        site
    }

    /// The plan of the source for these sections; `None` if it is refused.
    pub fn plan(&mut self, sections: &str) -> Option<Plan> {
        let policy = SyncPolicy { source: Some("site".to_owned()), prune: Some(10), ..SyncPolicy::default() };
        self.world
            .plan_as(&policy, &manifest(&format!("profiles: [{{name: other}}]\n{sections}")), Mode::Declarative)
            .ok()
    }

    pub fn apply(&mut self, sections: &str) {
        let plan = self.plan(sections).expect("a plan");
        self.commit(plan.write_parts(), &plan.losses(self.world.state())).expect("it is admitted");
        self.settle();
    }

    pub fn entry(&self, (expect, changes): (Vec<Expect>, Vec<Change>)) -> Write {
        let request = format!("entry-{}", self.world.state().revision);
        Write { request, at: self.world.liveness.at, by: "test".to_owned(), origin: None, expect, changes }
    }

    /// Commits changes as a daemon does.
    pub fn commit(&mut self, changes: (Vec<Expect>, Vec<Change>), losses: &AcceptedLosses) -> Result<(), String> {
        let mut write = self.entry(changes);
        let state = self.world.state().part(&|known| kept::read_set(&write.changes, known));
        kept::admit(&mut write, losses, &state)?;
        self.world.commit(&Command::Write(write));
        Ok(())
    }

    /// Commits the request of a person. Returns `false` if it is refused.
    pub fn request(&mut self, key: &Key, decide: impl FnOnce(&ApiRequest<'_>) -> Result<Command, Refusal>) -> bool {
        let World { liveness, here, .. } = &self.world;
        let request = ApiRequest { state: self.world.state(), liveness, here, key, stamp: stamp(&self.world) };
        let Ok(Command::Write(write)) = decide(&request) else { return false };
        self.commit((write.expect, write.changes), &AcceptedLosses::Requested(vec![key.clone()])).is_ok()
    }

    /// Some steps in any order. Reports get lost, and the member may be left with work that the next entry outdates.
    pub fn stir(&mut self) {
        for _ in 0..self.rng.below(16) {
            match self.rng.below(10) {
                0..2 => self.take_turn() | self.end_move() | self.settle_image(),
                2..4 => self.collect(),
                chance => self.work(chance > 4),
            };
        }
    }

    pub fn settle(&mut self) {
        let is_at_rest = (0..200)
            .any(|_| !(self.work(true) | self.take_turn() | self.collect() | self.end_move() | self.settle_image()));
        assert!(is_at_rest, "the site does not come to rest: {}", self.failure);
    }

    /// Reads the work of a member, or acts on what it has read.
    pub fn work(&mut self, reports: bool) -> bool {
        let state = self.world.state();
        let Some((object, work)) = self.taken.take() else {
            let placed = state.objects.values().flat_map(|it| it.placements.keys().map(move |member| (it, member)));
            let due: Vec<_> = placed.filter(|(it, member)| seedbed_store::needs_action(it, member)).collect();
            let Some(&(object, member)) = due.get(self.rng.below(due.len().max(1) as u64) as usize) else {
                return false;
            };
            let local = kinds::local_of(object, member, |key| Ok::<_, ()>(state.get(key).cloned()));
            let goes = object.phase == Phase::Deleting || object.placements[member].assignment == Assignment::Withdrawn;
            let intent = if goes { Intent::Absent } else { Intent::Present };
            self.taken = Some((object.clone(), Work { local: local.ok().flatten().expect("a placement"), intent }));
            return true;
        };
        self.services.state.lock().clone_from(state);
        let member = work.local.member.clone();
        let mut services = MemberServices::alone(self.services.hosts[&member].clone());
        services.cluster.retirements = Arc::clone(&self.services) as _;
        services.cluster.replication = Arc::clone(&self.services) as _;
        services.cluster.backup_catalog = Arc::clone(&self.services) as _;
        let converge = |actuator: &dyn kinds::AnyActuator| {
            self.runtime.block_on(actuator.converge(&services, &work, &StepContext::detached()))
        };
        let phase = match kinds::of(&object.key).and_then(|kind| kind.actuator()).map(converge) {
            Some(ActOutcome::Gone) => None,
            Some(ActOutcome::Converged { .. }) | None => Some(PlacementPhase::Created),
            Some(other) => {
                self.failure = format!("{} on {member}: {other:?}", object.key);
                Some(PlacementPhase::Errored)
            }
        };
        let (Object { key, uid, generation, .. }, at) = (object, self.world.liveness.at);
        let (condition, computed, inputs) = (Condition::ready(at), BTreeMap::new(), work.local.inputs.digest());
        let entry = PlacementReport { key, uid, member, generation, phase, condition, computed, inputs };
        self.world.commit(&Command::Report(Report { at, entries: Vec::from_iter(reports.then_some(entry)) }));
        true
    }

    /// Begins or ends the turn of an instance, or requests its rebuild.
    pub fn take_turn(&mut self) -> bool {
        let state = self.world.state();
        let next = state.of_kind("instance").filter(|it| it.phase != Phase::Deleting).find_map(|instance| {
            let losses = AcceptedLosses::of_turn(instance);
            let step = turns::next_step(instance, state.of_kind("instance"));
            let changes = step.map(|step| (Vec::new(), vec![turns::take(step, instance, None)]));
            Some((changes.or_else(|| rebuild(instance, state))?, losses))
        });
        next.is_some_and(|(changes, losses)| self.commit(changes, &losses).map(|()| true).expect("it is admitted"))
    }

    fn settle_image(&mut self) -> bool {
        let unsettled =
            self.world.state().of_kind("instance").filter(|instance| kept::cancelled::can_be_settled(instance));
        let entries = unsettled.filter_map(|instance| {
            let volumes = &self.services.hosts[&self.place(instance).0].volumes;
            let root = self.runtime.block_on(volumes.observe(&holders::volume_of(instance, self.world.state())?));
            Some(kept::cancelled::settlement(instance, root.expect("it is observed")?.fulfilled))
        });
        let entry = Vec::from_iter(entries).pop();
        entry.is_some_and(|entry| self.commit(entry, &AcceptedLosses::Nothing).is_ok())
    }

    fn end_move(&mut self) -> bool {
        let mut complete =
            self.world.state().of_kind("storage-volume").filter(|it| it.has_arrived() && it.phase != Phase::Deleting);
        let found = complete.find_map(|copy| match FollowUp::of(&copy.spec)? {
            FollowUp::Replaces { key, uid, .. } => Some((copy.clone(), key, uid)),
            _ => None,
        });
        drop(complete);
        found.is_some_and(|(copy, key, uid)| self.request(&key, |request| requests::end_move(request, (&copy, uid))))
    }

    fn collect(&mut self) -> bool {
        let (state, mut changes) = (self.world.state(), Vec::new());
        for record in KeptRecord::all(state) {
            let open = data::open_applies(state, None);
            if let Some(next) = record.kept.after_its_applies(self.world.liveness.at, &open) {
                changes.push(record.change_to(&next));
                continue;
            }
            let is_expired = record.kept.is_expired(self.world.liveness.at, &open);
            let step =
                seedbed_replication::collect(&self.services.hosts[&record.kept.member], &record, is_expired, state);
            changes.extend(self.runtime.block_on(step).expect("a step"));
        }
        !changes.is_empty() && self.commit(changes.into_iter().unzip(), &AcceptedLosses::Nothing).is_ok()
    }

    /// Where the files of an object are.
    pub fn place(&self, object: &Object) -> Place {
        let (member, _) = object.assigned().next().expect("a member");
        (member.clone(), holders::volume_of(object, self.world.state()).expect("a volume").id)
    }

    /// The witness in each volume on the disk. A volume without one gets a new one.
    pub fn witnesses(&self) -> BTreeMap<Place, String> {
        let file = witness_file();
        self.runtime.block_on(async {
            let mut all = BTreeMap::new();
            for (member, host) in &self.services.hosts {
                for volume in host.volumes.list("data").await.expect("the volumes") {
                    let new = format!("{volume} on {member} at {}", self.world.state().revision).into_bytes();
                    let text = host.metadata.read(&volume, &file).await.expect("it is read").unwrap_or(new);
                    host.metadata.write(&volume, &file, Some(&text)).await.expect("it is written");
                    all.insert((member.clone(), volume), String::from_utf8(text).expect("text"));
                }
            }
            all
        })
    }
}

/// The request of a member for a rebuild that is due.
fn rebuild(instance: &Object, state: &ClusterState) -> Option<(Vec<Expect>, Vec<Change>)> {
    let mut turn = InstanceTurn::of(&instance.spec).filter(|turn| turn.is_due)?;
    let image = turn.rebuild.take()?;
    kept::restore::kept_root(instance, state).or_else(|| {
        if data::earlier_images::is_unsettled(&instance.spec) {
            return None;
        }
        let mut put = seedbed_plan::with_management(instance, instance.management.clone());
        turn.write(&mut put.spec);
        put.spec.0.insert("image".to_owned(), json!(image));
        put.spec.0.insert("restore".to_owned(), json!({"snapshot": 0, "request": state.revision}));
        Some((Vec::new(), vec![Change::Put(put)]))
    })
}

pub fn witness_file() -> MetadataFile {
    MetadataFile::template("witness").expect("a name")
}
