//! Who reads the commands in messages: which program they use, and how they reach their server.
//!
//! Messages are written far from the command line, and by the daemon. So the reader is not passed through all functions: a
//! process declares its user, and the daemon runs each request for the reader that its client names. Background loops run for
//! the default reader, so what they store suits everybody.

use std::cell::RefCell;
use std::future::poll_fn;
use std::pin::pin;
use std::sync::{Arc, OnceLock};

use serde::{Deserialize, Serialize};

use super::words::ShellWords;
use crate::{decode, program};

/// The commands that the program `seedbed-lite` has. The daemon writes hints for that program too.
pub const LITE_COMMANDS: [&str; 19] = [
    "validate", "render", "plan", "apply", "confirm", "history", "rollback", "watch", "remote", "adopt", "protect",
    "status", "drift", "hold", "kept", "export", "source", "explain", "schema",
];

/// The limit of a reader's header, whose text is repeated in each hint.
const HEADER_BYTES_MAX: usize = 2048;

static SERVER_OF_PROCESS: OnceLock<ServerOptions> = OnceLock::new();

thread_local! {
    /// The reader of the future that this thread is polling.
    static OF_TASK: RefCell<Option<Arc<HintReader>>> = const { RefCell::new(None) };
}

/// The options with which a command reaches a server.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ServerOptions {
    /// The value of `--remote`.
    pub remote: String,
    /// The path of `--cluster-cert`.
    pub cluster_cert: Option<String>,
    /// The path of `--client-cert`.
    pub client_cert: Option<String>,
    /// The path of `--client-key`.
    pub client_key: Option<String>,
}

impl ServerOptions {
    /// Only `--remote`.
    pub fn named(remote: &str) -> Self {
        Self { remote: remote.to_owned(), ..Self::default() }
    }

    /// Declares the server of this process's user. The first declaration stays.
    pub fn declare(self) {
        SERVER_OF_PROCESS.get_or_init(|| self);
    }

    /// The options as they are typed.
    pub fn words(&self) -> ShellWords {
        let options = [
            ("--remote", Some(self.remote.as_str())),
            ("--cluster-cert", self.cluster_cert.as_deref()),
            ("--client-cert", self.client_cert.as_deref()),
            ("--client-key", self.client_key.as_deref()),
        ];
        ShellWords::each(options.into_iter().filter_map(|(option, value)| Some([option, value?])).flatten())
    }
}

/// Somebody who reads a message, and may type its commands. The default uses `seedbed` on a member.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct HintReader {
    /// Whether they use the program `seedbed-lite`.
    pub is_lite: bool,
    /// How they reach the server, if not through the socket of their machine.
    pub server: Option<ServerOptions>,
}

impl HintReader {
    /// The header in which a client names its reader, as JSON.
    pub const HEADER: &str = "x-seedbed-reader";

    /// The value of [`Self::HEADER`]. The default reader needs none.
    pub fn to_header(&self) -> Option<Vec<u8>> {
        (*self != Self::default()).then(|| serde_json::to_vec(self).ok()).flatten()
    }

    /// The reader that a request names. A value that cannot be used costs the client only the options in its hints.
    pub fn from_header(value: &[u8]) -> Self {
        let text = str::from_utf8(value).ok().filter(|text| text.len() <= HEADER_BYTES_MAX);
        text.and_then(|text| decode::text(text).ok()).unwrap_or_default()
    }

    /// The reader that the current future [runs for](Self::within), or else the user of this process.
    pub fn current() -> Self {
        match OF_TASK.with_borrow(Clone::clone) {
            Some(reader) => Arc::unwrap_or_clone(reader),
            None => Self { is_lite: program::name() == program::LITE, server: SERVER_OF_PROCESS.get().cloned() },
        }
    }

    /// Runs `work` for this reader. A task that it spawns does not inherit the reader.
    pub async fn within<F: Future>(self, work: F) -> F::Output {
        let reader = Arc::new(self);
        let mut work = pin!(work);
        poll_fn(|context| {
            let _outer = OuterReader(OF_TASK.replace(Some(Arc::clone(&reader))));
            work.as_mut().poll(context)
        })
        .await
    }

    /// The program with which they run this command. Only the full one has them all.
    pub(super) fn program_for(&self, command: &str) -> &'static str {
        if self.is_lite && LITE_COMMANDS.contains(&command) { program::LITE } else { program::FULL }
    }
}

/// Puts the earlier reader back after a poll, also after one that panics.
struct OuterReader(Option<Arc<HintReader>>);

impl Drop for OuterReader {
    fn drop(&mut self) {
        OF_TASK.set(self.0.take());
    }
}

#[cfg(test)]
mod tests {
    use std::task::{Context, Poll, Waker};

    use super::*;

    /// Suggests a command after it has been polled once.
    async fn late_hint() -> String {
        let mut polls = 0;
        poll_fn(|_| {
            polls += 1;
            if polls > 1 { Poll::Ready(()) } else { Poll::Pending }
        })
        .await;
        crate::suggest!("status").to_string()
    }

    #[test]
    fn a_header_carries_a_reader_and_an_unusable_one_gives_the_default() {
        let server = ServerOptions { client_key: Some("/home/zoë/my key".to_owned()), ..ServerOptions::named("prod") };
        let reader = HintReader { is_lite: true, server: Some(server) };
        assert_eq!(HintReader::from_header(&reader.to_header().expect("a header")), reader);
        assert_eq!(HintReader::default().to_header(), None);

        let long = HintReader { is_lite: true, server: Some(ServerOptions::named(&"x".repeat(HEADER_BYTES_MAX))) };
        for value in [b"{".as_slice(), b"\xff", &long.to_header().expect("a header")] {
            assert_eq!(HintReader::from_header(value), HintReader::default());
        }
    }

    #[test]
    fn futures_of_one_thread_keep_their_own_readers() {
        let at = |remote: &str| HintReader { is_lite: false, server: Some(ServerOptions::named(remote)) };
        let mut context = Context::from_waker(Waker::noop());
        let mut first = pin!(at("one").within(late_hint()));
        let mut second = pin!(at("two").within(async {
            let stored = HintReader::default().within(late_hint()).await;
            format!("{stored}; {}", crate::suggest!("history"))
        }));
        assert!(first.as_mut().poll(&mut context).is_pending());
        assert!(second.as_mut().poll(&mut context).is_pending());
        assert_eq!(HintReader::current(), HintReader::default());
        assert_eq!(first.poll(&mut context), Poll::Ready("seedbed status --remote one".to_owned()));
        let both = "seedbed status; seedbed history --remote two";
        assert_eq!(second.poll(&mut context), Poll::Ready(both.to_owned()));
    }
}
