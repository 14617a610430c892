//! The files that pages refer to. They are part of the program.

/// The media type and the content of the file with this name.
pub fn asset(name: &str) -> Option<(&'static str, &'static str)> {
    match name {
        "style.css" => Some(("text/css; charset=utf-8", include_str!("assets/style.css"))),
        "live.js" => Some(("text/javascript; charset=utf-8", include_str!("assets/live.js"))),
        "keys.js" => Some(("text/javascript; charset=utf-8", include_str!("assets/keys.js"))),
        "terminal.js" => Some(("text/javascript; charset=utf-8", include_str!("assets/terminal.js"))),
        "screen.js" => Some(("text/javascript; charset=utf-8", include_str!("assets/screen.js"))),
        "backlog.js" => Some(("text/javascript; charset=utf-8", include_str!("assets/backlog.js"))),
        "icon.svg" => Some(("image/svg+xml", include_str!("assets/icon.svg"))),
        _ => None,
    }
}
