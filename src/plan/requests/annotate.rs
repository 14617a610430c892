//! Descriptions and keys that change no file: those of the volume of an instance's root, and those of snapshots of volumes.

use serde::Deserialize as _;
use serde_json::json;

use super::messages::Messages;
use super::snapshots::{read, stored_form, typed};
use super::{ApiRequest, Refusal, guard};
use seedbed_kinds::instance::{InstanceSpec, RootVolume};
use seedbed_kinds::snapshots::WithSnapshots;
use seedbed_model::{Command, Stage, Timestamp};

/// Gives the root of an instance this description and these keys.
///
/// # Errors
/// For a key that is not one of `user.*`, and when the member of the instance does not answer.
pub fn annotate_root(request: &ApiRequest<'_>, root: &RootVolume) -> Result<Command, Refusal> {
    let (kind, stored) = guard::at_its_member(request)?;
    if let Some(key) = root.config.keys().find(|key| !key.starts_with(RootVolume::KEYS)) {
        return Err(Refusal::new(400, format!("`{key}` cannot be set on the volume of {}", request.key))
            .hinting("it takes the keys user.*; set `size` on the root disk, and snapshots.* on the instance"));
    }
    if typed(stored)?.root_volume == *root {
        return Ok(request.command(Vec::new(), Vec::new()));
    }
    let mut spec = stored.spec.clone();
    root.write(&mut spec);
    Ok(request.command(vec![request.put(kind, Stage::Live, spec, stored.member_configs())], Vec::new()))
}

/// Gives the snapshot of a custom volume or of a root this description and this expiry.
///
/// # Errors
/// When there is no such snapshot, and when its member does not answer.
pub fn annotate_snapshot(
    request: &ApiRequest<'_>,
    name: &str,
    description: &str,
    expires_at: Option<Timestamp>,
) -> Result<Command, Refusal> {
    let (kind, stored) = guard::at_its_member(request)?;
    let mut spec: WithSnapshots = read(stored)?;
    let snapshot = spec.snapshots.get_mut(name).ok_or_else(|| Messages::of(kind, request.key).snapshot_not_found())?;
    snapshot.expires_at = expires_at;
    if let Some(then) = snapshot.content.0.get_mut("instance") {
        let instance = InstanceSpec::deserialize(&*then).map_err(|cause| Refusal::new(500, cause.to_string()))?;
        let mut content = stored_form(&instance)?;
        RootVolume { description: description.to_owned(), ..instance.root_volume.clone() }.write(&mut content);
        *then = json!(content);
    } else if snapshot.content.text("description") != description {
        snapshot.content.0.insert("description".to_owned(), json!(description));
    }
    let spec = stored_form(&spec)?;
    Ok(request.command(vec![request.put(kind, Stage::Live, spec, stored.member_configs())], Vec::new()))
}
