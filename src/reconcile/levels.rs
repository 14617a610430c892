//! Keeps the level of the Raft group up to date: the lowest that a member speaks. Members store the version of their
//! program in their records, and the leader passes its level on to Raft. When the last member is upgraded, the group
//! switches to the new level by itself, unless `cluster.upgrade` is `manual`: then it waits until that is finalized.

use std::collections::BTreeMap;

use super::leader_duty::server_config;
use seedbed_kinds::member::id_of;
use seedbed_kinds::records::maintenance::Finalization;
use seedbed_model::{CollectMap as _, Key, Level, MemberId, Object, Phase, Revision};
use seedbed_store::{Store, StoreError};

/// The levels in the members' records. The records are only read again when one of them has changed.
#[derive(Debug, Default)]
pub(super) struct Levels {
    /// The last change of the records that were read.
    revision: Option<Revision>,
    spoken: BTreeMap<MemberId, Level>,
}

impl Levels {
    /// Updates the level of every member that has changed. On the leader only.
    pub async fn follow(&mut self, store: &Store) -> Result<(), StoreError> {
        // The revision is read first, so that a change during the read causes another one.
        let revision = store.changes(&[Key::MEMBER]).mark_seen();
        self.update(revision, || store.list(Key::MEMBER))?;
        let mut peers = store.peers();
        // A member that has gone back comes first: raising another one before could switch the level over its head.
        peers.sort_by_key(|peer| self.spoken.get(&peer.peer.id).copied());
        for peer in peers {
            let id = peer.peer.id;
            let Some(spoken) = self.spoken.get(&id).copied().filter(|level| *level != peer.level) else { continue };
            // After a restore, the record of a member that has not returned may name a level that the group has left.
            let level = level_max(store)?.map_or(spoken, |max| spoken.min(max)).max(store.level());
            if level != peer.level {
                tracing::info!(member = %id, from = %peer.level, to = %level, "the member supports another level");
                store.set_level(id, level).await?;
            }
        }
        Ok(())
    }

    fn update(
        &mut self,
        revision: Revision,
        read: impl FnOnce() -> Result<Vec<Object>, StoreError>,
    ) -> Result<(), StoreError> {
        if self.revision != Some(revision) {
            self.spoken = read()?.iter().filter_map(spoken).collect_map();
            self.revision = Some(revision);
        }
        Ok(())
    }
}

/// The highest level that the group may switch to; `None` when it does so by itself.
fn level_max(store: &Store) -> Result<Option<Level>, StoreError> {
    if !Finalization::is_manual(&server_config(store)?) {
        return Ok(None);
    }
    let finalized = store.get(&Finalization::key())?.and_then(|record| record.spec.read::<Finalization>().ok());
    Ok(Some(finalized.unwrap_or_default().level.max(store.level())))
}

/// The field is read by its name, because a newer version may have added others to the record.
fn spoken(record: &Object) -> Option<(MemberId, Level)> {
    let schema = record.spec.0.get("schema").and_then(serde_json::Value::as_u64)?;
    (record.phase == Phase::Created).then(|| (id_of(record), Level(schema)))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn member(schema: u64) -> Object {
        let mut record = Object { phase: Phase::Created, ..Object::blank(Key::new(Key::MEMBER, "node1")) };
        record.spec.0.extend([("id".to_owned(), json!(7)), ("schema".to_owned(), json!(schema))]);
        record
    }

    #[test]
    fn records_are_read_when_they_have_changed_and_after_a_failure() {
        let mut levels = Levels::default();
        assert!(levels.update(Revision(3), || Err(StoreError::Closed)).is_err());
        levels.update(Revision(3), || Ok(vec![member(1)])).expect("read");
        levels.update(Revision(3), || panic!("nothing has changed")).expect("known");
        assert_eq!(levels.spoken, BTreeMap::from([(MemberId(7), Level(1))]));
        levels.update(Revision(4), || Ok(vec![member(2)])).expect("read");
        assert_eq!(levels.spoken, BTreeMap::from([(MemberId(7), Level(2))]));
    }
}
