//! What the buttons do: each is a request of the API.
//!
//! A form names what its reader has seen: a signature, a digest, a generation, a revision. When that has changed since, the
//! action is refused.

use http::Method;
use serde_json::{Value, json};

use super::instances::{instance_key, instance_path};
use super::links;
use super::parts::{text, timestamp};
use super::visit::Visit;
use seedbed_api::paths::{self, escape};
use seedbed_api::{ApiError, ConfirmState, DriftResolution};
use seedbed_kinds::hold::{self, HoldSpec};
use seedbed_model::{Generation, Key, Timestamp, read_duration};

/// How long an instance gets to shut down. It is never killed from the page.
const STOP_MAX_S: u32 = 30;

/// Stands for the page of the object that the form names.
const OBJECT: &str = "objects";

/// Stands for the page of the source that the form names.
const SOURCE: &str = "sources";

/// Each action, the section that is shown after it, and what is said there.
const OUTCOMES: [(&str, &str, &str); 18] = [
    ("apply", "", "The plan is committed. The members are carrying it out."),
    ("drop", "plans", "The plan is dropped."),
    ("back", "", "The rollback is committed. The members are carrying it out."),
    ("keep", "", "Confirmed: it stays."),
    ("roll-back", "", "The apply is being rolled back."),
    ("adopt", "drift", "Accepted. Write it into the manifest too, or its next apply puts the old values back."),
    ("put-back", "drift", "The declared values are put back."),
    ("hold-until", "drift", "Held: no source changes it, and its members repair nothing."),
    ("release", "drift", "The hold has ended."),
    ("start", OBJECT, "The instance is running."),
    ("stop", OBJECT, "The instance is stopped."),
    ("restart", OBJECT, "The instance was restarted."),
    ("snapshot", OBJECT, "The snapshot was taken."),
    ("release-here", OBJECT, "The hold has ended."),
    ("sync", SOURCE, "The source was asked to read its manifests. Its state is below."),
    ("retry", SOURCE, "The manifests that were rolled back are being tried again."),
    ("suspend", SOURCE, "The source is suspended."),
    ("resume", SOURCE, "The source is resumed."),
];

/// What is said after an action.
pub fn outcome(verb: &str) -> Option<&'static str> {
    OUTCOMES.iter().find(|outcome| outcome.0 == verb).map(|outcome| outcome.2)
}

/// Carries out the action of a form, and returns the address of the page to show next.
///
/// # Errors
/// A form that cannot be read, and the refusals of the API.
pub async fn act(visit: &Visit) -> Result<String, ApiError> {
    visit.require_administrator()?;
    let verb = visit.path.strip_prefix("do/").unwrap_or_default();
    let section = OUTCOMES.iter().find(|outcome| outcome.0 == verb).map_or("", |outcome| outcome.1);
    let name = escape(visit.fields.text("name"));
    let (plan, source) = (format!("{}/{name}", paths::PLANS), format!("/1.0/sources/{name}/{verb}"));
    match verb {
        "apply" => apply(visit, &plan).await?,
        "drop" => {
            seen_plan(visit, &plan).await?;
            visit.delete(&plan).await?
        }
        "back" => go_back(visit).await?,
        "keep" => decide(visit, paths::CONFIRM).await?,
        "roll-back" => decide(visit, &format!("{}/revert", paths::CONFIRM)).await?,
        "adopt" => resolve(visit, paths::DRIFT_ADOPT).await?,
        "put-back" => resolve(visit, paths::DRIFT_REVERT).await?,
        "hold-until" => begin_hold(visit).await?,
        "release" | "release-here" => visit.delete(&hold_path(&visit.fields.parsed::<Key>("key")?)).await?,
        "start" | "stop" | "restart" => set_power(visit, verb).await?,
        "snapshot" => take_snapshot(visit).await?,
        "sync" | "retry" | "resume" => visit.post(&source, Value::Null).await?,
        "suspend" => {
            let until = until(visit)?;
            visit.post(&source, json!({"until": until})).await?
        }
        _ => return Err(ApiError::not_found("there is no such action")),
    };
    let next = match section {
        OBJECT => links::item(OBJECT, visit.fields.text("key")),
        SOURCE => links::item(SOURCE, visit.fields.text("name")),
        section => format!("{}/{section}", links::HOME),
    };
    Ok(format!("{next}?done={verb}"))
}

