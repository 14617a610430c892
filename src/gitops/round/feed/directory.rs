//! The sets of directories. For a site, a second follower reports its file of sites, which says what the first one follows.

use super::{FeedEvent, FeedWake, MissingSet, OfferedSet};
use crate::follower::{Follower, FollowerEvent};
use crate::loader::SetLoader;
use crate::round::host::LoopSettings;
use crate::scan::ScanFailure;
use crate::site::{DefinitionFailure, SetDefinition, SetFiles, SiteRoot, SitesFile, SitesParser};
use crate::tracker::{TrackerCounters, WatchTiming};
use crate::tree::{Digest, GitLock, Tree};
use seedbed_kinds::source::{Reason, SourceState};
use seedbed_manifest::sites::Site;
use seedbed_target::Verdict;

pub struct DirectoryFeed {
    timing: WatchTiming,
    /// `None` while it is unknown which files a site has.
    manifests: Option<Follower>,
    content: FollowedContent,
    /// The digest of the files of the running round.
    offered: Option<Digest>,
    /// Follows the same files during that round.
    lookout: Option<Follower>,
}

enum FollowedContent {
    Given(SetLoader),
    Site(Box<FollowedSite>),
}

struct FollowedSite {
    root: SiteRoot,
    name: String,
    /// The follower of the file of sites.
    follower: Follower,
    /// That file and the site in it, while they are valid.
    declared: Option<(SitesFile, Site)>,
}

impl DirectoryFeed {
    /// `known` is the digest of the set that is applied already.
    pub async fn open(definition: SetDefinition, settings: &LoopSettings, known: Option<Digest>) -> Self {
        let timing = WatchTiming { poll: settings.interval, ..WatchTiming::default() };
        match definition {
            SetDefinition::Given(loader) => {
                let known = of_manifests_alone(&loader, known).await;
                let reads_only_edits = settings.abilities.tracks_drift && !loader.rules.prunes();
                let manifests = loader.follower(timing, known).reading_only_edits(reads_only_edits);
                Self {
                    timing,
                    manifests: Some(manifests),
                    content: FollowedContent::Given(loader),
                    offered: None,
                    lookout: None,
                }
            }
            SetDefinition::Site { root, name } => {
                let follower = root.loader_of_file().follower(timing, None);
                let site = FollowedSite { root, name, follower, declared: None };
                Self {
                    timing,
                    manifests: None,
                    content: FollowedContent::Site(Box::new(site)),
                    offered: None,
                    lookout: None,
                }
            }
        }
    }

    /// Cancel-safe.
    pub async fn wait(&mut self) -> FeedWake {
        let sites = match &mut self.content {
            FollowedContent::Site(site) => Some(&mut site.follower),
            FollowedContent::Given(_) => None,
        };
        tokio::select! {
            biased;
            event = next_of(sites) => FeedWake::Sites(event),
            event = next_of(self.manifests.as_mut()) => FeedWake::Manifests(event),
        }
    }

    /// During a round, waits until the files have settled as another set. Cancel-safe.
    pub async fn next_set(&mut self) {
        if self.lookout.is_none() {
            self.lookout = self.manifests.as_ref().map(|manifests| manifests.twin(self.offered.clone()));
        }
        while !matches!(next_of(self.lookout.as_mut()).await, FollowerEvent::Load(_)) {}
    }

    pub fn read_manifests(&mut self, event: FollowerEvent) -> FeedEvent {
        let is_unsettled = self.manifests.as_ref().is_some_and(Follower::is_unsettled);
        match event {
            FollowerEvent::Load(tree) => self.offer(tree),
            FollowerEvent::Nothing(why) => FeedEvent::NoSet(missing(why, is_unsettled)),
            FollowerEvent::Moving(why) => FeedEvent::NoSet(moving(why)),
            FollowerEvent::Unchanged(digest) => FeedEvent::Unchanged(Some(digest)),
        }
    }

