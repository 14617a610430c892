//! Keeps a machine from forming a second cluster. When its disk is new, the only trace of its cluster may be
//! that the other members keep calling its address.

use std::net::IpAddr;
use std::time::Duration;

use tokio::io::AsyncReadExt as _;
use tokio::net::TcpListener;
use tokio::time::timeout;

use super::part::MemberFormation;
use super::removal_notice;
use crate::state::Membership;
use seedbed_api::{ApiError, MEMBER_NAME};
use seedbed_kinds::tables::value::is_loopback;
use seedbed_model::suggest;

/// A leader calls several times a second, and a member without one every second.
const LISTEN_FOR: Duration = Duration::from_millis(1200);
const HELLO_LIMIT: Duration = Duration::from_millis(300);
const OVERRIDE: &str = "To form a cluster anyway: seedbed init --preseed --new-cluster FILE";

/// Refuses to form a cluster on a machine that was removed by force, or at an address at which another cluster misses
/// a member.
pub async fn refuse(membership: &Membership, part: &MemberFormation) -> Result<(), ApiError> {
    let Membership { dir, server, missed_calls, .. } = membership;
    if let Some(notice) = removal_notice::read(dir)? {
        return Err(ApiError::conflict(format!("no second cluster is formed: {notice}\n{OVERRIDE}")));
    }
    let caller = match server.strangers.misdirected.recent_caller() {
        // Also the first member of a list: those that it has asked may be stopped, while later ones run.
        None => listen(&part.address, LISTEN_FOR.saturating_sub(missed_calls.none_for())).await,
        known => known,
    };
    let Some(caller) = caller else { return Ok(()) };
    let MemberFormation { name, address, .. } = part;
    Err(ApiError::conflict(format!(
        "a cluster has a member at {address} already, because {caller} keeps connecting to it: no second one is \
         formed. If this machine has lost its state: `{}` on {caller}, then `seedbed cluster join TOKEN` here. \
         {OVERRIDE}",
        suggest!("cluster replace {}", name).plain()
    )))
}

/// Opens a port that is still closed for this long, and returns a member that calls there.
async fn listen(address: &str, limit: Duration) -> Option<IpAddr> {
    // No other machine can call a loopback address.
    if is_loopback(address) || limit.is_zero() {
        return None;
    }
    // The bootstrap itself reports a port that cannot be opened.
    let listener = TcpListener::bind(address).await.ok()?;
    timeout(limit, calling_member(&listener)).await.ok()?
}

/// The first caller whose TLS client hello asks for a member. That proves nothing, and only ever leads to a refusal.
async fn calling_member(listener: &TcpListener) -> Option<IpAddr> {
    let mut hello = vec![0_u8; 4096];
    loop {
        let (mut stream, from) = listener.accept().await.ok()?;
        let Ok(Ok(length)) = timeout(HELLO_LIMIT, stream.read(&mut hello)).await else { continue };
        if memchr::memmem::find(&hello[..length], MEMBER_NAME.as_bytes()).is_some() {
            return Some(from.ip());
        }
    }
}
