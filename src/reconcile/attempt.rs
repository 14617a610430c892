//! One attempt to reconcile one object: the kind observes the host, decides and acts. This file decides nothing.

use super::task::{Actor, Task};
use seedbed_host::{HostError, MemberServices, StepContext};
use seedbed_kinds::{ActOutcome, Intent};
use seedbed_model::{Config, ReasonCode};

/// A finished attempt.
pub(super) struct FinishedAttempt {
    pub task: Task,
    pub outcome: ActOutcome,
    pub took_ms: u64,
}

/// Runs one attempt.
pub(super) async fn attempt(services: MemberServices, task: Task, context: StepContext) -> FinishedAttempt {
    let (member, clock) = (&services, &services.host.clock);
    let begun = clock.now();
    let outcome = match task.actor {
        Actor::Node(actuator) if task.left.is_some() => actuator.inspect(member, &task.work).await,
        Actor::Node(actuator) => actuator.converge(member, &task.work, &context).await,
        Actor::Nothing => match task.work.intent {
            Intent::Present => ActOutcome::Converged { computed: Config::default(), steps: Vec::new(), notice: None },
            Intent::Absent => ActOutcome::Gone,
        },
        Actor::Unknown => ActOutcome::Failed(unknown_kind(&task)),
    };
    FinishedAttempt { took_ms: clock.now().since_ms(begun), task, outcome }
}

fn unknown_kind(task: &Task) -> HostError {
    let cause = format!("this version does not know the kind `{}`", task.object.key.kind);
    HostError::permanent(format!("reconcile {}", task.object.key), ReasonCode::UnknownKind, cause)
        .hinting("a newer version has written it: upgrade this member")
}
