//! How one site is doing, in a few words. `status` of all sites and the page of a controller both show it.

use std::collections::{BTreeMap, BTreeSet};

use futures_util::future::try_join;

use crate::session::Session;
use seedbed_gitops::convergence::view_of;
use seedbed_kinds::hold;
use seedbed_kinds::source::{Reason, SourceState, SourceStatus};
use seedbed_model::{Key, Phase, plural};
use seedbed_status::{DisplayTime, RowState, StatusView};
use seedbed_target::TargetError;

/// One site, as its server has it.
#[derive(Clone, Debug)]
pub struct SiteStanding {
    /// The status of its source or controller; `None` if nothing has ever followed it.
    pub status: Option<SourceStatus>,
    /// The number of its objects.
    pub objects: usize,
    /// Those that have not converged, each with its state.
    pub open: Vec<(Key, RowState)>,
    /// Whether all of these wait for a member or a person.
    pub is_blocked: bool,
    /// Those that somebody has changed, each with whether it is held.
    pub drifted: BTreeMap<Key, bool>,
    /// Whether the server has a part that it knows nothing current of.
    is_partial: bool,
}

impl SiteStanding {
    /// Asks the server.
    ///
    /// # Errors
    /// When it does not answer.
    pub async fn read(name: &str, session: &Session) -> Result<Self, TargetError> {
        let target = session.target();
        let objects = async { target.with_sources(target.read(&[]).await?, &[]).await };
        let (reply, changes) = try_join(objects, target.manual_changes()).await?;
        let record = reply.objects.iter().find(|object| object.key == SourceStatus::key(name));
        let status = record
            .and_then(|record| record.spec.read::<SourceStatus>().ok())
            .filter(|status| !status.reader.is_empty());

        let view = view_of(name, &reply);
        let rows = view.iter().flat_map(|view| &view.rows);
        let mut open: Vec<_> =
            rows.clone().filter(|row| !row.is_converged).map(|row| (row.key.clone(), RowState::of(row))).collect();
        // An object that an apply could not create has no owner yet.
        let uncreated = reply.objects.iter().filter(|it| it.phase == Phase::Errored && it.management.source.is_none());
        open.extend(uncreated.map(|object| (object.key.clone(), RowState::Phase(Phase::Errored))));

        let of_others = reply.objects.iter().filter(|object| object.management.source.as_deref() != Some(name));
        let of_others: BTreeSet<&Key> = of_others.map(|object| &object.key).collect();
        let held = hold::held(&reply.objects, DisplayTime::here().after(std::time::Duration::ZERO));
        let drifted = changes.items.into_iter().map(|item| item.key).filter(|key| !of_others.contains(key));
        let drifted = drifted.map(|key| (key.clone(), held.contains_key(&key))).collect();
        let is_blocked = view.as_ref().is_some_and(StatusView::is_blocked);
        let is_partial = reply.outdated.is_some() || !target.unread_lists().is_empty();
        Ok(Self { status, objects: rows.count(), open, is_blocked, drifted, is_partial })
    }

    /// The commit in force, or else the digest of the set; `None` if no loop has applied one.
    pub fn in_force(&self) -> Option<&str> {
        let status = self.status.as_ref()?;
        [&status.commit, &status.digest].into_iter().find_map(|name| name.get(..12))
    }

    /// The state of its source.
    pub fn state(&self) -> &'static str {
        match &self.status {
            Some(status) => RowState::Source(status.state).word(),
            None if self.objects == 0 => "Not applied",
            None => "Applied by hand",
        }
    }

    /// Such as `2 objects, 1 held`.
    pub fn drift(&self) -> String {
        match (self.drifted.len(), self.drifted.values().filter(|is_held| **is_held).count()) {
            (0, _) if self.is_partial || self.objects == 0 => "unknown".to_owned(),
            (0, _) => "none".to_owned(),
            (all, 0) => plural(all, "object"),
            (all, held) => format!("{}, {held} held", plural(all, "object")),
        }
    }

    /// Such as `1 degraded, 2 restart needed`.
    pub fn health(&self) -> String {
        let mut counts: BTreeMap<String, usize> = BTreeMap::new();
        for (_, state) in &self.open {
            *counts.entry(state.word().to_lowercase()).or_default() += 1;
        }
        let parts: Vec<String> = counts.iter().map(|(word, count)| format!("{count} {word}")).collect();
        match parts.is_empty() {
            true if self.is_partial || self.objects == 0 => "unknown".to_owned(),
            true => "healthy".to_owned(),
            false => parts.join(", "),
        }
    }

    /// Whether its newest set is in force and works. As for `status` of its server, drift and a suspension do not count.
    pub fn is_converged(&self) -> bool {
        let is_followed = match &self.status {
            Some(status) => status.reason == Reason::Applied || status.state == SourceState::Suspended,
            None => self.objects > 0,
        };
        is_followed && self.open.is_empty() && !self.is_partial
    }
}
