//! New instances: what a client asks for, as a spec. The root is made by the member that gets it.

use serde_json::json;

use super::copy::NewCopy;
use super::{names, place};
use crate::images;
use seedbed_api::{ApiError, InstanceSource, InstancesPost, SourceType};
use seedbed_kinds::Resource as _;
use seedbed_kinds::image::{Image, ImageSpec, find};
use seedbed_kinds::instance::{CLUSTER_GROUP, Instance, keys_of_image};
use seedbed_model::{Config, Key, MemberName, Object, ProjectName, Spec};
use seedbed_service::access::caller::Caller;
use seedbed_service::cluster::groups::Groups;
use seedbed_service::error::store_failed;
use seedbed_service::objects::change::{self, CreateMode};
use seedbed_service::objects::records;
use seedbed_service::rng::SystemRng;
use seedbed_service::server::ServerCore;

/// Commits a new instance, on `target` or on the member that the scheduler chooses. `@NAME` is any member of a group. It does not run. Returns its key.
///
/// # Errors
/// What is wrong with the request, and that no member can take it.
pub async fn create(
    server: &ServerCore,
    caller: &Caller,
    project: ProjectName,
    target: Option<MemberName>,
    post: &InstancesPost,
) -> Result<Key, ApiError> {
    server.replica.require_current().await?;
    // An image that was imported through another member is known here, too.
    server.replica.store().read_index().await.map_err(store_failed)?;
    let name = if post.name.is_empty() { free_name(server, &project)? } else { post.name.clone() };
    if post.source.kind == SourceType::Copy {
        let copy = NewCopy::requested(server, &project, target, post)?;
        return copy.commit(server, caller, &place::path(project, &name), None).await;
    }
    let image = image_name(&post.source)?.map(|name| image(server, &project, name)).transpose()?;
    let mut spec = spec_of(post, image.as_ref())?;
    let mode = match target {
        None => CreateMode::Create,
        Some(MemberName(target)) if target.starts_with('@') => {
            let group = Groups::read(&server.replica)?.show(target.trim_start_matches('@'))?;
            // The scheduler chooses one of its members.
            spec.set_config(&spec.config().overlaid(&Config::from([(CLUSTER_GROUP, group.name.as_str())])));
            CreateMode::Create
        }
        Some(target) => {
            server.replica.member(&target)?;
            CreateMode::DefineOn(target)
        }
    };
    change::begin_create(server, caller, &place::path(project, &name), &spec, &mode).await
}

pub(super) fn free_name(server: &ServerCore, project: &ProjectName) -> Result<String, ApiError> {
    let keys = server.replica.store().keys(Instance::KIND, Some(project)).map_err(store_failed)?;
    Ok(names::choose(&keys.into_iter().map(|key| key.name).collect(), &mut SystemRng))
}

/// The image by alias or fingerprint; `None` for an empty root. Copies have no need of it.
pub(super) fn image_name(source: &InstanceSource) -> Result<Option<&str>, ApiError> {
    let InstanceSource { kind, alias, fingerprint, .. } = source;
    match kind {
        SourceType::None => Ok(None),
        SourceType::Image if fingerprint.is_empty() && alias.is_empty() => {
            Err(ApiError::bad_request("Must specify one of alias, fingerprint or properties for init from image"))
        }
        SourceType::Image => Ok(Some(if fingerprint.is_empty() { alias } else { fingerprint })),
        SourceType::Copy | SourceType::Migration => {
            Err(ApiError::new(501, "instances of other servers cannot be copied yet"))
        }
        SourceType::Unknown => {
            Err(ApiError::bad_request("Unknown source type: use an image, or none for an empty root"))
        }
    }
}

pub(super) fn image(server: &ServerCore, project: &ProjectName, name: &str) -> Result<Object, ApiError> {
    let store = server.replica.store();
    let project = images::project_of(&store, project.clone())?;
    let all = store.list(Image::KIND).map_err(store_failed)?;
    find(&all, &project, name).cloned().map_err(images::no_image)
}

