//! A round that loads only the files that an edit reaches has the findings and the commit of a round of the whole set.

use seedbed_gitops::child_protocol::OutlinedSet;
use seedbed_gitops::round::{FileDigests, KnownFiles, ReachedFiles, StoredChanges};
use seedbed_gitops::{OmittedObjects, RawSource, Recipe};
use seedbed_kinds::{Rng as _, SeededRng};
use seedbed_model::{
    ClusterState, Command, Config, Desired, Finding, Key, PlacementPhase, PlacementPolicy, SyncPolicy, Timestamp,
};
use seedbed_plan::{Context, Mode, Plan, plan, read_set};
use serde_json::json;

use crate::world::{Lcg, World, name};

const SOURCE: &str = "site";
const PROFILES: u64 = 5;
const INSTANCES: u64 = 6;

/// One of the `rare` texts in one of six cases.
fn seldom(rng: &mut Lcg, rare: &[&str]) -> String {
    let index = usize::try_from(rng.below(6 * rare.len() as u64)).expect("a small number");
    rare.get(index).copied().unwrap_or_default().to_owned()
}

fn base(rng: &mut Lcg) -> String {
    let (has_profiles, subnet) = (rng.below(2) == 0, seldom(rng, &["8"]));
    format!(
        "storage_pools: [{{name: data, driver: dir}}]
storage_volumes: [{{name: files, pool: data, members: {{node1: {{}}}}}}]
networks: [{{name: br0, type: bridge, config: {{ipv4.address: 10.9{subnet}.0.1/24, ipv6.address: none}}}}]
projects: [{{name: shop, config: {{features.profiles: {has_profiles}}}}}]
profiles: [{{name: default, devices: {{root: {{type: disk, path: /, pool: data}}}}}}]
"
    )
}

fn profile(rng: &mut Lcg, number: u64) -> String {
    let key =
        seldom(rng, &[", security.nesting: true", ", limits.cpu: many", ", oci.uid: 1", ", security.devlxd: true"]);
    let fields = seldom(
        rng,
        &[
            ", devices: {eth0: {type: nic, network: br0}}",
            ", devices: {eth0: {type: nic, network: br1}}",
            ", devices: {eth0: {type: nic, nictype: bridged, parent: br0}}",
            ", apply: merge",
            ", protect: true",
            ", renamed_from: p1",
        ],
    );
    let more =
        seldom(rng, &["- {name: p0}\n", "- {name: p1, project: shop, config: {user.shop: x}}\n", "- {name: extra}\n"]);
    format!("profiles:\n- {{name: p{number}, config: {{user.n: n{}{key}}}{fields}}}\n{more}", rng.below(3))
}

fn instance(rng: &mut Lcg, number: u64) -> String {
    let address = |last: u8| format!(", devices: {{eth0: {{type: nic, network: br0, ipv4.address: 10.9.0.{last}}}}}");
    let fields = seldom(
        rng,
        &[
            &address(5),
            &address(6),
            ", after: [c0]",
            ", after: [c1]",
            ", members: {node2: {}}",
            ", renamed_from: c2",
            ", count: 2",
            ", devices: {files: {type: disk, path: /srv, pool: data, source: files}}",
        ],
    );
    let restart = ["", ", restart: allow"][usize::from(rng.below(2) == 0)];
    let (profile, value) = (rng.below(PROFILES), rng.below(3));
    format!(
        "instances:\n- {{name: c{number}, state: running, profiles: [default, p{profile}], config: {{user.n: n{value}}}{restart}{fields}}}\n"
    )
}

fn file(rng: &mut Lcg, number: u64) -> RawSource {
    let text = match number {
        0 => base(rng),
        1..=PROFILES => profile(rng, number - 1),
        _ => instance(rng, number - 1 - PROFILES),
    };
    RawSource { path: format!("{number:02}.yaml"), bytes: text.into_bytes() }
}

fn load(files: Vec<RawSource>, omitted: &OmittedObjects) -> OutlinedSet {
    OutlinedSet::load(vec![files], &Recipe::default(), Some(omitted), &|_| ())
}

fn plan_of(world: &World, desired: &Desired, prune: Option<usize>) -> Result<Plan, Vec<Finding>> {
    let policy = SyncPolicy { source: Some(SOURCE.to_owned()), prune, ..SyncPolicy::default() };
    let state = world.state().part(&|known| read_set::of_plan(desired, Mode::Declarative, &policy, known));
    let context = Context { sync_policy: Some(&policy), ..world.context(Mode::Declarative) };
    plan(desired, &state, &context, &mut SeededRng::new(1))
}

/// The commit of a plan with its notes, or its errors.
fn planned(world: &World, desired: &Desired, prune: Option<usize>) -> Result<(Command, Vec<Finding>), Vec<Finding>> {
    let plan = plan_of(world, desired, prune)?;
    Ok((plan.write(format!("round-{}", plan.base), Timestamp(2), "test".to_owned()), plan.notes))
}

