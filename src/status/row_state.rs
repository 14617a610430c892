//! The one state that people see for each object and source. Programs get the phase and the verdict apart.

use std::collections::{BTreeMap, BTreeSet};

use crate::notice::{leftovers, source_statuses};
use crate::{ObjectVerdict, Row, Shortfall, StatusNotice, StatusView};
use seedbed_api::ObjectsReply;
use seedbed_kinds::Resource as _;
use seedbed_kinds::source::{SourceKind, SourceState};
use seedbed_model::{Key, Phase, plural};

/// The state of an object or a source.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RowState {
    /// The object is being created or deleted, or its creation has failed.
    Phase(Phase),
    /// The object exists, or nothing is known of it.
    Verdict(ObjectVerdict),
    /// The object has converged, but somebody has changed it since its last apply.
    Drifted,
    /// The members have done their work, and something else is missing.
    Short(Shortfall),
    /// The object has left the files of a source that does not prune.
    LeftOver,
    /// The state of a source, as `source list` shows it.
    Source(SourceState),
}

impl RowState {
    /// The state in a table.
    pub fn word(self) -> &'static str {
        match self {
            Self::Phase(phase) => phase.status(),
            Self::Verdict(ObjectVerdict::Converged) => "Converged",
            Self::Verdict(ObjectVerdict::Progressing) => "Progressing",
            Self::Verdict(ObjectVerdict::HeldBack) => "Held back",
            Self::Verdict(ObjectVerdict::Degraded) => "Degraded",
            Self::Verdict(ObjectVerdict::Unknown) => "unknown",
            Self::Drifted => "Drifted",
            Self::Short(shortfall) => shortfall.word(),
            Self::LeftOver => "Left over",
            Self::Source(SourceState::Ready) => "Ready",
            Self::Source(SourceState::Reconciling) => "Reconciling",
            Self::Source(SourceState::Stalled) => "Stalled",
            Self::Source(SourceState::Suspended) => "Suspended",
        }
    }

    /// Whether nothing is left to do or to look at.
    pub fn is_well(self) -> bool {
        matches!(self, Self::Verdict(ObjectVerdict::Converged) | Self::Source(SourceState::Ready))
    }

    /// The state that follows from a row alone.
    pub fn of(row: &Row) -> Self {
        if row.is_known && row.phase != Phase::Created {
            Self::Phase(row.phase)
        } else {
            row.shortfall.map_or_else(|| Self::Verdict(ObjectVerdict::of(row)), Self::Short)
        }
    }
}

/// What the rows of a view do not say about their states.
#[derive(Clone, Debug, Default)]
pub struct RowStates {
    sources: BTreeMap<Key, SourceState>,
    drifted: BTreeSet<Key>,
    leftovers: BTreeSet<Key>,
}

impl RowStates {
    /// From a reply with the records of its sources, and the keys of the objects that have drifted.
    pub fn of(reply: &ObjectsReply, drifted: BTreeSet<Key>) -> Self {
        let statuses = source_statuses(&reply.objects, &reply.liveness);
        let sources = statuses.into_iter().map(|(name, status)| (SourceKind::key(&name), status.state)).collect();
        Self { sources, drifted, leftovers: leftovers(reply).into_iter().map(|leftover| leftover.key).collect() }
    }

    /// From a view alone, which knows no drift, and only the sources that are stalled or suspended.
    pub fn of_view(view: &StatusView) -> Self {
        let mut sources = BTreeMap::new();
        for notice in &view.notices {
            if let StatusNotice::Source { name, status } = notice {
                sources.insert(SourceKind::key(name), status.state);
            }
        }
        Self { sources, ..Self::default() }
    }

    /// The state of a row.
    pub fn state(&self, row: &Row) -> RowState {
        let own = RowState::of(row);
        if !row.is_known || row.phase != Phase::Created {
            return own;
        }
        if let Some(state) = self.sources.get(&row.key) {
            return RowState::Source(*state);
        }
        let has_drifted = self.drifted.contains(&row.key) || self.drifted.contains(&row.key.unlocated());
        match own.is_well() {
            true if has_drifted => RowState::Drifted,
            true if self.leftovers.contains(&row.key) => RowState::LeftOver,
            _ => own,
        }
    }

    /// How many of `total` objects have each state, as in `5 objects: 4 converged, 1 stalled`. `rows` may lack converged ones.
    pub(crate) fn counts(&self, rows: &[Row], total: usize) -> String {
        let mut counts: BTreeMap<String, usize> = BTreeMap::new();
        for state in rows.iter().map(|row| self.state(row)).filter(|state| !state.is_well()) {
            *counts.entry(state.word().to_lowercase()).or_default() += 1;
        }
        let converged = total.saturating_sub(counts.values().sum());
        // An object that was deleted by hand has no row.
        let shown: BTreeSet<Key> = rows.iter().map(|row| row.key.unlocated()).collect();
        let missing = self.drifted.iter().filter(|key| !shown.contains(&key.unlocated())).count();
        if missing > 0 {
            *counts.entry(RowState::Drifted.word().to_lowercase()).or_default() += missing;
        }
        let mut parts = vec![format!("{converged} converged")];
        parts.extend(counts.iter().map(|(word, count)| format!("{count} {word}")));
        format!("{}: {}", plural(total + missing, "object"), parts.join(", "))
    }
}
