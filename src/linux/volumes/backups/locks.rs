//! `restic unlock` tests a lock of its own host by sending SIGHUP to the process id in it. That ends most programs, and after a
//! restic was killed, another program may get its id.

use jiff::{SignedDuration, Timestamp};
use seedbed_model::decode;
use serde::Deserialize;

/// restic removes an older lock without that test.
const TESTED_AGE_MAX: SignedDuration = SignedDuration::from_mins(30);

/// The output of `restic cat lock`.
#[derive(Deserialize)]
struct ResticLock {
    time: String,
    hostname: String,
    pid: u32,
}

/// Whether restic would send that signal, for a lock with this text, to a process that is no restic.
pub fn names_stranger(text: &str, host_name: &str) -> bool {
    let Ok(lock) = decode::text::<ResticLock>(text) else { return false };
    let is_old = lock.time.parse().is_ok_and(|time| Timestamp::now().duration_since(time) > TESTED_AGE_MAX);
    let program = std::fs::read_to_string(format!("/proc/{}/comm", lock.pid));
    lock.hostname == host_name && !is_old && program.is_ok_and(|name| name.trim() != "restic")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_recent_lock_of_this_host_with_the_id_of_another_program_counts() {
        let lock = |minutes: i64, host: &str, pid: u32| {
            let time = (Timestamp::now() - SignedDuration::from_mins(minutes)).to_string();
            serde_json::json!({"time": time, "exclusive": false, "hostname": host, "pid": pid}).to_string()
        };
        let own = std::process::id();
        assert!(names_stranger(&lock(29, "here", own), "here"));
        for harmless in [lock(31, "here", own), lock(1, "there", own), lock(1, "here", u32::MAX)] {
            assert!(!names_stranger(&harmless, "here"), "{harmless}");
        }
    }
}
