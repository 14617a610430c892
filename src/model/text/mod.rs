//! Values as text that several layers read or write: addresses, booleans, durations, sizes, digests, secrets and chains of causes.

mod address;
mod boolean;
mod causes;
pub mod ciphertext;
pub mod dotenv;
mod duration;
mod firewall_block;
mod json;
pub(crate) mod masked_debug;
mod plural;
mod printable;
mod reference;
mod secret;
mod sha256;
mod size;
pub mod text_file;

pub use address::{
    address_covers, canonical_address, is_same_address, is_wildcard, split_address, with_default_port, with_port,
};
pub use boolean::read_bool;
pub use causes::with_causes;
pub use duration::{millis, read_duration};
pub use firewall_block::FirewallBlock;
pub use json::json_len;
pub use plural::plural;
pub use plural::with_article;
pub use printable::{is_printable, printable, printable_json, written_out};
pub use reference::SecretReference;
pub use secret::Secret;
pub use sha256::is_sha256_hex;
pub use size::{ByteSize, ByteSizeError};
