//! Seeded histories of prunes, renames and rebuilds on trial. `SEEDBED_FIRST_SEED` and `SEEDBED_SIM_SEEDS` choose others.

use std::collections::BTreeSet;

use seedbed_kinds::Rng;
use seedbed_kinds::data::{self, KeptRecord, KeptStage};
use seedbed_kinds::records::confirmation::{AppliedObject, Content};
use seedbed_kinds::records::history::{ApplyRecord, PriorObjects};
use seedbed_kinds::records::trial::Trial;
use seedbed_model::{Change, Object, Phase, Spec};
use seedbed_plan::{AcceptedLosses, Mode, Occasion, RecordedApply, Undo, UndoTerms, kept};
use seedbed_service::objects::records::record;

use super::site::Site;
use crate::applies::{stamp, typed};
use crate::world::Lcg;

/// An instance and a volume, each under one of two names, or not at all.
fn draw(site: &mut Site) -> String {
    let image = format!(", rebuild: allow, image: '{}'", site.images[site.rng.below(2) as usize]);
    let mut section = |section: &str, fields: &str| {
        let name =
            ["a", "a, renamed_from: b", "b, renamed_from: a", "a, renamed_from: ''"].get(site.rng.below(6) as usize);
        name.map(|name| format!("{section}: [{{name: {name}, delete: allow{fields}}}]\n")).unwrap_or_default()
    };
    section("instances", &image) + &section("storage_volumes", ", pool: data")
}

/// Applies a drawn set as a part of the trial, unless it is refused.
fn apply(site: &mut Site, trial: &mut Trial) -> Option<RecordedApply> {
    let sections = draw(site);
    let plan = site.plan(&sections).filter(|plan| !plan.is_empty())?;
    println!("apply at {}\n{sections}", site.world.state().revision);
    let mut write = plan.write_remembered(stamp(&site.world), Occasion::default(), site.world.state(), &[]);
    let name = ApplyRecord::name(write.at, &write.request);
    trial.applies.push(name.clone());
    trial.keys.extend(plan.changes.iter().map(|change| change.key.clone()));
    write.changes.push(record(Trial::key("site"), Spec::of(trial).expect("a record")));
    site.commit((write.expect, write.changes), &plan.losses(site.world.state())).expect("its losses are listed");
    let content = |it: &Object| Content {
        spec: it.spec.clone(),
        management: it.management.clone(),
        placements: it.member_configs(),
    };
    let wrote = |key| site.world.state().get(key).filter(|it| it.phase != Phase::Deleting).map(content);
    let after = plan.changes.iter().map(|it| AppliedObject { key: it.key.clone(), content: wrote(&it.key) }).collect();
    let before = typed(&site.world.ledger.state.objects.remove(&PriorObjects::key(&name))?);
    site.stir();
    Some(RecordedApply { before, after })
}

/// Returns whether the rollback is complete.
fn roll_back(site: &mut Site, trial: &Trial, applies: Vec<RecordedApply>) -> bool {
    let undo = Undo::of(applies);
    let (state, context) =
        (site.world.state().part(&|known| undo.read_set(known)), site.world.context(Mode::Declarative));
    let rollback = undo.as_far_as_possible(&UndoTerms::default(), &state, &context, &mut Lcg(0)).expect("a rollback");
    println!("rollback at {}: {:?}", state.revision, rollback.left);
    let mut write = site.entry(rollback.plan.write_parts());
    rollback.keep_unrestored(&mut write, &trial.applies, &state);
    site.commit((write.expect, write.changes), &rollback.plan.losses(&state)).expect("its losses are listed");
    rollback.left.is_empty()
}

/// Restores one of the records, if that is possible.
fn restore_one(site: &mut Site) {
    let (state, before) = (site.world.state().clone(), site.witnesses());
    let Some(record) = KeptRecord::all(&state).nth(site.rng.below(4) as usize) else { return };
    let Ok(entry) = kept::restore::entry(&record, None, &state) else { return };
    println!("kept restore of {:?}", record.kept);
    site.commit(entry.changes, &entry.losses).expect("it is admitted");
    site.stir();
    site.settle();
    let (state, after) = (site.world.state(), site.witnesses());
    let volume = data::volume_of(&state.objects[&entry.keys[0]], state).expect("a volume");
    assert_eq!(after[&volume.id], before[&record.kept.volume(&record.kept.parts[0]).id]);
    assert_eq!(BTreeSet::from_iter(after.values()), BTreeSet::from_iter(before.values()));
}

/// Plays one history, and returns how many rollbacks were complete.
fn play(seed: u64) -> u64 {
    println!("seed {seed}");
    let (keeps, mut complete) = (seed.is_multiple_of(2), 0);
    let mut site = Site::new(seed, if keeps { "storage.keep_deleted: 7d" } else { "user.note: none" });
    for round in 0..4 {
        let (before, mut trial) = (site.witnesses(), Trial::default());
        let applies: Vec<_> = (0..=site.rng.below(2)).filter_map(|_| apply(&mut site, &mut trial)).collect();
        let fails = round > 0 && !applies.is_empty() && site.rng.below(3) > 0;
        let is_complete = fails && roll_back(&mut site, &trial, applies);
        site.commit((Vec::new(), vec![Change::Forget { key: Trial::key("site") }]), &AcceptedLosses::Nothing)
            .expect("a verdict");
        site.stir();
        site.settle();
        let (state, after) = (site.world.state(), site.witnesses());
        for (volume, witness) in &before {
            assert!(
                !(keeps || fails) || after.values().any(|it| it == witness),
                "seed {seed}: {witness} is lost: {after:?}"
            );
            let is_back = after.get(volume) == Some(witness) || volume.name.starts_with("kept.");
            assert!(!is_complete || is_back, "seed {seed}: {witness} is not back in {volume}: {after:?}");
        }
        let live = data::holders(state).into_values().filter_map(|it| data::volume_of(it, state));
        let known: BTreeSet<_> =
            live.chain(KeptRecord::all(state).map(|it| it.kept.volume(&it.kept.parts[0]))).map(|it| it.id).collect();
        assert_eq!(known, after.into_keys().collect(), "seed {seed}: the records and the disk differ");
        assert!(
            KeptRecord::all(state).all(|it| it.kept.stage == KeptStage::Kept && (keeps || it.kept == it.kept.pinned())),
            "seed {seed}"
        );
        complete += u64::from(is_complete);
        restore_one(&mut site);
    }
    complete
}

#[test]
#[expect(clippy::disallowed_methods, reason = "the environment is how seeds are given on the command line")]
fn after_a_rollback_every_witness_is_where_it_was_and_no_kept_data_is_lost_or_leaks() {
    let number = |name, default| std::env::var(name).map_or(default, |text| text.parse().expect("a number"));
    let (first, count): (u64, u64) = (number("SEEDBED_FIRST_SEED", 0), number("SEEDBED_SIM_SEEDS", 200));
    let complete: u64 = (first..first + count).map(play).sum();
    assert!(complete >= count / 2, "only {complete} complete rollbacks");
}
