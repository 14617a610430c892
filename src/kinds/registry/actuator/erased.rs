//! An actuator with its types erased, and one attempt to converge with it.

use std::collections::BTreeMap;
use std::future::Future;
use std::pin::Pin;

use serde::de::DeserializeOwned;
use serde_json::Value;

use super::{ActOutcome, Actuator, Intent, Local, Notice, Work};
use crate::registry::inputs::{ContentInput, Inputs};
use crate::registry::start_order::StartOrder;
use seedbed_host::{HostError, Lasting, MemberServices, RejectedSetting, StepContext};
use seedbed_model::{Config, Key, ReasonCode, Spec};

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

    /// See [`Actuator::depends_on`].
    fn depends_on(&self, input: &ContentInput) -> bool;

    /// Observes and computes the steps without executing them. Empty when the host is as desired.
    fn dry_run<'a>(&'a self, member: &'a MemberServices, work: &'a Work) -> DryRunFuture<'a>;

    /// The outcome of an attempt that must not change the host.
    fn inspect<'a>(&'a self, member: &'a MemberServices, work: &'a Work) -> OutcomeFuture<'a>;

    /// Observes, computes the steps, and checks whether the host would accept them instead of the configuration in
    /// `before`. Nothing is changed.
    fn preflight<'a>(
        &'a self,
        member: &'a MemberServices,
        wanted: &'a Local<Spec>,
        before: Option<&'a Local<Spec>>,
    ) -> PreflightFuture<'a>;

    /// See [`Actuator::unmanaged`].
    fn unmanaged<'a>(&'a self, member: &'a MemberServices) -> UnmanagedFuture<'a>;

    /// Observes, computes the steps, executes them once, and observes again.
    fn converge<'a>(
        &'a self,
        member: &'a MemberServices,
        work: &'a Work,
        context: &'a StepContext,
    ) -> OutcomeFuture<'a>;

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

    fn depends_on(&self, input: &ContentInput) -> bool {
        Actuator::depends_on(self, input)
    }

    fn dry_run<'a>(&'a self, member: &'a MemberServices, work: &'a Work) -> DryRunFuture<'a> {
        Box::pin(async move {
            let local = typed::<A::Spec>(&work.local)?;
            let have = self.observe(member, &local).await?;
            let steps = self.steps(&local, work.intent, have.as_ref())?;
            Ok(steps.iter().map(ToString::to_string).collect())
        })
    }

    fn inspect<'a>(&'a self, member: &'a MemberServices, work: &'a Work) -> OutcomeFuture<'a> {
        let outcome = async move {
            let local = typed::<A::Spec>(&work.local)?;
            let have = self.observe(member, &local).await?;
            let steps = self.steps(&local, work.intent, have.as_ref())?.iter().map(ToString::to_string).collect();
            Ok(inspected(steps, have.and_then(|have| self.notice(&local, &have))))
        };
        Box::pin(async move { outcome.await.unwrap_or_else(ActOutcome::Failed) })
    }

    fn preflight<'a>(
        &'a self,
        member: &'a MemberServices,
        wanted: &'a Local<Spec>,
        before: Option<&'a Local<Spec>>,
    ) -> PreflightFuture<'a> {
        Box::pin(async move {
            let (local, before) = (typed::<A::Spec>(wanted)?, before.map(typed::<A::Spec>).transpose()?);
            let have = self.observe(member, &local).await?;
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
            match self.rejected_setting(member, &local, &steps).await? {
                Some(rejected_setting) => Ok(Some(rejected_setting)),
                None => self.conflict(member, &local, before.as_ref()).await,
            }
        })
    }

    fn unmanaged<'a>(&'a self, member: &'a MemberServices) -> UnmanagedFuture<'a> {
        Box::pin(Actuator::unmanaged(self, member))
    }

    fn converge<'a>(
        &'a self,
        member: &'a MemberServices,
        work: &'a Work,
        context: &'a StepContext,
    ) -> OutcomeFuture<'a> {
        Box::pin(async move {
            match drive(self, member, work, context).await {
                Ok(outcome) => outcome,
                Err(error) => ActOutcome::Failed(error),
            }
        })
    }

    fn occupies(&self, local: &Local<Spec>) -> Vec<String> {
        typed::<A::Spec>(local).map(|local| Actuator::occupies(self, &local)).unwrap_or_default()
    }

    fn start_order(&self, local: &Local<Spec>) -> Option<StartOrder> {
        Actuator::start_order(self, &typed::<A::Spec>(local).ok()?)
    }

    fn parallel_max(&self) -> usize {
        Actuator::parallel_max(self)
    }
}

fn inspected(steps: Vec<String>, notice: Option<Notice>) -> ActOutcome {
    if steps.is_empty() {
        ActOutcome::Converged { computed: Config::default(), steps, notice }
    } else {
        ActOutcome::Drifted { steps }
    }
}

async fn drive<A: Actuator>(
    actuator: &A,
    member: &MemberServices,
    work: &Work,
    context: &StepContext,
) -> Result<ActOutcome, HostError> {
    let local = typed::<A::Spec>(&work.local)?;
    let mut have = actuator.observe(member, &local).await?;
    let steps = actuator.steps(&local, work.intent, have.as_ref())?;
    // The existing configuration stays in use while the new one is invalid.
    if let Some(rejected_setting) = actuator.rejected_setting(member, &local, &steps).await? {
        return Err(rejected_setting.into());
    }
    for step in &steps {
        tracing::info!(object = %local.key, member = %local.member, %step, "acting");
        let acting = actuator.act(member, &local, step, context);
        tokio::select! {
            biased;
            done = acting => done?,
            () = context.cancelled(), if actuator.is_cancellable(step) => return Ok(ActOutcome::Cancelled),
        }
        member.host.after_step.iter().for_each(|hook| hook(&format!("{}: {step}", local.key)));
        if actuator.changes_object(step) {
            return Ok(ActOutcome::Cancelled);
        }
    }
    if !steps.is_empty() {
        have = actuator.observe(member, &local).await?;
        must_be_done(actuator, &local, work.intent, have.as_ref())?;
    }
    let steps = steps.iter().map(ToString::to_string).collect();
    Ok(match (work.intent, &have) {
        (Intent::Present, Some(have)) => {
            actuator.converged(member, &work.local, have);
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
        Some(step) => Err(HostError::transient(
            format!("reconcile {}", local.key),
            ReasonCode::NotConverged,
            format!("a step is still needed after all others: {step}"),
        )),
    }
}

pub(crate) fn typed<S: DeserializeOwned>(local: &Local<Spec>) -> Result<Local<S>, HostError> {
    let spec = local.spec.read().map_err(|cause| {
        HostError::permanent(format!("read the spec of {}", local.key), ReasonCode::UnreadableSpec, cause)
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
