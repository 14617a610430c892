//! Daemons whose wall clock jumps while they run. Their monotonic clock goes on, as after a step by NTP.

use std::fs;
use std::path::PathBuf;

use crate::lab::Node;

/// Starts the daemon with a clock that [`jump`] can set.
pub fn start(node: &mut Node, arguments: &[&str]) {
    jump(node, 0);
    // libfaketime leaves files in /dev/shm when its process is killed. `ip netns exec` has mounts of its own.
    let line = format!(
        "mount -t tmpfs tmpfs /dev/shm && exec env 'LD_PRELOAD=/usr/$LIB/faketime/libfaketimeMT.so.1' \
         FAKETIME_TIMESTAMP_FILE={} FAKETIME_CACHE_DURATION=0 FAKETIME_DONT_FAKE_MONOTONIC=1 \"$@\"",
        file(node).display()
    );
    node.start_as(&["sh", "-c", &line, "sh"], arguments);
}

/// Within a second, the clock is so far ahead of the true one.
pub fn jump(node: &Node, seconds: i64) {
    let new = file(node).with_extension("new-clock");
    fs::write(&new, format!("{seconds:+}\n")).expect("a file");
    fs::rename(new, file(node)).expect("it is replaced");
}

fn file(node: &Node) -> PathBuf {
    node.state_dir.with_extension("clock")
}
