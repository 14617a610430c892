//! The audit log. To verify it, every member checks its own hash chain, and the chains are compared.

use std::collections::BTreeMap;
use std::time::Duration;

use seedbed_kinds::records::TERMINAL;
use seedbed_kinds::records::confirmation::CLUSTER;
use seedbed_model::{Change, Key, Spec};
use tokio::time::{Instant, sleep};

use super::commit::commit_once;
use super::error::store_failed;
use super::objects::records;
use super::peers::fanout;
use super::server::ServerCore;
use seedbed_api::{ApiError, AuditOfMember, AuditVerdict, internal};
use seedbed_model::{AuditCheck, MemberName, Revision};

/// The limit for one member. A chain of tens of thousands of entries takes a fraction of it.
const LIMIT: Duration = Duration::from_secs(20);

/// How long to wait until all members have applied what was acknowledged. A healthy member needs milliseconds.
const CATCH_UP_LIMIT: Duration = Duration::from_secs(2);

const RETRY_INTERVAL: Duration = Duration::from_millis(100);

pub async fn check_chain(server: &ServerCore, from: Revision, to: Revision) -> Result<AuditCheck, ApiError> {
    let store = server.replica.store();
    // Reading the whole chain is slow and must not delay other requests.
    let walked = tokio::task::spawn_blocking(move || store.audit_check(from, to)).await;
    walked.map_err(|cause| ApiError::failed(cause.to_string()))?.map_err(store_failed)
}

/// Checks all members, again until each has applied what was acknowledged before the request, or the limit is over.
/// Returns the checks and the revision that all members must have.
pub async fn check_current(server: &ServerCore) -> Result<(Checks, Revision), ApiError> {
    let acknowledged = server.replica.store().read_index().await;
    let until = Instant::now() + CATCH_UP_LIMIT;
    loop {
        let found = check_members(server, Revision(0), Revision(0)).await?;
        let mut applied = found.iter().filter_map(|(_, check)| Some(check.as_ref().ok()?.applied));
        // Without a leader the acknowledged revision is unknown: it is at least the newest that a member has.
        let must_have = acknowledged.as_ref().ok().copied().or(applied.clone().max()).unwrap_or_default();
        if applied.all(|applied| applied >= must_have) || Instant::now() >= until {
            return Ok((found, must_have));
        }
        sleep(RETRY_INTERVAL).await;
    }
}

type Checks = Vec<(MemberName, Result<AuditCheck, String>)>;

pub async fn check_members(server: &ServerCore, from: Revision, to: Revision) -> Result<Checks, ApiError> {
    let path = format!("{}?from={from}&to={to}", internal::AUDIT);
    fanout::get(server, &path, LIMIT, check_chain(server, from, to)).await
}

/// The first and the last entry that all members must have.
pub fn common_range(found: &Checks) -> (Revision, Revision) {
    let checks = || found.iter().filter_map(|(_, check)| check.as_ref().ok());
    let first = checks().map(|check| check.first).max().unwrap_or_default();
    (first, checks().map(|check| check.applied).min().unwrap_or_default())
}

/// The verdict: a member differs when its chain is not that of the majority. Without a majority all members differ.
pub fn verdict(found: Checks, compared: (Revision, Revision), must_have: Revision) -> AuditVerdict {
    let mut counts: BTreeMap<&String, usize> = BTreeMap::new();
    let digests = found.iter().filter_map(|(_, check)| check.as_ref().ok()).map(|check| &check.digest);
    digests.for_each(|digest| *counts.entry(digest).or_default() += 1);
    let answered: usize = counts.values().sum();
    let majority = counts.iter().find(|(_, count)| **count * 2 > answered).map(|(digest, _)| (*digest).clone());
    let of_member = |(member, check): (MemberName, Result<AuditCheck, String>)| match check {
        Ok(check) => {
            let differs = majority.as_ref() != Some(&check.digest);
            let lacks = (check.applied < must_have).then_some(must_have);
            AuditOfMember { member, check: Some(check), error: String::new(), differs, lacks }
        }
        Err(error) => AuditOfMember { member, check: None, error, differs: false, lacks: None },
    };
    AuditVerdict { members: found.into_iter().map(of_member).collect(), compared }
}

/// Records that a user has opened a terminal in an instance.
///
/// # Errors
/// When the cluster cannot commit.
pub async fn record_terminal(server: &ServerCore, by: &str, instance: &Key) -> Result<(), ApiError> {
    let key = Key { kind: TERMINAL.into(), ..instance.clone() };
    commit_once(server, by, (Vec::new(), vec![records::record(key.clone(), Spec::default())])).await?;
    commit_once(server, CLUSTER, (Vec::new(), vec![Change::Forget { key }])).await.map(drop)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(digest: &str) -> Result<AuditCheck, String> {
        Ok(AuditCheck { digest: digest.to_owned(), ..AuditCheck::default() })
    }

    #[test]
    fn who_tells_another_story_than_most_is_named() {
        let silent = || Err("it is offline".to_owned());
        for (checks, differing) in [
            (vec![check("a"), check("a"), check("a")], vec![false, false, false]),
            (vec![check("a"), check("b"), check("a")], vec![false, true, false]),
            (vec![check("a"), silent(), check("a")], vec![false, false, false]),
            // Nobody knows which of the two is right.
            (vec![check("a"), check("b")], vec![true, true]),
            (vec![check("a")], vec![false]),
        ] {
            let named = checks.into_iter().enumerate().map(|(n, check)| (MemberName(format!("n{n}")), check)).collect();
            let verdict = verdict(named, (Revision(1), Revision(2)), Revision(0));
            let found: Vec<bool> = verdict.members.iter().map(|member| member.differs).collect();
            assert_eq!(found, differing);
            assert_eq!(verdict.is_whole(), !differing.contains(&true));
        }
    }

    #[test]
    fn a_log_that_ends_before_what_was_acknowledged_is_not_whole() {
        let upto = |applied| Ok(AuditCheck { applied: Revision(applied), ..AuditCheck::default() });
        let found = vec![("a".into(), upto(90)), ("b".into(), upto(70)), ("c".into(), Err("away".to_owned()))];
        let verdict = verdict(found, (Revision(1), Revision(70)), Revision(90));
        let lacks: Vec<Option<Revision>> = verdict.members.iter().map(|member| member.lacks).collect();
        assert_eq!(lacks, [None, Some(Revision(90)), None]);
        assert!(!verdict.is_whole());
    }

    #[test]
    fn what_all_members_must_have_begins_where_the_last_begins_and_ends_where_the_slowest_is() {
        let part = |first, applied| {
            Ok(AuditCheck { first: Revision(first), applied: Revision(applied), ..AuditCheck::default() })
        };
        let found = vec![("a".into(), part(3, 90)), ("b".into(), part(7, 80)), ("c".into(), Err("away".to_owned()))];
        assert_eq!(common_range(&found), (Revision(7), Revision(80)));
    }
}
