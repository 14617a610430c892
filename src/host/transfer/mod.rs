//! Volumes that leave a machine or come to it, as tar archives: to and from other members, backups and images.
//!
//! In an archive, files have the owners that they have inside of a container, whatever their numbers are on a machine.

mod backup_files;
mod stream;
mod types;

pub use backup_files::BackupFiles;
pub use stream::{receive_volume, send_volume};

pub use types::{ExportMode, RemoteVolume, Transfer, VolumeExport, VolumeImport, VolumePart, VolumePeers, bad_archive};
