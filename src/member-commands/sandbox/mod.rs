//! `seedbed sandbox`: runs a whole cluster on this machine from one manifest, shows it, and removes it again.

mod container;
mod failover;
mod form;
mod member;
mod netns;
mod process;
mod record;
mod show;

use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use clap::{Args, ValueEnum};
use tokio::signal::unix::{SignalKind, signal};

use super::apply;
use super::command::init;
use form::StartedDaemon;
use member::Isolation;
use record::SandboxRecord;
use seedbed_manifest as manifest;
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::input::Input;
use seedbed_terminal::screen::Screen;

/// The arguments of `seedbed sandbox`.
#[derive(Args, Debug)]
pub struct SandboxArgs {
    /// The manifest; a member is started for each of its cluster.members
    #[arg(required_unless_present = "stop", value_name = "FILE")]
    file: Option<String>,
    /// Keep it running, and say how to use it
    #[arg(long)]
    keep: bool,
    /// End with a container of this image: launched, used and deleted again
    #[arg(long, value_name = "FILE")]
    image: Option<PathBuf>,
    /// After that, crash the second member, and show how a container of the image fails over to the third
    #[arg(long, requires = "image", conflicts_with = "keep")]
    failover: bool,
    /// What the daemons work on: this machine (root only), or a simulated one
    #[arg(long, value_enum)]
    host: Option<HostChoice>,
    /// How many members, when the manifest names none
    #[arg(long, default_value_t = 3, value_name = "N")]
    members: usize,
    /// How long to wait for the members
    #[arg(long, value_parser = super::duration::parse, default_value = "60s", value_name = "TIME")]
    timeout: Duration,
    /// End a sandbox that was kept, and remove all that it created
    #[arg(long, value_name = "DIR", conflicts_with = "file")]
    stop: Option<PathBuf>,
}

/// What the daemons of a sandbox work on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum HostChoice {
    /// Real directories, bridges and namespaces.
    Linux,
    /// In memory: nothing on this machine changes.
    Fake,
}

/// Shows a cluster, or ends one that was kept.
///
/// # Errors
/// When a member cannot be started, or the manifest cannot be applied. Everything that was made is removed again.
pub async fn run(args: &SandboxArgs, screen: Screen) -> Result<Exit, Failure> {
    if let Some(dir) = &args.stop {
        SandboxRecord::read(dir)?.tear_down(dir).await?;
        screen.say(&format!("The sandbox in {} has ended, and everything that it created is removed.", dir.display()));
        return Ok(Exit::Done);
    }
    let dir = make_dir()?;
    let mut sandbox = Sandbox { args, screen, dir: &dir, record: SandboxRecord::default() };
    let played = tokio::select! {
        played = sandbox.play() => played,
        name = stopped() => Err(Failure::new(Exit::NotConverged, format!("stopped by {name}"))),
    };
    let record = sandbox.record;
    if args.keep && played.is_ok() {
        show::kept(screen, &dir, &record);
        return played;
    }
    record.tear_down(&dir).await?;
    if played.is_ok() {
        show::gone(screen, args.file.as_deref());
    }
    played.map_err(|failure| failure.untouched("The sandbox was removed: nothing of it is left on this machine."))
}

/// One sandbox, from its first process to the last screen.
struct Sandbox<'a> {
    args: &'a SandboxArgs,
    screen: Screen,
    dir: &'a Path,
    record: SandboxRecord,
}

