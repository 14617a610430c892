//! Holds that ended long ago: the leader removes their records, or the list would grow without bound.

use seedbed_kinds::Resource as _;
use seedbed_kinds::hold::{Hold, outdated};
use seedbed_model::{Change, Expect, Timestamp, Write};
use seedbed_store::{Store, StoreError};

/// Removes them, all in one entry. If one of them was renewed meanwhile, the entry is refused, and the next round tries
/// again.
pub(super) async fn sweep(store: &Store, at: Timestamp) -> Result<(), StoreError> {
    let holds = store.list(Hold::KIND)?;
    let old = outdated(&holds, at);
    if old.is_empty() {
        return Ok(());
    }
    // The request id depends only on these holds, so that a retry is applied once, and other holds get another request.
    let which: Vec<String> = old.iter().map(|hold| format!("{}.{}", hold.uid, hold.generation)).collect();
    let write = Write {
        request: format!("sweep-holds-{}", which.join(",")),
        at,
        by: "reconciler".to_owned(),
        origin: None,
        expect: old.iter().map(|hold| Expect::unchanged(hold)).collect(),
        changes: old.iter().map(|hold| Change::Forget { key: hold.key.clone() }).collect(),
    };
    crate::loss_check::submit(store, write).await.map(drop)
}
