//! A key of a `config` map, with its row of the key table.

use seedbed_kinds::tables::key_table::KeyInfo;

/// One key as it may be written, and what is known of it.
pub struct DocumentedKey {
    /// The key, or the pattern of a family.
    pub key: String,
    /// Its row.
    pub info: &'static KeyInfo,
}
