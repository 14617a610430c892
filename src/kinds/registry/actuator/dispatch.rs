//! Gives each actuator the host that it was written for: the current one to built-in kinds, and the released one to the
//! kinds of other programs.

use std::collections::BTreeMap;

use serde_json::Value;

use super::erased::{AnyActuator, DryRunFuture, OutcomeFuture, PreflightFuture, UnmanagedFuture};
use super::{ActOutcome, Local, Work};
use crate::registry::inputs::{ContentInput, Inputs};
use crate::registry::start_order::StartOrder;
use seedbed_host::{HostError, MemberServices, RejectedSetting, StepContext, released};
use seedbed_model::{Key, Spec};

/// Runs the actuator of any kind on a member. Each method is that of [`AnyActuator`].
#[derive(Clone, Copy)]
pub struct MemberActuator<'a> {
    actuator: &'a dyn AnyActuator,
    member: &'a MemberServices,
}

impl<'a> MemberActuator<'a> {
    /// `actuator` is what the kind returns.
    pub fn new(actuator: &'a dyn AnyActuator, member: &'a MemberServices) -> Self {
        Self { actuator, member }
    }

    /// Computes the steps without executing them.
    pub async fn dry_run(self, work: &Work) -> Result<Vec<String>, HostError> {
        match self.actuator.built_in() {
            Some(actuator) => actuator.dry_run(self.member, work).await,
            None => self.actuator.dry_run(&self.released(), work).await,
        }
    }

    /// Makes one attempt that changes nothing.
    pub async fn inspect(self, work: &Work) -> ActOutcome {
        match self.actuator.built_in() {
            Some(actuator) => actuator.inspect(self.member, work).await,
            None => self.actuator.inspect(&self.released(), work).await,
        }
    }

    /// Checks whether the host would accept an object.
    pub async fn preflight(
        self,
        wanted: &Local<Spec>,
        before: Option<&Local<Spec>>,
    ) -> Result<Option<RejectedSetting>, HostError> {
        match self.actuator.built_in() {
            Some(actuator) => actuator.preflight(self.member, wanted, before).await,
            None => self.actuator.preflight(&self.released(), wanted, before).await,
        }
    }

    /// The unmanaged resources of the kind.
    pub async fn unmanaged(self) -> Result<BTreeMap<String, Value>, HostError> {
        match self.actuator.built_in() {
            Some(actuator) => actuator.unmanaged(self.member).await,
            None => self.actuator.unmanaged(&self.released()).await,
        }
    }

    /// Makes one attempt to converge.
    pub async fn converge(self, work: &Work, context: &StepContext) -> ActOutcome {
        match self.actuator.built_in() {
            Some(actuator) => actuator.converge(self.member, work, context).await,
            None => self.actuator.converge(&self.released(), work, context).await,
        }
    }

    fn released(self) -> released::Host {
        self.member.clone().into()
    }
}

/// The actuator of a built-in kind, as [`Resource::actuator`](crate::Resource::actuator) returns it.
pub struct BuiltIn(pub &'static dyn AnyActuator<MemberServices>);

impl AnyActuator for BuiltIn {
    fn built_in(&self) -> Option<&'static dyn AnyActuator<MemberServices>> {
        Some(self.0)
    }

    fn inputs(&self, key: &Key, spec: &Spec, found: &Inputs) -> Vec<Key> {
        self.0.inputs(key, spec, found)
    }

    fn depends_on(&self, input: &ContentInput) -> bool {
        self.0.depends_on(input)
    }

    fn dry_run<'a>(&'a self, host: &'a released::Host, work: &'a Work) -> DryRunFuture<'a> {
        Box::pin(async move { self.0.dry_run(&host.clone().into(), work).await })
    }

    fn preflight<'a>(
        &'a self,
        host: &'a released::Host,
        wanted: &'a Local<Spec>,
        before: Option<&'a Local<Spec>>,
    ) -> PreflightFuture<'a> {
        Box::pin(async move { self.0.preflight(&host.clone().into(), wanted, before).await })
    }

    fn unmanaged<'a>(&'a self, host: &'a released::Host) -> UnmanagedFuture<'a> {
        Box::pin(async move { self.0.unmanaged(&host.clone().into()).await })
    }

    fn converge<'a>(&'a self, host: &'a released::Host, work: &'a Work, context: &'a StepContext) -> OutcomeFuture<'a> {
        Box::pin(async move { self.0.converge(&host.clone().into(), work, context).await })
    }

    fn occupies(&self, local: &Local<Spec>) -> Vec<String> {
        self.0.occupies(local)
    }

    fn start_order(&self, local: &Local<Spec>) -> Option<StartOrder> {
        self.0.start_order(local)
    }

    fn parallel_max(&self) -> usize {
        self.0.parallel_max()
    }
}
