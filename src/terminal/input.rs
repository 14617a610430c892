//! Manifests as the user names them: files, directories, `-`.

use std::path::PathBuf;

use super::exit::Exit;
use super::failure::Failure;
use super::layers::LayerArgs;
use super::screen::{Palette, Screen};
use seedbed_manifest::included::{self, FileStamps, IncludeScope};
use seedbed_manifest::{self as manifest, Dialect, Layers, Loaded, Options, Source, Sources, Variables};
pub use seedbed_model::plural;
use seedbed_model::{Code, Finding, Severity, ShellWords, Timestamp, suggest};

/// Manifests that were read, and what they declare.
#[derive(Debug)]
pub struct Input {
    /// The texts, in which findings are shown.
    pub sources: Vec<Source>,
    /// The declared objects and all findings, those of reading included.
    pub loaded: Loaded,
    /// How to load the same texts again.
    pub reading: Reading,
}

/// What is needed to load the same texts again.
#[derive(Debug, Default)]
pub struct Reading {
    /// The number of sources in each layer.
    layers: Vec<usize>,
    /// The variables that they were loaded with.
    pub variables: Option<Variables>,
    /// Whether an existing file could not be read: that is a finding, not missing input.
    has_unreadable: bool,
    /// Where the files are that the manifests name; `None` when the caller reads them.
    scope: Option<IncludeScope>,
    /// The paths and overlays that were given to [`Input::gather`].
    pub paths: Vec<String>,
    /// The files that the manifests have named to [`Input::gather`].
    pub included: Vec<PathBuf>,
}

impl Reading {
    /// Reads the files that the manifests name into their declarations, and returns their paths.
    pub fn include(&self, loaded: &mut Loaded) -> Vec<PathBuf> {
        let mut stamps = FileStamps::default();
        if let Some(scope) = &self.scope {
            loaded.findings.extend(scope.inline(&mut loaded.desired, &mut stamps).findings);
            loaded.findings.extend(included::check_encrypted(&mut loaded.desired));
        }
        stamps.into_paths()
    }
}

/// Findings that only make sense without a cluster. A cluster knows whether a name exists, and its manifests are for
/// Seedbed.
const FOR_FILES_ALONE: [Code; 3] = [Code::UndeclaredReference, Code::UndeclaredAttachment, Code::TwoProducts];

const ADVISORIES: [Code; 9] = [
    Code::UndeclaredAttachment,
    Code::IgnoredProject,
    Code::MissingCloudConfigHeader,
    Code::UnreachableRule,
    Code::Ciphertext,
    Code::UnencryptedSecret,
    Code::IgnoredKey,
    Code::AmbiguousInput,
    Code::UnreadDirectory,
];

impl Input {
    /// Reads and validates, even if there is nothing to read.
    ///
    /// # Errors
    /// When standard input cannot be read.
    pub fn gather(paths: &[String], layers: &LayerArgs, options: &Options) -> Result<Self, Failure> {
        let stdin = if paths.iter().any(|path| path == Source::STDIN) { Some(read_stdin()?) } else { None };
        let Sources { sources, mut findings, mut has_unreadable, .. } = manifest::read_paths(paths, stdin.as_deref());
        let mut all = vec![sources];
        for overlay in &layers.overlays {
            let read = manifest::read_paths(std::slice::from_ref(overlay), None);
            findings.extend(read.findings);
            has_unreadable |= read.has_unreadable;
            all.push(read.sources);
        }
        let (variables, warnings) = layers.variables()?;
        findings.extend(warnings);
        let options = Options { now: Some(Timestamp(jiff::Timestamp::now().as_millisecond())), ..*options };
        let mut loaded = manifest::load_layers(&Layers { layers: &all, variables: variables.as_ref() }, &options);
        loaded.findings.splice(0..0, findings);
        let scope = Some(IncludeScope::of_paths(paths.iter().chain(&layers.overlays)));
        let paths = paths.iter().chain(&layers.overlays).cloned().collect();
        let layers = all.iter().map(Vec::len).collect();
        let mut reading = Reading { layers, variables, has_unreadable, scope, paths, included: Vec::new() };
        reading.included = reading.include(&mut loaded);
        Ok(Self { sources: all.into_iter().flatten().collect(), loaded, reading })
    }

