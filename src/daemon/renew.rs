//! Updates the member record after an upgrade, because it contains the version that the member runs.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::sleep;

use crate::kinds::member::id_of;
use crate::model::{Key, Object, Phase, Spec};
use crate::service::objects::records;
use crate::service::{EXTENSIONS, LocalMember, Release, Server, commit_once};

/// The pause before a retry. A cluster without a leader accepts no write, so there is no hurry.
const AGAIN: Duration = Duration::from_secs(5);

/// Runs until the record matches this program.
pub async fn run(server: Arc<Server>, node: Arc<LocalMember>, mut stop: watch::Receiver<bool>) {
    let mut applied = node.store.applied();
    loop {
        applied.borrow_and_update();
        // After a downgrade, an old copy may lack the entry in which the newer program has named itself.
        let is_fresh = server.replica.outdated().is_none();
        match own(&node) {
            Some(record) if is_current(&record.spec) && is_fresh => return,
            Some(record) if !is_current(&record.spec) && renewed(&server, &record).await => return,
            Some(_) | None => {}
        }
        tokio::select! {
            // The record may not exist yet, or may have changed while it was being written.
            changed = applied.changed() => if changed.is_err() { return },
            () = sleep(AGAIN) => {}
            _ = stop.changed() => return,
        }
    }
}

fn own(node: &LocalMember) -> Option<Object> {
    let members = node.store.list(Key::MEMBER).ok()?;
    members.into_iter().find(|member| id_of(member) == node.id && member.phase == Phase::Created)
}

fn is_current(spec: &Spec) -> bool {
    Release::of(spec) == *Release::running() && spec.text("extensions_digest") == EXTENSIONS.digest
}

async fn renewed(server: &Server, record: &Object) -> bool {
    let mut spec = record.spec.clone();
    // The leader passes this on to Raft: see `reconcile::levels`.
    Release::running().write(&mut spec);
    spec.0.insert("api_extensions".to_owned(), EXTENSIONS.count.into());
    spec.0.insert("extensions_digest".to_owned(), EXTENSIONS.digest.clone().into());
    let change = records::revised(record, spec, Default::default());
    match commit_once(server, "daemon", (vec![records::unchanged(record)], vec![change])).await {
        Ok(_) => true,
        Err(error) => {
            tracing::debug!(error = %error.message, "the record of this member is not renewed yet");
            false
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::Spec;

    const SCHEMA: u64 = crate::model::Level::NEWEST.0;

    #[test]
    fn a_record_of_another_version_or_level_or_without_its_extensions_is_not_current() {
        let spec = |version: &str, digest: &str, schema: u64| {
            let fields = [("version", version.into()), ("extensions_digest", digest.into()), ("schema", schema.into())];
            Spec(fields.into_iter().map(|(field, value)| (field.to_owned(), value)).collect())
        };
        let ours = env!("CARGO_PKG_VERSION");
        assert!(is_current(&spec(ours, &EXTENSIONS.digest, SCHEMA)));
        assert!(!is_current(&spec("0.0.1", &EXTENSIONS.digest, SCHEMA)));
        assert!(!is_current(&spec(ours, "", SCHEMA)));
        assert!(!is_current(&spec(ours, &EXTENSIONS.digest, SCHEMA - 1)));
    }
}
