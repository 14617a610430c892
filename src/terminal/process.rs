//! How a program ends when no command decides: after a usage error, and after a panic.

use std::sync::OnceLock;
use std::time::Duration;

use clap::error::ErrorKind;

use crate::exit::Exit;
use seedbed_model::program::full_version;

/// How long a command gets to finish after one of its runtimes has shut down.
const FINISH_WAIT: Duration = Duration::from_secs(10);

static FINAL_EXIT: OnceLock<Exit> = OnceLock::new();

/// Records that the command has finished, and only its runtime remains to be shut down.
pub fn finish(exit: Exit) {
    FINAL_EXIT.get_or_init(|| exit);
}

/// A task that was in `block_in_place` when its runtime shut down runs on, and tokio panics at its next timer.
fn has_outlived_its_runtime(message: &str) -> bool {
    message.contains("context was found, but it is being shutdown")
}

/// Makes a panic print a bug report and end the process with [`Exit::Bug`].
pub fn report_panics() {
    std::panic::set_hook(Box::new(|panic| {
        if panic.payload_as_str().is_some_and(has_outlived_its_runtime) {
            // A command that finishes meanwhile ends the process by itself.
            if FINAL_EXIT.get().is_none() {
                std::thread::sleep(FINISH_WAIT);
            }
            if let Some(exit) = FINAL_EXIT.get() {
                std::process::exit(i32::from(exit.code()));
            }
        }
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_panic_of_a_timer_that_has_outlived_its_runtime_is_recognised() {
        let runtime = || tokio::runtime::Builder::new_current_thread().enable_time().build().expect("a runtime");
        let first = runtime();
        let entered = first.enter();
        let timer = tokio::time::sleep(FINISH_WAIT);
        drop(entered);
        drop(first);
        let waiting = std::panic::AssertUnwindSafe(|| runtime().block_on(timer));
        let payload = std::panic::catch_unwind(waiting).expect_err("tokio panics");
        let formatted = payload.downcast_ref::<String>().map(String::as_str);
        let message = formatted.or(payload.downcast_ref::<&str>().copied()).expect("a message");
        assert!(has_outlived_its_runtime(message), "{message}");
    }
}
