//! Turns a site of `.seedbed.yaml` into its set. Every command and every loop with a site gets its files and variables here.
//!
//! The file of sites and the site's `env_file` are read in the same snapshot as the manifests, so all come from one commit.

use std::path::{Path, PathBuf};

use futures_util::future::BoxFuture;

use super::loader::{ParserFailure, SetLoader, SetRules};
use super::scan::{IgnoreScope, Roots, ScanFailure};
use super::set::Recipe;
use super::tree::{GitLock, RawSource, Tree};
use seedbed_kinds::source::{DELETES_MAX, SourceSpec};
use seedbed_manifest::sites::{self, DeclaredSites, SITES_FILE, Site};
use seedbed_manifest::{Variables, env_file};
use seedbed_model::{Code, Finding, Place, printable};

/// How many sites the error for an unknown one names.
const NAMED_MAX: usize = 10;

/// Parses files of sites. A daemon does that in another process.
pub trait SitesParser: Sync {
    /// What a file declares.
    fn parse_sites(&self, file: RawSource) -> BoxFuture<'_, Result<DeclaredSites, ParserFailure>>;
}

/// The parser in this process.
pub struct LocalSitesParser;

impl SitesParser for LocalSitesParser {
    fn parse_sites(&self, file: RawSource) -> BoxFuture<'_, Result<DeclaredSites, ParserFailure>> {
        Box::pin(async move { Ok(sites::read(&file.path, file.bytes)) })
    }
}

/// The directory with a file of sites.
#[derive(Clone, Debug)]
pub struct SiteRoot {
    /// Its path; empty for the working directory.
    pub dir: PathBuf,
    /// Whether it is a fetched commit.
    pub is_commit: bool,
}

/// What makes up a set.
#[derive(Clone, Debug)]
pub enum SetDefinition {
    /// Paths and options of a command line, or the fields of a source.
    Given(SetLoader),
    /// A site.
    Site {
        /// Where it is declared.
        root: SiteRoot,
        /// Its name.
        name: String,
    },
}

/// The files of a set, with the way to load them.
pub struct SetFiles {
    /// The loader.
    pub loader: SetLoader,
    /// The manifests.
    pub tree: Tree,
    /// The site, if it is the set of one.
    pub site: Option<Site>,
    /// Warnings about the files that define the set.
    pub findings: Vec<Finding>,
}

/// Why the files of a set are unknown.
pub enum DefinitionFailure {
    /// They cannot be read.
    Files(ScanFailure),
    /// The parser of the sites did not finish.
    Parser(Box<ParserFailure>),
    /// The file of sites or of variables has errors, or lacks the site.
    Invalid {
        /// The errors.
        findings: Vec<Finding>,
        /// The file of sites.
        file: RawSource,
    },
}

/// A valid file of sites.
pub struct SitesFile {
    root: SiteRoot,
    /// The file as it was parsed.
    pub file: RawSource,
    /// Its sites.
    pub sites: Vec<Site>,
    /// Its warnings.
    pub findings: Vec<Finding>,
}

impl SetDefinition {
    /// The definition of the source `name`, whose directory, file or checkout is `top`.
    pub fn of_source(name: &str, spec: &SourceSpec, top: &Path) -> Self {
        if !spec.follows_site() {
            return Self::Given(SetLoader::of_source(spec, top));
        }
        Self::Site { root: SiteRoot { dir: top.to_owned(), is_commit: !spec.git.is_empty() }, name: name.to_owned() }
    }

    /// Reads the files once.
    pub async fn read(self, lock: GitLock, parser: &dyn SitesParser) -> Result<SetFiles, DefinitionFailure> {
        match self {
            Self::Given(loader) => {
                let tree = loader.read(lock).await.map_err(DefinitionFailure::Files)?;
                Ok(SetFiles::given(loader, tree))
            }
            Self::Site { root, name } => {
                let sites = SitesFile::read(root, lock, parser).await?;
                sites.read_set(sites.site(&name)?, lock).await
            }
        }
    }
}

impl SetFiles {
    /// The files of a set that is no site's.
    pub fn given(loader: SetLoader, tree: Tree) -> Self {
        Self { loader, tree, site: None, findings: Vec::new() }
    }
}

impl SiteRoot {
    /// The loader of these paths below the directory.
    fn loader<'a>(&self, paths: impl IntoIterator<Item = &'a str>) -> SetLoader {
        let paths = paths.into_iter().map(|path| self.dir.join(path)).collect();
        SetLoader {
            roots: Roots { paths, top: Some(Path::new(".").join(&self.dir)) },
            ignore_scope: IgnoreScope::Top,
            recipe: Recipe::default(),
            rules: SetRules::default(),
            is_commit: self.is_commit,
        }
    }

    /// The loader of the file of sites alone.
    pub(crate) fn loader_of_file(&self) -> SetLoader {
        self.loader([SITES_FILE])
    }
}

