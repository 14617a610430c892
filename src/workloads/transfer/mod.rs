//! Instances and custom volumes on their way: to other members, into backups and out of them, and into images.
//!
//! Files never go through the log. An object says where its files come from
//! ([`Transfer`](seedbed_host::transfer::Transfer)), and the loop of its member gets them.

pub mod backups;
pub mod cleanup;
mod export;
pub mod import;
pub mod index;
pub mod moving;
pub mod peers;
pub mod publish;
