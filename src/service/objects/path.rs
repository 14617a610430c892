//! The object that a request names: a kind, a project, a name and, for what belongs to one member, that member.

use crate::error::store_failed;
use seedbed_api::ApiError;
use seedbed_kinds::project::Project;
use seedbed_kinds::{self as kinds, Kind, Resource as _};
use seedbed_model::{Key, MemberName, Object, ProjectName};
use seedbed_store::Store;

/// A kind, a name and the project of the request. The object may belong to another project, see [`ObjectPath::key`].
#[derive(Clone)]
pub struct ObjectPath {
    /// The kind of the collection.
    pub kind: &'static dyn Kind,
    /// The project that the query names.
    pub project: ProjectName,
    /// The object's name.
    pub name: String,
    /// The member that it belongs to: see [`Key::location`].
    pub location: Option<MemberName>,
}

impl ObjectPath {
    /// The object of this name in the project that a request names.
    pub fn new(kind: &'static dyn Kind, project: ProjectName, name: &str) -> Self {
        Self { kind, project, name: kinds::format_0::current_name(kind.words().kind, name), location: None }
    }

    /// The object with this key; `None` for a kind that this version does not know.
    pub fn of(key: &Key) -> Option<Self> {
        Some(Self { location: key.location.clone(), ..Self::new(kinds::of(key)?, key.project.clone(), &key.name) })
    }

    /// The object of this name that belongs to a member.
    #[must_use]
    pub fn located(self, member: &MemberName) -> Self {
        Self { location: Some(member.clone()), ..self }
    }

    /// The key of the object. Projects without the feature of the kind use the objects of `default`.
    ///
    /// # Errors
    /// 404 when the project does not exist.
    pub fn key(&self, store: &Store) -> Result<Key, ApiError> {
        let key = Key::in_project(self.kind.words().kind, &self.project, &self.name);
        let key = Key { location: self.location.clone(), ..key };
        if self.project.is_default() {
            return Ok(key);
        }
        let stored = store.get(&Project::key(self.project.as_str())).map_err(store_failed)?;
        let config = stored.ok_or_else(|| ApiError::not_found("Project not found"))?.spec.config();
        Ok(kinds::effective_key(&key, |_: &ProjectName| Some(config.clone())))
    }

    /// The object in this member's replica.
    ///
    /// # Errors
    /// 404 when it does not exist.
    pub fn object(&self, store: &Store) -> Result<Object, ApiError> {
        let object = store.get(&self.key(store)?).map_err(store_failed)?;
        object.ok_or_else(|| self.not_found())
    }

    /// The error for a missing object, with LXD's message.
    pub fn not_found(&self) -> ApiError {
        let spoken = self.kind.words().spoken;
        let mut text: String = spoken.chars().take(1).flat_map(char::to_uppercase).collect();
        text.extend(spoken.chars().skip(1));
        ApiError::not_found(format!("{text} not found"))
    }
}
