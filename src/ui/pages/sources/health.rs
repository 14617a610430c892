//! The health of a source's objects. A source whose manifests are applied may still have objects that fail.

use std::collections::BTreeSet;

use serde::Serialize;

use seedbed_model::{Key, Object, Phase, plural};
use seedbed_status::{DEGRADED, HELD_BACK, Row, State};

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
    /// `held` has the objects that are on hold, which may differ from their declaration.
    pub fn of(objects: &[(&Object, &Row)], held: &BTreeSet<Key>) -> Self {
        let mut health = Self { total: objects.len(), ..Self::default() };
        for (object, row) in objects {
            *match row.is_converged {
                _ if fails(object, row) => &mut health.failing,
                _ if row.cells.values().any(|cell| cell.state == State::Stopped) => &mut health.held_back,
                false => &mut health.progressing,
                true if held.contains(&object.key) => &mut health.on_hold,
                true => &mut health.healthy,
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

    pub fn sentence(&self) -> String {
        let owned = plural(self.total, "object");
        match self.failing {
            1 if self.state == DEGRADED => format!("It owns {owned}, and 1 is failing."),
            failing @ 2.. if self.state == DEGRADED => format!("It owns {owned}, and {failing} are failing."),
            _ => format!("It owns {owned}."),
        }
    }
}

/// An object on a silent member has converged once, but nothing shows that it still works.
fn fails(object: &Object, row: &Row) -> bool {
    object.is_lost()
        || [DEGRADED, Phase::Errored.status()].contains(&row.status())
        || row.cells.values().any(|cell| matches!(cell.state, State::Stalled | State::Offline | State::Drifted))
}
