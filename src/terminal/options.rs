//! The options that choose how the output looks.

use clap::Args;

use crate::screen::{ColourChoice, Format, ListOptions, Screen};

// A doc comment would replace the description of the program in its help.
#[derive(Args, Clone, Copy, Debug)]
#[expect(missing_docs, reason = "see above")]
pub struct OutputArgs {
    /// The output format: table, json, yaml, csv or compact
    #[arg(short, long, global = true, value_enum, default_value_t, hide_possible_values = true)]
    pub format: Format,
    /// When to use colours: auto, always or never
    #[arg(long, global = true, value_enum, default_value_t, hide_possible_values = true, value_name = "WHEN")]
    pub color: ColourChoice,
    /// Print only data and errors
    #[arg(short, long, global = true)]
    pub quiet: bool,
}

impl OutputArgs {
    /// The screen with these options, and with those of a list.
    pub fn screen(self, list: Option<&'static ListOptions>) -> Screen {
        Screen { list, ..Screen::new(self.format, self.color, self.quiet) }
    }
}
