//! A kind is one folder and one line. Two kinds that nothing else in this repository knows are declared beside this file and
//! added in one line; here they get all that the kinds of the program have: schema, validation, plan, prune, drift, export,
//! routes, commands and the simulation.

mod depot;
mod rack;
mod vault;

#[path = "../plan/world.rs"]
#[expect(dead_code, reason = "plans need more of it than these tests")]
mod cluster;

// The simulation, which takes its objects from the registry.
#[path = "../simulation/bugs.rs"]
#[expect(dead_code, reason = "the simulation itself plants bugs")]
mod bugs;
#[path = "../simulation/faults.rs"]
mod faults;
#[path = "../simulation/invariants/mod.rs"]
mod invariants;
#[path = "../simulation/log.rs"]
mod log;
#[path = "../simulation/machine.rs"]
mod machine;
#[path = "../simulation/member.rs"]
mod member;
#[path = "../simulation/neighbours.rs"]
#[expect(dead_code, reason = "these kinds have no data that travels")]
mod neighbours;
#[path = "../simulation/people.rs"]
mod people;
#[path = "../simulation/rng.rs"]
mod rng;
#[path = "../simulation/slow.rs"]
mod slow;
#[path = "../simulation/tally.rs"]
#[expect(dead_code, reason = "the simulation itself counts what happened")]
mod tally;
#[path = "../simulation/world.rs"]
mod world;

use std::ffi::OsString;
use std::path::Path;
use std::sync::Once;

use seedbed_client::Client;
use seedbed_daemon::{Daemon, DaemonOptions, Failpoints, HostChoice, SourceReading};
use seedbed_kinds::{self as kinds, Kind};
use seedbed_manifest::{self as manifest, EmitOptions, Options, Source};
use seedbed_member_commands::{self as cli, Exit};
use seedbed_model::{Change, Command, Key, PlacementPolicy, SyncPolicy, Timestamp, Write};
use seedbed_plan::{self as plan, Action, Mode};
use seedbed_store::Timing;
use serde_json::{Value, json};

use cluster::World;

const SITE: &str = "
storage_pools: [{name: data, driver: dir}]
racks: [{name: r1, description: by the door, pool: data}]
depots:
- name: spare
  members: {node1: {source: /srv/one}, node2: {source: /srv/two}}
";

/// The one line that a kind costs.
static NEW: [&dyn Kind; 3] = [&rack::Rack, &depot::Depot, &vault::Vault];

/// Every test begins so: the registry is filled before its first use.
fn with_new_kinds() {
    static ONCE: Once = Once::new();
    ONCE.call_once(|| kinds::add(&NEW).expect("nobody has asked for a kind"));
}

fn codes(text: &str) -> Vec<String> {
    let loaded = manifest::load(&[Source::new("site.yaml", text)], &Options::default());
    loaded.findings.into_iter().map(|finding| finding.code.to_string()).collect()
}

#[test]
fn manifests_have_their_sections_and_are_checked() {
    with_new_kinds();
    let schema = manifest::schema();
    let fields = |section: &str| schema["properties"][section]["items"]["properties"].clone();
    assert_eq!(fields("racks")["pool"]["description"], "The storage pool whose disks stand here.");
    assert!(fields("racks").get("members").is_none() && fields("depots").get("members").is_some());
    assert_eq!(codes(SITE), [""; 0]);
    assert_eq!(codes("racks: [{name: r1, pool: gone}]"), ["SB113"], "a name that leads nowhere");
    assert_eq!(codes("racks: [{name: r1, colour: red}]"), ["SB101"], "a field that it has not");
    assert_eq!(codes("depots: [{name: d, config: {sise: 1GiB}}]"), ["SB014"], "a key that it has not");
    assert_eq!(codes("depots: [{name: d, members: {node1: {rsync.bwlimit: 1}}}]"), ["SB016"], "a key of all members");
}

