//! The health of an instance, and what it uses.

use maud::{Markup, html};
use serde::Serialize;
use serde_json::json;

use super::super::hosts::addresses;
use crate::budget::clipped;
use crate::parts::{badge, facts, mebibytes, prose};
use seedbed_api::InstanceState;
use seedbed_kinds::instance::power;
use seedbed_kinds::instance::service::health::HealthCheck;
use seedbed_model::{Object, ReasonCode};
use seedbed_status::{Cell, Row, State, spoken};

const UNKNOWN: &str = "unknown";

/// How an instance is doing.
#[derive(Serialize)]
pub struct Vitals {
    /// `None` when nothing is checked.
    health: Option<&'static str>,
    health_message: String,
    /// `None` when its member does not answer.
    state: Option<InstanceState>,
}

impl Vitals {
    pub fn of(object: &Object, row: &Row, state: Option<InstanceState>) -> Self {
        let cell = object.assigned().find_map(|(member, _)| row.cells.get(member));
        let (health, health_message) = match cell {
            Some(cell) if row.is_known => health(cell, !HealthCheck::of(&object.spec).is_empty(), power::is_up(object)),
            Some(_) | None => (Some(UNKNOWN), ""),
        };
        Self { health, health_message: clipped(health_message), state }
    }

    pub fn power(&self) -> &str {
        self.state.as_ref().map_or(UNKNOWN, |state| &state.status)
    }

    pub fn html(&self) -> Markup {
        html! {
            article class="card" {
                p { @if let Some(health) = self.health { (badge(health)) " " } (prose(&self.health_message)) }
                @if let Some(state) = self.state.as_ref().filter(|state| state.pid > 0) { (usage(state)) }
            }
        }
    }
}

/// An instance is healthy only if a check has passed for its newest declaration.
fn health(cell: &Cell, has_check: bool, is_up: bool) -> (Option<&'static str>, &str) {
    match cell.state {
        State::Offline | State::Unknown => (Some(UNKNOWN), "Its member does not answer."),
        _ if cell.reason == ReasonCode::Unhealthy => (Some("Unhealthy"), &cell.message),
        _ if cell.reason == ReasonCode::Starting => (Some("Starting"), &cell.message),
        state if !cell.is_settled || state != State::Ready => (Some(state.label()), &cell.message),
        _ if !has_check => (None, "It has no health check."),
        _ if !is_up => (None, "Its health check runs only while it is running."),
        _ => (Some("Healthy"), "Its health check passes."),
    }
}

fn usage(state: &InstanceState) -> Markup {
    let size = |bytes: u64| if bytes == 0 { String::new() } else { mebibytes(bytes) };
    let outer = || state.network.values().filter(|interface| interface.kind != "loopback").map(|it| &it.counters);
    facts(&[
        ("Addresses", addresses(&json!(state)).join(", ")),
        ("Memory", size(state.memory.usage)),
        ("Peak memory", size(state.memory.usage_peak)),
        ("CPU time", spoken(state.cpu.usage / 1_000_000)),
        ("Processes", state.processes.to_string()),
        ("Disks", size(state.disk.values().map(|disk| disk.usage).sum())),
        ("Received", size(outer().map(|it| it.bytes_received).sum())),
        ("Sent", size(outer().map(|it| it.bytes_sent).sum())),
    ])
}

#[cfg(test)]
mod tests {
    use super::*;
    use seedbed_model::Timestamp;

    #[test]
    fn only_a_passing_check_of_a_running_instance_is_healthy() {
        let unhealthy = ReasonCode::Unhealthy.to_string();
        for (state, is_settled, reason, has_check, is_up, expected) in [
            (State::Ready, true, "", true, true, Some("Healthy")),
            (State::Ready, true, "", false, true, None),
            (State::Ready, true, "", true, false, None),
            (State::Waiting, false, "", true, true, Some("waiting")),
            (State::Stopped, false, "", true, true, Some("held back")),
            (State::Stalled, false, unhealthy.as_str(), true, true, Some("Unhealthy")),
            (State::Offline, true, "", true, true, Some(UNKNOWN)),
        ] {
            let cell = Cell {
                state,
                is_settled,
                reason: reason.to_owned(),
                message: String::new(),
                can_fail_over: false,
                since: Timestamp(0),
            };
            assert_eq!(health(&cell, has_check, is_up).0, expected, "{cell:?}");
        }
    }
}
