//! `seedbed apply PATH…`: shows the plan, commits it as one entry, and waits until all members have applied it.

use std::io::{IsTerminal, Write};
use std::time::Duration;

use clap::Args;

use super::confirm;
use super::source::rollback::suspend_controllers;
use crate::apply::Done;
use crate::apply::from_backups::{SiteRestore, SiteRestoreArgs};
use crate::apply::read_files::read_files;
use crate::apply::remote_plan::{self, RemotePlan};
use crate::apply::{self, ApplySelection, How, Invocation, RollbackArgs, UnreadableSecrets, saved};
use crate::duration;
use crate::session::{Session, failure};
use crate::site::of_paths::NamedPaths;
use crate::site::{self, LocalSites, server};
use seedbed_kinds::data::DataId;
use seedbed_kinds::records::history::checked_reason;
use seedbed_model::{Code, Revision};
use seedbed_plan::{Action, Plan, PlannedChange, Summary, some_of};
use seedbed_target::{Capability, OpenTrials};
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::input::Input;
use seedbed_terminal::layers::LayerArgs;
use seedbed_terminal::screen::Screen;

/// The arguments of `seedbed apply`.
#[derive(Args, Debug, Default)]
pub struct ApplyArgs {
    /// Files, directories, or `-` for standard input; together they are one desired state. Or one file of seedbed plan --out
    #[arg(required_unless_present_any = ["revision", "plan", "site"], value_name = "PATH")]
    pub paths: Vec<String>,
    /// Apply this site of .seedbed.yaml to its server; PATH is then the directory of that file, and may be left out
    #[arg(long, value_name = "NAME", conflicts_with_all = site::DECLARED_OPTIONS, conflicts_with_all = site::DECLARED_RULES,
        conflicts_with_all = ["revision", "plan"])]
    pub site: Option<String>,
    /// Instead of files: roll back to the state after the apply with this revision (see seedbed history)
    #[arg(long, value_name = "REVISION", conflicts_with_all = ["paths", "merge", "target", "exclude"])]
    revision: Option<u64>,
    /// Instead of files: apply the saved plan of this name, which can be used once
    #[arg(long, value_name = "NAME", conflicts_with_all = ["paths", "merge", "target", "exclude", "revision"])]
    plan: Option<String>,
    #[command(flatten)]
    how: How,
    #[command(flatten)]
    part: ApplySelection,
    #[command(flatten)]
    layers: LayerArgs,
    /// Roll back after this time unless you confirm: at this terminal, or with seedbed confirm
    #[arg(long, value_parser = confirm::limit, value_name = "TIME", conflicts_with = "rollback")]
    confirm: Option<Duration>,
    #[command(flatten)]
    rollback: RollbackArgs,
    /// Restore the instances and volumes that have no files yet from their latest backups
    #[arg(long, conflicts_with_all = ["revision", "plan", "confirm", "rollback"])]
    from_backups: bool,
    #[command(flatten)]
    restore: SiteRestoreArgs,
    #[command(flatten)]
    commit: CommitArgs,
}

/// The options that `apply` and `rollback` share.
#[derive(Args, Clone, Debug, Default)]
pub(super) struct CommitArgs {
    /// The reason, in one line, for seedbed history
    #[arg(long, value_parser = reason, value_name = "TEXT")]
    reason: Option<String>,
    /// How long to wait for the members; the cluster continues after that
    #[arg(long, value_parser = duration::parse, default_value = "60s", value_name = "TIME")]
    timeout: Duration,
    /// Do not ask, even at a terminal; also lets a rollback bring objects back whose data is not kept
    #[arg(short, long)]
    yes: bool,
}

/// The plan to apply.
enum Subject {
    /// A saved plan.
    Saved(saved::File),
    /// A new plan.
    New(Box<Invocation>),
}

