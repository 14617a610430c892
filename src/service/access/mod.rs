//! Access: authentication of callers, and limits for those that are not trusted.

pub mod anonymous;
pub mod caller;
pub mod certificate_changes;
pub mod certificate_names;
pub mod certificates;
pub mod client_tokens;
pub mod credentials;
pub mod image_secrets;
pub mod key_derivation;
pub mod misdirected_calls;
pub mod password;
pub mod permission;
pub mod rate_limit;
pub mod scope;
pub mod secrets;
pub mod signature;
pub mod strangers;
pub mod summary;
pub mod tokens;
pub mod trust;
