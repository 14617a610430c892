//! Decodes text. YAML is Unicode: UTF-8, or with a byte-order mark UTF-16 or UTF-32 (YAML 1.2.2, section 5.2).

use crate::loaded::InputLimits;
use seedbed_model::{Code, Finding, Place};

/// The encoding of a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Encoding {
    Utf8,
    Utf16 { is_big_endian: bool },
    Utf32 { is_big_endian: bool },
}

/// Decodes a file or standard input.
///
/// # Errors
/// A finding for a file that is too large, or at the first byte that does not belong to the encoding.
pub fn decode(path: &str, bytes: Vec<u8>) -> Result<String, Box<Finding>> {
    let bytes_max = InputLimits::default().source_bytes_max;
    if bytes.len() > bytes_max {
        return Err(Box::new(too_large(path, bytes_max)));
    }
    let (encoding, mark) = Encoding::marked(&bytes);
    let decoded = match encoding {
        Encoding::Utf8 => return from_utf8(path, bytes),
        Encoding::Utf16 { is_big_endian } => from_utf16(&bytes[mark..], is_big_endian),
        Encoding::Utf32 { is_big_endian } => from_utf32(&bytes[mark..], is_big_endian),
    };
    decoded.ok_or_else(|| {
        let message = format!("this file begins as {} and does not stay in that encoding", encoding.name());
        Box::new(Code::UnreadableFile.error(message).at(Place::of_file(path)).helping("save the file as UTF-8"))
    })
}

/// The finding for a file that is larger than its limit.
pub fn too_large(path: &str, bytes_max: usize) -> Finding {
    let message = format!("`{path}` is larger than {} MiB", bytes_max >> 20);
    Code::FileTooLarge.error(message).at(Place::of_file(path)).helping("split it: a directory is read as one set")
}

/// Encodes a text as the file with these bytes is encoded.
pub fn encode_like(file: &[u8], text: &str) -> Vec<u8> {
    let (encoding, mark) = Encoding::marked(file);
    let mut bytes = file[..mark].to_vec();
    match encoding {
        Encoding::Utf8 => bytes.extend(text.bytes()),
        Encoding::Utf16 { is_big_endian } => {
            let write = if is_big_endian { u16::to_be_bytes } else { u16::to_le_bytes };
            bytes.extend(text.encode_utf16().flat_map(write));
        }
        Encoding::Utf32 { is_big_endian } => {
            let write = if is_big_endian { u32::to_be_bytes } else { u32::to_le_bytes };
            bytes.extend(text.chars().map(u32::from).flat_map(write));
        }
    }
    bytes
}

impl Encoding {
    // With the length of the byte-order mark. The mark of UTF-8 is kept in the text, where it is reported and skipped.
    fn marked(bytes: &[u8]) -> (Self, usize) {
        match bytes {
            [0xff, 0xfe, 0, 0, ..] => (Self::Utf32 { is_big_endian: false }, 4),
            [0, 0, 0xfe, 0xff, ..] => (Self::Utf32 { is_big_endian: true }, 4),
            [0xff, 0xfe, ..] => (Self::Utf16 { is_big_endian: false }, 2),
            [0xfe, 0xff, ..] => (Self::Utf16 { is_big_endian: true }, 2),
            _ => (Self::Utf8, 0),
        }
    }

    fn name(self) -> &'static str {
        match self {
            Self::Utf8 => "UTF-8",
            Self::Utf16 { is_big_endian: false } => "UTF-16LE",
            Self::Utf16 { is_big_endian: true } => "UTF-16BE",
            Self::Utf32 { is_big_endian: false } => "UTF-32LE",
            Self::Utf32 { is_big_endian: true } => "UTF-32BE",
        }
    }
}

