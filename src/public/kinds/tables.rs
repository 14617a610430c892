//! The key table and related tables.

/// Schedules in the format of crontab(5), in UTC.
pub mod cron {
    pub use seedbed_kinds::tables::cron::Cron;
}

/// Dialects.
pub mod dialect {
    pub use seedbed_kinds::tables::dialect::{Gap, Product, gap_of_field, gap_of_key, gap_of_section, gap_of_value};
}

/// API extensions.
pub mod extension {
    pub use seedbed_kinds::tables::extension::{Required, names, required};
}

/// Forms.
pub mod form {
    pub use seedbed_kinds::tables::form::{Base, Form, Range};
}

/// Fast hash maps for names that are compiled into the program.
pub mod fx_hash {
    pub use seedbed_kinds::tables::fx_hash::{FxHashMap, FxHasher};
}

/// Grants.
pub mod grant {
    pub use seedbed_kinds::tables::grant::{
        dropped_safeguards, host_devices, inherited_devices, loosened, required_grants,
    };
}

/// The key table.
pub mod key_table {
    pub use seedbed_kinds::tables::key_table::{
        Edit, KeyInfo, KeyScope, entities, is_name_step, is_pattern, is_secret_key, keys_of, lookup, lookup_any,
        matches_pattern, nearest, suggest,
    };
}

/// Descriptions of keys, for `seedbed explain` and the schemas of editors.
pub mod meaning {
    pub use seedbed_kinds::tables::meaning::{Meaning, of};
}

/// The restrictions of a project with `restricted: true`.
pub mod restricted {
    pub use seedbed_kinds::tables::restricted::{
        DISK_PATHS, GROUPS, POOLS, allowed_names, forbidden, is_restricted, sees_network,
    };
}

/// Parses values in LXD's notation.
pub mod value {
    pub use seedbed_kinds::tables::value::{
        address_fault, hostname_fault, is_loopback, member_name_fault, path_name_fault, read_bool, read_expiry_ms,
        read_size,
    };
}
