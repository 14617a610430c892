//! What a server does with a key besides storing it: the column `edit` of the key table.

use super::key_table;

/// How a server treats the value of a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum KeyTreatment {
    /// It stores and shows the value.
    Stored,
    /// It may choose the value, which cannot change after the creation of the object.
    Fixed,
    /// It may choose the value, or use it for the creation of the object and then drop the key.
    Dropped,
    /// It may show only that the key is set.
    Hidden,
    /// It may set the key by itself.
    Chosen,
}

impl KeyTreatment {
    /// The treatment of a key in the first entity that has it.
    pub fn of(entities: &[&str], key: &str) -> Self {
        match key_table::lookup_any(entities, key).map(key_table::edit_cell) {
            Some("fixed") => Self::Fixed,
            Some("dropped") => Self::Dropped,
            Some("hidden") => Self::Hidden,
            Some("chosen") => Self::Chosen,
            _ if key.starts_with("volatile.") => Self::Chosen,
            _ => Self::Stored,
        }
    }

    /// Whether an object can have the key although no user has set it.
    pub fn may_be_set_by_server(self) -> bool {
        matches!(self, Self::Fixed | Self::Dropped | Self::Chosen)
    }
}

/// Whether a server may hide the value of this key of its own configuration.
pub fn is_hidden_server_key(key: &str) -> bool {
    KeyTreatment::of(&["server"], key) == KeyTreatment::Hidden
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_cell_of_the_column_names_a_treatment() {
        for row in key_table::entities().flat_map(key_table::keys_of) {
            let cell = key_table::edit_cell(row);
            assert!(["", "fixed", "dropped", "hidden", "chosen"].contains(&cell), "{} {}: {cell}", row.entity, row.key);
        }
        assert_eq!(KeyTreatment::of(&["storage-zfs"], "source.wipe"), KeyTreatment::Dropped);
        assert_eq!(KeyTreatment::of(&["instance"], "image.os"), KeyTreatment::Chosen);
        assert_eq!(KeyTreatment::of(&["instance"], "security.privileged"), KeyTreatment::Stored);
        assert!(is_hidden_server_key("loki.auth.password") && !is_hidden_server_key("loki.auth.username"));
    }
}
