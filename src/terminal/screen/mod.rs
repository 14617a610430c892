//! The output of commands: data on standard output, messages on standard error.

mod fit;
mod format;
mod list;
mod palette;
mod table;

use std::io::{self, ErrorKind, IsTerminal, Write};
use std::sync::atomic::{AtomicBool, Ordering};

pub use fit::wrapped;
pub use format::Format;
pub use list::{ListOptions, with_list_options};
pub use palette::{ColourChoice, Palette, clipped, for_terminal};
pub use table::Table;

use super::exit::Exit;
use super::failure::Failure;

/// Set when the reader of standard output has gone.
static IS_UNREAD: AtomicBool = AtomicBool::new(false);

/// The two output streams and their settings.
#[derive(Clone, Copy, Debug)]
pub struct Screen {
    /// How data is written.
    pub format: Format,
    /// Colours of data.
    pub data: Palette,
    /// Colours of messages.
    pub talk: Palette,
    /// Whether messages go to a terminal: only then are there bars and lines that change.
    pub is_live: bool,
    /// Whether messages are suppressed.
    pub is_quiet: bool,
    /// The width of the terminal, or of a page.
    pub width: usize,
    /// The width of the terminal for data; `None` for files and programs, which get whole tables.
    pub columns: Option<usize>,
    /// The rows and columns of a list that the user has asked for.
    pub list: Option<&'static ListOptions>,
}

impl Screen {
    /// The screen with the options of the user.
    pub fn new(format: Format, colour: ColourChoice, is_quiet: bool) -> Self {
        Self {
            format,
            data: Palette::choose(colour, &io::stdout()),
            talk: Palette::choose(colour, &io::stderr()),
            is_live: io::stderr().is_terminal(),
            is_quiet,
            width: width().max(TEXT_WIDTH_MIN),
            columns: columns(),
            list: None,
        }
    }

    /// Writes data for people. Control characters in it are escaped, whoever has written them. A reader that has gone
    /// (`| head`) is no failure.
    ///
    /// # Errors
    /// An error of the write, such as a full disk.
    pub fn write(&self, text: &str) -> Result<(), Failure> {
        self.write_exactly(&palette::for_terminal(text))
    }

    /// Writes one value: unchanged for a program, like [`Screen::write`] for people.
    ///
    /// # Errors
    /// See [`Screen::write`].
    pub fn write_one(&self, text: &str) -> Result<(), Failure> {
        if io::stdout().is_terminal() { self.write(text) } else { self.write_exactly(text) }
    }

    /// Writes text in a format for programs, in which control characters are escaped already.
    ///
    /// # Errors
    /// See [`Screen::write`].
    pub fn write_exactly(&self, text: &str) -> Result<(), Failure> {
        let mut out = io::stdout().lock();
        match out.write_all(text.as_bytes()).and_then(|()| out.flush()) {
            Err(cause) if cause.kind() != ErrorKind::BrokenPipe => {
                Err(Failure::because("write the result to standard output", &cause))
            }
            written => {
                IS_UNREAD.fetch_or(written.is_err(), Ordering::Relaxed);
                Ok(())
            }
        }
    }

    /// Whether a write has found that nobody reads standard output any more.
    pub fn is_unread(&self) -> bool {
        IS_UNREAD.load(Ordering::Relaxed)
    }

    /// Writes a value as JSON or YAML; text formats show it as YAML, as LXD's client does.
    ///
    /// # Errors
    /// See [`Screen::write`].
    pub fn write_value(&self, value: &serde_json::Value) -> Result<(), Failure> {
        self.write_exactly(&format::value(self.format, value)?)
    }

    /// Writes a table, or `value` in a format for programs, with the [`ListOptions`] of the user. An array must be in
    /// the order of the rows.
    ///
    /// # Errors
    /// An unknown column, and see [`Screen::write`].
    pub fn write_table(&self, table: &Table, value: &serde_json::Value) -> Result<(), Failure> {
        let part = self.list.map(|list| list.apply(table, value)).transpose().map_err(Failure::usage)?;
        let (table, value) = part.as_ref().map_or((table, value), |(table, value)| (table, value));
        match self.format {
            Format::Table => self.write(&match self.columns {
                Some(width) => table.fitted(self.data, width),
                None => table.boxed(),
            }),
            Format::Compact => self.write(&match self.columns {
                Some(width) => table.aligned_in(self.data, width),
                None => table.aligned(self.data),
            }),
            Format::Csv => self.write(&table.csv()),
            Format::Json | Format::Yaml => self.write_value(value),
        }
    }

    /// Writes a message of one line, unless messages are suppressed.
    pub fn say(&self, line: &str) {
        if !self.is_quiet {
            self.print_talk(&format!("{line}\n"));
        }
    }

    /// Writes a failure, even if messages are suppressed.
    pub fn fail(&self, failure: &Failure) -> Exit {
        self.print_talk(&failure.render(self.talk));
        failure.exit
    }

    /// Writes text to standard error. There is no way to report an error of that.
    pub fn print_talk(&self, text: &str) {
        let _ = io::stderr().lock().write_all(palette::for_terminal(text).as_bytes());
    }

    /// Clears the terminal of standard output before it is redrawn.
    ///
    /// # Errors
    /// See [`Screen::write`].
    pub fn clear(&self) -> Result<(), Failure> {
        self.write_exactly("\u{1b}[H\u{1b}[2J")
    }

    /// Replaces the line of the cursor by a message.
    pub fn print_over(&self, line: &str) {
        let line = format!("\r{}\u{1b}[K", palette::for_terminal(line));
        let _ = io::stderr().lock().write_all(line.as_bytes());
    }
}

/// The width for messages that do not go to a terminal.
const PAGE: usize = 100;

/// Text is never laid out for fewer columns.
const TEXT_WIDTH_MIN: usize = 40;

// Output for programs is not cut to a width.
fn columns() -> Option<usize> {
    io::stdout().is_terminal().then(width)
}

fn width() -> usize {
    let named = std::env::var_os("COLUMNS").and_then(|columns| columns.to_str()?.parse().ok());
    named
        .or_else(|| Some(usize::from(rustix::termios::tcgetwinsize(io::stdout()).ok()?.ws_col)))
        .filter(|columns| *columns >= 20)
        .unwrap_or(PAGE)
}
