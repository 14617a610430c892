//! What a member does with an instance whose source lacks the grant for its access to the host. Pure.

use super::expand::Expanded;
use crate::registry::inputs::WithheldAccess;
use crate::registry::{Inputs, Notice};
use seedbed_host::HostError;
use seedbed_model::{ReasonCode, suggest};

/// The one key that is left out instead of refused: release a5b9871b ran such instances without the modules.
const KERNEL_MODULES: &str = "linux.kernel_modules";

/// The keys and devices that the instance may have.
///
/// # Errors
/// When it cannot run without one that is withheld.
pub fn granted(mut all: Expanded, inputs: &Inputs, doing: String) -> Result<Expanded, HostError> {
    for access in &inputs.grants.withheld {
        if access.config_key.as_deref() != Some(KERNEL_MODULES) {
            return Err(HostError::permanent(doing, ReasonCode::NotGranted, cause(access)).hinting(remedy(access)));
        }
        all.config.remove(KERNEL_MODULES);
    }
    Ok(all)
}

/// The notice on a key that [`granted`] has left out.
pub fn notice(inputs: &Inputs) -> Option<Notice> {
    let access = inputs.grants.withheld.first()?;
    let message = format!("{}, so the key has no effect; {}", cause(access), remedy(access));
    Some(Notice { reason: ReasonCode::KeysIgnored.as_str(), message })
}

fn cause(access: &WithheldAccess) -> String {
    format!("{} needs a grant that the source `{}` does not have", access.what, access.source)
}

fn remedy(WithheldAccess { source, .. }: &WithheldAccess) -> String {
    format!(
        "remove it, or give root access to everyone who may change {source}: {}",
        suggest!("source set {} --allow-raw", source)
    )
}
