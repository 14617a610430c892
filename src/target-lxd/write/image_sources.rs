//! Tells the steps of an apply where their images come from.

use super::calls::{KeptCall, WriteRequest};
use super::steps::WriteStep;
use crate::mapping::image::{DeclaredImageFiles, request_source};
use seedbed_kinds::instance::image_of;
use seedbed_model::{ClusterState, Desired};
use seedbed_plan::effective;

/// Tells the steps that import an image where its files are.
pub fn add_image_files(steps: &mut [WriteStep<'_>], desired: &Desired) {
    for call in steps.iter_mut().flat_map(|step| &mut step.calls) {
        if let WriteRequest::Import { fingerprint, files, .. } = &mut call.request {
            *files = DeclaredImageFiles::of(fingerprint, desired);
        }
    }
}

/// Gives a new root the whole fingerprint of an image that is named by its first digits. A server reads those as an alias.
pub fn complete_fingerprints(steps: &mut [WriteStep<'_>], state: &ClusterState) {
    for step in steps.iter_mut().filter(|step| effective::is_instance(&step.planned.key)) {
        for call in &mut step.calls {
            let source = match &mut call.request {
                WriteRequest::Post(body) => body.get_mut("source"),
                WriteRequest::Kept(KeptCall::Rebuild(source)) => Some(source),
                _ => None,
            };
            let Some(source) = source.filter(|source| source.get("server").is_none()) else { continue };
            let Some(name) = source["alias"].as_str() else { continue };
            let found = image_of(&step.planned.key, name, state).ok();
            if let Some(image) = found.filter(|image| image.key.name.starts_with(name)) {
                *source = request_source(&image.key.name);
            }
        }
    }
}
