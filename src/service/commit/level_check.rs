//! Refuses settings that need a higher level than the cluster has.

use crate::cluster::release::Release;
use crate::replica::Replica;
use seedbed_api::ApiError;
use seedbed_kinds::tables::level::unavailable;
use seedbed_model::{Change, Code, Desired, Finding, Key, Level, Object, Write};

/// Checks an entry. Every entry passes here, whichever request has made it.
pub fn admit(replica: &Replica, write: &Write) -> Result<(), ApiError> {
    let level = replica.store().level();
    for change in &write.changes {
        if let Change::Put(put) = change
            && let Some((path, needed)) = unavailable(&put.key, &put.spec, level).first()
        {
            require(replica, &setting(&put.key, path), *needed)?;
        }
    }
    Ok(())
}

/// The same refusals for a manifest, with their places, so that its plan shows them.
pub fn findings(replica: &Replica, desired: &Desired) -> Result<Vec<Finding>, ApiError> {
    let (level, mut findings) = (replica.store().level(), Vec::new());
    for (key, declared) in &desired.objects {
        for (path, needed) in unavailable(key, &declared.spec, level) {
            findings.push(refusal(&setting(key, &path), needed, &replica.members()?).at(declared.place(&path)));
        }
    }
    Ok(findings)
}

fn setting(key: &Key, path: &[String]) -> String {
    format!("`{}` of {key}", path.last().map_or("", String::as_str))
}

/// The refusal of a feature that needs a level.
fn refusal(feature: &str, needed: Level, members: &[Object]) -> Finding {
    let lagging = members.iter().filter(|member| Release::of(&member.spec).level < needed);
    let lagging: Vec<&str> = lagging.map(|member| member.key.name.as_str()).collect();
    let (cause, help) = match lagging.is_empty() {
        true => ("the upgrade is not finalized".to_owned(), "seedbed cluster upgrade --finalize".to_owned()),
        false => (
            format!("an older release runs on {}", lagging.join(", ")),
            format!(
                "install {} there, then: seedbed cluster upgrade {}",
                Release::running().version,
                lagging.join(" ")
            ),
        ),
    };
    Code::LevelTooLow.error(format!("{feature} needs level {needed}, but {cause}")).helping(help)
}

/// Refuses a feature below its level.
///
/// # Errors
/// 400, with the members that lag.
pub fn require(replica: &Replica, feature: &str, needed: Level) -> Result<(), ApiError> {
    if replica.store().level() >= needed {
        return Ok(());
    }
    let finding = refusal(feature, needed, &replica.members()?);
    Err(ApiError::bad_request(&finding.message).with_findings(vec![finding]))
}
