//! Actuators: the part of a kind that changes hosts. Each member runs a loop of observe, compare and act; only `steps`
//! decides, and it is pure.

use std::collections::BTreeMap;
use std::fmt;
use std::future::Future;
use std::pin::Pin;

use serde::de::DeserializeOwned;
use serde_json::Value;

use super::inputs::Inputs;
use super::start_order::StartOrder;
use seedbed_host::{Host, HostError, Lasting, RejectedSetting, StepContext};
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

    /// Observes the object on the host under its deterministic names; `None` when nothing exists.
    fn observe(
        &self,
        host: &Host,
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
        host: &Host,
        local: &Local<Self::Spec>,
        steps: &[Self::Step],
    ) -> impl Future<Output = Result<Option<RejectedSetting>, HostError>> + Send {
        let _ = (host, local, steps);
        std::future::ready(Ok(None))
    }

    /// Checks whether the host prevents a new setting, before the object is stored. `before` is the previous spec.
    /// Nothing is changed.
    fn conflict(
        &self,
        host: &Host,
        local: &Local<Self::Spec>,
        before: Option<&Local<Self::Spec>>,
    ) -> impl Future<Output = Result<Option<RejectedSetting>, HostError>> + Send {
        let _ = (host, local, before);
        std::future::ready(Ok(None))
    }

    /// Unmanaged resources of this kind on the host, by name, in the form of LXD's API. LXD lists them beside the
    /// managed ones.
    fn unmanaged(&self, host: &Host) -> impl Future<Output = Result<BTreeMap<String, Value>, HostError>> + Send {
        let _ = host;
        std::future::ready(Ok(BTreeMap::new()))
    }

    /// Executes one step. A long step reports its progress through `context`.
    fn act(
        &self,
        host: &Host,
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
            spec: object.spec.clone(),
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

/// The future of [`AnyActuator::converge`].
pub type OutcomeFuture<'a> = Pin<Box<dyn Future<Output = ActOutcome> + Send + 'a>>;

/// The future of [`AnyActuator::preflight`].
pub type PreflightFuture<'a> = Pin<Box<dyn Future<Output = Result<Option<RejectedSetting>, HostError>> + Send + 'a>>;

/// The future of [`AnyActuator::unmanaged`].
pub type UnmanagedFuture<'a> = Pin<Box<dyn Future<Output = Result<BTreeMap<String, Value>, HostError>> + Send + 'a>>;

/// The future of [`AnyActuator::dry_run`].
pub type DryRunFuture<'a> = Pin<Box<dyn Future<Output = Result<Vec<String>, HostError>> + Send + 'a>>;

/// An actuator with its types erased.
pub trait AnyActuator: Send + Sync {
    /// See [`Actuator::inputs`]; empty for a spec that does not parse.
    fn inputs(&self, key: &Key, spec: &Spec, found: &Inputs) -> Vec<Key>;

    /// Observes and computes the steps without executing them. Empty when the host is as desired.
    fn dry_run<'a>(&'a self, host: &'a Host, work: &'a Work) -> DryRunFuture<'a>;

    /// Observes, computes the steps, and checks whether the host would accept them instead of the configuration in
    /// `before`. Nothing is changed.
    fn preflight<'a>(
        &'a self,
        host: &'a Host,
        wanted: &'a Local<Spec>,
        before: Option<&'a Local<Spec>>,
    ) -> PreflightFuture<'a>;

    /// See [`Actuator::unmanaged`].
    fn unmanaged<'a>(&'a self, host: &'a Host) -> UnmanagedFuture<'a>;

    /// Observes, computes the steps, executes them once, and observes again.
    fn converge<'a>(&'a self, host: &'a Host, work: &'a Work, context: &'a StepContext) -> OutcomeFuture<'a>;

    /// See [`Actuator::occupies`]; nothing for a spec that does not parse.
    fn occupies(&self, local: &Local<Spec>) -> Vec<String>;

    /// See [`Actuator::start_order`].
    fn start_order(&self, local: &Local<Spec>) -> Option<StartOrder>;

    /// See [`Actuator::parallel_max`].
    fn parallel_max(&self) -> usize;
}

impl<A: Actuator> AnyActuator for A {
    fn inputs(&self, key: &Key, spec: &Spec, found: &Inputs) -> Vec<Key> {
        spec.read().map(|spec| Actuator::inputs(self, key, &spec, found)).unwrap_or_default()
    }

