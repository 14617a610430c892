//! Sandboxes this process before it parses text that others have written: it keeps only what parsing needs.
//!
//! The caller that starts the process chooses its user. Nothing that is given up here can be taken back, unless the
//! process runs as root.

use std::fs;
use std::io::{self, Error};
use std::os::fd::RawFd;

use rustix::process::{
    DumpableBehavior, Resource, Rlimit, Signal, nice, set_dumpable_behavior, set_parent_process_death_signal, setrlimit,
};
use rustix::thread::set_no_new_privs;

/// The resource limits of the process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Bounds {
    /// Bytes of address space.
    pub memory_bytes: u64,
    /// Seconds of processor time.
    pub processor_s: u64,
}

/// The nice value. The daemon must go first, because it has heartbeats to answer.
const NICE: i32 = 10;
/// When memory runs out, the kernel kills this process first.
const OOM_SCORE: &str = "1000";

/// Confines this process for the rest of its life. It cannot open files, start processes or gain privileges, and leaves
/// no core dump. Other processes of its user cannot inspect it, and it ends with its parent. The three standard streams
/// stay open.
///
/// # Errors
/// When the kernel refuses a part of it. The process must not parse anything then.
pub fn confine(bounds: Bounds) -> io::Result<()> {
    let failed = |doing: &'static str| move |cause| Error::other(format!("cannot {doing}: {}", Error::from(cause)));
    set_dumpable_behavior(DumpableBehavior::NotDumpable).map_err(failed("hide the memory from others"))?;
    set_parent_process_death_signal(Some(Signal::KILL)).map_err(failed("end with the daemon"))?;
    set_no_new_privs(true).map_err(failed("give up new privileges"))?;
    // Both only favour the daemon. The sandbox does not need them, so that errors are ignored.
    let _ignored = (nice(NICE), fs::write("/proc/self/oom_score_adj", OOM_SCORE));
    close_inherited()?;
    for (resource, soft, hard) in limits(bounds) {
        let limit = Rlimit { current: Some(soft), maximum: Some(hard) };
        setrlimit(resource, limit).map_err(failed("limit what it may use"))?;
    }
    Ok(())
}

fn limits(Bounds { memory_bytes, processor_s }: Bounds) -> [(Resource, u64, u64); 8] {
    [
        (Resource::Core, 0, 0),
        (Resource::Fsize, 0, 0),
        (Resource::Memlock, 0, 0),
        (Resource::Msgqueue, 0, 0),
        // No further process or thread.
        (Resource::Nproc, 0, 0),
        // Open files stay open. The limit is 0, so that not even the number of a closed file can be used again.
        (Resource::Nofile, 0, 0),
        (Resource::As, memory_bytes, memory_bytes),
        // The soft limit sends a signal that says why; the hard limit kills.
        (Resource::Cpu, processor_s, processor_s + 2),
    ]
}

/// Closes files that the daemon has inherited by mistake from a shell or a service manager.
pub(super) fn close_inherited() -> io::Result<()> {
    let mut numbers: Vec<RawFd> = Vec::new();
    for entry in fs::read_dir("/proc/self/fd")? {
        numbers.extend(entry?.file_name().to_str().and_then(|name| name.parse::<RawFd>().ok()));
    }
    // The handle that listed them is closed by now.
    let is_open = |number: &RawFd| fs::symlink_metadata(format!("/proc/self/fd/{number}")).is_ok();
    numbers.into_iter().filter(|number| *number > 2 && is_open(number)).for_each(close);
    Ok(())
}

#[expect(unsafe_code, reason = "no type owns inherited files, and nothing else closes them")]
fn close(number: RawFd) {
    // SAFETY: the process has one thread and has not opened anything that it keeps, so that the number is open and no
    // value owns it.
    unsafe { rustix::io::close(number) }
}