pub(super) fn spec_of(post: &InstancesPost, image: Option<&Object>) -> Result<Spec, ApiError> {
    if !matches!(post.kind.as_str(), "" | "container") {
        return Err(ApiError::new(501, format!("this version runs containers only, and no {}", post.kind)));
    }
    if !post.instance_type.is_empty() {
        let text = "sizes of public clouds are not known here: set limits.cpu and limits.memory instead";
        return Err(ApiError::bad_request(text));
    }
    let mut fields = json!({
        "config": post.config,
        "devices": post.devices,
        "ephemeral": post.ephemeral,
        "description": post.description,
    });
    let mut profiles = post.profiles.clone();
    if let Some(image) = image {
        fields["image"] = json!(image.key.name);
        let of_image: ImageSpec = records::typed(image)?;
        profiles = profiles.or(Some(of_image.profiles));
        // As in LXD, they win over those of the request, which may be the configuration of another instance.
        fields["config"] = json!(post.config.overlaid(&keys_of_image(image)));
    }
    if !post.architecture.is_empty() {
        fields["architecture"] = json!(architecture_name(&post.architecture));
    }
    // An empty list is no profile at all, and a missing one the usual profile.
    if let Some(profiles) = profiles {
        fields["profiles"] = json!(profiles);
    }
    records::spec_of(&fields)
}

/// Clients also send Debian's name of a processor, and the number that LXD has for it.
fn architecture_name(sent: &str) -> &str {
    const NUMBERED: [&str; 8] = ["i686", "x86_64", "armv7l", "aarch64", "ppc", "ppc64", "ppc64le", "s390x"];
    let numbered = sent.parse::<usize>().ok().and_then(|number| NUMBERED.get(number.checked_sub(1)?));
    numbered.copied().unwrap_or_else(|| seedbed_host::kernel_architecture(sent))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_architecture_has_the_name_of_the_kernel() {
        assert_eq!(
            ["2", "amd64", "4", "riscv64", "0"].map(architecture_name),
            ["x86_64", "x86_64", "aarch64", "riscv64", "0"]
        );
    }

    #[test]
    fn an_image_has_a_name_and_an_empty_root_has_none() {
        let image = |alias: &str, fingerprint: &str| InstanceSource {
            kind: SourceType::Image,
            alias: alias.to_owned(),
            fingerprint: fingerprint.to_owned(),
            ..InstanceSource::default()
        };
        assert_eq!(image_name(&image("busybox", "")), Ok(Some("busybox")));
        assert_eq!(image_name(&image("busybox", "abc")), Ok(Some("abc")), "the client has looked the alias up");
        assert_eq!(image_name(&InstanceSource { kind: SourceType::None, ..image("", "") }), Ok(None));
        for (source, status) in
            [(image("", ""), 400), (InstanceSource { kind: SourceType::Copy, ..image("", "") }, 501)]
        {
            assert_eq!(image_name(&source).expect_err("refused").status, status);
        }
    }

    #[test]
    fn profiles_are_those_of_the_request_then_those_of_the_image_then_the_usual_ones() {
        let mut image = Object::blank(Image::key(&"ab".repeat(32)));
        let file = json!({"size": 1, "sha256": "ab".repeat(32)});
        image.spec = records::spec_of(&json!({"metadata": file, "profiles": ["web"]})).expect("a spec");
        let of = |profiles, image: Option<&Object>| {
            let post = InstancesPost { profiles, ..InstancesPost::default() };
            spec_of(&post, image).expect("a spec").0.get("profiles").cloned()
        };
        assert_eq!((of(None, None), of(Some(Vec::new()), None)), (None, Some(json!([]))));
        assert_eq!(
            (of(None, Some(&image)), of(Some(Vec::new()), Some(&image))),
            (Some(json!(["web"])), Some(json!([])))
        );
        image.spec.0.insert("profiles".to_owned(), json!([]));
        assert_eq!(of(None, Some(&image)), Some(json!([])));
    }
}
