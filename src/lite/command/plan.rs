//! `seedbed plan PATH…`: shows what an apply would change.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;

use crate::apply::{self, markdown, remote_plan, saved};
use crate::base::BaseArgs;
use crate::output::append;
use crate::session::Session;
use crate::{duration, overwrite};
use seedbed_model::{Finding, Severity};
use seedbed_plan::{Action, Plan};
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::input::Input;
use seedbed_terminal::layers::LayerArgs;
use seedbed_terminal::screen::{Format, Table};

/// The arguments of `seedbed plan`.
#[derive(Args, Debug)]
pub struct PlanArgs {
    /// Files, directories, or `-` for standard input; together they are one desired state
    #[arg(required = true, value_name = "PATH")]
    paths: Vec<String>,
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
    let inputs: Vec<String> = args.paths.iter().chain(&args.base.base).cloned().collect();
    let outputs = [("--out", &args.keep.out), ("--summary", &args.summary)];
    for (option, file) in outputs {
        file.iter().try_for_each(|file| overwrite::check(option, file, &inputs, &args.layers))?;
        file.iter().try_for_each(|file| args.base.check_output(option, file, (&args.paths, &args.layers)))?;
    }
    // A file that cannot be written is reported before a plan is saved.
    args.summary.iter().try_for_each(|file| append(file, ""))?;
    let mut summary = None;
    let input = match args.base.base {
        Some(_) => args.base.gather(&args.paths, &args.layers, session),
        None => apply::as_source::gather(&args.paths, &args.layers, &args.how, session).await,
    };
    for (option, file) in outputs {
        file.iter().zip(&input).try_for_each(|(file, input)| overwrite::check_loaded(option, file, input))?;
    }
    if let Some(file) =
        args.summary.as_ref().filter(|it| input.is_err() && overwrite::may_be_named(it, &inputs, &args.layers))
    {
        session
            .screen
            .say(&format!("warning: no summary is written, because the manifests may name {}", file.display()));
        return input.map(|_| Exit::Failed);
    }
    let shown = async { show(args, input?, session, &mut summary).await }.await;
    let summary = summary.or_else(|| shown.as_ref().err().map(|failure| markdown::failure(&failure.message, &[])));
    let written = args.summary.as_ref().zip(summary).map(|(file, text)| append(file, &text)).transpose();
    shown.and_then(|exit| written.map(|_| exit))
}

/// Sets `summary` as soon as there are errors in the manifest or a plan, if the arguments ask for one.
async fn show(args: &PlanArgs, input: Input, session: &Session, summary: &mut Option<String>) -> Result<Exit, Failure> {
    let errors: Vec<Finding> =
        input.loaded.findings.iter().filter(|it| it.severity == Severity::Error).cloned().collect();
    let input = input.checked(&args.paths, session.screen).inspect_err(|failure| {
        *summary = args.summary.is_some().then(|| markdown::failure(&failure.message, &errors));
    })?;
    if args.how.prune {
        input.check_prunable()?;
    }
    if args.keep.save.is_some() {
        session.needs_seedbed("--save", "save the plan in a file: --out FILE")?;
    }
    let for_lxd = session.lxd().zip(args.keep.out.as_deref()).map(|to| (to, input.loaded.desired.clone()));
    for_lxd.iter().try_for_each(|(_, unresolved)| remote_plan::refuse_secrets(unresolved))?;
    let not_in_force = match args.base.base {
        Some(_) => Vec::new(),
        None => apply::not_in_force::findings(&input.loaded, session).await,
    };
    let invocation = apply::Invocation::new(input.loaded.desired, input.sources, &args.paths, &args.how);
    let rollback = args.rollback.time();
    let mut invocation = apply::Invocation { rollback, not_in_force, ..invocation }.of(&args.part);
    if let Some(plan) = args.base.plan(&mut invocation, (&args.paths, &args.layers), session).await? {
        print((&plan, &invocation), args, session, summary)?;
        return Ok(if plan.is_empty() && !plan.has_undecided_changes() { Exit::Done } else { Exit::Changes });
    }
    let invocation = invocation.resolved(session).await?;
    let (plan, file) = match (&args.keep.out, &args.keep.save) {
        (out, None) if out.is_none() || for_lxd.is_some() => (apply::whole(&invocation, session).await?, None),
        (_, name) => saved::save(&invocation, name.as_deref(), args.keep.expires, session).await?,
    };
    print((&plan, &invocation), args, session, summary)?;
    match (file, for_lxd.filter(|_| !plan.is_empty())) {
        (Some(file), _) => saved::keep(&file, args.keep.out.as_deref(), session)?,
        (None, Some(((lxd, path), unresolved))) => {
            remote_plan::keep((&plan, &invocation, unresolved), (path, args.keep.expires), lxd, session)?;
        }
        _ if args.keep.out.is_some() || args.keep.save.is_some() => {
            session.screen.say("Nothing to do: no plan was saved.")
        }
        _ => {}
    }
    // Adopting an object changes only its owner.
    let changes = plan.changes.iter().any(|change| change.action != Action::Adopt);
    Ok(if changes { Exit::Changes } else { Exit::Done })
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
            session.screen.write(&rows(plan).csv())?;
            // The rows alone would read as all that changes.
            if plan.has_uncompared_secrets() || plan.has_undecided_changes() || !invocation.not_in_force.is_empty() {
                plan.notes.iter().for_each(|note| session.screen.say(&note.message));
            }
        }
        Format::Table | Format::Compact => {
            session.screen.write(&apply::text(plan, &invocation.title, session.screen))?
        }
    }
    *summary = args.summary.is_some().then(|| markdown::summary(plan, &invocation.title));
    apply::barred(plan, invocation).map_or(Ok(()), Err)
}

// One row for each changed value, and one for a change without values.
fn rows(plan: &Plan) -> Table {
    let mut table = Table::new(["ACTION", "OBJECT", "MEMBER", "FIELD", "BEFORE", "AFTER"]);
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
            table.push([action.clone(), key.clone(), member, field.path.clone(), before, after]);
            has_fields = true;
        }
        if !has_fields {
            table.push([action, key, String::new(), String::new(), String::new(), String::new()]);
        }
    }
    table
}
