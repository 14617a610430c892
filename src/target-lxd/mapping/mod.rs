//! How each kind appears in the API of LXD and Incus. Most differ only in the rows of [`ALL`].

pub mod bucket_key;
pub mod certificate;
pub mod cluster;
pub mod image;
pub mod instance;
pub mod items;
pub mod kept;
mod network;

pub use network::OVN;

use serde_json::Value;

use crate::info::Info;
use crate::records::keys::SERVER_KEY;
use seedbed_kinds::address_set::AddressSet;
use seedbed_kinds::bucket_key::BucketKey;
use seedbed_kinds::certificate::Certificate;
use seedbed_kinds::cluster_group::ClusterGroup;
use seedbed_kinds::data::KEEP_DELETED;
use seedbed_kinds::instance::Instance;
use seedbed_kinds::load_balancer::LoadBalancer;
use seedbed_kinds::member::Members;
use seedbed_kinds::network::Network;
use seedbed_kinds::network_acl::NetworkAcl;
use seedbed_kinds::network_forward::NetworkForward;
use seedbed_kinds::network_integration::NetworkIntegration;
use seedbed_kinds::network_peer::NetworkPeer;
use seedbed_kinds::network_zone::NetworkZone;
use seedbed_kinds::profile::Profile;
use seedbed_kinds::project::Project;
use seedbed_kinds::remote_image::DeclaredImage;
use seedbed_kinds::server::ServerKind;
use seedbed_kinds::storage_bucket::StorageBucket;
use seedbed_kinds::storage_pool::StoragePool;
use seedbed_kinds::storage_volume::StorageVolume;
use seedbed_kinds::tables::key_table::{self, KeyScope};
use seedbed_kinds::zone_record::ZoneRecord;
use seedbed_kinds::{Kind, directives, image::Image};
use seedbed_model::{Desired, Key, Spec};

/// The field of the address that names a forward or a load balancer.
pub const LISTEN_ADDRESS: &str = "listen_address";

/// The field of an entry of `images`, and the key of a pool, that names where its content is.
pub const SOURCE: &str = "source";

/// The key that tells a volume from a later one of its name, on a server that cannot. Plans and exports omit it.
pub const VOLUME_MARK: &str = "user.seedbed.id";

/// The name under which a server stores `storage.keep_deleted`, which it does not know.
pub const STORED_KEEP_DELETED: &str = "user.seedbed.keep_deleted";

pub const CONTENT_TYPE: &str = "content_type";
pub const FILESYSTEM: &str = "filesystem";

/// The values that a volume and an instance have when the field is left out. No server can change these fields.
pub const USUAL_TYPES: [(&str, &str); 2] = [(CONTENT_TYPE, FILESYSTEM), ("type", "container")];

/// One kind in the API.
pub struct ApiKind {
    pub kind: &'static dyn Kind,
    /// The fields of its spec that a server stores.
    pub fields: &'static [&'static str],
    /// The API extension that has introduced it.
    pub extension: Option<&'static str>,
    /// The fields that later extensions have added, each with its extension.
    pub newer_fields: &'static [(&'static str, &'static str)],
    /// Whether only a cluster has it.
    pub needs_cluster: bool,
    /// The kind whose objects contain these, and the path of the collection below such an object.
    pub below: Option<(&'static dyn Kind, &'static str)>,
    /// Whether an object of that kind, given as its answer, can contain any on this server.
    pub is_in: fn(&Value, &Info) -> bool,
    /// Whether nothing can be planned without its list. Any other kind that a server refuses to list is unknown by itself.
    pub is_essential: bool,
    /// The field of an answer that names the object.
    pub named_by: &'static str,
    /// Adds to a spec what an answer has under other names.
    pub read: fn(&Value, &mut Spec),
    /// Brings a declared or stored spec into one spelling, where a server accepts several.
    pub respell: fn(&mut Spec),
    /// Moves the fields of an answer to where a spec has them.
    pub from_answer: fn(&mut Value),
    /// The reverse, for the fields of every request.
    pub for_request: fn(&mut Spec),
    /// Converts a spec to the body of its `POST`.
    pub for_create: fn(&mut Spec),
    /// The beginnings of the configuration keys that name objects of later kinds. They are written after those.
    pub late_keys: &'static [&'static str],
    /// Reduces a spec to what can be written before the objects that it names; the second spec is the stored one.
    pub early: fn(&mut Spec, Option<&Spec>),
}

const USUAL: ApiKind = ApiKind {
    kind: &ServerKind,
    fields: &["description", "config"],
    extension: None,
    newer_fields: &[],
    needs_cluster: false,
    below: None,
    is_in: |_, _| true,
    is_essential: false,
    named_by: "name",
    read: |_, _| {},
    respell: |_| {},
    from_answer: |_| {},
    for_request: |_| {},
    for_create: |_| {},
    late_keys: &[],
    early: |_, _| {},
};

