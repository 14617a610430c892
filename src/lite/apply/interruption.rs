//! Ctrl-C and SIGTERM during an apply to an LXD or Incus, which this process makes step by step.

use tokio::signal::unix::{SignalKind, signal};

use seedbed_remote::LxdTarget;
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::screen::Screen;

/// Runs a commit. The first signal ends it after its current step, and the second at once.
///
/// # Errors
/// After the second signal.
pub async fn interruptible<T>(commit: impl Future<Output = T>, lxd: &LxdTarget, screen: Screen) -> Result<T, Failure> {
    let listen = |kind| signal(kind).map_err(|cause| Failure::because("listen for signals", &cause));
    let (mut interrupt, mut terminate) = (listen(SignalKind::interrupt())?, listen(SignalKind::terminate())?);
    lxd.on_wait(move |line| screen.say(line));
    let signals = async {
        tokio::select! { _ = interrupt.recv() => {}, _ = terminate.recv() => {} }
        screen.say("Interrupted: the current step is finished first. To exit immediately, interrupt again.");
        // The first branch is ready only after the commit, which then wins below.
        tokio::select! { () = lxd.interrupt() => {}, _ = interrupt.recv() => {}, _ = terminate.recv() => {} }
    };
    tokio::select! {
        biased;
        done = commit => Ok(done),
        () = signals => Err(Failure::new(Exit::NotConverged, "the apply was interrupted in the middle of a step")
            .hint("the next apply finishes or undoes that step")),
    }
}
