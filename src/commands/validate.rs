//! `seedbed validate PATH…`: validates manifests without a daemon or a network, with the same result on any machine.

pub mod fixing;

use std::path::PathBuf;
use std::time::Instant;

use clap::{Args, ValueEnum};

use super::checkout;
use crate::editing::fix::FixChoice;
use crate::editing::fixable::FixableFindings;
use crate::output::{Outputs, Rendered, ReportOption, append};
use crate::overwrite;
use crate::parallel;
use crate::site::of_paths::NamedPaths;
use crate::site::{self, LocalSites};
use crate::total::{LeftOut, Total, trimmed};
use seedbed_kinds::tables::dialect::Product;
use seedbed_manifest::report::{ReportFormat, Run, markdown};
use seedbed_manifest::{Dialect, Options};
use seedbed_model::{Severity, millis};
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::input::{Input, count, nothing, plural};
use seedbed_terminal::layers::LayerArgs;
use seedbed_terminal::screen::Screen;

/// The arguments of `seedbed validate`.
#[derive(Args, Clone, Debug)]
#[command(after_help = "A file .seedbedignore, with the syntax of .gitignore, lists files that are not manifests.\n\
    A comment `# seedbed: allow CODE REASON`, at the end of a line or above it, allows that finding there.")]
pub struct ValidateArgs {
    /// Files, directories (every .yaml and .yml below), or `-` for standard input; together they are one desired state
    #[arg(value_name = "PATH")]
    paths: Vec<String>,
    /// Validate this site of .seedbed.yaml; PATH is then the directory of that file. Without any PATH, every site is validated
    #[arg(long, value_name = "NAME", conflicts_with_all = site::DECLARED_OPTIONS, conflicts_with_all = ["each", "dialect"])]
    site: Option<String>,
    /// Validate each path as a set of its own: names and subnets are not compared between paths
    #[arg(long)]
    each: bool,
    /// The product that the files are for: what it refuses is an error
    #[arg(long, value_enum, default_value_t = DialectName::Auto, value_name = "PRODUCT")]
    dialect: DialectName,
    /// Count warnings as errors, except advisories: the same as --fail-on warning
    #[arg(long, conflicts_with = "fail_on")]
    strict: bool,
    /// The lowest severity that makes the command fail
    #[arg(long, value_name = "SEVERITY", value_enum, default_value_t = FailOn::Error)]
    fail_on: FailOn,
    /// Correct findings in the files: those whose fix keeps the meaning, or with =all also misspelt, renamed and misplaced keys
    #[arg(long, value_name = "WHICH", value_enum, num_args = 0..=1, require_equals = true, default_missing_value = "safe")]
    fix: Option<FixChoice>,
    /// Print the edits of --fix as a diff in place of the findings, and change no file
    #[arg(long, conflicts_with_all = ["report", "summary"])]
    diff: bool,
    /// Write a report for programs: text, json, sarif, github, gitlab or junit, to FILE or standard output; may be given several times
    #[arg(long, value_name = "FORMAT[=FILE]")]
    report: Vec<ReportOption>,
    #[command(flatten)]
    layers: LayerArgs,
    /// Append a summary in Markdown to FILE, such as "$GITHUB_STEP_SUMMARY"
    #[arg(long, value_name = "FILE")]
    summary: Option<PathBuf>,
    /// Whether the PATH is the directory of the sites.
    #[arg(skip)]
    names_sites: bool,
}

/// The dialects by their names on the command line.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum DialectName {
    /// Any product that accepts the whole file; a warning when it mixes two products, or Seedbed cannot host it.
    Auto,
    /// Only Seedbed.
    Seedbed,
    /// LXD 5.0.
    #[value(name = "lxd-5.0")]
    Lxd50,
    /// The current LXD.
    Lxd,
    /// The current Incus.
    Incus,
    /// An LXD 5.0 that --remote manages: its keys, with Seedbed's sections and fields.
    #[value(name = "remote-lxd-5.0")]
    RemoteLxd50,
    /// The same for the current LXD.
    RemoteLxd,
    /// The same for the current Incus.
    RemoteIncus,
}

