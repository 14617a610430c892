//! The apply that waits to be confirmed, with its countdown.

use maud::{Markup, html};

use crate::parts::{action, button, time};
use crate::visit::Visit;
use seedbed_kinds::records::confirmation::PendingConfirmation;
use seedbed_status::{StatusNotice, StatusView};

/// The apply that waits, if one is known to.
pub fn pending(view: &StatusView) -> Option<&PendingConfirmation> {
    view.notices.iter().find_map(|notice| match notice {
        StatusNotice::Pending(pending) if view.outdated.is_none() => Some(&**pending),
        _ => None,
    })
}

pub fn card(visit: &Visit, pending: &PendingConfirmation) -> Markup {
    let (at, left_ms) = (pending.at.0.to_string(), visit.display_time.until_ms(pending.until));
    let seen = [("at", at.as_str())];
    let keep = html! { button class="primary" { "Keep it" } };
    html! {
        div class="card note busy confirm" id=(format!("confirm-{at}")) {
            strong role="timer" data-left-ms=(left_ms) { (left_ms.div_ceil(1000)) " s" }
            p { "At " (time(&visit.display_time, pending.until)) " " (pending.description()) " is rolled back, unless you keep it." }
            div class="actions" {
                (action(visit, "keep", &seen, &keep))
                (action(visit, "roll-back", &seen, &button("Roll back now")))
            }
        }
    }
}
