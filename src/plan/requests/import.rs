//! Instances and volumes from backups: `POST …` with an archive.

use seedbed_kinds::data::DataState;
use std::collections::BTreeMap;

use serde_json::json;

use super::create::create_on;
use super::snapshots::{must_be_allowed, must_be_name};
use super::{ApiRequest, Refusal};
use seedbed_kinds::snapshots::SnapshotRecord;
use seedbed_kinds::{Rng, Transfer};
use seedbed_model::{Change, Command, Spec};

/// Creates an object with snapshots on the member that has its backup. What the snapshots keep of the configuration is checked
/// when one is restored or copied.
///
/// # Errors
/// LXD's refusals of new objects and of new snapshots.
pub fn import(
    request: &ApiRequest<'_>,
    spec: &Spec,
    (transfer, snapshots): (&Transfer, &[(String, SnapshotRecord)]),
    rng: &mut dyn Rng,
) -> Result<Command, Refusal> {
    snapshots.iter().try_for_each(|(name, _)| must_be_name(name).and_then(|()| must_be_allowed(request)))?;
    let mut command = create_on(request, spec, Some(request.here), rng)?;
    let Command::Write(write) = &mut command else { return Ok(command) };
    for change in &mut write.changes {
        let Change::Put(put) = change else { continue };
        DataState::edit(&mut put.spec, |data| data.transfer = Some(transfer.clone()));
        if !snapshots.is_empty() {
            put.spec.0.insert("snapshots".to_owned(), json!(BTreeMap::from_iter(snapshots.iter().cloned())));
        }
    }
    Ok(command)
}
