//! Updates the member record after an upgrade, because it contains the version that the member runs.

use std::time::Duration;

use tokio::sync::watch;

use crate::migration;
use seedbed_api::ApiError;
use seedbed_kinds::member::id_of;
use seedbed_model::{Key, Level, Object, Phase, Revision, Spec};
use seedbed_plan::Migration;
use seedbed_reconcile::background::{BackgroundLoop, NextRound, Schedule};
use seedbed_service::loop_context::LoopContext;
use seedbed_service::objects::records;
use seedbed_service::{EXTENSIONS, LocalMember, Release, ServerCore, store_failed};

/// The pause before a retry. A cluster without a leader accepts no write, so there is no hurry.
const AGAIN: Duration = Duration::from_secs(5);

/// Runs until the record matches this program.
pub struct RecordRenewal {
    context: LoopContext,
    applied: watch::Receiver<Revision>,
}

impl RecordRenewal {
    pub fn new(context: LoopContext) -> Self {
        Self { applied: context.node.store.applied(), context }
    }
}

impl BackgroundLoop for RecordRenewal {
    const SCHEDULE: Schedule = Schedule::named("member-record");

    async fn round(&mut self) -> Result<NextRound, ApiError> {
        let LoopContext { server, node } = &self.context;
        self.applied.mark_unchanged();
        // After a downgrade, an old copy may lack the entry in which the newer program has named itself.
        let is_fresh = server.replica.outdated().is_none();
        let is_done = match own(node) {
            Some(record) if is_current(&record.spec, node.store.level()) => is_fresh,
            Some(record) => renewed(server, &record).await,
            None => false,
        };
        Ok(if is_done { NextRound::Never } else { NextRound::After(AGAIN) })
    }

    // The record may not exist yet, or may have changed while it was being written.
    async fn woken(&mut self) {
        if self.applied.changed().await.is_err() {
            std::future::pending().await
        }
    }
}

fn own(node: &LocalMember) -> Option<Object> {
    let members = node.store.list(Key::MEMBER).ok()?;
    members.into_iter().find(|member| id_of(member) == node.id && member.phase == Phase::Created)
}

fn is_current(spec: &Spec, common: Level) -> bool {
    Release::running().is_in(spec, common) && spec.text("extensions_digest") == EXTENSIONS.digest
}

async fn renewed(server: &ServerCore, record: &Object) -> bool {
    let mut spec = record.spec.clone();
    // The leader passes this on to Raft: see `reconcile::levels`.
    Release::running().write(&mut spec);
    spec.0.insert("api_extensions".to_owned(), EXTENSIONS.count.into());
    spec.0.insert("extensions_digest".to_owned(), EXTENSIONS.digest.clone().into());
    let committed = async {
        let store = server.replica.store();
        store.read_index().await.map_err(store_failed)?;
        let mut entry = Migration::default();
        if store.level() < Level::FLOOR {
            let state = store.part(&Migration::reads_of_version_0_1).map_err(store_failed)?;
            entry = Migration::of_version_0_1(&state, server.replica.now());
        }
        entry.expect.push(records::unchanged(record));
        entry.changes.push(records::revised(record, spec, Default::default()));
        migration::commit(&server.replica, "daemon", entry).await
    };
    match committed.await {
        Ok(is_applied) => is_applied,
        Err(error) => {
            tracing::debug!(error = %error.message, "the record of this member is not renewed yet");
            false
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SCHEMA: u64 = Level::NEWEST.0;

    #[test]
    fn a_record_of_another_version_or_level_or_without_its_extensions_is_not_current() {
        let spec = |version: &str, digest: &str, schema: u64| {
            let fields = [("version", version.into()), ("extensions_digest", digest.into()), ("schema", schema.into())];
            Spec(fields.into_iter().map(|(field, value)| (field.to_owned(), value)).collect())
        };
        let ours = env!("CARGO_PKG_VERSION");
        assert!(is_current(&spec(ours, &EXTENSIONS.digest, SCHEMA), Level::FLOOR));
        assert!(!is_current(&spec("0.0.1", &EXTENSIONS.digest, SCHEMA), Level::FLOOR));
        assert!(!is_current(&spec(ours, "", SCHEMA), Level::FLOOR));
        assert!(!is_current(&spec(ours, &EXTENSIONS.digest, SCHEMA - 1), Level::FLOOR));
        assert!(!is_current(&spec(ours, &EXTENSIONS.digest, SCHEMA), Level(3)), "it does not say that it is blocked");
    }
}
