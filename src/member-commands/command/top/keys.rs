//! The keys that `top` knows.

use crossterm::event::{KeyCode, KeyEvent, KeyModifiers};

/// The keys of one event. A terminal sends Escape and the next key as it sends that key with Alt.
pub fn pressed(event: KeyEvent) -> impl Iterator<Item = KeyCode> {
    let escape = event.modifiers.contains(KeyModifiers::ALT).then_some(KeyCode::Esc);
    let key = match (event.code, event.modifiers.contains(KeyModifiers::CONTROL)) {
        (KeyCode::Char('h'), true) => Some(KeyCode::Backspace),
        (KeyCode::Char('j'), true) => Some(KeyCode::Enter),
        (KeyCode::Char(_), true) => None,
        (code, _) => Some(code),
    };
    escape.into_iter().chain(key)
}

/// Whether the event is Ctrl-C.
pub fn is_interrupt(event: KeyEvent) -> bool {
    event.code == KeyCode::Char('c') && event.modifiers.contains(KeyModifiers::CONTROL)
}
