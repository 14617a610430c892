//! How the loop of this member has images pulled: through the same service as clients.

use std::sync::{Arc, Weak};

use super::BY;
use seedbed_api::ApiError;
use seedbed_host::{HostError, HostFuture, ImageCatalog, ImageDeclaration, StepContext};
use seedbed_model::Key;
use seedbed_service::Server;
use seedbed_service::images::catalog::{self, Catalog};
use seedbed_service::images::expiry::delete_expired;
use seedbed_service::images::pull::Pull;
use seedbed_service::images::remote::PULLING;
use seedbed_service::instances::base_image;

/// The images of the cluster that this member is in.
pub struct ClusterImages {
    /// The server has the host, and with it this catalog.
    server: Weak<Server>,
}

impl ClusterImages {
    /// The images that this server knows.
    pub fn new(server: Weak<Server>) -> Self {
        Self { server }
    }

    fn server(&self) -> Result<Arc<Server>, ApiError> {
        self.server.upgrade().ok_or_else(|| ApiError::unavailable("the daemon is shutting down"))
    }
}

/// Work on the image with this name, with errors as conditions tell them.
fn for_image<'a, T>(name: &'a str, work: impl Future<Output = Result<T, ApiError>> + Send + 'a) -> HostFuture<'a, T> {
    Box::pin(async move {
        let doing = format!("see to the image `{name}`");
        work.await.map_err(|error| match error.status {
            404 => HostError::lasting(doing, "ImageMissing", error.message),
            409 | 502..=504 => HostError::passing(doing, "PullFailed", error.message),
            _ => HostError::lasting(doing, "PullFailed", error.message),
        })
    })
}

impl ImageCatalog for ClusterImages {
    fn declared<'a>(&'a self, alias: &'a Key) -> HostFuture<'a, Option<ImageDeclaration>> {
        for_image(&alias.name, async move {
            let state = catalog::state(&self.server()?.replica.store(), &alias.project)?;
            Ok(Catalog::of(&state, &alias.project)?.declared(&alias.name).map(|(_, declaration)| declaration))
        })
    }

    fn pull<'a>(
        &'a self,
        alias: &'a Key,
        wanted: &'a ImageDeclaration,
        context: &'a StepContext,
    ) -> HostFuture<'a, ()> {
        for_image(&alias.name, async move {
            let (server, on_progress) = (self.server()?, |done, total| context.report(PULLING, done, Some(total)));
            Pull::new(&server, BY, &alias.project, &on_progress)?.declare(&alias.name, wanted).await.map(drop)
        })
    }

    fn release<'a>(&'a self, alias: &'a Key) -> HostFuture<'a, ()> {
        for_image(&alias.name, async move {
            let server = self.server()?;
            catalog::edit(&server, BY, &alias.project, |catalog| {
                catalog.release(&alias.name);
                Ok(())
            })
            .await?;
            delete_expired(&server, BY).await
        })
    }

    fn resolve<'a>(&'a self, instance: &'a Key, name: &'a str, context: &'a StepContext) -> HostFuture<'a, ()> {
        for_image(name, async move {
            let (server, on_progress) = (self.server()?, |done, total| context.report(PULLING, done, Some(total)));
            base_image::resolve(&server, BY, (instance, name), &on_progress).await
        })
    }
}
