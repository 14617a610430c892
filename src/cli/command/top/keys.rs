//! The keys in what a terminal sends.

/// A key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum KeyPress {
    Up,
    Down,
    Left,
    Right,
    PageUp,
    PageDown,
    Home,
    End,
    Enter,
    Escape,
    Backspace,
    Interrupt,
    Letter(char),
}

/// The keys of one read. Unknown ones are left out.
pub fn parse(bytes: &[u8]) -> Vec<KeyPress> {
    let text = String::from_utf8_lossy(bytes);
    let (mut rest, mut keys) = (&*text, Vec::<KeyPress>::new());
    while let Some(first) = rest.chars().next() {
        if let Some(after) = rest.strip_prefix("\u{1b}[").or_else(|| rest.strip_prefix("\u{1b}O")) {
            let end = after.find(|c: char| ('@'..='~').contains(&c)).map_or(after.len(), |last| last + 1);
            keys.extend(of_sequence(&after[..end]));
            rest = &after[end..];
        } else {
            keys.extend(of_character(first));
            rest = &rest[first.len_utf8()..];
        }
    }
    keys
}

fn of_sequence(sequence: &str) -> Option<KeyPress> {
    Some(match sequence {
        "A" => KeyPress::Up,
        "B" => KeyPress::Down,
        "C" => KeyPress::Right,
        "D" | "Z" => KeyPress::Left,
        "5~" => KeyPress::PageUp,
        "6~" => KeyPress::PageDown,
        "H" | "1~" => KeyPress::Home,
        "F" | "4~" => KeyPress::End,
        _ => return None,
    })
}

fn of_character(character: char) -> Option<KeyPress> {
    Some(match character {
        '\r' | '\n' => KeyPress::Enter,
        '\t' => KeyPress::Right,
        '\u{1b}' => KeyPress::Escape,
        '\u{7f}' | '\u{8}' => KeyPress::Backspace,
        '\u{3}' => KeyPress::Interrupt,
        other if other.is_control() => return None,
        letter => KeyPress::Letter(letter),
    })
}
