//! Reads the text files that users name: passwords, tokens, certificates, lists and saved plans.
//!
//! They are UTF-8, and the byte-order mark that some editors write is dropped. No encoding is guessed.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

/// The byte-order mark.
pub const MARK: char = '\u{feff}';

/// No such file is larger, and a device may never end.
const BYTES_MAX: u64 = 256 << 20;

/// The text of a file or a pipe.
///
/// # Errors
/// When it cannot be read, is too large, or is not UTF-8.
pub fn read(path: impl AsRef<Path>) -> io::Result<String> {
    read_from(File::open(path)?)
}

/// The same for what is open already, such as standard input.
///
/// # Errors
/// As [`read`].
pub fn read_from(from: impl Read) -> io::Result<String> {
    let mut bytes = Vec::new();
    let mut bounded = from.take(BYTES_MAX + 1);
    bounded.read_to_end(&mut bytes)?;
    if bounded.limit() == 0 {
        return Err(io::Error::new(io::ErrorKind::FileTooLarge, format!("it is larger than {} MiB", BYTES_MAX >> 20)));
    }
    decode(&bytes).map(str::to_owned)
}

/// The text in the bytes of a file.
///
/// # Errors
/// When they are not UTF-8.
pub fn decode(bytes: &[u8]) -> io::Result<&str> {
    let text = str::from_utf8(bytes).map_err(|_| io::Error::new(io::ErrorKind::InvalidData, "it is not UTF-8 text"))?;
    Ok(without_mark(text))
}

/// For a text that was kept with its mark, because positions in it count bytes of the file.
pub fn without_mark(text: &str) -> &str {
    text.trim_start_matches(MARK)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_mark_is_dropped_and_nothing_else_changes() {
        for bytes in ["\u{feff}wéb\r\n", "wéb\r\n"] {
            assert_eq!(read_from(bytes.as_bytes()).expect("text"), "wéb\r\n");
        }
    }

    #[test]
    fn another_encoding_and_a_stream_without_end_are_refused() {
        assert_eq!(read_from(&b"caf\xe9"[..]).expect_err("refused").to_string(), "it is not UTF-8 text");
        assert_eq!(read_from(io::repeat(b'a')).expect_err("refused").to_string(), "it is larger than 256 MiB");
    }
}
