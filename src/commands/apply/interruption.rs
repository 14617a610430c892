//! Ctrl-C and SIGTERM during an apply that this process makes step by step.

use tokio::signal::unix::{SignalKind, signal};

use crate::session::Session;
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;

/// Runs a commit. The first signal ends it after its current step, and the second at once.
///
/// # Errors
/// After the second signal.
pub async fn interruptible<T>(commit: impl Future<Output = T>, session: &Session) -> Result<T, Failure> {
    let listen = |kind| signal(kind).map_err(|cause| Failure::because("listen for signals", &cause));
    let (mut interrupt, mut terminate) = (listen(SignalKind::interrupt())?, listen(SignalKind::terminate())?);
    let screen = session.screen;
    let signals = async {
        tokio::select! { _ = interrupt.recv() => {}, _ = terminate.recv() => {} }
        screen.say("Interrupted: the current step is finished first. To exit immediately, interrupt again.");
        // The first branch is ready only after the commit, which then wins below.
        tokio::select! { () = session.target().interrupt() => {}, _ = interrupt.recv() => {}, _ = terminate.recv() => {} }
    };
    tokio::select! {
        biased;
        done = commit => Ok(done),
        () = signals => Err(Failure::new(Exit::NotConverged, "the apply was interrupted in the middle of a step")
            .hint("the next apply finishes or undoes that step")),
    }
}
