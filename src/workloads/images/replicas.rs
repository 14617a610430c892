//! Keeps each image on `cluster.images_minimal_replica` members, when members leave or join and when the key is raised.

use std::collections::BTreeSet;

use super::{add, catalog};
use seedbed_api::ApiError;
use seedbed_host::MemberServices;
use seedbed_kinds::Resource as _;
use seedbed_kinds::image::Image;
use seedbed_kinds::remote_image::DeclaredImage;
use seedbed_model::{CollectMap as _, Config, Expect, Key, MemberName, Object, Phase, ProjectName};
use seedbed_plan as plan;
use seedbed_service::commit::{Changes, commit_changes};
use seedbed_service::error::store_failed;
use seedbed_service::objects::records;
use seedbed_service::server::ServerCore;

/// Copies images to further members where too few have them, and takes over the declared images of removed members.
///
/// # Errors
/// Those of the store.
pub async fn restore(server: &ServerCore, by: &str) -> Result<(), ApiError> {
    let mut found_again = BTreeSet::new();
    for image in server.replica.store().list(Image::KIND).map_err(store_failed)? {
        if image.is_lost() && is_anywhere(&server.services(), &image.key).await {
            found_again.insert(image.key);
        }
    }
    commit_changes(server, by, || decide(server, &found_again)).await.map(drop)
}

/// Whether any member has a cached copy: it has fetched them for an instance.
async fn is_anywhere(MemberServices { host, cluster }: &MemberServices, image: &Key) -> bool {
    let Ok(image) = image.name.parse() else { return false };
    matches!(host.images.observe(&image).await, Ok(Some(_)))
        || matches!(cluster.image_source.find(&image).await, Ok(Some(_)))
}

fn decide(server: &ServerCore, found_again: &BTreeSet<Key>) -> Result<Changes, ApiError> {
    let (node, liveness, policy) = (server.replica.node(), server.replica.liveness(), add::copies(server)?);
    let state = catalog::state(&node.store, &ProjectName::default())?;
    let mut placed: Vec<(Object, BTreeSet<MemberName>)> = Vec::new();
    for image in state.of_kind(Image::KIND) {
        let members = match image.is_lost() {
            true if found_again.contains(&image.key) => plan::copies(&image.key, policy, &node.name, &state, &liveness),
            true => continue,
            false => plan::further_copies(image, policy, &node.name, &state, &liveness),
        };
        if image.placement_policy != policy || !members.iter().eq(image.placements.keys()) {
            placed.push((Object { placement_policy: policy, ..image.clone() }, members));
        }
    }
    let declared = node.store.list(DeclaredImage::KIND).map_err(store_failed)?;
    placed.extend(declared.into_iter().filter(Object::is_lost).map(|lost| (lost, [node.name.clone()].into())));
    let membership = Expect::at(Key::membership(), state.get(&Key::membership()).map(Object::version));
    let (mut expect, mut changes) = (vec![membership], Vec::new());
    for (object, members) in placed.into_iter().filter(|(object, _)| object.phase != Phase::Deleting) {
        let placements = members.into_iter().map(|member| (member, Config::default())).collect_map();
        expect.push(records::unchanged(&object));
        changes.push(records::revised(&object, object.spec.clone(), placements));
    }
    Ok((expect, changes))
}
