//! Records a [`ManualApply`] in the same entry as its changes.

use crate::error::store_failed;
use crate::objects::records;
use crate::peers::request_origin;
use crate::replica::Replica;
use seedbed_api::ApiError;
use seedbed_kinds::Resource as _;
use seedbed_kinds::source::manual_apply::ManualApply;
use seedbed_kinds::source::{SourceKind, SourceSpec, SourceStatus};
use seedbed_model::{ClusterState, Expect, Object, Write};
use seedbed_plan::Plan;

/// Changes the status of the source whose declarations a person replaces with this plan.
pub fn add(replica: &Replica, plan: &Plan, state: &ClusterState, write: &mut Write) -> Result<(), ApiError> {
    let is_round = request_origin::now().is_some_and(|origin| !origin.source.is_empty());
    let Some(name) = plan.redeclared_source(state).filter(|_| !is_round) else { return Ok(()) };
    // A controller applies as a person does, and repairs from its own copy of the set.
    let source = replica.store().get(&SourceKind::key(name)).map_err(store_failed)?;
    if source.and_then(|source| source.spec.read::<SourceSpec>().ok()).is_some_and(|spec| spec.is_read_by_client()) {
        return Ok(());
    }
    let key = SourceStatus::key(name);
    let stored = replica.store().get(&key).map_err(store_failed)?;
    write.expect.push(Expect::at(key.clone(), stored.as_ref().map(Object::version)));
    // The first round of a source may have committed, and not yet written its status.
    let before: SourceStatus = stored.as_ref().map(records::typed).transpose()?.unwrap_or_default();
    let mut record = stored.unwrap_or_else(|| Object::blank(key));
    let apply = ManualApply { by: write.by.clone(), at: write.at };

    // Empty fields are not written, so the earlier ones go first.
    let earlier = records::spec_of(&before)?;
    record.spec.0.retain(|field, _| !earlier.0.contains_key(field));
    record.spec.0.extend(records::spec_of(&apply.qualify(name, before))?.0);
    apply.store(&mut record.spec);

    write.changes.push(records::record(record.key, record.spec));
    Ok(())
}
