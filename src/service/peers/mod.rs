//! Communication with the other members.

pub mod address_change;
pub mod connections;
pub mod fanout;
pub mod forward;
pub mod headers;
pub mod prerequisites;
pub mod request_origin;
pub mod volumes;
