//! The connection to the daemon, and its errors as messages and exit codes.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use serde_json::Value;

use super::remote::{RemoteArgs, is_url};
use super::status_view::{DisplayTime, Skew, spoken};
use crate::refusals::finding_lines;
use crate::remote::{REMOTES, of_members};
use seedbed_api::paths;
use seedbed_client::{BufferedResponse, Client, ClientError};
use seedbed_kinds::certificate::PLAN_TYPE;
use seedbed_kinds::tables::dialect::Product;
use seedbed_manifest::sites::SiteProduct;
use seedbed_manifest::{self as manifest, Options, Source};
use seedbed_model::{Outdated, StaleReason, suggest};
use seedbed_target::TargetErrorKind::{PartlyDone, Refused, Stale, TrialFailed, Unavailable};
use seedbed_target::{Capability, Target, WaitSwitch};
use seedbed_target::{Outage, RefusalKind, TargetError, TargetErrorKind};
use seedbed_target_lxd::info::Info;
use seedbed_target_lxd::{LxdTarget, product};
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::input::Input;
use seedbed_terminal::layers::LayerArgs;
use seedbed_terminal::screen::Screen;

/// An election or a restart is over by then.
const RECOVERY_HINT_AFTER_MS: u64 = 60_000;

/// How long a remote may take to say what it is.
pub(crate) const DETECTION_LIMIT: Duration = Duration::from_secs(30);

