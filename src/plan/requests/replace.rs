//! Instances whose place a copy takes: for a move to another pool or project, and for the refresh of an earlier copy.

use seedbed_kinds::data;
use seedbed_kinds::data::DataState;
use seedbed_kinds::data::InstanceIdentity;
use seedbed_kinds::follow_up::FOLLOW_UP;
use seedbed_kinds::instance::ReplacedInstance;

use super::rename::renamable_instance;
use super::snapshots::typed;
use super::{ApiRequest, Refusal, delete, guard};
use seedbed_kinds::instance::power::is_switched_off;
use seedbed_model::{Command, Expect, Key, Object, Phase, Stage};

/// Refuses to replace the instance of a request, unless it is at rest and still what was `read` of it.
///
/// # Errors
/// When it runs or has changed, and when it could not be renamed either.
pub fn must_be_replaceable(request: &ApiRequest<'_>, read: &Object) -> Result<(), Refusal> {
    let stored = renamable_instance(request)?;
    if (stored.uid, stored.generation) != (read.uid, read.generation) {
        return Err(Refusal::new(409, format!("{} has changed meanwhile", request.key)).hinting("try again"));
    }
    if !stored.assigned().all(|(_, placement)| is_switched_off(&placement.config)) {
        return Err(Refusal::new(400, format!("{} is running", request.key)).hinting("stop it first"));
    }
    Ok(())
}

/// Deletes the instance of a request, now that the `copy` that takes its place is whole.
///
/// # Errors
/// Those of [`must_be_replaceable`], and when the copy is gone.
pub fn delete_replaced(request: &ApiRequest<'_>, read: &Object, copy: &Key) -> Result<Command, Refusal> {
    must_be_replaceable(request, read)?;
    let whole = request.state.get(copy).filter(|copy| copy.is_converged() && copy.phase != Phase::Deleting);
    let whole = whole.ok_or_else(|| Refusal::new(409, format!("{copy} has changed meanwhile")))?;
    delete_beside(request, whole)
}

/// Deletes the copy of a request, on the condition that its `original` stays.
///
/// # Errors
/// When the original is gone or being deleted, so that the copy has the only files.
pub fn discard_copy(request: &ApiRequest<'_>, original: &Key) -> Result<Command, Refusal> {
    let stays = request.state.get(original).filter(|it| it.phase != Phase::Deleting && original != request.key);
    let stays = stays.ok_or_else(|| Refusal::new(409, format!("{original} was deleted meanwhile")))?;
    delete_beside(request, stays)
}

/// Deletes the object of a request, unless another one changes first.
fn delete_beside(request: &ApiRequest<'_>, other: &Object) -> Result<Command, Refusal> {
    let mut command = delete(request)?;
    if let Command::Write(write) = &mut command {
        write.expect.push(Expect::unchanged(other));
    }
    Ok(command)
}

/// Gives the copy of a request the addresses of the instance that it has replaced, which is gone.
///
/// # Errors
/// When its member does not answer.
pub fn take_over(request: &ApiRequest<'_>) -> Result<Command, Refusal> {
    let (kind, stored) = guard::at_its_member(request)?;
    let mut spec = stored.spec.clone();
    let lineage = ReplacedInstance::of(&spec).map(|it| [it.terms.lineage, data::predecessors(stored)].concat());
    if lineage.is_some() {
        spec.0.remove(FOLLOW_UP);
    }
    let identity = InstanceIdentity::of(stored, &typed(stored)?);
    DataState::edit(&mut spec, |data| {
        data.identity = Some(identity);
        if let Some(lineage) = lineage {
            data.lineage = lineage;
        }
    });
    Ok(request.command(vec![request.put(kind, Stage::Live, spec, stored.member_configs())], Vec::new()))
}
