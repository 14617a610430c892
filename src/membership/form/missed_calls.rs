//! Missed calls: the kernel answers a call at a closed port with a TCP reset, and counts these. While that count stands still,
//! no cluster calls this machine, which is known without opening a port or waiting.

use std::fs::read_to_string;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

use seedbed_api::ApiError;
use seedbed_reconcile::background::{BackgroundLoop, NextRound, Schedule};
use seedbed_service::ServerCore;

const SAMPLE_EVERY: Duration = Duration::from_secs(2);
/// A machine that has been up for less may have had no address until now.
const BOOT_S: f64 = 60.0;

/// The last count of resets, and when it was first seen.
#[derive(Default)]
pub struct MissedCalls(Mutex<Option<(u64, Instant)>>);

/// The counters of TCP in this network namespace.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct TcpCounts {
    resets: u64,
    accepted: u64,
}

impl MissedCalls {
    /// For how long no call has been missed, at least.
    pub fn none_for(&self) -> Duration {
        let counts = read_to_string("/proc/self/net/snmp").ok().and_then(|text| TcpCounts::parse(&text));
        let uptime_s = read_to_string("/proc/uptime").ok().and_then(|text| text.split(' ').next()?.parse().ok());
        counts.map_or(Duration::ZERO, |counts| self.after(counts, uptime_s.unwrap_or_default()))
    }

    fn after(&self, counts: TcpCounts, uptime_s: f64) -> Duration {
        let mut last = self.0.lock();
        let unchanged = last.filter(|(resets, _)| *resets == counts.resets);
        let (_, since) = *last.insert(unchanged.unwrap_or((counts.resets, Instant::now())));
        let was_never_called = counts == TcpCounts { resets: 0, accepted: 0 } && uptime_s >= BOOT_S;
        if was_never_called { Duration::MAX } else { since.elapsed() }
    }
}

impl TcpCounts {
    /// Reads `/proc/net/snmp`, which has a line of names and a line of values for each protocol.
    fn parse(text: &str) -> Option<Self> {
        let mut lines = text.lines().filter_map(|line| line.strip_prefix("Tcp: "));
        let (names, values) = (lines.next()?, lines.next()?);
        let count = |name| names.split(' ').zip(values.split(' ')).find(|(it, _)| *it == name)?.1.parse().ok();
        Some(Self { resets: count("OutRsts")?, accepted: count("PassiveOpens")? })
    }
}

/// The loop that samples the count until this machine is in a cluster.
pub struct MissedCallSampler {
    pub(crate) server: Arc<ServerCore>,
    pub(crate) calls: Arc<MissedCalls>,
}

impl BackgroundLoop for MissedCallSampler {
    const SCHEDULE: Schedule = Schedule::named("missed-calls");

    async fn round(&mut self) -> Result<NextRound, ApiError> {
        if self.server.replica.is_clustered().unwrap_or(false) {
            return Ok(NextRound::Never);
        }
        self.calls.none_for();
        Ok(NextRound::After(SAMPLE_EVERY))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_kernel_counts_a_call_at_a_closed_port() {
        let resets =
            || TcpCounts::parse(&read_to_string("/proc/self/net/snmp").expect("counters")).expect("TCP").resets;
        // It never listens. A listener that was closed can live on in a child that another test has just forked.
        let socket = tokio::net::TcpSocket::new_v4().expect("a socket");
        let closed = socket.bind(([127, 0, 0, 1], 0).into()).and_then(|()| socket.local_addr()).expect("a port");
        let before = resets();
        std::net::TcpStream::connect(closed).expect_err("it is closed");
        assert!(resets() > before);
    }

    #[tokio::test(start_paused = true)]
    async fn only_the_time_since_the_last_new_count_is_free_of_calls() {
        let (calls, second) = (MissedCalls::default(), Duration::from_secs(1));
        let counts = |resets, accepted| TcpCounts { resets, accepted };
        assert_eq!(calls.after(counts(0, 0), 3.0), Duration::ZERO, "it has just booted");
        assert_eq!(calls.after(counts(0, 0), 600.0), Duration::MAX);
        assert_eq!(calls.after(counts(0, 2), 600.0), Duration::ZERO, "an earlier daemon may have answered until now");
        tokio::time::advance(second).await;
        assert_eq!(calls.after(counts(0, 2), 600.0), second);
        assert_eq!(calls.after(counts(1, 2), 600.0), Duration::ZERO);
    }
}
