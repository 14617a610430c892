//! Compares one declared object with the stored one.

mod spec;

use super::applied::applied;
use super::failed_attempt::is_created;
use super::locations::awaited_member;
use super::outcome::{DiffOutcome, excluded, lost_note, management_change};
use super::placement::{Placed, place, reader};
use super::projected::Projected;
use super::subject::ObjectFinding;
use super::{fields, spelling};
use crate::change::{Action, FieldChange, Impact, MemberRow, PlannedChange};
use crate::context::{HostedBy, Mode, PlanInput};
use crate::maintenance::held;
use crate::open_apply::turns;
use crate::rules::constraints::refuse;
use crate::rules::grant;
use crate::rules::ownership::{self, Ownership};
use crate::rules::restricted;
use crate::secrets;
use crate::succession::failover::forget_earlier_members;
use seedbed_kinds::instance::{LAST_POWER, power};
use seedbed_kinds::{self as kinds, Kind, Problem, Rng, variant};
use seedbed_model::{
    Assignment, Change, Code, Config, Declared, FieldPath, Finding, Generation, Key, Management, MemberName, Object,
    Phase, PlacementPolicy, Put, Severity, Spec, Stage, suggest,
};

/// Compares one declared object with the stored one.
///
/// # Errors
/// All errors of the declaration.
pub fn change(
    key: &Key,
    declared: &Declared,
    input: &PlanInput<'_>,
    draft: &mut Projected<'_>,
    rng: &mut dyn Rng,
) -> Result<DiffOutcome, Vec<ObjectFinding>> {
    let Some(kind) = kinds::of(key) else { return Ok(DiffOutcome::Unchanged) };
    let stored = input.state.get(key);
    let Ownership { management, is_left_alone } =
        ownership::decide(key, declared, stored, input).map_err(|finding| vec![*finding])?;
    if is_left_alone {
        return Ok(stored.map_or(DiffOutcome::Unchanged, |it| management_change(it, management, declared, input)));
    }
    if let Some(outcome) = excluded(key, declared, stored)? {
        return Ok(outcome);
    }
    if let Some(note) = stored.and_then(|stored| held::note(stored, declared, input.state)) {
        return Ok(DiffOutcome::Noted(note));
    }
    if let Some(note) = awaited_member(kind, key, declared, input) {
        return Ok(DiffOutcome::Noted(note));
    }
    let respelled = stored.map(|stored| spelling::as_stored(declared, stored, &reader(input)));
    let declared = respelled.as_deref().unwrap_or(declared);
    let (mode, declared) = (ownership::mode(declared, input.context.mode), &*secrets::completed(declared, stored));
    let diff = ObjectDiff { kind, key, declared, stored, input, mode, management };
    diff.reject_any(secrets::unresolved(&declared.spec))?;
    diff.reject_any(secrets::forgotten_variables(declared, stored.filter(|_| input.context.sync_policy.is_some())))?;
    diff.reject_any(grant::ungranted(key, declared, input))?;
    let (mut spec, computed) = diff.spec(draft, rng).map_err(|problems| diff.findings(problems))?;
    stored.into_iter().for_each(|stored| turns::defer_rebuild(&mut spec, stored, &declared.spec));
    diff.reject_any(grant::ungranted_effects(key, declared, &spec, input))?;
    diff.reject_any(grant::reserved_for_users(kind, key, &spec, input))?;
    let placed = place(kind, key, &spec, declared, stored, input, draft)?;
    let must_stay = diff.relocate(&mut spec, &placed);
    if stored.is_some_and(|stored| stored.is_lost() && !stored.is_moving()) && !placed.placements.is_empty() {
        let of_data = seedbed_kinds::data::fields_of_data(key);
        spec.0.retain(|field, _| !of_data.contains(&field.as_str()));
    }
    if stored.is_some_and(|stored| placed.leaves(stored).is_some()) {
        draft.move_to(key, &placed.placements);
    }
    let applied = applied(key, (declared, &spec), &placed.declared, input);
    let Some(action) = diff.action(&spec, &placed, &applied) else {
        return Ok(stored
            .filter(|stored| stored.is_lost())
            .map_or(DiffOutcome::Unchanged, |lost| lost_note(lost, declared, "name a member: members: {NAME: {}}")));
    };
    let mut problems = diff.problems(&spec, &placed, action, draft.projects.get(&key.project));
    problems.iter_mut().for_each(|problem| turns::explain_rebuild(problem, key, &declared.spec, input));
    let may_move = must_stay.is_none();
    problems.extend(must_stay);
    if action != Action::Adopt && !input.unchecked.contains(key) {
        problems.extend(kind.check_with_others(key, &spec, draft).into_iter().filter(|it| input.hosts.minds(it.code)));
    }
    if problems.iter().any(|problem| problem.severity == Severity::Error) {
        let action = if may_move && diff.is_creatable(&spec, &placed) { Action::Recreate } else { Action::Refused };
        let findings = diff.findings(problems);
        let planned = diff.planned(action, &spec, &computed, &placed);
        return Ok(DiffOutcome::Refused(Box::new(planned), findings));
    }
    draft.set(key, &spec);
    let is_new = |member: &&MemberName| stored.is_none_or(|object| !object.placements.contains_key(*member));
    draft.load.add(&key.kind, placed.placements.keys().filter(is_new));
    draft.spread.add(key, declared, placed.placements.keys().filter(is_new));
    Ok(diff.outcome(action, spec, &computed, placed, applied))
}

