//! The layer that `drift --write` edits: the last one, unless others read it too.

use std::path::{Path, PathBuf};

use crate::editing;
use crate::site::LocalSites;
use seedbed_manifest::edit::file::FileEdit;
use seedbed_manifest::sites::{SITES_FILE, Site};
use seedbed_manifest::{Source, read_paths};
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::layers::LayerArgs;

/// The files and directories of the last layer.
pub struct TargetLayer {
    paths: Vec<String>,
    /// Whether the set has lower layers or sibling sites, into which a link could lead.
    has_neighbours: bool,
}

impl TargetLayer {
    pub fn of_paths(paths: &[String], layers: &LayerArgs) -> Result<Self, Failure> {
        if paths.is_empty() {
            return Err(Failure::usage("--write needs the files to edit").hint("name a PATH, or a site: --site NAME"));
        }
        let paths = layers.overlays.last().map_or(paths, std::slice::from_ref).to_vec();
        editing::check_editable("--write", &paths)?;
        Ok(Self { paths, has_neighbours: !layers.overlays.is_empty() })
    }

    pub fn of_site(sites: &LocalSites, site: &Site) -> Result<Self, Failure> {
        sites.check_finished()?;
        let resolved = |layer: &str| real_path(&Path::new(".").join(&sites.dir).join(layer));
        let last = site.layers.last().map_or("", String::as_str);
        let own = resolved(last);
        let overlaps = |layer: &String| own.starts_with(resolved(layer)) || resolved(layer).starts_with(&own);
        let mut others = sites.file.sites.iter().filter(|other| other.name != site.name);
        if let Some(other) = others.find(|other| other.layers.iter().any(overlaps)) {
            let message = format!("the site {} shares its last layer, {last}, with the site {}", site.name, other.name);
            return Err(Failure::new(Exit::Refused, message)
                .untouched("No file was changed.")
                .hint(format!("add a layer of its own to its `layers` in {SITES_FILE}, such as sites/{}", site.name)));
        }
        Ok(Self {
            paths: vec![sites.dir.join(last).to_string_lossy().into_owned()],
            has_neighbours: site.layers.len() > 1 || sites.file.sites.len() > 1,
        })
    }

    /// Where new files go.
    pub fn directory(&self) -> Option<&str> {
        self.paths.iter().rfind(|path| Path::new(path).is_dir()).map(String::as_str)
    }

    /// The files of the layer that are links to somewhere else, or that a lower layer reads too.
    pub fn shared_files(&self, layers: &[Vec<Source>]) -> Vec<String> {
        let Some((last, lower)) = layers.split_last().filter(|_| self.has_neighbours) else { return Vec::new() };
        let of_lower: Vec<PathBuf> = lower.iter().flatten().map(|source| real_path(Path::new(&source.path))).collect();
        let roots: Vec<PathBuf> = self.paths.iter().map(|path| real_path(Path::new(path))).collect();
        let is_shared = |source: &&Source| {
            let file = real_path(Path::new(&source.path));
            of_lower.contains(&file) || !roots.iter().any(|root| file.starts_with(root))
        };
        last.iter().filter(is_shared).map(|source| source.path.clone()).collect()
    }

    /// Fails if an ignore file keeps a new file out of the set.
    pub fn check_read(&self, written: &[FileEdit]) -> Result<(), Failure> {
        for file in written.iter().filter(|file| file.before.is_none()) {
            let is_it = |source: &Source| real_path(Path::new(&source.path)) == real_path(Path::new(&file.path));
            if !read_paths(&self.paths, None).sources.iter().any(is_it) {
                return Err(Failure::new(
                    Exit::Failed,
                    format!("{} was written, but the set does not read it", file.path),
                )
                .hint("rename it, or take it out of .seedbedignore"));
            }
        }
        Ok(())
    }
}

fn real_path(path: &Path) -> PathBuf {
    path.canonicalize().unwrap_or_else(|_| path.to_owned())
}
