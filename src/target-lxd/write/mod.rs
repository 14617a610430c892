//! From a plan to a changed server: `steps` divides the changes, `calls` turns each into requests, `order` finds a valid order, `run` goes
//! through the steps and keeps the journal, `executor` makes the calls, `requests` sends them, `apply` does all that, and `commit` under the lock.
//! `bookkeeping` has the other changes of the inventory, and `kept` the calls that set data aside and give it back.

pub mod apply;
pub mod bookkeeping;
pub mod calls;
pub mod checks;
pub mod commit;
pub mod control;
mod dependents;
mod executor;
mod files;
mod guest;
mod handover;
pub mod health_watch;
mod image_sources;
mod images;
mod intent;
pub mod kept;
mod loosening;
pub mod masking;
pub mod order;
mod progress;
pub mod protection;
pub mod requests;
mod run;
mod service;
pub mod steps;
mod subnets;
mod trial;
pub mod trial_end;
mod turn;
