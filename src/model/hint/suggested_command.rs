//! A command of Seedbed that a message suggests.

use std::fmt;

use super::reader::HintReader;
use super::words::ShellWords;

/// Builds a [`SuggestedCommand`] from the words after the name of the program, as [`words!`](crate::words) takes them.
///
/// ```
/// let hint = format!("to apply them: {}", seedbed_model::suggest!("apply {}", "my site"));
/// assert_eq!(hint, "to apply them: seedbed apply 'my site'");
/// ```
#[macro_export]
macro_rules! suggest {
    ($($words:tt)+) => {
        $crate::SuggestedCommand::new($crate::words!($($words)+))
    };
}

/// A command of Seedbed. It is displayed for the current [`HintReader`], with its program and its `--remote`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SuggestedCommand {
    words: ShellWords,
    needs_server: bool,
}

impl SuggestedCommand {
    /// A command for the server of its reader.
    pub fn new(words: ShellWords) -> Self {
        Self { words, needs_server: true }
    }

    /// The same without the reader's `--remote`: it talks to no server, or names its own.
    #[must_use]
    pub fn without_remote(self) -> Self {
        Self { needs_server: false, ..self }
    }

    /// The text for no reader in particular: for a message that is stored, or a command that is typed on a member.
    pub fn plain(&self) -> String {
        self.text_for(&HintReader::default())
    }

    /// The text that this reader types.
    pub fn text_for(&self, reader: &HintReader) -> String {
        let program = reader.program_for(self.words.first().unwrap_or_default());
        let options = reader.server.as_ref().filter(|_| self.needs_server).map(super::ServerOptions::words);
        format!("{program} {}", self.words.with_options(options.unwrap_or_default()).line())
    }

    /// A stored message for this reader, if the message ends with the [plain](Self::plain) text of this very command.
    pub fn at_end_of(&self, stored: &str, reader: &HintReader) -> Option<String> {
        let before = stored.strip_suffix(&self.plain())?;
        Some(format!("{before}{}", self.text_for(reader)))
    }
}

impl fmt::Display for SuggestedCommand {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text_for(&HintReader::current()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ServerOptions;

    fn lite_at(remote: &str) -> HintReader {
        HintReader { is_lite: true, server: Some(ServerOptions::named(remote)) }
    }

    #[test]
    fn a_command_names_the_program_and_the_server_of_its_reader() {
        let reader = lite_at("my socket");
        for (command, text) in [
            (crate::suggest!("status {}", "profile/a"), "seedbed-lite status profile/a --remote 'my socket'"),
            (crate::suggest!("stop {}", "web"), "seedbed stop web --remote 'my socket'"),
            (crate::suggest!("exec {} -- ls", "web"), "seedbed exec web --remote 'my socket' -- ls"),
            (crate::suggest!("remote list").without_remote(), "seedbed-lite remote list"),
        ] {
            assert_eq!(command.text_for(&reader), text);
        }
    }

    #[test]
    fn a_value_stays_an_argument() {
        let command = crate::suggest!("hold release {}", "a; seedbed status");
        assert_eq!(command.text_for(&lite_at("lxd")), "seedbed-lite hold release 'a; seedbed status' --remote lxd");
    }

    #[test]
    fn a_stored_message_is_completed_only_with_the_command_that_is_expected() {
        let retry = crate::suggest!("source retry {}", "site");
        let reader = lite_at("lxd");
        let shown = retry.at_end_of("see: seedbed status; to try it: seedbed source retry site", &reader);
        let expected = "see: seedbed status; to try it: seedbed-lite source retry site --remote lxd";
        assert_eq!(shown.as_deref(), Some(expected));
        assert_eq!(retry.at_end_of("to try it: seedbed source retry other", &reader), None);
    }
}
