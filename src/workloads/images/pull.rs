//! Images of other servers become images of a project.
//!
//! An image first arrives as a cached one, which expires by itself. A second entry says what it is there for, and takes that
//! from the image that it replaces. So whatever a crash interrupts leaves the earlier image as it was.

use std::collections::BTreeMap;
use std::time::Duration;

use super::catalog::{self, Catalog};
use super::lxd_server::{LxdAddress, LxdServer};
use super::remote::{OnProgress, Remote};
use super::settings::{HOUR_MS, ImageSettings};
use super::{add, project_of, update};
use seedbed_api::{ApiError, ImagesPost, InstanceSource};
use seedbed_host::{ExpectedImage, Fingerprint, ImageDeclaration, ImageUpload, RemoteImage};
use seedbed_kinds::Resource as _;
use seedbed_kinds::image::{Image, ImageSpec};
use seedbed_model::{Key, Object, Phase, ProjectName, suggest};
use seedbed_service::commit;
use seedbed_service::error::store_failed;
use seedbed_service::machine::failed;
use seedbed_service::objects::records::typed;
use seedbed_service::server::ServerCore;

/// How long an image may take to go that is pulled again right after its deletion.
const REMOVAL_WAIT_MAX: Duration = Duration::from_secs(10);

/// Pulls images for one project. Each method returns a fingerprint.
pub struct Pull<'a> {
    server: &'a ServerCore,
    by: &'a str,
    /// The project that has the images, which may be another one than that of the settings.
    project: ProjectName,
    settings: ImageSettings,
    progress: OnProgress<'a>,
    /// See [`secret_in`].
    secret: &'a str,
}

/// The image of another server that a request names.
///
/// # Errors
/// When it names none, or one of a server with an unknown protocol.
pub fn remote_of(source: &InstanceSource) -> Result<RemoteImage, ApiError> {
    let server = match source.protocol.as_str() {
        "simplestreams" => source.server.clone(),
        "" | "lxd" | "incus" => LxdAddress::of(&source.server, &source.project),
        other => {
            return Err(ApiError::new(501, format!("images are pulled by simplestreams or lxd, not by {other:?}")));
        }
    };
    if !matches!(source.image_type.as_str(), "" | "container") {
        return Err(ApiError::new(501, "this is an image of a virtual machine, and this version runs containers only"));
    }
    // LXD's client writes aliases into both fields.
    let name = if source.fingerprint.is_empty() { &source.alias } else { &source.fingerprint };
    let remote = RemoteImage::new(&server, name).map_err(|cause| ApiError::bad_request(cause.to_string()))?;
    Ok(RemoteImage { certificate: source.certificate.clone(), ..remote })
}

/// The secret with which the source of a request gets a private image of an LXD server; empty without one. It is not stored.
pub fn secret_in(body: &[u8]) -> String {
    let fields: serde_json::Value = serde_json::from_slice(body).unwrap_or_default();
    fields["source"]["secret"].as_str().unwrap_or_default().to_owned()
}

impl<'a> Pull<'a> {
    /// Pulls in the name of `by`, for the project that a request names.
    ///
    /// # Errors
    /// 404 without the project.
    pub fn new(
        server: &'a ServerCore,
        by: &'a str,
        named: &ProjectName,
        progress: OnProgress<'a>,
    ) -> Result<Self, ApiError> {
        let project = project_of(&server.replica.store(), named.clone())?;
        Ok(Self { server, by, project, settings: ImageSettings::of(&server.replica, named)?, progress, secret: "" })
    }

    /// The same with the secret of a private image.
    #[must_use]
    pub fn with_secret(self, secret: &'a str) -> Self {
        Self { secret, ..self }
    }

