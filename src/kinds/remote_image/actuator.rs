//! The actuator of declared images: it has them pulled, and takes their aliases back.

use std::fmt;

use crate::image_spec::DeclaredImageSpec;
use crate::registry::{Actuator, Intent, Local};
use seedbed_host::{HostError, ImageDeclaration, MemberServices, StepContext};
use seedbed_model::ReasonCode;

/// Pulls declared images.
pub struct DeclaredImageActuator;

/// One step.
pub enum ImageStep {
    /// Lets the alias stand for this image.
    Pull(ImageDeclaration),
    /// Takes the alias back.
    Release,
}

impl fmt::Display for ImageStep {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Pull(wanted) => write!(f, "pull {}", wanted.remote),
            Self::Release => f.write_str("remove its alias"),
        }
    }
}

impl Actuator for DeclaredImageActuator {
    type Spec = DeclaredImageSpec;
    type Observed = ImageDeclaration;
    type Step = ImageStep;

    async fn observe(
        &self,
        MemberServices { cluster, .. }: &MemberServices,
        local: &Local<Self::Spec>,
    ) -> Result<Option<ImageDeclaration>, HostError> {
        cluster.image_catalog.declared(&local.key).await
    }

    fn steps(
        &self,
        local: &Local<Self::Spec>,
        intent: Intent,
        have: Option<&ImageDeclaration>,
    ) -> Result<Vec<ImageStep>, HostError> {
        if intent == Intent::Absent {
            return Ok(have.map(|_| ImageStep::Release).into_iter().collect());
        }
        let invalid = |cause| HostError::permanent(format!("pull {}", local.key), ReasonCode::InvalidConfig, cause);
        let wanted = local.spec.declaration().map_err(invalid)?;
        Ok(if have == Some(&wanted) { Vec::new() } else { vec![ImageStep::Pull(wanted)] })
    }

    async fn act(
        &self,
        MemberServices { cluster, .. }: &MemberServices,
        local: &Local<Self::Spec>,
        step: &ImageStep,
        context: &StepContext,
    ) -> Result<(), HostError> {
        match step {
            ImageStep::Pull(wanted) => cluster.image_catalog.pull(&local.key, wanted, context).await,
            ImageStep::Release => cluster.image_catalog.release(&local.key).await,
        }
    }

    fn is_cancellable(&self, step: &ImageStep) -> bool {
        matches!(step, ImageStep::Pull(_))
    }
}
