//! The objects of a server that no manifest can declare. An export names them, and a join must not erase them.

use serde_json::Value;

use super::ServerSnapshot;
use crate::mapping::OVN;
use crate::paths;
use seedbed_api::paths::SERVER;
use seedbed_client::{Client, ClientError};
use seedbed_kinds::Resource as _;
use seedbed_kinds::network::Network;
use seedbed_kinds::project::Project;

/// Where a server lists the objects of a kind.
#[derive(Clone, Copy)]
enum ListPlace {
    Server,
    EachProject,
    EachOvnNetwork,
}

struct UnmanagedKind {
    /// Its name in a sentence, in the plural.
    spoken: &'static str,
    extension: &'static str,
    place: ListPlace,
    collection: &'static str,
}

const fn of_server(spoken: &'static str, extension: &'static str, collection: &'static str) -> UnmanagedKind {
    UnmanagedKind { spoken, extension, place: ListPlace::Server, collection }
}

const KINDS: [UnmanagedKind; 8] = [
    of_server("identities", "access_management", "auth/identities"),
    of_server("authorization groups", "access_management", "auth/groups"),
    of_server("identity provider groups", "access_management", "auth/identity-provider-groups"),
    of_server("cluster links", "cluster_links", "cluster/links"),
    of_server("image registries", "image_registries", "image-registries"),
    UnmanagedKind {
        place: ListPlace::EachProject,
        ..of_server("placement groups", "instance_placement_groups", "placement-groups")
    },
    UnmanagedKind { place: ListPlace::EachProject, ..of_server("replicators", "replicators", "replicators") },
    UnmanagedKind {
        place: ListPlace::EachOvnNetwork,
        ..of_server("load balancer pools", "network_load_balancer_pool", "load-balancer-pools")
    },
];

/// The objects of one such kind.
pub struct UnmanagedObjects {
    /// The kind in a sentence, in the plural.
    pub spoken: &'static str,
    pub names: Vec<String>,
}

/// Reads those that the server has, except for the built-in ones and those that are also in its trust store.
pub async fn read(client: &Client, snapshot: &ServerSnapshot) -> Result<Vec<UnmanagedObjects>, ClientError> {
    let mut found = Vec::new();
    for kind in KINDS.iter().filter(|kind| snapshot.info.extensions.contains(kind.extension)) {
        let mut names = Vec::new();
        for path in lists(kind, snapshot) {
            let items = match client.get::<Option<Vec<Value>>>(&format!("{path}&recursion=1")).await {
                Err(error) if matches!(error.status(), Some(403 | 404)) => continue,
                items => items?.unwrap_or_default(),
            };
            let own = items.iter().filter(|item| is_made_by_user(item));
            names.extend(own.map(|item| item["name"].as_str().unwrap_or_default().to_owned()));
        }
        if !names.is_empty() {
            found.push(UnmanagedObjects { spoken: kind.spoken, names });
        }
    }
    Ok(found)
}

fn lists(kind: &UnmanagedKind, snapshot: &ServerSnapshot) -> Vec<String> {
    let in_project = |name: &str| format!("{SERVER}/{}{}", kind.collection, paths::query(&name.into(), None));
    match kind.place {
        ListPlace::Server => vec![in_project("default")],
        ListPlace::EachProject => snapshot.of_kind(Project::KIND).map(|(key, _)| in_project(&key.name)).collect(),
        ListPlace::EachOvnNetwork => {
            let networks = snapshot.of_kind(Network::KIND).filter(|(_, network)| network.shared["type"] == OVN);
            networks.map(|(key, _)| paths::below_object(key, &format!("/{}", kind.collection), None)).collect()
        }
    }
}

fn is_made_by_user(item: &Value) -> bool {
    let identity_type = item["type"].as_str().unwrap_or_default();
    let is_in_trust_store = identity_type == "Server certificate" || identity_type.ends_with("restricted)");
    !is_in_trust_store && item["builtin"] != true
}
