//! What a restricted project forbids to do, as opposed to what it forbids to have.

use hyper::Uri;

use crate::api::ApiError;
use crate::kinds::Resource as _;
use crate::kinds::project::Project;
use crate::kinds::tables::restricted::{allowed_names, is_restricted};
use crate::model::{Config, ProjectName};
use crate::service::machine::stored;
use crate::store::Store;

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
        Err(self.refusal(&format!("{action}: set {key} to allow in the project")))
    }

    /// Refuses a server of images whose host the project does not list, if it has a list.
    ///
    /// # Errors
    /// 403 with the key.
    pub fn require_image_server(&self, url: &str) -> Result<(), ApiError> {
        const KEY: &str = "restricted.images.servers";
        let url = url.parse::<Uri>().unwrap_or_default();
        let host = url.authority().map_or("", |authority| authority.as_str());
        match allowed_names(&self.config, KEY) {
            Some(hosts) if !hosts.contains(host) => Err(self.refusal(&format!("images of this server: see {KEY}"))),
            Some(_) | None => Ok(()),
        }
    }

    fn refusal(&self, what: &str) -> ApiError {
        ApiError::new(403, format!("Project \"{}\" doesn't allow for {what}", self.name))
    }
}
