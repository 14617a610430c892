//! Actuators: the part of a kind that changes hosts. Each member runs a loop of observe, compare and act; only `steps`
//! decides, and it is pure.

mod erased;

use std::collections::BTreeMap;
use std::fmt;
use std::future::Future;

use serde::de::DeserializeOwned;
use serde_json::Value;

pub(crate) use self::erased::typed;
pub use self::erased::{AnyActuator, DryRunFuture, OutcomeFuture, PreflightFuture, UnmanagedFuture};
use super::inputs::{ContentInput, Inputs};
use super::start_order::StartOrder;
use crate::follow_up::InstanceTurn;
use seedbed_host::{HostError, MemberServices, RejectedSetting, StepContext};
use seedbed_model::{Config, Generation, Key, MemberName, Object, Revision, Spec};

/// The actuator of a kind, with the kind's spec as a type.
pub trait Actuator: Send + Sync + 'static {
    /// The kind's spec.
    type Spec: DeserializeOwned + Send + Sync;
    /// The observed state of the host.
    type Observed: Send + Sync;
    /// One step. Its `Display` is used in logs and golden tests.
    type Step: fmt::Display + Send + Sync;

    /// The objects whose content this one depends on, in addition to its own spec. Members reconcile the object again
    /// when one of them changes. The method is called repeatedly with the objects in `found` until it returns no new
    /// key, because a profile has to be read before its networks are known.
    fn inputs(&self, key: &Key, spec: &Self::Spec, found: &Inputs) -> Vec<Key> {
        let _ = (key, spec, found);
        Vec::new()
    }

    /// Whether an input that was read can change the object. One that cannot is left out of its inputs.
    fn depends_on(&self, input: &ContentInput) -> bool {
        let _ = input;
        true
    }

    /// Observes the object on the host under its deterministic names; `None` when nothing exists.
    fn observe(
        &self,
        member: &MemberServices,
        local: &Local<Self::Spec>,
    ) -> impl Future<Output = Result<Option<Self::Observed>, HostError>> + Send;

    /// Computes the steps from the observed to the desired state. Pure; empty when the host is as desired.
    ///
    /// # Errors
    /// When the steps would destroy or reuse data of another owner.
    fn steps(
        &self,
        local: &Local<Self::Spec>,
        intent: Intent,
        have: Option<&Self::Observed>,
    ) -> Result<Vec<Self::Step>, HostError>;

    /// Validates these steps on the host without changing anything, and returns a setting that the host would refuse.
    fn rejected_setting(
        &self,
        member: &MemberServices,
        local: &Local<Self::Spec>,
        steps: &[Self::Step],
    ) -> impl Future<Output = Result<Option<RejectedSetting>, HostError>> + Send {
        let _ = (member, local, steps);
        std::future::ready(Ok(None))
    }

    /// Checks whether the host prevents a new setting, before the object is stored. `before` is the previous spec.
    /// Nothing is changed.
    fn conflict(
        &self,
        member: &MemberServices,
        local: &Local<Self::Spec>,
        before: Option<&Local<Self::Spec>>,
    ) -> impl Future<Output = Result<Option<RejectedSetting>, HostError>> + Send {
        let _ = (member, local, before);
        std::future::ready(Ok(None))
    }

    /// Unmanaged resources of this kind on the host, by name, in the form of LXD's API. LXD lists them beside the
    /// managed ones.
    fn unmanaged(
        &self,
        member: &MemberServices,
    ) -> impl Future<Output = Result<BTreeMap<String, Value>, HostError>> + Send {
        let _ = member;
        std::future::ready(Ok(BTreeMap::new()))
    }

    /// Executes one step. A long step reports its progress through `context`.
    fn act(
        &self,
        member: &MemberServices,
        local: &Local<Self::Spec>,
        step: &Self::Step,
        context: &StepContext,
    ) -> impl Future<Output = Result<(), HostError>> + Send;

    /// Whether the step may be cancelled when the object has changed or is deleted. The next observation must then find
    /// and reuse, or remove, what the step has left behind.
    fn is_cancellable(&self, step: &Self::Step) -> bool {
        let _ = step;
        false
    }

    /// Whether the object has a new generation once the step has succeeded. The attempt then ends without a report, and the
    /// next one works on that generation.
    fn changes_object(&self, step: &Self::Step) -> bool {
        let _ = step;
        false
    }

    /// Called after an attempt that has left the object as it is desired.
    fn converged(&self, member: &MemberServices, local: &Local<Spec>, have: &Self::Observed) {
        let _ = (member, local, have);
    }

    /// The exclusive resources of the host that the object uses, such as a block device or an interface, under names
    /// that all objects share. Another object gets such a resource only after the removal of this one has finished.
    fn occupies(&self, local: &Local<Self::Spec>) -> Vec<String> {
        let _ = local;
        Vec::new()
    }

    /// When the object is brought back after the member has started; `None` when that does not matter.
    fn start_order(&self, _local: &Local<Self::Spec>) -> Option<StartOrder> {
        None
    }

    /// How many objects of the kind are reconciled in parallel.
    fn parallel_max(&self) -> usize {
        8
    }

    /// Member-specific keys that the member determined itself, such as the source of a pool.
    fn computed(&self, local: &Local<Self::Spec>, have: &Self::Observed) -> Config {
        let _ = (local, have);
        Config::default()
    }

    /// What people should know of an object to which nothing is to be done: that a change needs a restart.
    fn notice(&self, local: &Local<Self::Spec>, have: &Self::Observed) -> Option<Notice> {
        let _ = (local, have);
        None
    }
}