    fn offer(&mut self, tree: Tree) -> FeedEvent {
        self.offered = Some(tree.digest.clone());
        let files = match &self.content {
            FollowedContent::Given(loader) => Ok(SetFiles::given(loader.clone(), tree)),
            FollowedContent::Site(followed) => match &followed.declared {
                Some((sites, site)) => sites.set_of(site, tree),
                None => return FeedEvent::Pending,
            },
        };
        match files {
            Ok(files) => FeedEvent::Set(Box::new(OfferedSet { files, commit: String::new() })),
            // The file of sites has changed, and its follower may have missed that.
            Err(DefinitionFailure::Files(ScanFailure::Moving(_))) => {
                self.took(Verdict::Later);
                if let FollowedContent::Site(site) = &mut self.content {
                    site.follower.request_round();
                }
                FeedEvent::Pending
            }
            Err(failure) => {
                self.took(Verdict::Bad);
                FeedEvent::NoSet(failure.into())
            }
        }
    }

    pub async fn read_sites(&mut self, event: FollowerEvent, parser: &dyn SitesParser) -> FeedEvent {
        let FollowedContent::Site(followed) = &mut self.content else { return FeedEvent::Pending };
        let missing = match event {
            FollowerEvent::Load(tree) => match followed.parse(tree, parser).await {
                Ok((sites, site)) => {
                    followed.follower.took(Verdict::Good);
                    let inputs = sites.loader_of_inputs(&site);
                    let earlier = followed.declared.replace((sites, site));
                    let earlier = earlier.map(|(sites, site)| sites.loader_of_inputs(&site).roots.paths);
                    match &mut self.manifests {
                        Some(manifests) if earlier.as_ref() == Some(&inputs.roots.paths) => manifests.request_round(),
                        manifests => *manifests = Some(inputs.follower(self.timing, None)),
                    }
                    return FeedEvent::Pending;
                }
                Err(failure) => {
                    let missing = MissingSet::from(failure);
                    followed.follower.took(if missing.is_passing() { Verdict::Later } else { Verdict::Bad });
                    missing
                }
            },
            FollowerEvent::Unchanged(_) => {
                followed.follower.request_round();
                return FeedEvent::Pending;
            }
            FollowerEvent::Nothing(why) => missing(why, followed.follower.is_unsettled()),
            FollowerEvent::Moving(why) => moving(why),
        };
        followed.declared = None;
        self.manifests = None;
        FeedEvent::NoSet(missing)
    }

    pub fn took(&mut self, verdict: Verdict) {
        self.lookout = None;
        if let Some(manifests) = &mut self.manifests {
            manifests.took(verdict);
        }
    }

    pub fn request_round(&mut self) {
        match (&mut self.manifests, &mut self.content) {
            (Some(manifests), _) => manifests.request_round(),
            (None, FollowedContent::Site(site)) => site.follower.request_round(),
            (None, FollowedContent::Given(_)) => {}
        }
    }

    pub fn counters(&self) -> Option<TrackerCounters> {
        self.manifests.as_ref().map(Follower::counters)
    }
}

impl FollowedSite {
    async fn parse(&self, tree: Tree, parser: &dyn SitesParser) -> Result<(SitesFile, Site), DefinitionFailure> {
        let sites = SitesFile::parse(self.root.clone(), tree, parser).await?;
        let site = sites.site(&self.name)?.clone();
        Ok((sites, site))
    }
}

async fn next_of(follower: Option<&mut Follower>) -> FollowerEvent {
    match follower {
        Some(follower) => follower.next().await,
        None => std::future::pending().await,
    }
}

/// A follower knows only the digest of the manifests, and that of a set also covers its variables.
async fn of_manifests_alone(loader: &SetLoader, known: Option<Digest>) -> Option<Digest> {
    if known.is_some()
        && loader.recipe.variables.is_some()
        && let Ok(tree) = loader.read(GitLock::Ignored).await
        && known == Some(loader.digest_of(&tree))
    {
        return Some(tree.digest);
    }
    known
}

fn missing(why: String, is_unsettled: bool) -> MissingSet {
    let reason = if is_unsettled { Reason::Unsettled } else { Reason::SourceMissing };
    MissingSet::new(SourceState::Stalled, reason, why)
}

fn moving(why: String) -> MissingSet {
    MissingSet::new(SourceState::Reconciling, Reason::Unsettled, why)
}
