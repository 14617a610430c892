//! The limits and restrictions of projects.

pub mod admission;
pub mod policy;
pub mod visibility;

use crate::error::store_failed;
use seedbed_api::{ApiError, ProjectResource, ProjectState};
use seedbed_model::{CollectMap as _, ProjectName};
use seedbed_plan::projects::{Allocation, ProjectContent};
use seedbed_store::Store;

/// The limits of a project, and how much of each is taken.
///
/// # Errors
/// 404 when there is no such project.
pub fn state(store: &Store, name: &ProjectName) -> Result<ProjectState, ApiError> {
    let state = store.part(&|_| ProjectContent::read_set(name)).map_err(store_failed)?;
    let content = ProjectContent::after(name, &state, &[]).ok_or_else(|| ApiError::not_found("Project not found"))?;
    let resources = Allocation::of(&content).amounts.into_iter().map(|(resource, usage)| {
        let limit = content.limit(&resource).map_or(-1, |limit| i64::try_from(limit).unwrap_or(i64::MAX));
        (resource, ProjectResource { limit, usage })
    });
    Ok(ProjectState { resources: resources.collect_map() })
}
