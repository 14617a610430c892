//! The permission that a request needs. What is not listed here is for administrators, so a new route is closed to
//! restricted certificates until somebody opens it.

use hyper::Method;
use percent_encoding::percent_decode_str;

use seedbed_api::paths;
use seedbed_kinds::Kind;
use seedbed_kinds::image::Image;
use seedbed_kinds::instance::Instance;
use seedbed_kinds::network::Network;
use seedbed_kinds::profile::Profile;
use seedbed_kinds::storage_volume::StorageVolume;

/// Who may send a request.
pub enum Permission {
    /// Every trusted caller.
    Anybody,
    /// Every client. The handler leaves out what is not the caller's.
    Filtered,
    /// Those with access to the project of this name.
    Project(String),
    /// Those with access to the project of the query, for its operations and events.
    Activity,
    /// Those with access to the project of the query, for its objects of this kind.
    Objects(&'static dyn Kind),
    /// Those who may read the metrics.
    Metrics,
    /// Those who may use the whole API.
    Administrator,
}

impl Permission {
    /// The permission for a request. `path` is as it was sent, which is also what the router matches.
    pub fn of(method: &Method, path: &str) -> Self {
        let reads = matches!(*method, Method::GET | Method::HEAD);
        match segments(path).as_slice() {
            [""] | ["1.0"] | ["1.0", "openapi.json"] if reads => Self::Anybody,
            ["1.0", "instances" | "containers", rest @ ..] if is_of_instances(rest) => Self::Objects(&Instance),
            ["1.0", "images", rest @ ..] if is_of_images(rest) => Self::Objects(&Image),
            ["1.0", "profiles"] | ["1.0", "profiles", _] => Self::Objects(&Profile),
            ["1.0", "storage-pools", _, "volumes", rest @ ..] if is_of_volumes(rest) => Self::Objects(&StorageVolume),
            ["1.0", "operations", _] | ["1.0", "operations", _, "wait" | "websocket"] => Self::Filtered,
            ["1.0", "certificates", _] if matches!(*method, Method::PUT | Method::PATCH) => Self::Filtered,
            ["1.0", rest @ ..] if reads => Self::to_read(rest),
            _ => Self::Administrator,
        }
    }

    fn to_read(segments: &[&str]) -> Self {
        match segments {
            ["metrics"] => Self::Metrics,
            ["operations" | "events"] => Self::Activity,
            // A bridge is a part of the machines, so only administrators change one.
            ["networks"] | ["networks", _] => Self::Objects(&Network),
            ["projects" | "storage-pools" | "certificates"] | ["storage-pools" | "certificates", _] => Self::Filtered,
            ["projects", name] | ["projects", name, "state"] => {
                Self::Project(percent_decode_str(name).decode_utf8_lossy().into_owned())
            }
            _ => Self::Administrator,
        }
    }
}

/// Whether a certificate of the type `plan` may send a request. The handlers of these routes withhold secrets from it.
pub fn is_open_to_planner(method: &Method, path: &str) -> bool {
    match *method {
        Method::GET | Method::HEAD => {
            matches!(path, "/" | paths::SERVER | paths::OPENAPI | paths::CLOCK | paths::OBJECTS | paths::PROBLEMS)
        }
        Method::POST => matches!(path, paths::OBJECTS | paths::PLAN),
        _ => false,
    }
}

/// The segments of an absolute path.
pub fn segments(path: &str) -> Vec<&str> {
    path.split('/').skip(1).collect()
}

fn is_of_instances(rest: &[&str]) -> bool {
    matches!(
        rest,
        [] | [_]
            | [_, "state" | "exec" | "console" | "files" | "logs" | "metadata" | "rebuild" | "snapshots" | "backups"]
            | [_, "sftp"]
            | [_, "logs" | "snapshots" | "backups", _]
            | [_, "metadata", "templates"]
            | [_, "backups", _, "export"]
    )
}

fn is_of_images(rest: &[&str]) -> bool {
    matches!(rest, [] | [_] | ["aliases", ..] | [_, "export" | "refresh" | "secret"])
}

fn is_of_volumes(rest: &[&str]) -> bool {
    matches!(
        rest,
        [] | [_]
            | [_, _]
            | [_, _, "state" | "snapshots" | "backups"]
            | [_, _, "snapshots" | "backups", _]
            | [_, _, "backups", _, "export"]
    )
}
