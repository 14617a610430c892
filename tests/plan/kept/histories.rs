//! Seeded histories of prunes, renames, moves and rebuilds on trial, with failovers and restores. `SEEDBED_FIRST_SEED` and
//! `SEEDBED_SIM_SEEDS` choose others.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use seedbed_kinds::Rng;
use seedbed_kinds::data::{self, DataId, KeptRecord, KeptStage};
use seedbed_kinds::holders;
use seedbed_kinds::records::history::{ApplyRecord, PriorObjects};
use seedbed_kinds::records::trial::{Trial, TrialVerdict};
use seedbed_model::{Change, Command, Object, PriorAction, Spec};
use seedbed_plan::{AcceptedLosses, Mode, Occasion, OpenApply, RecordedApply, RollbackInput};
use seedbed_service::objects::records::record;

use super::acts;
use super::site::Site;
use crate::applies::{stamp, typed};
use crate::world::Lcg;

const HOUR: Duration = Duration::from_secs(3600);

/// An instance and a volume on one member, each under one of two names, or not at all. The instance may attach the volume.
fn draw(site: &mut Site) -> String {
    let member = 1 + site.rng.below(site.services.hosts.len() as u64);
    let names = ["a", "a, renamed_from: b", "b, renamed_from: a", "a, renamed_from: ''"];
    let [instance, volume] = [(); 2].map(|()| names.get(site.rng.below(5) as usize));
    let disk = volume
        .filter(|_| site.rng.below(3) > 0)
        .map(|it| format!("d: {{type: disk, path: /d, pool: data, source: {it:.1}}}"));
    let own = format!(
        "rebuild: allow, image: '{}', devices: {{{}}}",
        site.images[site.rng.below(2) as usize],
        disk.unwrap_or_default()
    );
    let section = |section: &str, name: Option<&&str>, own: &str| {
        name.map(|name| {
            format!("{section}: [{{name: {name}, members: {{node{member}: {{}}}}, delete: allow, {own}}}]\n")
        })
        .unwrap_or_default()
    };
    section("instances", instance, &own) + &section("storage_volumes", volume, "pool: data")
}

/// An open trial, with the objects before and after each apply.
#[derive(Default)]
pub struct Tried {
    trial: Trial,
    applies: Vec<[PriorObjects; 2]>,
}

impl Tried {
    /// Applies a set as a part of the trial, unless it is refused.
    pub fn apply(&mut self, site: &mut Site, sections: &str) {
        let Some(plan) = site.plan(sections).filter(|plan| !plan.is_empty()) else { return };
        println!("apply at {}\n{sections}", site.world.state().revision);
        plan.changes.iter().for_each(|it| println!("  {:?} {}", it.action, it.key));
        let mut write = plan.write_remembered(stamp(&site.world), Occasion::default(), site.world.state(), &[]);
        let name = ApplyRecord::name(write.at, &write.request);
        self.trial.applies.push(name.clone());
        self.trial.keys.extend(plan.changes.iter().map(|change| change.key.clone()));
        let objects = plan.changes.iter().map(|it| (it.key.clone(), PriorAction::Written.to_string())).collect();
        write.changes.push(Change::Remember { key: Trial::written_key(&name), objects });
        write.changes.push(record(Trial::key(""), Spec::of(&self.trial).expect("a record")));
        site.commit((write.expect, write.changes), &plan.losses(site.world.state())).expect("its losses are listed");
        let take = |key| typed(&site.world.ledger.state.objects.remove(&key).expect("a record"));
        self.applies.push([PriorObjects::key(&name), Trial::written_key(&name)].map(take));
    }

    /// Rolls back as the leader does, and returns why changes remain.
    pub fn roll_back(&self, site: &mut Site) -> Vec<String> {
        let open = OpenApply::of(site.world.object("trial/apply").clone()).expect("it is open");
        for attempts_left in (0..50).rev() {
            let recorded = self.applies.iter().cloned().map(|[before, written]| RecordedApply::open(before, written));
            let undo = open.undo(recorded.collect(), BTreeSet::new());
            let state = site.world.state().part(&|known| undo.0.read_set(known));
            let input = RollbackInput { cause: "", state: &state, history: &[], stamp: stamp(&site.world) };
            let entry =
                open.roll_back(undo, &input, &site.world.context(Mode::Declarative), &mut Lcg(0)).expect("a rollback");
            if !entry.is_early || attempts_left == 0 {
                site.world.commit(&Command::Write(entry.write));
                break;
            }
            site.stir();
        }
        let Trial { verdict: Some(TrialVerdict::RolledBack { left, .. }), .. } =
            typed(site.world.object("trial/apply"))
        else {
            panic!("there is no verdict")
        };
        let left: Vec<String> = left.iter().map(|it| format!("{}: {}", it.key, it.why)).collect();
        println!("rollback at {}: {left:?}", site.world.state().revision);
        left
    }
}