/// The same when only a hint depends on it.
const HINT_LIMIT: Duration = Duration::from_secs(1);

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
    /// The site of `--site`, for a command that reads none of its files.
    pub site: Option<String>,
    /// Ends the waits of its applies.
    pub waits: Arc<WaitSwitch>,
    /// The server as a target, when it is an LXD or an Incus.
    lxd: Option<Arc<LxdTarget>>,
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

    /// The same, or with `--remote` a session with that server.
    ///
    /// # Errors
    /// See [`RemoteArgs::named_client`].
    pub fn open(state_dir: &Path, remote: RemoteArgs, screen: Screen) -> Result<Self, Failure> {
        let client = remote.named_client()?.unwrap_or_else(|| Client::unix(socket(state_dir)));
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
        let client = client.with_listener(listener).naming_missing_objects();
        Self {
            state_dir: state_dir.to_owned(),
            remote,
            client,
            screen,
            site: None,
            waits: Arc::default(),
            lxd: None,
            outdated,
            is_hushed,
        }
    }

    /// Finds out whether `--remote` is an LXD or an Incus. The commands for manifests need to know that.
    ///
    /// # Errors
    /// When it does not answer, or is one of them and does not trust this client.
    pub async fn detected(&self) -> Result<Self, Failure> {
        let Some(place) = self.remote.remote_url.as_deref() else { return Ok(self.clone()) };
        let client = self.client.with_timeout(DETECTION_LIMIT);
        let mut info = Info::query(&client, None).await;
        let pins = REMOTES.cluster_pins();
        if info.is_err() && pins.follow(&client).await {
            info = Info::query(&client, None).await;
        }
        let info = match info {
            Ok(info) => info,
            // For an address, the command has its own message and exit code.
            Err(_) if is_url(place) => return Ok(self.clone()),
            Err(error) => return Err(unanswered(place, error)),
        };
        let Some(product) = product::of(&info) else { return Ok(self.clone()) };
        if info.is_seedbed(&client).await {
            return Ok(self.clone());
        }
        if !info.is_trusted {
            return Err(Failure::new(Exit::Refused, format!("{place} does not trust this client"))
                .hint("make a token there with `lxc config trust add` or `incus config trust add NAME`")
                .hint(format!(
                    "then: {}",
                    suggest!("remote add NAME https://HOST:PORT --token TOKEN").without_remote()
                )));
        }
        let hint = match info.product == "incus" {
            true => "Incus is not running: start its service",
            false => "LXD is not running: start its service",
        };
        let client = self.client.socket().map_or(self.client.clone(), |it| Client::foreign_unix_with_hint(it, hint));
        let lxd = LxdTarget::new(&client, info, product, holder())
            .with_history_key(REMOTES.history_key())
            .with_waits(Arc::clone(&self.waits));
        let screen = self.screen;
        lxd.on_wait(move |line| screen.say(line));
        Ok(Self { lxd: Some(Arc::new(lxd)), ..self.clone() })
    }

    /// Another session with the same server, which shares no waits and no earlier reads with this one.
    ///
    /// # Errors
    /// See [`Self::detected`].
    pub async fn separate(&self) -> Result<Self, Failure> {
        Self { waits: Arc::default(), lxd: None, ..self.clone() }.detected().await
    }

    /// The name that the trust store of the server has for a caller, if that is the fingerprint of a certificate.
    pub async fn trusted_name(&self, caller: &str) -> Option<String> {
        let path = seedbed_model::is_sha256_hex(caller).then(|| format!("{}/certificates/{caller}", paths::SERVER))?;
        let certificate: Value = self.client.with_timeout(HINT_LIMIT).get(&path).await.ok()?;
        let name = certificate["name"].as_str().filter(|name| !name.is_empty())?;
        Some(seedbed_model::printable(name).into_owned())
    }

    /// A session for plans on another server, which has answered with `info`. `None` unless that is an LXD or an Incus.
    pub(crate) fn for_plans_on(&self, client: &Client, info: &Info) -> Option<Self> {
        let lxd = LxdTarget::new(client, info.clone(), product::of(info)?, holder());
        Some(Self { client: client.clone(), lxd: Some(Arc::new(lxd)), ..self.clone() })
    }

    /// The server, when [`detected`](Self::detected) has found an LXD or an Incus. Only `export` and `migrate` may ask, because
    /// they translate what is peculiar to these products. Other commands use the [target](Self::target).
    pub(crate) fn lxd(&self) -> Option<&LxdTarget> {
        self.lxd.as_deref()
    }

    /// Whether the target can do this.
    pub fn can(&self, capability: Capability) -> bool {
        self.target().capabilities().has(capability)
    }

    /// The name of the server, if it is another product than a site declares.
    pub(crate) fn name_unless(&self, declared: SiteProduct) -> Option<String> {
        let (found, name) = match self.lxd() {
            None => (SiteProduct::Seedbed, "a Seedbed cluster".to_owned()),
            Some(lxd) if lxd.product == Product::Incus => (SiteProduct::Incus, lxd.info.display_name()),
            Some(lxd) => (SiteProduct::Lxd, lxd.info.display_name()),
        };
        (found != declared).then_some(name)
    }

    /// Lets plans and applies reach the remotes of this machine, to [form a cluster](Capability::FormsFromManifests) of them.
    pub fn allow_forming(&self) {
        if let Some(lxd) = self.lxd() {
            lxd.allow_forming(of_members());
        }
    }

    /// Removes Seedbed's records from a server that works without them.
    pub(crate) async fn release(&self) -> Result<(), Failure> {
        match self.lxd() {
            Some(lxd) => lxd.release().await.map_err(failure),
            None => {
                Err(Failure::usage(format!("name the LXD or Incus to release: {}", suggest!("remote release NAME"))))
            }
        }
    }

    /// Whether the cluster reports that the client's certificate has the type `plan`.
    pub async fn may_only_plan(&self) -> bool {
        if self.remote.remote_url.is_none() || self.lxd.is_some() {
            return false;
        }
        let answer: Result<Value, _> = self.client.with_timeout(DETECTION_LIMIT).get(paths::SERVER).await;
        answer.is_ok_and(|server| server["auth_certificate_type"] == PLAN_TYPE)
    }

    /// Fails for an option that needs a capability which the target lacks, and which every Seedbed cluster has.
    ///
    /// # Errors
    /// A usage error with this hint.
    pub fn require(&self, capability: Capability, option: &str, hint: &str) -> Result<(), Failure> {
        if self.can(capability) {
            return Ok(());
        }
        Err(Failure::usage(format!("{option} needs a Seedbed cluster, and this is {}", self.target().name()))
            .hint(hint))
    }

    /// Adds a hint to the failure of a command for Seedbed clusters, if `--remote` is an LXD or an Incus.
    pub async fn explain_other_product(&self, failure: Failure) -> Failure {
        let detected = tokio::time::timeout(HINT_LIMIT, self.detected()).await.ok().and_then(Result::ok);
        let Some(lxd) = detected.as_ref().and_then(Self::lxd) else { return failure };
        let (server, client) = (lxd.info.display_name(), lxd.info.client_program());
        failure.hint(format!("this command is made for a Seedbed cluster, and this is {server}: use `{client}` for it"))
    }

    /// What manifests are applied to.
    pub fn target(&self) -> &dyn Target {
        match self.lxd() {
            Some(lxd) => lxd,
            None => &self.client,
        }
    }

    /// Reads manifests for the target. Shows warnings, and fails on errors.
    ///
    /// # Errors
    /// The findings, when an error is among them.
    pub fn read_manifests(&self, paths: &[String], layers: &LayerArgs) -> Result<Input, Failure> {
        self.gather_manifests(paths, layers)?.checked(paths, self.screen)
    }

    /// Reads manifests by the rules of the server, and leaves their findings to the caller.
    pub fn gather_manifests(&self, paths: &[String], layers: &LayerArgs) -> Result<Input, Failure> {
        let mut input = Input::gather(paths, layers, &Options::default())?;
        self.adapt(&mut input);
        Ok(input)
    }

    /// Replaces Seedbed's rules for manifests by those of the server.
    pub fn adapt(&self, input: &mut Input) {
        self.lxd().into_iter().for_each(|lxd| product::apply_api_rules(input, &lxd.info, lxd.product));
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
        self.target().time().await.map(Skew::of).unwrap_or_default()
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

/// This process, for those who wait for its lock and for the history.
pub fn holder() -> String {
    let (user, host) = (
        std::env::var_os("USER")
            .and_then(|user| user.into_string().ok())
            .unwrap_or_else(|| format!("uid {}", rustix::process::getuid().as_raw())),
        rustix::system::uname(),
    );
    format!("{user}@{}, process {}", host.nodename().to_string_lossy(), std::process::id())
}

fn unanswered(place: &str, error: ClientError) -> Failure {
    let (cause, hint) = match error {
        ClientError::NoDaemon { socket, cause, .. } => {
            let is_denied = cause.kind() == std::io::ErrorKind::PermissionDenied;
            let hint =
                if is_denied { "join the group of the socket, or run this as root" } else { "is its daemon running?" };
            (format!("cannot reach {}: {cause}", socket.display()), hint.to_owned())
        }
        error => (error.to_string(), format!("check its address: {}", suggest!("remote list").without_remote())),
    };
    Failure::new(Exit::NotConverged, format!("the state of {place} is unknown: {cause}")).hint(hint)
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
    let hint = if may_be_lost {
        "\n  If the others are permanently lost: seedbed cluster recover-from-quorum-loss"
    } else {
        ""
    };
    format!("! {outdated}, for {age}: {follows}.\n  Nothing can be changed now: {}.{hint}", outdated.remedy())
}

/// The state directory of a command without `--state-dir`.
pub fn usual_state_dir() -> PathBuf {
    let named = std::env::var_os("SEEDBED_DIR").filter(|dir| !dir.is_empty());
    named.map_or_else(|| PathBuf::from("/var/lib/seedbed"), PathBuf::from)
}

/// The socket of a state directory.
pub fn socket(state_dir: &Path) -> std::path::PathBuf {
    state_dir.join("unix.socket")
}

/// The failure of a call about manifests. Its findings point at the exact values, not only at their objects.
pub fn failure_in(error: impl Into<TargetError>, sources: &[Source]) -> Failure {
    let mut error = error.into();
    manifest::locate(&mut error.findings, sources);
    described(error)
}

/// The failure of a call.
pub fn failure(error: impl Into<TargetError>) -> Failure {
    described(error.into())
}

/// What has become of the request behind a failure; `None` if no call has failed.
pub fn cause_of(failure: &Failure) -> Option<&TargetError> {
    failure.cause.as_ref()?.downcast_ref()
}

fn described(error: TargetError) -> Failure {
    let kind = error.kind;
    let left = error.rollback.iter().flat_map(|rollback| &rollback.left);
    let left = left.map(|change| format!("{} was not rolled back: {}", change.key, change.why));
    let details = left.chain(finding_lines(&error.findings, &error.message)).collect();
    let failure = Failure { details, ..Failure::new(exit_of(kind), &error.message) };
    let failure = Failure { cause: Some(Box::new(error)), ..failure };
    match kind {
        Stale => failure.hint("it was changed in the meantime: check it and try again"),
        Unavailable(Outage::NoDaemon(hint)) => failure.hint(hint),
        Unavailable(Outage::TimedOut) => {
            failure.hint(format!("the result is unknown: check it with `{}`", suggest!("status")))
        }
        TrialFailed => failure.hint(format!("to see the state now: {}", suggest!("status --watch"))),
        Refused(_) | PartlyDone(_) | Unavailable(Outage::Failed | Outage::NotReady | Outage::Postponed) => failure,
    }
}

fn exit_of(kind: TargetErrorKind) -> Exit {
    match kind {
        Refused(RefusalKind::Invalid | RefusalKind::TooEarly) | TrialFailed => Exit::Failed,
        Refused(RefusalKind::Conflict | RefusalKind::Denied | RefusalKind::Locked) => Exit::Refused,
        Stale => Exit::Stale,
        PartlyDone(outage) | Unavailable(outage) => match outage {
            Outage::Failed | Outage::NoDaemon(_) => Exit::Failed,
            Outage::NotReady | Outage::Postponed => Exit::NotConverged,
            Outage::TimedOut => Exit::Timeout,
        },
    }
}