impl DialectName {
    /// The product of a server that `--remote` manages. Its rules are applied after the manifests were loaded.
    pub(crate) fn remote_product(self) -> Option<Product> {
        match self {
            Self::RemoteLxd50 => Some(Product::Lxd50),
            Self::RemoteLxd => Some(Product::Lxd),
            Self::RemoteIncus => Some(Product::Incus),
            Self::Auto | Self::Seedbed | Self::Lxd50 | Self::Lxd | Self::Incus => None,
        }
    }
}

impl From<DialectName> for Dialect {
    fn from(name: DialectName) -> Self {
        match name {
            DialectName::Auto | DialectName::RemoteLxd50 | DialectName::RemoteLxd | DialectName::RemoteIncus => {
                Self::Auto
            }
            DialectName::Seedbed => Self::Seedbed,
            DialectName::Lxd50 => Self::Of(Product::Lxd50),
            DialectName::Lxd => Self::Of(Product::Lxd),
            DialectName::Incus => Self::Of(Product::Incus),
        }
    }
}

/// The lowest severity that makes the command fail.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum FailOn {
    /// Errors only.
    Error,
    /// Errors and warnings; advisories become notes.
    Warning,
    /// Also advisories: keys without effect, ambiguous inputs and unread directories.
    Advisory,
    /// Any finding.
    Note,
    /// Never because of findings, for uploaders that want exit code 0.
    Never,
}

impl ValidateArgs {
    /// Replaces paths within sites by those sites.
    pub async fn resolve_site(&mut self, screen: Screen) {
        let has_own_options = !self.layers.is_empty() || self.each || self.dialect != DialectName::Auto;
        let named = NamedPaths { paths: &mut self.paths, site: &mut self.site, has_own_options };
        self.names_sites = named.resolve_offline(screen).await;
    }

    /// Whether they name sites, and no manifests.
    pub fn has_sites(&self) -> bool {
        self.site.is_some() || self.paths.is_empty() || self.names_sites
    }

    /// Whether Seedbed applies the manifests, even if the server is an LXD or Incus.
    pub(crate) fn is_for_managed_server(&self) -> bool {
        self.has_sites() || self.dialect.remote_product().is_some()
    }

    fn sets(&self) -> Vec<&[String]> {
        if self.each { self.paths.chunks(1).collect() } else { vec![&self.paths] }
    }

    /// The files to write, each with its option.
    fn outputs(&self) -> impl Iterator<Item = (&str, &PathBuf)> {
        let reports = self.report.iter().filter_map(|report| Some(("--report", report.file.as_ref()?)));
        reports.chain(self.summary.iter().map(|file| ("--summary", file)))
    }

    fn gather(&self, set: &[String], options: &Options) -> Result<Input, Failure> {
        let mut input = Input::gather(set, &self.layers, options)?;
        self.outputs().try_for_each(|(option, file)| overwrite::check_loaded(option, file, &input))?;
        if let Some(product) = self.dialect.remote_product() {
            seedbed_target_lxd::product::apply_product_rules(&mut input, product);
        }
        if self.fail_on() == FailOn::Warning {
            input.demote_advisories();
        }
        Ok(input)
    }

    fn check_site_options(&self, has_server: bool) -> Result<(), Failure> {
        if self.site.is_some() {
            return Ok(());
        }
        if !self.names_sites && site::find_dir().is_none() {
            return Err(site::no_input());
        }
        if !self.layers.is_empty() || self.each || self.dialect != DialectName::Auto || has_server {
            return Err(Failure::usage("without a PATH, the sites decide their layers, variables and products")
                .hint("name a PATH for these options, or one site for a server: --site NAME"));
        }
        Ok(())
    }

    fn fixable(&self, inputs: &[&Input]) -> FixableFindings {
        FixableFindings::of(inputs, self.report.iter().any(|report| report.format == Some(ReportFormat::Sarif)))
    }

    fn fail_on(&self) -> FailOn {
        if self.strict { FailOn::Warning } else { self.fail_on }
    }
}

