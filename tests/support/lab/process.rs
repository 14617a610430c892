//! Starts background processes, and waits for their effects.

use std::fs::File;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

/// As long as anything may take on a busy machine.
pub const PATIENCE: Duration = Duration::from_secs(180);

/// A process that is killed with its value.
pub struct Process(pub Child);

impl Process {
    /// Starts a command, and appends its output to `log`.
    pub fn start(command: &mut Command, log: &Path) -> Self {
        let log = File::options().create(true).append(true).open(log).expect("open the log");
        command.stdin(Stdio::null()).stdout(log.try_clone().expect("a second handle")).stderr(log);
        Self(command.spawn().expect("start a process"))
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// Waits for a condition, and fails the test after [`PATIENCE`].
#[track_caller]
pub fn eventually(what: &str, holds: impl FnMut() -> bool) {
    wait_within(what, PATIENCE, Duration::from_millis(100), holds);
}

/// Waits for a condition, and fails the test after `limit`. Returns the time that it took.
#[track_caller]
pub fn wait_within(what: &str, limit: Duration, pause_max: Duration, mut holds: impl FnMut() -> bool) -> Duration {
    let begun = Instant::now();
    while !holds() {
        assert!(begun.elapsed() < limit, "waited {limit:?} in vain for {what}");
        // Each check costs the daemons milliseconds, which the other tests would lack.
        std::thread::sleep((begun.elapsed() / 4).clamp(Duration::from_millis(20), pause_max));
    }
    begun.elapsed()
}