    /// Manifests that were loaded from these layers.
    pub fn of_loaded(loaded: Loaded, layers: Vec<Vec<Source>>, variables: Option<Variables>) -> Self {
        let reading = Reading { layers: layers.iter().map(Vec::len).collect(), variables, ..Reading::default() };
        Self { sources: layers.into_iter().flatten().collect(), loaded, reading }
    }

    /// Loads layers that are in memory. The files that they name are not read.
    pub fn of_layers(layers: Vec<Vec<Source>>, variables: Option<Variables>, options: &Options) -> Self {
        let loaded = manifest::load_layers(&Layers { layers: &layers, variables: variables.as_ref() }, options);
        Self::of_loaded(loaded, layers, variables)
    }

    /// The sources of all layers, without those that only have findings, such as the file of sites.
    pub fn layered_sources(&self) -> impl Iterator<Item = &Source> {
        self.sources.iter().take(self.reading.layers.iter().sum())
    }

    /// A copy of the sources of each layer.
    pub fn layers(&self) -> Vec<Vec<Source>> {
        let mut sources = self.sources.iter().cloned();
        self.reading.layers.iter().map(|count| sources.by_ref().take(*count).collect()).collect()
    }

    /// Loads the same texts for another product. This input does not change.
    pub fn written_for(&mut self, dialect: Dialect) -> Loaded {
        self.load_again(&Options { dialect, only_findings: true, ..Options::default() })
    }

    /// Takes the objects as another product reads the same texts, and returns the findings for that product.
    pub fn read_as(&mut self, dialect: Dialect) -> Vec<Finding> {
        self.loaded.desired.objects.clear();
        let Loaded { desired, findings, counts, .. } = self.load_again(&Options { dialect, ..Options::default() });
        (self.loaded.desired, self.loaded.counts.objects) = (desired, counts.objects);
        findings
    }

    fn load_again(&mut self, options: &Options) -> Loaded {
        let Reading { layers, variables, .. } = &self.reading;
        let mut sources = std::mem::take(&mut self.sources).into_iter();
        let all: Vec<Vec<Source>> = layers.iter().map(|count| sources.by_ref().take(*count).collect()).collect();
        let mut loaded = manifest::load_layers(&Layers { layers: &all, variables: variables.as_ref() }, options);
        self.reading.include(&mut loaded);
        self.sources = all.into_iter().flatten().collect();
        loaded
    }

    /// Turns the errors about what only Seedbed cannot host into warnings: the files may be for LXD or Incus.
    #[must_use]
    pub fn for_any_product(mut self) -> Self {
        self.allow_any_product();
        self
    }

    /// The same in place.
    pub fn allow_any_product(&mut self) {
        self.loaded.findings.retain(|finding| finding.code != Code::RemoteOfMember);
        let is_ours = |finding: &&mut Finding| finding.is_error() && Dialect::is_about_seedbed(finding.code);
        for finding in self.loaded.findings.iter_mut().filter(is_ours) {
            finding.severity = Severity::Warning;
            finding
                .help
                .push("`plan` and `apply` refuse it for a Seedbed cluster, and so does --dialect seedbed".to_owned());
        }
    }

    /// Turns the advisories into notes: the warnings that release a5b9871b did not have, and so passed `--strict` with.
    pub fn demote_advisories(&mut self) {
        let is_of_profile =
            |finding: &Finding| finding.place.as_ref().is_some_and(|at| at.pointer.starts_with("/profiles/"));
        for finding in self.loaded.findings.iter_mut().filter(|finding| finding.severity == Severity::Warning) {
            if Code::is_any(&finding.code, &ADVISORIES)
                || finding.code == Code::UnsupportedKind
                    && finding.place.as_ref().is_some_and(|at| at.pointer.ends_with("/driver"))
                || finding.code == Code::UnsupportedInInstance && is_of_profile(finding)
            {
                finding.severity = Severity::Note;
            }
        }
    }

