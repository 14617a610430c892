//! Adds the name to errors such as `Profile not found`. The API keeps these texts as they are, because LXD's clients match them.

use percent_encoding::percent_decode_str;
use serde_json::Value;

use crate::error::ClientError;
use seedbed_api::paths;

/// A kind of object that can be missing.
struct MissingKind {
    /// The beginning of the message.
    noun: &'static str,
    /// The part of a path before its name.
    collection: &'static str,
    /// The beginning of the parameter that names it where the path does not; empty if there is none.
    parameter: &'static str,
    /// Pointers to the fields by which the body of a write can name another object of the kind, which may be the missing one.
    fields: &'static [&'static str],
}

const KINDS: [MissingKind; 13] = [
    kind("Instance", "instances", "", &[]),
    kind("Instance snapshot", "snapshots", "", &[]),
    kind("Image", "images", "", &["/source", "/target"]),
    kind("Image alias", "aliases", "", &["/source", "/target"]),
    kind("Profile", "profiles", "", &[]),
    kind("Network", "networks", "", &["/config", "/devices"]),
    kind("Storage pool", "storage-pools", "", &["/source", "/pool", "/devices"]),
    kind("Storage volume", "custom", "", &["/source", "/devices"]),
    kind("Project", "projects", "project=", &["/project", "/source/project"]),
    kind(
        "Cluster member",
        "members",
        "target=",
        &["/location", "/member", "/members", "/server_name", "/source/location", "/target"],
    ),
    kind("Certificate", "certificates", "", &[]),
    kind("Source", "sources", "", &[]),
    kind("Webhook", "webhooks", "", &[]),
];

/// Where the body of a copy, of a publication and of a new alias names its origin.
const ORIGINS: [(&str, &str, &str); 5] = [
    ("Instance", paths::INSTANCES, "/source/source"),
    ("Instance snapshot", paths::INSTANCES, "/source/source"),
    ("Instance", paths::IMAGES, "/source/name"),
    ("Instance snapshot", paths::IMAGES, "/source/name"),
    ("Image", "/1.0/images/aliases", "/target"),
];

const fn kind(
    noun: &'static str,
    collection: &'static str,
    parameter: &'static str,
    fields: &'static [&'static str],
) -> MissingKind {
    MissingKind { noun, collection, parameter, fields }
}

/// The same error with the name that the request has for the missing object.
pub fn with_name(mut error: ClientError, path: &str, body: &[u8]) -> ClientError {
    if let ClientError::Api { status: 404, message, .. } = &mut error
        && let Some(name) = name(message, path, &serde_json::from_slice(body).unwrap_or_default())
    {
        *message = format!("{message}: `{name}`");
    }
    error
}

fn name(message: &str, path: &str, body: &Value) -> Option<String> {
    let noun = message.strip_suffix(" not found")?;
    let (path, query) = path.split_once('?').unwrap_or((path, ""));
    if let Some((.., pointer)) = ORIGINS.iter().find(|origin| (origin.0, origin.1) == (noun, path)) {
        return body.pointer(pointer)?.as_str().filter(|name| !name.is_empty()).map(str::to_owned);
    }
    let is_set = |field: &&str| body.pointer(field).is_some_and(|value| !value.is_null() && value != "");
    let kind = KINDS.iter().find(|kind| kind.noun == noun && !kind.fields.iter().any(is_set))?;
    let in_path = path.split('/').skip_while(|part| *part != kind.collection).nth(1);
    let in_query = query.split('&').find_map(|pair| pair.strip_prefix(kind.parameter));
    let name = in_path.or(in_query.filter(|_| !kind.parameter.is_empty()))?;
    Some(percent_decode_str(name).decode_utf8_lossy().into_owned())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_name_is_added_only_where_the_request_leaves_no_doubt() {
        let (none, copy) = (Value::Null, json!({"source": {"source": "c1/s", "project": "other"}}));
        for (message, path, body, expected) in [
            ("Instance not found", "/1.0/instances/c1/exec?project=shop", &none, Some("c1")),
            ("Instance not found", "/1.0/instances", &none, None),
            ("Instance snapshot not found", "/1.0/instances?project=shop", &copy, Some("c1/s")),
            ("Image not found", "/1.0/images/aliases", &json!({"name": "a", "target": "abc"}), Some("abc")),
            ("Project not found", "/1.0/profiles?recursion=1&project=a%20b", &json!({"name": "p"}), Some("a b")),
            ("Project not found", "/1.0/instances?project=shop", &copy, None),
            ("Cluster member not found", "/1.0/instances?target=node9", &copy, Some("node9")),
            ("Storage volume not found", "/1.0/storage-pools/data/volumes/custom/v", &none, Some("v")),
            ("Storage pool not found", "/1.0/storage-pools/data/volumes/custom", &copy, None),
            ("Network not found", "/1.0/profiles/web", &none, None),
            ("Image not found: more", "/1.0/images/abc", &none, None),
        ] {
            assert_eq!(name(message, path, body).as_deref(), expected, "{message}: {path}");
        }
    }
}
