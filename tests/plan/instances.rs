//! Instances: they stay where they are, whatever is asked for, and what they are asked to do is asked anew each time.

use seedbed_kinds::instance::{InstanceSpec, LAST_POWER, PowerState, StopRequest};
use seedbed_model::{ClusterState, Command, Config, Finding, Key, MemberName, Phase, PlacementPolicy, Reply, Spec};
use seedbed_plan::requests::{
    ApiRequest, Refusal, SnapshotChange, Stamp, change_snapshots, create, delete, next_snapshot_name, rename_instance,
    restore_snapshot, set_power, undelete, update,
};
use seedbed_plan::{Mode, read_set};
use serde_json::{Value, json};

use crate::world::{Lcg, World, manifest};

const WEB: &str = "instance/web";

const SITE: &str = "
storage_pools: [{name: data, driver: dir}]
instances: [{name: web, profiles: [], devices: {root: {type: disk, path: /, pool: data}}}]
";

/// Two members, and an instance that is made on one of them.
fn made() -> World {
    let mut world = World::with_members(2);
    world.apply(&manifest(SITE), Mode::Declarative);
    world.settle();
    world
}

fn home(world: &World) -> MemberName {
    let members: Vec<&MemberName> = world.object(WEB).placements.keys().collect();
    let [only] = members.as_slice() else { panic!("it is on {members:?}") };
    (*only).clone()
}

fn other(world: &World) -> MemberName {
    let home = home(world);
    world.liveness.members.keys().find(|member| **member != home).expect("two members").clone()
}

fn spec(fields: Value) -> Spec {
    let Value::Object(fields) = fields else { panic!("a spec is an object") };
    Spec(fields)
}

