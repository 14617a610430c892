//! `seedbed plan PATH…`: shows what an apply would change.

mod shared_changes;
mod sites;

use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::Args;

use crate::apply::read_files::read_files;
use crate::apply::{self, UnreadableSecrets, markdown, remote_plan, saved};
use crate::base::BaseArgs;
use crate::output::append;
use crate::session::Session;
use crate::site::of_paths::NamedPaths;
use crate::{duration, overwrite, site};
use seedbed_gitops::site::SiteRoot;
use seedbed_model::{Finding, ReadFiles, Severity};
use seedbed_plan::{Action, Plan};
use seedbed_target::Capability;
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::input::Input;
use seedbed_terminal::layers::LayerArgs;
use seedbed_terminal::screen::{Format, Screen, Table};

/// The arguments of `seedbed plan`.
#[derive(Args, Debug)]
pub struct PlanArgs {
    /// Files, directories, or `-` for standard input; together they are one desired state. Without any, all sites
    #[arg(value_name = "PATH")]
    paths: Vec<String>,
    /// Plan this site of .seedbed.yaml for its server; PATH is then the directory of that file, and may be left out
    #[arg(long, value_name = "NAME", conflicts_with_all = site::DECLARED_OPTIONS, conflicts_with_all = site::DECLARED_RULES,
        conflicts_with = "dialect")]
    site: Option<String>,
    #[command(flatten)]
    how: apply::How,
    #[command(flatten)]
    part: apply::ApplySelection,
    #[command(flatten)]
    rollback: apply::RollbackArgs,
    #[command(flatten)]
    keep: Keep,
    /// Append the plan in Markdown to FILE, for a comment on a pull request; it is cut at 60,000 bytes
    #[arg(long, value_name = "FILE", conflicts_with = "show_secrets", value_parser = summary_file)]
    summary: Option<PathBuf>,
    #[command(flatten)]
    layers: LayerArgs,
    #[command(flatten)]
    base: BaseArgs,
    /// Whether the PATH is the directory of the sites.
    #[arg(skip)]
    names_sites: bool,
}

/// How to save a plan for a later apply.
#[derive(Args, Debug)]
struct Keep {
    /// Write the plan to a file: seedbed apply FILE applies exactly this plan, once
    #[arg(long, value_name = "FILE", conflicts_with_all = ["show_secrets", "rollback"])]
    out: Option<PathBuf>,
    /// Save the plan in the cluster under a name: seedbed apply --plan NAME applies exactly this plan, once
    #[arg(long, value_name = "NAME", conflicts_with_all = ["show_secrets", "rollback"])]
    save: Option<String>,
    /// How long a saved plan is valid
    #[arg(long, value_name = "TIME", value_parser = duration::parse, default_value = "1h")]
    expires: Duration,
}

impl Keep {
    fn is_requested(&self) -> bool {
        self.out.is_some() || self.save.is_some()
    }
}

impl PlanArgs {
    /// Replaces paths within a site by that site.
    ///
    /// # Errors
    /// When they are part of several sites, or the options contradict the site.
    pub async fn resolve_site(&mut self, screen: Screen) -> Result<(), Failure> {
        let is_other_base = self.base.base.as_ref().is_some_and(|base| Path::new(base).exists());
        let has_own_options = self.has_declared_options() || self.base.has_dialect() || is_other_base;
        let named = NamedPaths { paths: &mut self.paths, site: &mut self.site, has_own_options };
        match self.base.base {
            Some(_) => self.names_sites = named.resolve_offline(screen).await,
            None => named.resolve_for_server(self.how.source.as_deref(), screen).await?,
        }
        Ok(())
    }

    /// The site whose server the plan is for, and the paths.
    pub fn site_on_its_server(&self) -> Option<(&str, &[String])> {
        if self.base.base.is_some() { None } else { Some((self.site.as_deref()?, &self.paths)) }
    }

    fn has_declared_options(&self) -> bool {
        !self.layers.is_empty() || self.how.has_rules_of_site()
    }

    /// The files to write, each with its option.
    fn outputs(&self) -> impl Iterator<Item = (&str, &PathBuf)> {
        let outputs = [("--out", &self.keep.out), ("--summary", &self.summary)];
        outputs.into_iter().filter_map(|(option, file)| Some((option, file.as_ref()?)))
    }

    fn check_outputs(&self, input: &Input) -> Result<(), Failure> {
        self.outputs().try_for_each(|(option, file)| overwrite::check_loaded(option, file, input))
    }
}

fn summary_file(text: &str) -> Result<PathBuf, &'static str> {
    if text == "-" { Err("standard output has the plan itself: name a file") } else { Ok(text.into()) }
}

