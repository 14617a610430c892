//! The types of the cluster, its members and trusted certificates.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::envelope::null_as_default;
use seedbed_model::{Config, MemberCondition, Secret};

/// `GET /1.0/cluster`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Cluster {
    /// The name of this member.
    pub server_name: String,
    /// Whether the server is a member of a cluster.
    pub enabled: bool,
    /// The member-specific keys that a joining member may set.
    pub member_config: Vec<MemberConfigKey>,
    /// On a server that was removed from its cluster by force: what has happened, and how it joins again.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub removal: Option<String>,
}

/// `PUT /1.0/cluster`: bootstrap, join or leave, in LXD's form.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ClusterPut {
    /// The name of the member.
    pub server_name: String,
    /// False leaves the cluster.
    pub enabled: bool,
    /// Member-specific keys of a joining member.
    #[serde(deserialize_with = "null_as_default")]
    pub member_config: Vec<MemberConfigKey>,
    /// A member of the cluster to join.
    pub cluster_address: String,
    /// Its certificate, as PEM.
    pub cluster_certificate: String,
    /// The address of the joining member.
    pub server_address: String,
    /// The trust password, or a join token.
    pub cluster_password: Secret,
}

/// One member-specific key.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct MemberConfigKey {
    /// `storage-pool` or `network`.
    pub entity: String,
    /// The object.
    pub name: String,
    /// The key.
    pub key: String,
    /// Its value on this member.
    pub value: String,
    /// A description for people.
    pub description: String,
}

/// One member, as listed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ClusterMember {
    /// Its name.
    pub server_name: String,
    /// Its URL, such as `https://10.0.0.1:8443`.
    pub url: String,
    /// Whether it votes or stands by.
    pub database: bool,
    /// `Online`, `Offline`, `Evacuating`, `Evacuated`, `Restoring` or `Blocked`.
    pub status: String,
    /// Details of the status.
    pub message: String,
    /// `database-leader`, `database`, `database-standby`, and roles of users.
    pub roles: Vec<String>,
    /// `x86_64`.
    pub architecture: String,
    /// Members of one domain fail together; voters are spread over them.
    pub failure_domain: String,
    /// Free text.
    pub description: String,
    /// `scheduler.instance` and `user.*`.
    pub config: Config,
    /// The groups that it belongs to.
    pub groups: Vec<String>,
    /// The time of its last heartbeat in RFC 3339, while it is offline.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub offline_since: Option<String>,
    /// What needs attention.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub conditions: Vec<MemberCondition>,
}

/// The body of `PUT /1.0/cluster/members/X`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ClusterMemberPut {
    /// See [`ClusterMember::roles`]. The database roles cannot be changed.
    #[serde(deserialize_with = "null_as_default")]
    pub roles: Vec<String>,
    /// See [`ClusterMember::failure_domain`].
    #[serde(deserialize_with = "null_as_default")]
    pub failure_domain: String,
    /// Free text.
    #[serde(deserialize_with = "null_as_default")]
    pub description: String,
    /// `scheduler.instance` and `user.*`.
    #[serde(deserialize_with = "null_as_default")]
    pub config: Config,
    /// The groups that it belongs to.
    #[serde(deserialize_with = "null_as_default")]
    pub groups: Vec<String>,
}

/// A group of members.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ClusterGroup {
    /// Its name.
    pub name: String,
    /// The fields that a `PUT` replaces.
    #[serde(flatten)]
    pub put: ClusterGroupPut,
}

/// The body of `PUT /1.0/cluster/groups/X`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ClusterGroupPut {
    /// Free text.
    #[serde(deserialize_with = "null_as_default")]
    pub description: String,
    /// All members of the group.
    #[serde(deserialize_with = "null_as_default")]
    pub members: Vec<String>,
    /// Keys of the group. LXD's clients know of none and leave them out: then they stay.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub config: Option<Config>,
}

/// The body of `PUT /1.0/cluster/certificate`. When both fields are empty, the cluster generates a new pair.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ClusterCertificatePut {
    /// The certificate as PEM, with its chain, if any.
    pub cluster_certificate: String,
    /// Its private key as PEM.
    pub cluster_certificate_key: Secret,
}

/// A join token. Its text form is base64 of this as JSON.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct JoinToken {
    /// The name of the new member.
    pub server_name: String,
    /// SHA-256 of the cluster certificate, in hex.
    pub fingerprint: String,
    /// The addresses of members.
    pub addresses: Vec<String>,
    /// The secret. The cluster only stores its hash.
    pub secret: Secret,
    /// When it expires, in RFC 3339.
    pub expires_at: String,
}

/// A trusted certificate, as listed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Certificate {
    /// SHA-256, in hex.
    pub fingerprint: String,
    /// As PEM.
    pub certificate: String,
    /// `client` or `server`.
    #[serde(rename = "type")]
    pub kind: String,
    /// A name for people.
    pub name: String,
    /// Whether it may only use the listed projects.
    pub restricted: bool,
    /// The projects.
    pub projects: Vec<String>,
}

/// `POST /1.0/certificates`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct CertificateAdd {
    /// `client`.
    #[serde(rename = "type")]
    pub kind: String,
    /// A name for people.
    pub name: String,
    /// The certificate as base64 of its DER; empty for that of the connection.
    pub certificate: String,
    /// The trust password, or a token.
    pub password: Secret,
    /// Whether it may only use the listed projects.
    pub restricted: bool,
    /// The projects.
    #[serde(deserialize_with = "null_as_default")]
    pub projects: Vec<String>,
    /// Requests a token instead.
    pub token: bool,
}

/// The token with which a client becomes trusted. People pass it on as JSON in base64.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CertificateToken {
    /// The name that its certificate gets.
    pub client_name: String,
    /// The SHA-256 of the server's certificate, in hex.
    pub fingerprint: String,
    /// The addresses of the server.
    pub addresses: Vec<String>,
    /// The secret.
    pub secret: Secret,
    /// RFC 3339.
    #[serde(default)]
    pub expires_at: String,
}
