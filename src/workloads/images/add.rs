//! New images: a client has sent their files to this member, which keeps them. Others fetch copies.

use std::collections::BTreeMap;
use std::time::Duration;

use serde_json::Map;

use super::catalog::{self, Catalog};
use super::files;
use super::update::usual_profiles;
use seedbed_api::ApiError;
use seedbed_host::{ExpectedImage, Fingerprint, ImageFiles, ImageMetadata, ImageUpload, kernel_architecture};
use seedbed_kinds::image::{Image, ImageSpec};
use seedbed_kinds::{self as kinds, Resource as _, UnknownFields};
use seedbed_model::{
    Change, ClusterState, CollectMap as _, Config, Expect, Key, Object, Phase, PlacementPolicy, ProjectName, Put, Spec,
    Stage, Timestamp, suggest,
};
use seedbed_plan as plan;
use seedbed_service::cluster::configuration::configuration;
use seedbed_service::commit::{self, Changes, commit_changes};
use seedbed_service::machine::failed;
use seedbed_service::objects::records;
use seedbed_service::operations::handle::{OperationHandle, Outcome};
use seedbed_service::server::ServerCore;

/// The configuration key with the number of members that keep an image; -1 for all.
const COPIES: &str = "cluster.images_minimal_replica";
/// How long a client waits for the copies. Slower ones come afterwards: the image can be used without them.
const COPIES_WAIT_MAX: Duration = Duration::from_secs(60);

/// What a client says of an image that it sends.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ImageRequest {
    /// The fingerprint that it must have.
    pub fingerprint: Option<Fingerprint>,
    /// The name of its file.
    pub filename: String,
    /// Whether strangers may have it.
    pub public: bool,
    /// What is to be added to its own properties, or to stand in their place.
    pub properties: BTreeMap<String, String>,
    /// See [`ImageSpec::profiles`]; `default` when there are none.
    pub profiles: Vec<String>,
    /// Its other names.
    pub aliases: Vec<String>,
}

/// Keeps an image whose files have arrived, and adds it to a project. The operation of the client tells its fingerprint
/// and size, also when the project has it already.
///
/// # Errors
/// What is wrong with the image, and that the project has it, or one of its aliases, already.
pub async fn add(
    server: &ServerCore,
    by: &str,
    project: &ProjectName,
    (upload, request): (Box<dyn ImageUpload>, &ImageRequest),
    handle: &OperationHandle,
) -> Outcome {
    let image = upload.fingerprint();
    let key = Key::in_project(Image::KIND, project, image.as_str());
    let turn = server.host.image_locks.hold(image.as_str()).await;
    let expected = ExpectedImage { fingerprint: request.fingerprint.clone(), ..ExpectedImage::default() };
    let kept = upload.finish(&expected).await.map_err(failed)?;
    handle.show("fingerprint", image.as_str());
    handle.show("size", kept.size().to_string());
    if let Err(error) = commit_new(server, by, &key, &image, kept, request).await {
        // After a 503 the image may still be added: the loop that removes unused files looks at it later.
        if error.status != 503 {
            remove_refused(server, &image).await;
        }
        return Err(error);
    }
    drop(turn);
    let copied = commit::settle(&server.replica.store(), std::slice::from_ref(&key), COPIES_WAIT_MAX).await;
    if let Err(error) = copied {
        tracing::warn!(error = %error.message, "an image was added, but not all members have their copies yet");
    }
    Ok(Map::new())
}

/// Removes the files of an image that was not added, unless another project has it.
pub(super) async fn remove_refused(server: &ServerCore, image: &Fingerprint) {
    let node = server.replica.node();
    if let Err(error) = files::remove_unused(&server.host, &node.store, &node.name, image).await {
        tracing::warn!(error = %error.message, %image, "the files of an image that was not added are left");
    }
}

async fn commit_new(
    server: &ServerCore,
    by: &str,
    key: &Key,
    image: &Fingerprint,
    kept: ImageFiles,
    request: &ImageRequest,
) -> Result<(), ApiError> {
    let image_metadata = server.host.images.metadata(image).await.map_err(failed)?;
    commit_spec(server, by, key, &spec_of(kept, image_metadata, request, server.replica.now())).await
}

/// Adds an image whose files this member has.
pub(super) async fn commit_spec(server: &ServerCore, by: &str, key: &Key, spec: &ImageSpec) -> Result<(), ApiError> {
    commit_changes(server, by, || {
        let state = catalog::state(&server.replica.store(), &key.project)?;
        let policy = copies(server)?;
        let (me, liveness) = (server.replica.node().name.clone(), server.replica.liveness());
        let members = plan::copies(key, policy, &me, &state, &liveness);
        let placements = members.into_iter().map(|member| (member, Config::default())).collect_map();
        let (mut expect, spec) = decide(&state, key, spec)?;
        expect.push(Expect::at(Key::membership(), state.get(&Key::membership()).map(Object::version)));
        let put = Put {
            key: key.clone(),
            placement_policy: policy,
            stage: Stage::Live,
            references: kinds::references(key, &spec),
            spec,
            applied: None,
            management: None,
            placements,
        };
        Ok::<Changes, ApiError>((expect, vec![Change::Put(put)]))
    })
    .await
    .map(|_| ())
}

