//! The status of every object on every member, as a value that `status`, `apply` and the web page show.

pub mod backups;
mod cell;
mod notice;
pub mod problems;
mod row_state;
pub mod source_health;
mod source_message;
pub mod upgrade;
mod verdict;
mod wire;

use std::collections::{BTreeMap, BTreeSet};

use seedbed_api::{ObjectsReply, RunningStep};
use seedbed_kinds::follow_up::{FollowUp, InstanceTurn};
use seedbed_kinds::{self as kinds, Export};
use seedbed_model::{
    CollectMap as _, Generation, Key, LastSeen, LeftoverCause, LogFault, MemberConditions, MemberName, Object,
    OrderBy as _, Outdated, Phase, PlacementPolicy, ReasonCode, Revision, Timestamp, natural_order,
};
use seedbed_plan::RolloutProgress;
use seedbed_plan::turns;

pub use cell::{Cell, HELD_BACK, State};
pub use notice::StatusNotice;
pub use row_state::{RowState, RowStates};
pub use source_message::source_message;
pub use time::{DisplayTime, Skew, rfc3339, spoken};
pub use verdict::ObjectVerdict;

/// The objects of one answer of a daemon.
#[derive(Clone, Debug)]
pub struct StatusView {
    /// The revision of the state.
    pub revision: Revision,
    /// The members, in the order of their names: `node2` before `node10`.
    pub members: Vec<MemberName>,
    /// Members that do not answer, with the time of their last sign of life.
    pub silent: BTreeMap<MemberName, Timestamp>,
    /// Those of them that have been silent for `cluster.offline_threshold`.
    pub offline: BTreeSet<MemberName>,
    /// Why the data is outdated, if it is.
    pub outdated: Option<Outdated>,
    /// Members that answer, with trouble in their log.
    pub log_faults: BTreeMap<MemberName, LogFault>,
    /// The conditions of the members' machines; only in a view of all objects.
    pub conditions: MemberConditions,
    /// One row for each object.
    pub rows: Vec<Row>,
    /// Further notices. A view of some objects has only those of stalled sources among them.
    pub notices: Vec<StatusNotice>,
    /// The long steps of the members at these objects: see [`Self::with_steps`].
    pub steps: Vec<RunningStep>,
}

/// One object.
#[derive(Clone, Debug)]
pub struct Row {
    /// Its key.
    pub key: Key,
    /// Its phase: where it is on its way from defined to created.
    pub phase: Phase,
    /// Its generation, which counts its changes.
    pub generation: Generation,
    /// Whether it is a record, which no member realises.
    pub is_record: bool,
    /// Whether the data of the row is current.
    pub is_known: bool,
    /// Whether there is nothing left to do.
    pub is_converged: bool,
    /// What keeps it from having converged, although its members have done all their work.
    pub shortfall: Option<Shortfall>,
    /// Its status on each member that holds it.
    pub cells: BTreeMap<MemberName, Cell>,
    /// The progress of its rollout, if that is in waves.
    pub waves: Option<WaveProgress>,
}

/// What only a person or another commit supplies.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Shortfall {
    /// The instance runs without a change that it takes up at its next start.
    Restart,
    /// The same for a rebuild.
    Rebuild,
    /// The object has left the files, and its source may not delete it.
    Prune,
}

impl Shortfall {
    /// The state in a table.
    pub fn word(self) -> &'static str {
        match self {
            Self::Restart => "Restart needed",
            Self::Rebuild => "Rebuild needed",
            Self::Prune => "Not pruned",
        }
    }
}

/// A rollout in waves of members.
#[derive(Clone, Debug)]
pub struct WaveProgress {
    /// The members of each wave.
    pub order: Vec<Vec<MemberName>>,
    /// The log entry that started it.
    pub id: Revision,
    /// The current wave, counted from 0.
    pub wave: usize,
    /// How many members may fail before it stops.
    pub max_failures: usize,
    /// The members that have failed.
    pub failed: Vec<MemberName>,
    /// Whether it has stopped: no other member starts.
    pub is_stopped: bool,
}