/// What people should know of an object that is otherwise ready.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Notice {
    /// One word in CamelCase for programs: see [`Condition::reason`](seedbed_model::Condition::reason).
    pub reason: &'static str,
    /// One sentence.
    pub message: String,
}

/// Whether an object should exist on the host.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Intent {
    /// The object should exist.
    Present,
    /// The object should be removed.
    Absent,
}

/// One object as one member has to realise it.
#[derive(Clone, Debug)]
pub struct Local<S> {
    /// The object.
    pub key: Key,
    /// Distinguishes the object from an earlier one of the same name.
    pub uid: Revision,
    /// The member.
    pub member: MemberName,
    /// The part that all members share.
    pub spec: S,
    /// The member-specific keys.
    pub config: Config,
    /// Whether this member has reported the object as Created before, even if it failed since then.
    pub known: bool,
    /// The declaration of the last applied manifest; `None` for an object of no manifest.
    pub declared: Option<Spec>,
    /// The content that the object takes from others.
    pub inputs: Inputs,
}

impl Local<Spec> {
    /// The placement of a stored object on `member`, without its inputs; `None` without a placement.
    pub fn of(object: &Object, member: &MemberName) -> Option<Self> {
        let placement = object.placements.get(member)?;
        Some(Self {
            key: object.key.clone(),
            uid: object.uid,
            member: member.clone(),
            spec: InstanceTurn::in_force(&object.spec).into_owned(),
            config: placement.config.clone(),
            known: placement.applied_generation > Generation(0),
            declared: object.applied.clone(),
            inputs: Inputs::default(),
        })
    }
}

/// One placement to reconcile.
#[derive(Clone, Debug)]
pub struct Work {
    /// The object for this member.
    pub local: Local<Spec>,
    /// Whether the object should exist.
    pub intent: Intent,
}

/// The result of an attempt.
#[derive(Debug)]
pub enum ActOutcome {
    /// The host is as desired.
    Converged {
        /// Member-specific keys that the member determined itself.
        computed: Config,
        /// The executed steps; empty when there was nothing to do.
        steps: Vec<String>,
        /// What people should know nevertheless.
        notice: Option<Notice>,
    },
    /// The host has drifted, and healing is disabled.
    Drifted {
        /// The steps that would repair the drift.
        steps: Vec<String>,
    },
    /// The object no longer exists on the host.
    Gone,
    /// A step was cancelled because the object has changed in the meantime.
    Cancelled,
    /// The attempt failed.
    Failed(HostError),
}
