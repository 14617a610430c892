//! Gives the [`SetLoader`] what a command line names, so that a command reads the same set as its source.

use std::path::{Path, PathBuf};

use super::invocation::How;
use crate::session::Session;
use crate::site::server;
use seedbed_gitops::child_protocol::LoadedSet;
use seedbed_gitops::git::leave_out_submodules;
use seedbed_gitops::{
    FileStamps, GitLock, IgnoreScope, RawSource, Recipe, Roots, ScanFailure, SetLoader, SetRules, Tree, Unfit, load,
};
use seedbed_kinds::secrets::WITHHELD;
use seedbed_kinds::source::{SourceLayers, SourceSpec};
use seedbed_manifest::included::check_encrypted;
use seedbed_manifest::{self as manifest, Loaded, Source, Variables};
use seedbed_model::{Code, Finding, Severity, suggest};
use seedbed_target::Capability;
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::input::{Input, count, nothing};
use seedbed_terminal::layers::LayerArgs;

/// The manifests that a command names.
#[derive(Clone)]
pub struct NamedSet {
    pub paths: Vec<String>,
    pub layers: LayerArgs,
    /// The settings of `--source`, if the cluster has that source.
    pub source: Option<SourceSpec>,
}

/// The settings of `--source`. On LXD and Incus a source is only the name of an owner.
pub async fn stored_source(how: &How, session: &Session) -> Result<Option<SourceSpec>, Failure> {
    match how.source.as_deref() {
        Some(name) if session.can(Capability::StoresSources) => server::stored_source(name, session).await,
        _ => Ok(None),
    }
}

/// The warning for a command whose files are not those that the controller of its source on an LXD or Incus follows.
async fn unlike_controller(named: &NamedSet, how: &How, session: &Session) -> Result<Option<Finding>, Failure> {
    if session.can(Capability::StoresSources) {
        return Ok(None);
    }
    let Some(name) = how.source.as_deref() else { return Ok(None) };
    let Some(followed) = server::stored_source(name, session).await? else { return Ok(None) };
    if followed.follows_site() {
        return Ok(Some(unlike_site(name)));
    }
    let overlays = followed.layers.directories().get(1..).unwrap_or_default();
    Ok((overlays.len() > named.layers.overlays.len()).then(|| {
        Code::UnlikeSource
            .warning(format!("the controller of {name} has overlays that this command lacks: {}", overlays.join(", ")))
            .helping("give each with --overlay, or declare the site once in .seedbed.yaml")
    }))
}

fn unlike_site(name: &str) -> Finding {
    Code::UnlikeSource
        .warning(format!("the source {name} follows a site, whose layers and variables this command does not read"))
        .helping(format!("use --site {name} in place of PATH and --source"))
}

impl NamedSet {
    fn all_paths(&self) -> impl Iterator<Item = &String> {
        self.paths.iter().chain(&self.layers.overlays)
    }

    /// The variables of the source, overridden by those of the command line, and the warnings about the files of these.
    pub fn variables(&self) -> Result<(Option<Variables>, Vec<Finding>), Failure> {
        let (given, mut warnings) = self.layers.variables()?;
        let stored = self.source.as_ref().and_then(|it| it.variables.clone());
        for (name, value) in given.iter().flatten() {
            if stored.as_ref().and_then(|all| all.get(name)).is_some_and(|it| it != value && !it.contains(WITHHELD)) {
                let text = format!("the source has another value for {name}, and restores it with its next sync");
                warnings.push(
                    Code::UnlikeSource
                        .warning(text)
                        .helping(format!("to keep it: {}", suggest!("source set NAME --var {}=VALUE", name))),
                );
            }
        }
        Ok((stored.into_iter().chain(given).reduce(|all, more| all.into_iter().chain(more).collect()), warnings))
    }

    /// The loader with these variables. With the `checkout` of a fetched commit, the paths are in that.
    pub fn loader(&self, variables: Option<Variables>, checkout: Option<&Path>) -> SetLoader {
        let paths: Vec<PathBuf> = self.all_paths().map(|path| checkout.unwrap_or(Path::new("")).join(path)).collect();
        let of_source = |spec| Some(SetLoader::of_source(spec, &top_of(spec, &paths, self.paths.len())?));
        let (mut roots, overlays) = match self.source.as_ref().filter(|spec| !spec.follows_site()).and_then(of_source) {
            Some(loader) => (loader.roots, loader.recipe.overlays),
            None => (Roots { paths, top: None }, self.layers.overlays.len()),
        };
        roots.top = checkout.map(Path::to_owned).or(roots.top);
        SetLoader {
            roots,
            recipe: Recipe { overlays, variables },
            ignore_scope: IgnoreScope::of_files(checkout.is_some()),
            rules: SetRules::default(),
            is_commit: checkout.is_some(),
        }
    }

