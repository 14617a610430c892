//! The process of a proxy device. It outlives the daemon, and ends with its container.
//!
//! It listens on one side while it is root, moves to the other side, and gives up its rights before it reads the first byte of a
//! client. It never enters the container's namespace of processes, so that nothing in there can see or signal it.

mod datagrams;
mod listener;
mod streams;

use std::io::{self, Write};
use std::os::fd::{AsFd, OwnedFd};

use rustix::process::{DumpableBehavior, Gid, Uid, set_dumpable_behavior};
use rustix::thread::{
    ThreadNameSpaceType, move_into_thread_name_spaces, set_no_new_privs, set_thread_gid, set_thread_groups,
    set_thread_uid,
};
use serde::{Deserialize, Serialize};
use tokio::io::Interest;
use tokio::task::JoinSet;

use super::confine::close_inherited;
use super::namespaces;
use super::process::{Process, registered};
use listener::Listener;
use seedbed_host::{Account, IdRange, Proxy, ProxyMode, ProxySocket};

pub(super) use listener::remove_if_stale;

/// The first argument with which this program is the process of a proxy device.
pub const COMMAND: &str = "proxy-device";

/// The line with which it says that it listens. Any other one says why it does not.
pub(super) const READY: &str = "ready";

/// What it reads from its standard input.
#[derive(Serialize, Deserialize)]
pub(super) struct ProxyConfig {
    pub proxy: Proxy,
    /// The first process of the container.
    pub init: Process,
    /// The numbers of the container's users.
    pub ids: IdRange,
}

/// Makes this process, which must have one thread, that of a proxy device. Returns when the container has ended.
///
/// # Errors
/// Why it cannot listen or go on. The daemon expects that as a line of the standard output.
pub fn serve() -> io::Result<()> {
    close_inherited()?;
    let order: ProxyConfig = serde_json::from_slice(io::read_to_string(io::stdin().lock())?.as_bytes())?;
    let container = order.init.handle()?.ok_or_else(|| io::Error::other("the container has ended"))?;
    let listeners = if order.proxy.mode == ProxyMode::Outbound {
        namespaces::on_own_thread(|| listen_inside(&order, &container))?
    } else {
        let listeners = Listener::all(&order.proxy, order.proxy.socket_owner)?;
        let mut all = ThreadNameSpaceType::MOUNT | ThreadNameSpaceType::NETWORK;
        all.set(ThreadNameSpaceType::USER, order.ids != IdRange::MACHINE);
        move_into_thread_name_spaces(container.as_fd(), all)?;
        listeners
    };
    let no_user = |cause| io::Error::other(format!("`security.uid` and `security.gid` cannot be set: {cause}"));
    run_as(order.proxy.run_as).map_err(no_user)?;
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    runtime.block_on(relay(&order.proxy, listeners, container))
}

fn listen_inside(ProxyConfig { proxy, init, .. }: &ProxyConfig, container: &OwnedFd) -> io::Result<Vec<Listener>> {
    let owner = crate::process_ids::account_outside(init.pid, proxy.socket_owner)?;
    move_into_thread_name_spaces(container.as_fd(), ThreadNameSpaceType::NETWORK)?;
    namespaces::enter_mounts(&namespaces::of(*init, "mnt")?)?;
    Listener::all(proxy, owner)
}

fn run_as(Account { uid, gid }: Account) -> rustix::io::Result<()> {
    // To the kernel this number means "as it is".
    if [uid, gid].contains(&u32::MAX) {
        return Err(rustix::io::Errno::INVAL);
    }
    set_thread_groups(&[])?;
    set_thread_gid(Gid::from_raw(gid))?;
    // The kernel takes the capabilities only from who was root, and the machine's root is nobody in a container.
    set_thread_uid(Uid::from_raw(0))?;
    set_thread_uid(Uid::from_raw(uid))?;
    set_dumpable_behavior(DumpableBehavior::NotDumpable)?;
    set_no_new_privs(true)
}

async fn relay(proxy: &Proxy, listeners: Vec<Listener>, container: OwnedFd) -> io::Result<()> {
    let container = registered(container, Interest::READABLE)?;
    let mut relays = JoinSet::new();
    for (listener, to) in listeners.into_iter().zip(proxy.connect.endpoints().cycle()) {
        match (listener, to) {
            (Listener::Tcp(from), to) => relays.spawn(streams::from_tcp(from, to, proxy.sends_header)),
            (Listener::Unix(from), to) => relays.spawn(streams::from_unix(from, to, proxy.sends_header)),
            (Listener::Udp(from), ProxySocket::Ip(to)) => relays.spawn(datagrams::relay(from, to)),
            (Listener::Udp(_), ProxySocket::Unix(_)) => {
                return Err(io::Error::other("udp can only be forwarded to udp"));
            }
        };
    }
    writeln!(io::stdout(), "{READY}")?;
    tokio::select! {
        ended = container.readable() => ended.map(drop),
        Some(failed) = relays.join_next() => failed?,
    }
}
