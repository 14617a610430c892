//! What a restricted project sees. An object that it may not use is answered like one that does not exist, as in LXD.

use crate::error::store_failed;
use crate::objects::path::ObjectPath;
use seedbed_api::ApiError;
use seedbed_kinds::project::Project;
use seedbed_kinds::{Kind, Provenance, Resource as _, VisibilityRule};
use seedbed_model::{Config, ProjectName};
use seedbed_store::Store;

/// The objects of one kind that one project sees.
pub struct Visibility(Option<(VisibilityRule, Config)>);

impl Visibility {
    /// All objects: no project is asking.
    pub const ALL: Self = Self(None);

    /// Reads the project, unless all projects see all objects of the kind. One that does not exist hides nothing:
    /// [`ObjectPath::key`] refuses it.
    ///
    /// # Errors
    /// When the store cannot be read.
    pub fn read(store: &Store, kind: &dyn Kind, project: &ProjectName) -> Result<Self, ApiError> {
        let Some(rule) = kind.visibility() else { return Ok(Self::ALL) };
        let stored = store.get(&Project::key(project.as_str())).map_err(store_failed)?;
        Ok(Self(stored.map(|project| (rule, project.spec.config()))))
    }

    /// Whether the project sees the object of this name.
    pub fn includes(&self, name: &str, provenance: Provenance) -> bool {
        self.0.as_ref().is_none_or(|(rule, project)| rule(project, name, provenance))
    }
}

/// Refuses a request for an object that its project does not see.
///
/// # Errors
/// 404, as if the object did not exist.
pub fn require_visible(store: &Store, path: &ObjectPath, provenance: Provenance) -> Result<(), ApiError> {
    if is_visible(store, path, provenance)? { Ok(()) } else { Err(path.not_found()) }
}

/// Refuses to create an object that its project would not see.
///
/// # Errors
/// 403 with the project and the name.
pub fn require_allowed_name(store: &Store, path: &ObjectPath) -> Result<(), ApiError> {
    if is_visible(store, path, Provenance::Managed)? {
        return Ok(());
    }
    let (ObjectPath { project, name, .. }, noun) = (path, path.kind.words().spoken);
    Err(ApiError::new(403, format!("Project \"{project}\" may not use the {noun} {name:?}: see its restricted.* keys")))
}

fn is_visible(store: &Store, path: &ObjectPath, provenance: Provenance) -> Result<bool, ApiError> {
    Ok(Visibility::read(store, path.kind, &path.project)?.includes(&path.name, provenance))
}