/// Runs it.
///
/// # Errors
/// Findings in the manifest, a stale plan, or an error of the daemon.
pub async fn run(args: &ApplyArgs, session: &Session) -> Result<Exit, Failure> {
    let screen = session.screen;
    let alternative = "apply manifests, or a file of `seedbed plan --out`";
    if args.confirm.is_some() {
        session.require(Capability::ConfirmsApplies, "--confirm", alternative)?;
    }
    if args.plan.is_some() {
        session.require(Capability::SavesPlans, "--plan", alternative)?;
    }
    if args.from_backups {
        let alternative = "apply the manifests, and import the exports of that server";
        session.require(Capability::RestoresBackups, "--from-backups", alternative)?;
    }
    let unsigned = remote_plan::find(&args.paths);
    let subject = match saved::find(&args.paths, args.plan.as_deref(), session).await? {
        Some(_) if args.rollback.time().is_some() => {
            return Err(Failure::usage("--rollback does not work with a saved plan").hint("apply the manifests"));
        }
        Some(_) if args.from_backups => {
            return Err(Failure::usage("--from-backups does not work with a saved plan").hint("apply the manifests"));
        }
        Some(file) => Subject::Saved(file),
        None => Subject::New(Box::new(args.invocation(unsigned.as_ref(), session).await?)),
    };
    if let Subject::New(invocation) = &subject
        && let Some(source) = &invocation.sync_policy.source
    {
        server::check_no_controller(source, session).await?;
    }
    resume(args.revision.is_some(), session).await?;
    let (mut plan, title) = match &subject {
        Subject::Saved(file) => (file.check(session).await?, file.title()),
        Subject::New(invocation) => (apply::plan(invocation, session).await?, invocation.title.as_str()),
    };
    unsigned.iter().try_for_each(|saved| saved.check(&plan))?;
    // These warn that the objects must be handed over to the source, which this apply does.
    plan.notes.retain(|note| note.code != Code::NotAdopted);
    apply::show(&plan, title, screen)?;
    apply::unmigrated::warnings(&plan).iter().for_each(|line| screen.say(line));
    let site = match &subject {
        Subject::New(invocation) if args.from_backups => Some(SiteRestore::of(invocation, &plan, &args.restore)),
        Subject::New(_) | Subject::Saved(_) => None,
    };
    if let Some(site) = &site {
        site.show(session).await?;
    }
    if args.revision.is_some() && !args.commit.yes {
        check_data_returns(&plan, session)?;
    }
    if !plan.is_empty() && !args.commit.yes && !is_wanted() {
        screen.say("Nothing was changed.");
        return Ok(Exit::Refused);
    }
    if let Some(site) = &site {
        site.request(session).await?;
    }
    if matches!(&subject, Subject::New(invocation) if invocation.back_to.is_some()) {
        suspend_controllers(&plan, session).await?;
    }
    let mut done = match &subject {
        Subject::Saved(file) => file.apply(plan, args.confirm, args.reason(), args.limit(), session).await?,
        Subject::New(invocation) => apply::commit(plan, invocation, args.limit(), session).await?,
    };
    // A saved plan allows nothing but what it shows.
    if let (Subject::New(invocation), None) = (&subject, &unsigned) {
        done = with_rest(done, invocation, args, session).await?;
    }
    let exit = apply::report(&done, session)?;
    match done.confirm_until {
        Some(until) => confirm::ask(until, !args.commit.yes, exit, session).await,
        None => Ok(exit),
    }
}

/// Ends what other clients have left open. A rollback undoes an open trial by itself.
async fn resume(is_rollback: bool, session: &Session) -> Result<(), Failure> {
    let trials = if is_rollback { OpenTrials::Leave } else { OpenTrials::End };
    if let Some(undone) = session.target().resume(trials).await.map_err(failure)? {
        session.screen.say(&format!("warning: an earlier apply was rolled back: {}", undone.rollback.cause));
    }
    Ok(())
}

/// Says that a rollback brings objects back without their data, and refuses that if nobody can be asked.
fn check_data_returns(rollback: &Plan, session: &Session) -> Result<(), Failure> {
    let begins_empty = |change: &&PlannedChange| {
        let gets_new_files = change.action == Action::Create && DataId::applies_to(&change.key) || change.is_rebuild();
        gets_new_files && change.kept_data().is_none()
    };
    let keys = some_of(rollback.changes.iter().filter(begins_empty).map(|change| change.key.to_string()));
    if keys.is_empty() {
        return Ok(());
    }
    let text = format!("the rollback finds no kept data for {keys}, which would return without the earlier files");
    if is_at_terminal() {
        Screen { is_quiet: false, ..session.screen }.say(&format!("warning: {text}"));
        return Ok(());
    }
    Err(Failure::new(Exit::Refused, text)
        .untouched("Nothing was changed.")
        .hint("to roll back all the same, add --yes"))
}