/// The kinds that are read, each after the kind that contains it.
pub static ALL: [ApiKind; 22] = [
    ApiKind {
        kind: &Members,
        fields: &["description", "failure_domain", "roles", "groups", "config", "architecture"],
        needs_cluster: true,
        is_essential: true,
        named_by: "server_name",
        read: cluster::read_member,
        respell: cluster::respell,
        early: cluster::keep_groups,
        ..USUAL
    },
    ApiKind {
        kind: &ClusterGroup,
        fields: &["description", "members", "config"],
        extension: Some("clustering_groups"),
        needs_cluster: true,
        respell: cluster::respell,
        early: cluster::only_add_members,
        ..USUAL
    },
    ApiKind {
        fields: &["config"],
        late_keys: &["storage.backups_volume", "storage.images_volume", "storage.logs_volume", "storage.project."],
        respell: |spec| drop(seedbed_kinds::secrets::take(spec, SERVER_KEY)),
        for_request: with_stored_retention,
        ..USUAL
    },
    ApiKind {
        kind: &Project,
        is_essential: true,
        late_keys: &["limits.disk.pool.", "restricted.networks.subnets"],
        ..USUAL
    },
    ApiKind {
        kind: &Certificate,
        fields: &["name", "description", "type", "restricted", "projects", "certificate"],
        named_by: "fingerprint",
        newer_fields: &[("description", "certificate_description")],
        respell: certificate::respell,
        for_create: certificate::for_create,
        ..USUAL
    },
    ApiKind { kind: &StoragePool, is_essential: true, fields: &["description", "driver", "config"], ..USUAL },
    ApiKind {
        kind: &StorageVolume,
        fields: &["description", "content_type", "config"],
        below: Some((&StoragePool, "volumes/custom")),
        is_in: |pool, _| pool["driver"] != "cephobject",
        respell: |spec| {
            spec.0.retain(|field, value| !is_usual(field, value));
            // Incus copies this key from the disk that attaches the volume, and refuses it in a request.
            seedbed_kinds::secrets::take(spec, "dependent");
            seedbed_kinds::secrets::take(spec, VOLUME_MARK);
        },
        ..USUAL
    },
    ApiKind {
        kind: &StorageBucket,
        extension: Some("storage_buckets"),
        below: Some((&StoragePool, "buckets")),
        is_in: has_buckets,
        ..USUAL
    },
    ApiKind {
        kind: &BucketKey,
        fields: &["description", "role", "config"],
        extension: Some("storage_buckets"),
        below: Some((&StorageBucket, "keys")),
        from_answer: bucket_key::from_answer,
        for_request: bucket_key::for_request,
        for_create: |body| set_default(body, "role", "read-only"),
        ..USUAL
    },
    ApiKind {
        kind: &AddressSet,
        fields: &["description", "addresses", "config"],
        extension: Some("network_address_set"),
        ..USUAL
    },
    ApiKind {
        kind: &NetworkAcl,
        fields: &["description", "ingress", "egress", "config"],
        extension: Some("network_acl"),
        respell: network::respell,
        early: network::without_rules_on_acls,
        ..USUAL
    },
    ApiKind { kind: &NetworkZone, extension: Some("network_dns"), ..USUAL },
    ApiKind {
        kind: &ZoneRecord,
        fields: &["description", "entries", "config"],
        extension: Some("network_dns_records"),
        below: Some((&NetworkZone, "records")),
        respell: network::respell,
        ..USUAL
    },
    ApiKind {
        kind: &NetworkIntegration,
        fields: &["description", "type", "config"],
        extension: Some("network_integrations"),
        for_create: |body| set_default(body, "type", OVN),
        ..USUAL
    },
    ApiKind { kind: &Network, is_essential: true, fields: &["description", "type", "config"], ..USUAL },
    ApiKind {
        kind: &NetworkPeer,
        fields: &["description", "target_network", "target_project", "target_integration", "config"],
        extension: Some("network_peer"),
        newer_fields: &[("target_integration", "network_integrations")],
        below: Some((&Network, "peers")),
        is_in: |network, _| network["type"] == OVN,
        from_answer: network::without_peering_status,
        for_create: network::with_peer_type,
        ..USUAL
    },
    ApiKind {
        kind: &NetworkForward,
        fields: &["description", "ports", "config"],
        extension: Some("network_forward"),
        below: Some((&Network, "forwards")),
        is_in: |network, _| network["type"] == "bridge" || network["type"] == OVN,
        named_by: LISTEN_ADDRESS,
        respell: network::respell_listener,
        ..USUAL
    },
    ApiKind {
        kind: &LoadBalancer,
        fields: &["description", "backends", "ports", "config"],
        extension: Some("network_load_balancer"),
        below: Some((&Network, "load-balancers")),
        is_in: |network, _| network["type"] == OVN,
        named_by: LISTEN_ADDRESS,
        respell: network::respell_listener,
        ..USUAL
    },
    ApiKind { kind: &Profile, is_essential: true, fields: &["description", "config", "devices"], ..USUAL },
    ApiKind { kind: &Image, fields: &["architecture"], named_by: "fingerprint", read: image::read_aliases, ..USUAL },
    ApiKind {
        kind: &DeclaredImage,
        fields: &["description", SOURCE, "type", "certificate", "auto_update"],
        respell: |spec| {
            spec.0.retain(|field, value| !is_usual(field, value) && !image::FILE_FIELDS.contains(&field.as_str()));
            image::respell(spec);
        },
        ..USUAL
    },
    ApiKind {
        kind: &Instance,
        fields: &["description", "type", "architecture", "profiles", "config", "devices", "ephemeral", "state"],
        is_essential: true,
        read: instance::read,
        respell: |spec| spec.0.retain(|field, value| field != "stop" && !is_usual(field, value)),
        ..USUAL
    },
];

