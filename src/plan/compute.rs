//! Computes a plan: every declared object is compared with the stored one, and all changes become one log entry.

use std::collections::BTreeSet;

use super::change::{Action, Impact, PlannedChange};
use super::context::{Context, HostedBy, PlanInput, WantedObjects};
use super::diff::implied::{expand, explicit};
use super::diff::object::change;
use super::diff::outcome::DiffOutcome;
use super::diff::projected::Projected;
use super::diff::subject::{ObjectFinding, PlanFindings};
use super::diff::{server_keys, takeovers};
use super::impact::liveness::offline;
use super::open_apply::arrange::{arrange, resumed};
use super::open_apply::turns;
use super::report::{FORMAT_VERSION, Plan, PlannedWrite, Summary};
use super::rules::order::order;
use super::rules::preconditions::Preconditions;
use super::rules::prune::{Pruned, prune};
use super::rules::{
    addresses, adopted_image, grant, hazards, lost, overlap, ownership, references, restricted, start_order,
};
use super::secrets;
use super::succession::{Completed, Successions};
use crate::kept::returning::Returning;
use crate::kept::roots;
use crate::overlay::Overlay;
use crate::rollback::prior_state::PriorState;
use crate::rollback::undone_files;
use crate::rules::violations;
use seedbed_kinds::hold::Hold;
use seedbed_kinds::source::SourceKind;
use seedbed_kinds::{self as kinds, Resource as _, Rng, variant};
use seedbed_model::{
    Change, ClusterState, Code, Declared, Desired, Expect, Finding, Key, PlacementPolicy, Severity, suggest,
};

/// Computes the changes that turn `state` into `desired`.
///
/// # Errors
/// All errors of the manifest, with their places. A manifest with errors is not applied in part.
pub fn plan(
    desired: &Desired,
    state: &ClusterState,
    context: &Context<'_>,
    rng: &mut dyn Rng,
) -> Result<Plan, Vec<Finding>> {
    let (plan, findings) = compute(PlanGoal::of(desired, HostedBy::Seedbed), state, context, rng);
    if findings.has_error() { Err(findings.all) } else { Ok(plan) }
}

/// The same plan for display: errors are shown among the changes. A plan with errors commits nothing.
pub fn preview(desired: &Desired, state: &ClusterState, context: &Context<'_>, rng: &mut dyn Rng) -> Plan {
    for_display(compute(PlanGoal::of(desired, HostedBy::Seedbed), state, context, rng))
}

/// The same for LXD or Incus: what only Seedbed cannot host is no error.
pub fn preview_for_lxd(desired: &Desired, state: &ClusterState, context: &Context<'_>, rng: &mut dyn Rng) -> Plan {
    for_display(compute(PlanGoal::of(desired, HostedBy::Lxd), state, context, rng))
}

/// The plan with its errors among the changes.
pub(crate) fn for_display((plan, findings): (Plan, PlanFindings)) -> Plan {
    let barred: Vec<Finding> = findings.all.into_iter().filter(Finding::is_error).collect();
    if barred.is_empty() { plan } else { Plan { barred, planned_write: PlannedWrite::default(), ..plan } }
}

/// What a plan is to reach, and on which kind of target.
pub(crate) struct PlanGoal<'a> {
    pub desired: &'a Desired,
    pub hosts: HostedBy,
    /// The objects whose deletions the caller adds. They may still use the earlier name of a renamed one.
    pub removed: &'a [Key],
    /// See [`PlanInput::unchecked`].
    pub unchecked: BTreeSet<Key>,
    /// The objects that a rollback restores.
    pub past: Option<&'a PriorState>,
}

impl<'a> PlanGoal<'a> {
    /// The goal of an ordinary apply.
    pub fn of(desired: &'a Desired, hosts: HostedBy) -> Self {
        Self { desired, hosts, removed: &[], unchecked: BTreeSet::new(), past: None }
    }
}

