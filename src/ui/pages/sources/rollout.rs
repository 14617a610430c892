//! The waves of the rollouts that are under way: those of members, and those of instances that restart or get files.

use std::collections::BTreeMap;

use maud::{Markup, html};
use serde::Serialize;

use crate::budget::{Excerpt, ROWS_MAX};
use crate::parts::{Tone, badge, known, table};
use crate::visit::Visit;
use seedbed_kinds::follow_up::InstanceTurn;
use seedbed_model::{CollectMap as _, Object, Revision};
use seedbed_status::{HELD_BACK, Row, State, WaveProgress};

/// So many members or instances of a wave are named.
const NAMES_MAX: usize = 12;

/// One rollout.
#[derive(Serialize)]
pub struct ShownRollout {
    /// `Members` or `Instances`.
    of: &'static str,
    waves: Excerpt<ShownWave>,
}

#[derive(Serialize)]
struct ShownWave {
    /// Counted from 1.
    number: usize,
    state: &'static str,
    /// Of instances, only those whose turn has not ended.
    names: Excerpt<String>,
}

/// The rollouts of these objects.
pub fn all(objects: &[(&Object, &Row)]) -> Vec<ShownRollout> {
    let of_members: BTreeMap<Revision, &WaveProgress> =
        objects.iter().filter_map(|(_, row)| row.waves.as_ref()).map(|waves| (waves.id, waves)).collect_map();
    let mut turns: BTreeMap<Revision, Vec<(InstanceTurn, &Row)>> = BTreeMap::new();
    for (turn, row) in objects.iter().filter_map(|(object, row)| Some((InstanceTurn::of(&object.spec)?, *row))) {
        turns.entry(turn.rollout).or_default().push((turn, row));
    }
    of_members.into_values().map(member_waves).chain(turns.values().map(|turns| instance_waves(turns))).collect()
}

fn member_waves(progress: &WaveProgress) -> ShownRollout {
    let waves = progress.order.iter().enumerate().map(|(at, members)| {
        let state = match at {
            _ if members.iter().any(|member| progress.failed.contains(member)) => "failed",
            _ if at < progress.wave => "done",
            _ if progress.is_stopped => HELD_BACK,
            _ if at == progress.wave => "progressing",
            _ => "waiting",
        };
        ShownWave::new(at, state, members.iter().map(ToString::to_string).collect())
    });
    ShownRollout { of: "Members", waves: Excerpt::first(waves.collect(), ROWS_MAX) }
}

/// A turn is removed when it ends, so a wave without one is done.
fn instance_waves(turns: &[(InstanceTurn, &Row)]) -> ShownRollout {
    let last = turns.iter().map(|(turn, _)| turn.wave).max().unwrap_or_default();
    let waves = (0..=last).map(|at| {
        let own = || turns.iter().filter(move |(turn, _)| turn.wave == at);
        let state =
            own().map(|(turn, row)| turn_state(turn, row)).min_by_key(|it| (Tone::of(it), *it != "progressing"));
        ShownWave::new(at, state.unwrap_or("done"), own().map(|(_, row)| row.key.to_string()).collect())
    });
    ShownRollout { of: "Instances", waves: Excerpt::first(waves.collect(), ROWS_MAX) }
}

fn turn_state(turn: &InstanceTurn, row: &Row) -> &'static str {
    let has = |state: State| row.cells.values().any(|cell| cell.state == state);
    match turn.is_due {
        _ if has(State::Offline) => "offline",
        _ if has(State::Stopped) => HELD_BACK,
        true if has(State::Stalled) => "failed",
        true => "progressing",
        false => "waiting",
    }
}

impl ShownWave {
    fn new(at: usize, state: &'static str, names: Vec<String>) -> Self {
        Self { number: at + 1, state, names: Excerpt::first(names, NAMES_MAX) }
    }
}

impl ShownRollout {
    pub fn html(&self, visit: &Visit) -> Markup {
        let title = format!("Rollout to {}", self.of.to_lowercase());
        let rows = html! {
            @for wave in &self.waves.items {
                tr {
                    th scope="row" { (wave.number) " of " (self.waves.total) }
                    td { (badge(&known(visit, wave.state))) }
                    td { (wave.names.items.join(", ")) @if wave.names.left_out > 0 { " and " (wave.names.left_out) " more" } }
                }
            }
        };
        html! { h2 { (title) } (table(&title, &["Wave", "State", self.of], &rows)) (self.waves.rest("seedbed status")) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use seedbed_model::MemberName;

    #[test]
    fn a_failed_wave_stops_the_later_ones_unless_failures_are_allowed() {
        for (wave, failed, is_stopped, expected) in [
            (0, None, false, ["progressing", "waiting", "waiting"]),
            (1, None, false, ["done", "progressing", "waiting"]),
            (2, Some("b"), true, ["done", "failed", HELD_BACK]),
            (1, Some("a"), false, ["failed", "progressing", "waiting"]),
        ] {
            let order = ["a", "b", "c"].map(|member| vec![MemberName::from(member)]).into();
            let failed = failed.into_iter().map(MemberName::from).collect();
            let progress = WaveProgress { order, id: Revision(1), wave, max_failures: 0, failed, is_stopped };
            assert_eq!(member_waves(&progress).waves.map(|wave| wave.state).items, expected);
        }
    }
}
