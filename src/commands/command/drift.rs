//! `seedbed drift`: shows what differs from the manifests or on members, who changed it and since when. It changes
//! nothing, unless it is told to adopt a change, to put it back, or to write it into the files.

mod expect;
mod repairs;
mod sites;
mod write;

use clap::Args;

use crate::session::{Session, failure};
use crate::site::of_paths::NamedPaths;
use crate::site::{self, LocalSites, server};
use crate::status_view::{DisplayTime, add_uncompared, say_uncompared};
use expect::Expectations;
use seedbed_api::{DriftItem, DriftReport, DriftRequest, DriftResolution, paths};
use seedbed_model::{Key, ShellWords, suggest};
use seedbed_target::{Capability, ServerDrift, UncomparedSecret};
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::input::{Input, plural};
use seedbed_terminal::layers::LayerArgs;
use seedbed_terminal::screen::{Screen, Table};
use write::{TargetLayer, WriteArgs};

const COLUMNS: [&str; 6] = ["OBJECT", "FIELD", "DECLARED", "FOUND", "SINCE", "BY"];

/// The arguments of `seedbed drift`.
#[derive(Args, Debug)]
pub struct DriftArgs {
    /// Only the objects that these files and directories declare, and whether they still exist
    #[arg(value_name = "PATH", conflicts_with = "source")]
    pub paths: Vec<String>,
    /// Only the objects of this site of .seedbed.yaml, on its server; PATH is then the directory of that file
    #[arg(long, value_name = "NAME", conflicts_with_all = site::DECLARED_OPTIONS, conflicts_with_all = ["source", "adopt", "put_back"])]
    pub site: Option<String>,
    #[command(flatten)]
    layers: LayerArgs,
    /// Only the objects of this source
    #[arg(long, value_name = "NAME", conflicts_with_all = ["adopt", "put_back"])]
    source: Option<String>,
    /// A file of expected drift, one entry a line: KEY FIELD [until=2026-12-31] REASON; `*` is any field
    #[arg(long, value_name = "FILE")]
    expect: Option<std::path::PathBuf>,
    /// Accept the manual changes of this object, until a manifest declares it again; not on LXD or Incus
    #[arg(long = "accept", value_name = "KEY", conflicts_with_all = ["paths", "expect", "put_back"])]
    adopt: Option<Key>,
    /// Apply the last declaration of this object again; not on LXD or Incus
    #[arg(long, value_name = "KEY", conflicts_with_all = ["paths", "expect"])]
    put_back: Option<Key>,
    #[command(flatten)]
    write: WriteArgs,
}

impl DriftArgs {
    /// Replaces paths within a site by that site.
    ///
    /// # Errors
    /// When they are part of several sites, or the options contradict the site.
    pub async fn resolve_site(&mut self, screen: Screen) -> Result<(), Failure> {
        let named =
            NamedPaths { paths: &mut self.paths, site: &mut self.site, has_own_options: !self.layers.is_empty() };
        named.resolve_for_server(None, screen).await
    }
}

/// The manifests of the command.
struct DeclaredSet {
    input: Input,
    /// How to apply them, in the words of a hint.
    how_to_apply: String,
    /// The layer to edit, with `--write`.
    target: Option<TargetLayer>,
}

/// Shows drift. There is an exit code for drift, and one for what could not be compared.
///
/// # Errors
/// Findings in the manifest, a file of expectations that cannot be read, or an error of the daemon.
pub async fn run(args: &DriftArgs, session: &Session) -> Result<Exit, Failure> {
    if let Some(key) = &args.adopt {
        return resolve(paths::DRIFT_ADOPT, key, "is accepted as it is: write that into its manifest too", session)
            .await;
    }
    if let Some(key) = &args.put_back {
        return resolve(paths::DRIFT_REVERT, key, "is restored to its declaration", session).await;
    }
    let expectations = match &args.expect {
        Some(file) => Expectations::read(file)?,
        None => Expectations::default(),
    };
    let names_nothing = args.paths.is_empty() && args.site.is_none() && args.source.is_none() && args.layers.is_empty();
    if names_nothing && !args.write.write && site::fleet::is_meant(session) {
        return sites::run(&expectations, session).await;
    }
    let set = declared(args, session).await?;
    let desired = set.as_ref().map(|set| set.input.loaded.desired.clone());
    let request = DriftRequest { desired, source: args.source.clone() };
    let ServerDrift { mut report, uncompared_secrets } = session.target().drift(&request).await.map_err(failure)?;
    say_uncompared(&uncompared_secrets, session.screen);
    let messages = expectations.mark(&mut report.drift, DisplayTime::here().day());
    if let Some((set, target)) = set.as_ref().and_then(|set| Some((set, set.target.as_ref()?))) {
        messages.iter().for_each(|line| session.screen.say(line));
        return write::run(&args.write, (set, target), &report, session).await;
    }
    show(&report, &uncompared_secrets, session.screen)?;
    if !session.screen.format.is_for_programs() {
        summarize(&report, &uncompared_secrets, set.is_some(), session.screen);
    }
    messages.iter().for_each(|line| session.screen.say(line));
    Ok(exit_of(&report, &uncompared_secrets))
}

