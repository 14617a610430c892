//! The health of the cluster in one sentence, and what needs a person.

use maud::{Markup, html};
use serde::Serialize;

use crate::budget::clipped;
use crate::parts::{Tone, prose};
use seedbed_api::ClusterMember;
use seedbed_api::maintenance::RestartStatus;
use seedbed_model::{Key, OrderBy as _, plural, suggest};
use seedbed_status::{DisplayTime, StatusNotice, StatusView};

/// Something that is wrong, in the words of `seedbed status`.
#[derive(Serialize)]
pub struct Concern {
    text: String,
    pub advice: Vec<String>,
}

impl Concern {
    /// All of them. Those with advice are about members and whole changes, and come before those of single objects.
    pub fn all(view: &StatusView, display_time: &DisplayTime) -> Vec<Self> {
        let mut lines = view.open_faults(display_time);
        for notice in view.notices_at(display_time) {
            if view.outdated.is_none() && !matches!(notice, StatusNotice::Hold { .. } | StatusNotice::Pending(_)) {
                lines.extend(notice.lines(display_time));
            }
        }
        let mut concerns: Vec<Self> = Vec::new();
        for line in lines {
            match (line.strip_prefix("  "), concerns.last_mut()) {
                (Some(advice), Some(last)) => last.advice.push(clipped(advice)),
                _ => concerns.push(Self { text: clipped(&line), advice: Vec::new() }),
            }
        }
        concerns.order_by(|concern| concern.advice.is_empty());
        concerns
    }

    /// An object that somebody has changed since its last apply.
    pub fn of_drift(key: &Key) -> Self {
        Self::advised((format!("{key} has drifted."), "The page Drift shows how, and can put it back.".to_owned()))
    }

    /// A problem with one line of advice.
    pub fn advised((text, advice): (String, String)) -> Self {
        Self { text: clipped(&text), advice: vec![clipped(&advice)] }
    }

    /// A rolling restart that has failed, and the members that are out of service while none is under way.
    pub fn of_maintenance(members: &[ClusterMember], restart: Option<&RestartStatus>) -> Vec<Self> {
        let concern = |text: String, command: String| Self {
            text: clipped(&text),
            advice: vec![format!("For details: {command}")],
        };
        let mut concerns = Vec::new();
        match restart {
            Some(RestartStatus::Running(_)) => return concerns,
            Some(RestartStatus::Failed(why)) => {
                concerns.push(concern(
                    format!("The rolling restart has failed: {why}"),
                    "seedbed cluster upgrade".to_owned(),
                ));
            }
            Some(RestartStatus::Cancelled | RestartStatus::Done) | None => {}
        }
        for ClusterMember { server_name: name, status, message, .. } in members {
            if matches!(status.as_str(), "Blocked" | "Evacuating" | "Evacuated" | "Restoring") {
                let text = format!("{name} is {}: {message}", status.to_lowercase());
                concerns.push(concern(text, suggest!("cluster show {}", name).plain()));
            }
        }
        concerns
    }

    pub fn html(&self) -> Markup {
        html! {
            div class="card note warning" {
                p { (prose(&self.text)) }
                @for line in &self.advice { p class="advice" { (prose(line)) } }
            }
        }
    }
}

/// The worst that can be said, as a sentence.
pub fn sentence(view: &StatusView, concerns: usize, restart: Option<&RestartStatus>) -> (Tone, String) {
    let open = view.rows.len() - view.converged();
    let silent: Vec<&str> = view.silent.keys().map(|name| name.as_str()).collect();
    match silent.as_slice() {
        _ if view.outdated.is_some() => (Tone::Unknown, "The state of the cluster is unknown.".to_owned()),
        [one] => (Tone::Bad, format!("{one} does not answer.")),
        [_, ..] => (Tone::Bad, format!("{} members do not answer.", silent.len())),
        [] if concerns == 1 => (Tone::Warning, "One problem needs attention.".to_owned()),
        [] if concerns > 1 => (Tone::Warning, format!("{concerns} problems need attention.")),
        [] if matches!(restart, Some(RestartStatus::Running(_))) => {
            (Tone::Busy, "A rolling restart is under way.".to_owned())
        }
        [] if open > 0 => (Tone::Busy, format!("The members are reconciling {}.", plural(open, "object"))),
        [] => (Tone::Good, "Everything has converged.".to_owned()),
    }
}
