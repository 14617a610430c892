//! New custom volumes.

use serde_json::json;

use super::VolumeRequest;
use seedbed_api::{ApiError, StorageVolumesPost};
use seedbed_model::suggest;
use seedbed_service::access::caller::Caller;
use seedbed_service::error::store_failed;
use seedbed_service::objects::change::{self, CreateMode};
use seedbed_service::objects::records;
use seedbed_service::server::ServerCore;

/// Makes a volume on the member that the request names, or on this one, and waits for it.
///
/// # Errors
/// What is wrong with the request, and why the member cannot make it.
pub async fn create(
    server: &ServerCore,
    caller: &Caller,
    request: &VolumeRequest,
    post: &StorageVolumesPost,
) -> Result<(), ApiError> {
    refuse_others(post)?;
    server.replica.require_current().await?;
    let store = server.replica.store();
    store.read_index().await.map_err(store_failed)?;
    let member = match &request.target {
        Some(target) => {
            server.replica.member(target)?;
            target.clone()
        }
        None => server.replica.node().name.clone(),
    };
    let path = request.free_on(&member, &store)?;
    let spec = records::spec_of(&json!({"config": post.config, "description": post.description}))?;
    let key = change::begin_create(server, caller, &path, &spec, &CreateMode::Create).await?;
    change::wait_until_done(server, &key, None).await.map_err(|error| {
        let VolumeRequest { pool, name, .. } = request;
        let give_up =
            suggest!("storage volume delete {} {} --target {} {}", pool, name, member, key.project.option_words())
                .to_string();
        let message = format!("{}; its member tries again; to give up: {give_up}", error.message);
        ApiError { message, ..error }
    })
}

fn refuse_others(post: &StorageVolumesPost) -> Result<(), ApiError> {
    if post.kind != "custom" {
        let text = format!("Currently not allowed to create storage volumes of type {}", post.kind);
        return Err(ApiError::bad_request(text));
    }
    if !matches!(post.content_type.as_str(), "" | "filesystem") {
        let text = format!("this version has volumes with files only, and none of the type {}", post.content_type);
        return Err(ApiError::new(501, text));
    }
    if !matches!(post.source.kind.as_str(), "" | "none") {
        return Err(ApiError::new(501, "volumes cannot be copied from other servers"));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use seedbed_api::StorageVolumeSource;

    #[test]
    fn what_this_version_does_not_make_is_named() {
        let custom = StorageVolumesPost { kind: "custom".to_owned(), ..StorageVolumesPost::default() };
        assert_eq!(refuse_others(&custom), Ok(()));
        let source = StorageVolumeSource { kind: "migration".to_owned(), ..StorageVolumeSource::default() };
        for (post, status) in [
            (StorageVolumesPost { kind: "container".to_owned(), ..custom.clone() }, 400),
            (StorageVolumesPost { content_type: "block".to_owned(), ..custom.clone() }, 501),
            (StorageVolumesPost { source, ..custom.clone() }, 501),
        ] {
            assert_eq!(refuse_others(&post).expect_err("refused").status, status);
        }
    }
}