/// Applies what an apply has left out for a silent member, if that answers in time. The result has the changes of both.
async fn with_rest(first: Done, invocation: &Invocation, args: &ApplyArgs, session: &Session) -> Result<Done, Failure> {
    let Some(rest) = apply::rest_after(&first.plan, invocation, session).await? else { return Ok(first) };
    apply::show(&rest, &invocation.title, session.screen)?;
    if !rest.is_empty() && !args.commit.yes && !is_wanted() {
        return Ok(first);
    }
    let mut done = apply::commit(rest, invocation, args.limit(), session).await?;
    done.plan.changes.splice(0..0, first.plan.changes);
    done.plan.summary = Summary::of_changes(&done.plan.changes);
    done.revision = done.revision.or(first.revision);
    Ok(done)
}

impl ApplyArgs {
    /// Replaces paths within a site by that site.
    ///
    /// # Errors
    /// When they are part of several sites, or the options contradict the site.
    pub async fn resolve_site(&mut self, screen: Screen) -> Result<(), Failure> {
        let has_own_options = !self.layers.is_empty() || self.how.has_rules_of_site();
        let named = NamedPaths { paths: &mut self.paths, site: &mut self.site, has_own_options };
        named.resolve_for_server(self.how.source.as_deref(), screen).await
    }

    /// The arguments of `apply --revision`.
    pub(super) fn back_to(revision: u64, commit: CommitArgs) -> Self {
        Self { revision: Some(revision), commit, ..Self::default() }
    }

    async fn invocation(&self, saved: Option<&RemotePlan>, session: &Session) -> Result<Invocation, Failure> {
        let invocation = match (saved, self.revision) {
            (Some(saved), _) => saved.invocation(session).await?,
            (None, Some(revision)) => Invocation::back_to(Revision(revision)),
            (None, None) => match &self.site {
                Some(name) => self.of_site(name, session).await?,
                None => self.of_paths(session).await?,
            },
        };
        Ok(Invocation {
            confirm: self.confirm,
            rollback: self.rollback.time(),
            reason: self.reason().to_owned(),
            shows_secrets: self.how.show_secrets,
            member_timeout: self.commit.timeout,
            ..invocation
        })
    }

    async fn of_paths(&self, session: &Session) -> Result<Invocation, Failure> {
        site::check_paths_finished(&self.paths, &self.layers)?;
        let input = apply::as_source::gather(&self.paths, &self.layers, &self.how, session).await?;
        let input = input.checked(&self.paths, session.screen)?;
        self.of_input(input, &self.paths, &self.how, session).await
    }

    async fn of_site(&self, name: &str, session: &Session) -> Result<Invocation, Failure> {
        let sites = LocalSites::open(&self.paths, session.screen).await?;
        let site = sites.site(name, session.screen)?;
        sites.check_finished()?;
        server::check_product(site, session)?;
        let input = sites.input(site, &|input| session.adapt(input)).await;
        let input = input.checked(&site::arguments(site, &self.paths), session.screen)?;
        let invocation = self.of_input(input, &[site::title(site)], &site::how(site, &self.how), session).await?;
        server::provide_owner(name, &sites.dir, session).await?;
        Ok(Invocation { site_root: Some(sites.root()), ..invocation })
    }

    async fn of_input(
        &self,
        input: Input,
        title: &[String],
        how: &How,
        session: &Session,
    ) -> Result<Invocation, Failure> {
        if how.prune {
            input.check_prunable()?;
        }
        let not_in_force = apply::not_in_force::findings(&input.loaded, session).await;
        let files = read_files(&input);
        let plain = Invocation::new(input.loaded.desired, input.sources, title, how).with_files(files);
        Invocation { not_in_force, variables: input.reading.variables, ..plain }
            .of(&self.part)
            .resolved(UnreadableSecrets::Refused, session)
            .await
    }

    fn reason(&self) -> &str {
        self.commit.reason.as_deref().unwrap_or_default()
    }

    /// How long to wait for the members: the result must be known before the deadline of the confirmation.
    fn limit(&self) -> Duration {
        self.confirm.map_or(self.commit.timeout, |confirm| confirm.min(self.commit.timeout))
    }
}

fn reason(text: &str) -> Result<String, String> {
    checked_reason(text).map(str::to_owned)
}

fn is_at_terminal() -> bool {
    std::io::stdin().is_terminal() && std::io::stderr().is_terminal()
}

// Only a person at a terminal is asked. A script has decided before.
pub(crate) fn is_wanted() -> bool {
    if !is_at_terminal() {
        return true;
    }
    let _ = std::io::stderr().write_all(b"Apply this? (yes/no): ");
    let mut answer = String::new();
    std::io::stdin().read_line(&mut answer).is_ok() && matches!(answer.trim(), "yes" | "y")
}