/// The plan and all findings. A plan with errors among its findings is only for display.
pub(crate) fn compute(
    goal: PlanGoal<'_>,
    state: &ClusterState,
    context: &Context<'_>,
    rng: &mut dyn Rng,
) -> (Plan, PlanFindings) {
    let (mut plan, mut findings) = with_returning(&goal, &[], state, context, rng);
    let (mut returning, mut remarks) = match goal.past {
        Some(past) => (Returning::of_rollback(&plan, past, state), Vec::new()),
        None => Returning::of_manifest(&plan, goal.desired, state, context),
    };
    if !returning.is_empty() {
        (plan, findings) = with_returning(&goal, &returning, state, context, rng);
    }
    // Data that is only kept by default refuses no manifest. The objects that are refused with it begin empty, and if the plan
    // is still refused, all such objects do.
    for only_refused in [true, false] {
        if goal.past.is_some() || !findings.has_error() {
            break;
        }
        let is_given_up = |candidate: &mut Returning<'_>| {
            let is_refused = findings.errors().any(|(subject, _)| subject == Some(&candidate.object.key));
            candidate.is_kept_by_default() && (is_refused || !only_refused)
        };
        let given_up: Vec<Returning<'_>> = returning.extract_if(.., is_given_up).collect();
        if !given_up.is_empty() {
            remarks.extend(given_up.iter().filter_map(Returning::begins_empty));
            (plan, findings) = with_returning(&goal, &returning, state, context, rng);
        }
    }
    plan.notes.extend(remarks.iter().filter(|it| !it.is_error()).cloned());
    findings.all.extend(remarks);
    (plan, findings)
}