// No text has a null byte. A finding of the parser would quote its line, in which no secret can be recognised.
fn from_utf8(path: &str, bytes: Vec<u8>) -> Result<String, Box<Finding>> {
    if let Some(at) = memchr::memchr(0, &bytes) {
        return Err(wrong_byte(path, &bytes, at));
    }
    String::from_utf8(bytes).map_err(|wrong| wrong_byte(path, wrong.as_bytes(), wrong.utf8_error().valid_up_to()))
}

fn from_utf16(bytes: &[u8], is_big_endian: bool) -> Option<String> {
    let (pairs, rest) = bytes.as_chunks::<2>();
    let read = if is_big_endian { u16::from_be_bytes } else { u16::from_le_bytes };
    let text = char::decode_utf16(pairs.iter().map(|pair| read(*pair))).collect::<Result<String, _>>().ok()?;
    rest.is_empty().then_some(text)
}

fn from_utf32(bytes: &[u8], is_big_endian: bool) -> Option<String> {
    let (quads, rest) = bytes.as_chunks::<4>();
    let read = if is_big_endian { u32::from_be_bytes } else { u32::from_le_bytes };
    let text = quads.iter().map(|quad| char::from_u32(read(*quad))).collect::<Option<String>>()?;
    rest.is_empty().then_some(text)
}

fn wrong_byte(path: &str, bytes: &[u8], at: usize) -> Box<Finding> {
    let message = format!("this file is not UTF-8 text: byte 0x{:02X} is wrong", bytes[at]);
    Box::new(Code::UnreadableFile.error(message).at(place_of(path, bytes, at)).helping("save the file as UTF-8"))
}

fn place_of(path: &str, bytes: &[u8], at: usize) -> Place {
    let before = String::from_utf8_lossy(&bytes[..at]);
    let narrow = |number: usize| u32::try_from(number).unwrap_or(u32::MAX);
    let column = before.rsplit('\n').next().unwrap_or_default().chars().count() + 1;
    Place {
        line: narrow(before.matches('\n').count() + 1),
        column: narrow(column),
        start: at,
        end: at + 1,
        ..Place::of_file(path)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = "profiles:\n- name: wéb 😀\n";

    fn wide(is_big_endian: bool, mark: bool) -> Vec<u8> {
        let units = mark.then_some(0xfeff).into_iter().chain(TEXT.encode_utf16());
        units.flat_map(|unit| if is_big_endian { unit.to_be_bytes() } else { unit.to_le_bytes() }).collect()
    }

    fn wider(is_big_endian: bool) -> Vec<u8> {
        let units = std::iter::once('\u{feff}').chain(TEXT.chars()).map(u32::from);
        units.flat_map(|unit| if is_big_endian { unit.to_be_bytes() } else { unit.to_le_bytes() }).collect()
    }

    #[test]
    fn a_mark_says_how_a_file_is_written() {
        for bytes in [TEXT.as_bytes().to_vec(), wide(false, true), wide(true, true), wider(false), wider(true)] {
            assert_eq!(decode("a.yaml", bytes).expect("text"), TEXT);
        }
    }

    #[test]
    fn what_has_no_mark_must_be_utf_8() {
        let message = |bytes: Vec<u8>| {
            let finding = decode("a.yaml", bytes).expect_err("no text");
            assert_eq!(finding.code, "SB002");
            finding.to_string()
        };
        let refusal = "error[SB002]: this file is not UTF-8 text";
        assert_eq!(message(wide(true, false)), format!("{refusal}: byte 0x00 is wrong (a.yaml:1:1)"));
        assert_eq!(message(b"a: 1\nb: caf\xe9\n".to_vec()), format!("{refusal}: byte 0xE9 is wrong (a.yaml:2:7)"));
        let torn = [wide(false, true), vec![0]].concat();
        assert!(message(torn).contains("begins as UTF-16LE and does not stay in that encoding"));
    }

    #[test]
    fn a_file_above_the_limit_is_refused() {
        let bytes = vec![b'#'; InputLimits::default().source_bytes_max + 1];
        assert_eq!(decode("a.yaml", bytes).expect_err("too large").code, Code::FileTooLarge);
    }
}
