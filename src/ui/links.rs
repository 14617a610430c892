//! The addresses of pages.

use seedbed_api::paths::escape;

/// The overview, below which all other pages are.
pub const HOME: &str = "/ui";
/// Where a link of `seedbed ui` is exchanged for a session.
pub const SIGN_IN: &str = "/ui/sign-in";
/// Ends a session.
pub const SIGN_OUT: &str = "/ui/sign-out";
/// The server-sent events.
pub const EVENTS: &str = "/ui/events";
/// Starts a program for a terminal.
pub const TERMINAL_START: &str = "/ui/terminal-start";
/// The websockets of a terminal.
pub const TERMINAL_SOCKET: &str = "/ui/terminal-socket";

/// The page of one item of a section, such as `objects` and `network/br0`.
pub(super) fn item(section: &str, name: &str) -> String {
    let segments: Vec<String> = name.split('/').map(escape).collect();
    format!("{HOME}/{section}/{}", segments.join("/"))
}
