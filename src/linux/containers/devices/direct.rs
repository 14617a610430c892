//! Macvlan, physical and routed interfaces of a container.
//!
//! Each is written down before it is attached. The network namespace is mounted in the container's folder, so that it outlives
//! the container until the daemon has taken its interfaces out: the kernel would return a physical one under another name.

use std::collections::BTreeMap;
use std::fs::File;
use std::os::fd::AsRawFd;

use rtnetlink::packet_route::link::MacVlanMode;
use rtnetlink::{LinkMacVlan, LinkMessageBuilder, LinkUnspec};
use rustix::mount::{UnmountFlags, mount_bind, unmount};

use super::routed;
use crate::containers::LinuxContainers;
use crate::containers::interfaces::{links_of, sockets_in};
use crate::containers::record::{AttachedNic, Folder, LentLink, Running};
use crate::files::gone;
use crate::mounts::is_mount_root;
use crate::network::{Handle, links_through, unused};
use crate::process::Process;
use crate::{Doing, ToolCommand, io_failure, namespaces};
use seedbed_host::{DirectNic, HostError, Link, NicConnection};
use seedbed_model::ReasonCode;

/// Where the network namespace is mounted, in the container's folder.
const NETWORK: &str = "netns";

/// The network namespace of a container.
struct GuestNetwork {
    file: File,
    sockets: [Handle; 2],
}

impl GuestNetwork {
    /// That of a running container, which is then kept.
    async fn keep(folder: &Folder, init: Process, doing: &str) -> Result<Self, HostError> {
        let (file, at) =
            (namespaces::of(init, "net").map_err(|cause| io_failure(doing, &cause))?, folder.path(NETWORK));
        if !is_mount_root(&at) {
            folder.write(NETWORK, "")?;
            mount_bind(format!("/proc/self/fd/{}", file.as_raw_fd()), &at).doing("mount a namespace at", &at)?;
        }
        Ok(Self { sockets: sockets_in(&file, doing).await?, file })
    }

    /// The one that was kept; `None` after a restart of the machine.
    async fn kept(folder: &Folder, doing: &str) -> Result<Option<Self>, HostError> {
        let at = folder.path(NETWORK);
        if !is_mount_root(&at) {
            return Ok(None);
        }
        let file = File::open(&at).doing("open", &at)?;
        Ok(Some(Self { sockets: sockets_in(&file, doing).await?, file }))
    }

    async fn find(&self, is_it: impl Fn(&Link) -> bool) -> Result<Option<Link>, HostError> {
        Ok(links_through(&self.sockets[0], &self.sockets[1]).await?.into_iter().find(is_it))
    }

    async fn set(&self, change: LinkMessageBuilder<LinkUnspec>, doing: &str) -> Result<(), HostError> {
        self.sockets[0].link().set(change.build()).execute().await.map_err(|cause| refused(doing, &cause))
    }
}

/// Whether a running container has the interfaces of its settings.
pub async fn has_interfaces(folder: &Folder, wanted: &BTreeMap<String, DirectNic>) -> bool {
    for attached in folder.interfaces().values() {
        if has_vanished(folder, attached).await {
            return false;
        }
    }
    let attached = folder.interfaces().into_iter().map(|(name, it)| (name, it.is_complete.then_some(it.nic)));
    attached.eq(wanted.iter().map(|(name, nic)| (name.clone(), Some(nic.clone()))))
}

/// Whether the kernel has deleted an interface, as it does when the parent of a macvlan is removed.
async fn has_vanished(folder: &Folder, attached: &AttachedNic) -> bool {
    let Some(Running { init, .. }) = folder.running() else { return false };
    // A container may pass a physical interface on to a namespace of its own.
    let Some(index) = attached.index.filter(|_| attached.lent.is_none()) else { return false };
    links_of(init.pid).await.is_ok_and(|links| links.iter().all(|link| link.index != index))
}

