//! What a restricted project forbids to do, as opposed to what it forbids to have.

use crate::machine::stored;
use seedbed_api::ApiError;
use seedbed_kinds::Resource as _;
use seedbed_kinds::project::Project;
use seedbed_kinds::tables::restricted::is_restricted;
use seedbed_model::{Config, ProjectName};
use seedbed_store::Store;

/// The restrictions of one project.
pub struct ProjectPolicy {
    name: ProjectName,
    config: Config,
}

impl ProjectPolicy {
    /// Reads them.
    ///
    /// # Errors
    /// 404 when there is no such project.
    pub fn read(store: &Store, name: ProjectName) -> Result<Self, ApiError> {
        let config = stored(store, &Project::key(name.as_str()), "Project not found")?.spec.config();
        Ok(Self { name, config })
    }

    /// Refuses an action that a restricted project has to allow with `key`.
    ///
    /// # Errors
    /// 403 with the key.
    pub fn require(&self, key: &str, action: &str) -> Result<(), ApiError> {
        if !is_restricted(&self.config) || self.config.value(key) == Some("allow") {
            return Ok(());
        }
        let name = &self.name;
        Err(ApiError::new(403, format!("Project \"{name}\" doesn't allow for {action}: set {key} to allow in it")))
    }
}