#[test]
fn a_manifest_is_planned_exported_and_planned_again() {
    with_new_kinds();
    let mut world = World::with_members(2);
    let plan = world.apply(&cluster::manifest(SITE), Mode::Declarative);
    let keys: Vec<String> = plan.changes.iter().map(|change| change.key.to_string()).collect();
    assert_eq!(keys, ["storage-pool/data", "rack/r1", "depot/spare"]);
    world.settle();
    assert_eq!(world.own("depot/spare", "node2").value("source"), Some("/srv/two"));
    assert!(world.plan(&cluster::manifest(SITE), Mode::Declarative).expect("a plan").is_empty());
    let exported = plan::export(world.state());
    let text = manifest::emit(&exported.desired, &EmitOptions { enabled: Some(true), ..EmitOptions::default() });
    assert!(text.contains("racks:") && text.contains("/srv/two"), "{text}");
    let again = world.plan(&cluster::manifest(&text), Mode::Declarative).expect("a plan");
    assert!(again.changes.iter().all(|change| change.action == Action::Adopt && change.fields.is_empty()), "{again:?}");
}

/// A member leaves the cluster for good.
fn leave(world: &mut World, member: &str) {
    let member = cluster::name(member);
    let changes = vec![Change::ForgetMember { member: member.clone() }, Change::Forget { key: Key::member(&member) }];
    let (request, at, by, expect) = ("leave".to_owned(), Timestamp(2), "test".to_owned(), Vec::new());
    world.commit(&Command::Write(Write { request, at, by, origin: None, expect, changes }));
    world.liveness.members.remove(&member);
}

fn members_of(world: &World, key: &str) -> Vec<String> {
    let object = world.state().get(&key.parse().expect("a key")).expect("it is there");
    object.assigned().map(|(member, _)| member.to_string()).collect()
}

#[test]
fn what_lives_on_one_member_goes_where_the_fewest_are_moves_when_it_is_named_and_is_lost_with_it() {
    with_new_kinds();
    let mut world = World::with_members(3);
    let plan = world.apply(&cluster::manifest("vaults: [{name: v1}, {name: v2}, {name: v3}]"), Mode::Declarative);
    let shown: Vec<String> = plan.changes.iter().flat_map(|it| &it.members).map(|row| row.member.to_string()).collect();
    assert_eq!(shown, ["node1", "node2", "node3"], "the plan shows what was chosen");
    world.settle();
    let moved = "vaults: [{name: v1, members: {node3: {}}}, {name: v2}, {name: v3}]";
    world.apply(&cluster::manifest(moved), Mode::Declarative);
    world.settle();
    assert_eq!(members_of(&world, "vault/v1"), ["node3"]);
    assert!(world.plan(&cluster::manifest(moved), Mode::Declarative).expect("a plan").is_empty());
    leave(&mut world, "node2");
    assert_eq!(members_of(&world, "vault/v2"), [""; 0]);
    let lost = world.state().get(&Key::new("vault", "v2")).expect("it is told").clone();
    assert_eq!(lost.phase, seedbed_model::Phase::Errored);
    let again = world.plan(&cluster::manifest(moved), Mode::Declarative).expect("a plan");
    let noted: Vec<&str> = again.notes.iter().map(|note| note.message.as_str()).collect();
    assert!(again.is_empty() && noted == ["vault/v2 is lost: node2 has left the cluster with it"], "{noted:?}");
    let named = "vaults: [{name: v2, members: {node1: {}}}]";
    world.apply(&cluster::manifest(named), Mode::Declarative);
    world.settle();
    assert_eq!(members_of(&world, "vault/v2"), ["node1"]);
}

#[test]
fn what_somebody_changes_is_drift() {
    with_new_kinds();
    let mut world = World::with_members(2);
    world.apply(&cluster::manifest(SITE), Mode::Declarative);
    world.settle();
    world.put(&Key::new("rack", "r1"), PlacementPolicy::Record, json!({"description": "moved", "pool": "data"}));
    let context = world.context(Mode::Declarative);
    let drift = plan::drift(world.state().objects.values(), world.state(), &context, &mut cluster::Lcg(1));
    let shown: Vec<String> = drift.iter().flat_map(|change| &change.fields).map(|field| field.shown()).collect();
    assert_eq!(shown, ["description: moved -> by the door"]);
}

