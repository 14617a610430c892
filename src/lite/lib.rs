//! The commands that need no daemon: `validate`, `schema` and `explain`. The program `seedbed-lite` has only these, and the
//! full program has the same code.

mod checkout;
pub mod explain;
mod output;
mod parallel;
pub mod schema;
mod total;
pub mod validate;
