//! The signals of programs that run in containers.
//!
//! A signal that is ignored stays ignored in every child, and a shell cannot even trap it. A daemon that was started with
//! `&`, `nohup` or a profiler ignores some: Ctrl-C would do nothing in its containers, and their init would not halt.

use tokio::process::Command;

/// Has a program begin with the default action for every signal.
#[expect(unsafe_code, reason = "this is how a child is prepared")]
pub fn reset_in(command: &mut Command) {
    let last = libc::SIGRTMAX();
    let reset = move || {
        for signal in 1..=last {
            // SAFETY: no handler is installed. Signals whose action cannot be set are refused, and stay as they are.
            unsafe { libc::signal(signal, libc::SIG_DFL) };
        }
        Ok(())
    };
    // SAFETY: between fork and exec only system calls are made: nothing is allocated, and no lock is taken.
    unsafe { command.pre_exec(reset) };
}
