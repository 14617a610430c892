//! Keeps the files of images that a recovery has forgotten: a published image exists nowhere else. They carry no revision,
//! so each member lists its own once after each recovery. One that is imported again is an image like any other.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use seedbed_api::ApiError;
use seedbed_host::Fingerprint;
use seedbed_kinds::Resource as _;
use seedbed_kinds::image::Image;
use seedbed_kinds::records::RECOVERY;
use seedbed_model::{Key, Revision};
use seedbed_service::commit::commit_once;
use seedbed_service::error::store_failed;
use seedbed_service::machine::failed;
use seedbed_service::objects::lost_revisions::LostRevisions;
use seedbed_service::objects::records;
use seedbed_service::server::ServerCore;

#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
struct KeptImages {
    recovery: Revision,
    images: BTreeSet<Fingerprint>,
}

/// The images whose files this member keeps although no project has them.
///
/// # Errors
/// When they cannot be listed, or the list cannot be stored. Nothing may be removed then.
pub async fn kept_images(server: &ServerCore) -> Result<BTreeSet<Fingerprint>, ApiError> {
    let node = server.replica.node();
    let lost = LostRevisions::read(&node.store).map_err(store_failed)?;
    let Some(recovery) = lost.last_recovery() else { return Ok(BTreeSet::new()) };
    let key = Key::new(RECOVERY, &format!("kept-images-{}", node.id));
    let record = node.store.get(&key).map_err(store_failed)?;
    let stored = record.as_ref().map(records::typed::<KeptImages>).transpose()?.unwrap_or_default();
    let mut kept = stored.clone();
    if kept.recovery != recovery {
        let held = server.host.images.list().await.map_err(failed)?;
        kept = KeptImages { recovery, images: held.into_iter().map(|files| files.fingerprint).collect() };
    }
    let known = node.store.keys(Image::KIND, None).map_err(store_failed)?;
    kept.images.retain(|image| known.iter().all(|key| key.name != image.as_str()));
    if kept != stored {
        let change = records::record(key, records::spec_of(&kept)?);
        commit_once(server, "daemon", (Vec::new(), vec![change])).await?;
    }
    Ok(kept.images)
}
