//! What the cluster serves without a certificate: public images and open metrics.

use crate::error::store_failed;
use crate::replica::Replica;
use seedbed_api::ApiError;
use seedbed_kinds::anonymous::is_public;
use seedbed_kinds::image::Image;
use seedbed_kinds::source::SourceKind;
use seedbed_kinds::{Resource as _, host_access};
use seedbed_model::{Key, Object};
use seedbed_reconcile::migration;

/// The images that anyone may list and download.
pub fn images(replica: &Replica) -> Result<Vec<Object>, ApiError> {
    public(replica, Image::KIND)
}

/// Whether anyone may read the metrics port. A source needs a grant to open it.
pub fn has_open_metrics(replica: &Replica) -> Result<bool, ApiError> {
    let Some(server) = public(replica, Key::server().kind.as_str())?.pop() else { return Ok(false) };
    let Some(owner) = server.management.source.as_deref() else { return Ok(true) };
    let source = replica.store().get(&SourceKind::key(owner)).map_err(store_failed)?;
    Ok(host_access::withheld_in(&server, source.as_ref(), &|_| false).is_empty())
}

/// Nothing is public before the migration, which may close it.
fn public(replica: &Replica, kind: &str) -> Result<Vec<Object>, ApiError> {
    let store = replica.store();
    if !migration::is_done(&store).map_err(store_failed)? {
        return Ok(Vec::new());
    }
    let mut objects = store.list(kind).map_err(store_failed)?;
    objects.retain(is_public);
    Ok(objects)
}
