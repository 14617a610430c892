//! Misdirected calls: a member of some cluster connects, and refuses this server's certificate. Its cluster has another
//! server on record at this address, as after the loss of a disk.

use std::net::IpAddr;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

/// Members call one that they miss at least every three seconds.
const RECENT: Duration = Duration::from_secs(5);

/// The last misdirected call. Anybody can fake one, so it only ever leads to a warning, or to a refusal that can be
/// overridden.
#[derive(Default)]
pub struct MisdirectedCalls(Mutex<Option<(IpAddr, Instant)>>);

impl MisdirectedCalls {
    /// Records one.
    pub fn note(&self, from: IpAddr) {
        *self.0.lock() = Some((from.to_canonical(), Instant::now()));
    }

    /// Who has made one within the last seconds.
    pub fn recent_caller(&self) -> Option<IpAddr> {
        let (from, at) = (*self.0.lock())?;
        (at.elapsed() < RECENT).then_some(from)
    }
}