fn with_returning(
    goal: &PlanGoal<'_>,
    returning: &[Returning<'_>],
    stored: &ClusterState,
    context: &Context<'_>,
    rng: &mut dyn Rng,
) -> (Plan, PlanFindings) {
    let (PlanGoal { desired, hosts, removed, past, .. }, mut state) = (goal, Overlay::of(stored));
    returning.iter().for_each(|it| state.insert(it.assumed(context)));
    let (state, hosts) = (state.state(), *hosts);
    let (mut wanted, mut findings) = (expand(desired, state, context.mode, hosts), PlanFindings::default());
    findings.all.extend(server_keys::complete(&mut wanted, state, context));
    let successions = Successions::find(&input(desired, &wanted, state, context, hosts), state, &mut findings);
    successions.take_users_along(&mut wanted);
    let assumed = successions.assumed(&wanted);
    let (unchecked, undone) = (goal.unchecked.clone(), past.map(|it| &it.added));
    let input = PlanInput { unchecked, removed, undone, ..input(desired, &wanted, &assumed, context, hosts) };
    check_declarations(desired, &input, &mut findings);

    let Compared { mut changes, unchanged, mut refused } = compare(&input, &mut findings, rng);
    let compared = changes.len();
    let mut completed = Completed::default();
    if !findings.has_error() {
        changes.extend(lost::companions(&input, &changes));
        roots::add_turns(past.iter().flat_map(|it| it.existing()), &assumed, &mut changes);
        match prune(desired, &input, &changes, &successions.leaving(), returning) {
            Ok(Pruned { changes: deletions, notes }) => {
                changes.extend(deletions);
                findings.all.extend(notes);
            }
            Err(errors) => findings.all.extend(errors),
        }
        completed = successions.complete(&assumed, &mut changes, removed).unwrap_or_else(|errors| {
            errors.into_iter().for_each(|error| findings.add(error));
            Completed::default()
        });
        for it in returning {
            completed.changes.extend(
                it.complete(&assumed, *past, &mut changes)
                    .map_err(|error| findings.about(&it.object.key, [*error]))
                    .ok(),
            );
        }
    }
    if !findings.has_error() {
        check_changes((&changes, &completed.changes), (state, &input), *past, &mut findings);
    }
    findings.all.extend(overlap::check(&input, changes.iter().map(|(_, change)| change)));
    let waves = arrange(&input, &mut changes, &completed.at_once).unwrap_or_else(|finding| {
        findings.all.push(*finding);
        None
    });
    findings.all.extend(undone_files::mark(&input, *past, &mut changes));
    crate::open_apply::leases::mark(&input, state, &mut changes);
    turns::arrange(&input, state, &mut changes, &mut findings);
    findings.all.extend(secrets::without_value(&wanted, &assumed));
    findings.all.extend(crate::diff::placement::kept_addresses(&input));
    secrets::scrub(&mut findings.all, &mut refused, &wanted);
    let unchanged = unchanged.saturating_sub(if changes.len() > compared { count_added(&changes, &wanted) } else { 0 });
    let is_refused = findings.has_error();
    findings.all.extend(returning.iter().filter(|_| past.is_none()).map(|it| it.note(is_refused)));
    let input = PlanInput { state: stored, ..input };
    let mut plan = Plan { waves, ..assemble(&input, (changes, completed.changes), unchanged, findings.all.clone()) };
    if hosts == HostedBy::Seedbed {
        plan.list_exchanged_disks(stored);
    }
    if past.is_none() {
        plan.note_moved_paths(hosts, stored);
    }
    plan.promise_retention(stored);
    plan.restore_roots(*past, stored);
    plan.planned_write.seed = rng.seed();
    plan.summary.barred = refused.len();
    for (at, planned) in refused.into_iter().rev() {
        plan.changes.insert(at.min(plan.changes.len()), planned);
    }
    plan.digest = plan.digest();
    (plan, findings)
}

/// How many objects are as declared, and are changed by a succession or a restart.
fn count_added(changes: &[(PlannedChange, Change)], wanted: &WantedObjects<'_>) -> usize {
    changes.iter().filter(|(planned, _)| planned.at.is_none() && wanted.contains_key(&planned.key)).count()
}

/// Adds the findings about all changes together.
fn check_changes(
    all @ (changes, _): (&[(PlannedChange, Change)], &[Change]),
    (state, input): (&ClusterState, &PlanInput<'_>),
    past: Option<&PriorState>,
    findings: &mut PlanFindings,
) {
    violations::check(all, (state, input), &|key| past.is_some_and(|it| it.object(key).is_some()), findings);
    if !findings.has_error() {
        findings.all.extend(restricted::after_pruning(changes, input));
    }
    // A rollback may also delete the holder of an address, after this plan is made.
    if input.context.sync_policy.is_some() {
        findings.all.extend(crate::rules::ports::clashes(changes, input.state));
    }
    if input.hosts == HostedBy::Seedbed && input.context.sync_policy.is_some() {
        findings.all.extend(addresses::clashes(changes, input.state));
        findings.all.extend(addresses::shared_by_profiles(changes, input.state));
        findings.all.extend(hazards::check(changes, input.state));
    } else if input.context.sync_policy.is_some() {
        findings.all.extend(hazards::of_any_product(changes, input.state));
    }
}

/// Adds the findings that need no comparison.
fn check_declarations(desired: &Desired, input: &PlanInput<'_>, findings: &mut PlanFindings) {
    references::check(input.wanted, input.state, input.context.mode, findings);
    findings.all.extend(unknown_source(input));
    findings.all.extend(ownership::hold_notes(input));
    findings.all.extend(takeovers::notes(desired, input));
    findings.all.extend(grant::dormant_notes(input));
    findings.all.extend(adopted_image::check(input));
    start_order::check(input, findings);
}

fn input<'a>(
    desired: &Desired,
    wanted: &'a WantedObjects<'a>,
    state: &'a ClusterState,
    context: &'a Context<'a>,
    hosts: HostedBy,
) -> PlanInput<'a> {
    let joined = state.members();
    let members = if joined.is_empty() { vec![context.here.clone()] } else { joined };
    PlanInput {
        removed: &[],
        undone: None,
        state,
        wanted,
        explicit: explicit(desired, state, context.mode, hosts),
        context,
        offline: offline(&members, context.here, context.liveness),
        members,
        held: kinds::hold::held(state.of_kind(Hold::KIND), context.liveness.at),
        resumed: resumed(state, context.sync_policy),
        hosts,
        unchecked: BTreeSet::new(),
    }
}

fn unknown_source(input: &PlanInput<'_>) -> Option<Finding> {
    let source = input.context.source().filter(|source| !ownership::source_exists(source, input.state))?;
    let help = format!("to let the cluster follow these manifests: {}", suggest!("source add {} --path DIR", source));
    Some(Code::UnknownReference.error(format!("there is no source `{source}`")).helping(help))
}

/// The comparison of the declared objects with the stored ones.
struct Compared {
    changes: Vec<(PlannedChange, Change)>,
    unchanged: usize,
    /// Changes with errors, each with its position among `changes`.
    refused: Vec<(usize, PlannedChange)>,
}

