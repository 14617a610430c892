//! A path within the layers of a site means that site. Alone, it would lack the site's overlays, variables and server.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use super::{LocalSites, find_dir};
use seedbed_gitops::site::{LocalSitesParser, SiteRoot, SitesFile};
use seedbed_gitops::{GitLock, RawSource};
use seedbed_manifest::sites::{SITES_FILE, Site};
use seedbed_manifest::walk::enclosing;
use seedbed_model::printable;
use seedbed_plan::some_of;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::screen::Screen;

/// The sites that read some of the files of a command.
pub struct EnclosingSites {
    /// The directory of their file, as a PATH.
    dir: String,
    /// At least one.
    names: Vec<String>,
    /// The first path that is part of one.
    path: String,
    /// The paths that are part of none.
    others: Vec<String>,
}

/// What a command takes from its paths.
pub struct NamedPaths<'a> {
    pub paths: &'a mut Vec<String>,
    pub site: &'a mut Option<String>,
    /// Whether options say what a site declares: overlays, variables, the product or the rules of the apply.
    pub has_own_options: bool,
}

impl NamedPaths<'_> {
    /// For a command that talks to a server: names the one site of the paths in their place.
    ///
    /// # Errors
    /// When they are part of several sites, or the command line says more than the site does.
    pub async fn resolve_for_server(self, source: Option<&str>, screen: Screen) -> Result<(), Failure> {
        let Some(dir) = self.dir_of_sites() else { return Ok(()) };
        let local = LocalSites::read(dir.clone()).await.map_err(|failure| super::refusal(failure, screen))?;
        let Some(sites) = EnclosingSites::find(&local.file, as_path(&dir), Path::new(""), self.paths).await else {
            if let Some(path) = self.paths.iter().find(|path| is_in_layer(path, &dir, &local.file)) {
                let path = printable(path);
                screen.say(&format!(
                    "note: the sites of {SITES_FILE} ignore {path}, so their servers and variables do not apply"
                ));
            }
            return Ok(());
        };
        // Another source has layers and variables of its own.
        if source.is_some_and(|source| !sites.names.iter().any(|name| name == source)) {
            return Ok(());
        }
        if self.has_own_options || sites.names.len() > 1 || !sites.others.is_empty() {
            return Err(sites.refusal());
        }
        self.take(sites, screen);
        Ok(())
    }

    /// For a command without a server: names their only site, or the directory of all sites. Returns whether it has. Options
    /// that describe another set are taken at their word.
    pub async fn resolve_offline(self, screen: Screen) -> bool {
        let Some(dir) = self.dir_of_sites().filter(|_| !self.has_own_options) else { return false };
        // The command reports what is wrong with the file of sites.
        let Ok(sites) = LocalSites::read(dir.clone()).await else {
            *self.paths = vec![as_path(&dir)];
            return true;
        };
        let found = EnclosingSites::find(&sites.file, as_path(&dir), Path::new(""), self.paths).await;
        found.filter(|found| found.others.is_empty()).map(|found| self.take(found, screen)).is_some()
    }

    /// The directory with the file of sites that holds for the paths, as the user would write it.
    fn dir_of_sites(&self) -> Option<PathBuf> {
        let mut real = self.paths.iter().filter_map(|path| Path::new(path).canonicalize().ok());
        let dir = real.find_map(|path| dir_above(&path)).filter(|_| self.site.is_none())?;
        let is_same = |near: &PathBuf| Path::new(".").join(near).canonicalize().is_ok_and(|real| real == dir);
        Some(find_dir().filter(is_same).unwrap_or(dir))
    }

    fn take(self, sites: EnclosingSites, screen: Screen) {
        let EnclosingSites { dir, mut names, path, .. } = sites;
        let is_whole = Path::new(&path).join(SITES_FILE).exists();
        *self.site = if names.len() == 1 { names.pop() } else { None };
        if !is_whole {
            let whole = self.site.as_ref().map_or("all sites".to_owned(), |name| format!("the site {name}"));
            screen.say(&format!(
                "note: {} is part of a site of {SITES_FILE}, so this is about {whole}",
                printable(&path)
            ));
        }
        *self.paths = vec![dir];
    }
}

fn is_in_layer(path: &str, dir: &Path, file: &SitesFile) -> bool {
    let Ok(real) = Path::new(path).canonicalize() else { return false };
    let mut layers = file.sites.iter().flat_map(|site| &site.layers);
    layers.any(|layer| dir.join(layer).canonicalize().is_ok_and(|root| real.starts_with(root)))
}

