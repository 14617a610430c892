//! How a program ends when no command decides: after a usage error, and after a panic.

use clap::error::ErrorKind;

use crate::exit::Exit;
use seedbed_model::program::full_version;

/// Makes a panic print a bug report and end the process with [`Exit::Bug`].
pub fn report_panics() {
    std::panic::set_hook(Box::new(|panic| {
        eprintln!(
            "seedbed {} has hit a bug: {panic}\nYour cluster's state is safe: it is only changed by committed log entries.\n\
             Please report this text and what you ran.",
            full_version()
        );
        std::process::exit(i32::from(Exit::Bug.code()));
    }));
}

/// Prints what clap says instead of running a command. Help and version are successes, and all else is a usage error.
pub fn refuse(refusal: &clap::Error) -> Exit {
    let _ = refusal.print();
    match refusal.kind() {
        ErrorKind::DisplayHelp | ErrorKind::DisplayVersion => Exit::Done,
        _ => Exit::Usage,
    }
}

/// The table of exit codes, for the help.
pub fn exit_codes() -> String {
    let rows = Exit::TABLE.map(|(exit, meaning)| format!("  {:<3} {meaning}\n", exit.code()));
    format!("Exit codes:\n{}", rows.concat())
}
