//! The machines from which a member can get images and volumes at the moment.

use std::sync::Mutex;

use seedbed_fake::FakeHost;
use seedbed_host::transfer::{RemoteVolume, VolumePeers, send_volume};
use seedbed_host::{
    ByteStream, DesiredVolume, Fingerprint, HostFuture, ImageFiles, ImagePart, ImageSource, NoSource, VolumeId,
    VolumeKind,
};
use seedbed_model::{Key, Revision};

/// The other members that answer.
#[derive(Default)]
pub struct Neighbours(Mutex<Vec<Neighbour>>);

/// One of them.
#[derive(Clone)]
pub struct Neighbour {
    pub fake: FakeHost,
    /// Whether the instance is placed on it, as far as the member knows.
    pub is_holder: bool,
}

/// The root of an instance.
pub fn root_of(instance: &Key, uid: Revision) -> DesiredVolume {
    let id = VolumeId { pool: "data".to_owned(), kind: VolumeKind::Container, name: instance.name.clone() };
    DesiredVolume { id, uid, size: None }
}

impl Neighbours {
    pub fn set(&self, all: Vec<Neighbour>) {
        *self.0.lock().expect("nothing panics with it") = all;
    }

    fn all(&self) -> Vec<Neighbour> {
        self.0.lock().expect("nothing panics with it").clone()
    }
}

impl VolumePeers for Neighbours {
    fn open<'a>(&'a self, volume: &'a RemoteVolume) -> HostFuture<'a, ByteStream> {
        Box::pin(async move {
            for Neighbour { fake, is_holder } in self.all() {
                let root = root_of(&volume.of, volume.uid);
                if is_holder && let Ok(stream) = send_volume(&fake.member(), &root, volume.part, false).await {
                    return Ok(stream);
                }
            }
            NoSource.open(volume).await
        })
    }
}

impl ImageSource for Neighbours {
    fn find<'a>(&'a self, image: &'a Fingerprint) -> HostFuture<'a, Option<ImageFiles>> {
        Box::pin(async move {
            for neighbour in self.all() {
                if let Some(files) = ImageSource::find(&*neighbour.fake.images, image).await? {
                    return Ok(Some(files));
                }
            }
            Ok(None)
        })
    }

    fn read<'a>(&'a self, image: &'a Fingerprint, part: ImagePart, from: u64) -> HostFuture<'a, ByteStream> {
        Box::pin(async move {
            for neighbour in self.all() {
                if let Ok(stream) = neighbour.fake.images.read(image, part, from).await {
                    return Ok(stream);
                }
            }
            NoSource.read(image, part, from).await
        })
    }
}
