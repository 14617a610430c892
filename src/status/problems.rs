//! The status without what is well, for clusters with too many objects to list.

use std::collections::{BTreeMap, BTreeSet};

use super::{Row, State, StatusView, is_listed_kind};
use seedbed_api::ObjectsReply;
use seedbed_kinds::Resource as _;
use seedbed_kinds::backups::BackupStatus;
use seedbed_kinds::hold::Hold;
use seedbed_kinds::records::confirmation::{IncompleteRollback, PendingConfirmation};
use seedbed_kinds::replication::Replication;
use seedbed_kinds::source::{SourceKind, SourceStatus};
use seedbed_kinds::webhook::WebhookStatus;
use seedbed_model::{Key, KindName, ReadSet};

/// All objects that may have a problem, and those that notices are made of. Converged records, which may be most objects,
/// are not among them.
pub fn read_set() -> ReadSet {
    let kinds = [
        Key::MEMBER,
        SourceKind::KIND,
        SourceStatus::KIND,
        Hold::KIND,
        WebhookStatus::KIND,
        BackupStatus::KIND,
        Replication::KIND,
    ];
    ReadSet {
        kinds: kinds.map(KindName::from).into(),
        keys: [PendingConfirmation::key(), IncompleteRollback::key()].into(),
        placed: true,
        uncreated: true,
        ..ReadSet::default()
    }
}

/// Removes the objects that are well on all their members. The server's configuration stays, because it names all members.
pub fn remove_healthy(reply: &mut ObjectsReply) {
    let healthy = StatusView::of(reply, &[]).rows.into_iter().filter(|row| !row.is_record && !row.has_problem());
    let healthy: BTreeSet<Key> = healthy.map(|row| row.key).filter(|key| *key != Key::server()).collect();
    reply.objects.retain(|object| !healthy.contains(&object.key));
}

/// How many rows the status of all objects has, from the number of objects of each kind.
pub fn total(counts: &BTreeMap<KindName, u64>) -> usize {
    let listed = counts.iter().filter(|(kind, _)| seedbed_kinds::find(kind.as_str()).is_some_and(is_listed_kind));
    usize::try_from(listed.map(|(_, count)| count).sum::<u64>()).unwrap_or(usize::MAX)
}

impl Row {
    /// Whether it has not converged, or a member of it is not ready or has something to say. An offline member has a line of
    /// its own, and is a problem only of the objects that no other member has.
    pub fn has_problem(&self) -> bool {
        let mut online = self.cells.values().filter(|cell| cell.state != State::Offline);
        let is_unavailable = !self.cells.is_empty() && online.clone().next().is_none();
        !self.is_converged
            || is_unavailable
            || online.any(|cell| cell.state != State::Ready || !cell.message.is_empty())
    }
}
