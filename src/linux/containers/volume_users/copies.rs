//! The volumes whose files are being copied one by one. Only this daemon gives a container a volume, or writes files for it,
//! so those operations check here. Neither a start nor a new disk is held up: the copy fails instead.

use std::path::{Path, PathBuf};
use std::sync::{Arc, LazyLock, Weak};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::sleep;

use crate::containers::record::Folder;
use seedbed_host::{DesiredContainer, Device, Disk, DiskSource, NameMarks, VolumeId};

const POLL_INTERVAL: Duration = Duration::from_millis(20);

static COPIES: Mutex<Vec<Weak<VolumeCopy>>> = Mutex::new(Vec::new());
/// The volumes that a container is getting, and that its records may not show yet.
static ARRIVALS: LazyLock<NameMarks> = LazyLock::new(NameMarks::default);

/// A copy, which is under way until this is dropped.
pub struct VolumeCopy {
    /// The home of the containers.
    home: PathBuf,
    /// The volume that is read.
    pub volume: VolumeId,
    new_writer: Mutex<Option<String>>,
}

impl VolumeCopy {
    /// Begins once the records of the containers in `home` show all writers.
    pub async fn begin(home: &Path, volume: &VolumeId) -> Arc<Self> {
        loop {
            let copy = Arc::new(Self { home: home.to_owned(), volume: volume.clone(), new_writer: Mutex::new(None) });
            COPIES.lock().push(Arc::downgrade(&copy));
            if !ARRIVALS.has(&key_of(home, volume)) {
                return copy;
            }
            drop(copy);
            sleep(POLL_INTERVAL).await;
        }
    }

    /// A container that has got the volume for writing since the beginning.
    pub fn new_writer(&self) -> Option<String> {
        self.new_writer.lock().clone()
    }
}

/// Announces that a container gets a volume for writing. Keep the token until its records show that.
pub fn announce_writer(folder: &Folder, volume: &VolumeId) -> Arc<()> {
    let token = ARRIVALS.mark(&key_of(&folder.home, volume));
    for copy in copies_beside(folder) {
        if copy.volume == *volume {
            *copy.new_writer.lock() = Some(folder.name.clone());
        }
    }
    token
}

/// Waits until no volume that a container can write to is being copied.
pub async fn until_copied(folder: &Folder) {
    while is_copied(folder) {
        sleep(POLL_INTERVAL).await;
    }
}

fn is_copied(folder: &Folder) -> bool {
    copies_beside(folder).iter().any(|copy| match folder.running() {
        Some(_) => folder.started().is_some_and(|it| writable_volumes(&it).contains(&&copy.volume)),
        None => folder.desired().is_some_and(|it| it.root == copy.volume),
    })
}

/// The root of a container, and the volumes of its writable disks.
pub fn writable_volumes(container: &DesiredContainer) -> Vec<&VolumeId> {
    let mut all = vec![&container.root];
    for device in container.devices.values() {
        all.extend(writable_volume(device));
    }
    all
}

/// The volume of a writable disk.
pub fn writable_volume(device: &Device) -> Option<&VolumeId> {
    match device {
        Device::Disk(Disk { source: DiskSource::Volume(id), read_only: false, .. }) => Some(id),
        _ => None,
    }
}

/// The copies on the member of a container.
fn copies_beside(folder: &Folder) -> Vec<Arc<VolumeCopy>> {
    let mut found = Vec::new();
    COPIES.lock().retain(|copy| {
        found.extend(copy.upgrade().filter(|copy| copy.home == folder.home));
        copy.strong_count() > 0
    });
    found
}

fn key_of(home: &Path, volume: &VolumeId) -> String {
    format!("{} {volume}", home.display())
}
