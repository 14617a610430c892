//! The connection to the daemon, and its errors as messages and exit codes.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::Mutex;
use serde_json::Value;

use super::remote::RemoteArgs;
use super::status_view::{DisplayTime, Skew, spoken};
use seedbed_api::{ClusterTime, paths};
use seedbed_client::{BufferedResponse, Client, ClientError};
use seedbed_manifest::{self as manifest, Source};
use seedbed_model::{Outdated, StaleReason};
use seedbed_sync::target::Target;
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::input::Input;
use seedbed_terminal::layers::LayerArgs;
use seedbed_terminal::screen::Screen;

/// An election or a restart is over by then.
const RECOVERY_HINT_AFTER_MS: u64 = 60_000;

/// The connection of one command to one daemon.
#[derive(Clone)]
pub struct Session {
    /// The state directory of the daemon.
    pub state_dir: PathBuf,
    /// The other machine, if the daemon is not that of the state directory.
    pub remote: RemoteArgs,
    /// The client of the daemon.
    pub client: Client,
    /// The output.
    pub screen: Screen,
    /// Why the last answer was outdated, if it was.
    outdated: Arc<Mutex<Option<Outdated>>>,
    /// Whether warnings on outdated answers are off.
    is_hushed: Arc<AtomicBool>,
}

impl Session {
    /// A session with the daemon of a state directory. Nothing is sent yet.
    pub fn new(state_dir: &Path, screen: Screen) -> Self {
        Self::over(Client::unix(socket(state_dir)), state_dir, RemoteArgs::default(), screen)
    }

    /// The same, or with `--remote` a session with that member.
    ///
    /// # Errors
    /// See [`RemoteArgs::client`].
    pub fn open(state_dir: &Path, remote: RemoteArgs, screen: Screen) -> Result<Self, Failure> {
        let client = match &remote.remote_url {
            None => Client::unix(socket(state_dir)),
            Some(url) if remote.has_identity() => remote.client(url)?,
            Some(url) => {
                return Err(Failure::usage(format!("--client-cert and --client-key are needed to query {url}"))
                    .hint("on a member, trust the certificate: seedbed config trust add FILE"));
            }
        };
        Ok(Self::over(client, state_dir, remote, screen))
    }

    fn over(client: Client, state_dir: &Path, remote: RemoteArgs, screen: Screen) -> Self {
        let (outdated, is_hushed) = (Arc::new(Mutex::new(None)), Arc::new(AtomicBool::new(false)));
        let (last, hushed) = (Arc::clone(&outdated), Arc::clone(&is_hushed));
        // The warning comes once, before the outdated answer is shown.
        let listener = move |now: Option<Outdated>| {
            let mut last = last.lock();
            if let (Some(now), None, false) = (&now, &*last, hushed.load(Ordering::Relaxed)) {
                screen.say(&screen.talk.warning(&header(now, &DisplayTime::here())));
            }
            *last = now;
        };
        let client = client.with_listener(listener);
        Self { state_dir: state_dir.to_owned(), remote, client, screen, outdated, is_hushed }
    }

    /// What manifests are applied to.
    pub fn target(&self) -> &dyn Target<Error = ClientError> {
        &self.client
    }

    /// Reads manifests for the target. Shows warnings, and fails on errors.
    ///
    /// # Errors
    /// The findings, when an error is among them.
    pub fn read_manifests(&self, paths: &[String], layers: &LayerArgs) -> Result<Input, Failure> {
        Input::read_valid(paths, layers, self.target().capabilities().dialect, self.screen)
    }

    /// Switches warnings on outdated answers off, for a command that waits for current data and then reports it itself.
    pub fn hush(&self) {
        self.is_hushed.store(true, Ordering::Relaxed);
    }

    /// Why the last answer was outdated, if it was.
    pub fn outdated(&self) -> Option<Outdated> {
        self.outdated.lock().clone()
    }

    /// The exit code of a command. After an outdated answer, success is not known.
    pub fn ended(&self, exit: Exit) -> Exit {
        match exit {
            Exit::Done | Exit::Changes if self.outdated().is_some() => Exit::NotConverged,
            exit => exit,
        }
    }