fn compare(input: &PlanInput<'_>, findings: &mut PlanFindings, rng: &mut dyn Rng) -> Compared {
    let mut projected = Projected::new(input);
    let (mut changes, mut unchanged, mut refused) = (Vec::new(), 0, Vec::new());
    for key in order(input.wanted) {
        let declared = &*start_order::with_stored_names(&key, &input.wanted[&key], input);
        match change(&key, declared, input, &mut projected, rng) {
            Ok(DiffOutcome::Changed(planned, change)) => changes.push((*planned, *change)),
            Ok(DiffOutcome::Unchanged) => unchanged += 1,
            Ok(DiffOutcome::Noted(finding)) => findings.all.push(finding),
            Ok(DiffOutcome::Refused(planned, problems)) => {
                refused.push((changes.len(), with_errors(*planned, &problems)));
                problems.into_iter().for_each(|problem| findings.add(problem));
            }
            Err(problems) => {
                refused.push((changes.len(), with_errors(refusal(&key, declared, input.state), &problems)));
                problems.into_iter().for_each(|problem| findings.add(problem));
            }
        }
    }
    Compared { changes, unchanged, refused }
}

fn refusal(key: &Key, declared: &Declared, state: &ClusterState) -> PlannedChange {
    let planned = match state.get(key) {
        Some(object) => PlannedChange::of(object, Action::Refused),
        None => PlannedChange::new(key.clone(), Action::Refused, variant(&declared.spec)),
    };
    PlannedChange { at: Some(declared.at.clone()), ..planned }
}

fn with_errors(planned: PlannedChange, problems: &[ObjectFinding]) -> PlannedChange {
    let errors = problems.iter().filter(|problem| problem.finding.is_error());
    let barred = errors.map(|error| error.statement.clone()).collect();
    let impact = if planned.action == Action::Recreate { Impact::Recreate } else { planned.impact };
    PlannedChange { barred, impact, ..planned }
}

/// `further` are changes that the plan shows as part of others.
fn assemble(
    input: &PlanInput<'_>,
    (mut changes, further): (Vec<(PlannedChange, Change)>, Vec<Change>),
    unchanged: usize,
    notes: Vec<Finding>,
) -> Plan {
    set_dependencies(&mut changes);
    let (planned, mut changes): (Vec<_>, Vec<_>) = changes.into_iter().unzip();
    changes.extend(further);
    let expect = preconditions(input, &changes);
    Plan {
        format_version: FORMAT_VERSION.to_owned(),
        digest: String::new(),
        base: input.state.revision,
        left_out: Vec::new(),
        barred: Vec::new(),
        waves: None,
        consequences: Vec::new(),
        summary: Summary::of(planned.iter()),
        unchanged,
        offline: input.offline.clone(),
        notes: notes.into_iter().filter(|finding| finding.severity != Severity::Error).collect(),
        planned_write: PlannedWrite { expect, changes, seed: None },
        changes: planned,
    }
}

/// One precondition for each object that the plan changes or relies on.
fn preconditions(input: &PlanInput<'_>, changes: &[Change]) -> Vec<Expect> {
    let mut preconditions = Preconditions::on(input.state);
    for change in changes {
        preconditions.change(change);
        let Change::Put(put) = change else { continue };
        if put.placement_policy != PlacementPolicy::Record {
            preconditions.unchanged(&Key::membership());
        }
        for key in references::relied_upon(&put.key, &put.spec, input.state) {
            preconditions.refer(&key);
        }
    }
    // Deleting the source at the same time would leave its objects with an owner that does not exist.
    if let Some(source) = input.context.source().filter(|_| !changes.is_empty()) {
        preconditions.refer(&SourceKind::key(source));
    }
    preconditions.expect()
}

fn set_dependencies(changes: &mut [(PlannedChange, Change)]) {
    let changed: BTreeSet<Key> = changes.iter().map(|(planned, _)| planned.key.clone()).collect();
    for (planned, change) in changes {
        let Change::Put(put) = change else { continue };
        let needs = references::needs(&planned.key, &put.spec);
        planned.depends_on = needs.into_iter().map(|need| need.key).filter(|key| changed.contains(key)).collect();
        planned.depends_on.dedup();
    }
}
