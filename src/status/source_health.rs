//! The health of a source's objects. A source whose manifests are applied may still have objects that fail.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;

use super::{DEGRADED, HELD_BACK, Row, StatusView};
use crate::ObjectVerdict;
use seedbed_api::ObjectsReply;
use seedbed_kinds::hold;
use seedbed_model::{CollectMap as _, Key, Object, Timestamp, plural};

/// The objects that sources own, with their status.
pub struct SourceObjects {
    /// All objects of the cluster.
    pub reply: ObjectsReply,
    /// The status of those that a source owns.
    pub view: StatusView,
    /// The objects that are on hold, which may differ from their declaration.
    held: BTreeSet<Key>,
}

impl SourceObjects {
    /// Selects them from all objects. `now` is the cluster's time, by which holds expire.
    pub fn of(reply: ObjectsReply, now: Timestamp) -> Self {
        let owned = reply.objects.iter().filter(|it| it.management.source.is_some());
        let keys: Vec<Key> = owned.map(|it| it.key.clone()).collect();
        let held = hold::held(&reply.objects, now).into_keys().collect();
        Self { view: StatusView::of(&reply, &keys), held, reply }
    }

    /// The objects of one source.
    pub fn by(&self, source: &str) -> Vec<(&Object, &Row)> {
        let owned = self.reply.objects.iter().filter(|it| it.management.source.as_deref() == Some(source));
        let owned: BTreeMap<&Key, &Object> = owned.map(|it| (&it.key, it)).collect_map();
        self.view.rows.iter().filter_map(|row| Some((*owned.get(&row.key)?, row))).collect()
    }

    /// The health of the objects of one source.
    pub fn health(&self, source: &str) -> SourceHealth {
        SourceHealth::of(&self.by(source), &self.held)
    }
}

/// How many objects of a source are in which condition.
#[derive(Default, Serialize)]
pub struct SourceHealth {
    /// `Healthy`, `Progressing`, `Degraded` or `unknown`.
    pub state: &'static str,
    total: usize,
    failing: usize,
    held_back: usize,
    progressing: usize,
    on_hold: usize,
    healthy: usize,
}

impl SourceHealth {
    fn of(objects: &[(&Object, &Row)], held: &BTreeSet<Key>) -> Self {
        let mut health = Self { total: objects.len(), ..Self::default() };
        for (object, row) in objects {
            *match ObjectVerdict::of(row) {
                ObjectVerdict::Degraded => &mut health.failing,
                ObjectVerdict::HeldBack => &mut health.held_back,
                ObjectVerdict::Progressing | ObjectVerdict::Unknown => &mut health.progressing,
                ObjectVerdict::Converged if held.contains(&object.key) => &mut health.on_hold,
                ObjectVerdict::Converged => &mut health.healthy,
            } += 1;
        }
        health.state = match (health.failing + health.held_back, health.progressing) {
            _ if objects.iter().any(|(_, row)| !row.is_known) => "unknown",
            (0, 0) => "Healthy",
            (0, _) => "Progressing",
            _ => DEGRADED,
        };
        health
    }

    /// Such as `4 healthy, 3 failing`.
    pub fn counts(&self) -> String {
        if self.state == "unknown" || self.total == 0 {
            return self.total.to_string();
        }
        let all = [
            (self.healthy, "healthy"),
            (self.on_hold, "on hold"),
            (self.progressing, "progressing"),
            (self.held_back, HELD_BACK),
            (self.failing, "failing"),
        ];
        let parts: Vec<String> =
            all.iter().filter(|it| it.0 > 0).map(|(count, word)| format!("{count} {word}")).collect();
        parts.join(", ")
    }

    /// Such as `It owns 7 objects, and 3 are failing.`
    pub fn sentence(&self) -> String {
        let owned = plural(self.total, "object");
        match self.failing {
            1 if self.state == DEGRADED => format!("It owns {owned}, and 1 is failing."),
            failing @ 2.. if self.state == DEGRADED => format!("It owns {owned}, and {failing} are failing."),
            _ => format!("It owns {owned}."),
        }
    }
}
