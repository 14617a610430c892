//! The buttons of an instance. Where its source would undo one, the page says so first and offers a hold.

use maud::{Markup, html};

use crate::budget::clipped;
use crate::links;
use crate::parts::{action, button, hold_controls, time};
use crate::visit::Visit;
use seedbed_kinds::hold::HoldSpec;
use seedbed_kinds::instance::power;
use seedbed_model::{ApplyMode, Object};

/// What the power button does.
struct PowerButton {
    verb: &'static str,
    label: &'static str,
    /// The `state` of a manifest that agrees with it.
    state: &'static str,
}

const STOP: PowerButton = PowerButton { verb: "stop", label: "Stop", state: "stopped" };
const START: PowerButton = PowerButton { verb: "start", label: "Start", state: "running" };

pub fn html(visit: &Visit, object: &Object, hold: Option<&HoldSpec>) -> Markup {
    let (key, generation) = (object.key.to_string(), object.generation.to_string());
    let seen = [("key", key.as_str()), ("generation", &generation)];
    let is_up = power::is_up(object);
    let PowerButton { verb, label, state } = if is_up { STOP } else { START };
    let undoing = undoing_source(object, state).filter(|_| hold.is_none() && visit.may_act());
    html! {
        @if let Some(hold) = hold {
            div class="card note warning bar" id="held" {
                p { "It is held until " (time(&visit.display_time, hold.until)) ": " (clipped(&hold.description)) }
                (action(visit, "release-here", &[("key", key.as_str())], &button("Release")))
            }
        }
        @if let Some((source, declared)) = undoing {
            article class="card note warning" id="undone" {
                p {
                    "The source " a href=(links::item("sources", source)) { (source) } " declares it " (declared)
                    ", and will undo a " (verb) ". Change its manifest, or put the instance on hold."
                }
                div class="actions" {
                    (action(visit, verb, &seen, &hold_controls(&format!("Hold and {verb}"))))
                    (action(visit, verb, &seen, &button(&format!("{label} anyway"))))
                }
            }
        }
        div class="actions" id="power" {
            @if undoing.is_none() { (action(visit, verb, &seen, &button(label))) }
            @if is_up {
                (action(visit, "restart", &seen, &button("Restart")))
                @if visit.may_act() { a class="button" href=(links::item("terminal", &key)) { "Terminal" } }
            }
        }
    }
}

/// The source that would bring an instance back from this state, and the state that it declares.
fn undoing_source<'a>(object: &'a Object, state: &str) -> Option<(&'a str, &'a str)> {
    let (source, declared) = (object.management.source.as_deref()?, object.applied.as_ref()?.text("state"));
    let is_enforced = matches!(object.management.apply, ApplyMode::Override | ApplyMode::Merge);
    (is_enforced && !declared.is_empty() && declared != state).then_some((source, declared))
}
