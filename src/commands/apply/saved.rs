//! Saved plans, in a file or in the cluster. They are applied exactly as they were shown.

use std::fs;
use std::io::Write;
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;
use std::time::Duration;

use bytes::Bytes;
use hyper::Method;
use serde_json::Value;

use super::commit::Done;
use super::invocation::Invocation;
use super::plan::text;
use super::refusal;
use crate::follow::{Goal, follow};
use crate::session::{Session, failure};
use seedbed_api::{ApplyReply, SavePlanRequest, paths};
use seedbed_client::{BufferedResponse, ClientError};
use seedbed_model::{Key, decode, millis, suggest, text_file};
use seedbed_plan::Plan;
use seedbed_target::{RefusalKind, TargetError, TargetErrorKind};
use seedbed_terminal::failure::Failure;
use seedbed_terminal::screen::Table;

/// A saved plan, from a file or from the cluster.
#[derive(Debug)]
pub struct File {
    /// Its name in the cluster.
    name: String,
    /// The plan with the signature of the cluster.
    value: Value,
}

/// Makes a plan and saves it in the cluster. There is no file when there is nothing to change.
///
/// # Errors
/// An error of the daemon.
pub async fn save(
    invocation: &Invocation,
    name: Option<&str>,
    expires: Duration,
    session: &Session,
) -> Result<(Plan, Option<File>), Failure> {
    let request = SavePlanRequest {
        request: invocation.request(),
        name: name.map(str::to_owned),
        title: invocation.title.clone(),
        expires_ms: Some(millis(expires)),
    };
    let answer: Result<Value, _> = session.client.post(paths::PLANS, &request).await;
    let value = answer.map_err(|error| refusal::refused(error.into(), &invocation.sources))?;
    let mut plan = plan(&value)?;
    plan.notes.extend_from_slice(&invocation.reference_notes);
    plan.notes.extend_from_slice(&invocation.not_in_force);
    Ok((plan, file(value)))
}

/// Writes a saved plan to the file that the user named, if any, and says how to apply it.
///
/// # Errors
/// When the file cannot be written.
pub fn keep(file: &File, path: Option<&Path>, session: &Session) -> Result<(), Failure> {
    let until = file.value["saved"]["expires_at"].as_str().unwrap_or_default();
    let way = match path {
        Some(path) => {
            write(path, &file.value).map_err(|cause| Failure::because(format!("write {}", path.display()), &cause))?;
            suggest!("apply {}", path.display()).to_string()
        }
        None => suggest!("apply --plan {}", file.name).to_string(),
    };
    session.screen.say(&format!("Saved as {}, valid once until {until}: {way}", file.name));
    Ok(())
}

// A plan may show private values: only its owner can read the file.
pub(super) fn write(path: &Path, value: &Value) -> std::io::Result<()> {
    let mut file = fs::OpenOptions::new().write(true).create(true).truncate(true).mode(0o600).open(path)?;
    writeln!(file, "{value:#}")
}

/// The saved plan that the arguments name, if any.
///
/// # Errors
/// An error of the daemon.
pub async fn find(args: &[String], name: Option<&str>, session: &Session) -> Result<Option<File>, Failure> {
    if let Some(name) = name {
        let (value, _) = session.fetch(&path(name)).await?;
        return Ok(file(value));
    }
    let [only] = args else { return Ok(None) };
    let text = text_file::read(only).unwrap_or_default();
    // Manifests are no JSON objects with a signature.
    Ok(decode::text(&text).ok().and_then(file))
}

impl File {
    /// The title of the plan: the paths of its manifests.
    pub fn title(&self) -> &str {
        self.value["saved"]["title"].as_str().unwrap_or_default()
    }

    /// The plan, after the cluster has checked its signature: a changed file is never shown.
    ///
    /// # Errors
    /// When the plan is stale, used or expired, or was changed after the cluster had signed it.
    pub async fn check(&self, session: &Session) -> Result<Plan, Failure> {
        self.post(&format!("{}/check", path(&self.name)), session).await?;
        plan(&self.value)
    }

    /// Applies the plan, and waits until all members have applied it.
    ///
    /// # Errors
    /// See [`File::check`].
    pub async fn apply(
        &self,
        plan: Plan,
        confirm: Option<Duration>,
        reason: &str,
        limit: Duration,
        session: &Session,
    ) -> Result<Done, Failure> {
        let response = self.post(&paths::apply_saved(&self.name, confirm.map(millis), reason), session).await?;
        let ApplyReply { revision, confirm_until, .. } = response.metadata().map_err(failure)?;
        let keys: Vec<Key> = plan.changes.iter().map(|change| change.key.clone()).collect();
        let goal = Goal { keys: &keys, revision: revision.unwrap_or_default(), limit };
        let followed = follow(&goal, session).await?;
        Ok(Done { plan, revision, confirm_until, followed })
    }

    async fn post(&self, path: &str, session: &Session) -> Result<BufferedResponse, Failure> {
        session.client.send(Method::POST, path, Bytes::from(self.value.to_string())).await.map_err(refused)
    }
}

fn refused(error: ClientError) -> Failure {
    let error = TargetError::from(error);
    let (kind, failed) = (error.kind, failure(error));
    let failed = match kind {
        TargetErrorKind::Refused(RefusalKind::Locked) => return refusal::locked(failed),
        // The plan may have been committed.
        TargetErrorKind::PartlyDone(_) | TargetErrorKind::Unavailable(_) | TargetErrorKind::TrialFailed => {
            return failed;
        }
        TargetErrorKind::Stale => Failure { hints: Vec::new(), ..failed },
        TargetErrorKind::Refused(_) => failed,
    };
    failed.untouched("Nothing was changed.").hint(format!("make a new plan: {}", suggest!("plan PATH --out FILE")))
}

/// Prints the saved plans.
///
/// # Errors
/// An error of the daemon.
pub async fn list(session: &Session) -> Result<(), Failure> {
    let (value, _) = session.fetch(paths::PLANS).await?;
    let mut table = Table::new(["NAME", "STATE", "GOOD UNTIL", "BY", "FOR"]);
    for plan in value.as_array().into_iter().flatten() {
        let cell = |field: &str| plan[field].as_str().unwrap_or_default().to_owned();
        table.push([&cell("name"), &cell("state"), &cell("expires_at"), &cell("by"), &cell("title")]);
    }
    session.screen.write_table(&table, &value)
}

/// Prints one saved plan.
///
/// # Errors
/// An error of the daemon.
pub async fn show(name: &str, session: &Session) -> Result<(), Failure> {
    let (value, _) = session.fetch(&path(name)).await?;
    if session.screen.format.is_for_programs() {
        return session.screen.write_value(&value);
    }
    let title = value["saved"]["title"].as_str().unwrap_or_default().to_owned();
    session.screen.write(&text(&plan(&value)?, &title, session.screen))
}

fn path(name: &str) -> String {
    format!("{}/{}", paths::PLANS, paths::escape(name))
}

fn file(value: Value) -> Option<File> {
    value.get("signature")?;
    let name = value["saved"]["name"].as_str()?.to_owned();
    Some(File { name, value })
}

fn plan(value: &Value) -> Result<Plan, Failure> {
    decode::value(value).map_err(|cause| Failure::because("read the plan", &cause))
}