/// The witnesses that the holder of each id sees: its own, and that of its volume.
fn views(site: &Site) -> BTreeMap<DataId, Vec<String>> {
    let (state, witnesses) = (site.world.state(), site.witnesses());
    let view = |holder: &Object| {
        let volumes = holders::attached_volumes(holder, &site.place(holder).0, state);
        let all = [holder].into_iter().chain(volumes.iter().map(|(key, _)| &state.objects[key]));
        all.map(|it| witnesses[&site.place(it)].clone()).collect()
    };
    data::holders(state).into_iter().map(|(id, holder)| (id, view(holder))).collect()
}

/// Every volume belongs to an object or a record, and those of objects are labelled.
fn assert_accounted_for(site: &Site, keeps: bool) {
    let (state, mut known) = (site.world.state(), BTreeSet::new());
    for (id, holder) in data::holders(state) {
        let place = site.place(holder);
        assert_eq!(site.services.hosts[&place.0].volumes.label(&place.1), Some(id.to_string()));
        known.insert(place);
    }
    for KeptRecord { kept, .. } in KeptRecord::all(state) {
        assert!(kept.stage == KeptStage::Kept && (keeps || kept == kept.pinned()), "{kept:?}");
        known.extend(kept.parts.iter().map(|part| (kept.member.clone(), kept.volume(part).id)));
    }
    assert_eq!(known, site.witnesses().into_keys().collect(), "the records and the disks differ");
}

/// Each instance names the image that it named when its witness was first seen. The site is at rest.
fn assert_images_are_true(site: &Site, images: &mut BTreeMap<String, String>) {
    let witnesses = site.witnesses();
    for instance in site.world.state().of_kind("instance") {
        let image = instance.spec.text("image");
        let first = images.entry(witnesses[&site.place(instance)].clone()).or_insert_with(|| image.to_owned());
        assert_eq!(first, image, "the root of {} is from another image", instance.key);
    }
}

/// Plays one history, and returns how many rollbacks were complete.
fn play(seed: u64) -> u64 {
    println!("seed {seed}");
    let (keeps, mut complete) = (seed.is_multiple_of(2), 0);
    let has_default_time = seed % 4 == 3;
    let server = if keeps {
        "storage.keep_deleted: 7d"
    } else if has_default_time {
        "user.note: none"
    } else {
        "storage.keep_deleted: 0s"
    };
    let mut site = Site::with_members(if seed.is_multiple_of(3) { 1 } else { 2 }, seed, server);
    let mut images = BTreeMap::new();
    for round in 0..4 {
        let (before, seen, mut tried) = (site.witnesses(), views(&site), Tried::default());
        for _ in 0..=site.rng.below(3) {
            let sections = draw(&mut site);
            tried.apply(&mut site, &sections);
            if site.rng.below(3) == 0 { site.settle() } else { site.stir() }
        }
        let is_displaced = site.rng.below(4) == 0 && acts::displace(&mut site);
        let protected = (site.rng.below(8) == 0)
            .then(|| {
                site.settle();
                acts::protect_one(&mut site)
            })
            .flatten();
        let fails = round > 0 && !tried.applies.is_empty() && site.rng.below(4) > 0;
        let is_complete = fails && tried.roll_back(&mut site).is_empty();
        site.commit((Vec::new(), vec![Change::Forget { key: Trial::key("") }]), &AcceptedLosses::Nothing)
            .expect("a verdict");
        site.stir();
        site.settle();
        let (after, now) = (site.witnesses(), views(&site));
        for (place, witness) in &before {
            let must_survive = keeps || has_default_time || fails;
            assert!(!must_survive || after.values().any(|it| it == witness), "{witness} is lost: {after:?}");
            let is_back = after.get(place) == Some(witness) || place.1.name.starts_with("kept.");
            assert!(!is_complete || is_displaced || is_back, "{witness} is not back in {place:?}: {after:?}");
        }
        assert!(!is_complete || seen.iter().all(|(id, view)| now.get(id) == Some(view)), "{seen:?} became {now:?}");
        assert_accounted_for(&site, keeps || has_default_time);
        assert_images_are_true(&site, &mut images);
        if let Some(id) = protected.as_ref().and_then(DataId::of) {
            let holder = data::holders(site.world.state())[&id].clone();
            assert!(holder.management.protect, "{} has lost its protection", holder.key);
            acts::set_protection(&mut site, &holder, false);
            site.settle();
        }
        complete += u64::from(is_complete);
        if site.rng.below(4) == 0 {
            acts::restore_backup(&mut site, keeps)
        } else {
            acts::restore_kept(&mut site)
        }
        assert_images_are_true(&site, &mut images);
    }
    complete
}

