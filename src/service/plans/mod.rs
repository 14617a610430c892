//! Plans and applies of whole manifests, with their history.

pub mod adoption;
pub mod apply;
pub mod confirm;
pub mod drift;
pub mod drift_report;
pub mod hand_over;
pub mod history;
mod large;
pub mod make;
mod manual_apply;
pub mod moves;
pub mod requests;
pub mod resolve_drift;
pub mod saved;
pub mod saved_requests;
pub mod shown;
pub mod sizes;
pub mod trial;
