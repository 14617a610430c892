//! The health of a source's objects. A source whose manifests are applied may still have objects that fail.

use serde::Serialize;

use seedbed_model::{Object, Phase, plural};
use seedbed_status::{DEGRADED, Row, State};

/// How many objects of a source are in which condition.
#[derive(Serialize)]
pub struct SourceHealth {
    /// `Healthy`, `Progressing`, `Degraded` or `unknown`.
    pub state: &'static str,
    total: usize,
    failing: usize,
    progressing: usize,
}

impl SourceHealth {
    pub fn of(objects: &[(&Object, &Row)]) -> Self {
        let failing = objects.iter().filter(|(object, row)| fails(object, row)).count();
        let progressing = objects.iter().filter(|(object, row)| !row.is_converged && !fails(object, row)).count();
        let state = match (failing, progressing) {
            _ if objects.iter().any(|(_, row)| !row.is_known) => "unknown",
            (0, 0) => "Healthy",
            (0, _) => "Progressing",
            _ => DEGRADED,
        };
        Self { state, total: objects.len(), failing, progressing }
    }

    /// Such as `4 healthy, 3 failing`.
    pub fn counts(&self) -> String {
        if self.state == "unknown" || self.total == 0 {
            return self.total.to_string();
        }
        let healthy = self.total - self.failing - self.progressing;
        let all = [(healthy, "healthy"), (self.progressing, "progressing"), (self.failing, "failing")];
        let parts: Vec<String> =
            all.iter().filter(|it| it.0 > 0).map(|(count, word)| format!("{count} {word}")).collect();
        parts.join(", ")
    }

    pub fn sentence(&self) -> String {
        let owned = plural(self.total, "object");
        match self.failing {
            1 if self.state == DEGRADED => format!("It owns {owned}, and 1 is failing."),
            failing if self.state == DEGRADED => format!("It owns {owned}, and {failing} are failing."),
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
