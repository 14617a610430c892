//! The progress of long steps. It is asked of the members and never stored.

use std::time::Duration;

use super::peers::fanout;
use super::server::ServerCore;
use seedbed_api::{ApiError, RunningStep, paths};

/// The time limit for the response of another member. The steps of a slower one are left out.
const LIMIT: Duration = Duration::from_secs(1);

/// The long steps of this member, by object.
pub fn here(server: &ServerCore) -> Vec<RunningStep> {
    let member = server.replica.node().name.clone();
    let under_way = server.steps.borrow().clone();
    let steps = under_way.into_iter().map(|(key, progress)| RunningStep {
        member: member.clone(),
        key,
        text: progress.text,
        done: progress.done,
        total: progress.total,
    });
    steps.collect()
}

/// The long steps of all members that are online.
///
/// # Errors
/// When the members cannot be read.
pub async fn everywhere(server: &ServerCore) -> Result<Vec<RunningStep>, ApiError> {
    let responses = fanout::get::<Vec<RunningStep>>(server, paths::STEPS, LIMIT, async { Ok(here(server)) }).await?;
    let mut steps = Vec::new();
    for (member, response) in responses {
        match response {
            Ok(of_member) => steps.extend(of_member),
            Err(error) => tracing::debug!(%member, %error, "its long steps are not shown"),
        }
    }
    Ok(steps)
}
