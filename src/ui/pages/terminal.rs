//! A terminal in an instance. Opening the page starts nothing.

use maud::html;
use serde_json::{Value, json};

use crate::instances::instance_key;
use crate::layout::Page;
use crate::links;
use crate::parts::{heading, object_link, text};
use crate::visit::Visit;
use seedbed_api::ApiError;
use seedbed_api::paths::{self, escape};

/// A program's operation ends shortly after its websockets.
const END_MAX_S: u32 = 10;

pub async fn page(visit: &Visit, key: &str) -> Result<Page, ApiError> {
    if !visit.is_administrator() {
        return Err(ApiError::forbidden_because("this certificate is restricted: use seedbed exec"));
    }
    let key = instance_key(key)?;
    if visit.backend.objects(vec![key.clone()]).await?.objects.is_empty() {
        return Err(ApiError::not_found(format!("there is no {key}")));
    }
    let (title, key) = (format!("Terminal of {}", key.name), key.to_string());
    let body = html! {
        div class="bar" {
            (heading(&title, "The program runs as root. It ends when you leave this page."))
            p { (object_link(&key)) }
        }
        section {
            form id="connect" method="post" action=(links::TERMINAL_START) data-socket=(links::TERMINAL_SOCKET) {
                input type="hidden" name="key" value=(key);
                label { "Command " input name="program" value="/bin/sh" autocapitalize="off" spellcheck="false" required; }
                button class="primary" disabled { "Connect" }
                span id="terminal-status" role="status" { noscript { "The terminal needs JavaScript." } }
            }
            div class="terminal" {
                div id="screen" role="region" aria-label="Screen" tabindex="0" {}
                textarea id="keyboard" aria-label="Input of the terminal" autocapitalize="off" autocomplete="off" spellcheck="false" {}
            }
            p class="muted" { "Shift+Tab leaves the terminal. Ctrl+Shift+V pastes." }
        }
        script type="module" src="/ui/terminal.js" {}
    };
    Ok(Page::new(&title, json!({"key": key}), body).still())
}

/// How the program of a terminal has ended.
pub async fn end(visit: &Visit, operation: &str) -> Result<Page, ApiError> {
    let ended: Value =
        visit.get(&format!("{}/{}/wait?timeout={END_MAX_S}", paths::OPERATIONS, escape(operation))).await?;
    let message = match (text(&ended, "err"), ended["metadata"]["return"].as_i64()) {
        ("", Some(code)) => format!("The program has ended with exit code {code}."),
        ("", None) => "The connection has ended.".to_owned(),
        (error, _) => format!("The program has failed: {error}"),
    };
    Ok(Page::new("Terminal", json!({"message": message}), heading("Terminal", &message)).still())
}
