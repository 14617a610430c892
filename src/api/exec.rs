//! The types of programs and consoles in instances.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::envelope::null_as_default;

/// The body of `POST /1.0/instances/NAME/exec`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct InstanceExecPost {
    /// The program and its arguments.
    #[serde(deserialize_with = "null_as_default")]
    pub command: Vec<String>,
    /// Whether the client connects to the streams of the program. It begins once they are all there.
    #[serde(rename = "wait-for-websocket")]
    pub wait_for_websocket: bool,
    /// Whether it gets a terminal, with one stream for everything.
    pub interactive: bool,
    /// Variables that it begins with.
    #[serde(deserialize_with = "null_as_default")]
    pub environment: BTreeMap<String, String>,
    /// How many characters a line of the terminal has.
    pub width: u16,
    /// How many lines the terminal has.
    pub height: u16,
    /// Whether what it writes is kept for later, when no client connects to its streams.
    #[serde(rename = "record-output")]
    pub record_output: bool,
    /// The number of its user.
    #[serde(deserialize_with = "null_as_default")]
    pub user: u32,
    /// The number of its group.
    #[serde(deserialize_with = "null_as_default")]
    pub group: u32,
    /// Where it begins.
    #[serde(deserialize_with = "null_as_default")]
    pub cwd: String,
}

/// The body of `POST /1.0/instances/NAME/console`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct InstanceConsolePost {
    /// How many characters a line has.
    pub width: u16,
    /// How many lines there are.
    pub height: u16,
    /// `console`, or empty.
    #[serde(rename = "type", deserialize_with = "null_as_default")]
    pub kind: String,
}

/// A message on the websocket `control` of a program or a console. LXD's client writes all fields of each.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "command", rename_all = "kebab-case")]
pub enum ControlMessage {
    /// The terminal has another size.
    WindowResize {
        /// The size.
        args: WindowSize,
    },
    /// The program gets a signal.
    Signal {
        /// Its number.
        signal: i32,
    },
}

/// The size of a terminal in characters, as decimal text.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct WindowSize {
    /// How many characters a line has.
    pub width: String,
    /// How many lines there are.
    pub height: String,
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// What `lxc exec` of LXD 5.0.2 sends.
    #[test]
    fn the_messages_of_lxds_client_are_read() {
        let sized = json!({"command": "window-resize", "args": {"width": "80", "height": "24"}, "signal": 0});
        let args = WindowSize { width: "80".to_owned(), height: "24".to_owned() };
        assert_eq!(serde_json::from_value(sized).ok(), Some(ControlMessage::WindowResize { args }));
        let signal = json!({"command": "signal", "args": null, "signal": 15});
        assert_eq!(serde_json::from_value(signal).ok(), Some(ControlMessage::Signal { signal: 15 }));
    }
}
