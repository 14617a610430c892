//! Copies of instances: `POST …` with the source type `copy`. The member of the copy makes it.

use super::create::create_on;
use super::snapshots::{must_be_allowed, stored_form, typed};
use super::{ApiRequest, Refusal, guard};
use seedbed_kinds::instance::{InstanceSpec, OtherInstance, RootOrigin, machine_name};
use seedbed_kinds::{RemoteVolume, Rng, Transfer, VolumePart};
use seedbed_model::{Change, Command, MemberName, Object, Spec};

/// What is copied of an instance.
pub type CopiedPart = VolumePart;

/// Creates a copy of `source`, which has `spec`, on `target` or beside it.
///
/// # Errors
/// LXD's refusals of new instances, and that the source was lost with its member.
pub fn copy(
    request: &ApiRequest<'_>,
    spec: &Spec,
    (source, part): (&Object, CopiedPart),
    target: Option<&MemberName>,
    rng: &mut dyn Rng,
) -> Result<Command, Refusal> {
    let Some((member, _)) = source.assigned().next() else {
        return Err(Refusal::new(409, format!("{} is lost: its member has left the cluster with it", source.key)));
    };
    let snapshot = if let CopiedPart::Snapshot(request) = part { Some(request) } else { None };
    let of = OtherInstance { name: machine_name(&source.key), uid: source.uid };
    guard::require_its_member(request, source)?;
    let target = target.unwrap_or(member);
    let mut command = create_on(request, spec, Some(target), rng)?;
    let Command::Write(write) = &mut command else { return Ok(command) };
    for change in &mut write.changes {
        if let Change::Put(put) = change {
            let mut new: InstanceSpec = put.spec.read().map_err(|cause| Refusal::new(500, cause.to_string()))?;
            if target == member {
                new.data.origin = Some(RootOrigin::Copy { of: of.clone(), snapshot });
            } else {
                new.data.transfer =
                    Some(Transfer::Copy(RemoteVolume { of: source.key.clone(), uid: source.uid, part }));
            }
            if part == CopiedPart::WithSnapshots {
                new.adopt_snapshots(typed(source)?.snapshots);
            }
            if !new.snapshots.is_empty() {
                must_be_allowed(request)?;
            }
            put.spec = stored_form(&new)?;
        }
    }
    Ok(command)
}

/// Adds fields that no request can name to the object that a command creates.
pub fn with_fields(mut command: Command, fields: &Spec) -> Command {
    if let Command::Write(write) = &mut command {
        for change in &mut write.changes {
            if let Change::Put(put) = change {
                put.spec.0.extend(fields.0.clone());
            }
        }
    }
    command
}
