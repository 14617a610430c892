//! The reads of a [`Store`]. Each sees the state as it is applied on this member.

use std::collections::BTreeMap;

use super::error::StoreError;
use super::handle::Store;
use super::machine::{AuditQuery, ChangesSince, TopicSubscription};
use seedbed_model::{
    AuditCheck, ChainedEntry, ClusterState, Key, KindName, MemberName, Object, PartialState, ProjectName, ReadSet,
    Revision,
};

impl Store {
    /// The objects that `read_set` selects, at one revision, as applied on this member. It is called again with what was
    /// read so far, until it selects nothing new.
    pub fn part(&self, read_set: &dyn Fn(&PartialState) -> ReadSet) -> Result<ClusterState, StoreError> {
        self.part_after(&mut ClusterState::default(), read_set)
    }

    /// The same after an `earlier` part was read. While its revision is current, objects are moved out of it instead of being
    /// read again.
    pub fn part_after(
        &self,
        earlier: &mut ClusterState,
        read_set: &dyn Fn(&PartialState) -> ReadSet,
    ) -> Result<ClusterState, StoreError> {
        self.inner.machine.reads().part(earlier, read_set)
    }

    /// The spec of one object as JSON. A large one takes much less memory so.
    pub fn spec_text(&self, key: &Key) -> Result<Option<String>, StoreError> {
        self.inner.machine.reads().spec_text(key)
    }

    /// The whole state, as applied on this member. The cost grows with the number of objects.
    pub fn state(&self) -> Result<ClusterState, StoreError> {
        self.inner.machine.reads().state()
    }

    /// One object, as applied on this member.
    pub fn get(&self, key: &Key) -> Result<Option<Object>, StoreError> {
        self.inner.machine.reads().get(key)
    }

    /// All objects of a kind in the order of their keys, as applied on this member.
    pub fn list(&self, kind: &str) -> Result<Vec<Object>, StoreError> {
        self.inner.machine.reads().list(kind)
    }

    /// The keys of all objects of a kind, or of those in one project, which costs much less than the objects.
    pub fn keys(&self, kind: &str, project: Option<&ProjectName>) -> Result<Vec<Key>, StoreError> {
        self.inner.machine.reads().keys(kind, project)
    }

    /// How many objects there are of each kind, without reading them.
    pub fn counts(&self) -> Result<BTreeMap<KindName, u64>, StoreError> {
        self.inner.machine.reads().counts()
    }

    /// The objects that have changed since the revision `after`; the cost grows with their number. `None` when `after`
    /// is older than the changes that are kept: some 32,000 entries, or fewer large ones.
    pub fn changes_since(&self, after: Revision) -> Result<Option<ChangesSince>, StoreError> {
        self.changes_among(after, &|_| true)
    }

    /// The same for the keys that `is_wanted` selects. The other objects are not read: a record of the history can be as large
    /// as all objects of its apply.
    pub fn changes_among(
        &self,
        after: Revision,
        is_wanted: &dyn Fn(&Key) -> bool,
    ) -> Result<Option<ChangesSince>, StoreError> {
        self.inner.machine.reads().changes_since(after, is_wanted)
    }

    /// A watch on the objects of these kinds. Changes of other kinds do not wake its reader.
    pub fn changes(&self, kinds: &[&str]) -> TopicSubscription {
        self.inner.machine.changes(kinds)
    }

    /// A watch on the placements on `member` that need action. Reports of other members do not wake its reader.
    pub fn work_changes(&self, member: &MemberName) -> TopicSubscription {
        self.inner.machine.work_changes(member)
    }

    /// The audit log of this member, the newest entries first.
    pub fn audit(&self, query: &AuditQuery) -> Result<Vec<ChainedEntry>, StoreError> {
        self.inner.machine.reads().audit(query)
    }

    /// At most `limit` entries of the audit log of this member that follow the entry `after`, the oldest first.
    pub fn audit_next(&self, after: Revision, limit: usize) -> Result<Vec<ChainedEntry>, StoreError> {
        self.inner.machine.reads().audit_next(after, limit)
    }

    /// Verifies the hash chain of this member's audit log. The entries from `from` to `to` are also hashed separately,
    /// so that members that keep different ranges can be compared.
    pub fn audit_check(&self, from: Revision, to: Revision) -> Result<AuditCheck, StoreError> {
        self.inner.machine.reads().audit_check(from, to)
    }

    /// The objects whose placement on `member` needs action. Cheap when there are none.
    pub fn work(&self, member: &MemberName) -> Result<Vec<Object>, StoreError> {
        self.inner.machine.reads().work(member)
    }
}