/// Validates the files alone, and prints every finding.
///
/// # Errors
/// When there is nothing to read, or a report cannot be written.
pub fn run(args: &ValidateArgs, screen: Screen) -> Result<Exit, Failure> {
    let mut validation = Validation::begin(args, screen)?;
    let options = Options { dialect: args.dialect.into(), only_findings: true, ..Options::default() };
    let renderer = validation.output.renderer();
    let adapt = |input: Input| if args.dialect == DialectName::Auto { input.for_any_product() } else { input };
    // The text of a set is not needed any more once its findings are rendered.
    let done = |input: Input| (args.fixable(&[&input]), (renderer.render(&input), trimmed(input, args.each)));
    let gather = |set: &&[String]| args.gather(set, &options).map(adapt).map(done);
    parallel::in_order(&args.sets(), gather, |result| {
        let (fixable, set) = result?;
        validation.fixable.absorb(fixable);
        validation.take(set)
    })?;
    validation.finish()
}

/// The same, and `compare` adds what a server says of each set.
///
/// # Errors
/// Also those of `compare`.
pub async fn run_against(
    args: &ValidateArgs,
    screen: Screen,
    compare: impl AsyncFn(&mut Input) -> Result<(), Failure>,
) -> Result<Exit, Failure> {
    let mut validation = Validation::begin(args, screen)?;
    let options = Options { dialect: args.dialect.into(), ..Options::default() };
    for set in args.sets() {
        let mut input = args.gather(set, &options)?;
        if !input.is_nothing() {
            compare(&mut input).await?;
        }
        validation.take((validation.output.renderer().render(&input), trimmed(input, args.each)))?;
    }
    validation.finish()
}

/// Validates the site of `--site`, or else all sites. `compare` adds what a server says, in place of the site's product.
///
/// # Errors
/// When there is no file of sites, a report cannot be written, or `compare` fails.
pub async fn run_sites(
    args: &ValidateArgs,
    screen: Screen,
    compare: Option<impl AsyncFn(&mut Input) -> Result<(), Failure>>,
) -> Result<Exit, Failure> {
    args.check_site_options(compare.is_some())?;
    let start = Instant::now();
    let mut fixable = FixableFindings::default();
    let mut input = match LocalSites::read(site::dir_of(&args.paths)?).await {
        Ok(sites) => input_of_sites(args, &sites, compare, &mut fixable).await?,
        Err(failure) => site::input_of(failure),
    };
    let read: Vec<String> = input.sources.iter().map(|source| source.path.clone()).collect();
    args.outputs().try_for_each(|(option, file)| overwrite::check(option, file, &read, &LayerArgs::default()))?;
    if args.fail_on() == FailOn::Warning {
        input.demote_advisories();
    }
    // With a site, a PATH is a whole repository, in which a report may lie.
    let args = &ValidateArgs { paths: Vec::new(), ..args.clone() };
    let mut validation = Validation { start, fixable, ..Validation::begin(args, screen)? };
    validation.take((validation.output.renderer().render(&input), trimmed(input, false)))?;
    validation.finish()
}

async fn input_of_sites(
    args: &ValidateArgs,
    sites: &LocalSites,
    compare: Option<impl AsyncFn(&mut Input) -> Result<(), Failure>>,
    fixable: &mut FixableFindings,
) -> Result<Input, Failure> {
    let chosen = match args.site.as_ref().map(|name| sites.file.site(name)) {
        Some(Ok(site)) => std::slice::from_ref(site),
        Some(Err(failure)) => return Ok(site::input_of(failure)),
        None => sites.file.sites.as_slice(),
    };
    let mut inputs = Vec::new();
    for batch in chosen.chunks(site::PARALLEL_SITES) {
        let loaded = match (&compare, batch) {
            (Some(_), [site]) => vec![sites.input(site, &|_| ()).await],
            _ => sites.offline_inputs(batch).await,
        };
        for (site, mut input) in batch.iter().zip(loaded) {
            let (paths, layers) = sites.inputs(site);
            for (option, file) in args.outputs() {
                overwrite::check(option, file, &paths, &layers)?;
                overwrite::check_loaded(option, file, &input)?;
            }
            if let Some(compare) = &compare {
                compare(&mut input).await?;
            }
            inputs.push((site.name.as_str(), trimmed(input, false)));
        }
    }
    if compare.is_none() {
        *fixable = args.fixable(&Vec::from_iter(inputs.iter().map(|(_, input)| input)));
    }
    Ok(match inputs.pop_if(|_| args.site.is_some()) {
        Some((_, only)) => only,
        None => site::merged(inputs),
    })
}

