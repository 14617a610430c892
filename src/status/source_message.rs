//! The stored message of a source, for one reader.

use seedbed_model::{HintReader, suggest};

/// The message, with the reader's program and `--remote` in the command at its end.
///
/// A status is stored for all readers, so its commands are plain. Only those that a source suggests for itself are completed.
pub fn source_message(source: &str, stored: &str, reader: &HintReader) -> String {
    let commands = [
        suggest!("source retry {}", source),
        suggest!("source resume {}", source),
        suggest!("source sync {}", source),
        suggest!("status --watch"),
    ];
    commands.iter().find_map(|command| command.at_end_of(stored, reader)).unwrap_or_else(|| stored.to_owned())
}

#[cfg(test)]
mod tests {
    use seedbed_model::ServerOptions;

    use super::*;

    #[test]
    fn only_the_command_of_the_source_gets_the_remote() {
        let reader = HintReader { is_lite: false, server: Some(ServerOptions::named("prod")) };
        let shown = source_message("site", "to resume it: seedbed source resume site", &reader);
        assert_eq!(shown, "to resume it: seedbed source resume site --remote prod");
        assert_eq!(source_message("site", &shown, &reader), shown);

        let of_a_user = "its check has printed: seedbed delete web";
        assert_eq!(source_message("site", of_a_user, &reader), of_a_user);
    }
}
