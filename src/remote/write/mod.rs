//! From a plan to a changed server: `steps` orders the changes, `calls` turns each into requests, `run` goes through the steps and
//! keeps the journal, `executor` sends the requests, and `commit` does all that under the lock.

pub mod calls;
pub mod commit;
pub mod control;
mod dependents;
pub mod executor;
mod files;
mod guest;
mod handover;
mod intent;
pub mod masking;
mod progress;
mod run;
mod service;
pub mod steps;
mod trial;
mod turn;
