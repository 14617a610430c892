//! Gives a running container another interface.

use rtnetlink::LinkUnspec;

use crate::containers::interfaces;
use crate::containers::record::Folder;
use crate::network::Kernel;
use crate::process::Process;
use crate::{io_failure, namespaces};
use seedbed_host::{HostError, Nic};

/// Connects the container whose first process is `init` with a bridge.
pub async fn attach(kernel: &Kernel, folder: &Folder, nic: &Nic, init: Process, doing: &str) -> Result<(), HostError> {
    let network = namespaces::of(init, "net").map_err(|cause| io_failure(doing, &cause))?;
    kernel.make_veth(nic, &network, doing).await?;
    let is_up = finish(kernel, folder, nic, init, doing).await;
    if is_up.is_err() {
        kernel.delete_named(&nic.host_name).await?;
    }
    is_up
}

async fn finish(kernel: &Kernel, folder: &Folder, nic: &Nic, init: Process, doing: &str) -> Result<(), HostError> {
    if let Some(link) = kernel.find(&nic.host_name).await? {
        folder.remember_link(&link.name, link.index)?;
    }
    interfaces::bring_up(init, &nic.name, doing).await
}

/// The indexes of the machine's end and of its bridge, if that end is on no bridge: the bridge was removed and made again.
pub async fn loose_end(kernel: &Kernel, nic: &Nic) -> Option<(u32, u32)> {
    if nic.bridge.is_empty() {
        return None;
    }
    let end = kernel.find(&nic.host_name).await.ok()?.filter(|end| end.controller.is_none())?;
    Some((end.index, kernel.find(&nic.bridge).await.ok()??.index))
}

/// Puts such an end back on its bridge. The container keeps its addresses.
pub async fn reconnect(kernel: &Kernel, nic: &Nic) -> Result<(), HostError> {
    let Some((end, bridge)) = loose_end(kernel, nic).await else { return Ok(()) };
    let doing = format!("attach `{}` to the bridge `{}`", nic.host_name, nic.bridge);
    kernel.set(&doing, LinkUnspec::new_with_ifindex(end).controller(bridge)).await
}

/// Removes those of a container that has ended. The engine does not know them, and one open socket keeps its network alive.
pub async fn remove_added(kernel: &Kernel, folder: &Folder) -> Result<(), HostError> {
    for (name, index) in folder.links() {
        if let Some(link) = kernel.find(&name).await?.filter(|link| link.index == index) {
            kernel.delete(&link).await?;
        }
    }
    Ok(())
}
