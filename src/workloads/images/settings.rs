//! The configuration keys about images of other servers: those of a project, and where it has none, those of the cluster.

use seedbed_api::ApiError;
use seedbed_client::Downloader;
use seedbed_host::{RemoteImage, kernel_architecture};
use seedbed_kinds::Resource as _;
use seedbed_kinds::project::Project;
use seedbed_kinds::tables::value::read_size;
use seedbed_model::{Config, ProjectName, read_bool};
use seedbed_service::cluster::configuration::configuration;
use seedbed_service::error::store_failed;
use seedbed_service::replica::Replica;

/// An hour in milliseconds.
pub const HOUR_MS: i64 = 3_600_000;

/// The keys that hold for one project.
pub struct ImageSettings(Config);

impl ImageSettings {
    /// Those of a project, as they are now.
    ///
    /// # Errors
    /// When the store cannot be read.
    pub fn of(replica: &Replica, project: &ProjectName) -> Result<Self, ApiError> {
        let own = replica.store().get(&Project::key(project.as_str())).map_err(store_failed)?;
        let own = own.map(|project| project.spec.config()).unwrap_or_default();
        Ok(Self(configuration(replica, &replica.node().name)?.overlaid(&own)))
    }

    /// The time between two looks for a newer image; `None` for never.
    pub fn update_interval_ms(&self) -> Option<i64> {
        self.positive("images.auto_update_interval", 6).map(|hours| hours.saturating_mul(HOUR_MS))
    }

    /// How long a cached image stays unused; `None` for ever.
    pub fn cache_expiry_ms(&self) -> Option<i64> {
        self.positive("images.remote_cache_expiry", 10).map(|days| days.saturating_mul(24 * HOUR_MS))
    }

    /// How many bytes the project may have on disks; `None` for any number.
    pub fn disk_bytes_max(&self) -> Option<u64> {
        self.0.value("limits.disk").and_then(read_size)
    }

    /// Whether cached images follow their servers.
    pub fn updates_cached(&self) -> bool {
        self.0.value("images.auto_update_cached").and_then(read_bool).unwrap_or(true)
    }

    /// The same image with a processor, if it names none.
    pub fn completed(&self, remote: &RemoteImage) -> RemoteImage {
        let usual = self.0.value("images.default_architecture").unwrap_or(std::env::consts::ARCH);
        let architecture = if remote.architecture.is_empty() { usual } else { &remote.architecture };
        RemoteImage { architecture: kernel_architecture(architecture).to_owned(), ..remote.clone() }
    }

    /// How the server of an image is reached.
    pub fn downloader(&self, remote: &RemoteImage) -> Downloader {
        let text = |key: &str| self.0.value(key).unwrap_or_default().to_owned();
        let (proxy, proxy_ignored) = (text("core.proxy_https"), text("core.proxy_ignore_hosts"));
        Downloader { certificate: remote.certificate.clone(), proxy, proxy_ignored }
    }

    /// Refuses a server that a restricted project does not list.
    ///
    /// # Errors
    /// 403 with the key.
    pub fn require_allowed(&self, remote: &RemoteImage) -> Result<(), ApiError> {
        let is_restricted = self.0.value("restricted").and_then(read_bool) == Some(true);
        let (listed, host) = (self.0.value("restricted.images.servers").filter(|_| is_restricted), remote.authority());
        if listed.is_none_or(|listed| listed.split(',').any(|server| server.trim() == host)) {
            return Ok(());
        }
        Err(ApiError::new(403, format!("the project takes no images from {host}: see restricted.images.servers")))
    }

    fn positive(&self, key: &str, usual: i64) -> Option<i64> {
        Some(self.0.value(key).and_then(|text| text.parse().ok()).unwrap_or(usual)).filter(|number| *number > 0)
    }
}