    /// What the source would read or do, and a command with this loader does not.
    fn differences(&self, loader: &SetLoader, how: &How) -> Vec<Finding> {
        let Some(spec) = &self.source else { return Vec::new() };
        let SourceLayers::Directories(layers) = &spec.layers else {
            return how.source.as_deref().map(unlike_site).into_iter().collect();
        };
        let mut found = Vec::new();
        if loader.roots.top.is_none() && !layers.is_empty() {
            let text = format!("these paths are not the layers of the source: {}", layers.join(", "));
            found.push(Code::UnlikeSource.warning(text).helping("name only the directory that contains the layers"));
        }
        let note = |text: String| Finding { severity: Severity::Note, ..Code::UnlikeSource.warning(text) };
        for (option, is_missing) in [("--merge", spec.merge && !how.merge), ("--prune", spec.prune && !how.prune)] {
            found.extend(
                is_missing.then(|| note(format!("the source applies with {option}, and this command does not"))),
            );
        }
        let withheld = loader.recipe.variables.iter().flatten().filter(|(_, value)| value.contains(WITHHELD));
        found.extend(withheld.map(|(name, _)| {
            note(format!("the variable {name} of the source is not shown to this certificate, and has a placeholder"))
                .helping(format!("if it is no secret, pass it: --var {name}=VALUE"))
        }));
        found
    }

    /// Reads the manifests, with the warnings about them.
    async fn read(&self, loader: &SetLoader) -> Result<(Tree, Vec<Finding>), Failure> {
        if let Some(finding) = loader.roots.paths.iter().find_map(|path| manifest::leaves_checkout(path)) {
            return Err(refusal(finding.message));
        }
        let mut tree = loader.read(GitLock::Ignored).await.map_err(|why| match why {
            ScanFailure::Absent(why) if loader.roots.paths.len() == 1 => nothing(&self.paths, &[]).detail(why),
            why => refusal(why.to_string()),
        })?;
        if self.source.as_ref().is_some_and(|it| !it.git.is_empty()) {
            leave_out_submodules(&mut tree, &loader.roots.paths);
        }
        Ok((tree, loader.skipped_files()))
    }
}

/// What stands for the directory or the repository of a source, if the paths are that, its base, or all its layers. The first
/// `bases` of them are no overlays.
fn top_of(spec: &SourceSpec, paths: &[PathBuf], bases: usize) -> Option<PathBuf> {
    let (first, overlays) = paths.split_first().filter(|_| bases == 1)?;
    let Some((base, layers)) = spec.layers.directories().split_first() else {
        return (overlays.is_empty() && !is_part(spec, first)).then(|| first.clone());
    };
    if overlays.is_empty() && first.join(base).exists() {
        return Some(first.clone());
    }
    let is_same =
        |one: PathBuf, other: &PathBuf| one.canonicalize().is_ok_and(|it| other.canonicalize().ok() == Some(it));
    let top = first.ancestors().find(|top| is_same(top.join(base), first))?;
    let are_layers =
        overlays.len() == layers.len() && layers.iter().zip(overlays).all(|(it, path)| is_same(top.join(it), path));
    (overlays.is_empty() || are_layers).then(|| top.to_owned())
}

/// Whether a path is only a part of what a source without layers reads, so that its manifests may name files beside it.
fn is_part(spec: &SourceSpec, path: &Path) -> bool {
    match spec.git.is_empty() {
        true if path.is_file() => path.file_name() != Path::new(&spec.path).file_name(),
        true => path.canonicalize().is_ok_and(|real| real.parent().is_some_and(|it| it.starts_with(&spec.path))),
        false => !path.join(".git").exists(),
    }
}

/// Whether a path can be read only once, like standard input.
fn is_stream(path: &str) -> bool {
    let is_pipe = || Path::new(path).metadata().is_ok_and(|it| !it.is_file() && !it.is_dir());
    [Source::STDIN, "/dev/stdin"].contains(&path) || path.starts_with("/dev/fd/") || is_pipe()
}

fn refusal(why: String) -> Failure {
    Failure::new(Exit::Failed, why).untouched("Nothing was sent to the cluster.")
}

