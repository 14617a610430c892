//! The logs of the members. They are asked of each, and never stored.

use std::time::Duration;

use super::capture::LOG;
use super::log_buffer::LogFilter;
use crate::peers::fanout;
use crate::server::ServerCore;
use seedbed_api::{ApiError, MemberLog, paths};
use seedbed_model::Timestamp;

/// The time limit for the response of another member.
const LIMIT: Duration = Duration::from_secs(5);

/// The log of this member. Its times follow the clock of the cluster, so that the logs of all can be merged.
pub fn here(server: &ServerCore, filter: &LogFilter<'_>) -> MemberLog {
    let (replica, member) = (&server.replica, server.replica.node().name.clone());
    let ahead_ms = replica.now().0 - replica.machine_time().0;
    let since = filter.since.map(|since| Timestamp(since.0.saturating_sub(ahead_ms)));
    let mut log = LOG.lock().read(member, &LogFilter { since, ..*filter });
    log.records.iter_mut().for_each(|record| record.at.0 += ahead_ms);
    log.oldest = log.oldest.map(|at| Timestamp(at.0 + ahead_ms));
    log
}

/// `own` with the answers of the other members to the same `query`; `only` of these, if there are any.
///
/// # Errors
/// When the members cannot be read.
pub async fn everywhere(
    server: &ServerCore,
    only: &[String],
    query: &str,
    own: MemberLog,
) -> Result<Vec<MemberLog>, ApiError> {
    let path = format!("{}?{query}", paths::LOGS);
    let answers = fanout::get_of::<Vec<MemberLog>>(server, only, &path, LIMIT, async { Ok(vec![own]) }).await?;
    // Without a leader this member does not know who is offline.
    let cut_off = server.replica.outdated().map(|outdated| outdated.to_string());
    let logs = answers.into_iter().flat_map(|(member, answer)| match answer {
        Ok(logs) => logs,
        Err(why) => {
            vec![MemberLog {
                member,
                records: Vec::new(),
                cursor: 0,
                dropped: 0,
                oldest: None,
                error: cut_off.clone().or(Some(why)),
            }]
        }
    });
    Ok(logs.filter(|log| only.is_empty() || only.contains(&log.member.0)).collect())
}
