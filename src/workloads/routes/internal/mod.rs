//! The routes for other members.

pub mod images;
pub mod instances;
pub mod volumes;
