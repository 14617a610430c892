//! Rebuilds that undo an earlier rebuild. They restore the kept root instead of unpacking the image.

use seedbed_kinds::data::{self, DataId, KeptRecord, KeptRestore, KeptStage, LossCause, last_overwrite};
use seedbed_kinds::directives::{self, IMAGE, REBUILD};
use seedbed_kinds::follow_up::InstanceTurn;
use seedbed_kinds::instance::image_of;
use seedbed_kinds::records::confirmation::PendingConfirmation;
use seedbed_kinds::records::trial::Trial;
use seedbed_model::{Change, ClusterState, Desired, Key, Object, Phase, ReadSet, Spec};

use crate::change::PlannedChange;
use crate::export::declare;
use crate::maintenance::held;

/// Adds the data that an open apply may hold, and the roots that a revert may get back, to the read set of a manifest.
pub(super) fn read(reads: &mut ReadSet, desired: &Desired, known: &ClusterState) {
    let may_rebuild = desired.objects.values().any(|declared| directives::allows(&declared.spec, REBUILD));
    let is_needed = |record: &KeptRecord<'_>| {
        !held_by(record).is_empty() || may_rebuild && record.kept.cause() == Some(LossCause::Rebuilt)
    };
    for record in KeptRecord::all(known).filter(is_needed) {
        reads.keys.extend([Key::new(KeptRecord::OBJECTS_KIND, record.id()), PendingConfirmation::key()]);
        reads.kinds.insert(Trial::KIND.into());
    }
}

fn held_by<'a>(record: &'a KeptRecord<'_>) -> &'a [String] {
    record.kept.retirement.as_ref().map_or(&[], |it| &it.held_by)
}

/// The earliest kept root of an instance that `is_meant`, judged by its record and by the instance as it was then.
fn earliest<'a>(
    instance: &Object,
    state: &'a ClusterState,
    is_meant: impl Fn(&KeptRecord<'_>, &Object) -> bool,
) -> Option<KeptRecord<'a>> {
    let id = DataId::of(instance)?;
    let roots =
        KeptRecord::all(state).filter(|it| it.has(&id, LossCause::Rebuilt) && it.kept.stage != KeptStage::Deleting);
    roots.filter(|it| it.objects(state).iter().any(|then| is_meant(it, then))).min_by_key(|it| it.record.uid)
}

/// The root that an instance had in an earlier version, if a rebuild has set it aside since.
pub fn of_version<'a>(was: &Object, state: &'a ClusterState) -> Option<KeptRecord<'a>> {
    earliest(was, state, |_, then| then.version() >= was.version() && then.spec.text(IMAGE) == was.spec.text(IMAGE))
}

/// The very root of an earlier version, if an apply has replaced it. Another rebuild may have brought its image back since.
pub fn replaced_by_apply<'a>(was: &Object, state: &'a ClusterState) -> Option<KeptRecord<'a>> {
    let is_it = |then: &Object| {
        last_overwrite(&then.spec) == last_overwrite(&was.spec) && InstanceTurn::rebuild_in(&then.spec).is_some()
    };
    of_version(was, state).filter(|it| it.objects(state).iter().any(is_it))
}

/// Adds a turn to a rollback for each instance that has its earlier image, but not its earlier root.
pub(crate) fn add_turns<'a>(
    past: impl Iterator<Item = &'a Object>,
    state: &ClusterState,
    changes: &mut Vec<(PlannedChange, Change)>,
) {
    for was in past {
        let now = state.get(&was.key).filter(|now| now.phase != Phase::Deleting && DataId::of(now) == DataId::of(was));
        let Some((now, root)) = now.zip(replaced_by_apply(was, state)) else { continue };
        let is_there = was.assigned().any(|(member, _)| *member == root.kept.member);
        if is_there
            && held::note(now, &declare(was), state).is_none()
            && !is_requested(&root, now)
            && let Some((_, put)) = PlannedChange::update_in(changes, now)
            && InstanceTurn::rebuild_in(&put.spec).is_none()
        {
            InstanceTurn { rebuild: Some(now.spec.text(IMAGE).to_owned()), ..InstanceTurn::default() }
                .write(&mut put.spec);
        }
    }
}

/// Whether an instance has a request for this root already.
fn is_requested(root: &KeptRecord<'_>, instance: &Object) -> bool {
    let request = KeptRestore::of(&instance.spec).filter(|it| it.request() == last_overwrite(&instance.spec));
    request.is_some_and(|it| it.record == root.id())
}

/// The declaration that has replaced [that root](of_version); `None` if it was rebuilt by hand.
pub fn replacing_declaration(was: &Object, state: &ClusterState) -> Option<Spec> {
    of_version(was, state)?.objects(state).pop().filter(|then| InstanceTurn::rebuild_in(&then.spec).is_some())?.applied
}

/// The root that an instance gets back by declaring the image of that root again: the one that an open apply has replaced, or
/// else the last one. With `rebuild_on`, the image does not tell which root is meant.
pub(super) fn of_revert<'a>(
    instance: &Object,
    declared: &Spec,
    image: &str,
    state: &'a ClusterState,
) -> Option<KeptRecord<'a>> {
    let id = DataId::of(instance).filter(|_| directives::rebuild_keys(declared).is_empty())?;
    let open = data::open_applies(state, None);
    let had_name =
        |then: &Object| InstanceTurn::of(&then.spec).is_some_and(|turn| turn.earlier_image.as_deref() == Some(image));
    let is_held = |record: &KeptRecord<'_>| held_by(record).iter().any(|apply| open.contains(apply));
    if let Some(held) = earliest(instance, state, |record, then| is_held(record) && had_name(then)) {
        return Some(held);
    }
    // An alias that has moved since means its new image.
    let had_image = |then: &Object| {
        let now = image_of(&instance.key, image, state).ok();
        had_name(then) && now.is_none_or(|found| found.key.name == then.spec.text(IMAGE))
    };
    // A root that waits for a person must not get where the rollback of this apply would destroy it.
    let server = state.get(&Key::server()).map(|server| &server.spec);
    let may_return = |record: &KeptRecord<'_>| {
        let has_time = record.kept.retirement.as_ref().is_some_and(|retirement| retirement.until.is_some());
        has_time || data::retention_of_apply([server, server]).is_some()
    };
    let roots = KeptRecord::available(state).filter(|record| record.has(&id, LossCause::Rebuilt) && may_return(record));
    roots.max_by_key(|record| record.record.uid).filter(|last| last.objects(state).iter().any(had_image))
}
