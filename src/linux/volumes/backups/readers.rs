//! The volumes whose staging slots a backup reads. An upload takes hours, so it does not hold the locks of its volumes.

use std::collections::BTreeMap;

use parking_lot::Mutex;
use tokio::sync::watch;

use seedbed_host::VolumeId;

/// The readers, by volume. Whoever calls a method holds the lock of that volume.
#[derive(Default)]
pub struct BackupReaders(Mutex<BTreeMap<VolumeId, watch::Sender<bool>>>);

impl BackupReaders {
    /// Registers a reader, until it drops the receiver. That becomes true when the reader is to give the slot up.
    pub fn register(&self, volume: &VolumeId) -> watch::Receiver<bool> {
        let (sender, receiver) = watch::channel(false);
        let mut all = self.0.lock();
        all.retain(|_, sender| !sender.is_closed());
        all.insert(volume.clone(), sender);
        receiver
    }

    /// Whether a backup reads the staging slot of a volume.
    pub fn has(&self, volume: &VolumeId) -> bool {
        self.0.lock().get(volume).is_some_and(|sender| !sender.is_closed())
    }

    /// Ends the backup that reads the staging slot of a volume, and waits until it has emptied the slot.
    pub async fn interrupt(&self, volume: &VolumeId) {
        let Some(sender) = self.0.lock().get(volume).cloned() else { return };
        sender.send_replace(true);
        sender.closed().await;
    }
}