/// Reads the manifests of a plan or an apply, and leaves their findings to the caller.
pub async fn gather(paths: &[String], layers: &LayerArgs, how: &How, session: &Session) -> Result<Input, Failure> {
    if how.source.is_none() {
        return session.gather_manifests(paths, layers);
    }
    let named = NamedSet { paths: paths.to_vec(), layers: layers.clone(), source: stored_source(how, session).await? };
    let (variables, mut warnings) = named.variables()?;
    let loader = named.loader(variables, None);
    warnings.extend(named.differences(&loader, how));
    warnings.extend(unlike_controller(&named, how, session).await?);
    let mut input = if named.all_paths().any(|path| is_stream(path)) {
        let variables = loader.recipe.variables.into_iter().flatten().collect();
        session.gather_manifests(
            paths,
            &LayerArgs { overlays: named.layers.overlays, variables, ..LayerArgs::default() },
        )?
    } else {
        let (tree, found) = named.read(&loader).await?;
        warnings.extend(found);
        loaded(&loader, tree, session).await?
    };
    // Otherwise the plan reports it.
    if let Some(name) = &how.source
        && named.source.is_none()
        && session.can(Capability::StoresSources)
        && !input.loaded.is_usable()
    {
        let text = format!("there is no source `{name}`, so none of its variables and layers are used");
        warnings
            .push(Code::UnlikeSource.warning(text).helping(format!("list the sources: {}", suggest!("source list"))));
    }
    input.loaded.findings.splice(0..0, warnings);
    Ok(input)
}

async fn loaded(loader: &SetLoader, tree: Tree, session: &Session) -> Result<Input, Failure> {
    let mut input = parse_with(tree.clone(), &loader.recipe, &|input| session.adapt(input));
    // A person may prune everything.
    for finding in input.loaded.findings.iter_mut().filter(|it| it.code == Code::NoManifest) {
        *finding = Code::UnlikeSource.warning("sources and `watch` refuse manifests that declare nothing");
    }
    complete(loader, &tree, &mut input).await.map_err(refusal)?;
    if input.sources.is_empty() && !input.loaded.is_usable() {
        return Err(refusal(input.loaded.findings.iter().map(Finding::to_string).collect::<Vec<_>>().join("; ")));
    }
    Ok(input)
}

/// Reads the files that a parsed tree names into its input, as a loop does.
///
/// # Errors
/// Why a loop would not take the set, although it has no errors.
pub async fn complete(loader: &SetLoader, tree: &Tree, input: &mut Input) -> Result<(), String> {
    let completed = async {
        loader.check_whole(tree)?;
        let Loaded { desired, findings, .. } = &input.loaded;
        let set = LoadedSet {
            desired: desired.clone(),
            findings: findings.clone(),
            errors: count(findings, Severity::Error),
        };
        let mut stamps = FileStamps::default();
        let set = loader.complete(set, loader.digest_of(tree), &mut stamps).await;
        input.reading.included = stamps.into_paths();
        set
    };
    match completed.await {
        Ok(mut set) => {
            set.findings.extend(check_encrypted(&mut set.desired));
            input.loaded.desired = set.desired;
            input.loaded.findings = set.findings;
        }
        Err(Unfit::Invalid(_, findings)) => input.loaded.findings = findings,
        Err(Unfit::HalfWritten(why) | Unfit::BeingWritten(why) | Unfit::Incomplete(why)) => return Err(why),
        Err(Unfit::Unread(failure)) => return Err(failure.message),
    }
    Ok(())
}

/// Parses a set in this process. `adapt` applies the rules of its product.
pub fn parse_with(tree: Tree, recipe: &Recipe, adapt: &dyn Fn(&mut Input)) -> Input {
    let layers = recipe.layers(tree.roots.iter().map(|files| texts(files)).collect());
    let mut input = Input::of_loaded(load(tree, recipe), layers, recipe.variables.clone());
    // The rules of a product load the texts again, and would miss what is wrong with the files themselves.
    let of_files = [Code::NoManifest, Code::UnreadDirectory];
    let is_of_files = |finding: &&Finding| {
        Code::is_any(&finding.code, &of_files)
            || finding.place.as_ref().is_some_and(|at| input.sources.iter().all(|source| source.path != at.file))
    };
    let kept: Vec<Finding> = input.loaded.findings.iter().filter(is_of_files).cloned().collect();
    adapt(&mut input);
    let lost: Vec<Finding> = kept.into_iter().filter(|finding| !input.loaded.findings.contains(finding)).collect();
    input.loaded.findings.splice(0..0, lost);
    input
}

/// Takes the objects and all findings.
pub fn take_set(loaded: &mut Loaded) -> LoadedSet {
    let (desired, findings) = (std::mem::take(&mut loaded.desired), std::mem::take(&mut loaded.findings));
    LoadedSet { desired, errors: count(&findings, Severity::Error), findings }
}

/// The files that are text.
pub fn texts(files: &[RawSource]) -> Vec<Source> {
    let text = |file: &RawSource| Some(Source::new(&file.path, manifest::decode(&file.path, file.bytes.clone()).ok()?));
    files.iter().filter(|file| file.unread_directory().is_none()).filter_map(text).collect()
}
