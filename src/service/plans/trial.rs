//! Opens the [trial](seedbed_kinds::records::trial) of an apply.

use std::collections::BTreeSet;
use std::time::Duration;

use crate::error::store_failed;
use crate::objects::records;
use crate::replica::Replica;
use seedbed_api::ApiError;
use seedbed_kinds::records::history::ApplyRecord;
use seedbed_kinds::records::trial::Trial;
use seedbed_model::{Code, Finding, Key, Object, Write, suggest};
use seedbed_plan::{Plan, add_known, add_witnesses, of_known, of_witnesses, some_of};

/// The trial that an apply asks for.
#[derive(Clone, Copy, Debug)]
pub struct TrialTerms<'a> {
    /// The source that applies; empty for a user.
    pub source: &'a str,
    /// The time in which its objects must become healthy.
    pub time: Duration,
}

/// Validates the time of a trial.
pub fn time(rollback_ms: Option<u64>) -> Result<Option<Duration>, ApiError> {
    match rollback_ms.map(Duration::from_millis) {
        Some(time) if !Trial::may_take(&time) => {
            Err(ApiError::bad_request(format!("`rollback_ms` must be {}", Trial::TIME_RULE)))
        }
        time => Ok(time),
    }
}

/// The last trial of a source, or with an empty name that of users.
pub fn last(replica: &Replica, source: &str) -> Result<Option<(Object, Trial)>, ApiError> {
    let found = replica.store().get(&Trial::key(source)).map_err(store_failed)?;
    found.map(|record| records::typed(&record).map(|trial| (record, trial))).transpose()
}

/// A warning for each open trial of which a plan changes objects. `own` is the source whose trial it would continue.
pub fn interruptions(replica: &Replica, plan: &Plan, own: Option<&str>) -> Vec<Finding> {
    let trials =
        replica.store().list(Trial::KIND).unwrap_or_default().into_iter().filter_map(|it| it.spec.read::<Trial>().ok());
    let warning = |trial: Trial| {
        let tried = BTreeSet::from_iter(&trial.keys);
        let keys = some_of(
            plan.changes.iter().map(|it| it.stored_key()).filter(|key| tried.contains(key)).map(|key| key.to_string()),
        );
        let whose = if trial.source.is_empty() {
            "an earlier apply".to_owned()
        } else {
            format!("the source {}", trial.source)
        };
        (!keys.is_empty()).then(|| {
            Code::NoRollback
                .warning(format!("this ends the trial of {whose} for {keys}: that change is no longer rolled back"))
                .helping(format!("to keep the trial, wait for its verdict: {}", suggest!("status --watch")))
        })
    };
    trials.filter(|it| it.verdict.is_none() && Some(it.source.as_str()) != own).filter_map(warning).collect()
}

/// Adds the record of a trial to the entry of a plan. An open trial of the same source continues, so that a rollback returns
/// to the last revision that was healthy.
///
/// # Errors
/// 423 while the trial of another user's apply is open.
pub fn add(
    replica: &Replica,
    plan: &Plan,
    write: &mut Write,
    terms: TrialTerms<'_>,
    reason: &str,
) -> Result<(), ApiError> {
    let (key, last) = (Trial::key(terms.source), last(replica, terms.source)?);
    write.expect.push(last.as_ref().map_or_else(|| records::absent(&key), |(record, _)| records::unchanged(record)));
    let open = last.map(|(_, trial)| trial).filter(|trial| trial.verdict.is_none());
    if open.is_some() && terms.source.is_empty() {
        return Err(ApiError::new(
            423,
            "an earlier apply may still be rolled back: wait for it, or apply without --rollback",
        ));
    }
    let silent = plan.offline.iter().map(|it| it.member.clone()).collect();
    let before = open.unwrap_or_else(|| Trial {
        source: terms.source.to_owned(),
        begun: write.at,
        silent,
        known: Some(BTreeSet::new()),
        ..Trial::default()
    });
    let mut trial = before.clone();
    trial.silent.retain(|member| plan.offline.iter().any(|it| it.member == *member));
    add_witnesses(&mut trial, plan, &replica.store().part(&of_witnesses).map_err(store_failed)?);
    let keys: BTreeSet<Key> = plan.changes.iter().map(|change| change.key.clone()).chain(trial.keys).collect();
    let name = ApplyRecord::name(write.at, &write.request);
    plan.add_written(write);
    trial.applies.push(name);
    let mut trial = Trial {
        keys: keys.into_iter().collect(),
        until: write.at.after(terms.time),
        reason: reason.to_owned(),
        ..trial
    };
    let state = replica.store().part(&|known| of_known(&trial, known)).map_err(store_failed)?;
    add_known(&mut trial, &before, &state);
    write.changes.push(records::record(key, records::spec_of(&trial)?));
    Ok(())
}
