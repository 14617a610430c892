//! The signals that end a migration, which must not leave a container stopped.

use std::io;

use futures_util::future::select_all;
use tokio::signal::unix::{Signal, SignalKind, signal};

/// Ctrl-C, SIGTERM, and the loss of the terminal.
pub struct EndSignals(Vec<Signal>);

impl EndSignals {
    /// Catches them from now on.
    pub fn catch() -> io::Result<Self> {
        let hangup = if may_ignore_hangup() { None } else { Some(SignalKind::hangup()) };
        let kinds = [SignalKind::interrupt(), SignalKind::terminate()].into_iter().chain(hangup);
        kinds.map(signal).collect::<io::Result<_>>().map(Self)
    }

    /// Waits for the next one.
    pub async fn next(&mut self) {
        select_all(self.0.iter_mut().map(|signal| Box::pin(signal.recv()))).await;
    }
}

/// A handler would undo `nohup`. SIGHUP is the lowest bit of the mask in proc(5).
fn may_ignore_hangup() -> bool {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let mask = status.lines().find_map(|line| u128::from_str_radix(line.strip_prefix("SigIgn:")?.trim(), 16).ok());
    mask.is_none_or(|mask| mask & 1 == 1)
}
