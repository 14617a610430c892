//! From a plan to a changed server: `steps` orders the changes, `calls` turns each into requests, `executor` sends them, and
//! `commit` does all that under the lock.

pub mod calls;
pub mod commit;
pub mod executor;
pub mod steps;
mod turn;
