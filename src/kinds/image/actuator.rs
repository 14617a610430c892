//! The actuator of images: it brings their files to the members that are to keep them.

use std::fmt;

use super::{ImageSpec, expected};
use crate::registry::{Actuator, Intent, Local};
use seedbed_host::{ExpectedImage, HostError, ImageFiles, MemberServices, StepContext, fetch_image};
use seedbed_model::ByteSize;

/// So many images come to a member at the same time. More would take longer together.
const PARALLEL_MAX: usize = 2;

/// Fetches the files of images.
pub struct ImageActuator;

/// The only step: from another member.
pub struct Fetch {
    size: u64,
}

impl fmt::Display for Fetch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "fetch {} from another member", ByteSize(self.size))
    }
}

impl Actuator for ImageActuator {
    type Spec = ImageSpec;
    type Observed = ImageFiles;
    type Step = Fetch;

    async fn observe(
        &self,
        MemberServices { host, .. }: &MemberServices,
        local: &Local<ImageSpec>,
    ) -> Result<Option<ImageFiles>, HostError> {
        match &expected_image(local)?.fingerprint {
            Some(image) => host.images.observe(image).await,
            None => Ok(None),
        }
    }

    fn steps(
        &self,
        local: &Local<ImageSpec>,
        intent: Intent,
        have: Option<&ImageFiles>,
    ) -> Result<Vec<Fetch>, HostError> {
        let is_there = match have {
            Some(files) => expected_image(local)?.differs_from(files).is_none(),
            None => false,
        };
        // What a member need not keep any more is removed by whoever sees all projects.
        let is_due = intent == Intent::Present && !is_there;
        Ok(is_due.then(|| Fetch { size: local.spec.size() }).into_iter().collect())
    }

    async fn act(
        &self,
        member: &MemberServices,
        local: &Local<ImageSpec>,
        _: &Fetch,
        context: &StepContext,
    ) -> Result<(), HostError> {
        fetch_image(member, &expected_image(local)?, context).await.map(|_| ())
    }

    fn is_cancellable(&self, _: &Fetch) -> bool {
        true
    }

    fn parallel_max(&self) -> usize {
        PARALLEL_MAX
    }
}

fn expected_image(local: &Local<ImageSpec>) -> Result<ExpectedImage, HostError> {
    expected(&local.spec, &local.key.name)
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use serde_json::json;

    use super::super::Image;
    use super::*;
    use crate::{ActOutcome, Kind, Work};
    use seedbed_fake::FakeHost;
    use seedbed_host::{ImageMetadata, Images as _};
    use seedbed_model::{
        Assignment, Condition, Config, Generation, Key, MemberName, Object, Placement, PlacementPhase, Spec, Timestamp,
    };

    /// An image that `node1` is to keep.
    fn object(files: &ImageFiles) -> Object {
        let spec = json!({"metadata": files.metadata, "root": files.root});
        let placement = Placement {
            config: Config::default(),
            assignment: Assignment::Assigned,
            phase: PlacementPhase::Pending,
            observed: Generation(0),
            applied_generation: Generation(0),
            inputs: String::new(),
            condition: Condition::waiting(Timestamp(0)),
        };
        Object {
            spec: Spec(spec.as_object().cloned().expect("an object")),
            placements: [(MemberName::from("node1"), placement)].into(),
            ..Object::blank(Key::new("image", files.fingerprint.as_str()))
        }
    }

    async fn converge(member: &MemberServices, object: &Object, intent: Intent) -> ActOutcome {
        let local = Local::of(object, &"node1".into()).expect("a placement");
        let actuator = Kind::actuator(&Image).expect("an actuator");
        actuator.converge(member, &Work { local, intent }, &StepContext::detached()).await
    }

    #[tokio::test]
    async fn a_member_fetches_what_it_is_to_keep_and_leaves_it_to_others_to_remove_it() {
        let (first, second) = (FakeHost::new(), FakeHost::new());
        let image = first.images.add(ImageMetadata { architecture: "x86_64".to_owned(), ..ImageMetadata::default() });
        let files = first.images.observe(&image).await.expect("looked").expect("files");
        let mut host = second.member();
        host.cluster.image_source = Arc::clone(&first.images) as _;
        for fetches in [1, 0] {
            let outcome = converge(&host, &object(&files), Intent::Present).await;
            let ActOutcome::Converged { steps, .. } = outcome else { panic!("{outcome:?}") };
            assert_eq!(steps.len(), fetches, "{steps:?}");
        }
        assert_eq!(second.images.observe(&image).await, Ok(Some(files.clone())));
        let gone = converge(&host, &object(&files), Intent::Absent).await;
        assert!(matches!(gone, ActOutcome::Gone), "{gone:?}");
        assert_eq!(second.images.list().await.map(|all| all.len()), Ok(1), "another project may have it");
    }

    /// CVE-2026-33542: the fingerprint of a split image does not tell where its first file ends.
    #[tokio::test]
    async fn files_that_are_cut_elsewhere_are_not_those_of_the_image() {
        let host = FakeHost::new();
        let image = host.images.add(ImageMetadata { architecture: "x86_64".to_owned(), ..ImageMetadata::default() });
        let mut files = host.images.observe(&image).await.expect("looked").expect("files");
        files.metadata.sha256 = seedbed_host::Fingerprint::of_digest(&[7; 32]);
        let outcome = converge(&host.member(), &object(&files), Intent::Present).await;
        assert!(matches!(&outcome, ActOutcome::Failed(error) if error.reason == "WrongFingerprint"), "{outcome:?}");
    }
}