/// The file of a saved plan, if it is the one that the page showed.
async fn seen_plan(visit: &Visit, plan: &str) -> Result<Value, ApiError> {
    let file: Value = visit.get(plan).await?;
    if text(&file, "signature") != visit.fields.text("signature") {
        return Err(ApiError::new(412, "another plan was saved under this name since: read it first"));
    }
    Ok(file)
}

async fn apply(visit: &Visit, plan: &str) -> Result<Value, ApiError> {
    let file = seen_plan(visit, plan).await?;
    visit
        .post(&paths::apply_saved(visit.fields.text("name"), confirm_ms(visit)?, visit.fields.text("reason")), file)
        .await
}

async fn go_back(visit: &Visit) -> Result<Value, ApiError> {
    let (revision, digest) = (visit.fields.parsed::<u64>("revision")?, visit.fields.parsed::<String>("digest")?);
    let (confirm_ms, reason) = (confirm_ms(visit)?, visit.fields.text("reason"));
    visit
        .post(paths::APPLY, json!({"back_to": revision, "expect": digest, "confirm_ms": confirm_ms, "reason": reason}))
        .await
}

async fn decide(visit: &Visit, path: &str) -> Result<Value, ApiError> {
    let state: ConfirmState = visit.get(paths::CONFIRM).await?;
    let seen = Timestamp(visit.fields.parsed::<i64>("at")?);
    if state.pending.is_none_or(|pending| timestamp(&pending.at) != seen) {
        return Err(ApiError::new(
            412,
            "this apply is no longer waiting: it was confirmed or rolled back; see the history",
        ));
    }
    visit.post(path, Value::Null).await
}

async fn resolve(visit: &Visit, path: &str) -> Result<Value, ApiError> {
    let generation = Some(Generation(visit.fields.parsed::<u64>("generation")?));
    let resolution = DriftResolution { key: visit.fields.parsed::<Key>("key")?, generation };
    visit.post(path, json!(resolution)).await
}

async fn set_power(visit: &Visit, action: &str) -> Result<Value, ApiError> {
    let (key, seen) = (instance_key(visit.fields.text("key"))?, Generation(visit.fields.parsed::<u64>("generation")?));
    if !visit.backend.objects(vec![key.clone()]).await?.objects.iter().any(|it| it.key == key && it.generation == seen)
    {
        return Err(ApiError::new(412, format!("{key} has been changed since: read its page again")));
    }
    // The hold comes first, or the source could undo the action in between.
    if !visit.fields.text("for").is_empty() {
        begin_hold(visit).await?;
    }
    let request = json!({"action": action, "timeout": STOP_MAX_S});
    wait(visit, &visit.backend.call(Method::PUT, instance_path(&key, "state"), request).await?).await
}

async fn take_snapshot(visit: &Visit) -> Result<Value, ApiError> {
    let path = instance_path(&instance_key(visit.fields.text("key"))?, "snapshots");
    wait(visit, &visit.post(&path, json!({"name": visit.fields.text("snapshot").trim()})).await?).await
}

async fn wait(visit: &Visit, operation: &Value) -> Result<Value, ApiError> {
    let ended: Value = visit.get(&format!("{}/{}/wait", paths::OPERATIONS, text(operation, "id"))).await?;
    match text(&ended, "err") {
        "" => Ok(ended),
        error => Err(ApiError::failed(error)),
    }
}

async fn begin_hold(visit: &Visit) -> Result<Value, ApiError> {
    let (key, reason) = (visit.fields.parsed::<Key>("key")?, visit.fields.parsed::<String>("reason")?);
    let (path, until) = (hold_path(&key), until(visit)?);
    // A hold that has ended is listed for another day.
    if visit.get::<HoldSpec>(&path).await.is_ok_and(|earlier| visit.display_time.is_past(earlier.until)) {
        visit.delete(&path).await?;
    }
    let body = json!({"name": hold::name_of(&key), "key": key.to_string(), "description": reason, "until": until});
    visit.post("/1.0/holds", body).await
}

fn hold_path(key: &Key) -> String {
    format!("/1.0/holds/{}", escape(&hold::name_of(key)))
}

fn until(visit: &Visit) -> Result<Timestamp, ApiError> {
    let time = read_duration(visit.fields.text("for"));
    time.map(|time| visit.display_time.after(time))
        .ok_or_else(|| ApiError::bad_request("the field `for` is not a duration such as 4h"))
}

fn confirm_ms(visit: &Visit) -> Result<Option<u64>, ApiError> {
    if visit.fields.text("confirm_ms").is_empty() {
        Ok(None)
    } else {
        visit.fields.parsed::<u64>("confirm_ms").map(Some)
    }
}
