//! A record that is too large for one request. Incus 7 takes 1 MiB.
//!
//! Its text is cut into parts, which are further keys of the same profile, each named by its digest. The key of the record then
//! only lists them. That list is written last, so a reader finds either the old text or the new one.

use data_encoding::HEXLOWER;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};

use seedbed_model::decode;

/// How the keys of parts begin.
pub const PREFIX: &str = "user.seedbed.part.";

/// The bytes of one part. The escapes of a request at most double them.
const PART_MAX: usize = 448 * 1024;

/// Releases that know no parts refuse this format, and so cannot overwrite the record.
const FORMAT: u32 = 2;

#[derive(Serialize, Deserialize)]
struct PartList {
    format: u32,
    parts: Vec<String>,
}

/// The value for the key of a record, and the further keys with their values. A small record has none.
pub fn split(mut text: &str) -> (String, Vec<(String, &str)>) {
    if text.len() <= PART_MAX {
        return (text.to_owned(), Vec::new());
    }
    let mut parts = Vec::new();
    while !text.is_empty() {
        let end = (1..=PART_MAX.min(text.len())).rev().find(|end| text.is_char_boundary(*end)).unwrap_or(text.len());
        let (part, rest) = text.split_at(end);
        parts.push((format!("{PREFIX}{}", HEXLOWER.encode(&Sha256::digest(part)[..16])), part));
        text = rest;
    }
    (json!(PartList { format: FORMAT, parts: parts.iter().map(|(key, _)| key.clone()).collect() }).to_string(), parts)
}

/// The text of a record in parts; `None` for another record. If a part is missing, the text is empty, which is no valid record.
pub fn joined(head: &str, config: &Value) -> Option<String> {
    let list = decode::text::<PartList>(head).ok().filter(|list| list.format == FORMAT)?;
    Some(list.parts.iter().map(|key| config[key].as_str()).collect::<Option<String>>().unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_large_record_comes_back_whole_from_parts_that_fit_a_request() {
        assert_eq!(split("{}"), ("{}".to_owned(), Vec::new()));
        let text = format!("{}a{}", "\"".repeat(PART_MAX), "ü".repeat(PART_MAX));
        let (head, parts) = split(&text);
        assert!(parts.iter().all(|part| json!(part).to_string().len() < 1_000_000));
        let mut config: Value = parts.iter().cloned().collect();
        assert_eq!(joined(&head, &config), Some(text.clone()));
        config[&parts[1].0] = Value::Null;
        assert_eq!(joined(&head, &config).as_deref(), Some(""));
    }
}