    fn dry_run<'a>(&'a self, host: &'a Host, work: &'a Work) -> DryRunFuture<'a> {
        Box::pin(async move {
            let local = typed::<A>(&work.local)?;
            let have = self.observe(host, &local).await?;
            let steps = self.steps(&local, work.intent, have.as_ref())?;
            Ok(steps.iter().map(ToString::to_string).collect())
        })
    }

    fn preflight<'a>(
        &'a self,
        host: &'a Host,
        wanted: &'a Local<Spec>,
        before: Option<&'a Local<Spec>>,
    ) -> PreflightFuture<'a> {
        Box::pin(async move {
            let (local, before) = (typed::<A>(wanted)?, before.map(typed::<A>).transpose()?);
            let have = self.observe(host, &local).await?;
            let steps = match self.steps(&local, Intent::Present, have.as_ref()) {
                Ok(steps) => steps,
                // An object that exists already reports this error with its next observation.
                Err(error)
                    if error.lasting == Lasting::UntilMended && before.as_ref().is_none_or(|before| !before.known) =>
                {
                    return Ok(Some(RejectedSetting::in_the_way("its name or source", error)));
                }
                Err(error) => return Err(error),
            };
            match self.rejected_setting(host, &local, &steps).await? {
                Some(rejected_setting) => Ok(Some(rejected_setting)),
                None => self.conflict(host, &local, before.as_ref()).await,
            }
        })
    }

    fn unmanaged<'a>(&'a self, host: &'a Host) -> UnmanagedFuture<'a> {
        Box::pin(Actuator::unmanaged(self, host))
    }

    fn converge<'a>(&'a self, host: &'a Host, work: &'a Work, context: &'a StepContext) -> OutcomeFuture<'a> {
        Box::pin(async move {
            match drive(self, host, work, context).await {
                Ok(outcome) => outcome,
                Err(error) => ActOutcome::Failed(error),
            }
        })
    }

    fn occupies(&self, local: &Local<Spec>) -> Vec<String> {
        typed::<A>(local).map(|local| Actuator::occupies(self, &local)).unwrap_or_default()
    }

    fn start_order(&self, local: &Local<Spec>) -> Option<StartOrder> {
        Actuator::start_order(self, &typed::<A>(local).ok()?)
    }

    fn parallel_max(&self) -> usize {
        Actuator::parallel_max(self)
    }
}

async fn drive<A: Actuator>(
    actuator: &A,
    host: &Host,
    work: &Work,
    context: &StepContext,
) -> Result<ActOutcome, HostError> {
    let local = typed::<A>(&work.local)?;
    let mut have = actuator.observe(host, &local).await?;
    let steps = actuator.steps(&local, work.intent, have.as_ref())?;
    // The existing configuration stays in use while the new one is invalid.
    if let Some(rejected_setting) = actuator.rejected_setting(host, &local, &steps).await? {
        return Err(rejected_setting.into());
    }
    for step in &steps {
        tracing::info!(object = %local.key, member = %local.member, %step, "acting");
        let acting = actuator.act(host, &local, step, context);
        tokio::select! {
            biased;
            done = acting => done?,
            () = context.cancelled(), if actuator.is_cancellable(step) => return Ok(ActOutcome::Cancelled),
        }
        host.after_step.iter().for_each(|hook| hook(&format!("{}: {step}", local.key)));
        if actuator.changes_object(step) {
            return Ok(ActOutcome::Cancelled);
        }
    }
    if !steps.is_empty() {
        have = actuator.observe(host, &local).await?;
        must_be_done(actuator, &local, work.intent, have.as_ref())?;
    }
    let steps = steps.iter().map(ToString::to_string).collect();
    Ok(match (work.intent, &have) {
        (Intent::Present, Some(have)) => {
            let (computed, notice) = (actuator.computed(&local, have), actuator.notice(&local, have));
            ActOutcome::Converged { computed, steps, notice }
        }
        (Intent::Present, None) => ActOutcome::Converged { computed: Config::default(), steps, notice: None },
        (Intent::Absent, _) => ActOutcome::Gone,
    })
}

// Steps that remain after the attempt would keep the loop acting forever.
fn must_be_done<A: Actuator>(
    actuator: &A,
    local: &Local<A::Spec>,
    intent: Intent,
    have: Option<&A::Observed>,
) -> Result<(), HostError> {
    match actuator.steps(local, intent, have)?.first() {
        None => Ok(()),
        Some(step) => Err(HostError::passing(
            format!("bring about {}", local.key),
            "NotConverged",
            format!("after all steps there is still to do: {step}"),
        )),
    }
}

pub(crate) fn typed<A: Actuator>(local: &Local<Spec>) -> Result<Local<A::Spec>, HostError> {
    let spec = local.spec.read().map_err(|cause| {
        HostError::lasting(format!("read the spec of {}", local.key), "UnreadableSpec", cause)
            .hinting("a newer version may have written it: upgrade this member")
    })?;
    Ok(Local {
        key: local.key.clone(),
        uid: local.uid,
        member: local.member.clone(),
        spec,
        config: local.config.clone(),
        known: local.known,
        declared: local.declared.clone(),
        inputs: local.inputs.clone(),
    })
}
