//! `--site NAME`: finds `.seedbed.yaml`, and loads the set of a site for a command.

pub mod fleet;
mod merged;
pub mod of_paths;
pub mod server;
pub mod server_record;
pub mod siblings;

use std::path::{Path, PathBuf};

use crate::apply::How;
use crate::apply::as_source::{complete, parse_with, texts};
use crate::parallel;
use seedbed_gitops::git::leave_out_submodules;
use seedbed_gitops::site::{DefinitionFailure, LocalSitesParser, SetFiles, SiteRoot, SitesFile};
use seedbed_gitops::{GitLock, RawSource, open_git_operation};
use seedbed_kinds::source::DELETES_MAX;
use seedbed_manifest::sites::{SITES_FILE, Site};
use seedbed_manifest::{Dialect, Loaded};
use seedbed_model::{Code, Finding, Place};
use seedbed_target_lxd::product::apply_product_rules;
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::input::Input;
use seedbed_terminal::layers::LayerArgs;
use seedbed_terminal::screen::Screen;

pub use merged::merged;

/// The options whose values a site declares.
pub const DECLARED_OPTIONS: [&str; 4] = ["overlays", "variables", "vars", "env_file"];
/// The options whose values a site declares, of the commands that apply it.
pub const DECLARED_RULES: [&str; 4] = ["source", "merge", "prune", "max_deletes"];

/// How many sets are in memory while [`LocalSites::offline_inputs`] loads them.
pub const PARALLEL_SITES: usize = 8;

/// The sites of a directory of this machine.
pub struct LocalSites {
    /// The directory, as the user would write it; empty for the working directory.
    pub dir: PathBuf,
    pub file: SitesFile,
}

/// The nearest directory with a file of sites, from the working directory up to the top of its checkout.
pub fn find_dir() -> Option<PathBuf> {
    let working_dir = std::env::current_dir().ok()?;
    let levels = working_dir.ancestors().position(|dir| dir.join(".git").exists()).unwrap_or(0);
    let mut dirs = (0..=levels).map(|level| std::iter::repeat_n("..", level).collect::<PathBuf>());
    dirs.find(|dir| dir.join(SITES_FILE).symlink_metadata().is_ok())
}

/// The directory of the sites for a command with these paths: the only one, or else the nearest.
///
/// # Errors
/// When there are several paths, or no file of sites.
pub fn dir_of(paths: &[String]) -> Result<PathBuf, Failure> {
    let hint = if Path::new(".seedbed.yml").exists() {
        "it has to end with .yaml: mv .seedbed.yml .seedbed.yaml"
    } else {
        "declare the site there: sites: [{name: NAME, layers: [DIRECTORY]}]"
    };
    match paths {
        [] => find_dir().ok_or_else(|| {
            let message = format!("there is no {SITES_FILE} in the working directory, or above it in its checkout");
            Failure::new(Exit::NoInput, message).hint(hint)
        }),
        [dir] if dir == "." && Path::new(SITES_FILE).exists() => Ok(PathBuf::new()),
        [dir] if Path::new(dir).join(SITES_FILE).exists() => Ok(PathBuf::from(dir)),
        [dir] => Err(Failure::new(Exit::NoInput, format!("there is no {SITES_FILE} in {dir}"))
            .hint("with a site, PATH is the directory of that file, and may be left out")),
        _ => Err(Failure::usage(format!("a site takes at most one PATH: the directory of its {SITES_FILE}"))),
    }
}

/// Refuses paths in a work tree in which git has stopped halfway: their files may be those of no commit.
pub fn check_paths_finished(paths: &[String], layers: &LayerArgs) -> Result<(), Failure> {
    paths.iter().chain(&layers.overlays).try_for_each(|path| check_finished(Path::new(path)))
}

fn check_finished(path: &Path) -> Result<(), Failure> {
    let Some(operation) = open_git_operation(path) else { return Ok(()) };
    Err(Failure::new(Exit::Refused, format!("git is in the middle of {}, so the files are unfinished", operation.name))
        .untouched("Nothing was sent to the cluster.")
        .hint("finish or abort it first; to see how: git status"))
}