#[test]
fn a_source_prunes_what_it_declares_no_more_and_what_is_used_stays() {
    with_new_kinds();
    let mut world = World::with_members(1);
    world.put(&Key::new("source", "site"), PlacementPolicy::Record, json!({"path": "/srv/site"}));
    let sync_policy = SyncPolicy { source: Some("site".to_owned()), prune: Some(10), ..SyncPolicy::default() };
    let site = "storage_pools: [{name: data, driver: dir}]\nracks: [{name: r1, pool: data}, {name: r2}]";
    world.apply_as(&sync_policy, &cluster::manifest(site), Mode::Declarative);
    let less = cluster::manifest("racks: [{name: r1, pool: data}]");
    let plan = world.plan_as(&sync_policy, &less, Mode::Declarative).expect("a plan");
    let gone: Vec<(String, Action)> = plan.changes.iter().map(|it| (it.key.to_string(), it.action)).collect();
    assert_eq!(gone, [("rack/r2".to_owned(), Action::Delete)]);
    assert!(plan.notes.iter().any(|note| note.message.ends_with("but stays: rack/r1 uses it")), "{:?}", plan.notes);
}

/// Runs a command against the daemon of this directory.
fn seedbed(dir: &Path, line: &str) -> Exit {
    let words = ["seedbed", "--quiet", "--state-dir"].map(OsString::from).into_iter().chain([dir.into()]);
    cli::run(words.chain(line.split(' ').map(OsString::from)))
}

#[test]
fn they_have_commands_and_routes_and_stand_on_the_host() {
    with_new_kinds();
    let dir = tempfile::tempdir().expect("a directory");
    let runtime = tokio::runtime::Runtime::new().expect("a runtime");
    let options = DaemonOptions {
        state_dir: dir.path().to_owned(),
        host: HostChoice::Fake,
        group: None,
        timing: Timing::default(),
        notify_socket: None,
        traces: None,
        sources: SourceReading::Here,
        crash: Failpoints::default(),
    };
    let daemon = runtime.block_on(Daemon::start(options)).expect("a daemon");
    let client = Client::unix(dir.path().join("unix.socket"));
    let get = |path: &str| runtime.block_on(client.get::<Value>(path));
    for line in [
        "storage create data dir",
        "rack create r1 --description mine",
        "rack list",
        "get racks",
        "depot create spare source=/srv/spare",
        "depot info spare",
        "vault create gold source=/srv/gold",
        "vault list",
        "export rack",
        "status",
    ] {
        assert_eq!(seedbed(dir.path(), line), Exit::Done, "{line}");
    }
    assert_eq!(get("/1.0/racks").expect("a list"), json!(["/1.0/racks/r1"]));
    let depot = get("/1.0/depots/spare").expect("a depot");
    assert_eq!((&depot["status"], &depot["config"]["source"]), (&json!("Created"), &json!("/srv/spare")));
    let kept = std::fs::read_to_string(dir.path().join("fake-storage.json")).expect("what the machine keeps");
    assert!(kept.contains("depot-spare"), "{kept}");
    assert_eq!(seedbed(dir.path(), "depot delete spare"), Exit::Done);
    assert_eq!(seedbed(dir.path(), "rack delete r2"), Exit::Failed);
    assert!(get("/1.0/depots/spare").is_err());
    runtime.block_on(daemon.stop());
}

#[test]
fn they_live_through_the_simulation() {
    with_new_kinds();
    let asked: Vec<String> = people::objects().map(|key| key.to_string()).collect();
    assert!(
        ["rack/sample", "depot/sample", "vault/sample"].iter().all(|key| asked.iter().any(|it| it == key)),
        "{asked:?}"
    );
    for seed in 0..40 {
        let run = world::World::run(seed, &bugs::NONE);
        let broken = run.err().map(|it| format!("seed {seed} breaks `{}` {}", it.invariant, it.detail));
        assert_eq!(broken, None);
    }
}
