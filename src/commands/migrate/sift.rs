//! Takes out of a draft what this cluster refuses. Validation decides that, with the table of capabilities, and then the
//! cluster's planner: there is no list here.
//!
//! An object stays behind as a whole, because it may be less safe without the setting that is refused.

use super::draft::MigrationDraft;
use super::origin::SourceServer;
use crate::apply::{self, How, Invocation};
use crate::session::{Session, failure};
use seedbed_kinds::project::Project;
use seedbed_kinds::{self as kinds, Resource as _};
use seedbed_manifest::{Dialect, EmitOptions, Options, Source, emit, load};
use seedbed_model::{Desired, Finding, Key, steps_of};
use seedbed_target::TargetError;
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;

/// Reduces a draft until the cluster has a plan for it, and notes the settings that have no effect here.
pub async fn sift(draft: &mut MigrationDraft, origin: &SourceServer, session: &Session) -> Result<(), Failure> {
    loop {
        refuse_dependents(draft, origin);
        let checked = draft.desired.clone();
        let findings = findings(&checked, origin, session).await?;
        let (errors, others): (Vec<_>, Vec<_>) = findings.into_iter().partition(Finding::is_error);
        if errors.is_empty() {
            let note = |it: &Finding| Some(format!("{}: {}", subject(it, &checked)?.0, it.message));
            draft.remarks.notes.extend(others.iter().filter(|it| Dialect::is_about_seedbed(it.code)).filter_map(note));
            return Ok(());
        }
        errors.iter().for_each(|error| take_out(draft, error, &checked));
        if draft.desired == checked {
            let failed = Failure::new(Exit::Failed, "this cluster refuses the configuration of the source");
            let failed = errors.iter().fold(failed, |failed, error| failed.detail(error.message.clone()));
            return Err(failed.untouched("Nothing was changed."));
        }
    }
}

/// What validation finds in a draft, and if that is no error, what bars its plan.
async fn findings(desired: &Desired, origin: &SourceServer, session: &Session) -> Result<Vec<Finding>, Failure> {
    let sources = [Source::new("draft", emit(desired, &EmitOptions::default()))];
    let mut loaded = load(&sources, &Options { dialect: Dialect::Seedbed, ..Options::default() });
    if loaded.is_usable() {
        let desired = origin.with_secrets(apply::resolved(loaded.desired, session).await?);
        loaded.findings.extend(findings_of_plan(desired, session).await?);
    }
    Ok(loaded.findings)
}

/// What bars the plan of this cluster.
pub async fn findings_of_plan(desired: Desired, session: &Session) -> Result<Vec<Finding>, Failure> {
    let invocation = Invocation::new(desired, Vec::new(), &[], &How { merge: true, ..How::default() });
    match session.target().plan(invocation.request(), invocation.secrets()).await {
        Ok(plan) => Ok(plan.barred),
        Err(TargetError { findings, .. }) if findings.iter().any(Finding::is_error) => Ok(findings),
        Err(error) => Err(failure(error)),
    }
}

/// The object of a finding in the emitted text of `desired`, and for the server's configuration the key.
fn subject(finding: &Finding, desired: &Desired) -> Option<(Key, Option<String>)> {
    let steps = steps_of(&finding.place.as_ref()?.pointer);
    let (section, item) = (steps.first()?, steps.get(1)?);
    let is_listed = |key: &&Key| kinds::of(key).is_some_and(|kind| kind.words().section == section);
    let mut listed = desired.objects.keys().filter(is_listed).peekable();
    match listed.next_if(|key| **key == Key::server()) {
        Some(server) => Some((server.clone(), Some(item.clone()))),
        None => Some((listed.nth(item.parse().ok()?)?.clone(), None)),
    }
}

fn take_out(draft: &mut MigrationDraft, error: &Finding, checked: &Desired) {
    match subject(error, checked) {
        Some((key, None)) => draft.refuse(&key, error.message.clone()),
        Some((key, Some(name))) => {
            if let Some(server) = draft.desired.objects.get_mut(&key) {
                kinds::secrets::take(&mut server.spec, &name);
            }
            draft.remarks.notes.push(format!("{key}: `{name}` is not copied: {}", error.message));
        }
        None => {}
    }
}

/// Refuses what needs a refused object. It would otherwise use a namesake that this cluster has.
fn refuse_dependents(draft: &mut MigrationDraft, origin: &SourceServer) {
    loop {
        let is_refused = |needed: &Key| draft.refused.objects.keys().any(|key| key.unlocated() == *needed);
        let lack = |(key, declared): (&Key, &seedbed_model::Declared)| {
            let project = if key.project.is_default() { None } else { Some(Project::key(key.project.as_str())) };
            let needs = kinds::references(key, &declared.spec).into_iter().map(|it| origin.effective(&it.unlocated()));
            Some((key.clone(), needs.chain(project).find(is_refused)?))
        };
        let lacking: Vec<(Key, Key)> = draft.desired.objects.iter().filter_map(lack).collect();
        if lacking.is_empty() {
            return;
        }
        for (key, needed) in lacking {
            draft.refuse(&key, format!("it needs {needed}, which cannot be migrated"));
        }
    }
}
