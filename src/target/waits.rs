//! Lets a controller end the waits of its own apply, so that a newer commit, a suspension or a repair is served at once.

use tokio::sync::watch;

/// Why waits end. A later cause ends all that an earlier one does.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum WaitEnd {
    /// Other objects need a repair. A trial goes on, because nothing is repaired during one.
    OtherWork,
    /// Another set has come, or the source is suspended.
    Superseded,
}

#[derive(Clone, Copy, Default)]
struct WaitState {
    has_waited: bool,
    end: Option<WaitEnd>,
}

/// The waits of the applies of one client. Until somebody ends them, they take their full time.
#[derive(Default)]
pub struct WaitSwitch(watch::Sender<WaitState>);

impl WaitSwitch {
    /// Another apply begins. With an `end`, it does not wait at all.
    pub fn reset(&self, end: Option<WaitEnd>) {
        self.0.send_replace(WaitState { has_waited: false, end });
    }

    /// Ends the present wait, and the later ones of the same apply.
    pub fn end(&self, cause: WaitEnd) {
        self.0.send_modify(|state| state.end = state.end.max(Some(cause)));
    }

    /// Ready as soon as the apply has begun a wait.
    pub async fn begun(&self) {
        let _the_sender_is_here = self.0.subscribe().wait_for(|state| state.has_waited).await.is_ok();
    }

    /// Begins a wait, and is ready when that has to end for this cause or a later one.
    pub async fn ended(&self, cause: WaitEnd) {
        self.0.send_if_modified(|state| !std::mem::replace(&mut state.has_waited, true));
        let _the_sender_is_here = self.0.subscribe().wait_for(|state| state.end >= Some(cause)).await.is_ok();
    }
}
