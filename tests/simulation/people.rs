//! What people ask for: manifests applied as a whole, LXD's requests object by object, joins and leaves. The program's
//! own planners turn each into a log entry, from a state that may be old by the time it arrives.

use std::collections::BTreeMap;

use seedbed_kinds::{self as kinds, Prune, Rng};
use seedbed_model::{
    Canary, Change, ClusterState, Command, Config, Declared, Desired, Expect, Finding, Key, Liveness, MemberName,
    Object, Phase, PlacementPolicy, Put, Spec, Stage, SyncPolicy, Timestamp, Write,
};
use seedbed_plan::requests::{self, ApiRequest, Refusal, Stamp};
use seedbed_plan::{self as plan, Context, Mode, Plan, read_set};
use serde_json::{Value, json};

use crate::rng::Seeded;

/// Those who ask. They have one manifest, which changes over time, and some objects beside it.
pub struct People {
    dice: Seeded,
    n_requests: u64,
    pub manifest: Desired,
    /// Requests that the planners refused.
    pub n_refusals: u64,
}

/// What somebody knows when they ask.
pub struct Known<'a> {
    pub state: &'a ClusterState,
    pub liveness: &'a Liveness,
    pub here: &'a MemberName,
    pub at: Timestamp,
}

const IN_THE_MANIFEST: &[(&str, &str)] =
    &[("storage-pool", "data"), ("storage-pool", "fast"), ("network", "lan"), ("profile", "web"), ("project", "lab")];
const BESIDE_IT: &[(&str, &str)] = &[("storage-pool", "extra"), ("network", "dmz"), ("profile", "ops")];

/// Everything that people ever ask for.
pub fn objects() -> impl Iterator<Item = Key> {
    in_the_manifest().into_iter().chain(BESIDE_IT.iter().copied()).map(|(kind, name)| Key::new(kind, name))
}

/// What the manifest may have: the objects that other things here know by name, and one of every other kind.
fn in_the_manifest() -> Vec<(&'static str, &'static str)> {
    let is_known = |kind: &str| IN_THE_MANIFEST.iter().any(|(known, _)| *known == kind);
    let others = kinds::all().iter().filter(|kind| {
        // Members, trust and sources are there by other ways.
        let is_plain = kind.handling().prune != Prune::Never && kind.owner(&Key::new("", "")).is_none();
        // Images are pulled by the service, which does not run here.
        let is_plain = is_plain
            && kind.words().kind != "remote-image"
            && seedbed_kinds::tables::capability::has_kind(kind.words().kind);
        // A forward needs a bridge with a subnet, and an address in its name.
        let is_plain = is_plain && kind.words().kind != "network-forward";
        is_plain && !kind.words().section.is_empty() && !is_known(kind.words().kind)
    });
    let name = |kind: &dyn kinds::Kind| if kind.handling().parent.is_some() { "data/custom/sample" } else { "sample" };
    IN_THE_MANIFEST.iter().copied().chain(others.map(|kind| (kind.words().kind, name(*kind)))).collect()
}

impl People {
    pub fn new(seed: u64) -> Self {
        let manifest = Desired::default();
        Self { dice: Seeded::new(seed, "people"), n_requests: 0, manifest, n_refusals: 0 }
    }

    /// Some request that makes sense to somebody who knows this.
    pub fn ask(&mut self, known: &Known<'_>) -> Option<Command> {
        match self.dice.below(10) {
            0..2 => {
                self.edit_manifest(known);
                self.apply(known)
            }
            2..4 => {
                self.edit_manifest(known);
                self.apply_in_waves(known)
            }
            4..7 => self.ask_for_one(known),
            _ => self.delete_something(known),
        }
    }

    fn planned(&mut self, known: &Known<'_>, sync_policy: &SyncPolicy) -> Result<Plan, Vec<Finding>> {
        let context = Context {
            here: known.here,
            liveness: known.liveness,
            mode: Mode::Declarative,
            sync_policy: Some(sync_policy),
        };
        let part = known.state.part(&|known| read_set::of_plan(&self.manifest, context.mode, sync_policy, known));
        plan::plan(&self.manifest, &part, &context, &mut self.dice)
    }

    /// Applies the manifest as it is. `None` when nothing is to do, or when it cannot be done now.
    pub fn apply(&mut self, known: &Known<'_>) -> Option<Command> {
        self.apply_as(known, &SyncPolicy::default())
    }

    /// The same, and members take it up in waves. Now and then what has stopped goes on in spite of the failures.
    fn apply_in_waves(&mut self, known: &Known<'_>) -> Option<Command> {
        let waves = self.dice.pick(&["1", "2", "1,50%", "1,2"]).copied().unwrap_or("1").to_owned();
        let canary = Canary { waves, max_failures: self.dice.index(2) };
        let canary = (!self.dice.percent(20)).then_some(canary);
        let resume = canary.is_none();
        self.apply_as(known, &SyncPolicy { canary, resume, ..SyncPolicy::default() })
    }