/// Whether the status of all objects includes this one. `cluster` lists members and certificates; internal records are
/// not listed. An object of unknown kind is listed if members hold it.
fn is_listed(object: &Object) -> bool {
    match kinds::of(&object.key) {
        Some(known) => is_listed_kind(known),
        None => object.placement_policy != PlacementPolicy::Record,
    }
}

fn is_listed_kind(kind: &dyn kinds::Kind) -> bool {
    !kind.words().section.is_empty() && kind.handling().export == Export::Always
}

impl StatusView {
    /// The view of a reply: only of these objects if `keys` is not empty.
    pub fn of(reply: &ObjectsReply, keys: &[Key]) -> Self {
        let silent = silent(&reply.liveness);
        let wanted: BTreeSet<&Key> = keys.iter().collect();
        let is_wanted = |object: &&Object| {
            if keys.is_empty() {
                is_listed(object)
            } else {
                wanted.contains(&object.key) || wanted.contains(&object.key.unlocated())
            }
        };
        let waves = RolloutProgress::of_all(&reply.objects);
        let outdated = reply.outdated.clone();
        let here = outdated.as_ref().map(|outdated| &outdated.member);
        let stopped = stopped_turns(&reply.objects, &silent);
        let replicated = replicas::complete(&reply.objects);
        let mut notices = StatusNotice::of(&reply.objects, &reply.liveness);
        let leftovers = notice::leftovers(reply);
        let held_back = leftovers.iter().filter(|leftover| leftover.cause == LeftoverCause::HeldBack);
        let held_back: BTreeSet<Key> = held_back.map(|leftover| leftover.key.clone()).collect();
        notices.extend(leftovers.into_iter().map(StatusNotice::Leftover));
        let row = |object| {
            let mut row = Row::of(object, &silent, &waves).with_follow_up(object, &stopped);
            row.is_converged &= !notices.iter().any(|it| it.stalls(&row.key));
            replicas::note_replica(row, &replicated).known_on(here).with_shortfall(&held_back)
        };
        let rows = reply.objects.iter().filter(is_wanted).map(row).collect::<Vec<_>>();
        let mut members: Vec<MemberName> = reply.liveness.keys().cloned().collect();
        members.extend(rows.iter().flat_map(|row| row.cells.keys().cloned()));
        members.sort();
        members.dedup();
        members.order_by(|member| natural_order(member.as_str()));
        notices.retain(|it| keys.is_empty() || keys.iter().any(|key| it.is_about(key)));
        let log_faults = reply.log_faults.clone();
        let conditions = if keys.is_empty() { reply.conditions.clone() } else { MemberConditions::new() };
        let (revision, offline, steps) = (reply.revision, reply.offline.clone(), Vec::new());
        Self { revision, members, silent, offline, outdated, log_faults, conditions, rows, notices, steps }
    }

    /// The same view for whoever waits for the work of the members, which no [`Shortfall`] prolongs.
    #[must_use]
    pub fn without_shortfalls(mut self) -> Self {
        for row in &mut self.rows {
            row.is_converged |= row.shortfall.take().is_some();
        }
        self
    }

    /// The same view with those of these steps that concern its objects. They are not part of the stored state.
    #[must_use]
    pub fn with_steps(mut self, mut steps: Vec<RunningStep>) -> Self {
        steps.retain(|step| self.rows.iter().any(|row| row.key == step.key));
        self.steps = steps;
        self
    }

    /// Whether a member may be at work on one of the objects.
    pub fn is_in_progress(&self) -> bool {
        self.outdated.is_none()
            && self.rows.iter().flat_map(|row| row.cells.values()).any(|cell| cell.state.may_progress())
    }

    /// The number of converged rows.
    pub fn converged(&self) -> usize {
        self.rows.iter().filter(|row| row.is_converged).count()
    }

    /// Whether everything has converged, according to current data.
    pub fn is_converged(&self) -> bool {
        self.outdated.is_none() && self.converged() == self.rows.len()
    }

    /// The same view without the converged rows.
    pub fn open(&self) -> Self {
        Self { rows: self.rows.iter().filter(|row| !row.is_converged).cloned().collect(), ..self.clone() }
    }