/// The usage error of a command that has neither a PATH nor sites.
pub fn no_input() -> Failure {
    Failure::usage(format!("name a PATH, or declare sites in {SITES_FILE}"))
        .hint("for all manifests below the working directory, the PATH is: .")
}

impl LocalSites {
    /// Reads the file of sites in a directory.
    pub async fn read(dir: PathBuf) -> Result<Self, DefinitionFailure> {
        let root = SiteRoot { dir: dir.clone(), is_commit: false };
        Ok(Self { dir, file: SitesFile::read(root, GitLock::Ignored, &LocalSitesParser).await? })
    }

    /// The same for the paths of a command. Shows the errors of the file.
    pub async fn open(paths: &[String], screen: Screen) -> Result<Self, Failure> {
        Self::read(dir_of(paths)?).await.map_err(|failure| refusal(failure, screen))
    }

    /// The site with this name. Shows the error if there is none.
    pub fn site(&self, name: &str, screen: Screen) -> Result<&Site, Failure> {
        self.file.site(name).map_err(|failure| refusal(failure, screen))
    }

    /// Refuses the files of a work tree in which git has stopped halfway.
    pub fn check_finished(&self) -> Result<(), Failure> {
        check_finished(&Path::new(".").join(&self.dir))
    }

    /// Where they are declared.
    pub fn root(&self) -> SiteRoot {
        SiteRoot { dir: self.dir.clone(), is_commit: false }
    }

    /// The paths and options that name the same files as a site, to keep outputs from overwriting them.
    pub fn inputs(&self, site: &Site) -> (Vec<String>, LayerArgs) {
        let path = |below: &str| self.dir.join(below).to_string_lossy().into_owned();
        let paths = site.layers.iter().map(String::as_str).chain([SITES_FILE]).map(path).collect();
        let layers = LayerArgs {
            env_file: site.env_file.iter().map(|file| self.dir.join(file)).collect(),
            variables: site.variables.clone().into_iter().flatten().collect(),
            ..LayerArgs::default()
        };
        (paths, layers)
    }

    /// Loads the set of a site as its loop would. `adapt` applies the rules of its product. Every error is a finding.
    pub async fn input(&self, site: &Site, adapt: &dyn Fn(&mut Input)) -> Input {
        match self.files(site).await {
            Ok(files) => {
                let input = parse_with(files.tree.clone(), &files.loader.recipe, adapt);
                self.completed(site, files, input).await
            }
            Err(input) => *input,
        }
    }

    /// The same for a few sites, each with the rules of its own product. They are parsed in parallel.
    pub async fn offline_inputs(&self, sites: &[Site]) -> Vec<Input> {
        let mut read = Vec::new();
        for site in sites {
            read.push((site, self.files(site).await));
        }
        let parse = |(site, files): &(&Site, Result<SetFiles, Box<Input>>)| {
            let files = files.as_ref().ok()?;
            Some(parse_with(files.tree.clone(), &files.loader.recipe, &|input| adapt_offline(site, input)))
        };
        let mut parsed = Vec::new();
        let Ok(()) = parallel::in_order(&read, parse, |input| {
            parsed.push(input);
            Ok::<(), !>(())
        });
        let mut inputs = Vec::new();
        for ((site, files), input) in read.into_iter().zip(parsed) {
            match (files, input) {
                (Ok(files), Some(input)) => inputs.push(self.completed(site, files, input).await),
                (Ok(_), None) => inputs.push(self.unreadable(site, "it was not parsed")),
                (Err(input), _) => inputs.push(*input),
            }
        }
        inputs
    }

    /// The files of a site, or the input that says why there are none.
    async fn files(&self, site: &Site) -> Result<SetFiles, Box<Input>> {
        let mut files = match self.file.read_set(site, GitLock::Ignored).await {
            Ok(files) => files,
            Err(DefinitionFailure::Files(why)) => return Err(Box::new(self.unreadable(site, &why.to_string()))),
            Err(failure) => return Err(Box::new(input_of(failure))),
        };
        // A loop that follows the repository does not fetch them.
        leave_out_submodules(&mut files.tree, &files.loader.roots.paths);
        Ok(files)
    }