    /// Refuses to prune with a set of which a directory was not read.
    ///
    /// # Errors
    /// That directory.
    pub fn check_prunable(&self) -> Result<(), Failure> {
        let Some(unread) = self.loaded.findings.iter().find(|it| it.code == Code::UnreadDirectory) else {
            return Ok(());
        };
        Err(Failure::new(Exit::Failed, "--prune could delete the objects of a directory that was not read")
            .detail(unread.message.clone())
            .untouched("Nothing was sent to the cluster."))
    }

    /// Whether the paths hold no manifest at all.
    pub fn is_nothing(&self) -> bool {
        !self.reading.has_unreadable
            && (self.loaded.counts.documents == 0 && self.loaded.is_usable() || self.sources.is_empty())
    }

    /// Reads manifests for a plan, an apply or an init. Shows warnings, and fails on errors.
    ///
    /// # Errors
    /// The findings, when an error is among them.
    pub fn read_valid(paths: &[String], layers: &LayerArgs, dialect: Dialect, screen: Screen) -> Result<Self, Failure> {
        Self::gather(paths, layers, &Options { dialect, ..Options::default() })?.checked(paths, screen)
    }

    /// The same for manifests that have been read from these paths.
    ///
    /// # Errors
    /// The findings, when an error is among them.
    pub fn checked(self, paths: &[String], screen: Screen) -> Result<Self, Failure> {
        if self.is_nothing() { Err(nothing(paths, &self.loaded.findings)) } else { Self::valid(self, paths, screen) }
    }

    /// The same for a manifest that is in no file.
    ///
    /// # Errors
    /// The findings, when an error is among them.
    pub fn of_source(source: Source, screen: Screen) -> Result<Self, Failure> {
        let (paths, layers) = ([source.path.clone()], [vec![source]]);
        let loaded = manifest::load_layers(&Layers { layers: &layers, variables: None }, &Options::default());
        let reading = Reading { layers: vec![1], ..Reading::default() };
        Self::valid(Self { sources: layers.concat(), loaded, reading }, &paths, screen)
    }

    fn valid(mut input: Self, paths: &[String], screen: Screen) -> Result<Self, Failure> {
        input.loaded.findings.retain(|finding| !Code::is_any(&finding.code, &FOR_FILES_ALONE));
        let findings = &input.loaded.findings;
        if !findings.is_empty() && (!screen.is_quiet || !input.loaded.is_usable()) {
            screen.print_talk(&input.render(screen.talk));
        }
        if input.loaded.is_usable() {
            return Ok(input);
        }
        let errors = count(findings, Severity::Error);
        Err(Failure::new(Exit::Failed, format!("the manifest has {}", plural(errors, "error")))
            .untouched("Nothing was sent to the cluster.")
            .hint(format!("fix that and check again: {}", suggest!("validate {}", ShellWords::each(paths)))))
    }

    /// Renders all findings for people.
    pub fn render(&self, palette: Palette) -> String {
        let colour = if palette.is_coloured() { manifest::Colour::Always } else { manifest::Colour::Never };
        palette.own(&manifest::render(&self.loaded.findings, &self.sources, colour))
    }
}

/// How many findings have this severity.
pub fn count(findings: &[Finding], severity: Severity) -> usize {
    findings.iter().filter(|finding| finding.severity == severity).count()
}

fn read_stdin() -> Result<Vec<u8>, Failure> {
    manifest::read_bounded(std::io::stdin().lock())
        .map_err(|cause| Failure::because("read standard input", &cause).exiting(Exit::NoInput))
}

fn listed(paths: &[String]) -> String {
    let names: Vec<&str> =
        paths.iter().map(|path| if path == Source::STDIN { "standard input" } else { path.as_str() }).collect();
    names.join(", ")
}

/// The failure for missing input.
pub fn nothing(paths: &[String], findings: &[Finding]) -> Failure {
    let failure = Failure::new(Exit::NoInput, format!("there is no manifest in {}", listed(paths)));
    // A note on an empty file would only repeat the message.
    let graver = findings.iter().filter(|finding| finding.severity > Severity::Note);
    graver
        .fold(failure, |failure, finding| failure.detail(finding.message.clone()))
        .hint("name a file, a directory with .yaml files, or `-` for standard input")
}
