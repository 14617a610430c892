//! Instances, as clients use them: they are created, started and stopped, and programs run in them.
//!
//! What is to be is committed like everything else, and the member of the instance brings it about. What is now, like
//! addresses and files, is asked of that member, which also runs the programs: [`place`] finds it.

pub mod base_image;
mod copy;
pub mod count_names;
pub mod create;
pub mod ephemeral;
pub mod exec;
pub mod fan_names;
mod names;
pub mod place;
pub mod power;
pub mod progress;
pub mod rebuild;
pub mod recordings;
pub mod rename;
pub mod replace;
pub mod runtime;
mod sockets;
pub mod staying;
pub mod update;
pub mod view;
pub mod warnings;

use serde_json::{Map, json};

use seedbed_api::paths;
use seedbed_model::Key;
use seedbed_service::operations::Subject;
use seedbed_service::server::ServerCore;

/// The subject of an operation on an instance. LXD also names containers by their old path.
pub fn subject(server: &ServerCore, description: &'static str, instance: &Key) -> Subject {
    let path = |collection: &str| json!([format!("{collection}/{}", paths::escape(&instance.name))]);
    let resources = [("instances", paths::INSTANCES), ("containers", paths::CONTAINERS)];
    let resources = resources.map(|(name, collection)| (name.to_owned(), path(collection)));
    Subject {
        resources: Map::from_iter(resources),
        project: Some(instance.project.clone()),
        ..server.subject(description)
    }
}
