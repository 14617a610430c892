//! The status for programs: all that the screen shows, with times as RFC 3339.

use serde_json::{Map, Value, json};

use super::time::rfc3339;
use super::{Cell, DisplayTime, ObjectVerdict, Row, StatusNotice, StatusView, WaveProgress};
use seedbed_api::RunningStep;
use seedbed_model::{CollectMap as _, Outdated};

impl StatusView {
    /// The status as JSON at a moment.
    pub fn json(&self, display_time: &DisplayTime) -> Value {
        let member = |name: &seedbed_model::MemberName| {
            let silent_since = self.silent.get(name).map(|heard| rfc3339(*heard));
            let is_known = self.outdated.as_ref().is_none_or(|outdated| outdated.member == *name);
            let reachable = is_known.then_some(silent_since.is_none());
            let mut value = json!({ "name": name, "reachable": reachable, "silent_since": silent_since });
            if let Some(fault) = self.log_faults.get(name) {
                value["log_fault"] = json!(fault);
            }
            if let Some(conditions) = self.conditions.get(name) {
                value["conditions"] = json!(conditions);
            }
            value
        };
        let mut value = json!({
            "format_version": 1,
            "revision": self.revision,
            "converged": self.is_converged(),
            "members": self.members.iter().map(member).collect::<Vec<_>>(),
            "objects": self.rows.iter().map(Row::json).collect::<Vec<_>>(),
            "notices": self.notices_at(display_time).flat_map(StatusNotice::json).collect::<Vec<_>>(),
        });
        if let Some(Outdated { member, lack, age_ms, as_of, voters }) = &self.outdated {
            let as_of = as_of.map(rfc3339);
            value["outdated"] =
                json!({"member": member, "lack": lack, "age_ms": age_ms, "as_of": as_of, "voters": voters});
        }
        if !self.steps.is_empty() {
            value["steps"] = self.steps.iter().map(step).collect();
        }
        value
    }
}

fn step(step: &RunningStep) -> Value {
    let RunningStep { member, key, text, done, total } = step;
    json!({"key": key.to_string(), "member": member, "text": text, "done": done, "total": total})
}

impl Row {
    /// The row as JSON.
    pub fn json(&self) -> Value {
        let members: Map<String, Value> =
            self.cells.iter().map(|(member, cell)| (member.to_string(), cell.json())).collect_map();
        let mut value = json!({
            "key": self.key.to_string(),
            "status": self.status(),
            "generation": self.generation,
            "converged": self.is_converged,
            "verdict": ObjectVerdict::of(self).word(),
            "members": members,
        });
        if let Some(shortfall) = self.shortfall {
            value["shortfall"] = json!(shortfall.word());
        }
        if let Some(WaveProgress { order, id: _, wave, max_failures, failed, is_stopped }) = &self.waves {
            value["waves"] = json!({
                "order": order,
                "wave": wave,
                "max_failures": max_failures,
                "failed": failed,
                "stopped": is_stopped,
            });
        }
        value
    }
}

impl Cell {
    fn json(&self) -> Value {
        let Self { state, is_settled, reason, message, can_fail_over: _, since } = self;
        json!({
            "state": state.word(),
            "converged": is_settled,
            "reason": reason,
            "message": message,
            "since": rfc3339(*since),
        })
    }
}