    fn apply_as(&mut self, known: &Known<'_>, sync_policy: &SyncPolicy) -> Option<Command> {
        match self.planned(known, sync_policy) {
            Ok(plan) if plan.is_empty() => None,
            Ok(plan) => {
                let Stamp { request, at, by } = self.stamp(known);
                Some(plan.write(request, at, by))
            }
            Err(_) => {
                self.n_refusals += 1;
                None
            }
        }
    }

    /// What a second apply would still change, or why it is refused.
    pub fn still_to_do(&mut self, known: &Known<'_>) -> Result<(), String> {
        match self.planned(known, &SyncPolicy::default()) {
            Ok(plan) if plan.is_empty() => Ok(()),
            Ok(plan) => Err(format!("applying the manifest again would change {:?}", plan.changes)),
            Err(findings) => Err(format!("the manifest cannot be applied again: {findings:?}")),
        }
    }

    fn edit_manifest(&mut self, known: &Known<'_>) {
        let Some((kind, name)) = self.dice.pick(&in_the_manifest()).copied() else { return };
        let key = Key::new(kind, name);
        let mut spec = self.spec(&key);
        // What needs something is declared after that.
        if kinds::references(&key, &spec).iter().any(|need| !self.manifest.objects.contains_key(need)) {
            return;
        }
        if kind == "profile" && self.manifest.objects.contains_key(&Key::new("storage-pool", "data")) {
            self.use_of(&mut spec, "data", None);
        }
        let mut declared = Declared { spec, ..Declared::default() };
        // What lives on one member is moved now and then, if it can be.
        let moves = |kind: &dyn kinds::Kind| kind.placement_policy().is_chosen() && kind.handling().moves;
        if kinds::of(&key).is_some_and(moves)
            && self.dice.percent(50)
            && let Some(member) = self.dice.pick(&known.state.members())
        {
            declared.members.insert(member.clone(), Config::default());
        }
        self.manifest.objects.insert(key, declared);
    }

    /// Half of all profiles use a pool, some a network, too.
    fn use_of(&mut self, profile: &mut Spec, pool: &str, network: Option<&str>) {
        if self.dice.percent(50) {
            let mut devices = serde_json::Map::new();
            devices.insert("root".to_owned(), json!({"type": "disk", "path": "/", "pool": pool}));
            if let Some(network) = network.filter(|_| self.dice.percent(50)) {
                devices.insert("eth0".to_owned(), json!({"type": "nic", "network": network}));
            }
            profile.0.insert("devices".to_owned(), Value::Object(devices));
        }
    }

    fn ask_for_one(&mut self, known: &Known<'_>) -> Option<Command> {
        let (kind, name) = *self.dice.pick(BESIDE_IT)?;
        let key = Key::new(kind, name);
        let stamp = self.stamp(known);
        let stored = known.state.get(&key);
        let is_record = kinds::find(kind)?.placement_policy() == PlacementPolicy::Record;
        let missing = |member: &MemberName| !stored.is_some_and(|object| object.placements.contains_key(member));
        let undefined: Vec<MemberName> = known.state.members().into_iter().filter(missing).collect();
        let reply = match stored.map(|object| object.phase) {
            Some(Phase::Created) => {
                let spec = self.spec_beside(&key, known.state);
                request(known, &key, &spec, stamp, |ask| requests::update(ask, &spec, None, &mut self.dice))
            }
            None | Some(Phase::Pending) if !is_record && !undefined.is_empty() => {
                let target = self.dice.pick(&undefined)?.clone();
                let spec = self.definition(&key);
                request(known, &key, &spec, stamp, |ask| requests::define(ask, &spec, &target))
            }
            None | Some(_) => {
                let spec = self.spec_beside(&key, known.state);
                request(known, &key, &spec, stamp, |ask| requests::create(ask, &spec, &mut self.dice))
            }
        };
        self.n_refusals += u64::from(reply.is_err());
        reply.ok()
    }

    fn delete_something(&mut self, known: &Known<'_>) -> Option<Command> {
        let asked: Vec<Key> = objects().collect();
        let of_people = |key: &&Key| asked.contains(&key.unlocated());
        let keys: Vec<Key> = known.state.objects.keys().filter(of_people).cloned().collect();
        let key = self.dice.pick(&keys)?.clone();
        self.delete(&key, known)
    }

    /// The deletion of an object; `None` when it is refused.
    pub fn delete(&mut self, key: &Key, known: &Known<'_>) -> Option<Command> {
        let stamp = self.stamp(known);
        let part = known.state.part(&|known| read_set::of_removal(key, known));
        let ask = ApiRequest { state: &part, liveness: known.liveness, here: known.here, key, stamp };
        let reply = requests::delete(&ask);
        self.n_refusals += u64::from(reply.is_err());
        reply.ok()
    }

    /// What the leader does about definitions that waited for a member.
    pub fn finish(&mut self, known: &Known<'_>) -> Option<Command> {
        let finish =
            plan::resume_pending(&known.state.part(&|_| read_set::of_pending_creates()), known.here, known.liveness)?;
        let Stamp { request, at, .. } = self.stamp(known);
        Some(Command::Write(finish.write(request, at, "reconciler".to_owned())))
    }

