//! What is around every page, and the pages for those who are not let in.

use maud::{DOCTYPE, Markup, html};
use serde_json::{Value, json};

use super::actions::outcome;
use super::budget::{ROWS_MAX, clipped};
use super::links;
use super::parts::{heading, prose, who};
use super::visit::Visit;
use seedbed_api::ApiError;

/// The sections: path, name, and whether restricted visitors have it.
const SECTIONS: [(&str, &str, bool); 8] = [
    ("", "Overview", true),
    ("instances", "Instances", true),
    ("volumes", "Volumes", true),
    ("plans", "Plans", false),
    ("drift", "Drift", false),
    ("history", "History", false),
    ("sources", "Sources", false),
    ("upgrade", "Upgrade", false),
];

const KEYS: [(&str, &str); 6] = [
    ("/", "Filter the list"),
    ("↓ ↑", "Next and previous row"),
    ("→ ←", "Next and previous part of a long list"),
    ("Enter", "Open the row"),
    ("Esc", "Leave the filter, or close this"),
    ("?", "Show these keys"),
];

/// A page in both of its forms.
pub struct Page {
    title: String,
    data: Value,
    body: Markup,
    is_live: bool,
}

impl Page {
    pub(super) fn new(title: &str, data: Value, body: Markup) -> Self {
        Self { title: title.to_owned(), data, body, is_live: true }
    }

    /// The same page, which does not change while it is read.
    #[must_use]
    pub fn still(self) -> Self {
        Self { is_live: false, ..self }
    }

    /// Its facts for programs.
    pub fn json(self, visit: &Visit) -> Value {
        let mut data = self.data;
        data["format_version"] = json!(1);
        data["outdated"] = json!(visit.outdated);
        data
    }

    /// The whole document.
    pub fn html(&self, visit: &Visit) -> String {
        let body = html! {
            a class="skip" href="#main" { "Skip to the content" }
            (navigation(visit))
            div id="connection" class="banner warning" role="alert" {}
            @if let Some(text) = outcome(visit.fields.text("done")) { div class="banner good" role="status" { (text) } }
            main id="main" data-version=[self.is_live.then_some(&visit.version)] {
                div { (outdated(visit)) }
                (self.body)
                p class="as-of" { "Read from " (visit.here) " at " (visit.display_time.clock()) ". All times are UTC." }
            }
            (footer(visit))
        };
        document(&self.title, &body)
    }
}

fn document(title: &str, body: &Markup) -> String {
    let markup = html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1";
                title { (title) " · Seedbed" }
                link rel="icon" href="/ui/icon.svg";
                link rel="stylesheet" href="/ui/style.css";
                script type="module" src="/ui/live.js" {}
                script type="module" src="/ui/keys.js" {}
            }
            body { (body) }
        }
    };
    markup.into_string()
}

fn brand() -> Markup {
    html! { a class="brand" href=(links::HOME) { img src="/ui/icon.svg" alt="" width="26" height="26"; "Seedbed" } }
}

fn navigation(visit: &Visit) -> Markup {
    let current = visit.path.split('/').next().unwrap_or_default();
    html! {
        header {
            (brand())
            nav aria-label="Sections" {
                @for (path, name, is_for_all) in SECTIONS {
                    @if is_for_all || visit.is_administrator() {
                        a href=(format!("{}/{path}", links::HOME)) aria-current=[(path == current).then_some("page")] { (name) }
                    }
                }
            }
            span id="live" {}
        }
    }
}

fn outdated(visit: &Visit) -> Markup {
    html! {
        @if let Some(outdated) = &visit.outdated {
            p class="banner warning" role="alert" {
                (outdated) ": what follows is "
                @if let Some(at) = outdated.as_of { "as of " (visit.display_time.when(at)) } @else { "its last known state" }
                ". Nothing can be changed now: " (outdated.remedy()) "."
            }
        }
    }
}

fn footer(visit: &Visit) -> Markup {
    html! {
        footer {
            span { "Signed in as " (who(&visit.visitor)) @if !visit.is_administrator() { ", read-only" } }
            @if !visit.path.starts_with("do/") { a href=(visit.fields.link_with("format", "json")) { "This page as JSON" } }
            button popovertarget="keys" { "Keys" }
            @if visit.has_session { form method="post" action=(links::SIGN_OUT) { button { "Sign out" } } }
            div id="keys" popover="auto" role="dialog" aria-label="Keys" {
                h2 { "Keys" }
                dl { @for (key, meaning) in KEYS { dt { kbd { (key) } } dd { (meaning) } } }
            }
        }
    }
}

/// The page for a refusal or a failure of the API.
pub fn failure(error: &ApiError) -> Page {
    let title = match error.status {
        403 => "Not allowed",
        404 => "Not found",
        400..500 => "Refused",
        _ => "Not available now",
    };
    let left_out = error.findings.len().saturating_sub(ROWS_MAX);
    let body = html! {
        (heading(title, &error.message))
        @for finding in error.findings.iter().take(ROWS_MAX) {
            div class="card note bad" {
                p { (prose(&clipped(&finding.message))) }
                @for help in &finding.help { p class="muted" { (prose(help)) } }
            }
        }
        @if left_out > 0 { p class="rest" { (left_out) " more left out." } }
        p { a href=(links::HOME) { "To the overview" } }
    };
    Page::new(title, json!(error.envelope()), body)
}

/// The document behind a link of `seedbed ui`. Only its button uses the link up, so a preview in a chat does not.
pub fn sign_in(secret: &str) -> String {
    let body = html! {
        main class="door card" {
            (brand())
            (heading("Sign in", "This link works once. You act in the name of whoever made it."))
            form method="post" action=(links::SIGN_IN) {
                input type="hidden" name="secret" value=(secret);
                button class="primary" autofocus { "Open the cluster" }
            }
        }
    };
    document("Sign in", &body)
}

/// The document for a visitor who is not let in. It tells nothing about the cluster.
pub fn signed_out(why: &str) -> String {
    let body = html! {
        main class="door card" {
            (brand())
            (heading("Not signed in", why))
            p { "Run " code { "seedbed ui" } " on this member for a link, or give your browser a trusted client certificate." }
        }
    };
    document("Not signed in", &body)
}