fn with_stored_retention(server: &mut Spec) {
    let mut config = server.config();
    if let Some(time) = config.remove(KEEP_DELETED) {
        config.insert(STORED_KEEP_DELETED.to_owned(), time);
        server.set_config(&config);
    }
}

fn set_default(body: &mut Spec, field: &str, value: &str) {
    body.0.entry(field).or_insert_with(|| value.into());
}

/// A server refuses to list the buckets of any other pool. LXD 6.8 has taken them from the local drivers.
fn has_buckets(pool: &Value, info: &Info) -> bool {
    let is_local = ["btrfs", "dir", "lvm", "zfs"].iter().any(|driver| pool["driver"] == *driver);
    pool["driver"] == "cephobject" || is_local && info.extensions.contains("storage_buckets_local")
}

/// Whether each member has its own value of a key of the server, although a manifest may declare it as shared.
pub fn is_own_server_key(name: &str) -> bool {
    key_table::lookup("server", name).is_some_and(|info| info.scope == KeyScope::Either)
}

/// Whether a field has the value that it has when it is left out.
fn is_usual(field: &str, value: &Value) -> bool {
    value.as_str().is_some_and(|value| USUAL_TYPES.contains(&(field, value)) || (field, value) == ("type", "custom"))
}

/// The fields of a declaration that demand no rules, no ports or no restriction. To the planner, an empty field is undeclared,
/// which would leave access as somebody has widened it.
pub fn declared_empty(spec: &Spec) -> impl Iterator<Item = (&String, &Value)> {
    const FIELDS: [&str; 8] =
        ["addresses", "ingress", "egress", "entries", "ports", "backends", "restricted", "projects"];
    spec.0.iter().filter(|(field, value)| FIELDS.contains(&field.as_str()) && is_empty(value))
}

/// Whether a value is `false` or an empty list.
fn is_empty(value: &Value) -> bool {
    *value == false || value.as_array().is_some_and(Vec::is_empty)
}

/// The kind of an object.
pub fn of(key: &Key) -> Option<&'static ApiKind> {
    ALL.iter().find(|api| api.is(key.kind.as_str()))
}

/// Whether a network exists once for all members, so that none of them defines it.
pub fn is_ovn(network: &Spec) -> bool {
    network.text("type") == OVN
}

impl ApiKind {
    pub fn is(&self, kind: &str) -> bool {
        self.kind.words().kind == kind
    }

    /// Whether a server has objects of this kind.
    pub fn is_on(&self, info: &Info) -> bool {
        (info.is_clustered || !self.needs_cluster) && self.extension.is_none_or(|name| info.extensions.contains(name))
    }

    /// Gives the lists of a spec their defaults, and respells it.
    pub fn canonical(&self, key: &Key, spec: &mut Spec) {
        let typed = self.kind.normalise(&directives::without(key, spec.clone()), Some(spec)).unwrap_or_default();
        for (field, list) in spec.0.iter_mut().filter(|(_, value)| value.is_array()) {
            typed.0.get(field).into_iter().for_each(|typed| list.clone_from(typed));
        }
        (self.respell)(spec);
    }
}

/// The declarations in the spelling in which a server's objects are read.
pub fn respelled(mut desired: Desired) -> Desired {
    cluster::mirror_groups(&mut desired);
    for (key, declared) in &mut desired.objects {
        of(key).into_iter().for_each(|api| api.canonical(key, &mut declared.spec));
    }
    desired
}