    /// The image for a new instance. The server is not asked for one that follows it anyway, and need not answer for one
    /// that was pulled before.
    ///
    /// # Errors
    /// Why the image cannot be had.
    pub async fn cached(&self, remote: &RemoteImage) -> Result<String, ApiError> {
        self.settings.require_allowed(remote)?;
        let remote = self.settings.completed(remote);
        // Of many launches at once, only the first asks the server.
        let _turn = self.server.host.image_locks.hold(&format!("cache {} {remote}", self.project)).await;
        self.server.replica.store().read_index().await.map_err(store_failed)?;
        let image = match self.catalog()?.pulled_from(&remote) {
            Some((image, spec)) if spec.auto_update && self.settings.update_interval_ms().is_some() => image,
            Some((image, _)) => self.newest(&remote).await.unwrap_or_else(|error| {
                tracing::warn!(error = %error.message, "the image that was pulled before is used");
                image
            }),
            None => self.newest(&remote).await?,
        };
        let now = self.server.replica.now();
        self.edit(|catalog| {
            let spec = catalog.image(&image)?;
            // A secret is good only once.
            spec.cache(&remote, self.settings.updates_cached() && self.secret.is_empty());
            // Expiry counts days: not every launch needs an entry.
            if now.0 - spec.last_used_at.0 > HOUR_MS {
                spec.last_used_at = now;
            }
            Ok(())
        })
        .await?;
        Ok(image)
    }

    /// An image that stays until somebody deletes it.
    ///
    /// # Errors
    /// Why the image cannot be had; 409 when another one has one of the aliases.
    pub async fn copy(&self, remote: &RemoteImage, post: &ImagesPost) -> Result<String, ApiError> {
        let (remote, put) = (self.settings.completed(remote), &post.put);
        let expires_at = update::time_of(&put.expires_at)?;
        let image = self.newest(&remote).await?;
        self.edit(|catalog| {
            for alias in &post.aliases {
                if catalog.alias(&alias.name).is_some_and(|(other, _)| other != image) {
                    return Err(ApiError::conflict(format!("Alias already exists: {}", alias.name)));
                }
                catalog.image(&image)?.aliases.insert(alias.name.clone(), alias.description.clone());
            }
            let spec = catalog.image(&image)?;
            spec.keep(&remote, put.auto_update);
            spec.public |= put.public;
            spec.expires_at = expires_at.unwrap_or(spec.expires_at);
            spec.properties.extend(put.properties.clone());
            if let Some(profiles) = &put.profiles {
                spec.profiles.clone_from(profiles);
            }
            Ok(())
        })
        .await?;
        Ok(image)
    }

    /// The image of an alias that a manifest declares. It stays the same one while its source does.
    ///
    /// # Errors
    /// Why the image cannot be had.
    pub async fn declare(&self, alias: &str, wanted: &ImageDeclaration) -> Result<String, ApiError> {
        let image = match self.catalog()?.declared(alias) {
            Some((image, before)) if before.remote == wanted.remote => image,
            Some(_) | None => self.newest(&wanted.remote).await?,
        };
        self.edit(|catalog| catalog.declare(alias, wanted, &image)).await?;
        Ok(image)
    }

    /// Replaces an image by the newest one of its server; with `is_automatic` only as far as it has `auto_update`.
    ///
    /// # Errors
    /// Why the newest one cannot be had.
    pub async fn refresh(&self, old: &Object, is_automatic: bool) -> Result<String, ApiError> {
        let (spec, old): (ImageSpec, _) = (typed(old)?, &old.key.name);
        let mut images = Vec::new();
        if let Some(remote) = spec.source.as_ref().filter(|_| spec.auto_update || !is_automatic) {
            let new = self.newest(remote).await?;
            self.edit(|catalog| catalog.replace(old, &new)).await?;
            images.push(new);
        }
        for (alias, wanted) in &spec.declared {
            if wanted.auto_update || !is_automatic {
                let new = self.newest(&wanted.remote).await?;
                // The manifest may have changed during the download.
                self.edit(|catalog| match catalog.declared(alias) {
                    Some((_, now)) if now == *wanted => catalog.declare(alias, wanted, &new),
                    Some(_) | None => Ok(()),
                })
                .await?;
                images.push(new);
            }
        }
        Ok(images.into_iter().find(|new| new != old).unwrap_or_else(|| old.clone()))
    }