impl LinuxContainers {
    /// Removes the interfaces that are unwanted or incomplete, and all of them from a container that has ended.
    pub(in crate::containers) async fn detach_interfaces(
        &self,
        folder: &Folder,
        init: Option<Process>,
    ) -> Result<(), HostError> {
        let wanted = init.and(folder.settings()).unwrap_or_default().interfaces;
        for (name, attached) in folder.interfaces() {
            if attached.is_complete
                && wanted.get(&name) == Some(&attached.nic)
                && !has_vanished(folder, &attached).await
            {
                continue;
            }
            let doing = format!("remove the device `{name}` from the container `{}`", folder.name);
            let network = match init {
                Some(init) => Some(GuestNetwork::keep(folder, init, &doing).await?),
                None => GuestNetwork::kept(folder, &doing).await?,
            };
            self.detach_interface(&attached, network.as_ref(), &doing).await?;
            folder.set_interface(&name, None)?;
        }
        let at = folder.path(NETWORK);
        if init.is_none() && at.exists() {
            let _it_may_be_gone = unmount(&at, UnmountFlags::DETACH | UnmountFlags::NOFOLLOW);
            gone(std::fs::remove_file(&at)).doing("remove", &at)?;
        }
        Ok(())
    }

    /// Gives a starting or running container the interfaces that it lacks. One that fails does not keep the others away.
    pub(in crate::containers) async fn attach_interfaces(
        &self,
        folder: &Folder,
        init: Process,
    ) -> Result<(), HostError> {
        let (attached, mut outcome) = (folder.interfaces(), Ok(()));
        for (name, nic) in folder.settings().unwrap_or_default().interfaces {
            if !attached.contains_key(&name) {
                outcome = outcome.and(self.attach_interface(folder, &name, nic, init).await);
            }
        }
        if outcome.is_err() {
            self.detach_interfaces(folder, Some(init)).await?;
        }
        outcome
    }

    async fn attach_interface(
        &self,
        folder: &Folder,
        name: &str,
        nic: DirectNic,
        init: Process,
    ) -> Result<(), HostError> {
        let doing = &format!("add the device `{name}` to the container `{}`", folder.name);
        let (parent, network) = (self.parent(&nic, doing).await?, GuestNetwork::keep(folder, init, doing).await?);
        let mut record = AttachedNic { nic: nic.clone(), index: None, lent: None, is_complete: false };
        if let NicConnection::Routed { .. } = nic.connection {
            folder.set_interface(name, Some(&record))?;
            routed::attach(&*self.runner, &nic, &network.file, doing).await?;
            return folder.set_interface(name, Some(&AttachedNic { is_complete: true, ..record }));
        }
        let parent =
            parent.ok_or_else(|| HostError::permanent(doing, ReasonCode::ParentMissing, "it has no `parent`"))?;
        if network.find(|link| link.name == nic.name).await?.is_some() {
            let cause = format!("the container has an interface `{}` already", nic.name);
            return Err(
                HostError::permanent(doing, ReasonCode::InterfaceTaken, cause).hinting("give it another `name`")
            );
        }
        if let NicConnection::Macvlan(mode) = &nic.connection {
            if nic.mtu > Some(parent.mtu) {
                let cause = format!("`{}` has an MTU of {}", parent.name, parent.mtu);
                return Err(HostError::permanent(doing, ReasonCode::InvalidConfig, cause).hinting("lower `mtu`"));
            }
            folder.set_interface(name, Some(&record))?;
            let link = LinkMacVlan::new(&nic.name, parent.index, macvlan_mode(mode));
            self.kernel.add(doing, link.setns_by_fd(network.file.as_raw_fd()).build()).await?;
        } else {
            unused(&parent, None).map_err(|cause| {
                HostError::permanent(doing, ReasonCode::InterfaceInUse, cause)
                    .hinting("the member would lose it: use macvlan")
            })?;
            record.lent = Some(LentLink { name: parent.name, hwaddr: parent.hwaddr, mtu: parent.mtu, up: parent.up });
            folder.set_interface(name, Some(&record))?;
            let change = LinkUnspec::new_with_ifindex(parent.index).setns_by_fd(network.file.as_raw_fd());
            self.kernel.set(doing, change.name(nic.name.clone())).await?;
        }
        let gone =
            || HostError::transient(doing, ReasonCode::InterfaceGone, "the interface was removed in the meantime");
        let index = network.find(|link| link.name == nic.name).await?.ok_or_else(gone)?.index;
        record.index = Some(index);
        folder.set_interface(name, Some(&record))?;
        network.set(configured(index, nic.hwaddr, nic.mtu).up(), doing).await?;
        folder.set_interface(name, Some(&AttachedNic { is_complete: true, ..record }))
    }