fn as_path(dir: &Path) -> String {
    if dir.as_os_str().is_empty() { ".".to_owned() } else { dir.to_string_lossy().into_owned() }
}

/// The nearest directory with a file of sites that holds for a real path.
fn dir_above(real: &Path) -> Option<PathBuf> {
    let top = enclosing::top_of(real);
    let mut dirs = real.ancestors().take_while(|dir| dir.starts_with(top));
    dirs.find(|dir| dir.join(SITES_FILE).symlink_metadata().is_ok()).map(Path::to_owned)
}

impl EnclosingSites {
    /// Those of paths in a fetched commit.
    pub async fn of_commit(checkout: &Path, paths: &[String]) -> Option<Self> {
        let root = SiteRoot { dir: checkout.to_owned(), is_commit: true };
        let file = SitesFile::read(root, GitLock::Ignored, &LocalSitesParser).await.ok()?;
        Self::find(&file, checkout.to_string_lossy().into_owned(), checkout, paths).await
    }

    /// `paths` are relative to `base`.
    async fn find(file: &SitesFile, dir: String, base: &Path, paths: &[String]) -> Option<Self> {
        let mut layers = LayerFiles { file, dir: Path::new(&dir), base, known: BTreeMap::new() };
        let (mut names, mut inside, mut others) = (Vec::new(), Vec::new(), Vec::new());
        for path in paths {
            let readers = match base.join(path).canonicalize() {
                Ok(real) => layers.readers_of(&real).await,
                Err(_) => Vec::new(),
            };
            if readers.is_empty() {
                others.push(path.clone())
            } else {
                inside.push(path.clone())
            }
            names.extend(readers);
        }
        names.sort();
        names.dedup();
        Some(Self { path: inside.into_iter().next()?, dir, names, others })
    }

    /// Why the paths are not applied.
    pub fn reason(&self) -> String {
        let noun = if self.names.len() == 1 { "site" } else { "sites" };
        format!(
            "{} has files of the {noun} {} of {SITES_FILE}",
            printable(&self.path),
            some_of(self.names.iter().cloned())
        )
    }

    /// The way on.
    pub fn remedy(&self) -> String {
        let name = self.names.first().filter(|_| self.names.len() == 1).map_or("NAME", String::as_str);
        format!(
            "give --site {name} in place of the paths, overlays, variables and rules; for other values, declare another site"
        )
    }

    fn refusal(&self) -> Failure {
        let failure = Failure::usage(self.reason()).untouched("Nothing was sent to any server.").hint(self.remedy());
        match self.others.is_empty() {
            true => failure,
            false => {
                failure.hint(format!("no site reads these, so name them alone: {}", printable(&self.others.join(", "))))
            }
        }
    }
}

/// The manifests of the layers of sites. Each layer is read once.
struct LayerFiles<'a> {
    file: &'a SitesFile,
    dir: &'a Path,
    /// What the paths of the manifests are relative to.
    base: &'a Path,
    /// By layer, the real paths of its manifests; `None` if it cannot be read.
    known: BTreeMap<&'a str, Option<Vec<PathBuf>>>,
}

impl<'a> LayerFiles<'a> {
    /// The sites that read a real path, or a file below it.
    async fn readers_of(&mut self, real: &Path) -> Vec<String> {
        let mut names = Vec::new();
        for site in &self.file.sites {
            for layer in &site.layers {
                if self.reads(layer, real).await {
                    names.push(site.name.clone());
                }
            }
        }
        names
    }

    async fn reads(&mut self, layer: &'a str, real: &Path) -> bool {
        let Ok(root) = self.dir.join(layer).canonicalize() else { return false };
        if root.starts_with(real) || !real.starts_with(&root) {
            return root.starts_with(real);
        }
        if !self.known.contains_key(layer) {
            let alone = Site { layers: vec![layer.to_owned()], ..Site::default() };
            let set = self.file.read_set(&alone, GitLock::Ignored).await.ok();
            let path_of = |manifest: &RawSource| self.base.join(&manifest.path).canonicalize().ok();
            self.known.insert(layer, set.map(|set| set.tree.roots.iter().flatten().filter_map(path_of).collect()));
        }
        self.known[layer].as_ref().is_none_or(|files| files.iter().any(|file| file.starts_with(real)))
    }
}