    /// Whether all that is left to do waits for a member to come back, or for a person to act.
    pub fn is_blocked(&self) -> bool {
        if self.outdated.is_some() {
            return true;
        }
        // A row that waits for other instances goes on only if they do.
        let awaits_others = |row: &Row| row.open().any(|(_, cell)| cell.reason == ReasonCode::AwaitsOthers);
        let mut open = self.rows.iter().filter(|row| !row.is_converged && !awaits_others(row)).peekable();
        open.peek().is_some() && open.all(Row::is_blocked)
    }

    /// The notices that are still valid at a moment.
    pub fn notices_at(&self, display_time: &DisplayTime) -> impl Iterator<Item = &StatusNotice> {
        self.notices.iter().filter(|notice| !notice.is_over(display_time))
    }

    /// The number of placements that are done, and of all placements.
    pub fn placements(&self) -> (usize, usize) {
        let cells = || self.rows.iter().flat_map(|row| row.cells.values());
        (cells().filter(|cell| cell.is_settled).count(), cells().count())
    }
}

/// The status of an object that was created and fails on some member now.
pub const DEGRADED: &str = "Degraded";
/// The status of an object with outdated data.
const UNKNOWN: &str = "unknown";

impl Row {
    fn of(
        object: &Object,
        silent: &BTreeMap<MemberName, Timestamp>,
        progress: &BTreeMap<Revision, RolloutProgress<'_>>,
    ) -> Self {
        let waves = WaveProgress::of(object, progress);
        let is_stopped = waves.as_ref().is_some_and(|waves| waves.is_stopped);
        let cell = |member: &MemberName| Cell::of(object, member, silent.get(member).copied(), is_stopped);
        let cells: BTreeMap<_, _> =
            object.placements.keys().filter_map(|member| Some((member.clone(), cell(member)?))).collect_map();
        Self {
            key: object.key.clone(),
            phase: object.phase,
            generation: object.generation,
            is_record: object.placement_policy == PlacementPolicy::Record,
            is_known: true,
            is_converged: object.is_converged() && cells.values().all(|cell| cell.is_settled),
            shortfall: None,
            cells,
            waves,
        }
    }

    /// `held_back` are the objects that their sources may not prune.
    fn with_shortfall(self, held_back: &BTreeSet<Key>) -> Self {
        let has = |reason: ReasonCode| self.cells.values().any(|cell| cell.reason == reason);
        let shortfall = match self.is_converged {
            true if held_back.contains(&self.key) => Shortfall::Prune,
            true if has(ReasonCode::RebuildFailed) => Shortfall::Rebuild,
            true if has(ReasonCode::RestartNeeded) => Shortfall::Restart,
            _ => return self,
        };
        Self { shortfall: Some(shortfall), is_converged: false, ..self }
    }

