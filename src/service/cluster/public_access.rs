//! What the cluster serves without a certificate: public images and open metrics.

use crate::error::store_failed;
use crate::replica::Replica;
use seedbed_api::ApiError;
use seedbed_kinds::image::Image;
use seedbed_kinds::records::maintenance::PublicAccessReview;
use seedbed_kinds::source::SourceKind;
use seedbed_kinds::{Resource as _, host_access};
use seedbed_model::{ClusterState, Key, Object};

/// The state for a [`PublicAccessReview`].
pub fn read(replica: &Replica) -> Result<ClusterState, ApiError> {
    replica.store().part(&|_| PublicAccessReview::read_set()).map_err(store_failed)
}

/// The images that anyone may list and download.
pub fn images(replica: &Replica) -> Result<Vec<Object>, ApiError> {
    let state = read(replica)?;
    let review = PublicAccessReview::of(&state);
    Ok(state.of_kind(Image::KIND).filter(|image| review.serves(image)).cloned().collect())
}

/// Whether anyone may read the metrics port.
pub fn has_open_metrics(replica: &Replica) -> Result<bool, ApiError> {
    let mut reads = PublicAccessReview::read_set();
    reads.kinds.remove(Image::KIND);
    let state = replica.store().part(&|_| reads.clone()).map_err(store_failed)?;
    match state.get(&Key::server()).filter(|server| PublicAccessReview::of(&state).serves(server)) {
        Some(server) => Ok(ungranted_source(replica, server)?.is_none()),
        None => Ok(false),
    }
}

/// The source that has opened the metrics in the server configuration, if it lacks the grant.
pub fn ungranted_source<'a>(replica: &Replica, server: &'a Object) -> Result<Option<&'a str>, ApiError> {
    let Some(name) = server.management.source.as_deref() else { return Ok(None) };
    let source = replica.store().get(&SourceKind::key(name)).map_err(store_failed)?;
    Ok((!host_access::withheld_in(server, source.as_ref(), &|_| false).is_empty()).then_some(name))
}