/// A run over one set or several.
struct Validation<'a> {
    args: &'a ValidateArgs,
    output: Outputs<'a>,
    total: Total,
    fixable: FixableFindings,
    start: Instant,
}

impl<'a> Validation<'a> {
    fn begin(args: &'a ValidateArgs, screen: Screen) -> Result<Self, Failure> {
        for (option, file) in args.outputs() {
            overwrite::check(option, file, &args.paths, &args.layers)?;
        }
        let has_reports = args.summary.is_some() || args.report.iter().any(|report| report.format.is_some());
        let total = Total::new(has_reports || screen.format.is_for_programs());
        Ok(Self {
            args,
            start: Instant::now(),
            output: Outputs::open(&args.report, screen)?,
            total,
            fixable: FixableFindings::default(),
        })
    }

    fn take(&mut self, (rendered, input): (Rendered, Input)) -> Result<(), Failure> {
        self.total.is_something |= !input.is_nothing();
        if (self.args.each || self.total.is_something) && !self.args.diff {
            self.output.show(&rendered)?;
        }
        self.total.absorb(input);
        Ok(())
    }

    fn finish(self) -> Result<Exit, Failure> {
        let Self { args, output, mut total, fixable, start } = self;
        output.write_texts()?;
        if !total.is_something {
            // Findings that were shown already are not repeated.
            return Err(nothing(&args.paths, if args.each { &[] } else { &total.findings }));
        }
        let elapsed_ms = millis(start.elapsed());
        let left_out = total.close();
        let Total { sources, findings, allowed, counts, .. } = &total;
        let checkout = checkout::find();
        let run = Run { sources, findings, allowed, counts, checkout: checkout.as_ref(), elapsed_ms };
        output.finish(&run, &fixable.reported)?;
        if let Some(file) = &args.summary {
            append(file, &markdown(&run))?;
        }
        if let Some(line) = fixable.line().filter(|_| !args.diff && args.fix != Some(FixChoice::All)) {
            output.screen.say(&line);
        }
        output.screen.say(&summary_line(&run, &left_out));
        Ok(if fails(&run, args.fail_on()) { Exit::Failed } else { Exit::Done })
    }
}

fn fails(run: &Run<'_>, fail_on: FailOn) -> bool {
    let worst = run.findings.iter().map(|finding| finding.severity).max();
    match fail_on {
        FailOn::Error => worst >= Some(Severity::Error),
        FailOn::Warning | FailOn::Advisory => worst >= Some(Severity::Warning),
        FailOn::Note => worst.is_some(),
        FailOn::Never => false,
    }
}

fn summary_line(run: &Run<'_>, left_out: &LeftOut) -> String {
    let counted = |severity| count(run.findings, severity);
    // The finding on those that were left out is not one of them.
    let errors = counted(Severity::Error) + left_out.errors - usize::from(left_out.errors > 0);
    let is_warning = left_out.errors == 0 && left_out.warnings > 0;
    let warnings = counted(Severity::Warning) + left_out.warnings - usize::from(is_warning);
    let mut parts = vec![format!("{} valid", run.counts.valid)];
    if errors > 0 {
        parts.push(plural(errors, "error"));
    }
    if warnings > 0 {
        parts.push(plural(warnings, "warning"));
    }
    if !run.allowed.is_empty() {
        parts.push(format!("{} allowed", run.allowed.len()));
    }
    let (objects, files) = (plural(run.counts.objects, "object"), plural(run.sources.len(), "file"));
    format!("{objects} in {files}: {}, in {} ms", parts.join(", "), run.elapsed_ms)
}

