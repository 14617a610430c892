//! The options of `seedbed watch` as the settings of a source, and the repository that they name.

use std::collections::BTreeMap;
use std::path::{Component, Path, PathBuf};
use std::sync::Arc;

use super::WatchArgs;
use super::copy_dir::CopyDir;
use seedbed_commands::apply;
use seedbed_commands::command::source::statuses::with_options;
use seedbed_gitops::git::{GitAccess, GitError, GitOrigin, GitRemote};
use seedbed_gitops::round::OriginOpener;
use seedbed_kinds::Resource;
use seedbed_kinds::source::forge;
use seedbed_kinds::source::{ROLLBACK, SITES_FILE, SourceKind, SourceSpec, access};
use seedbed_kinds::source::{SourceLayers, signers};
use seedbed_model::{suggest, text_file};
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;

/// The settings, with the credentials. The layers are only for display: the paths, and then each overlay.
pub fn spec_of(args: &WatchArgs) -> Result<SourceSpec, Failure> {
    let mut spec = SourceSpec {
        git: args.git.clone().unwrap_or_default(),
        reference: args.reference.clone().unwrap_or_default(),
        verify: args.verify.as_deref().map(signers).transpose()?.unwrap_or_default(),
        interval: format!("{}s", args.interval().as_secs().max(1)),
        windows: args.windows.iter().filter(|window| !window.is_empty()).cloned().collect(),
        ..SourceSpec::default()
    };
    for (key, value) in args.access.keys()?.into_iter().chain(args.statuses.keys()?) {
        spec.config.insert(key.to_owned(), value);
    }
    if let Some(time) = args.rollback.time() {
        spec.config.insert(ROLLBACK.to_owned(), format!("{}s", time.as_secs()));
    }
    if args.has_sites() {
        spec.layers = SourceLayers::Site;
    }
    check(args.site.as_deref().unwrap_or("watch"), &spec)?;
    if args.git.is_some() {
        check_paths_in_repository(args)?;
    }
    if args.has_sites() {
        return Ok(spec);
    }
    let directories = [args.paths.join(" ")].into_iter().chain(args.layers.overlays.iter().cloned());
    spec.layers = SourceLayers::Directories(directories.collect());
    if args.git.is_none() {
        let absolute =
            |path: &String| std::path::absolute(path).map_or(path.clone(), |path| path.display().to_string());
        spec.path = args.paths.iter().map(absolute).collect::<Vec<_>>().join(" ");
    }
    spec.merge = args.how.merge;
    spec.prune = args.how.prune;
    spec.max_deletes = if args.how.prune { u32::try_from(args.how.max_deletes).ok() } else { None };
    Ok(spec)
}

/// The settings for one site: with the statuses that `--promote` makes it wait for, and with its place on the page.
pub fn of_site(args: &WatchArgs, spec: &SourceSpec, site: &str) -> SourceSpec {
    let mut spec = spec.clone();
    let earlier = args.promote.iter().take_while(|stage| *stage != site);
    let stages = earlier.map(|stage| format!("{}@{}", forge::context(stage, &spec), forge::OWN_ACCOUNT));
    let required: Vec<String> =
        spec.config.value(forge::REQUIRES).map(str::to_owned).into_iter().chain(stages).collect();
    if !required.is_empty() {
        spec.config.insert(forge::REQUIRES.to_owned(), required.join(","));
    }
    let page = args.listen.filter(|address| args.page && !address.ip().is_unspecified() && !address.ip().is_loopback());
    if let Some(address) = page.filter(|_| forge::is_configured(&spec) && spec.config.value(forge::LINK).is_none()) {
        spec.config.insert(forge::LINK.to_owned(), format!("http://{address}/#{site}"));
    }
    spec
}

/// The settings that the server may show: no credentials, and nothing that names them.
pub fn shown(spec: &SourceSpec) -> SourceSpec {
    let mut shown = SourceSpec { heal: None, suspended_until: None, ..spec.clone() };
    shown.config.retain(|key, _| !access::KEYS.contains(&key.as_str()) && !key.starts_with(forge::PREFIX));
    shown
}

/// The rules of a source for its windows, credentials and statuses.
pub fn check(name: &str, spec: &SourceSpec) -> Result<(), Failure> {
    let problems = Resource::check(&SourceKind, &SourceKind::key(name), spec, &BTreeMap::new());
    let is_of_option = |path: &[String]| path.first().is_some_and(|field| field == "windows" || field == "config");
    match problems.into_iter().find(|problem| is_of_option(&problem.path)) {
        Some(problem) => Err(Failure::usage(with_options(&problem.message))
            .hint(format!("see the options: {}", suggest!("watch --help").without_remote()))),
        None => Ok(()),
    }
}

fn check_paths_in_repository(args: &WatchArgs) -> Result<(), Failure> {
    if args.has_sites() && !args.paths.is_empty() {
        return Err(Failure::usage(format!(
            "with --git, the sites are those of the {SITES_FILE} at its top: leave out PATH"
        )));
    }
    match args.paths.iter().chain(&args.layers.overlays).find(|path| !is_in_repository(Path::new(path))) {
        Some(path) => {
            Err(Failure::usage(format!("{path} is not a path in the repository"))
                .hint("for the whole repository, use: ."))
        }
        None => Ok(()),
    }
}

pub fn is_in_repository(path: &Path) -> bool {
    path.components().all(|step| matches!(step, Component::Normal(_) | Component::CurDir))
}

/// An empty list would accept every commit.
fn signers(file: &Path) -> Result<String, Failure> {
    let read = text_file::read(file);
    let text =
        read.map_err(|cause| Failure::because(format!("read {}", file.display()), &cause).exiting(Exit::NoInput))?;
    if let Some(fault) = signers::fault(&text) {
        return Err(Failure::usage(format!("{} {fault}", file.display())).hint(signers::FORMAT));
    }
    Ok(text)
}

/// The copy of a repository.
pub struct RepositoryCopy {
    spec: Arc<SourceSpec>,
    home: CopyDir,
}

impl RepositoryCopy {
    /// `None` if the settings name no repository.
    pub fn of(spec: &SourceSpec) -> Result<Option<Self>, Failure> {
        if spec.git.is_empty() {
            return Ok(None);
        }
        let home =
            CopyDir::create().map_err(|cause| Failure::because("create a directory for the repository", &cause))?;
        Ok(Some(Self { spec: Arc::new(spec.clone()), home }))
    }

    /// The way to it.
    pub fn opener(&self) -> OriginOpener {
        let spec = Arc::clone(&self.spec);
        let home = self.home.path().join("git");
        Arc::new(move || Box::pin(open(Arc::clone(&spec), home.clone())))
    }
}

async fn open(spec: Arc<SourceSpec>, home: PathBuf) -> Result<GitOrigin, GitError> {
    let access = GitAccess::of_source(&spec, apply::resolver().env).await;
    let access = access.map_err(|why| GitError::without_access(&spec.git, format!("cannot read --token: {why}")))?;
    let remote = GitRemote {
        url: spec.git.clone(),
        reference: spec.reference.clone(),
        signers: spec.verify.clone(),
        user: None,
    };
    Ok(GitOrigin { remote, access, home })
}
