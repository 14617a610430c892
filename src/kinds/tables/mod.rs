//! The key table and related tables: every key of LXD and Incus with its form, its description, and the products that
//! have it.

pub mod capability;
pub mod cron;
pub mod dialect;
pub mod extension;
pub mod form;
pub mod fx_hash;
pub mod grant;
pub mod incus_values;
pub mod inline_secret;
pub mod key_table;
pub mod meaning;
pub mod restricted;
pub mod shared;
pub mod spelling;
pub mod treatment;
pub mod value;
