//! The checks of an LXD or Incus: whether plans, applies and controllers can work there.

use super::diagnosis::{CheckSeverity, Diagnosis};
use crate::session::Session;
use seedbed_kinds::source::{Reason, SourceState};
use seedbed_model::{HintReader, Key, suggest};
use seedbed_status::StatusView;
use seedbed_target::TargetError;
use seedbed_target::{StoredSource, Target};
use seedbed_terminal::input::plural;

/// Examines the server of a session, which has answered and trusts this client.
pub async fn examine(session: &Session) -> Vec<Diagnosis> {
    let target = session.target();
    let server = target.name();
    let mut all = vec![CheckSeverity::Ok.of("server", &format!("{server} answers, and trusts this client"), "")];
    let checks = async {
        all.extend(of_objects(target).await?);
        all.extend(target.sources().await?.iter().map(of_controller));
        Ok::<_, TargetError>(())
    };
    if let Err(error) = checks.await {
        let remote = session.remote.remote_url.as_deref().unwrap_or_default();
        all.push(CheckSeverity::Error.of(
            "server",
            &format!("{remote} cannot be read: {error}"),
            &suggest!("status").to_string(),
        ));
    }
    all
}

async fn of_objects(target: &dyn Target) -> Result<Vec<Diagnosis>, TargetError> {
    let stored = target.read(&[]).await?;
    let keys: Vec<Key> = stored.objects.iter().map(|object| object.key.clone()).collect();
    // The reports of the controllers have the results of the health checks.
    let view = StatusView::of(&target.with_sources(stored, &[]).await?, &keys);
    let client = target.client_program();
    let mut all = Vec::new();
    for member in &view.offline {
        let message = "it does not answer: its keys and instances are unknown";
        all.push(CheckSeverity::Error.of(&format!("member {member}"), message, &format!("{client} cluster list")));
    }
    for list in target.unread_lists() {
        all.push(CheckSeverity::Note.of("objects", &format!("{list}: they are unknown"), ""));
    }
    all.push(match view.rows.len() - view.converged() {
        0 => CheckSeverity::Ok.of("objects", &format!("{} converged", plural(view.rows.len(), "object")), ""),
        open => CheckSeverity::Warning.of(
            "objects",
            &format!("{} not converged", plural(open, "object")),
            &suggest!("status --problems").to_string(),
        ),
    });
    let drifted = target.drift(&Default::default()).await?.report.objects().len();
    if drifted > 0 {
        all.push(CheckSeverity::Warning.of(
            "drift",
            &format!("{} changed since the last apply", plural(drifted, "object")),
            &suggest!("drift").to_string(),
        ));
    }
    Ok(all)
}

fn of_controller(controller: &StoredSource) -> Diagnosis {
    let status = &controller.status;
    let severity = match status.state {
        SourceState::Ready => CheckSeverity::Ok,
        SourceState::Stalled => CheckSeverity::Error,
        SourceState::Reconciling if status.reason != Reason::Progressing => CheckSeverity::Warning,
        SourceState::Reconciling | SourceState::Suspended => CheckSeverity::Note,
    };
    let remedy = if severity == CheckSeverity::Ok {
        String::new()
    } else {
        suggest!("source show {}", controller.name).to_string()
    };
    let message = seedbed_status::source_message(&controller.name, &status.message, &HintReader::current());
    severity.of(&format!("source {}", controller.name), &format!("{:?}: {message}", status.state), &remedy)
}