/// A request of a client, on all of the state and on the part that it asks for.
fn ask(
    world: &World,
    key: &str,
    spec: &Spec,
    decide: &dyn Fn(&ApiRequest<'_>) -> Result<Command, Refusal>,
) -> Result<Command, Refusal> {
    let key: Key = key.parse().expect("a key");
    let request = format!("call-{}-{key}", world.state().revision);
    let stamp = Stamp { request, at: world.liveness.at, by: "test".to_owned() };
    let World { liveness, here, .. } = world;
    let on = |state: &ClusterState| decide(&ApiRequest { state, liveness, here, key: &key, stamp: stamp.clone() });
    let part = world.state().part(&|known| {
        let mut extent = read_set::of_request(&key, spec, true, known);
        extent.extend(read_set::of_removal(&key, known));
        extent
    });
    let on_part = on(&part);
    assert_eq!(on_part, on(world.state()), "a request must not depend on what it does not ask for");
    on_part
}

fn power(world: &mut World, state: PowerState, stop: Option<StopRequest>) -> Result<(), Refusal> {
    let command = ask(world, WEB, &Spec::default(), &|ask| set_power(ask, state, stop))?;
    world.commit(&command);
    Ok(())
}

#[test]
fn an_instance_is_on_one_member_and_stays_there_while_that_is_silent() {
    let mut world = made();
    let home = home(&world);
    assert!(world.plan(&manifest(SITE), Mode::Declarative).expect("a plan").is_empty());
    let to = |member: &MemberName| SITE.replace("{name: web,", &format!("{{name: web, members: {{{member}: {{}}}},"));
    let away = to(&other(&world));
    assert_eq!(world.plan(&manifest(&away), Mode::Declarative).expect("it moves").changes.len(), 1);
    world.here = other(&world);
    // What it has may still run there.
    world.lose(home.as_str());
    let refused = world.plan(&manifest(&away), Mode::Declarative).expect_err("it cannot move");
    let codes: Vec<&str> = refused.iter().map(|finding: &Finding| finding.code.as_str()).collect();
    assert_eq!(codes, ["SB077"], "{refused:#?}");
    assert!(refused[0].message.contains(&format!("it is on {home}")), "{refused:#?}");
    world.find(home.as_str());
    world.plan(&manifest(&to(&home)), Mode::Declarative).expect("it is there");
}

#[test]
fn the_next_one_goes_to_the_member_with_fewer() {
    let mut world = made();
    let root = json!({"root": {"type": "disk", "path": "/", "pool": "data"}});
    let body = spec(json!({"profiles": [], "devices": root}));
    let command = ask(&world, "instance/db", &body, &|ask| create(ask, &body, &mut Lcg(7))).expect("it is placed");
    world.commit(&command);
    let members: Vec<&MemberName> = world.object("instance/db").placements.keys().collect();
    assert_eq!(members, [&other(&world)]);
}

#[test]
fn without_a_root_it_is_refused_in_the_words_of_lxd() {
    let world = made();
    let body = spec(json!({"profiles": ["default"]}));
    let refusal = ask(&world, "instance/db", &body, &|ask| create(ask, &body, &mut Lcg(7))).expect_err("no root");
    assert!(refusal.message.contains("No root device could be found"), "{refusal:?}");
}

#[test]
fn a_request_to_start_is_an_entry_even_if_it_is_the_same_as_the_last_one() {
    let mut world = made();
    let home = home(&world);
    power(&mut world, PowerState::Running, None).expect("it is asked to run");
    world.settle();
    // It has halted by itself.
    world.learn(WEB, home.as_str(), Config::from_iter([(LAST_POWER, "ENDED")]));
    let before = world.object(WEB).generation;
    power(&mut world, PowerState::Running, None).expect("it is asked again");
    assert!(world.object(WEB).generation > before, "its member has something to do");
    assert_eq!(world.own(WEB, home.as_str()).value(LAST_POWER), None);
    power(&mut world, PowerState::Stopped, Some(StopRequest { force: true, ..StopRequest::default() }))
        .expect("it is stopped");
    let stored = &world.object(WEB).spec.0;
    assert_eq!((&stored["state"], &stored["stop"]), (&json!("stopped"), &json!({"force": true})));
}

#[test]
fn what_a_member_remembers_of_an_instance_outlasts_a_change_by_a_client() {
    let mut world = made();
    let home = home(&world);
    world.learn(WEB, home.as_str(), Config::from_iter([(LAST_POWER, "ENDED")]));
    let mut new = world.object(WEB).spec.clone();
    // Clients are shown the keys of the member among the others, and send them back.
    new.set_config(&Config::from_iter([("limits.cpu", "1"), (LAST_POWER, "ENDED")]));
    let command = ask(&world, WEB, &new, &|ask| update(ask, &new, None, &mut Lcg(7))).expect("a change");
    world.commit(&command);
    assert_eq!(world.own(WEB, home.as_str()).value(LAST_POWER), Some("ENDED"));
    let config = world.config(WEB);
    assert_eq!((config.value("limits.cpu"), config.value(LAST_POWER)), (Some("1"), None));
}

#[test]
fn nothing_is_asked_of_an_instance_whose_member_is_silent() {
    let mut world = made();
    let home = home(&world);
    world.here = other(&world);
    world.lose(home.as_str());
    let refusal = power(&mut world, PowerState::Running, None).expect_err("nobody can start it");
    assert!(refusal.hint.is_some_and(|hint| hint.contains(home.as_str()) && hint.contains("when it is back")));
    let mut new = world.object(WEB).spec.clone();
    new.set_config(&Config::from_iter([("limits.cpu", "1")]));
    ask(&world, WEB, &new, &|ask| update(ask, &new, None, &mut Lcg(7))).expect_err("nobody can limit it");
}

#[test]
fn what_is_kept_after_all_stays_where_it_is() {
    let mut world = made();
    let home = home(&world);
    let command = ask(&world, WEB, &Spec::default(), &delete).expect("it can go");
    world.commit(&command);
    assert_eq!(world.object(WEB).phase, Phase::Deleting);
    let command = ask(&world, WEB, &Spec::default(), &undelete).expect("it is still there");
    world.commit(&command);
    assert_ne!(world.object(WEB).phase, Phase::Deleting);
    assert_eq!(self::home(&world), home);
}

/// Changes the snapshots of the instance. Its member has done nothing yet.
fn revise(world: &mut World, change: &SnapshotChange) -> Result<(), Refusal> {
    let command = ask(world, WEB, &Spec::default(), &|ask| change_snapshots(ask, change))?;
    world.commit(&command);
    Ok(())
}

fn add(name: &str) -> SnapshotChange {
    SnapshotChange::Add { name: name.to_owned(), expires_at: None }
}

fn stored(world: &World) -> InstanceSpec {
    world.object(WEB).spec.read().expect("an instance")
}

#[test]
fn a_snapshot_brings_back_the_configuration_and_starts_what_was_up() {
    let mut world = made();
    let home = home(&world);
    revise(&mut world, &add("s1")).expect("a snapshot");
    let mut new = world.object(WEB).spec.clone();
    new.set_config(&Config::from_iter([("limits.cpu", "1")]));
    let command = ask(&world, WEB, &new, &|ask| update(ask, &new, None, &mut Lcg(7))).expect("a change");
    world.commit(&command);
    world.settle();
    world.learn(WEB, home.as_str(), Config::from_iter([(LAST_POWER, "RUNNING")]));
    let command = ask(&world, WEB, &Spec::default(), &|ask| restore_snapshot(ask, "s1")).expect("it comes back");
    world.commit(&command);
    let back = stored(&world);
    assert_eq!((back.config.value("limits.cpu"), back.state), (None, Some(PowerState::Running)));
    assert_eq!(back.data.restore.map(|restore| restore.snapshot), Some(back.snapshots["s1"].request));
    assert_eq!(world.own(WEB, home.as_str()).value(LAST_POWER), None);
    world.settle();
    assert!(
        world.plan(&manifest(SITE), Mode::Declarative).expect("a plan").is_empty(),
        "no manifest takes snapshots away"
    );
    revise(&mut world, &SnapshotChange::Remove { name: "s1".to_owned() }).expect("it goes");
    assert_eq!((stored(&world).data.restore, stored(&world).snapshots.len()), (None, 0));
    let missing = ask(&world, WEB, &Spec::default(), &|ask| restore_snapshot(ask, "s1")).expect_err("it is gone");
    assert_eq!(missing.message, "Snapshot web/s1 does not exist");
}

#[test]
fn snapshots_have_names_of_their_own_that_can_stand_in_paths() {
    let mut world = made();
    let next = |world: &World| {
        let (key, World { liveness, here, .. }) = (WEB.parse().expect("a key"), world);
        let stamp = Stamp { request: String::new(), at: liveness.at, by: String::new() };
        next_snapshot_name(&ApiRequest { state: world.state(), liveness, here, key: &key, stamp }, None)
    };
    assert_eq!(next(&world), "snap0");
    for name in ["snap7", "s1", "by hand?"] {
        let asked = revise(&mut world, &add(name));
        assert_eq!(asked.is_ok(), name != "by hand?", "{name}: {asked:?}");
    }
    assert_eq!(next(&world), "snap8");
    assert_eq!(revise(&mut world, &add("s1")).expect_err("there is one").status, 409);
    let rename = |to: &str| SnapshotChange::Rename { name: "s1".to_owned(), to: to.to_owned() };
    assert_eq!(revise(&mut world, &rename("snap7")).expect_err("there is one").status, 409);
    let request = stored(&world).snapshots["s1"].request;
    revise(&mut world, &rename("s2")).expect("another name");
    assert_eq!(stored(&world).snapshots["s2"].request, request, "its files stay where they are");
}

#[test]
fn a_restricted_project_has_snapshots_only_where_it_says_so() {
    let mut world = made();
    for (allowed, status) in [("block", Some(403)), ("allow", None)] {
        let config = json!({"config": {"restricted": "true", "restricted.snapshots": allowed}});
        world.put(&Key::new("project", "default"), PlacementPolicy::Record, config);
        let key: Key = WEB.parse().expect("a key");
        let stamp = Stamp { request: allowed.to_owned(), at: world.liveness.at, by: "test".to_owned() };
        let World { liveness, here, .. } = &world;
        let state = world.state().part(&|known| read_set::of_snapshots(&key, known));
        let asked = change_snapshots(&ApiRequest { state: &state, liveness, here, key: &key, stamp }, &add("s1"));
        assert_eq!(asked.err().map(|refusal| refusal.status), status, "{allowed}");
    }
}

#[test]
fn another_name_is_one_entry_that_removes_nothing_and_keeps_the_first_identity() {
    let mut world = made();
    let renamed = |world: &World| ask(world, WEB, &Spec::default(), &|ask| rename_instance(ask, "www"));
    assert!(renamed(&world).is_ok(), "a new declaration would not get its data");
    let mut owned = World::with_members(2);
    owned.put(
        &Key::new("source", "site"),
        seedbed_model::PlacementPolicy::Record,
        json!({"path": "/srv", "config": {}}),
    );
    let sync_policy = seedbed_model::SyncPolicy { source: Some("site".to_owned()), ..Default::default() };
    owned.apply_as(&sync_policy, &manifest(SITE), Mode::Declarative);
    owned.settle();
    assert!(renamed(&owned).expect_err("it would create it again").message.contains("source site"));
    let root = json!({"root": {"type": "disk", "path": "/", "pool": "data"}});
    let body = spec(json!({"profiles": [], "devices": root}));
    let command = ask(&world, "instance/db", &body, &|ask| create(ask, &body, &mut Lcg(7))).expect("it is placed");
    world.commit(&command);
    let rename = |world: &World, from: &str, to: &str| {
        let key: Key = from.parse().expect("a key");
        let stamp = Stamp { request: to.to_owned(), at: world.liveness.at, by: "test".to_owned() };
        let World { liveness, here, .. } = world;
        let state = world.state().part(&|known| read_set::of_rename(&key, to, known));
        rename_instance(&ApiRequest { state: &state, liveness, here, key: &key, stamp }, to)
    };
    assert_eq!(rename(&world, "instance/db", "db2").expect_err("it is not made yet").status, 409);
    world.settle();
    let first = world.object("instance/db").uid;
    for (from, to) in [("instance/db", "db2"), ("instance/db2", "db3")] {
        let command = rename(&world, from, to).expect("another name");
        world.commit(&command);
        assert!(world.state().get(&from.parse().expect("a key")).is_none(), "its member has nothing to remove");
        world.settle();
    }
    let now: InstanceSpec = world.object("instance/db3").spec.read().expect("an instance");
    assert_eq!(now.first_name("db3"), "db");
    assert_eq!(now.first_uid(world.object("instance/db3").uid), first);
    assert_eq!(now.data.origin.map(|origin| origin.other().name.clone()).as_deref(), Some("db2"));
}

/// A volume without its member.
const VOLUME: &str = "storage-volume/data/custom/home";

/// Makes the volume on a member.
fn make_volume(world: &mut World, member: &MemberName) {
    let body = spec(json!({}));
    let command = ask(world, &format!("{VOLUME}@{member}"), &body, &|ask| create(ask, &body, &mut Lcg(7)));
    world.commit(&command.expect("it is made"));
    world.settle();
}

fn delete_volume(world: &World, member: &MemberName) -> Result<Command, Refusal> {
    ask(world, &format!("{VOLUME}@{member}"), &Spec::default(), &delete)
}

#[test]
fn an_instance_uses_the_volume_of_its_own_member_which_nobody_deletes_then() {
    let mut world = made();
    let (here, there) = (home(&world), other(&world));
    let mut attached = world.object(WEB).spec.clone();
    attached.0["devices"]["home"] = json!({"type": "disk", "pool": "data", "source": "home", "path": "/home"});
    let attach = |world: &World| ask(world, WEB, &attached, &|ask| update(ask, &attached, None, &mut Lcg(7)));
    make_volume(&mut world, &there);
    let refusal = attach(&world).expect_err("it is on the other member");
    assert!(refusal.message.contains(&format!("is on {there}, and the instance on {here}")), "{refusal:?}");
    make_volume(&mut world, &here);
    let (attaching, deleting) = (attach(&world).expect("it is here"), delete_volume(&world, &here).expect("unused"));
    world.commit(&attaching);
    let reply = world.try_commit(&deleting);
    assert!(!matches!(reply, Reply::Applied { .. }), "somebody has begun to use it: {reply:?}");
    let refusal = delete_volume(&world, &here).expect_err("it is in use");
    assert_eq!(refusal.hint.as_deref(), Some("used by instance/web"));
    delete_volume(&world, &there).expect("its namesake is not");
}