impl Sandbox<'_> {
    async fn play(&mut self) -> Result<Exit, Failure> {
        let file = self.args.file.clone().unwrap_or_default();
        let isolation = self.isolation();
        let mut input = Input::read_valid(
            std::slice::from_ref(&file),
            &seedbed_terminal::layers::LayerArgs::default(),
            Default::default(),
            self.screen,
        )?;
        let declared = input.loaded.cluster.as_ref().map(|cluster| cluster.members.clone()).unwrap_or_default();
        self.record.members = member::members_of(&declared, self.args.members, isolation, self.dir)?;
        if isolation == Isolation::Loopback {
            input = rewritten(input, |text| member::rewrite(text, &declared));
        }
        show::opening(self.screen, isolation, self.record.members.len());
        let members = input.loaded.cluster.take().map(init::section).transpose()?.map(|section| section.members);
        let running = self.start(isolation, &members.unwrap_or_default()).await?;
        let Some(first) = running.first() else { return Ok(Exit::NoInput) };
        let invocation = apply::Invocation::new(input.loaded.desired, input.sources, &[file], &apply::How::default());
        let exit = apply::execute(&invocation, self.args.timeout, &first.session).await?;
        show::ending(exit, &invocation, &first.session).await?;
        if let Some(image) = self.args.image.as_ref().filter(|_| exit == Exit::Done) {
            container::show(self.screen, image, &self.record.members).await?;
            if self.args.failover {
                failover::show(self.screen, &self.record).await?;
            }
        }
        Ok(exit)
    }

    fn isolation(&self) -> Isolation {
        let is_root = rustix::process::geteuid().is_root();
        match self.args.host {
            Some(HostChoice::Fake) => Isolation::Loopback,
            Some(HostChoice::Linux) => Isolation::Namespaces,
            None if is_root => Isolation::Namespaces,
            None => Isolation::Loopback,
        }
    }

    // Every process and namespace is recorded before anything can fail, so that it can be removed.
    async fn start(
        &mut self,
        isolation: Isolation,
        members: &form::DeclaredMembers,
    ) -> Result<Vec<StartedDaemon>, Failure> {
        let begun = Instant::now();
        let host = match isolation {
            Isolation::Namespaces => "linux",
            Isolation::Loopback => "fake",
        };
        if isolation == Isolation::Namespaces {
            let bridge_namespace = format!("{}-hub", member::label(self.dir));
            self.record.bridge_namespace = Some(bridge_namespace.clone());
            netns::make(&bridge_namespace, &self.record.members).await?;
        }
        let mut running = Vec::new();
        for member in self.record.members.clone() {
            let daemon = StartedDaemon::start(member, host, self.screen)?;
            self.record.pids.push(daemon.pid());
            running.push(daemon);
        }
        self.record.write(self.dir)?;
        let ready = futures_util::future::try_join_all(running.iter_mut().map(StartedDaemon::ready)).await?;
        if let Some((first, others)) = running.split_first() {
            first.bootstrap(members).await?;
            for other in others {
                other.join(first, members).await?;
            }
            show::members(self.screen, &running, &ready, begun).await?;
        }
        Ok(running)
    }
}

/// Loads the same input from changed texts.
fn rewritten(input: Input, change: impl Fn(&str) -> String) -> Input {
    let sources: Vec<_> =
        input.sources.iter().map(|source| manifest::Source::new(&source.path, change(&source.text))).collect();
    let mut loaded = manifest::load(&sources, &manifest::Options::default());
    input.reading.include(&mut loaded);
    Input { sources, loaded, reading: input.reading }
}

fn make_dir() -> Result<PathBuf, Failure> {
    let mut rng = [0u8; 3];
    getrandom::fill(&mut rng).map_err(|cause| Failure::because("choose a name for the sandbox", &cause))?;
    let [a, b, c] = rng;
    let dir = std::env::temp_dir().join(format!("seedbed-{a:02x}{b:02x}{c:02x}"));
    std::fs::DirBuilder::new()
        // The root of a container is nobody here, and has to get to its files. What is secret is protected by itself.
        .mode(0o711)
        .create(&dir)
        .map_err(|cause| Failure::because(format!("create the sandbox's directory {}", dir.display()), &cause))?;
    Ok(dir)
}

// The signals that would end the program: the sandbox is removed first.
async fn stopped() -> &'static str {
    let wait = async |kind: SignalKind| match signal(kind) {
        Ok(mut signal) => {
            signal.recv().await;
        }
        Err(_) => std::future::pending().await,
    };
    tokio::select! {
        () = wait(SignalKind::interrupt()) => "Ctrl-C",
        () = wait(SignalKind::terminate()) => "SIGTERM",
        () = wait(SignalKind::hangup()) => "SIGHUP",
    }
}
