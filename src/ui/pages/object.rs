//! One object: what was declared, what is stored and what the hosts have, member by member.

use futures_util::future::{join, join_all};
use maud::{Markup, html};
use serde::Serialize;
use serde_json::json;

use super::instance::InstancePart;
use super::{hosts, states};
use crate::budget::{Excerpt, ROWS_MAX, clipped};
use crate::layout::Page;
use crate::links;
use crate::parts::{Tone, badge, facts, heading, prose, table, time};
use crate::visit::Visit;
use seedbed_api::paths::escape;
use seedbed_api::{ApiError, DriftField, DriftReport};
use seedbed_kinds::Resource as _;
use seedbed_kinds::follow_up::InstanceTurn;
use seedbed_kinds::hold::{self, Hold};
use seedbed_model::{Key, MemberName, Object, OrderBy as _, Timestamp};
use seedbed_plan::{ComparedField, compared_fields};
use seedbed_status::{Cell, Row, RowState, RowStates, State, StatusView};

/// Each of them is asked.
const MEMBERS_MAX: usize = 20;
/// The column that only administrators have.
const DECLARED: &str = "Declared";

/// The object on one member.
#[derive(Serialize)]
struct OnMember {
    member: MemberName,
    state: &'static str,
    #[serde(skip)]
    badge: &'static str,
    reason: String,
    message: String,
    since: Timestamp,
    fields: Vec<ComparedField>,
    real: Vec<String>,
    readings: Vec<String>,
}

pub async fn page(visit: &Visit, key: &str) -> Result<Page, ApiError> {
    let key = key.parse::<Key>().map_err(|error| ApiError::not_found(error.to_string()))?;
    let its_hold = Hold::key(&hold::name_of(&key));
    let mut reply = visit.backend.objects(vec![key.clone(), its_hold]).await?;
    // Whether a rollout has stopped depends on its other objects.
    if reply.objects.iter().any(|it| it.management.waves.is_some() || InstanceTurn::of(&it.spec).is_some()) {
        reply = visit.backend.objects(Vec::new()).await?;
    }
    let view = StatusView::of(&reply, std::slice::from_ref(&key));
    let found = reply.objects.iter().find(|it| it.key == key).zip(view.rows.iter().find(|it| it.key == key));
    let (object, row) = found.ok_or_else(|| ApiError::not_found(format!("there is no {key}")))?;
    let report = hosts::drift(visit, &key).await;
    let mut cells: Vec<(&MemberName, &Cell)> = row.cells.iter().collect();
    cells.order_by(|(_, cell)| Tone::of(cell.state.label()));
    let mut members = Excerpt::paged(cells, &visit.fields, MEMBERS_MAX).map(|(member, cell)| OnMember {
        member: member.clone(),
        state: cell.state.word(),
        badge: cell.state.label(),
        reason: cell.reason.clone(),
        message: clipped(&cell.message),
        since: cell.since,
        fields: compared_fields(object, Some(member)),
        real: hosts::verdict(&report, member, cell.is_settled),
        readings: Vec::new(),
    });
    let mut queries = Vec::new();
    for member in &mut members.items {
        queries.push(measure(visit, &key, member));
    }
    let (_, instance) = join(join_all(queries), InstancePart::read(visit, (object, row), &view.members)).await;
    let report = report.unwrap_or_default();
    let edited = report.drift.iter().filter(|item| !matches!(item.field, DriftField::Host(_)));
    let state = RowStates::of(&reply, edited.map(|item| item.key.clone()).collect()).state(row);
    let secrets = reply.hidden.get(&key.to_string()).map(Vec::as_slice).unwrap_or_default();
    // An instance has its hold among its controls.
    let holds = if instance.is_some() { Markup::default() } else { states::holds(visit, &view) };
    let shown = ShownObject { object, row, state, instance: instance.as_ref(), secrets, holds };
    Ok(render(visit, shown, &members, &report))
}

struct ShownObject<'a> {
    object: &'a Object,
    row: &'a Row,
    state: RowState,
    instance: Option<&'a InstancePart>,
    /// The keys whose values are left out.
    secrets: &'a [String],
    holds: Markup,
}

async fn measure(visit: &Visit, key: &Key, on: &mut OnMember) {
    if visit.outdated.is_none() && on.state != State::Offline.word() {
        on.readings = hosts::readings(visit, key, &on.member).await;
    }
}

