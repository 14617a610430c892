//! Adds the name to errors such as `Profile not found`. The API keeps these texts as they are, because LXD's clients match them.

use hyper::Method;
use percent_encoding::percent_decode_str;

use crate::error::ClientError;

/// A kind of object that can be missing.
struct MissingKind {
    /// The beginning of the message.
    noun: &'static str,
    /// The part of a path before its name.
    collection: &'static str,
    /// The beginning of the parameter that names it where the path does not; empty if there is none.
    parameter: &'static str,
    /// Whether the body of a write can name another object of the kind, which may be the missing one.
    is_in_bodies: bool,
}

const KINDS: [MissingKind; 13] = [
    kind("Instance", "instances", "", false),
    kind("Instance snapshot", "snapshots", "", false),
    kind("Image", "images", "", true),
    kind("Image alias", "aliases", "", true),
    kind("Profile", "profiles", "", false),
    kind("Network", "networks", "", true),
    kind("Storage pool", "storage-pools", "", true),
    kind("Storage volume", "custom", "", true),
    kind("Project", "projects", "project=", true),
    kind("Cluster member", "members", "target=", true),
    kind("Certificate", "certificates", "", false),
    kind("Source", "sources", "", false),
    kind("Webhook", "webhooks", "", false),
];

const fn kind(
    noun: &'static str,
    collection: &'static str,
    parameter: &'static str,
    is_in_bodies: bool,
) -> MissingKind {
    MissingKind { noun, collection, parameter, is_in_bodies }
}

/// The same error with the name that the request has for the missing object.
pub fn with_name(mut error: ClientError, method: &Method, path: &str) -> ClientError {
    if let ClientError::Api { status: 404, message, .. } = &mut error
        && let Some(name) = name(message, method, path)
    {
        *message = format!("{message}: `{}`", percent_decode_str(name).decode_utf8_lossy());
    }
    error
}

fn name<'a>(message: &str, method: &Method, path: &'a str) -> Option<&'a str> {
    let noun = message.strip_suffix(" not found")?;
    let has_body = ![Method::GET, Method::DELETE].contains(method);
    let kind = KINDS.iter().find(|kind| kind.noun == noun && !(has_body && kind.is_in_bodies))?;
    let (path, query) = path.split_once('?').unwrap_or((path, ""));
    let in_path = path.split('/').skip_while(|part| *part != kind.collection).nth(1);
    let in_query = query.split('&').find_map(|pair| pair.strip_prefix(kind.parameter));
    in_path.or(in_query.filter(|_| !kind.parameter.is_empty()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_is_added_only_where_the_request_leaves_no_doubt() {
        for (message, method, path, expected) in [
            ("Instance not found", Method::POST, "/1.0/instances/c1/exec?project=shop", Some("c1")),
            ("Instance not found", Method::POST, "/1.0/instances", None),
            ("Project not found", Method::GET, "/1.0/profiles?recursion=1&project=shop", Some("shop")),
            ("Storage volume not found", Method::GET, "/1.0/storage-pools/data/volumes/custom/v", Some("v")),
            ("Storage pool not found", Method::POST, "/1.0/storage-pools/data/volumes/custom", None),
            ("Network not found", Method::GET, "/1.0/profiles/web", None),
            ("Image not found: more", Method::GET, "/1.0/images/abc", None),
        ] {
            assert_eq!(name(message, &method, path), expected, "{message}: {method} {path}");
        }
    }
}