impl SitesFile {
    /// Reads and parses the file in a directory.
    pub async fn read(root: SiteRoot, lock: GitLock, parser: &dyn SitesParser) -> Result<Self, DefinitionFailure> {
        let tree = root.loader_of_file().read(lock).await.map_err(DefinitionFailure::Files)?;
        Self::parse(root, tree, parser).await
    }

    /// Parses the tree of [`SiteRoot::loader_of_file`].
    pub(crate) async fn parse(
        root: SiteRoot,
        mut tree: Tree,
        parser: &dyn SitesParser,
    ) -> Result<Self, DefinitionFailure> {
        let file = take_file(&mut tree, SITES_FILE)?;
        let DeclaredSites { sites, findings } =
            parser.parse_sites(file.clone()).await.map_err(|failure| DefinitionFailure::Parser(Box::new(failure)))?;
        if findings.iter().any(Finding::is_error) {
            return Err(DefinitionFailure::Invalid { findings, file });
        }
        Ok(Self { root, file, sites, findings })
    }

    /// The site with this name.
    pub fn site(&self, name: &str) -> Result<&Site, DefinitionFailure> {
        self.sites.iter().find(|site| site.name == name).ok_or_else(|| {
            let mut names: Vec<&str> = self.sites.iter().take(NAMED_MAX).map(|site| site.name.as_str()).collect();
            if self.sites.len() > NAMED_MAX {
                names.push("…");
            }
            let error = Code::InvalidSite.error(format!("{SITES_FILE} has no site `{}`", printable(name)));
            self.invalid(error.at(Place::of_file(&self.file.path)).helping(format!("it has: {}", names.join(", "))))
        })
    }

    fn invalid(&self, error: Finding) -> DefinitionFailure {
        DefinitionFailure::Invalid { findings: vec![error], file: self.file.clone() }
    }

    /// The loader of everything that defines the set of a site: its layers, this file, and its `env_file`.
    pub(crate) fn loader_of_inputs(&self, site: &Site) -> SetLoader {
        let layers = site.layers.iter().map(String::as_str);
        self.root.loader(layers.chain([SITES_FILE]).chain(site.env_file.as_deref()))
    }

    /// Reads the set of one of its sites.
    pub async fn read_set(&self, site: &Site, lock: GitLock) -> Result<SetFiles, DefinitionFailure> {
        let inputs = self.loader_of_inputs(site).read(lock).await.map_err(DefinitionFailure::Files)?;
        self.set_of(site, inputs)
    }

    /// The set of a site, from a tree of [`Self::loader_of_inputs`].
    pub(crate) fn set_of(&self, site: &Site, mut tree: Tree) -> Result<SetFiles, DefinitionFailure> {
        let env_file = site.env_file.as_deref().map(|path| take_file(&mut tree, path)).transpose()?;
        if take_file(&mut tree, SITES_FILE)?.bytes != self.file.bytes {
            let why = format!("{SITES_FILE} changed while its site was read");
            return Err(DefinitionFailure::Files(ScanFailure::Moving(why)));
        }

        let mut variables: Option<Variables> = None;
        let mut findings = Vec::new();
        if let Some(RawSource { path, bytes }) = env_file {
            let read = env_file::read(&path, bytes).map_err(|error| self.invalid(*error))?;
            variables = Some(read.variables);
            findings = read.warnings;
        }
        if let Some(own) = &site.variables {
            variables.get_or_insert_default().extend(own.clone());
        }

        let deletes_max = site.max_deletes.and_then(|max| usize::try_from(max).ok()).unwrap_or(DELETES_MAX);
        let loader = SetLoader {
            recipe: Recipe { overlays: site.layers.len().saturating_sub(1), variables },
            rules: SetRules { merge: site.merge, deletes_max: site.prune.then_some(deletes_max) },
            ..self.root.loader(site.layers.iter().map(String::as_str))
        };
        Ok(SetFiles { loader, tree, site: Some(site.clone()), findings })
    }
}

/// Takes the last root of a tree, which has to be the file `name`.
fn take_file(tree: &mut Tree, name: &str) -> Result<RawSource, DefinitionFailure> {
    let is_it = |file: &RawSource| Path::new(&file.path).file_name() == Path::new(name).file_name();
    match tree.roots.pop().map(<[RawSource; 1]>::try_from) {
        Some(Ok([file])) if is_it(&file) => Ok(file),
        _ => {
            Err(DefinitionFailure::Files(ScanFailure::Nothing(format!("`{name}` is a directory, and must be a file"))))
        }
    }
}
