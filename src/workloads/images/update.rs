//! Changes of single images: `PUT` and `PATCH`.

use hyper::{HeaderMap, Method};

use super::{catalog, view};
use seedbed_api::{ApiError, ImagePut};
use seedbed_kinds::image::ImageSpec;
use seedbed_kinds::profile::Profile;
use seedbed_kinds::{self as kinds, Resource as _};
use seedbed_model::{Key, ProjectName, Timestamp};
use seedbed_service::error::store_failed;
use seedbed_service::server::ServerCore;
use seedbed_service::wire::{check_match, parse, patched};
use seedbed_store::Store;

/// How LXD's client begins a time that it does not know.
const NO_TIME: &str = "0001-";

/// A request that changes an image.
pub struct ImageUpdate<'a> {
    /// Its `If-Match` is compared with the state that is changed.
    pub headers: &'a HeaderMap,
    /// `PATCH` keeps what is missing from the body.
    pub method: &'a Method,
    /// The body.
    pub body: &'a [u8],
}

/// Changes the image whose fingerprint begins with these digits. `named` is the project of the request, whose profiles it
/// may name, and `project` the one that has the image.
///
/// # Errors
/// 404 without such an image, 412 when it has changed since it was read, and what is wrong with the body.
pub async fn update(
    server: &ServerCore,
    by: &str,
    (named, project): (&ProjectName, &ProjectName),
    digits: &str,
    update: &ImageUpdate<'_>,
) -> Result<(), ApiError> {
    let store = server.replica.store();
    catalog::edit(server, by, project, |catalog| {
        let image = catalog.image(digits)?;
        let now = view::editable(image);
        check_match(update.headers, &now)?;
        let put = update.applied_to(&now)?;
        let is_new = |name: &&String| !now.profiles.iter().flatten().any(|held| held == *name);
        check_profiles(&store, named, put.profiles.iter().flatten().filter(is_new))?;
        replace(image, put)
    })
    .await
}

impl ImageUpdate<'_> {
    fn applied_to(&self, now: &ImagePut) -> Result<ImagePut, ApiError> {
        if *self.method == Method::PATCH { patched(now, self.body) } else { parse(self.body) }
    }
}

fn replace(image: &mut ImageSpec, put: ImagePut) -> Result<(), ApiError> {
    let ImagePut { auto_update, properties, public, expires_at, profiles } = put;
    if let Some(expires_at) = time_of(&expires_at)? {
        image.expires_at = expires_at;
    }
    (image.auto_update, image.public, image.properties) = (auto_update, public, properties);
    image.profiles = profiles.unwrap_or_else(usual_profiles);
    Ok(())
}

/// The profiles of an image for which nobody has named any.
pub fn usual_profiles() -> Vec<String> {
    vec!["default".to_owned()]
}

/// Refuses names that stand for no profile of a project.
///
/// # Errors
/// 400 with the name.
pub fn check_profiles<'a>(
    store: &Store,
    project: &ProjectName,
    names: impl IntoIterator<Item = &'a String>,
) -> Result<(), ApiError> {
    for name in names {
        let named = Key::in_project(Profile::KIND, project, name);
        let key = kinds::effective_key_of(&named, |key| store.get(key)).map_err(store_failed)?;
        if store.get(&key).map_err(store_failed)?.is_none() {
            return Err(ApiError::bad_request(format!("Profile '{name}' doesn't exist")));
        }
    }
    Ok(())
}

/// The time that a text in RFC 3339 means; `None` when it means that there is none.
pub(super) fn time_of(text: &str) -> Result<Option<Timestamp>, ApiError> {
    if text.is_empty() || text.starts_with(NO_TIME) {
        return Ok(None);
    }
    let unreadable = |cause: jiff::Error| {
        ApiError::bad_request(format!("`{text}` is not a timestamp such as 2030-01-31T00:00:00Z: {cause}"))
    };
    let moment: jiff::Timestamp = text.parse().map_err(unreadable)?;
    Ok(Some(Timestamp(moment.as_millisecond())))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use seedbed_kinds::image::Image;

    fn changed(method: &Method, body: &Value) -> Result<ImageSpec, ApiError> {
        let mut image: ImageSpec = Image.example().read().expect("a spec");
        let properties = [("os", "Debian"), ("release", "12")];
        image.properties = properties.map(|(key, value)| (key.to_owned(), value.to_owned())).into();
        (image.public, image.expires_at) = (true, Timestamp(7_000));
        let (headers, body) = (HeaderMap::new(), body.to_string());
        let update = ImageUpdate { headers: &headers, method, body: body.as_bytes() };
        let put = update.applied_to(&view::editable(&image))?;
        replace(&mut image, put)?;
        Ok(image)
    }

    #[test]
    fn a_put_replaces_and_a_patch_keeps_what_it_does_not_name() {
        let put = changed(&Method::PUT, &json!({"properties": {"os": "Alpine"}, "expires_at": "0001-01-01T00:00:00Z"}));
        let put = put.expect("changed");
        assert_eq!((put.public, put.properties.len(), put.expires_at), (false, 1, Timestamp(7_000)));
        assert_eq!(put.profiles, ["default"]);
        let patch = changed(&Method::PATCH, &json!({"properties": {"os": "Alpine"}})).expect("changed");
        assert_eq!((patch.public, patch.properties["os"].as_str(), patch.properties.len()), (true, "Alpine", 2));
        let never = changed(&Method::PATCH, &json!({"expires_at": "1970-01-01T00:00:00Z"})).expect("changed");
        assert_eq!(never.expires_at, Timestamp(0));
        assert_eq!(changed(&Method::PUT, &json!({"expires_at": "tomorrow"})).expect_err("refused").status, 400);
    }
}
