//! Colours, in one place: every screen names the meaning of a text, never its look.

use std::borrow::Cow;
use std::hash::{BuildHasher as _, Hasher as _, RandomState};
use std::io::IsTerminal;
use std::sync::LazyLock;

use anstyle::{AnsiColor, Style};
use unicode_width::{UnicodeWidthChar as _, UnicodeWidthStr as _};

use seedbed_model::printable;

/// Placeholder for the start of an escape sequence until the text is written. Foreign text cannot contain it, because
/// its number is random in each process.
static MARK: LazyLock<String> =
    LazyLock::new(|| format!("\u{1}{:016x}\u{2}", RandomState::new().build_hasher().finish()));

/// Escapes the control characters of foreign text. Colours stay as placeholders.
pub fn escaped(text: &str) -> Cow<'_, str> {
    if !is_painted(text) {
        return printable(text);
    }
    let parts: Vec<Cow<'_, str>> = text.split(MARK.as_str()).map(printable).collect();
    Cow::Owned(parts.join(&MARK))
}

/// The text for a terminal: colours are its only escape sequences.
pub fn for_terminal(text: &str) -> String {
    escaped(text).replace(MARK.as_str(), "\u{1b}")
}

/// Whether a text holds colours.
pub(super) fn is_painted(text: &str) -> bool {
    text.contains(MARK.as_str())
}

/// The width of a text on a terminal, without its colours.
pub(super) fn columns(text: &str) -> usize {
    runs(text).map(|(_, letters)| letters.width()).sum()
}

/// The longest start of a text without colours that takes at most `width` columns.
pub(super) fn head(text: &str, width: usize) -> &str {
    let mut taken = 0;
    let is_beyond = |(_, letter): &(usize, char)| {
        taken += letter.width().unwrap_or(0);
        taken > width
    };
    text.char_indices().find(is_beyond).map_or(text, |(at, _)| &text[..at])
}

/// A text without its colours.
pub(super) fn unpainted(text: &str) -> String {
    runs(text).map(|(_, letters)| letters).collect()
}

/// A text as one line of at most `width`, with `…` in place of the rest. Colours stay, and end as they did.
pub fn clipped(text: &str, width: usize) -> String {
    let text = escaped(text).replace(['\n', '\t'], " ");
    if columns(&text) <= width {
        return text;
    }
    let (mut line, mut free) = (String::new(), width.saturating_sub(1));
    for (sequence, letters) in runs(&text) {
        if !sequence.is_empty() {
            line.extend([MARK.as_str(), sequence]);
        }
        line.push_str(head(letters, free));
        free = free.saturating_sub(letters.width());
    }
    line + "…"
}

/// The runs of a text in one colour, each after the rest of its escape sequence.
fn runs(text: &str) -> impl Iterator<Item = (&str, &str)> {
    text.split(MARK.as_str()).enumerate().map(|(number, part)| match part.find('m') {
        Some(end) if number > 0 => part.split_at(end + 1),
        Some(_) | None => ("", part),
    })
}

/// When to use colours.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, clap::ValueEnum)]
pub enum ColourChoice {
    /// On a terminal, unless `NO_COLOR` is set.
    #[default]
    Auto,
    /// Also into files and pipes.
    Always,
    /// Never.
    Never,
}

/// Paints text by its meaning, or leaves it plain.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Palette {
    coloured: bool,
}

impl Palette {
    /// No colours.
    pub fn plain() -> Self {
        Self { coloured: false }
    }

    /// Colours.
    #[cfg(test)]
    pub fn coloured() -> Self {
        Self { coloured: true }
    }

    /// The choice of the user, for this stream.
    pub fn choose(colour: ColourChoice, stream: &impl IsTerminal) -> Self {
        let set = |name: &str| std::env::var_os(name).is_some_and(|value| !value.is_empty());
        let coloured = match colour {
            ColourChoice::Always => true,
            ColourChoice::Never => false,
            ColourChoice::Auto => {
                stream.is_terminal() && !set("NO_COLOR") && std::env::var_os("TERM").is_none_or(|term| term != "dumb")
            }
        };
        Self { coloured }
    }

    /// Whether this paints at all.
    pub fn is_coloured(self) -> bool {
        self.coloured
    }

    fn paint(self, style: Style, text: &str) -> String {
        if self.coloured && !text.is_empty() {
            let (on, off) = (style.render().to_string(), style.render_reset().to_string());
            format!("{}{}{}", marked(&on), printable(text), marked(&off))
        } else {
            text.to_owned()
        }
    }

    /// Text that this program has coloured itself, without control characters of foreign text.
    pub fn own(self, text: &str) -> String {
        if self.coloured { marked(text) } else { text.to_owned() }
    }

    /// Something failed.
    pub fn error(self, text: &str) -> String {
        self.paint(AnsiColor::BrightRed.on_default().bold(), text)
    }

    /// Something needs attention.
    pub fn warning(self, text: &str) -> String {
        self.paint(AnsiColor::BrightYellow.on_default().bold(), text)
    }

    /// All is well.
    pub fn good(self, text: &str) -> String {
        self.paint(AnsiColor::Green.on_default(), text)
    }

    /// In progress.
    pub fn busy(self, text: &str) -> String {
        self.paint(AnsiColor::Cyan.on_default(), text)
    }

    /// Not needed to understand the rest.
    pub fn dim(self, text: &str) -> String {
        self.paint(Style::new().dimmed(), text)
    }

    /// The most important part.
    pub fn strong(self, text: &str) -> String {
        self.paint(Style::new().bold(), text)
    }

    /// What to do next.
    pub fn hint(self, text: &str) -> String {
        self.paint(AnsiColor::BrightCyan.on_default().bold(), text)
    }
}

fn marked(sequences: &str) -> String {
    sequences.replace('\u{1b}', &MARK)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_colours_of_this_program_reach_a_terminal() {
        let text = format!("{} \u{1b}[8m\u{1b}[2Khidden", Palette::coloured().good("a\u{1b}[0mb"));
        let shown = for_terminal(&text);
        assert_eq!(shown.matches('\u{1b}').count(), 2, "{shown:?}");
        assert!(shown.contains("a\\u{1b}[0mb") && shown.contains("\\u{1b}[2Khidden"), "{shown:?}");
        let forged = "\u{1}0000000000000000\u{2}[2K";
        assert!(!for_terminal(forged).contains('\u{1b}'));
    }

    #[test]
    fn wide_letters_take_two_columns_and_accents_none() {
        assert_eq!((columns("東京"), columns("e\u{301}")), (4, 1));
        assert_eq!(clipped("東京の倉庫", 6), "東京…");
    }

    #[test]
    fn colours_take_no_columns() {
        assert_eq!(columns(&Palette::coloured().good("ready")), 5);
        assert_eq!(columns(&format!("a {} b", Palette::coloured().error("xyz"))), 7);
    }
}
