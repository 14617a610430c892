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
            && let Some((name, needed)) = unavailable(&put.key, &put.spec, level).next()
        {
            let finding = refusal(&put.key, name, needed, &replica.members()?);
            return Err(ApiError::bad_request(&finding.message).with_findings(vec![finding]));
        }
    }
    Ok(())
}

/// The same refusals for a manifest, with their places, so that its plan shows them.
pub fn findings(replica: &Replica, desired: &Desired) -> Result<Vec<Finding>, ApiError> {
    let (level, mut findings) = (replica.store().level(), Vec::new());
    for (key, declared) in &desired.objects {
        for (name, needed) in unavailable(key, &declared.spec, level) {
            findings.push(refusal(key, name, needed, &replica.members()?).at(declared.place(&["config", name])));
        }
    }
    Ok(findings)
}

fn refusal(key: &Key, name: &str, needed: Level, members: &[Object]) -> Finding {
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
    Code::LevelTooLow.error(format!("`{name}` of {key} needs level {needed}, but {cause}")).helping(help)
}
