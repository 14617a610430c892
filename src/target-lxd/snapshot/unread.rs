//! Lists that a server has refused. Their objects are unknown, and the rest of the server is not.

use std::fmt;

use crate::mapping::{self, ApiKind};
use crate::paths;
use seedbed_kinds::image::Image;
use seedbed_kinds::remote_image::DeclaredImage;
use seedbed_kinds::{Resource as _, Scope};
use seedbed_model::{Key, ProjectName};

/// The objects of one kind in one project, and in one pool, network or zone if the kind is below those.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UnreadList {
    /// The key that such an object would have with an empty name.
    sample: Key,
    /// The answer of the server.
    why: String,
}

impl UnreadList {
    pub(crate) fn new(api: &ApiKind, project: &ProjectName, parent: &str, why: String) -> Self {
        Self { sample: paths::key(api, project, parent, ""), why }
    }

    /// The project of its objects.
    pub fn project(&self) -> &ProjectName {
        &self.sample.project
    }

    /// Whether objects of this kind may be missing: its own, and those that are found through them.
    pub fn hides(&self, kind: &str) -> bool {
        let own = self.sample.kind.as_str();
        let is_below = |api: &ApiKind| {
            api.below.is_some_and(|(parent, _)| parent.words().kind == own)
                || api.is(DeclaredImage::KIND) && mapping::of(&self.sample).is_some_and(|it| it.is(Image::KIND))
        };
        kind == own || mapping::ALL.iter().any(|api| api.is(kind) && is_below(api))
    }

    /// Whether it is unknown if the object with this effective key exists.
    pub fn covers(&self, key: &Key) -> bool {
        let is_in_parent = key.kind != self.sample.kind || paths::names(key).0 == paths::names(&self.sample).0;
        key.project == self.sample.project && self.hides(key.kind.as_str()) && is_in_parent
    }

    /// The pool, network or zone that contains its objects.
    pub fn parent(&self) -> Option<Key> {
        let (kind, _) = mapping::of(&self.sample)?.below?;
        let project = if kind.scope() == Scope::Cluster { &ProjectName::default() } else { self.project() };
        Some(Key::in_project(kind.words().kind, project, paths::names(&self.sample).0))
    }
}

impl fmt::Display for UnreadList {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let spoken = mapping::of(&self.sample).map_or("object", |api| api.kind.words().spoken);
        write!(f, "the {spoken}s")?;
        self.parent().iter().try_for_each(|parent| write!(f, " of {parent}"))?;
        if !self.project().is_default() {
            write!(f, " in the project {}", self.project())?;
        }
        write!(f, " cannot be listed ({})", self.why)
    }
}