fn changes(before: &ClusterState, now: &ClusterState) -> StoredChanges {
    let keys = before.objects.keys().chain(now.objects.keys());
    keys.filter(|key| before.get(key) != now.get(key)).map(|key| (key.clone(), now.get(key).cloned())).collect()
}

/// What members and people do between two rounds.
fn disturb(world: &mut World, rng: &mut Lcg) {
    let (profile, config) =
        (Key::new("profile", &format!("p{}", rng.below(PROFILES))), Config::from([("user.n", "by hand")]));
    match rng.below(16) {
        0 | 1 => world.send(&profile, &config),
        2 => world.send(&Key::new("instance", &format!("c{}", rng.below(INSTANCES))), &config),
        3 => world.send(&Key::new("storage-pool", "data"), &config),
        4 => return world.report(&name("node1"), PlacementPhase::Errored),
        5 => return,
        6 => world.lose("node2"),
        _ => world.find("node2"),
    }
    world.settle();
}

/// Compares the round of the reached files with that of the `whole` set, unless all files are needed.
fn narrowed(
    world: &World,
    files: &[RawSource],
    whole: &OutlinedSet,
    (known, changes): (&KnownFiles, StoredChanges),
) -> Option<KnownFiles> {
    let ReachedFiles { files: reached, omitted } = known.reached(files, SOURCE, &changes)?;
    let (digests, part) = (FileDigests::of(&reached), load(reached, &omitted));
    let known = known.after(digests, &part)?;
    let texts: String = files.iter().map(|file| String::from_utf8_lossy(&file.bytes)).collect();
    assert_eq!(part.set.findings, whole.set.findings, "{texts}");
    let mut rest = whole.set.desired.objects.clone();
    for key in &omitted.keys {
        assert!(rest.remove(key).is_some(), "{key} in {texts}");
    }
    assert_eq!(part.set.desired.objects, rest, "{texts}");
    assert_eq!(
        planned(world, &part.set.desired, None),
        planned(world, &whole.set.desired, Some(10)),
        "the plans differ: {texts}"
    );
    Some(known)
}

/// Plays one history, and returns the number of its narrowed rounds.
fn history(seed: u64, changes: fn(&ClusterState, &ClusterState) -> StoredChanges) -> usize {
    let (mut world, rng) = (World::with_members(2), &mut Lcg(seed));
    world.put(&Key::new("source", SOURCE), PlacementPolicy::Record, json!({"path": "/srv", "config": {}}));
    let mut good: Vec<RawSource> = (0..=PROFILES + INSTANCES).map(|number| file(rng, number)).collect();
    let (mut applied, mut count) = (None::<(KnownFiles, ClusterState)>, 0);
    for _ in 0..24 {
        let (mut files, number) = (good.clone(), rng.below(good.len() as u64));
        files[usize::try_from(number).expect("a small number")] = file(rng, number);
        let whole = load(files.clone(), &OmittedObjects::default());
        let known = applied
            .as_ref()
            .and_then(|(known, state)| narrowed(&world, &files, &whole, (known, changes(state, world.state()))));
        count += usize::from(known.is_some());
        // A refused edit is reverted, so that most rounds have an applied set before them.
        let Some((command, notes)) =
            planned(&world, &whole.set.desired, Some(10)).ok().filter(|_| whole.set.errors == 0)
        else {
            if applied.is_none() {
                good = (0..=PROFILES + INSTANCES).map(|number| file(rng, number)).collect();
            }
            continue;
        };
        world.commit(&command);
        if let Some(next) = plan_of(&world, &whole.set.desired, Some(10)).ok().filter(|_| notes.is_empty()) {
            assert!(next.is_empty() || next.only_retries(), "seed {seed} has left a change: {:?}", next.changes);
        }
        let known = known.unwrap_or_else(|| KnownFiles::new(FileDigests::of(&files), &whole));
        (applied, good) = (notes.is_empty().then(|| (known, world.state().clone())), files);
        disturb(&mut world, rng);
    }
    count
}

#[test]
fn a_round_of_the_reached_files_equals_one_of_the_whole_set() {
    let seeds =
        std::env::var_os("SEEDBED_REACH_SEEDS").map_or(16, |it| it.to_string_lossy().parse().expect("a number"));
    let narrowed: usize = (0..seeds).map(|seed| history(seed, changes)).sum();
    println!("{narrowed} rounds were narrowed");
    assert!(narrowed as u64 > 2 * seeds, "only {narrowed} rounds were narrowed");
}

#[test]
#[should_panic(expected = "the plans differ")]
fn a_round_that_ignores_the_changes_of_the_cluster_is_caught() {
    for seed in 0..16 {
        history(seed, |_, _| StoredChanges::new());
    }
}