    /// The status in one word.
    pub fn status(&self) -> &'static str {
        match self.phase {
            _ if !self.is_known => UNKNOWN,
            Phase::Created if ObjectVerdict::of(self) == ObjectVerdict::Degraded => DEGRADED,
            phase => phase.status(),
        }
    }

    /// The same row with what the apply has left to do. `stopped` has the first wave that has failed in each rollout.
    fn with_follow_up(mut self, object: &Object, stopped: &BTreeMap<Revision, usize>) -> Self {
        if !FollowUp::is_open(&object.spec) {
            return self;
        }
        let awaiting;
        let (state, message) = match InstanceTurn::of(&object.spec) {
            Some(turn) if !turn.awaits.is_empty() => {
                awaiting = format!(
                    "its wave waits, because {} was removed before it was ready: apply its manifest again, or another change",
                    turn.awaits[0]
                );
                (State::Stopped, awaiting.as_str())
            }
            Some(turn) if stopped.get(&turn.rollout).is_some_and(|wave| *wave < turn.wave) => {
                match turn.keeps_running {
                    true => (
                        State::Stopped,
                        "its files are not written, because an instance of an earlier wave is not ready",
                    ),
                    false => (
                        State::Stopped,
                        "it is not restarted or rebuilt, because an instance of an earlier wave is not ready",
                    ),
                }
            }
            Some(_) if turns::is_interrupted(object) => {
                (State::Stopped, "it was stopped in its wave, and later waves wait until it is ready: start it again")
            }
            Some(turn) if turn.keeps_running => (State::Waiting, "its files are written in its wave"),
            Some(_) => (State::Waiting, "it is restarted or rebuilt in its wave"),
            None if object.key.location.is_none() => (
                State::Waiting,
                "the instance that it replaces is still to be deleted; if either was used since the copy, delete one of them",
            ),
            None => (State::Waiting, "the volume that it replaces is still to be deleted"),
        };
        let only_waits = |cell: &Cell| cell.state == State::Waiting && cell.reason == ReasonCode::Unhealthy;
        for cell in
            self.cells.values_mut().filter(|cell| cell.is_settled || state == State::Stopped && only_waits(cell))
        {
            cell.is_settled = false;
            if cell.state != State::Offline {
                (cell.state, cell.reason, cell.message) = (state, ReasonCode::FollowUp.to_string(), message.to_owned());
            }
        }
        Self { is_converged: false, ..self }
    }

    /// The same row with outdated data, in which only the status on `here` is known.
    fn known_on(mut self, here: Option<&MemberName>) -> Self {
        let Some(here) = here else { return self };
        for (_, cell) in self.cells.iter_mut().filter(|(member, _)| *member != here) {
            (cell.state, cell.is_settled) = (State::Unknown, false);
        }
        (self.is_known, self.is_converged) = (false, false);
        self
    }

    fn is_blocked(&self) -> bool {
        // Failed members try again, and the others do not start: that may take for ever.
        let is_stopped = self.waves.as_ref().is_some_and(|waves| waves.is_stopped);
        self.phase == Phase::Pending
            || self.shortfall.is_some()
            || is_stopped
            || self.open().any(|_| true) && self.open().all(|(_, cell)| cell.state.is_blocked())
    }

    /// The placements that are not done.
    pub fn open(&self) -> impl Iterator<Item = (&MemberName, &Cell)> {
        self.cells.iter().filter(|(_, cell)| !cell.is_settled)
    }
}

impl WaveProgress {
    fn of(object: &Object, all: &BTreeMap<Revision, RolloutProgress<'_>>) -> Option<Self> {
        let waves = object.management.waves.as_ref()?;
        let progress = all.get(&waves.id)?;
        Some(Self {
            order: waves.order.clone(),
            id: waves.id,
            wave: progress.wave(),
            max_failures: waves.max_failures,
            failed: progress.failed().into_iter().cloned().collect(),
            is_stopped: progress.is_stopped(),
        })
    }
}

/// For each rollout of restarts and rebuilds, the first wave with an instance that waits for a person or a member.
fn stopped_turns(objects: &[Object], silent: &BTreeMap<MemberName, Timestamp>) -> BTreeMap<Revision, usize> {
    let mut stopped = BTreeMap::new();
    for (object, turn) in objects.iter().filter_map(|object| Some((object, InstanceTurn::of(&object.spec)?))) {
        let mut cells =
            object.assigned().filter_map(|(member, _)| Cell::of(object, member, silent.get(member).copied(), false));
        if !turn.awaits.is_empty()
            || turns::is_interrupted(object)
            || cells.any(|cell| cell.state == State::Offline || turn.is_due && cell.state.is_blocked())
        {
            stopped
                .entry(turn.rollout)
                .and_modify(|wave: &mut usize| *wave = turn.wave.min(*wave))
                .or_insert(turn.wave);
        }
    }
    stopped
}

fn silent(liveness: &BTreeMap<MemberName, LastSeen>) -> BTreeMap<MemberName, Timestamp> {
    let silent = liveness.iter().filter(|(_, seen)| !seen.reachable);
    silent.map(|(member, seen)| (member.clone(), seen.heard)).collect_map()
}

pub mod diagnosis;
pub mod replicas;
pub mod time;
