//! Plans, LXD's two phases and joins, against the state as the store's own rules keep it.

mod applies;
mod barred;
mod bases;
mod collections;
mod examples;
mod exports;
mod first_attempts;
mod golden;
mod grants;
mod history;
mod impacts;
mod instances;
mod joins;
mod kept;
mod laws;
mod overlay;
mod ownership;
mod plans;
mod references;
mod selections;
mod spellings;
mod two_phase;
mod unconfirmed;
mod waves;
mod workloads;
mod world;
