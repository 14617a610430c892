//! Images, as clients import, name, export and delete them.
//!
//! An image is an object with the digests of its files. The files themselves never go through the log: the member that a
//! client sends them to keeps them, others fetch copies ([`host::fetch_image`](seedbed_host::fetch_image)), and [`files`]
//! removes them once no project has the image any more.

pub mod add;
pub mod aliases;
pub mod catalog;
pub mod expiry;
pub mod files;
pub mod kept;
mod lxd_server;
pub mod other_members;
pub mod pull;
pub mod queue;
pub mod receive;
pub mod remote;
pub mod replicas;
pub mod requests;
pub mod settings;
mod simplestreams;
pub mod unused;
pub mod update;
pub mod upkeep;
pub mod view;

use seedbed_api::ApiError;
use seedbed_kinds::image::{Image, NoImage};
use seedbed_model::ProjectName;
use seedbed_service::objects::path::ObjectPath;
use seedbed_store::Store;

/// In whose name the cluster changes its images by itself.
const BY: &str = "reconciler";

/// The project whose images a request means: `default`, unless the named one has images of its own.
///
/// # Errors
/// 404 when the project does not exist.
pub fn project_of(store: &Store, named: ProjectName) -> Result<ProjectName, ApiError> {
    Ok(ObjectPath::new(&Image, named, "").key(store)?.project)
}

/// The error for a name that stands for no image.
pub fn no_image(why: NoImage) -> ApiError {
    ApiError::new(why.status(), why.to_string())
}
