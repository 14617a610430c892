//! `--page`: the sites of a `seedbed watch`, read-only. Anybody who reaches the port can read it.
//!
//! So it has names, commits and times, but no message of a status: those can quote values.

use std::sync::Arc;
use std::time::Duration;

use maud::{DOCTYPE, Markup, PreEscaped, html};

use super::board::{BoardChange, BoardFacts, ChangeCause, SourceBoard};
use seedbed_commands::status_view::standing::SiteStanding;
use seedbed_commands::status_view::{DisplayTime, rfc3339};
use seedbed_kinds::source::{Reason, SourceState};
use seedbed_model::{HintReader, ServerOptions, Timestamp, suggest};

/// How often a browser loads the page again, in seconds.
const REFRESH_SECONDS: u32 = 10;
/// How many drifted objects are named, and how many that have not converged.
const NAMED_MAX: usize = 20;
const UNKNOWN: &str = "unknown";

const STYLE: &str = "\
:root{color-scheme:light dark;--good:#146c2e;--bad:#b3261e;--wait:#7a5900;--dim:#555}\
@media(prefers-color-scheme:dark){:root{--good:#6dd58c;--bad:#ffb4ab;--wait:#f0c04d;--dim:#aaa}}\
body{font:16px/1.5 system-ui,sans-serif;max-width:64rem;margin:2rem auto;padding:0 1rem}\
table{border-collapse:collapse;width:100%}th,td{text-align:left;vertical-align:top;padding:.35rem .8rem .35rem 0;\
border-bottom:1px solid #8884}code{overflow-wrap:anywhere}section{margin-top:2.5rem}h2{margin-bottom:.2rem}\
.good{color:var(--good)}.bad{color:var(--bad)}.wait{color:var(--wait)}small{color:var(--dim)}td>small{display:block}\
@media(max-width:40rem){#sites thead{display:none}#sites tr{display:flex;flex-wrap:wrap;padding:.4rem 0;\
border-bottom:1px solid #8884}#sites td{border:0;padding:0 .8rem 0 0}#sites .state{flex-basis:100%}\
#sites td[data-label]::before{content:attr(data-label) ': ';color:var(--dim)}#sites td>small.product{display:inline}}";

/// The state of a loop as the page shows it.
struct ShownState {
    word: &'static str,
    class: &'static str,
    why: String,
}

impl ShownState {
    fn of(facts: &BoardFacts) -> Self {
        let Some(standing) = &facts.standing else {
            let why = "Its server does not answer, or does not trust this process. It is tried again by itself.";
            return Self { word: "Unknown", class: "bad", why: why.to_owned() };
        };
        let word = standing.state();
        let Some(status) = &standing.status else {
            return Self { word, class: "wait", why: "No controller has reported on it yet.".to_owned() };
        };
        let class = match status.state {
            SourceState::Stalled => "bad",
            SourceState::Ready if standing.is_converged() => "good",
            SourceState::Ready | SourceState::Reconciling | SourceState::Suspended => "wait",
        };
        let is_about_commit = status.state == SourceState::Stalled && status.reason != Reason::FetchFailed;
        let why = match facts.newest_commit.get(..12).filter(|_| is_about_commit && facts.is_active) {
            Some(commit) => format!("{} That is commit {commit}.", sentence(status.reason)),
            None => sentence(status.reason).to_owned(),
        };
        Self { word, class, why }
    }
}

fn sentence(reason: Reason) -> &'static str {
    match reason {
        Reason::Progressing => "The newest set is being read or rolled out.",
        Reason::Applied => "The newest set is in force.",
        Reason::SourceMissing => "The manifests are missing.",
        Reason::Unsettled => "The files are unfinished.",
        Reason::FetchFailed => "The repository, or the statuses of its commits, cannot be fetched.",
        Reason::VerifyFailed => "The newest commit has no signature of an allowed signer.",
        Reason::Invalid => "The newest set has errors.",
        Reason::Unread => "The newest set could not be parsed.",
        Reason::Refused => "The newest set was refused, or rolled back.",
        Reason::ApplyFailed => "An apply or a repair has failed, and is tried again.",
        Reason::Suspended => "Somebody has suspended the source.",
        Reason::OutsideWindow => "The newest set waits for a maintenance window.",
        Reason::ReaderLost => "The last controller has stopped.",
    }
}

