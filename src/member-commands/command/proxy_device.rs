//! `seedbed proxy-device CONTAINER DEVICE`: the process that the daemon starts for a proxy device.
//!
//! It is not for people: no help, completion or manual names it. Its arguments are for those who read the list of processes.

use std::ffi::OsString;
use std::io::Write;

use seedbed_linux::proxy;
use seedbed_terminal::exit::Exit;

/// Serves the device, if the arguments of this process are those of `proxy-device`.
pub fn run_if_requested(arguments: impl IntoIterator<Item = OsString>) -> Option<Exit> {
    if arguments.into_iter().nth(1)? != proxy::COMMAND {
        return None;
    }
    let Err(cause) = proxy::serve() else { return Some(Exit::Done) };
    let _the_daemon_may_be_gone = writeln!(std::io::stdout(), "{cause}");
    Some(Exit::Failed)
}
