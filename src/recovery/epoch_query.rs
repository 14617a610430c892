//! Asks other members which epoch they are in.

use std::time::Duration;

use futures_util::future::join_all;

use seedbed_api::{EpochStatus, internal, paths};
use seedbed_client::Client;
use seedbed_model::MemberName;

/// The answer of one member.
pub struct EpochReply {
    /// Its name.
    pub member: MemberName,
    /// The connection to it.
    pub client: Client,
    /// What it has said.
    pub status: EpochStatus,
}

/// The answers that come within `limit`, from those that are in the cluster with this id.
pub async fn query_epochs(members: Vec<(MemberName, Client)>, cluster: &str, limit: Duration) -> Vec<EpochReply> {
    let path = format!("{}{}", internal::EPOCH, paths::escape(cluster));
    let calls: Vec<_> = members.into_iter().map(|(member, client)| query_one(member, client, &path, limit)).collect();
    join_all(calls).await.into_iter().flatten().collect()
}

async fn query_one(member: MemberName, client: Client, path: &str, limit: Duration) -> Option<EpochReply> {
    let status = client.with_timeout(limit).get::<EpochStatus>(path).await.ok()?;
    Some(EpochReply { member, client, status })
}
