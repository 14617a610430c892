//! The command line.

use std::ffi::OsString;
use std::process::ExitCode;

pub use seedbed_cli::{Exit, parses};
use seedbed_model::program::declare_commit;

/// Runs the program on the arguments of this process.
pub fn main() -> ExitCode {
    declare_commit(option_env!("SEEDBED_COMMIT"));
    seedbed_cli::main()
}

/// Runs one command line.
pub fn run(arguments: impl IntoIterator<Item = OsString>) -> Exit {
    declare_commit(option_env!("SEEDBED_COMMIT"));
    seedbed_cli::run(arguments)
}
