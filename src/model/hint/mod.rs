//! The commands that messages suggest.
//!
//! A command is built from words with [`suggest!`](crate::suggest), and becomes plain text at once, for the current
//! [`HintReader`]. So a message has no marker, and nothing searches it for commands later.

mod reader;
mod suggested_command;
mod words;

pub use reader::{HintReader, LITE_COMMANDS, ServerOptions};
pub use suggested_command::SuggestedCommand;
pub use words::{ShellArgument, ShellWords};