    async fn detach_interface(
        &self,
        attached @ AttachedNic { nic, index, lent, .. }: &AttachedNic,
        network: Option<&GuestNetwork>,
        doing: &str,
    ) -> Result<(), HostError> {
        if let NicConnection::Routed { .. } = nic.connection {
            return routed::detach(&*self.runner, attached, network.map(|it| &it.file), doing).await;
        }
        let Some(network) = network else { return Ok(()) };
        // The container may have renamed it.
        let is_it = |link: &Link| index.map_or(link.name == nic.name, |index| link.index == index);
        let Some(link) = network.find(is_it).await? else { return Ok(()) };
        let Some(LentLink { name, hwaddr, mtu, up }) = lent else {
            return network.sockets[0]
                .link()
                .del_ifindex(link.index)
                .execute()
                .await
                .map_err(|cause| refused(doing, &cause));
        };
        network.set(LinkUnspec::new_with_ifindex(link.index).down(), doing).await?;
        network.set(configured(link.index, *hwaddr, Some(*mtu)), doing).await?;
        let machine = File::open("/proc/thread-self/ns/net").map_err(|cause| io_failure(doing, &cause))?;
        let back = LinkUnspec::new_with_ifindex(link.index).setns_by_fd(machine.as_raw_fd()).name(name.clone());
        network.set(if *up { back.up() } else { back }, doing).await
    }

    /// The interface of the machine that it uses. That of a VLAN is made when it is missing, and stays.
    async fn parent(&self, nic: &DirectNic, doing: &str) -> Result<Option<Link>, HostError> {
        let (Some(base), Some(name)) = (&nic.parent, routed::parent_name(nic)) else { return Ok(None) };
        routed::must_be_plain(&name, doing)?;
        let missing = || {
            HostError::permanent(doing, ReasonCode::ParentMissing, format!("the member has no interface `{base}`"))
                .hinting("plug it in, or change `parent`; a container may have it as a physical interface")
        };
        if let Some(id) = nic.vlan
            && self.kernel.find(&name).await?.is_none()
        {
            self.kernel.find(base).await?.ok_or_else(missing)?;
            let commands = format!("link set dev {base} up\nlink add link {base} name {name} up type vlan id {id}\n");
            self.runner.run(ToolCommand::new("ip", ["-batch", "-"]).reading(commands)).await?.checked(doing)?;
        }
        self.kernel.link(&name).await?.ok_or_else(missing).map(Some)
    }
}

fn configured(index: u32, hwaddr: Option<seedbed_host::Mac>, mtu: Option<u32>) -> LinkMessageBuilder<LinkUnspec> {
    let change = hwaddr.iter().fold(LinkUnspec::new_with_ifindex(index), |change, it| change.address(it.0.to_vec()));
    mtu.into_iter().fold(change, LinkMessageBuilder::mtu)
}

fn macvlan_mode(mode: &str) -> MacVlanMode {
    match mode {
        "vepa" => MacVlanMode::Vepa,
        "private" => MacVlanMode::Private,
        "passthru" => MacVlanMode::Passthrough,
        _ => MacVlanMode::Bridge,
    }
}

fn refused(doing: &str, cause: &rtnetlink::Error) -> HostError {
    HostError::transient(doing, ReasonCode::KernelRefused, cause)
}