#[cfg(test)]
mod tests {
    use clap::FromArgMatches;

    use super::*;
    use seedbed_manifest::{Counts, Source};
    use seedbed_model::Finding;

    fn check(findings: &[Finding], files: usize, objects: usize, valid: usize) -> (String, bool, bool) {
        let sources = vec![Source::new("a.yaml", ""); files];
        let counts = Counts { files, objects, valid, ..Counts::default() };
        let run = Run { sources: &sources, findings, allowed: &[], counts: &counts, checkout: None, elapsed_ms: 4 };
        (summary_line(&run, &LeftOut::default()), fails(&run, FailOn::Error), fails(&run, FailOn::Warning))
    }

    #[test]
    fn the_last_line_names_only_what_there_is() {
        assert_eq!(check(&[], 1, 1, 1), ("1 object in 1 file: 1 valid, in 4 ms".to_owned(), false, false));
        let findings = [
            Finding::error(seedbed_model::Code::InvalidObject, "bad"),
            Finding::warning(seedbed_model::Code::UnreadableFile, "odd"),
        ];
        let line = "14 objects in 2 files: 13 valid, 1 error, 1 warning, in 4 ms".to_owned();
        assert_eq!(check(&findings, 2, 14, 13), (line, true, true));
    }

    #[test]
    fn warnings_fail_only_when_asked_to() {
        let (_, by_default, when_strict) =
            check(&[Finding::warning(seedbed_model::Code::UnreadableFile, "odd")], 1, 1, 1);
        assert!(!by_default && when_strict);
    }

    #[test]
    fn every_fail_on_fails_from_its_severity_on() {
        let found: [(&str, Vec<Finding>); 4] = [
            ("nothing", Vec::new()),
            (
                "a note",
                vec![Finding {
                    severity: Severity::Note,
                    ..Finding::error(seedbed_model::Code::UnusualEncoding, "odd")
                }],
            ),
            ("a warning", vec![Finding::warning(seedbed_model::Code::UnreadableFile, "odd")]),
            (
                "an error",
                vec![
                    Finding::warning(seedbed_model::Code::UnreadableFile, "odd"),
                    Finding::error(seedbed_model::Code::InvalidObject, "bad"),
                ],
            ),
        ];
        let table = [
            ("", [false, false, false, true]),
            ("--strict", [false, false, true, true]),
            ("--fail-on=error", [false, false, false, true]),
            ("--fail-on=warning", [false, false, true, true]),
            ("--fail-on=note", [false, true, true, true]),
            ("--fail-on=never", [false, false, false, false]),
        ];
        for (option, wanted) in table {
            let words = ["validate", option, "a.yaml"].into_iter().filter(|word| !word.is_empty());
            let command = ValidateArgs::augment_args(clap::Command::new("validate"));
            let matches = command.try_get_matches_from(words).expect(option);
            let args = ValidateArgs::from_arg_matches(&matches).expect(option);
            for ((name, findings), wanted) in found.iter().zip(wanted) {
                let (counts, sources) = (Counts::default(), Vec::new());
                let run =
                    Run { sources: &sources, findings, allowed: &[], counts: &counts, checkout: None, elapsed_ms: 0 };
                assert_eq!(fails(&run, args.fail_on()), wanted, "{option} with {name}");
            }
        }
        let both = ["validate", "--strict", "--fail-on=never", "a.yaml"];
        assert!(ValidateArgs::augment_args(clap::Command::new("validate")).try_get_matches_from(both).is_err());
    }

    #[test]
    fn a_report_is_a_format_and_perhaps_a_file() {
        let sarif = ReportOption { format: Some(ReportFormat::Sarif), file: Some("out.sarif".into()) };
        assert_eq!("sarif=out.sarif".parse(), Ok(sarif));
        assert_eq!("github=-".parse(), Ok(ReportOption { format: Some(ReportFormat::Github), file: None }));
        assert!("sarfi".parse::<ReportOption>().is_err());
    }
}