#[test]
fn an_instance_gets_its_first_root_back_after_a_rebuild_and_a_prune_or_a_move() {
    for (second_member, is_pruned, remains) in [(1, true, None), (2, false, Some("it stays on node2"))] {
        let (mut site, mut tried) = (Site::with_members(2, 0, "user.note: none"), Tried::default());
        let [first, second] = [(0, 1), (1, second_member)].map(|(image, member)| {
            format!(
                "instances: [{{name: a, delete: allow, rebuild: allow, image: '{}', members: {{node{member}: {{}}}}}}]",
                site.images[image]
            )
        });
        site.apply(&first);
        let seen = views(&site);
        for sections in [second.as_str()].into_iter().chain(is_pruned.then_some("")) {
            tried.apply(&mut site, sections);
            site.settle();
        }
        assert_ne!(views(&site), seen);
        let left = tried.roll_back(&mut site).concat();
        assert!(remains.map_or(left.is_empty(), |text| left.contains(text)), "{left}");
        site.settle();
        assert_eq!(views(&site), seen);
    }
}

#[test]
fn a_rollback_after_a_failover_attaches_no_namesake_of_a_detached_volume() {
    assert!(play(1_798_875_092) > 0);
}

#[test]
#[expect(clippy::disallowed_methods, reason = "the environment is how seeds are given on the command line")]
fn after_a_rollback_every_witness_is_where_it_was_and_no_kept_data_is_lost_or_leaks() {
    let number = |name, default| std::env::var(name).map_or(default, |text| text.parse().expect("a number"));
    let (first, count): (u64, u64) = (number("SEEDBED_FIRST_SEED", 0), number("SEEDBED_SIM_SEEDS", 200));
    let complete: u64 = (first..first + count).map(play).sum();
    assert!(complete >= count / 4, "only {complete} complete rollbacks");
}

/// A site in which a trial has pruned the instance `a`, and has passed after two days.
fn after_a_long_trial(server: &str) -> Site {
    let mut site = Site::new(0, server);
    site.apply(&format!("instances: [{{name: a, delete: allow, image: '{}'}}]", site.images[0]));
    Tried::default().apply(&mut site, "");
    assert_eq!(kept_after(&mut site, 48 * HOUR), 1, "the open trial holds the data");
    let verdict = vec![Change::Forget { key: Trial::key("") }];
    site.commit((Vec::new(), verdict), &AcceptedLosses::Nothing).expect("a verdict");
    site.settle();
    site
}

/// Lets time pass, and counts the records of kept data.
fn kept_after(site: &mut Site, time: Duration) -> usize {
    site.world.liveness.at = site.world.liveness.at.after(time);
    site.settle();
    KeptRecord::all(site.world.state()).count()
}

#[test]
fn the_time_of_held_data_begins_with_the_verdict() {
    for (server, hours) in [("user.note: none", 7 * 24), ("storage.keep_deleted: 2h", 2)] {
        let mut site = after_a_long_trial(server);
        assert_eq!(kept_after(&mut site, (hours - 1) * HOUR), 1, "{server}");
        assert_eq!(kept_after(&mut site, HOUR), 0, "{server}");
        assert!(site.witnesses().is_empty(), "{server}");
    }
    assert!(after_a_long_trial("storage.keep_deleted: 0s").witnesses().is_empty());
}

#[test]
fn data_that_is_kept_by_default_returns_to_its_declaration_and_refuses_no_other() {
    let declared = |site: &Site, image: usize| format!("instances: [{{name: a, image: '{}'}}]", site.images[image]);
    let mut site = after_a_long_trial("user.note: none");
    let mut notes_of = |image: usize| {
        let plan = site.plan(&declared(&site, image)).expect("a plan");
        plan.notes.into_iter().map(|note| note.message).collect::<String>()
    };
    assert!(notes_of(0).contains("gets the kept data"));
    assert!(notes_of(1).contains("begins empty"));

    let mut site = after_a_long_trial("storage.keep_deleted: 7d");
    assert!(site.plan(&declared(&site, 1)).is_none());
}

#[test]
fn a_root_is_kept_although_its_rebuild_has_its_turn_after_the_verdict() {
    for (server, kept) in [("user.note: none", 1), ("storage.keep_deleted: 0s", 0)] {
        let mut site = Site::new(0, server);
        let [first, second] =
            site.images.clone().map(|image| format!("instances: [{{name: a, rebuild: allow, image: '{image}'}}]"));
        site.apply(&first);
        Tried::default().apply(&mut site, &second);
        let verdict = vec![Change::Forget { key: Trial::key("") }];
        site.commit((Vec::new(), verdict), &AcceptedLosses::Nothing).expect("a verdict");
        site.settle();
        assert_eq!(site.world.object("instance/a").spec.text("image"), site.images[1]);
        assert_eq!(kept_after(&mut site, 167 * HOUR), kept, "{server}");
        assert!(KeptRecord::all(site.world.state()).all(|record| record.kept.is_kept_by_default()));
        assert_eq!(kept_after(&mut site, HOUR), 0, "{server}");

        site.apply(&first);
        assert_eq!(kept_after(&mut site, Duration::ZERO), kept, "an apply without a trial keeps it too");
    }
}

#[test]
fn a_rollback_names_a_pruned_volume_whose_namesake_has_failed_over() {
    assert!(play(1_799_216_821) > 0);
}