    /// A member joins: its record, and a place in everything that every member has.
    pub fn join(&mut self, state: &ClusterState, member: &MemberName, at: Timestamp) -> Command {
        let part = state.part(&|_| read_set::of_admission());
        let admission = plan::join::admit(member, &Desired::default(), &part).expect("it brings no keys of its own");
        let mut expects = vec![expect(state, &Key::member(member)), expect(state, &Key::membership())];
        let mut changes = vec![record(&Key::member(member), json!({"address": "10.0.0.1:8443"})), members_changed()];
        expects.extend(admission.expect);
        changes.extend(admission.changes);
        self.write(at, expects, changes)
    }

    /// A member leaves for good.
    pub fn leave(&mut self, state: &ClusterState, member: &MemberName, at: Timestamp) -> Command {
        self.manifest.objects.values_mut().for_each(|declared| drop(declared.members.remove(member)));
        let expects = vec![expect(state, &Key::member(member)), expect(state, &Key::membership())];
        let forget = Change::ForgetMember { member: member.clone() };
        let delete = Change::Delete { key: Key::member(member) };
        self.write(at, expects, vec![forget, delete, members_changed()])
    }

    pub fn write(&mut self, at: Timestamp, expect: Vec<Expect>, changes: Vec<Change>) -> Command {
        Command::Write(Write { request: self.request(), at, by: "people".to_owned(), origin: None, expect, changes })
    }

    pub fn stamp(&mut self, known: &Known<'_>) -> Stamp {
        Stamp { request: self.request(), at: known.at, by: "people".to_owned() }
    }

    fn request(&mut self) -> String {
        self.n_requests += 1;
        format!("request {}", self.n_requests)
    }

    fn spec(&mut self, key: &Key) -> Spec {
        let description = format!("number {}", self.dice.below(100));
        let spec = match (key.kind.as_str(), key.name.as_str()) {
            ("storage-pool", "fast") => json!({"driver": "btrfs", "description": description}),
            ("storage-pool", _) => json!({"driver": "dir", "description": description}),
            ("network", name) => json!({"type": "bridge", "config": {
                "ipv4.address": format!("10.{}.{}.1/24", name.len(), self.dice.below(5)),
                "ipv6.address": "none",
                "bridge.mtu": (1400 + self.dice.below(50)).to_string(),
            }}),
            (kind, _) => {
                let mut spec = kinds::find(kind).map(|kind| kind.example()).unwrap_or_default();
                spec.0.insert("description".to_owned(), json!(description));
                if kind == "instance" {
                    let state = self.dice.pick(&["running", "stopped", "frozen"]).copied();
                    spec.0.insert("state".to_owned(), json!(state));
                }
                return spec;
            }
        };
        spec_of(spec)
    }

    /// Profiles use what somebody has made beside the manifest.
    fn spec_beside(&mut self, key: &Key, state: &ClusterState) -> Spec {
        let mut spec = self.spec(key);
        let is_there = |key: Key| state.get(&key).is_some_and(|object| object.phase == Phase::Created);
        if key.kind.as_str() == "profile" && is_there(Key::new("storage-pool", "extra")) {
            let network = is_there(Key::new("network", "dmz")).then_some("dmz");
            self.use_of(&mut spec, "extra", network);
        }
        spec
    }

    /// The part of a spec that a definition for one member has.
    fn definition(&mut self, key: &Key) -> Spec {
        match key.kind.as_str() {
            "storage-pool" if self.dice.percent(50) => {
                spec_of(json!({"driver": "dir", "config": {"source": "/srv/extra"}}))
            }
            "storage-pool" => spec_of(json!({"driver": "dir"})),
            _ => spec_of(json!({"type": "bridge"})),
        }
    }
}

/// Decides on as much of the state as the program reads.
fn request(
    known: &Known<'_>,
    key: &Key,
    spec: &Spec,
    stamp: Stamp,
    decide: impl FnOnce(&ApiRequest<'_>) -> Result<Command, Refusal>,
) -> Result<Command, Refusal> {
    // Who the members are is asked for whether the request names one or not.
    let part = known.state.part(&|known| read_set::of_request(key, spec, true, known));
    decide(&ApiRequest { state: &part, liveness: known.liveness, here: known.here, key, stamp })
}

fn members_changed() -> Change {
    record(&Key::membership(), json!({"enabled": true}))
}

fn record(key: &Key, spec: Value) -> Change {
    let (placement_policy, stage, placements) = (PlacementPolicy::Record, Stage::Live, BTreeMap::new());
    let (key, spec) = (key.clone(), spec_of(spec));
    let references = kinds::references(&key, &spec);
    Change::Put(Put { key, placement_policy, stage, spec, applied: None, management: None, references, placements })
}

pub fn spec_of(value: Value) -> Spec {
    match value {
        Value::Object(map) => Spec(map),
        other => panic!("a spec is an object, not {other}"),
    }
}

pub fn expect(state: &ClusterState, key: &Key) -> Expect {
    Expect::at(key.clone(), state.get(key).map(Object::version))
}