    /// The image that the server has under this name now. The project has it afterwards.
    async fn newest(&self, image: &RemoteImage) -> Result<String, ApiError> {
        self.settings.require_allowed(image)?;
        // One at a time bounds the memory and the disk that a project takes. It is not the lock of the files: a slow server
        // must not hold up other projects by naming their images.
        let _turn = self.server.host.image_locks.hold(&format!("pull {}", self.project)).await;
        let remote = Remote::new(image, &self.settings);
        let host = &self.server.host;
        if let Some(address) = LxdAddress::read(&image.server) {
            let server = LxdServer { remote: &remote, address, secret: self.secret };
            let (fingerprint, found) = server.find(&image.alias).await?;
            if self.lacks(&fingerprint).await? {
                let upload = server.download(host, &found, self.progress).await?;
                let expected = ExpectedImage { fingerprint: Some(fingerprint), ..ExpectedImage::default() };
                self.add(upload, &expected, found.filename, found.put.properties).await?;
            }
            return Ok(found.fingerprint);
        }
        let listed = remote.find().await?;
        if self.lacks(&listed.files.fingerprint).await? {
            let mut upload = host.images.receive().await.map_err(failed)?;
            remote.download(&listed, upload.as_mut(), self.progress).await?;
            let filename = listed.paths.first().and_then(|path| path.rsplit('/').next()).unwrap_or_default();
            self.add(upload, &listed.files.expected(), filename.to_owned(), listed.properties.clone()).await?;
        }
        Ok(listed.files.fingerprint.to_string())
    }

    /// Files that only other projects have are downloaded again: to know a fingerprint is not to have the image.
    async fn lacks(&self, image: &Fingerprint) -> Result<bool, ApiError> {
        Ok(self.stored(&self.key(image)).await?.is_none_or(|image| image.is_lost()))
    }

    fn key(&self, image: &Fingerprint) -> Key {
        Key::in_project(Image::KIND, &self.project, image.as_str())
    }

    async fn add(
        &self,
        upload: Box<dyn ImageUpload>,
        expected: &ExpectedImage,
        filename: String,
        properties: BTreeMap<String, String>,
    ) -> Result<(), ApiError> {
        let (host, image) = (&self.server.host, &upload.fingerprint());
        let (key, _turn) = (&self.key(image), host.image_locks.hold(image.as_str()).await);
        let kept = upload.finish(expected).await.map_err(failed)?;
        let image_metadata = host.images.metadata(image).await.map_err(failed)?;
        let (request, now) =
            (add::ImageRequest { filename, properties, ..Default::default() }, self.server.replica.now());
        let spec = ImageSpec { cached: true, last_used_at: now, ..add::spec_of(kept, image_metadata, &request, now) };
        match add::commit_spec(self.server, self.by, key, &spec).await {
            // Another member was faster.
            Err(error) if error.status == 409 && self.stored(key).await?.is_some() => Ok(()),
            Err(error) if error.status != 503 => {
                add::remove_refused(self.server, image).await;
                Err(error)
            }
            added => added,
        }
    }

    /// The image as the project has it, once a removal of it has ended.
    async fn stored(&self, key: &Key) -> Result<Option<Object>, ApiError> {
        let store = self.server.replica.store();
        store.read_index().await.map_err(store_failed)?;
        let is_settled = |image: Option<&Object>| image.is_none_or(|it| it.phase != Phase::Deleting).then_some(Ok(()));
        commit::wait(&store, std::slice::from_ref(key), REMOVAL_WAIT_MAX, is_settled).await.map_err(|_| {
            ApiError::conflict(format!(
                "The image is being removed: try again after that, or: {}",
                suggest!("undelete {}", key)
            ))
        })?;
        store.get(key).map_err(store_failed)
    }

    fn catalog(&self) -> Result<Catalog, ApiError> {
        Catalog::of(&catalog::state(&self.server.replica.store(), &self.project)?, &self.project)
    }

    async fn edit(&self, edit: impl FnMut(&mut Catalog) -> Result<(), ApiError> + Send) -> Result<(), ApiError> {
        catalog::edit(self.server, self.by, &self.project, edit).await
    }
}
