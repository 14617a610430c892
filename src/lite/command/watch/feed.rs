//! Where the sets of `seedbed watch` come from: files of this machine, or the commits of a repository.

use std::path::{Component, Path, PathBuf};
use std::time::Duration;

use tempfile::TempDir;
use tokio::task::JoinHandle;

use super::WatchArgs;
use crate::apply::as_source::NamedSet;
use seedbed_host::task;
use seedbed_model::Finding;
use seedbed_sync::git::{self, Checkout, GitAccess, GitRemote};
use seedbed_sync::round::retry_delay;
use seedbed_sync::{Follower, FollowerEvent, GitLock, SetLoader, Tree, Verdict, WatchTiming};
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::input::plural;
use seedbed_terminal::screen::Screen;

/// A commit, its manifests, and the warning about a reference that is both a branch and a tag.
type FetchedSet = (Checkout, Tree, Option<Finding>);

pub enum SetFeed {
    Files(Box<Follower>, Box<SetLoader>),
    Repository(Box<RepositoryFeed>),
}

pub struct RepositoryFeed {
    remote: GitRemote,
    named: NamedSet,
    home: TempDir,
    interval: Duration,
    /// The next fetch. It is a task, so that a cancelled wait does not begin it again.
    fetch: Option<JoinHandle<Result<FetchedSet, String>>>,
    is_strict: bool,
    screen: Screen,
    /// The pause before the next fetch.
    pause: Duration,
    /// The applies in a row that have failed and are tried again.
    failures: u32,
    /// The newest commit.
    commit: String,
    /// Its directory.
    dir: PathBuf,
    /// The commit that was applied or refused last, and need not be loaded again.
    settled: Option<String>,
    /// Why the last fetch has failed. The same error is reported once.
    error: Option<String>,
}

impl SetFeed {
    pub fn new(args: &WatchArgs, named: &NamedSet, screen: Screen) -> Result<Self, Failure> {
        let paths: Vec<PathBuf> = args.paths.iter().chain(&args.layers.overlays).map(PathBuf::from).collect();
        let Some(url) = args.git.clone() else {
            let timing = WatchTiming { poll: args.interval(), ..WatchTiming::default() };
            let loader = named.loader(None, None);
            return Ok(Self::Files(Box::new(Follower::new(loader.roots.clone(), timing, None)), Box::new(loader)));
        };
        let is_inside =
            |path: &&PathBuf| path.components().all(|step| matches!(step, Component::Normal(_) | Component::CurDir));
        if let Some(path) = paths.iter().find(|path| !is_inside(path)) {
            return Err(Failure::usage(format!("{} is not a path in the repository", path.display()))
                .hint("for the whole repository, use: ."));
        }
        let signers = args.verify.as_deref().map(signers).transpose()?.unwrap_or_default();
        let remote = GitRemote { url, reference: args.reference.clone().unwrap_or_default(), signers, user: None };
        let home =
            tempfile::tempdir().map_err(|cause| Failure::because("create a directory for the repository", &cause))?;
        let (interval, pause) = (args.interval(), Duration::ZERO);
        let feed = RepositoryFeed {
            remote,
            named: named.clone(),
            home,
            interval,
            fetch: None,
            is_strict: args.strict,
            screen,
            pause,
            failures: 0,
            commit: String::new(),
            dir: PathBuf::new(),
            settled: None,
            error: None,
        };
        Ok(Self::Repository(Box::new(feed)))
    }

    /// Waits for the next set, or for the reason why there is none. Cancel-safe.
    pub async fn next(&mut self) -> FollowerEvent {
        match self {
            Self::Files(follower, _) => follower.next().await,
            Self::Repository(feed) => feed.next().await,
        }
    }

    /// Reports the outcome of the last set.
    pub fn took(&mut self, verdict: Verdict) {
        match self {
            Self::Files(follower, _) => follower.took(verdict),
            Self::Repository(feed) if verdict == Verdict::Later => {
                feed.failures = feed.failures.saturating_add(1);
                (feed.settled, feed.pause) = (None, retry_delay(feed.failures, feed.interval));
            }
            Self::Repository(feed) => (feed.settled, feed.failures) = (Some(feed.commit.clone()), 0),
        }
    }

    /// Gives the present set again, even if it is unchanged.
    pub fn request_round(&mut self) {
        match self {
            Self::Files(follower, _) => follower.request_round(),
            Self::Repository(feed) => feed.settled = None,
        }
    }

    /// The commit of the last set; empty for files.
    pub fn commit(&self) -> String {
        if let Self::Repository(feed) = self { feed.commit.clone() } else { String::new() }
    }

    /// The loader of the last set, without variables.
    pub fn loader(&self) -> SetLoader {
        match self {
            Self::Files(_, loader) => SetLoader::clone(loader),
            Self::Repository(feed) => feed.named.loader(None, Some(&feed.dir)),
        }
    }

    /// How often files were read, as a sentence after a blank.
    pub fn counts(&self) -> String {
        let Self::Files(follower, _) = self else { return String::new() };
        let counters = follower.counters();
        let reads = plural(usize::try_from(counters.reads).unwrap_or(usize::MAX), "read");
        format!(" {reads}, {} unchanged, {} loaded.", counters.unchanged, counters.loads)
    }
}

/// An empty list would accept every commit.
fn signers(file: &Path) -> Result<String, Failure> {
    let read = std::fs::read_to_string(file);
    let text =
        read.map_err(|cause| Failure::because(format!("read {}", file.display()), &cause).exiting(Exit::NoInput))?;
    Some(text)
        .filter(|text| !text.trim().is_empty())
        .ok_or_else(|| Failure::usage(format!("{} names no signer", file.display())))
}

impl RepositoryFeed {
    async fn next(&mut self) -> FollowerEvent {
        loop {
            let fetch = self.fetch.get_or_insert_with(|| {
                let (remote, home, named) = (self.remote.clone(), self.home.path().join("git"), self.named.clone());
                task::spawn(newest(std::mem::replace(&mut self.pause, self.interval), remote, home, named))
            });
            let fetched = fetch.await.unwrap_or_else(|cause| Err(cause.to_string()));
            self.fetch = None;
            let fetched = fetched.and_then(|fetched| match fetched {
                (.., Some(ambiguity)) if self.is_strict => Err(ambiguity.message),
                usable => Ok(usable),
            });
            match fetched {
                Ok((Checkout { commit, dir, .. }, tree, ambiguity)) if self.settled.as_ref() != Some(&commit) => {
                    ambiguity.into_iter().for_each(|warning| self.screen.say(&warning.to_string()));
                    (self.commit, self.dir, self.error) = (commit, dir, None);
                    return FollowerEvent::Load(tree);
                }
                Ok((_, tree, _)) if self.error.take().is_some() => return FollowerEvent::Unchanged(tree.digest),
                Err(why) if self.error.as_ref() != Some(&why) => {
                    self.error = Some(why.clone());
                    return FollowerEvent::Nothing(why);
                }
                Ok(_) | Err(_) => {}
            }
        }
    }
}

async fn newest(pause: Duration, remote: GitRemote, home: PathBuf, named: NamedSet) -> Result<FetchedSet, String> {
    tokio::time::sleep(pause).await;
    let (checkout, ambiguity) =
        git::fetch_with(&remote, GitAccess::default(), &home).await.map_err(|error| error.to_string())?;
    let tree = named.loader(None, Some(&checkout.dir)).read(GitLock::Ignored).await;
    let tree = tree.map_err(|why| why.to_string().replace(&format!("{}/", checkout.dir.display()), ""))?;
    Ok((checkout, tree, ambiguity))
}
