//! What the loops of one `seedbed watch` follow, and on which servers. A commit can add a site, but cannot move one.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use tokio::time::sleep;

use super::WatchArgs;
use super::origin::{self, RepositoryCopy};
use seedbed_commands::session::Session;
use seedbed_commands::site::server_record::{ServerRecord, server_of};
use seedbed_commands::site::{self, server};
use seedbed_gitops::round::retry_delay;
use seedbed_gitops::site::{DefinitionFailure, LocalSitesParser, SiteRoot, SitesFile};
use seedbed_gitops::{GitLock, forge};
use seedbed_kinds::source::SourceSpec;
use seedbed_manifest::sites::{SITES_FILE, Site};
use seedbed_model::{HintReader, ServerOptions};
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;

/// The owner of what is applied without a site or `--source`. Holds and the choice of a controller need one.
const USUAL_SOURCE: &str = "watch";

/// What one loop follows.
#[derive(Clone)]
pub struct WatchSubject {
    /// The name of its source.
    pub name: String,
    /// The site as it was declared at the start.
    pub site: Option<Site>,
    /// The directory with the file of sites, unless that is in a repository.
    pub dir: PathBuf,
    pub spec: SourceSpec,
    /// The session of the command line.
    pub session: Session,
}

impl WatchSubject {
    /// Who reads the log of this subject. With `--all-sites`, each has its own server.
    pub fn reader(&self) -> HintReader {
        let user = HintReader::current();
        HintReader { server: user.server.or_else(|| self.remote().map(ServerOptions::named)), is_lite: user.is_lite }
    }

    /// Finds out what its server is.
    pub async fn connect(&self) -> Result<Session, Failure> {
        let Some(site) = &self.site else { return Ok(self.session.clone()) };
        let is_named = self.session.remote.remote_url.is_some();
        let record = self.record(site)?;
        let is_recorded = record.as_ref().map(ServerRecord::check).transpose()?;
        let session = server::session_for(site, &self.session)?;
        let session = if is_named { session } else { session.separate().await? };
        server::check_product(site, &session)?;
        if is_recorded == Some(false) {
            record.iter().try_for_each(ServerRecord::store)?;
        }
        Ok(session)
    }

    /// The subject of one site, from that of the command line.
    fn of_site(&self, site: Site, args: &WatchArgs) -> Self {
        let spec = origin::of_site(args, &self.spec, &site.name);
        Self { name: site.name.clone(), site: Some(site), spec, ..self.clone() }
    }

    /// Where the server of a site is noted, if a commit names it.
    fn record<'a>(&self, site: &'a Site) -> Result<Option<ServerRecord<'a>>, Failure> {
        let is_from_commit = self.session.remote.remote_url.is_none() && !self.spec.git.is_empty();
        is_from_commit.then(|| ServerRecord::of(site, &self.spec.git)).transpose()
    }

    /// The name of its server, if that is not the daemon of this machine.
    pub fn remote(&self) -> Option<&str> {
        self.session.remote.remote_url.as_deref().or(self.site.as_ref()?.remote.as_deref())
    }

    /// Why the site of a later commit is not for the server of this loop.
    pub fn other_server(&self, now: &Site, session: &Session) -> Option<String> {
        let first = self.site.as_ref()?;
        if self.session.remote.remote_url.is_some() || now.remote == first.remote {
            return server::other_product(now, session);
        }
        let record = self.record(first).ok().flatten();
        let removal = record.map(|record| format!(" after: {}", record.removal())).unwrap_or_default();
        Some(format!(
            "{SITES_FILE} now gives the site {} to {}, and this controller stays with {}: if that is intended, restart it{removal}",
            now.name,
            server_of(now),
            server_of(first)
        ))
    }
}

/// Finds the sites that are declared while `--all-sites` runs.
pub struct SiteFinder {
    /// What all its subjects share.
    common: WatchSubject,
    repository: Option<RepositoryCopy>,
    known: BTreeSet<String>,
}

impl SiteFinder {
    /// The subjects of the sites that are new. The loops of the others report a file that cannot be read.
    pub async fn new_subjects(&mut self, args: &WatchArgs) -> Vec<WatchSubject> {
        let sites = read_sites(args, &self.common, self.repository.as_ref()).await.unwrap_or_default();
        let new = sites.into_iter().filter(|site| self.known.insert(site.name.clone()));
        new.map(|site| self.common.of_site(site, args)).collect()
    }
}

/// What a command line follows.
pub struct FoundSubjects {
    pub first: Vec<WatchSubject>,
    /// `None` if no others can join them.
    pub finder: Option<SiteFinder>,
}

