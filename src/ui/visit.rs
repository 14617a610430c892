//! One request of a visitor.

use std::collections::{BTreeMap, BTreeSet};
use std::str::FromStr;

use http::Method;
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::backend::Backend;
use seedbed_api::ApiError;
use seedbed_model::{CollectMap as _, MemberName, Outdated, decode};
use seedbed_status::DisplayTime;

/// Who asks which member for what.
pub struct Visit {
    /// The API in the name of the visitor.
    pub backend: Box<dyn Backend>,
    /// The visitor, as the audit log has it.
    pub visitor: String,
    /// The projects of a restricted visitor; `None` for an administrator.
    pub projects: Option<BTreeSet<String>>,
    /// Whether the visitor came by a link, and so can sign out.
    pub has_session: bool,
    /// The member that answers.
    pub here: MemberName,
    /// Why its data is outdated, if it is.
    pub outdated: Option<Outdated>,
    /// A text that changes when pages should be read again.
    pub version: String,
    /// Now.
    pub display_time: DisplayTime,
    /// The path below `/ui/`, decoded.
    pub path: String,
    /// The query, or the form of an action.
    pub fields: Fields,
}

impl Visit {
    pub(super) fn is_administrator(&self) -> bool {
        self.projects.is_none()
    }

    /// Whether actions are offered. The API decides whether they are carried out.
    pub(super) fn may_act(&self) -> bool {
        self.is_administrator() && self.outdated.is_none()
    }

    /// Refuses what the page offers only to administrators.
    pub(super) fn require_administrator(&self) -> Result<(), ApiError> {
        self.is_administrator()
            .then_some(())
            .ok_or_else(|| ApiError::forbidden_because("this certificate is restricted: the page only reads"))
    }

    pub(super) async fn get<T: DeserializeOwned>(&self, path: &str) -> Result<T, ApiError> {
        typed(self.backend.call(Method::GET, path.to_owned(), Value::Null).await?)
    }

    pub(super) async fn post(&self, path: &str, body: Value) -> Result<Value, ApiError> {
        self.backend.call(Method::POST, path.to_owned(), body).await
    }

    pub(super) async fn delete(&self, path: &str) -> Result<Value, ApiError> {
        self.backend.call(Method::DELETE, path.to_owned(), Value::Null).await
    }
}

/// Reads a response of the API.
pub fn typed<T: DeserializeOwned>(value: Value) -> Result<T, ApiError> {
    decode::value(&value).map_err(|cause| ApiError::failed(format!("cannot read the API's response: {cause}")))
}

/// The fields of a query or of a form.
#[derive(Clone, Default)]
pub struct Fields(BTreeMap<String, String>);

impl Fields {
    /// Reads them as browsers encode them.
    pub fn read(encoded: &[u8]) -> Self {
        Self(form_urlencoded::parse(encoded).into_owned().collect_map())
    }

    /// A field; empty when it is missing.
    pub fn text(&self, name: &str) -> &str {
        self.0.get(name).map_or("", String::as_str)
    }

    /// A field that must be there.
    pub(super) fn parsed<T: FromStr>(&self, name: &str) -> Result<T, ApiError> {
        let value = Some(self.text(name)).filter(|text| !text.is_empty()).and_then(|text| text.parse::<T>().ok());
        value.ok_or_else(|| ApiError::bad_request(format!("the field `{name}` is missing or cannot be read")))
    }

    /// A link to the same page with one field changed.
    pub(super) fn link_with(&self, name: &str, value: &str) -> String {
        let others = self.0.iter().filter(|(other, _)| ![name, "done"].contains(&other.as_str()));
        let mut query = form_urlencoded::Serializer::new(String::new());
        format!("?{}", query.extend_pairs(others).append_pair(name, value).finish())
    }
}
