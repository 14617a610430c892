//! Reads the servers of the declared members that are not in the cluster. The remote of a member is never used again.

use std::fmt::Display;
use std::net::SocketAddr;

use serde_json::Value;

use super::operations::{is_forming, is_joining};
use super::pins::ClusterPins;
use crate::info::Info;
use crate::link::READ_LIMIT;
use crate::snapshot::access::ClientAccess;
use crate::snapshot::unmanaged::{self, UnmanagedObjects};
use crate::snapshot::{ReadExtent, ServerSnapshot};
use seedbed_client::{Client, ClientError};
use seedbed_manifest::MEMBER_REMOTE;
use seedbed_model::{Code, Declared, Desired, Finding, Key, MemberName, OrderBy as _, Place, suggest, with_port};
use seedbed_target::TargetError;

/// How the remotes of members are reached.
pub struct MemberRemotes {
    /// The client for the value of a `remote`, or why there is none.
    pub connect: fn(&str) -> Result<Client, String>,
    /// Where the certificate of the cluster is stored for them.
    pub pins: ClusterPins,
}

/// A server that is to become a member.
pub struct FutureMember {
    pub name: MemberName,
    /// Its address in the cluster, with a port.
    pub address: String,
    pub remote: String,
    pub at: Place,
    pub client: Client,
    /// Where `client` connects to; empty for a socket.
    pub reached_at: Vec<SocketAddr>,
    pub snapshot: ServerSnapshot,
    /// What it has beyond the kinds of manifests.
    pub unmanaged: Vec<UnmanagedObjects>,
}

impl FutureMember {
    /// The keys of its server.
    pub fn config(&self) -> &Value {
        self.snapshot.objects.get(&Key::server()).map_or(&Value::Null, |server| &server.shared["config"])
    }

    /// One of those, if it is set.
    pub fn value(&self, key: &str) -> Option<&str> {
        self.config()[key].as_str().filter(|value| !value.is_empty())
    }

    pub fn refusal(&self, why: &str) -> Finding {
        refusal(self.name.as_str(), &self.remote, why).at(self.at.clone())
    }
}

fn refusal(name: &str, remote: &str, why: &str) -> Finding {
    Code::CannotJoin.error(format!("the remote `{remote}` cannot become the member {name}: {why}"))
}

/// The declared members that have a remote, and are not known to be in the cluster.
pub fn missing<'a>(
    desired: &'a Desired,
    target: Option<&'a ServerSnapshot>,
) -> impl Iterator<Item = (&'a Key, &'a Declared)> {
    desired.objects.iter().filter(move |(key, declared)| {
        key.kind.as_str() == Key::MEMBER
            && declared.spec.0.contains_key(MEMBER_REMOTE)
            && target.is_none_or(|target| !target.objects.contains_key(*key))
    })
}

/// Reads those, in the order of the file.
pub async fn read(
    remotes: &MemberRemotes,
    desired: &Desired,
    target: &ServerSnapshot,
) -> Result<Vec<FutureMember>, TargetError> {
    for (key, declared) in missing(desired, None) {
        if target.objects.get(key).is_some_and(|it| is_joining(&it.shared)) {
            let (name, program) = (&key.name, target.info.client_program());
            let why =
                format!("its join has not ended; if that lasts, run `{program} cluster group assign {name} default`");
            return Err(unknown(name, declared.spec.text(MEMBER_REMOTE), &why));
        }
    }
    let (mut servers, members) = (Vec::new(), missing(desired, Some(target)).collect::<Vec<_>>());
    for (key, declared) in members {
        servers.push(read_one(remotes, &key.name, declared, target).await?);
    }
    servers.order_by(|server| server.at.start);
    Ok(servers)
}

async fn read_one(
    remotes: &MemberRemotes,
    name: &str,
    declared: &Declared,
    target: &ServerSnapshot,
) -> Result<FutureMember, TargetError> {
    let (remote, at) = (declared.spec.text(MEMBER_REMOTE), declared.place(&[MEMBER_REMOTE]));
    let refused =
        |why: &str, help: &str| TargetError::barred(vec![refusal(name, remote, why).at(at.clone()).helping(help)]);
    let unanswered = |error: ClientError| unknown(name, remote, &error);
    let client = (remotes.connect)(remote)
        .map_err(|why| refused(&why, &format!("list the remotes: {}", suggest!("remote list").without_remote())))?;
    let client = client.with_timeout(READ_LIMIT);
    let info = Info::query(&client, None).await.map_err(unanswered)?;
    if !info.is_trusted || ClientAccess::read(&client).await.map_err(unanswered)?.is_restricted() {
        let help = format!(
            "enrol without restrictions: {}",
            suggest!("remote add NAME https://HOST:PORT --token TOKEN").without_remote()
        );
        return Err(refused("it does not give this client full access", &help));
    }
    if info.product != target.info.product || info.extensions.len() != target.info.extensions.len() {
        let why =
            format!("it is {}, whose API differs from that of {}", info.display_name(), target.info.display_name());
        return Err(refused(&why, "install the same version on all members"));
    }
    let in_progress = || unknown(name, remote, &"an earlier apply is making it a member");
    if is_forming(&client).await.map_err(unanswered)? {
        return Err(in_progress());
    }
    let snapshot = ServerSnapshot::read(&client, ReadExtent::Everything).await.map_err(unanswered)?;
    // Its join has ended after the target was read.
    if snapshot.info.is_clustered && snapshot.info.fingerprint == target.info.fingerprint && snapshot.info.name == name
    {
        return Err(in_progress());
    }
    if let Some(list) = snapshot.unread.first() {
        return Err(unknown(name, remote, list));
    }
    let unmanaged = unmanaged::read(&client, &snapshot).await.map_err(unanswered)?;
    let reached_at = match client.first_pin() {
        Some((address, _)) => tokio::net::lookup_host(address).await.into_iter().flatten().collect(),
        None => Vec::new(),
    };
    let address = with_port(declared.spec.text("address"));
    Ok(FutureMember {
        name: name.into(),
        address,
        remote: remote.to_owned(),
        at,
        client,
        reached_at,
        snapshot,
        unmanaged,
    })
}

/// An apply waits for such a server, as for a member that is offline.
fn unknown(name: &str, remote: &str, why: &dyn Display) -> TargetError {
    let text = format!("cannot plan the member {name}: the state of its remote `{remote}` is unknown: {why}");
    let finding = Code::MemberStateUnknown.error(text.clone()).helping("run the command again when the server answers");
    TargetError::not_ready(text).with_findings(vec![finding])
}
