//! Plans in the text of the terminal: the saved ones, and the way back to a revision.

use maud::{Markup, html};
use serde_json::{Value, json};

use super::confirmation;
use crate::budget::Excerpt;
use crate::layout::Page;
use crate::links;
use crate::parts::{action, badge, button, empty, heading, known, prose, table, text, time, timestamp, who};
use crate::visit::{Visit, typed};
use seedbed_api::{ApiError, PlanRequest, paths};
use seedbed_kinds::records::confirmation::PendingConfirmation;
use seedbed_kinds::records::history::REASON_CHARS_MAX;
use seedbed_model::{OrderBy as _, Revision};
use seedbed_plan::{Plan, RenderOptions};
use seedbed_status::StatusView;

const LINES_MAX: usize = 500;

pub async fn list(visit: &Visit) -> Result<Page, ApiError> {
    let mut plans: Vec<Value> = visit.get(paths::PLANS).await?;
    plans.order_by(|plan| text(plan, "state") != "good");
    let view = StatusView::of(&visit.backend.objects(vec![PendingConfirmation::key()]).await?, &[]);
    let pending = confirmation::pending(&view);
    let rows = html! {
        @for plan in &plans {
            tr {
                th scope="row" { a href=(links::item("plans", text(plan, "name"))) { (text(plan, "name")) } }
                td { (badge(&known(visit, text(plan, "state")))) }
                td { (text(plan, "title")) }
                td { (who(text(plan, "by"))) }
                td { (time(&visit.display_time, timestamp(text(plan, "expires_at")))) }
            }
        }
    };
    let body = html! {
        (heading("Plans", "A saved plan is applied once, and exactly as it reads."))
        section { @if let Some(pending) = pending { (confirmation::card(visit, pending)) } }
        @if plans.is_empty() { (empty(visit, "No plan is saved.", "seedbed plan PATH --save NAME")) }
        @else { (table("Saved plans", &["Plan", "State", "Of", "By", "Expires"], &rows)) }
    };
    Ok(Page::new("Plans", json!({"plans": plans, "pending": pending}), body))
}

pub async fn saved(visit: &Visit, name: &str) -> Result<Page, ApiError> {
    let path = format!("{}/{}", paths::PLANS, paths::escape(name));
    let file: Value = visit.get(&path).await?;
    let obstacle = match &visit.outdated {
        Some(outdated) => Some(outdated.to_string()),
        None => match visit.post(&format!("{path}/check"), Value::Null).await {
            // That says nothing about the plan, and the page of a failure tries again by itself.
            Err(error) if error.status == 503 => return Err(error),
            checked => checked.err().map(|error| refusal(&error)),
        },
    };
    let plan: Plan = typed(file.clone())?;
    let lines = plan_lines(visit, &plan, text(&file["saved"], "title"));
    let (title, signature) = (format!("Plan {name}"), text(&file, "signature"));
    let seen = [("name", name), ("signature", signature)];
    let body = html! {
        (heading(&title, &plan.headline()))
        (listing(visit, &lines))
        @if let Some(why) = &obstacle { p class="card note warning" { "It cannot be applied: " (prose(why)) } }
        div class="actions" {
            @if obstacle.is_none() { (action(visit, "apply", &seen, &controls("Apply"))) }
            (action(visit, "drop", &seen, &button("Drop")))
        }
    };
    let data = json!({"saved": file["saved"], "signature": signature, "obstacle": obstacle, "lines": lines});
    let page = Page::new(&title, data, body);
    // An obstacle may pass, as when a member is silent for a moment.
    Ok(if obstacle.is_some() { page } else { page.still() })
}

/// Why a plan is refused, with the members and objects that have changed.
fn refusal(error: &ApiError) -> String {
    let findings = error.findings.iter().map(|finding| finding.message.as_str());
    std::iter::once(error.message.as_str()).chain(findings).collect::<Vec<_>>().join("; ")
}

pub async fn back(visit: &Visit, revision: u64) -> Result<Page, ApiError> {
    let request = PlanRequest { back_to: Some(Revision(revision)), ..PlanRequest::default() };
    let plan: Plan = typed(visit.post(paths::PLAN, json!(request)).await?)?;
    let lines = plan_lines(visit, &plan, &format!("back to revision {revision}"));
    let (title, number) = (format!("Back to revision {revision}"), revision.to_string());
    let seen = [("revision", number.as_str()), ("digest", plan.digest.as_str())];
    let body = html! {
        (heading(&title, "This is what the rollback would change. Nothing has been changed yet."))
        (listing(visit, &lines))
        @if !plan.is_empty() { div class="actions" { (action(visit, "back", &seen, &controls("Go back"))) } }
    };
    Ok(still_once_current(visit, Page::new(&title, json!({"digest": plan.digest, "lines": lines}), body)))
}

/// A plan must not change while it is read. Without a leader it has no buttons, and waits for one.
fn still_once_current(visit: &Visit, page: Page) -> Page {
    if visit.outdated.is_some() { page } else { page.still() }
}

fn plan_lines(visit: &Visit, plan: &Plan, title: &str) -> Excerpt<String> {
    let text = plan.render(&RenderOptions::plain(title));
    Excerpt::paged(text.lines().map(str::to_owned).collect(), &visit.fields, LINES_MAX)
}

fn listing(visit: &Visit, lines: &Excerpt<String>) -> Markup {
    html! {
        pre class="card" { @for line in &lines.items { span class=[mark(line)] { (line) "\n" } } }
        (lines.pager(&visit.fields, "line by line"))
    }
}

fn mark(line: &str) -> Option<&'static str> {
    match line.split_whitespace().next()? {
        "+" => Some("good"),
        "~" => Some("warning"),
        "-" | "!" => Some("bad"),
        _ => None,
    }
}

fn controls(label: &str) -> Markup {
    html! {
        input name="reason" aria-label="Reason, for the history" placeholder="Reason" maxlength=(REASON_CHARS_MAX);
        button class="primary" { (label) }
        select name="confirm_ms" aria-label="Confirmation" {
            option value="" { "and keep it" }
            option value="60000" { "roll back unless confirmed in 1 min" }
            option value="600000" { "roll back unless confirmed in 10 min" }
        }
    }
}