    /// Adds the files that the manifests name, and the findings about the site.
    async fn completed(&self, site: &Site, files: SetFiles, mut input: Input) -> Input {
        let SetFiles { loader, tree, mut findings, .. } = files;
        findings.splice(0..0, self.file.findings.iter().cloned());
        findings.extend(loader.skipped_files());
        if let Err(why) = complete(&loader, &tree, &mut input).await {
            findings.push(unreadable(site, &why));
        }
        input.loaded.findings.splice(0..0, findings);
        let is_of_sites = |finding: &Finding| finding.place.as_ref().is_some_and(|at| at.file == self.file.file.path);
        if input.loaded.findings.iter().any(is_of_sites) {
            input.sources.extend(texts(std::slice::from_ref(&self.file.file)));
        }
        input
    }

    fn unreadable(&self, site: &Site, why: &str) -> Input {
        input_of(DefinitionFailure::Invalid { findings: vec![unreadable(site, why)], file: self.file.file.clone() })
    }
}

fn unreadable(site: &Site, why: &str) -> Finding {
    Code::InvalidSite.error(format!("the site {} cannot be loaded: {why}", site.name)).at(site.at.clone())
}

/// The input whose findings say why a site is unknown.
pub fn input_of(failure: DefinitionFailure) -> Input {
    let unknown = RawSource { path: SITES_FILE.to_owned(), bytes: Vec::new() };
    let (findings, file) = match failure {
        DefinitionFailure::Invalid { findings, file } => (findings, file),
        DefinitionFailure::Parser(failure) => (vec![failure.finding], unknown),
        DefinitionFailure::Files(why) => {
            (vec![Code::UnreadableFile.error(why.to_string()).at(Place::of_file(SITES_FILE))], unknown)
        }
    };
    let mut sources = texts(std::slice::from_ref(&file));
    if sources.is_empty() {
        sources.push(seedbed_manifest::Source::new(file.path, ""));
    }
    Input::of_loaded(Loaded { findings, ..Loaded::default() }, vec![sources], None)
}

/// Shows why a site is unknown, and returns the failure of the command.
pub fn refusal(failure: DefinitionFailure, screen: Screen) -> Failure {
    screen.print_talk(&input_of(failure).render(screen.talk));
    Failure::new(Exit::Failed, "the site cannot be read").untouched("Nothing was sent to any server.")
}

/// Replaces the default rules for manifests by those of the site's product, without a server.
pub fn adapt_offline(site: &Site, input: &mut Input) {
    match site.dialect() {
        Dialect::Auto => {
            input.allow_any_product();
            let text = format!("the site {} has a `remote` and no `product`, so its keys cannot be checked", site.name);
            let error = Code::InvalidSite.error(text).at(site.at.clone());
            input
                .loaded
                .findings
                .insert(0, error.helping("add `product: incus`, `product: lxd` or `product: seedbed`"));
        }
        Dialect::Seedbed => input.loaded.findings = input.written_for(Dialect::Seedbed).findings,
        Dialect::Of(product) => apply_product_rules(input, product),
    }
}

/// The options of a command, completed by what a site declares.
pub fn how(site: &Site, given: &How) -> How {
    let max_deletes = site.max_deletes.and_then(|max| usize::try_from(max).ok()).unwrap_or(DELETES_MAX);
    How { source: Some(site.name.clone()), merge: site.merge, prune: site.prune, max_deletes, ..given.clone() }
}

/// The arguments with which `seedbed validate` checks a site, for a hint.
pub fn arguments(site: &Site, paths: &[String]) -> Vec<String> {
    paths.iter().cloned().chain(["--site".to_owned(), site.name.clone()]).collect()
}

/// The title of a site's plans.
pub fn title(site: &Site) -> String {
    format!("site {}", site.name)
}
