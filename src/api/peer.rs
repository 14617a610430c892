//! The types of requests between members. A join has two of them: a request, which returns an offer, and its commit.

use serde::{Deserialize, Serialize};

use seedbed_model::{Desired, MemberId, MemberName, Object, Secret};

/// The server name (SNI) that makes a member present its own certificate. With any other name it presents the shared
/// one.
pub const MEMBER_NAME: &str = "member.seedbed.internal";

/// The first request of a joiner. It proves that it may join, and the response proves the identity of the cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct JoinHello {
    /// The name of the new member.
    pub server_name: MemberName,
    /// The proof that it may join. It covers the certificate of the connection.
    pub proof: JoinProof,
}

/// The response to a joiner with a valid proof.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct JoinWelcome {
    /// The proof that the cluster knows the password, too. Empty for tokens, which contain the fingerprint of its
    /// certificate.
    pub proof: Secret,
}

/// A join request.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct JoinRequest {
    /// The name of the new member.
    pub server_name: MemberName,
    /// Its address.
    pub address: String,
    /// Its certificate, as PEM; the connection must use it.
    pub certificate: String,
    /// The proof that it may join.
    pub proof: JoinProof,
    /// The manifest of the new member. It is compared with the cluster and never applied.
    pub desired: Desired,
    /// `x86_64`.
    pub architecture: String,
    /// The version of Seedbed.
    pub version: String,
    /// The version of the log's commands that it supports.
    pub schema: u64,
    /// The number of its API extensions.
    pub api_extensions: u64,
    /// A digest of their names; empty from older versions.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub extensions_digest: String,
    /// See [`ClusterMember::failure_domain`](super::ClusterMember::failure_domain).
    pub failure_domain: String,
}

/// The proof that a member may join. The password itself is never sent.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum JoinProof {
    /// The client proof of SCRAM (RFC 5802) with argon2id, in hex. It covers both certificates.
    Password(Secret),
    /// The secret of a token. The token contains the fingerprint of the cluster's certificate, so only the cluster gets
    /// it.
    Token(Secret),
}

/// The challenge for a proof with the trust password.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct JoinChallenge {
    /// Whether the server is a member of a cluster.
    pub enabled: bool,
    /// Algorithm, parameters and salt of the password's key, as a PHC string without the key itself.
    /// Empty when no trust password is set.
    pub parameters: String,
}

/// The response to a join request. The new member gets the private key of the shared certificate after the commit.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct JoinOffer {
    /// The Raft identity of the new member.
    pub id: MemberId,
    /// The present members.
    pub members: Vec<PeerInfo>,
}

/// The data of a member that its peers need.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PeerInfo {
    /// Its name.
    pub name: MemberName,
    /// Its Raft identity.
    pub id: MemberId,
    /// Its address.
    pub address: String,
    /// Its own certificate, as PEM.
    pub certificate: String,
}

/// The commit of a join. The new member must listen already. The response comes after the commit.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct JoinCommit {
    /// The Raft id from the offer.
    pub id: MemberId,
    /// The join request again, because the leader may have changed.
    pub request: JoinRequest,
}

/// The shared certificate with its private key, as members fetch it from each other.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SharedPair {
    /// The certificate as PEM, with its chain, if any.
    pub certificate: String,
    /// Its private key as PEM.
    pub key: Secret,
}

/// Whether the caller is still a member of the cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MembershipStatus {
    /// Whether the response is certain: it needs a linearizable read.
    pub is_certain: bool,
    /// Whether the caller is a member; always false for callers that are not trusted.
    pub is_member: bool,
}

/// The request to a removed member.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Reset {
    /// The Raft id of the removed member, because another one may have the address now.
    pub id: MemberId,
    /// The objects that it must take down.
    pub held: Vec<Object>,
}

/// Undoes a join unless it was committed.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct JoinUndo {
    /// The Raft id from the offer.
    pub id: MemberId,
    /// The name of the joiner.
    pub server_name: MemberName,
}

/// The outcome of a join. It is final, because Raft ids are never reused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum JoinEnd {
    /// The join was committed.
    Member,
    /// The join was undone.
    Undone,
}
