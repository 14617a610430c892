//! Namespaces of other processes, and threads that enter them.

use std::fs::File;
use std::io::{self, Read, Write};
use std::os::fd::AsFd;
use std::process::{Command, Stdio};

use rustix::thread::{
    CapabilitySet, CapabilitySets, LinkNameSpaceType, UnshareFlags, capabilities, move_into_link_name_space,
    set_capabilities, unshare_unsafe,
};

use super::process::Process;
use super::run::SEARCH_PATH;
use seedbed_host::Account;

/// A namespace of this very process, by its name in `/proc/PID/ns`.
pub fn of(process: Process, name: &str) -> io::Result<File> {
    let namespace = File::open(format!("/proc/{}/ns/{name}", process.pid))?;
    // Another process may have the number by now, and the machine's namespaces.
    if process.runs() { Ok(namespace) } else { Err(rustix::io::Errno::SRCH.into()) }
}

/// A `user` or `mnt` namespace that nobody else has: that of a program that waits until it is not needed any more.
pub fn scratch(name: &str) -> io::Result<File> {
    let mut waiting = Command::new("unshare");
    waiting.arg("--user").args((name == "mnt").then_some("--mount")).arg("cat").env_clear().env("PATH", SEARCH_PATH);
    let mut waiting = waiting.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null()).spawn()?;
    let (mut input, mut output) = (waiting.stdin.take(), waiting.stdout.take());
    let opened = (|| {
        // It answers once it is in its namespace.
        if let (Some(input), Some(output)) = (&mut input, &mut output) {
            input.write_all(b".")?;
            output.read_exact(&mut [0])?;
        }
        let process = format!("/proc/{}", waiting.id());
        std::fs::write(format!("{process}/uid_map"), "0 1000000 1")?;
        std::fs::write(format!("{process}/gid_map"), "0 1000000 1")?;
        File::open(format!("{process}/ns/{name}"))
    })();
    drop(input);
    waiting.wait()?;
    opened
}

/// Does work that changes its thread for good, on one that ends with it.
pub fn on_own_thread<T: Send>(work: impl FnOnce() -> io::Result<T> + Send) -> io::Result<T> {
    let mut result = Err(io::ErrorKind::Interrupted.into());
    run_thread(Box::new(|| result = work()))?;
    result
}

/// Not generic, so that the code of a thread is compiled once.
fn run_thread(work: Box<dyn FnOnce() + Send + '_>) -> io::Result<()> {
    std::thread::scope(|scope| {
        let thread = std::thread::Builder::new().name("namespaces".to_owned()).spawn_scoped(scope, work)?;
        thread.join().map_err(|panic| std::panic::resume_unwind(panic))
    })
}

/// Lets this thread see the mounts of a namespace, from their root.
pub fn enter_mounts(namespace: &File) -> rustix::io::Result<()> {
    use_rights(CapabilitySet::all())?;
    unshare(UnshareFlags::FS)?;
    move_into_link_name_space(namespace.as_fd(), Some(LinkNameSpaceType::Mount))
}

/// Gives this thread a copy of the mounts that it sees.
pub fn copy_mounts() -> rustix::io::Result<()> {
    unshare(UnshareFlags::NEWNS)
}

#[expect(unsafe_code, reason = "the call can also part a thread from the open files of the others")]
fn unshare(what: UnshareFlags) -> rustix::io::Result<()> {
    // SAFETY: the table of open files stays shared.
    unsafe { unshare_unsafe(what.difference(UnshareFlags::FILES)) }
}

/// Lets this thread make files as somebody else. It keeps the rights that the machine's root has over others' files.
#[expect(unsafe_code, reason = "no crate in use here knows these system calls")]
pub fn make_files_as(Account { uid, gid }: Account) -> rustix::io::Result<()> {
    // SAFETY: they change what this thread makes files as, and touch no memory.
    unsafe {
        libc::setfsgid(gid);
        libc::setfsuid(uid);
    }
    use_rights(CapabilitySet::all())
}

/// Lets this thread use only these of its capabilities, until it asks for others.
pub fn use_rights(wanted: CapabilitySet) -> rustix::io::Result<()> {
    let rights = capabilities(None)?;
    set_capabilities(None, CapabilitySets { effective: rights.permitted & wanted, ..rights })
}