fn exit_of(report: &DriftReport, uncompared: &[UncomparedSecret]) -> Exit {
    let lacks_secrets = uncompared.iter().any(|secret| secret.reason.can_be_corrected());
    match (report.unexpected().next(), is_complete(report) && !lacks_secrets) {
        (Some(_), _) => Exit::Changes,
        (None, false) => Exit::NotConverged,
        (None, true) => Exit::Done,
    }
}

/// Whether everything was compared.
fn is_complete(report: &DriftReport) -> bool {
    report.unknown.is_empty() && report.pending.is_empty()
}

/// What the manifests of the command declare, if it names any.
async fn declared(args: &DriftArgs, session: &Session) -> Result<Option<DeclaredSet>, Failure> {
    if let Some(name) = &args.site {
        let sites = LocalSites::open(&args.paths, session.screen).await?;
        let site = sites.site(name, session.screen)?;
        server::check_product(site, session)?;
        let target = args.write.write.then(|| TargetLayer::of_site(&sites, site)).transpose()?;
        let arguments = site::arguments(site, &args.paths);
        let input = sites.input(site, &|input| session.adapt(input)).await.checked(&arguments, session.screen)?;
        let how_to_apply = suggest!("apply {}", ShellWords::each(&arguments)).to_string();
        return Ok(Some(DeclaredSet { input, how_to_apply, target }));
    }
    let target = args.write.write.then(|| TargetLayer::of_paths(&args.paths, &args.layers)).transpose()?;
    if !args.paths.is_empty() {
        let input = session.read_manifests(&args.paths, &args.layers)?;
        // The options of layers may have values that do not belong into a log.
        let options = if args.layers.is_empty() { "" } else { " (with the same overlays and variables)" };
        let how_to_apply = format!("{}{options}", suggest!("apply {}", ShellWords::each(&args.paths)));
        return Ok(Some(DeclaredSet { input, how_to_apply, target }));
    }
    if !args.layers.is_empty() {
        return Err(Failure::usage("overlays and variables need a PATH"));
    }
    Ok(None)
}

async fn resolve(path: &str, key: &Key, outcome: &str, session: &Session) -> Result<Exit, Failure> {
    let alternative = format!("change the manifest or leave it, and apply it: {}", suggest!("apply PATH --only KEY"));
    session.require(Capability::ResolvesDrift, "this option", &alternative)?;
    let request = DriftResolution { key: key.clone(), generation: None };
    session.client.post::<serde_json::Value>(path, &request).await.map_err(failure)?;
    session.screen.say(&format!("{key} {outcome}"));
    Ok(Exit::Done)
}

fn show(report: &DriftReport, uncompared: &[UncomparedSecret], screen: Screen) -> Result<(), Failure> {
    let mut value = serde_json::to_value(report).map_err(|cause| Failure::because("write the report", &cause))?;
    add_uncompared(uncompared, &mut value);
    if report.drift.is_empty() && !screen.format.is_for_programs() && screen.list.is_none() {
        return Ok(());
    }
    let mut table = Table::new(COLUMNS);
    report.drift.iter().for_each(|item| table.push(row(item)));
    screen.write_table(&table, &value)
}

fn row(item: &DriftItem) -> [String; 6] {
    let since = item.since.map(|since| DisplayTime::here().when(since)).unwrap_or_default();
    let by = match (&item.expected, &item.by) {
        (Some(reason), _) => format!("expected: {reason}"),
        (None, Some(by)) => by.chars().take(24).collect(),
        (None, None) => String::new(),
    };
    [item.key.to_string(), item.field.to_string(), item.declared_text(), item.found_text(), since, by]
}

/// Names what could not be compared.
fn say_unsettled(report: &DriftReport, screen: Screen) {
    for item in &report.pending {
        let on = item.member.as_ref().map(|member| format!(" on {member}")).unwrap_or_default();
        screen.say(&format!("{}{on} is not compared: {}", item.key, item.why));
    }
    for unknown in &report.unknown {
        if unknown.is_of_object() {
            screen.say(&unknown.why);
        } else {
            screen
                .say(&format!("{} gives no answer: {}; the state of its host is unknown", unknown.member, unknown.why));
        }
    }
}

fn summarize(report: &DriftReport, uncompared: &[UncomparedSecret], has_manifests: bool, screen: Screen) {
    say_unsettled(report, screen);
    let mut declared = report.drift.iter().filter_map(|item| item.declared.as_deref());
    if !has_manifests && declared.any(|value| value.starts_with("sha256:")) {
        screen.say(&format!(
            "The server has only digests of the declared values. To see them, name the manifests: {}",
            suggest!("drift PATH")
        ));
    }
    let expected = report.drift.len() - report.unexpected().count();
    let objects = report.objects().len();
    let known = if expected > 0 { format!(", {expected} expected") } else { String::new() };
    screen.say(&match objects {
        0 if !is_complete(report) => {
            format!("Drift is unknown at revision {}{known}: not everything could be compared", report.revision)
        }
        0 if uncompared.is_empty() => format!("No drift at revision {}{known}", report.revision),
        0 => {
            let secrets = plural(uncompared.len(), "secret");
            format!("No drift at revision {}{known}, except perhaps in {secrets}", report.revision)
        }
        _ => format!(
            "{} drifted at revision {}{known}. Nothing was changed.",
            plural(objects, "object"),
            report.revision
        ),
    });
}