fn render(visit: &Visit, shown: ShownObject<'_>, members: &Excerpt<OnMember>, report: &DriftReport) -> Page {
    let ShownObject { object, row, state, instance, secrets, holds } = shown;
    let key = object.key.to_string();
    let has_drifted =
        |field: &ComparedField| report.drift.iter().any(|item| item.field == DriftField::Value(field.path.clone()));
    let mut fields = compared_fields(object, None);
    fields.order_by(|field| !has_drifted(field));
    let fields = Excerpt::first(fields, ROWS_MAX);
    let shared = html! {
        @for field in &fields.items {
            tr {
                th scope="row" class="value" { (field.path) }
                @if visit.is_administrator() { td class="value" { (value(field.declared.as_deref())) } }
                td class="value" { (value(field.stored.as_deref())) @if has_drifted(field) { " " (badge("drifted")) } }
            }
        }
        @for name in secrets.iter().take(ROWS_MAX) {
            tr { th scope="row" class="value" { (name) } td class="value" colspan="2" { "(secret)" } }
        }
    };
    let own = html! { @for member in &members.items { (member_row(visit, member)) } };
    let body = html! {
        div class="bar" { (heading(&key, &clipped(object.spec.text("description")))) (badge(instance.filter(|_| state.is_well()).map_or(state.word(), |it| it.status(row)))) }
        @for unknown in report.unknown.iter().filter(|unknown| unknown.is_of_object()) {
            p class="card note unknown" { "Unknown: " (unknown.why) }
        }
        (holds)
        div class="card" { (details(visit, object)) }
        @if let Some(instance) = instance { (instance.html(visit, object)) }
        @if members.total > 0 {
            section {
                h2 { "Member by member" }
                (table("Members", &columns(visit, &["Member", "Condition", DECLARED, "Stored", "On the host"]), &own))
                (members.pager(&visit.fields, "worst first"))
            }
        }
        @if fields.total > 0 || !secrets.is_empty() {
            section {
                h2 { "For the whole cluster" }
                (table("Fields", &columns(visit, &["Field", DECLARED, "Stored"]), &shared))
                (fields.rest("seedbed export"))
            }
        }
        @if visit.is_administrator() {
            p class="actions" {
                a href=(format!("/ui/history?object={}", escape(&key))) { "Its history" }
                @if let Some(name) = &object.management.source { a href=(links::item("sources", name)) { "Its source" } }
                @if !report.drift.is_empty() { a href=(format!("/ui/drift?q={}", escape(&key))) { "Resolve its drift" } }
            }
        }
    };
    let data = json!({
        "key": key,
        "status": row.status(),
        "generation": object.generation,
        "created_at": object.created_at,
        "updated_at": object.updated_at,
        "management": object.management,
        "fields": fields,
        "members": members,
        "drift": report.drift,
        "instance": instance,
    });
    Page::new(&key, data, body)
}

fn details(visit: &Visit, object: &Object) -> Markup {
    let declared = match (&object.management.source, seedbed_kinds::secrets::declaration(object)) {
        (Some(name), _) => format!("the source {name}"),
        (None, Some(_)) => "a manifest".to_owned(),
        (None, None) => "no manifest".to_owned(),
    };
    let mut all = vec![
        ("Generation", object.generation.to_string()),
        ("Created", visit.display_time.when(object.created_at)),
        ("Changed", visit.display_time.when(object.updated_at)),
    ];
    if visit.is_administrator() {
        let protected = String::from(if object.management.protect { "yes" } else { "no" });
        all.extend([("Declared by", declared), ("Protected", protected)]);
    }
    facts(&all)
}

fn member_row(visit: &Visit, on: &OnMember) -> Markup {
    html! {
        tr {
            th scope="row" { (on.member) }
            td {
                (badge(on.badge))
                @if on.state != State::Unknown.word() { p class="muted" { "since " (time(&visit.display_time, on.since)) } }
                @if !on.message.is_empty() { p { (prose(&on.message)) " (" (on.reason) ")" } }
            }
            @if visit.is_administrator() { (own_keys(&on.fields, |field| field.declared.as_deref())) }
            (own_keys(&on.fields, |field| field.stored.as_deref()))
            td {
                @for line in &on.real { p { (clipped(line)) } }
                p class="muted" { (clipped(&on.readings.join(" · "))) }
            }
        }
    }
}

fn value(value: Option<&str>) -> Markup {
    html! { @if let Some(text) = value { (clipped(text)) } @else { span class="muted" { "(none)" } } }
}

fn own_keys(fields: &[ComparedField], side: fn(&ComparedField) -> Option<&str>) -> Markup {
    let lines: Vec<String> =
        fields.iter().filter_map(|field| Some(format!("{}: {}", field.path, side(field)?))).collect();
    html! {
        td class="value" {
            @for line in &lines { p { (clipped(line)) } }
            @if lines.is_empty() { span class="muted" { "no keys of its own" } }
        }
    }
}

fn columns(visit: &Visit, all: &[&'static str]) -> Vec<&'static str> {
    all.iter().copied().filter(|column| *column != DECLARED || visit.is_administrator()).collect()
}
