//! The routes of Seedbed's own API.

pub mod apply;
pub mod audit;
pub mod confirm;
pub mod drift;
pub mod history;
pub mod init;
pub mod logs;
pub mod metrics;
pub mod ownership;
pub mod plans;
pub mod recovery;
pub mod sources;
pub mod steps;
pub mod undelete;
pub mod webhooks;