/// What the new image relies on, and its stored form.
fn decide(state: &ClusterState, key: &Key, spec: &ImageSpec) -> Result<(Vec<Expect>, Spec), ApiError> {
    match state.get(key).map(|object| object.phase) {
        None => {}
        Some(Phase::Deleting) => {
            let text = format!(
                "The image is being removed: try again after that; to keep it: {}",
                suggest!("undelete {}", key)
            );
            return Err(ApiError::conflict(text));
        }
        Some(_) => return Err(ApiError::conflict("Image with same fingerprint already exists")),
    }
    let catalog = Catalog::of(state, &key.project)?;
    if let Some(alias) = spec.aliases.keys().find(|alias| catalog.alias(alias).is_some()) {
        return Err(ApiError::conflict(format!("Alias already exists: {alias}")));
    }
    let spec = records::validated(key, records::spec_of(spec)?)?;
    Ok((vec![catalog.turn(), records::absent(key)], spec))
}

pub(super) fn spec_of(
    kept: ImageFiles,
    image_metadata: ImageMetadata,
    request: &ImageRequest,
    now: Timestamp,
) -> ImageSpec {
    let seconds = |count: i64| Timestamp(count.max(0).saturating_mul(1000));
    let mut properties = image_metadata.properties;
    properties.extend(request.properties.clone());
    ImageSpec {
        architecture: kernel_architecture(&image_metadata.architecture).to_owned(),
        public: request.public,
        auto_update: false,
        filename: request.filename.clone(),
        metadata: kept.metadata,
        root: kept.root,
        created_at: seconds(image_metadata.creation_date),
        expires_at: seconds(image_metadata.expiry_date),
        uploaded_at: now,
        properties,
        profiles: if request.profiles.is_empty() { usual_profiles() } else { request.profiles.clone() },
        aliases: request.aliases.iter().map(|alias| (alias.clone(), String::new())).collect_map(),
        declared: BTreeMap::new(),
        source: None,
        cached: false,
        last_used_at: Timestamp(0),
        unknown: UnknownFields::default(),
    }
}

/// How many members are to keep an image.
pub(super) fn copies(server: &ServerCore) -> Result<PlacementPolicy, ApiError> {
    let config = configuration(&server.replica, &server.replica.node().name)?;
    Ok(config.value(COPIES).and_then(policy_of).unwrap_or(Image::PLACEMENT_POLICY))
}

fn policy_of(copies: &str) -> Option<PlacementPolicy> {
    let count: i64 = copies.parse().ok()?;
    Some(PlacementPolicy::Replicas(u32::try_from(count).unwrap_or(u32::MAX)))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use seedbed_host::ImageFile;

    fn stored(digit: &str, phase: Phase, alias: &str) -> (Key, Object) {
        let mut spec = Image.example();
        spec.0.insert("aliases".to_owned(), json!({ alias: "" }));
        let key = Image::key(&digit.repeat(64));
        (key.clone(), Object { spec, phase, ..Object::blank(key) })
    }

    fn new_spec(request: &ImageRequest) -> ImageSpec {
        let file = ImageFile { size: 7, sha256: Fingerprint::of_digest(&[1; 32]) };
        let files = ImageFiles { fingerprint: file.sha256.clone(), metadata: file, root: None };
        let image_metadata = ImageMetadata {
            architecture: "x86_64".to_owned(),
            creation_date: 1_700_000_000,
            properties: [("os", "Debian"), ("release", "12")].map(|(key, it)| (key.to_owned(), it.to_owned())).into(),
            ..ImageMetadata::default()
        };
        spec_of(files, image_metadata, request, Timestamp(9))
    }

    #[test]
    fn an_image_is_what_it_says_and_what_its_client_adds() {
        let properties = [("release".to_owned(), "13".to_owned())].into();
        let spec = new_spec(&ImageRequest { properties, public: true, ..ImageRequest::default() });
        assert_eq!((spec.properties["os"].as_str(), spec.properties["release"].as_str()), ("Debian", "13"));
        assert_eq!((spec.created_at, spec.expires_at, spec.size()), (Timestamp(1_700_000_000_000), Timestamp(0), 7));
        assert_eq!((spec.profiles, spec.public), (vec!["default".to_owned()], true));
    }

    #[test]
    fn a_project_has_an_image_and_an_alias_once() {
        let objects = [stored("a", Phase::Created, "busybox"), stored("b", Phase::Deleting, "old")].into();
        let state = ClusterState { objects, ..ClusterState::default() };
        let decided = |digit: &str, alias: &str| {
            let aliases = vec![alias.to_owned()];
            let spec = new_spec(&ImageRequest { aliases, ..ImageRequest::default() });
            decide(&state, &Image::key(&digit.repeat(64)), &spec).map(|(expect, _)| expect.len())
        };
        let refused = |digit: &str, alias: &str| decided(digit, alias).expect_err("refused").message;
        assert_eq!(decided("c", "debian/12"), Ok(2));
        assert_eq!(decided("c", "old"), Ok(2), "the image with this alias is being removed");
        assert_eq!(refused("a", "new"), "Image with same fingerprint already exists");
        assert!(refused("b", "new").contains("is being removed"));
        assert_eq!(refused("c", "busybox"), "Alias already exists: busybox");
        assert!(refused("c", "a b").contains("cannot name an image"));
    }

    #[test]
    fn the_number_of_copies_is_that_of_the_configuration() {
        assert_eq!(policy_of("5"), Some(PlacementPolicy::Replicas(5)));
        assert_eq!(policy_of("-1"), Some(PlacementPolicy::Replicas(u32::MAX)));
        assert_eq!(policy_of("many"), None);
    }
}
