//! Forms a cluster of the members that have a `remote`: the target becomes the first member, and the others join it.
//!
//! `reading` asks the servers, `decision` turns their answers into steps or refusals, `projection` gives the planner the cluster
//! as it will be, and `perform` makes the steps. There is no journal: each plan asks the servers how far they have got.

mod contents;
mod decision;
mod operations;
mod perform;
pub mod pins;
mod projection;
mod reading;
mod step;

use crate::checks::inquiry;
use crate::link::ServerLink;
use crate::planning::{self, FurtherInput};
use crate::snapshot::ServerSnapshot;
use crate::write::apply::{check, plan_request};
use crate::write::bookkeeping;
use crate::write::control::ApplyControl;
use seedbed_api::{ApplyRequest, PlanRequest};
use seedbed_model::{ClusterState, Code, Key, suggest};
use seedbed_plan::{Action, Plan, PlannedChange};
use seedbed_target::{Outage, TargetError, TargetErrorKind};

pub use reading::MemberRemotes;
use step::FormationStep;

/// A plan, the state that it was made on, and the bootstrap and joins among its changes.
pub(crate) struct WholePlan {
    pub plan: Plan,
    pub state: ClusterState,
    steps: Vec<FormationStep>,
}

/// Plans a request. Without `remotes`, and for a part of the manifests, the members stay as they are.
pub(crate) async fn plan(
    (link, remotes): (&ServerLink, Option<&MemberRemotes>),
    request: &PlanRequest,
    snapshot: &ServerSnapshot,
) -> Result<WholePlan, TargetError> {
    let servers = match remotes.filter(|_| request.selection.is_everything()) {
        Some(remotes) => reading::read(remotes, &request.desired, snapshot).await?,
        None => Vec::new(),
    };
    let (steps, findings) = decision::decide(servers, &request.desired, snapshot)?;
    let further = FurtherInput::read(link, (request, None), snapshot).await?;
    let planning::ServerPlan { mut plan, state, .. } =
        planning::plan(request, &projection::formed(snapshot, &steps), &further)?;
    plan.barred.extend(inquiry::of_plan(link, &snapshot.info, &plan, &state).await?);
    step::add_to(&mut plan, &steps);
    plan.notes.extend(findings);
    Ok(WholePlan { plan, state, steps })
}

/// Makes the bootstrap and the joins of an apply, under its lock. Returns the request for the rest, if there were any.
pub(crate) async fn form(
    (link, remotes, control): (&ServerLink, &MemberRemotes, &ApplyControl),
    apply: &ApplyRequest,
    last: Option<&ServerSnapshot>,
) -> Result<Option<ApplyRequest>, TargetError> {
    if !apply.selection.is_everything() || reading::missing(&apply.desired, last).next().is_none() {
        return Ok(None);
    }
    let (_running, request) = (control.begin().await, plan_request(apply));
    let work = async {
        let WholePlan { plan: shown, steps, .. } =
            plan((link, Some(remotes)), &request, &link.snapshot().await?).await?;
        check(&shown, apply)?;
        for (done, step) in steps.iter().enumerate() {
            perform::step(step, (link, &remotes.pins, control)).await.map_err(|it| unfinished(it, &steps[..done]))?;
        }
        let rest = rest_of(&shown, link, &request).await.map_err(|it| unfinished(it, &steps))?;
        Ok(Some(ApplyRequest { expect: Some(rest.digest), ..apply.clone() }))
    };
    bookkeeping::lock(link, control).await?.during(Box::pin(work)).await
}

/// The plan for the formed cluster. It may do only what was shown.
async fn rest_of(shown: &Plan, link: &ServerLink, request: &PlanRequest) -> Result<Plan, TargetError> {
    let rest = plan((link, None), request, &link.snapshot().await?).await?.plan;
    if let Some(error) = rest.barred.first() {
        return Err(TargetError::invalid(format!("the cluster is formed, but the rest is refused: {}", error.message)));
    }
    let is_shown = |change: &PlannedChange| {
        let is_same = |it: &PlannedChange| {
            (it.action == change.action || it.key.kind.as_str() == Key::MEMBER)
                && it.restarts == change.restarts
                && change.fields.iter().all(|field| field.computed || it.fields.contains(field))
        };
        change.action == Action::Adopt || shown.changes.iter().any(|it| it.key == change.key && is_same(it))
    };
    match rest.changes.iter().find(|change| !is_shown(change)) {
        Some(PlannedChange { key, .. }) => Err(TargetError::not_ready(format!(
            "the cluster is formed, and {key} needs a change that the plan has not shown: see `{}`",
            suggest!("plan")
        ))),
        None => Ok(rest),
    }
}

fn unfinished(error: TargetError, done: &[FormationStep]) -> TargetError {
    let done: Vec<String> = done.iter().map(FormationStep::to_string).collect();
    let finding = Code::PartlyApplied
        .error(error.message.clone())
        .helping(format!("done: {}", if done.is_empty() { "nothing".to_owned() } else { done.join(", ") }))
        .helping("when the cause is removed, the next apply continues with the rest");
    TargetError { kind: error.kind.after_changes(), findings: vec![finding], ..error }
}

/// An error of the apply that follows the joins. It must not claim that nothing was changed.
pub(crate) fn after_forming(error: TargetError) -> TargetError {
    match error.kind {
        TargetErrorKind::PartlyDone(_) | TargetErrorKind::Unavailable(_) | TargetErrorKind::TrialFailed => error,
        TargetErrorKind::Refused(_) | TargetErrorKind::Stale => TargetError {
            kind: TargetErrorKind::PartlyDone(Outage::NotReady),
            message: "the cluster is formed, and has changed before the rest was applied: apply again".to_owned(),
            ..error
        },
    }
}
