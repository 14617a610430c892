//! The sockets of the guest API. Each container has its own, so a connection can only come from that container.
//!
//! The directory of the socket is mounted in the container, not the socket itself: a restarted daemon replaces the socket.

use std::collections::BTreeMap;
use std::fs::{self, File, Permissions};
use std::io;
use std::os::fd::AsRawFd;
use std::os::unix::fs::{MetadataExt, PermissionsExt, chown};
use std::path::PathBuf;
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::net::UnixListener;
use tokio::sync::{mpsc, watch};

use super::devices::MountSource;
use super::record::Folder;
use crate::Doing;
use crate::files::gone;
use crate::process::Process;
use crate::process_ids::ContainerIds;
use seedbed_host::{GuestData, GuestSocket, HostError, IdRange};

/// The directory of the socket, in the container's folder.
const DIRECTORY: &str = "guest";
const SOCKET: &str = "sock";

/// Where the guests of LXD and of Incus expect that directory.
const MOUNT_POINTS: [&str; 2] = ["dev/lxd", "dev/incus"];

/// The open sockets of all containers.
pub struct GuestSockets {
    open: Mutex<BTreeMap<String, watch::Sender<Arc<GuestData>>>>,
    opened: mpsc::UnboundedSender<GuestSocket>,
    unserved: Mutex<Option<mpsc::UnboundedReceiver<GuestSocket>>>,
}

impl Default for GuestSockets {
    fn default() -> Self {
        let (opened, unserved) = mpsc::unbounded_channel();
        Self { open: Mutex::default(), opened, unserved: Mutex::new(Some(unserved)) }
    }
}

impl GuestSockets {
    /// Opens the sockets of running containers again, and returns these and all later ones. Only the first call does.
    pub fn take(&self, folders: Vec<Folder>) -> Option<mpsc::UnboundedReceiver<GuestSocket>> {
        let sockets = self.unserved.lock().take()?;
        for folder in folders.iter().filter(|folder| folder.running().is_some()) {
            if let Err(error) = self.update(folder) {
                tracing::warn!(%error, container = folder.name, "the guest API is not available");
            }
        }
        Some(sockets)
    }

    /// Opens the socket of a starting container, and mounts its directory there.
    pub async fn attach(&self, folder: &Folder, ids: IdRange, init: Process, doing: &str) -> Result<(), HostError> {
        self.update(folder)?;
        let path = make_directory(folder)?;
        let found = fs::metadata(&path).doing("read", &path)?;
        let source = MountSource { path, identity: (found.dev(), found.ino()), ..MountSource::default() };
        for at in MOUNT_POINTS {
            source.clone().mount((at.into(), ids == IdRange::MACHINE), ids, init, doing).await?;
        }
        Ok(())
    }

    /// Opens, updates or removes the socket of a started container, as its recorded settings require.
    pub fn update(&self, folder: &Folder) -> Result<(), HostError> {
        let mut open = self.open.lock();
        let socket = folder.path(DIRECTORY).join(SOCKET);
        let Some((data, started)) = folder.settings().and_then(|settings| settings.guest).zip(folder.started()) else {
            open.remove(&folder.name);
            return gone(fs::remove_file(&socket)).doing("remove", &socket);
        };
        if let Some(sender) = open.get(&folder.name) {
            sender.send_replace(Arc::new(data));
            return Ok(());
        }
        make_directory(folder)?;
        let listener = listen(folder, started.ids).doing("listen on", &socket)?;
        let (sender, data) = watch::channel(Arc::new(data));
        open.insert(folder.name.clone(), sender);
        let _the_daemon_is_stopping = self.opened.send(GuestSocket { listener, data });
        Ok(())
    }

    /// Closes the socket of a container that has ended.
    pub fn close(&self, folder: &Folder) {
        self.open.lock().remove(&folder.name);
    }
}

/// It belongs to the machine's root, so the container cannot write to it. A privileged one gets it read-only.
fn make_directory(folder: &Folder) -> Result<PathBuf, HostError> {
    let path = folder.path(DIRECTORY);
    let made = fs::create_dir_all(&path).and_then(|()| fs::set_permissions(&path, Permissions::from_mode(0o755)));
    made.doing("make directory", &path).map(|()| path)
}

/// Replaces the socket by one that only the container's root may use.
fn listen(folder: &Folder, ids: IdRange) -> io::Result<UnixListener> {
    // The path of a socket has at most 107 bytes, which a long container name exceeds.
    let directory = File::open(folder.path(""))?;
    let new = PathBuf::from(format!("/proc/self/fd/{}/{SOCKET}.new", directory.as_raw_fd()));
    gone(fs::remove_file(&new))?;
    let listener = UnixListener::bind(&new)?;
    fs::set_permissions(&new, Permissions::from_mode(0o600))?;
    let ids = ContainerIds::of(&folder.started_options().raw_idmap, ids);
    chown(&new, ids.uid_outside(0), ids.gid_outside(0))?;
    fs::rename(&new, folder.path(DIRECTORY).join(SOCKET))?;
    Ok(listener)
}
