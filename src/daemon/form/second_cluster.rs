//! Keeps a machine from forming a second cluster with a file that lists no members to ask. When its disk is new, the
//! only trace of its cluster is that the other members keep calling its address.

use std::net::IpAddr;
use std::time::Duration;

use tokio::io::AsyncReadExt as _;
use tokio::net::TcpListener;
use tokio::time::timeout;

use super::part::Part;
use crate::api::{ApiError, MEMBER_NAME};
use crate::kinds::tables::value::is_loopback;

/// A leader calls several times a second, and a member without one every second.
const LISTEN_FOR: Duration = Duration::from_millis(1200);
const HELLO_LIMIT: Duration = Duration::from_millis(300);

/// Refuses to form a cluster at an address at which another one misses a member.
pub async fn refuse_if_called(part: &Part) -> Result<(), ApiError> {
    let Part { name, address, .. } = part;
    // No other machine can call there.
    if is_loopback(address) {
        return Ok(());
    }
    // The bootstrap itself reports a port that cannot be opened.
    let Ok(listener) = TcpListener::bind(address.as_str()).await else { return Ok(()) };
    let Ok(Some(caller)) = timeout(LISTEN_FOR, calling_member(&listener)).await else { return Ok(()) };
    Err(ApiError::conflict(format!(
        "a cluster has a member at {address} already, for {caller} keeps calling it: no second one is formed. If this \
         machine has lost its state: `seedbed cluster replace {name}` on {caller}, then `seedbed cluster join TOKEN` \
         here. To form a cluster all the same: --new-cluster"
    )))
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
