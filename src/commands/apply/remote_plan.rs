//! Saved plans for LXD and Incus, which can neither keep nor sign one.
//!
//! The file has the request beside the plan. An apply plans that request again, shows the new plan, and goes on only if it has
//! the saved digest. So a changed file can never apply anything but what is shown.

use super::UnreadableSecrets;
use std::path::Path;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use serde_json::json;

use super::invocation::{How, Invocation};
use super::saved;
use crate::session::Session;
use crate::status_view::{DisplayTime, rfc3339};
use seedbed_api::PlanRequest;
use seedbed_kinds::{self as kinds, secrets};
use seedbed_model::{Desired, Finding, Key, Timestamp, decode, suggest, text_file};
use seedbed_plan::Plan;
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;

/// The field of a plan's file with a [`RemotePlan`].
const FIELD: &str = "remote";

/// What a file has beside its plan.
#[derive(Debug, Serialize, Deserialize)]
pub struct RemotePlan {
    /// The fingerprint of the server.
    server: String,
    title: String,
    expires_at: Timestamp,
    digest: String,
    /// With references in place of secrets.
    request: PlanRequest,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    not_in_force: Vec<Finding>,
    /// The ids of the data that it deletes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    deleted: Vec<String>,
}

/// Fails for manifests with a secret that is no reference, because the file would have it.
///
/// # Errors
/// The first such secret.
pub fn refuse_secrets(desired: &Desired) -> Result<(), Failure> {
    for (key, declared) in &desired.objects {
        if let Some(name) = plain_secret(key, declared.spec.clone()) {
            return Err(Failure::new(
                Exit::Refused,
                format!("a saved plan would contain the secret `{name}` of {key}"),
            )
            .hint("write it as a reference: env:NAME or file:PATH"));
        }
    }
    Ok(())
}

fn plain_secret(key: &Key, mut spec: seedbed_model::Spec) -> Option<String> {
    let marked: Vec<String> = secrets::marked(&spec).map(str::to_owned).collect();
    let mut values =
        secrets::values(&mut spec).into_iter().filter(|(_, value)| !value.is_empty() && !secrets::is_reference(value));
    values.find(|(name, _)| kinds::is_secret(key.kind.as_str(), name) || marked.contains(name)).map(|(name, _)| name)
}

/// Writes a plan to a file, and says how to apply it. `unresolved` has references in place of secrets.
///
/// # Errors
/// When the file cannot be written.
pub fn keep(
    (plan, invocation, unresolved): (&Plan, &Invocation, Desired),
    (path, expires): (&Path, Duration),
    server: &str,
    session: &Session,
) -> Result<(), Failure> {
    let server = server.to_owned();
    let title = invocation.title.clone();
    let expires_at = DisplayTime::here().after(expires);
    let request = PlanRequest { desired: unresolved, ..invocation.request() };
    let (mut value, not_in_force) = (json!(plan), invocation.not_in_force.clone());
    let (digest, deleted) = (plan.digest.clone(), deleted_data(plan));
    value[FIELD] = json!(RemotePlan { server, title, expires_at, digest, request, not_in_force, deleted });
    saved::write(path, &value).map_err(|cause| Failure::because(format!("write {}", path.display()), &cause))?;
    let remote = session.remote.remote_url.as_deref().unwrap_or_default();
    session.screen.say(&format!(
        "Saved, valid until {}: {}",
        rfc3339(expires_at),
        suggest!("apply {} --remote {}", path.display(), remote).without_remote()
    ));
    Ok(())
}

/// The saved plan that the arguments name, if any.
pub fn find(args: &[String]) -> Option<RemotePlan> {
    let [only] = args else { return None };
    let value: serde_json::Value = decode::text(&text_file::read(only).ok()?).ok()?;
    decode::value(value.get(FIELD)?).ok()
}

impl RemotePlan {
    /// What it asks to apply.
    ///
    /// # Errors
    /// When it is for another server or has expired, or a secret cannot be resolved.
    pub async fn invocation(&self, session: &Session) -> Result<Invocation, Failure> {
        if session.target().plan_binding() != Some(self.server.as_str()) {
            return Err(stale(Exit::Refused, "the plan was made for another server".to_owned()));
        }
        if DisplayTime::here().is_past(self.expires_at) {
            return Err(stale(Exit::Stale, format!("the plan expired at {}", rfc3339(self.expires_at))));
        }
        let PlanRequest { desired, merge, selection, sync_policy, .. } = self.request.clone();
        let plain = Invocation::new(desired, Vec::new(), std::slice::from_ref(&self.title), &How::default());
        Invocation { is_merge: merge, selection, sync_policy, not_in_force: self.not_in_force.clone(), ..plain }
            .resolved(UnreadableSecrets::Refused, session)
            .await
    }

    /// Compares the plan of today with the saved one.
    ///
    /// # Errors
    /// When they differ.
    pub fn check(&self, plan: &Plan) -> Result<(), Failure> {
        let why = || stale(Exit::Stale, "the server has changed since the plan was made".to_owned());
        (plan.digest == self.digest && self.deleted == deleted_data(plan)).then_some(()).ok_or_else(why)
    }
}

fn deleted_data(plan: &Plan) -> Vec<String> {
    plan.consequences.iter().filter_map(|it| it.data_id.clone()).collect()
}

fn stale(exit: Exit, message: String) -> Failure {
    Failure::new(exit, message)
        .untouched("Nothing was changed.")
        .hint(format!("make a new plan: {}", suggest!("plan PATH --out FILE --remote NAME").without_remote()))
}