    /// The answer to a `GET`, with its `ETag`.
    ///
    /// # Errors
    /// An error of the daemon, or why it cannot be reached.
    pub async fn fetch(&self, path: &str) -> Result<(Value, Option<String>), Failure> {
        let answer = self.client.send(hyper::Method::GET, path, bytes::Bytes::new()).await.map_err(failure)?;
        let value = answer.metadata().map_err(failure)?;
        Ok((value, answer.header("etag").map(str::to_owned)))
    }

    /// How far the cluster's clock is ahead of the local one; zero if that is unknown.
    pub async fn skew(&self) -> Skew {
        let answer: Result<ClusterTime, _> = self.client.get(paths::CLOCK).await;
        answer.map_or_else(|_| Skew::default(), |time| Skew::of(time.now))
    }

    /// Sends a change, and waits for its operation when there is one.
    ///
    /// # Errors
    /// An error of the daemon, or why it cannot be reached.
    pub async fn change(
        &self,
        method: hyper::Method,
        path: &str,
        body: &Value,
        etag: Option<&str>,
    ) -> Result<(), Failure> {
        let body = if body.is_null() { bytes::Bytes::new() } else { bytes::Bytes::from(body.to_string()) };
        let answer = self.client.send_matching(method, path, body, etag).await.map_err(failure)?;
        self.finish(&answer).await
    }

    /// Waits for the operation of an answer, if it has one.
    ///
    /// # Errors
    /// Why the operation failed.
    pub async fn finish(&self, answer: &BufferedResponse) -> Result<(), Failure> {
        match answer.operation() {
            Some(operation) => self.client.wait(&operation).await.map(|_| ()).map_err(failure),
            None => Ok(()),
        }
    }
}

/// The warning above outdated data.
pub fn header(outdated: &Outdated, display_time: &DisplayTime) -> String {
    let Outdated { age_ms, as_of, .. } = outdated;
    let follows = match as_of {
        Some(as_of) => format!("what follows is as of {}", display_time.when(*as_of)),
        None => "what follows is its last known state".to_owned(),
    };
    let age = spoken(*age_ms);
    let may_be_lost =
        matches!(outdated.lack, StaleReason::Leader | StaleReason::Quorum) && *age_ms >= RECOVERY_HINT_AFTER_MS;
    let hint =
        if may_be_lost { "\n  If the others are lost for good: seedbed cluster recover-from-quorum-loss" } else { "" };
    format!("! {outdated}, for {age}: {follows}.\n  Nothing can be changed now: {}.{hint}", outdated.remedy())
}

/// The socket of a state directory.
pub fn socket(state_dir: &Path) -> std::path::PathBuf {
    state_dir.join("unix.socket")
}

/// The failure of a call about manifests. Its findings point at the exact values, not only at their objects.
pub fn failure_in(error: ClientError, sources: &[Source]) -> Failure {
    let ClientError::Api { status, message, mut findings } = error else { return failure(error) };
    manifest::locate(&mut findings, sources);
    failure(ClientError::Api { status, message, findings })
}

/// The failure of a call.
pub fn failure(error: ClientError) -> Failure {
    match error {
        ClientError::NoDaemon { socket, cause, hint } => {
            Failure::new(Exit::Failed, format!("cannot reach the daemon at {}: {cause}", socket.display())).hint(hint)
        }
        ClientError::Api { status, message, findings } => {
            let failed = Failure::new(exit_of(status), message);
            let failure = findings.iter().fold(failed, |failure, finding| {
                // A single finding is often the whole message.
                let is_repeated = finding.message == failure.message && finding.place.is_none();
                let failure = if is_repeated { failure } else { failure.detail(finding.to_string()) };
                let more = finding.note.iter().chain(&finding.help);
                more.map(|line| format!("  {line}")).fold(failure, Failure::detail)
            });
            if status == 412 { failure.hint("it was changed in the meantime: check it and try again") } else { failure }
        }
        error @ ClientError::Timeout { .. } => {
            Failure::new(Exit::Timeout, error.to_string()).hint("the result is unknown: check it with `seedbed status`")
        }
        error @ (ClientError::Unreachable { .. }
        | ClientError::WrongCertificate { .. }
        | ClientError::Certificate { .. }
        | ClientError::Protocol { .. }) => Failure::new(Exit::Failed, error.to_string()),
    }
}

fn exit_of(status: u16) -> Exit {
    match status {
        403 | 409 | 423 => Exit::Refused,
        412 => Exit::Stale,
        503 | 504 => Exit::NotConverged,
        _ => Exit::Failed,
    }
}
