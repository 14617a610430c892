//! Images from instances and their snapshots. The member of the instance packs one, and takes it in as if a client had sent it.

use std::path::PathBuf;

use tokio::io::AsyncReadExt as _;

use super::export::compressor;
use crate::images::add::{ImageRequest, add};
use crate::images::project_of;
use crate::images::update::check_profiles;
use crate::snapshots::moment;
use seedbed_api::{ApiError, PublishPost};
use seedbed_host::archive::Section;
use seedbed_host::transfer::{ExportMode, VolumeExport};
use seedbed_host::{DesiredVolume, ImageMetadata, ImagePart};
use seedbed_kinds::instance::InstanceSpec;
use seedbed_kinds::instance::service::files;
use seedbed_model::{ByteSize, Object, ProjectName, Spec};
use seedbed_service::machine::failed;
use seedbed_service::objects::records::typed;
use seedbed_service::objects::volume::volume_of;
use seedbed_service::operations::handle::{OperationHandle, Outcome};
use seedbed_service::server::ServerCore;

const CHUNK_BYTES: usize = 256 << 10;
/// The progress is shown each time that so much more is packed.
const SHOWN_BYTES: u64 = 16 << 20;

/// An image that is still to be made.
pub struct Publication {
    project: ProjectName,
    volume: DesiredVolume,
    export: VolumeExport,
    request: ImageRequest,
}

impl Publication {
    /// Checks a request for an image of an instance of this member, or of its snapshot.
    ///
    /// # Errors
    /// What is wrong with the request.
    pub async fn of(
        server: &ServerCore,
        instance: &Object,
        snapshot: Option<&str>,
        post: &PublishPost,
    ) -> Result<Self, ApiError> {
        let (spec, store, project): (InstanceSpec, _, _) =
            (typed(instance)?, server.replica.store(), &instance.key.project);
        let section = match snapshot.map(|name| spec.snapshots.get(name)) {
            None => Section::volume(""),
            Some(Some(found)) => Section::snapshot("", found.request.to_string()),
            Some(None) => return Err(ApiError::not_found("Instance snapshot not found")),
        };
        let left_out = secret_files(instance, snapshot);
        let image_metadata = ImageMetadata {
            architecture: if spec.architecture.is_empty() {
                std::env::consts::ARCH.to_owned()
            } else {
                spec.architecture
            },
            creation_date: server.replica.now().0 / 1000,
            expiry_date: moment(&post.put.expires_at)?.map_or(0, |at| at.0 / 1000),
            properties: post.put.properties.clone(),
            ..ImageMetadata::default()
        };
        let export = VolumeExport {
            texts: Vec::new(),
            sections: vec![section],
            image: Some(image_metadata),
            left_out,
            compressor: compressor(server, project, "images.compression_algorithm", &post.compression_algorithm)?,
            must_be_unused: snapshot.is_none(),
        };
        let request = ImageRequest {
            filename: post.filename.clone(),
            public: post.put.public,
            profiles: post.put.profiles.clone().unwrap_or_default(),
            aliases: post.aliases.iter().map(|alias| alias.name.clone()).collect(),
            ..ImageRequest::default()
        };
        check_profiles(&store, project, &request.profiles)?;
        Ok(Self {
            project: project_of(&store, project.clone())?,
            volume: volume_of(server, instance).await?,
            export,
            request,
        })
    }

    /// Makes the image. The operation tells its fingerprint and size.
    ///
    /// # Errors
    /// When the instance runs, and those of new images. Nothing is left then.
    pub async fn run(self, server: &ServerCore, by: &str, handle: &OperationHandle) -> Outcome {
        let mut archive =
            server.host.volumes.export(&self.volume, self.export, ExportMode::Live).await.map_err(failed)?;
        let mut upload = server.host.images.receive().await.map_err(failed)?;
        let (mut chunk, mut done) = (vec![0; CHUNK_BYTES], 0);
        while let count @ 1.. = archive.read(&mut chunk).await.map_err(|cause| ApiError::failed(cause.to_string()))? {
            upload.write(ImagePart::Metadata, &chunk[..count]).await.map_err(failed)?;
            done += count as u64;
            handle.show("create_image_from_container_pack_progress", progress(done));
        }
        add(server, by, &self.project, (upload, &self.request), handle).await
    }
}

/// The declared files with a `secret`, of the instance and of its snapshot. An apply writes them into a new instance again.
fn secret_files(instance: &Object, snapshot: Option<&str>) -> Vec<PathBuf> {
    let earlier = snapshot.and_then(|name| instance.spec.0.get("snapshots")?.get(name)?.get("instance")?.as_object());
    let specs = [Some(instance.spec.clone()), earlier.cloned().map(Spec)];
    let declared = specs.iter().flatten().flat_map(files::of);
    declared.filter(|(_, file)| file.secret.is_some()).map(|(path, _)| path.into()).collect()
}

fn progress(done_bytes: u64) -> String {
    match done_bytes - done_bytes % SHOWN_BYTES {
        0 => "packing".to_owned(),
        bytes => format!("packing: {}", ByteSize(bytes)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_progress_has_a_size_only_after_its_first_step() {
        assert_eq!(progress(SHOWN_BYTES - 1), "packing");
        assert_eq!(progress(2 * SHOWN_BYTES + 1), "packing: 32MiB");
    }
}