/// The subjects of a command line.
pub async fn find(args: &WatchArgs, spec: &SourceSpec, session: &Session) -> Result<FoundSubjects, Failure> {
    let mut subject = WatchSubject {
        name: args.how.source.clone().unwrap_or_else(|| USUAL_SOURCE.to_owned()),
        site: None,
        dir: PathBuf::new(),
        spec: spec.clone(),
        session: session.clone(),
    };
    if !args.has_sites() {
        subject.spec = origin::of_site(args, spec, &subject.name);
        return Ok(FoundSubjects { first: vec![subject], finder: None });
    }
    if args.all_sites && session.remote.remote_url.is_some() {
        return Err(Failure::usage("--all-sites takes no --remote: each site names its server")
            .hint("or choose one: --site NAME"));
    }
    if args.git.is_none() {
        subject.dir = site::dir_of(&args.paths)?;
        let absolute = std::path::absolute(Path::new(".").join(&subject.dir));
        subject.spec.path =
            absolute.map_err(|cause| Failure::because("find the directory", &cause))?.display().to_string();
    }
    // Several sites cannot share the lines of a terminal.
    subject.session.screen.is_live &= !args.all_sites;

    let repository = RepositoryCopy::of(&subject.spec)?;
    let sites = first_sites(args, &subject, repository.as_ref()).await?;
    let known: BTreeSet<String> = sites.iter().map(|site| site.name.clone()).collect();
    if let Some(unknown) = args.promote.iter().find(|stage| !known.contains(*stage)) {
        let names = known.into_iter().collect::<Vec<_>>().join(", ");
        return Err(Failure::usage(format!("--promote names {unknown}, and {SITES_FILE} has no such site"))
            .hint(format!("its sites are: {names}")));
    }
    let subjects: Vec<WatchSubject> = sites.into_iter().map(|site| subject.of_site(site, args)).collect();
    subjects.iter().try_for_each(|subject| origin::check(&subject.name, &subject.spec))?;
    if let Some(remote) = subjects.first().and_then(WatchSubject::remote).filter(|_| !args.all_sites) {
        ServerOptions::named(remote).declare();
    }
    let finder = (args.all_sites && !args.once).then(|| SiteFinder { common: subject, repository, known });
    Ok(FoundSubjects { first: subjects, finder })
}

/// The sites of the command line. Unless it has `--once`, it waits until they can be read: only they name the servers.
async fn first_sites(
    args: &WatchArgs,
    subject: &WatchSubject,
    repository: Option<&RepositoryCopy>,
) -> Result<Vec<Site>, Failure> {
    let screen = subject.session.screen;
    // With its server, a controller can report there that its site is missing.
    if let Some(name) = args.site.clone().filter(|_| subject.session.remote.remote_url.is_some()) {
        return Ok(vec![Site { name, ..Site::default() }]);
    }
    let mut shown = String::new();
    for failures in 1.. {
        let failure = match read_sites(args, subject, repository).await {
            Ok(sites) => return Ok(sites),
            Err(failure) => failure,
        };
        if args.once {
            return Err(failure);
        }
        let text = failure.render(screen.talk);
        if text != shown {
            screen.fail(&failure);
            screen.say("trying again");
            shown = text;
        }
        sleep(retry_delay(failures, args.interval())).await;
    }
    Ok(Vec::new())
}

async fn read_sites(
    args: &WatchArgs,
    subject: &WatchSubject,
    repository: Option<&RepositoryCopy>,
) -> Result<Vec<Site>, Failure> {
    let root = match repository {
        Some(repository) => {
            let fetched = async { forge::fetch(&repository.opener()().await?, None).await };
            let chosen = fetched.await.map_err(|error| Failure::new(Exit::NoInput, error.to_string()))?;
            let checkout =
                chosen.checkout.ok_or_else(|| Failure::new(Exit::NoInput, "the repository has no commit"))?;
            SiteRoot { dir: checkout.dir, is_commit: true }
        }
        None => SiteRoot { dir: subject.dir.clone(), is_commit: false },
    };
    let checkout = format!("{}/", root.dir.display());
    let described = |failure: DefinitionFailure| match failure {
        DefinitionFailure::Files(why) if repository.is_some() => {
            Failure::new(Exit::NoInput, format!("in the repository, {}", why.to_string().replace(&checkout, "")))
        }
        DefinitionFailure::Files(why) => Failure::new(Exit::NoInput, why.to_string()),
        failure => {
            let findings = site::input_of(failure).loaded.findings;
            let lines =
                findings.iter().flat_map(|finding| [finding.to_string()].into_iter().chain(finding.help.clone()));
            lines.fold(Failure::new(Exit::Failed, "the site cannot be read"), Failure::detail)
        }
    };
    let file = SitesFile::read(root, GitLock::Respected, &LocalSitesParser).await.map_err(described)?;
    match &args.site {
        Some(name) => Ok(vec![file.site(name).map_err(described)?.clone()]),
        None => Ok(file.sites),
    }
}
