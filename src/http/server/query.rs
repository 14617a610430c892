//! The query of a request.

use std::str::FromStr;

use axum::extract::{FromRequestParts, Query};
use axum::http::request::Parts;

use seedbed_model::{MemberName, ProjectName, read_bool};

/// The query parameters.
#[derive(Clone, Debug, Default)]
pub struct RequestQuery {
    pairs: Vec<(String, String)>,
}

impl RequestQuery {
    /// The first value under this name; an empty one counts as absent.
    pub fn value(&self, name: &str) -> Option<&str> {
        self.pairs.iter().find(|(key, value)| key == name && !value.is_empty()).map(|(_, value)| value.as_str())
    }

    /// All values under this name.
    pub fn values<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a str> {
        self.pairs.iter().filter(move |(key, _)| key == name).map(|(_, value)| value.as_str())
    }

    /// A number under this name.
    pub fn number<T: FromStr>(&self, name: &str) -> Option<T> {
        self.value(name).and_then(|text| text.parse().ok())
    }

    /// Whether this flag is set, as in `?force=1`.
    pub fn is_set(&self, name: &str) -> bool {
        self.value(name).and_then(read_bool) == Some(true)
    }

    /// Whether the client wants objects instead of their paths (`?recursion=1`).
    pub fn wants_objects(&self) -> bool {
        self.number::<u8>("recursion").is_some_and(|depth| depth > 0)
    }

    /// The member of `?target=`.
    pub fn target(&self) -> Option<MemberName> {
        self.value("target").map(MemberName::from)
    }

    /// The project of `?project=`, or the default one.
    pub fn project(&self) -> ProjectName {
        self.named_project().unwrap_or_default()
    }

    /// The project of `?project=`, if there is one.
    pub fn named_project(&self) -> Option<ProjectName> {
        self.value("project").map(ProjectName::from)
    }
}

impl<S: Send + Sync> FromRequestParts<S> for RequestQuery {
    type Rejection = !;

    async fn from_request_parts(parts: &mut Parts, _state: &S) -> Result<Self, !> {
        let pairs = Query::try_from_uri(&parts.uri).map(|Query(pairs)| pairs).unwrap_or_default();
        Ok(Self { pairs })
    }
}