/// The page.
pub fn html(boards: &[Arc<SourceBoard>]) -> String {
    let all: Vec<(&str, BoardFacts)> = boards.iter().map(|board| (board.name.as_str(), board.facts())).collect();
    let now = DisplayTime::here();
    let page = html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1";
                // Without an address, a browser only scrolls to the fragment of the present one.
                meta http-equiv="refresh" content={ (REFRESH_SECONDS) "; url=./" };
                title { "Sites · Seedbed" }
                style { (PreEscaped(STYLE)) }
            }
            body { main {
                h1 { "Sites" }
                p { small { "As of " time datetime=(rfc3339(now.after(Duration::ZERO))) { (now.day()) " " (now.clock()) } } }
                table #sites {
                    thead { tr { @for title in ["Site", "Server", "State", "In force", "Drift", "Health"] { th { (title) } } } }
                    tbody { @for (name, facts) in &all { (row(name, facts)) } }
                }
                @for (name, facts) in &all { (section(name, facts)) }
            } }
        }
    };
    page.into_string()
}

fn row(name: &str, facts: &BoardFacts) -> Markup {
    let state = ShownState::of(facts);
    let standing = facts.standing.as_ref();
    let in_force = standing.map_or(UNKNOWN, |standing| standing.in_force().unwrap_or("none"));
    let drift = standing.map_or(UNKNOWN.to_owned(), SiteStanding::drift);
    let health = standing.map_or(UNKNOWN.to_owned(), SiteStanding::health);
    html! {
        tr {
            td { a href={ "#" (name) } { strong { (name) } } }
            td { (facts.remote) " " small.product { (facts.product) } }
            td.state { span class=(state.class) { (state.word) } small { (state.why) } }
            td data-label="In force" { samp { (in_force) } }
            td data-label="Drift" { span.bad[standing.is_some_and(|it| !it.drifted.is_empty())] { (drift) } }
            td data-label="Health" { span.bad[standing.is_some_and(|it| it.is_blocked)] { (health) } }
        }
    }
}

fn section(name: &str, facts: &BoardFacts) -> Markup {
    let server = (!facts.remote.is_empty()).then(|| ServerOptions::named(&facts.remote));
    let reader = HintReader { is_lite: false, server };
    let standing = facts.standing.as_ref();
    let stall = standing.and_then(|it| it.status.as_ref()).filter(|status| status.state == SourceState::Stalled);
    html! {
        section id=(name) {
            h2 { (name) }
            @if facts.is_standing_by { p { "Standing by: another process is the controller." } }
            @if let Some(status) = stall {
                p {
                    "It has stalled " (ago(status.since)) ". For the details: "
                    code { (suggest!("source show {}", name).text_for(&reader)) }
                }
            } @else if standing.is_none_or(|standing| !standing.open.is_empty()) {
                p { "For the details: " code { (suggest!("status").text_for(&reader)) } }
            }
            @if let Some(standing) = standing {
                @for (key, state) in standing.open.iter().take(NAMED_MAX) { div { (state.word()) ": " code { (key) } } }
                @for (key, is_held) in standing.drifted.iter().take(NAMED_MAX) {
                    div { "Drifted" @if *is_held { ", and held" } ": " code { (key) } }
                }
            }
            @if facts.changes.is_empty() {
                p { small { "This process has changed nothing here yet." } }
            } @else {
                table {
                    thead { tr { th { "When" } th { "What" } th { "Objects" } } }
                    tbody { @for change in &facts.changes { (change_row(change)) } }
                }
            }
        }
    }
}

fn change_row(change: &BoardChange) -> Markup {
    let what = if change.cause == ChangeCause::Apply { "Applied " } else { "Repaired drift from " };
    html! {
        tr {
            td { (ago(change.at)) }
            td { (what) (change.set) }
            td {
                @for (action, key) in &change.objects { div { (format!("{action:?}").to_lowercase()) " " code { (key) } } }
                @if change.count > change.objects.len() { small { "and " (change.count - change.objects.len()) " more" } }
            }
        }
    }
}

fn ago(at: Timestamp) -> Markup {
    html! { time datetime=(rfc3339(at)) { (DisplayTime::here().age(at)) " ago" } }
}
