//! Keeps secret values marked. Every entry passes here, so copies, renames and snapshots need no code for that, and neither does a
//! copy that a client makes by itself.

use crate::replica::LocalMember;
use std::collections::BTreeMap;
use std::sync::{Arc, Weak};

use parking_lot::Mutex;
use seedbed_kinds::Resource as _;
use seedbed_kinds::directives::{self, SECRETS};
use seedbed_kinds::instance::Instance;
use seedbed_kinds::profile::Profile;
use seedbed_kinds::records::history::ApplyRecord;
use seedbed_kinds::secrets::MarkedValues;
use seedbed_model::{Change, Key, Object, ReadSet, Revision, Write};
use seedbed_store::StoreError;

/// The marked values of all objects, so that a write need not read them all.
#[derive(Default)]
pub struct MarkIndex(Mutex<KnownMarks>);

#[derive(Default)]
struct KnownMarks {
    /// The member whose store they were read from. A join or a recovery replaces it.
    member: Weak<LocalMember>,
    revision: Revision,
    holders: BTreeMap<Key, MarkedValues>,
}

impl MarkIndex {
    /// Marks the values that a request has copied from any object or snapshot. Manifests bring their own marks.
    pub(super) fn mark_copies(&self, member: &Arc<LocalMember>, write: &mut Write) -> Result<(), StoreError> {
        let mut forgotten = Vec::new();
        for change in &mut write.changes {
            if let Change::Forget { key } = change {
                forgotten.push(key.clone());
            }
            let Change::Put(put) = change else { continue };
            if put.applied.is_some() || !directives::has(&put.key, SECRETS) {
                continue;
            }
            let mut known = self.0.lock();
            known.refresh(member)?;
            if !known.holders.is_empty() {
                let stored = member.store.get(&put.key)?.filter(|it| !forgotten.contains(&it.key));
                MarkedValues::mark_in(put, stored, &|name, value| known.holders.values().any(|it| it.has(name, value)));
            }
        }
        Ok(())
    }
}

impl KnownMarks {
    fn refresh(&mut self, member: &Arc<LocalMember>) -> Result<(), StoreError> {
        let (store, is_same) = (&member.store, self.member.ptr_eq(&Arc::downgrade(member)));
        // The first mark comes with an apply or a restored instance.
        if is_same
            && self.holders.is_empty()
            && store.changes(&[ApplyRecord::KIND, Instance::KIND]).mark_seen() <= self.revision
        {
            return Ok(());
        }
        let changed =
            if is_same { store.changes_among(self.revision, &|key| directives::has(key, SECRETS))? } else { None };
        let objects: Vec<Object> = if let Some(changed) = changed {
            self.revision = changed.revision;
            self.holders.retain(|key, _| !changed.objects.contains_key(key));
            changed.objects.into_values().flatten().collect()
        } else {
            let state = store.part(&|_| ReadSet {
                kinds: [Instance::KIND.into(), Profile::KIND.into()].into(),
                ..ReadSet::default()
            })?;
            *self = Self { member: Arc::downgrade(member), revision: state.revision, holders: BTreeMap::new() };
            state.objects.into_values().collect()
        };
        self.holders.extend(objects.into_iter().filter_map(|it| Some((it.key.clone(), MarkedValues::of(it)?))));
        Ok(())
    }
}
