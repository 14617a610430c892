//! One member with a fake host, the real actuators and the real collector, under a pruning source. Each makes one step at a time.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::Mutex;
use seedbed_fake::FakeHost;
use seedbed_host::{
    DesiredVolume, HostError, ImageMetadata, MemberServices, MetadataFile, Retirements, StepContext, VolumeId,
};
use seedbed_kinds::data::{self, KeptRecord};
use seedbed_kinds::follow_up::InstanceTurn;
use seedbed_kinds::{self as kinds, ActOutcome, Intent, MemberActuator, Rng, Work};
use seedbed_model::{
    Change, ClusterState, Command, Condition, Expect, Key, Level, Object, Phase, PlacementPhase, PlacementPolicy,
    PlacementReport, Report, Revision, SyncPolicy, Write,
};
use seedbed_plan::{AcceptedLosses, Mode, Plan, kept, turns};
use serde_json::json;

use crate::world::{Lcg, World, manifest};

const BASE: &str = "storage_pools: [{name: data, driver: dir}]
profiles: [{name: default, devices: {root: {type: disk, path: /, pool: data}}}]";

/// The state that the actuators ask.
#[derive(Default)]
struct SharedState(Mutex<ClusterState>);

impl Retirements for SharedState {
    fn place(&self, key: &Key, uid: Revision, request: Option<Revision>) -> Result<Option<DesiredVolume>, HostError> {
        Ok(KeptRecord::awaiting(key, uid, request, &self.0.lock()).map(|it| it.kept.volume(&it.kept.parts[0])))
    }
}

pub struct Site {
    pub world: World,
    pub rng: Lcg,
    pub images: [String; 2],
    member: MemberServices,
    shared: Arc<SharedState>,
    runtime: tokio::runtime::Runtime,
    /// What the member has read, and acts on later.
    taken: Option<(Object, Work)>,
    /// The last error of an actuator.
    failure: String,
}

impl Site {
    pub fn new(seed: u64, server: &str) -> Self {
        let (mut world, fake, shared) = (World::with_members(1), FakeHost::new(), Arc::new(SharedState::default()));
        let images = ["one", "two"].map(|name| {
            let properties = [("name".to_owned(), name.to_owned())].into();
            let image =
                fake.images.add(ImageMetadata { architecture: "x86_64".to_owned(), properties, ..Default::default() });
            world.put(&Key::new("image", image.as_str()), PlacementPolicy::Record, json!({}));
            image.to_string()
        });
        world.put(&Key::new("source", "site"), PlacementPolicy::Record, json!({"path": "/site"}));
        world.apply(&manifest(&format!("{BASE}\nconfig: {{{server}}}")), Mode::Declarative);
        let mut member = fake.member();
        member.cluster.retirements = Arc::clone(&shared) as _;
        let runtime =
            tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build().expect("a runtime");
        let mut site =
            Self { world, rng: Lcg(seed), images, member, shared, runtime, taken: None, failure: String::new() };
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
        kept::admit(&mut write, losses, &state, Level::NEWEST)?;
        self.world.commit(&Command::Write(write));
        Ok(())
    }

    /// Some steps in any order. Reports get lost, and the member may be left with work that the next entry outdates.
    pub fn stir(&mut self) {
        for _ in 0..self.rng.below(16) {
            match self.rng.below(10) {
                0..2 => self.take_turn(),
                2..4 => self.collect(),
                chance => self.work(chance > 4),
            };
        }
    }

    pub fn settle(&mut self) {
        let is_at_rest = (0..200).any(|_| !(self.work(true) | self.take_turn() | self.collect()));
        assert!(is_at_rest, "the site does not come to rest: {}", self.failure);
    }

    fn work(&mut self, reports: bool) -> bool {
        let (state, member) = (self.world.state(), self.world.here.clone());
        let Some((object, work)) = self.taken.take() else {
            let due: Vec<&Object> =
                state.objects.values().filter(|it| seedbed::store::needs_action(it, &member)).collect();
            let Some(object) = due.get(self.rng.below(due.len().max(1) as u64) as usize) else { return false };
            let local = kinds::local_of(object, &member, |key| Ok::<_, ()>(state.get(key).cloned()));
            let intent = if object.phase == Phase::Deleting { Intent::Absent } else { Intent::Present };
            self.taken = Some(((*object).clone(), Work { local: local.ok().flatten().expect("a placement"), intent }));
            return true;
        };
        self.shared.0.lock().clone_from(state);
        let converge =
            |it| self.runtime.block_on(MemberActuator::new(it, &self.member).converge(&work, &StepContext::detached()));
        let phase = match kinds::of(&object.key).and_then(|kind| kind.actuator()).map(converge) {
            Some(ActOutcome::Gone) => None,
            Some(ActOutcome::Converged { .. }) | None => Some(PlacementPhase::Created),
            Some(other) => {
                self.failure = format!("{}: {other:?}", object.key);
                Some(PlacementPhase::Errored)
            }
        };
        let (Object { key, uid, generation, .. }, at) = (object, self.world.liveness.at);
        let (condition, computed, inputs) = (Condition::ready(at), BTreeMap::new(), String::new());
        let entry = PlacementReport { key, uid, member, generation, phase, condition, computed, inputs };
        self.world.commit(&Command::Report(Report { at, entries: Vec::from_iter(reports.then_some(entry)) }));
        true
    }

    /// Begins or ends the turn of an instance, or requests its rebuild.
    fn take_turn(&mut self) -> bool {
        let state = self.world.state();
        let next = state.of_kind("instance").filter(|it| it.phase != Phase::Deleting).find_map(|instance| {
            let losses = AcceptedLosses::of_turn(instance);
            let step = turns::next_step(instance, state.of_kind("instance"));
            let changes = step.map(|step| (Vec::new(), vec![turns::take(step, instance, None)]));
            Some((changes.or_else(|| rebuild(instance, state))?, losses))
        });
        next.is_some_and(|(changes, losses)| self.commit(changes, &losses).map(|()| true).expect("it is admitted"))
    }

    fn collect(&mut self) -> bool {
        let (state, mut changes) = (self.world.state(), Vec::new());
        for record in KeptRecord::all(state) {
            let is_expired = record.kept.is_expired(self.world.liveness.at, &data::open_applies(state, None));
            let step = seedbed_replication::collect(&self.member.host, &record, is_expired, state);
            changes.extend(self.runtime.block_on(step).expect("a step"));
        }
        !changes.is_empty() && self.commit(changes.into_iter().unzip(), &AcceptedLosses::Nothing).is_ok()
    }

    /// The witness in each volume on the disk. A volume without one gets a new one.
    pub fn witnesses(&self) -> BTreeMap<VolumeId, String> {
        let (host, file) = (&self.member.host, MetadataFile::template("witness").expect("a name"));
        self.runtime.block_on(async {
            let mut all = BTreeMap::new();
            for volume in host.volumes.list("data").await.expect("the volumes") {
                let new = format!("{volume} at {}", self.world.state().revision).into_bytes();
                let text = host.metadata.read(&volume, &file).await.expect("it is read").unwrap_or(new);
                host.metadata.write(&volume, &file, Some(&text)).await.expect("it is written");
                all.insert(volume, String::from_utf8(text).expect("text"));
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
        let mut put = seedbed_plan::with_management(instance, instance.management.clone());
        turn.write(&mut put.spec);
        put.spec.0.insert("image".to_owned(), json!(image));
        put.spec.0.insert("restore".to_owned(), json!({"snapshot": 0, "request": state.revision}));
        Some((Vec::new(), vec![Change::Put(put)]))
    })
}