/// Shows the plan. There is an exit code for changes.
///
/// # Errors
/// Findings in the manifest, or an error of the daemon.
pub async fn run(args: &PlanArgs, session: &Session) -> Result<Exit, Failure> {
    if args.summary.as_ref().zip(args.keep.out.as_ref()).is_some_and(|(summary, out)| overwrite::is_same(summary, out))
    {
        return Err(Failure::usage("--out and --summary name the same file").hint("give each its own file"));
    }
    if args.site.is_some() || args.paths.is_empty() || args.names_sites {
        return sites::run(args, session).await;
    }
    let inputs: Vec<String> = args.paths.iter().chain(&args.base.base).cloned().collect();
    for (option, file) in args.outputs() {
        overwrite::check(option, file, &inputs, &args.layers)?;
        args.base.check_output(option, file, (&args.paths, &args.layers))?;
    }
    if args.keep.is_requested() {
        site::check_paths_finished(&args.paths, &args.layers)?;
    }
    // A file that cannot be written is reported before a plan is saved.
    args.summary.iter().try_for_each(|file| append(file, ""))?;
    let mut summary = None;
    let input = match args.base.base {
        Some(_) => args.base.gather(&args.paths, &args.layers, session),
        None => apply::as_source::gather(&args.paths, &args.layers, &args.how, session).await,
    };
    input.iter().try_for_each(|input| args.check_outputs(input))?;
    if let Some(file) =
        args.summary.as_ref().filter(|it| input.is_err() && overwrite::may_be_named(it, &inputs, &args.layers))
    {
        session
            .screen
            .say(&format!("warning: no summary is written, because the manifests may name {}", file.display()));
        return input.map(|_| Exit::Failed);
    }
    let subject = PlanSubject {
        title: args.paths.clone(),
        arguments: args.paths.clone(),
        how: args.how.clone(),
        site_root: None,
    };
    let shown = async { show(args, &subject, input?, session, &mut summary).await }.await;
    with_summary(args, shown, summary)
}

/// Appends the summary, or else that of the failure, to the file of `--summary`.
fn with_summary(args: &PlanArgs, shown: Result<Exit, Failure>, summary: Option<String>) -> Result<Exit, Failure> {
    let summary = summary.or_else(|| shown.as_ref().err().map(|failure| markdown::failure(&failure.message, &[])));
    let written = args.summary.as_ref().zip(summary).map(|(file, text)| append(file, &text)).transpose();
    shown.and_then(|exit| written.map(|_| exit))
}

/// What is planned: the paths of the command line, or a site.
struct PlanSubject {
    title: Vec<String>,
    /// The arguments with which `seedbed validate` checks the same.
    arguments: Vec<String>,
    how: apply::How,
    /// Where the site is declared, if the plan is for its server.
    site_root: Option<SiteRoot>,
}

impl PlanSubject {
    /// Shows the findings. If an error is among them, it sets `summary` and fails.
    fn checked(
        &self,
        args: &PlanArgs,
        input: Input,
        session: &Session,
        summary: &mut Option<String>,
    ) -> Result<Input, Failure> {
        let errors: Vec<Finding> =
            input.loaded.findings.iter().filter(|it| it.severity == Severity::Error).cloned().collect();
        let input = input.checked(&self.arguments, session.screen).inspect_err(|failure| {
            *summary = args.summary.is_some().then(|| markdown::failure(&failure.message, &errors));
        })?;
        if self.how.prune {
            input.check_prunable()?;
        }
        Ok(input)
    }

    fn invocation(&self, args: &PlanArgs, input: Input, not_in_force: Vec<Finding>) -> apply::Invocation {
        let files = if args.base.base.is_some() { ReadFiles::default() } else { read_files(&input) };
        let invocation =
            apply::Invocation::new(input.loaded.desired, input.sources, &self.title, &self.how).with_files(files);
        apply::Invocation {
            rollback: args.rollback.time(),
            not_in_force,
            site_root: self.site_root.clone(),
            variables: input.reading.variables,
            ..invocation
        }
        .of(&args.part)
    }
}

fn exit_against_base(plan: &Plan) -> Exit {
    if plan.is_empty() && !plan.has_undecided_changes() { Exit::Done } else { Exit::Changes }
}