/// A problem of a merged device may come from a key that only the stored one has.
fn explain_merged_device(problem: &mut Problem, stored: &Object) {
    let [field, name, ..] = problem.path.as_slice() else { return };
    if field == "devices" && stored.spec.0.get(field).is_some_and(|devices| devices.get(name).is_some()) {
        problem.help.push(format!(
            "a merge keeps the stored keys of `{name}`; to replace the device: {}",
            suggest!("apply FILE")
        ));
    }
}

struct ObjectDiff<'a> {
    kind: &'static dyn Kind,
    key: &'a Key,
    declared: &'a Declared,
    stored: Option<&'a Object>,
    input: &'a PlanInput<'a>,
    mode: Mode,
    management: Management,
}

impl ObjectDiff<'_> {
    fn reject_any(&self, problems: Vec<Problem>) -> Result<(), Vec<ObjectFinding>> {
        if problems.is_empty() { Ok(()) } else { Err(self.findings(problems)) }
    }

    fn is_defined_only(&self) -> bool {
        let is_pending = self.stored.is_some_and(|object| object.phase == Phase::Pending);
        is_pending && self.kind.placement_policy() != PlacementPolicy::Record
    }

    fn action(&self, spec: &Spec, placed: &Placed, applied: &Option<Spec>) -> Option<Action> {
        let Some(stored) = self.stored else { return Some(Action::Create) };
        let is_same = stored.spec == *spec && self.member_rows(placed).is_empty();
        let is_owned = (applied.is_none() || stored.applied == *applied) && stored.management == self.management;
        if self.is_defined_only() {
            let waits_on = is_same && is_owned && stored.applied.is_some() && !self.waits_for(placed).is_empty();
            return (!waits_on).then_some(Action::Resume);
        }
        match (is_same, stored.phase) {
            (false, _) => Some(Action::Update),
            (true, Phase::Errored) if !stored.is_lost() => Some(Action::Retry),
            (true, _) if self.is_resumed(stored) => Some(Action::Retry),
            // A rollback compares the earlier management afterwards.
            (true, _) => (!is_owned || self.input.undone.is_some()).then_some(Action::Adopt),
        }
    }

    fn is_resumed(&self, stored: &Object) -> bool {
        stored.management.waves.as_ref().is_some_and(|waves| self.input.resumed.contains(&waves.id))
    }

    /// Whether the object could be created as declared if it did not exist.
    fn is_creatable(&self, spec: &Spec, placed: &Placed) -> bool {
        let problems = self.own_problems(spec, placed);
        let is_error = |problem: &Problem| problem.severity == Severity::Error;
        // Objects in a project do not follow a change of its features.
        self.stored.is_some() && self.kind.project(self.key).is_none() && !problems.iter().any(is_error)
    }

    /// The errors of the object itself, except in fields that a newer version has stored.
    fn own_problems(&self, spec: &Spec, placed: &Placed) -> Vec<Problem> {
        let mut problems = kinds::check(self.kind, self.key, spec, &placed.placements, &Config::default());
        problems.retain(|problem| self.input.hosts.minds(problem.code));
        kinds::unless_held(problems, spec, self.stored.map(|stored| &stored.spec))
    }

    fn problems(&self, spec: &Spec, placed: &Placed, action: Action, project: Option<&Config>) -> Vec<Problem> {
        let mut problems = self.own_problems(spec, placed);
        // To `validate`, a driver that no member has is a warning: the file may be for LXD or Incus.
        let is_missing_driver = |it: &Problem| it.code == Code::UnsupportedKind && it.path == ["driver"];
        for problem in problems.iter_mut().filter(|it| action == Action::Create && is_missing_driver(it)) {
            problem.severity = Severity::Error;
        }
        if action != Action::Adopt {
            problems.extend(restricted::before_pruning(self.key, spec, project, self.input));
        }
        let Some(stored) = self.stored.filter(|_| action != Action::Adopt) else { return problems };
        for problem in problems.iter_mut().filter(|_| self.mode == Mode::Merge) {
            explain_merged_device(problem, stored);
        }
        if is_created(stored) && stored.spec != *spec {
            problems.extend(self.kind.edit(&stored.spec, spec));
            problems.extend(refuse(self.key, &stored.spec, spec, self.input.state, self.input.wanted));
        }
        for (member, config) in &placed.placements {
            let Some(placement) = stored.placements.get(member) else { continue };
            if placement.applied_generation == Generation(0) || placement.config == *config {
                continue;
            }
            let within = |mut problem: Problem| {
                problem.path.splice(0..0, ["members".to_owned(), member.0.clone()]);
                problem.message = format!("on {member}: {}", problem.message);
                problem
            };
            let edits = kinds::edit_local(self.kind, spec, &placement.config, config);
            problems.extend(edits.into_iter().map(within));
        }
        problems
    }

    /// Prepares an object with data for another member, or says why it has to stay.
    fn relocate(&self, spec: &mut Spec, placed: &Placed) -> Option<Problem> {
        let stored = self.stored.filter(|stored| !self.kind.handling().moves && stored.phase != Phase::Pending)?;
        let from = placed.leaves(stored)?;
        if let Some(to) = placed.placements.keys().find(|member| self.is_offline(member)) {
            let text = format!("it stays on {from}: {to} does not answer");
            let hint = format!("apply again when {to} is back, or name another member");
            return Some(Problem::in_value(Code::BeingRemoved, &["members"], text).helping(hint));
        }
        let is_silent = self.is_offline(from);
        let is_stopped = stored.assigned().all(|(_, it)| it.config.value(LAST_POWER) == Some("STOPPED"));
        let reason = match self.kind.relocate(stored, spec) {
            Ok(_) if is_silent && !is_stopped && !stored.is_moving() => {
                "that member, which has to stop it, does not answer"
            }
            Ok(moved) => {
                // A move by hand leaves an instance stopped that has ended. After an apply, the next plan would start it.
                let declared =
                    spec.0.remove_entry("state").filter(|(field, _)| self.declared.spec.0.contains_key(field));
                *spec = moved;
                forget_earlier_members(stored, spec);
                spec.0.extend(declared);
                return None;
            }
            Err(reason) => reason,
        };
        let text = format!("it is on {from}, and {reason}");
        if stored.assigned().any(|(_, it)| it.observed < stored.generation) || stored.awaits_takeover() {
            return Some(Problem::in_value(Code::BeingRemoved, &["members"], text).helping("apply again after that"));
        }
        let problem = Problem::in_value(Code::Immovable, &["members"], text);
        Some(problem.helping(format!("name {from} under `members`, or leave `members` out")))
    }

    /// The changes of single members.
    fn member_rows(&self, placed: &Placed) -> Vec<MemberRow> {
        let row = |(member, config): (&MemberName, &Config)| {
            // A member that lost the object, or is giving it up, gets it anew.
            let held = self.stored.and_then(|object| object.placements.get(member));
            let before = held.filter(|held| held.assignment == Assignment::Assigned).map(|held| &held.config);
            if before == Some(config) {
                return None;
            }
            let fields = fields::between_configs(self.key, before, config);
            Some(MemberRow { member: member.clone(), fields, offline: self.is_offline(member) })
        };
        placed.placements.iter().filter_map(row).collect()
    }

    fn is_offline(&self, member: &MemberName) -> bool {
        self.input.offline.iter().any(|silent| silent.member == *member)
    }

    // Records need no member, and neither do kinds without an actuator.
    fn waits_for(&self, placed: &Placed) -> Vec<MemberName> {
        if self.kind.actuator().is_none() {
            return Vec::new();
        }
        placed.placements.keys().filter(|member| self.is_offline(member)).cloned().collect()
    }

    fn planned(&self, action: Action, spec: &Spec, computed: &[FieldPath], placed: &Placed) -> PlannedChange {
        PlannedChange {
            precondition: self.stored.map(|object| object.generation),
            fields: self.fields(spec, computed),
            members: self.member_rows(placed),
            waits_for: self.waits_for(placed),
            at: Some(self.declared.at.clone()),
            ..PlannedChange::new(self.key.clone(), action, variant(spec))
        }
    }

    fn outcome(
        &self,
        action: Action,
        spec: Spec,
        computed: &[FieldPath],
        placed: Placed,
        applied: Option<Spec>,
    ) -> DiffOutcome {
        let mut planned = self.planned(action, &spec, computed, &placed);
        planned.restarts = planned.stops();
        planned.impact = if planned.restarts.is_empty() { Impact::Live } else { Impact::Restart };
        planned.fields.extend(fields::of_directives(self.stored.and_then(|it| it.applied.as_ref()), applied.as_ref()));
        let stage = if planned.is_blocked() { Stage::Define } else { Stage::Live };
        // A waiting definition needs a stored declaration, because the leader creates only declared objects later.
        let is_known = self.stored.is_some_and(|object| object.applied.is_some());
        let applied = applied.or_else(|| (stage == Stage::Define && !is_known).then(Spec::default));
        let is_interrupted = self.stored.is_some_and(|it| power::is_up(it) && placed.leaves(it).is_some());
        let mut put = Put {
            key: self.key.clone(),
            placement_policy: self.kind.placement_policy(),
            stage,
            references: kinds::references(self.key, &spec),
            spec,
            applied,
            management: self.new_management(),
            placements: placed.placements,
        };
        if is_interrupted {
            planned.interrupt(&mut put, "the instance, to move it".to_owned());
        }
        DiffOutcome::Changed(Box::new(planned), Box::new(Change::Put(put)))
    }

    fn fields(&self, spec: &Spec, computed: &[FieldPath]) -> Vec<FieldChange> {
        let before = self.stored.map(|object| &object.spec);
        let mut all = fields::between(self.key, before, spec, computed);
        // The history of an LXD or Incus is stored where its other clients can read it.
        if self.input.hosts == HostedBy::Seedbed {
            fields::show_environment(&mut all, self.stored, spec, self.input.state);
        }
        secrets::mask(
            &mut all,
            self.stored.and_then(|it| it.applied.as_ref()).into_iter().chain([&self.declared.spec]),
        );
        all.extend(fields::of_management(self.stored.map(|object| &object.management), &self.management));
        all
    }

    // Default settings are not stored.
    fn new_management(&self) -> Option<Management> {
        let is_same = self.stored.map_or(self.management.is_default(), |object| object.management == self.management);
        (!is_same).then(|| self.management.clone())
    }

    fn findings(&self, problems: Vec<Problem>) -> Vec<ObjectFinding> {
        let finding = |problem: Problem| {
            let mut finding = Finding::error(problem.code, problem.message);
            finding.severity = problem.severity;
            finding.note = problem.note;
            finding.help = problem.help;
            ObjectFinding::labelled(self.key, finding.at(self.declared.place(&problem.path)))
        };
        problems.into_iter().map(finding).collect()
    }
}
