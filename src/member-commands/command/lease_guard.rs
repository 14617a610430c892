//! `seedbed lease-guard STATE_DIR`: the process that freezes containers whose leases have ended.
//!
//! It is not for people: no help, completion or manual names it.

use std::ffi::OsString;
use std::path::Path;

use seedbed_terminal::exit::Exit;

/// Runs the guard, if the arguments of this process are those of `lease-guard`.
pub fn run_if_requested(arguments: impl IntoIterator<Item = OsString>) -> Option<Exit> {
    let mut arguments = arguments.into_iter().skip(1);
    if arguments.next()? != seedbed_linux::GUARD_COMMAND {
        return None;
    }
    seedbed_linux::run_guard(Path::new(&arguments.next()?));
    Some(Exit::Done)
}