/// Sets `summary` as soon as there are errors in the manifest or a plan, if the arguments ask for one.
async fn show(
    args: &PlanArgs,
    subject: &PlanSubject,
    input: Input,
    session: &Session,
    summary: &mut Option<String>,
) -> Result<Exit, Failure> {
    let input = subject.checked(args, input, session, summary)?;
    if args.keep.save.is_some() {
        session.require(Capability::SavesPlans, "--save", "save the plan in a file: --out FILE")?;
    }
    let binding = session.target().plan_binding();
    let unsigned = binding.zip(args.keep.out.as_deref()).map(|to| (to, input.loaded.desired.clone()));
    unsigned.iter().try_for_each(|(_, unresolved)| remote_plan::refuse_secrets(unresolved))?;
    let not_in_force = match args.base.base {
        Some(_) => Vec::new(),
        None => apply::not_in_force::findings(&input.loaded, session).await,
    };
    let mut invocation = subject.invocation(args, input, not_in_force);
    if let Some(plan) = args.base.plan(&mut invocation, (&args.paths, &args.layers), session).await? {
        print((&plan, &invocation), args, session, summary)?;
        return Ok(exit_against_base(&plan));
    }
    let unreadable = if args.keep.is_requested() { UnreadableSecrets::Refused } else { UnreadableSecrets::Unknown };
    let invocation = invocation.resolved(unreadable, session).await?;
    if args.keep.is_requested() && !invocation.unread.is_empty() {
        // It fails unless their objects are left out.
        apply::whole(&invocation, session).await?;
    }
    let (plan, file) = match (&args.keep.out, &args.keep.save) {
        (out, None) if out.is_none() || unsigned.is_some() => (apply::whole(&invocation, session).await?, None),
        (_, name) => saved::save(&invocation, name.as_deref(), args.keep.expires, session).await?,
    };
    print((&plan, &invocation), args, session, summary)?;
    match (file, unsigned.filter(|_| !plan.is_empty())) {
        (Some(file), _) => saved::keep(&file, args.keep.out.as_deref(), session)?,
        (None, Some(((server, path), unresolved))) => {
            remote_plan::keep((&plan, &invocation, unresolved), (path, args.keep.expires), server, session)?;
        }
        _ if args.keep.is_requested() => session.screen.say("Nothing to do: no plan was saved."),
        _ => {}
    }
    Ok(exit_on_server(&plan, &invocation, session))
}

fn exit_on_server(plan: &Plan, invocation: &apply::Invocation, session: &Session) -> Exit {
    // Adopting an object changes only its owner.
    if plan.changes.iter().any(|change| change.action != Action::Adopt) {
        return Exit::Changes;
    }
    let is_open = apply::not_in_force::waits_for_member(plan, session) || !invocation.unread_in(plan).is_empty();
    if is_open { Exit::NotConverged } else { Exit::Done }
}

/// Prints a plan and sets its summary. Fails if the plan is refused.
fn print(
    (plan, invocation): (&Plan, &apply::Invocation),
    args: &PlanArgs,
    session: &Session,
    summary: &mut Option<String>,
) -> Result<(), Failure> {
    match session.screen.format {
        Format::Json | Format::Yaml => session.screen.write_value(&serde_json::json!(plan))?,
        Format::Csv => {
            let mut table = Table::new(["ACTION", "OBJECT", "MEMBER", "FIELD", "BEFORE", "AFTER"]);
            rows(plan).into_iter().for_each(|row| table.push(row));
            session.screen.write(&table.csv())?;
            // The rows alone would read as all that changes.
            if plan.has_uncompared_secrets() || plan.has_undecided_changes() || !invocation.not_in_force.is_empty() {
                plan.notes.iter().for_each(|note| session.screen.say(&note.message));
            }
        }
        Format::Table | Format::Compact => apply::show(plan, &invocation.title, session.screen)?,
    }
    *summary = args.summary.is_some().then(|| markdown::summary(plan, &invocation.title));
    apply::barred(plan, invocation).map_or(Ok(()), Err)
}

// One row for each changed value, and one for a change without values.
fn rows(plan: &Plan) -> Vec<[String; 6]> {
    let mut table = Vec::new();
    for change in &plan.changes {
        let (action, key) = (format!("{:?}", change.action).to_lowercase(), change.key.to_string());
        let shared = change.fields.iter().map(|field| (String::new(), field));
        let own = change.members.iter().flat_map(|row| row.fields.iter().map(|field| (row.member.to_string(), field)));
        let mut has_fields = false;
        for (member, field) in shared.chain(own) {
            let shown = |value: &Option<String>| {
                if field.is_masked() { "***".to_owned() } else { value.clone().unwrap_or_default() }
            };
            let (before, after) = (shown(&field.before), shown(&field.after));
            table.push([action.clone(), key.clone(), member, field.path.to_string(), before, after]);
            has_fields = true;
        }
        if !has_fields {
            table.push([action, key, String::new(), String::new(), String::new(), String::new()]);
        }
    }
    table
}
