//! Starts the program of a terminal. The browser then speaks the API's protocol for `exec` on its two websockets.

use seedbed_model::Key;
use serde::Serialize;
use serde_json::json;

use super::instances::{instance_key, instance_path};
use super::parts::text;
use super::visit::Visit;
use seedbed_api::{ApiError, InstanceExecPost};

/// What `screen.js` emulates.
const TERM: &str = "xterm";

/// A program that waits for the browser to connect.
#[derive(Serialize)]
pub struct StartedTerminal {
    /// The ID of its operation.
    pub operation: String,
    /// Its instance.
    #[serde(skip)]
    pub instance: Key,
    /// The secret of the websocket for its input and output.
    data: String,
    /// The secret of the websocket for changes of the size.
    control: String,
}

/// Starts the program that a form names.
///
/// # Errors
/// A form that cannot be read, and the refusals of the API.
pub async fn start(visit: &Visit) -> Result<StartedTerminal, ApiError> {
    visit.require_administrator()?;
    let fields = &visit.fields;
    let command = shlex::split(fields.text("program")).filter(|words| !words.is_empty());
    let request = InstanceExecPost {
        command: command
            .ok_or_else(|| ApiError::bad_request("the command is empty, or has a quote without its end"))?,
        wait_for_websocket: true,
        interactive: true,
        environment: [("TERM".to_owned(), TERM.to_owned())].into(),
        width: fields.parsed("width")?,
        height: fields.parsed("height")?,
        ..InstanceExecPost::default()
    };
    let instance = instance_key(fields.text("key"))?;
    let operation = visit.post(&instance_path(&instance, "exec"), json!(request)).await?;
    let secret = |name: &str| text(&operation["metadata"]["fds"], name).to_owned();
    Ok(StartedTerminal {
        instance,
        operation: text(&operation, "id").to_owned(),
        data: secret("0"),
        control: secret("control"),
    })
}
