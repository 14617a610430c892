//! The decisions of the collector: the next stage of kept data. Nothing else but a person's request leads to `Deleting`.

use seedbed_kinds::data;
use seedbed_kinds::data::{DataId, KeptData, KeptRestore, KeptStage, KeptUse, LossCause};
use seedbed_kinds::follow_up::InstanceTurn;
use seedbed_model::{ClusterState, Generation, Phase, Version};

/// What the objects still do with kept data.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct KeptUsers {
    /// Its object has not reported that it is gone, or that its new files are complete.
    pub is_leaving: bool,
    /// An object is about to get the files.
    pub is_wanted: bool,
    /// How an object has got them.
    pub used_as: Option<KeptUse>,
}

impl KeptUsers {
    /// `state` has the instances and volumes.
    pub fn of(kept: &KeptData, state: &ClusterState) -> Self {
        let (mut users, id) = (Self::default(), kept.id());
        for object in state.objects.values() {
            let Some(placement) = object.placements.get(&kept.member) else { continue };
            let has_passed = |version: Option<Version>| {
                placement.applied_generation
                    > version.filter(|it| it.uid == object.uid).map_or(Generation(0), |it| it.generation)
            };
            users.is_leaving |= kept.retirement.as_ref().is_some_and(|it| match it.cause {
                LossCause::Deleted => {
                    object.phase == Phase::Deleting && (&object.key, object.uid) == (&kept.object, kept.uid)
                }
                _ => !has_passed(Some(it.version)) && DataId::of(object).as_ref() == Some(&it.data),
            });
            let turn = InstanceTurn::of(&object.spec).filter(|turn| turn.rebuild.is_some());
            users.is_wanted |= turn.is_some_and(|turn| turn.kept.as_ref() == Some(&id));
            let Some(restore) = KeptRestore::of(&object.spec).filter(|it| it.record == id) else { continue };
            let over = if let KeptUse::Overwrite { over, .. } = restore.usage { Some(over) } else { None };
            users.is_wanted |= !has_passed(over);
            let is_superseded = over.is_some() && restore.request() != data::last_overwrite(&object.spec);
            // A copy from an earlier request says nothing of this one.
            if !is_superseded && matches!(users.used_as, None | Some(KeptUse::Copy)) {
                users.used_as = Some(restore.usage);
            }
        }
        users
    }
}

/// The next content of a record; `None` while it stays as it is. `has_files` is observed after `users` were read.
pub fn next(kept: &KeptData, users: KeptUsers, has_files: bool, is_expired: bool) -> Option<KeptData> {
    let to = |stage| Some(kept.in_stage(stage));
    match kept.stage {
        KeptStage::Pending if has_files => to(KeptStage::Kept),
        KeptStage::Restoring if users.is_wanted => None,
        KeptStage::Restoring => match users.used_as {
            _ if !has_files => to(KeptStage::Pending),
            Some(KeptUse::Overwrite { .. }) => to(KeptStage::Deleting),
            Some(KeptUse::Copy) => to(KeptStage::Kept),
            // Somebody has wanted the files, and has not got them.
            Some(KeptUse::Reattach) | None => Some(kept.pinned().in_stage(KeptStage::Kept)),
        },
        _ if users.is_leaving => None,
        // The request was cancelled, or the files are with their object again.
        KeptStage::Pending => to(KeptStage::Deleting),
        KeptStage::Kept if is_expired => to(KeptStage::Deleting),
        KeptStage::Kept | KeptStage::Deleting => None,
    }
}
