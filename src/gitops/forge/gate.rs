//! Promotion: chooses the newest commit that has the statuses which its source requires.

use std::sync::Arc;

use super::api::{Forge, ForgeCalls, ForgeError};
use super::wire::{ListedStatus, ROLLED_BACK, SUCCESS, StatusList, latest};
use crate::git::{self, BranchHistory, Checkout, GitError, GitOrigin, HISTORY_DEPTH};
use seedbed_kinds::source::forge::{ForgeProduct, OWN_ACCOUNT, RequiredStatus};
use seedbed_model::printable;

/// The longest state of a forge that a message repeats.
const STATE_CHARS_MAX: usize = 20;

/// What a commit needs before a source takes it.
#[derive(Clone)]
pub struct CommitGate {
    /// Where the statuses are.
    pub forge: Arc<Forge>,
    /// The statuses that have to be a success.
    pub required: Vec<RequiredStatus>,
    /// The commit that the source has taken last; empty for none. No ancestor of it passes.
    pub last: String,
    /// For how many of the newest commits the forge is asked.
    pub commits_max: usize,
}

/// The result of a fetch.
pub struct ChosenCommit {
    /// `None` if no commit has passed a gate, and the last one is not at hand.
    pub checkout: Option<Checkout>,
    /// Why it is not the newest commit.
    pub note: Option<GateNote>,
}

/// Why the newest commit has not passed a gate.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum GateNote {
    /// It lacks a status, or is older than the last commit.
    Waits(String),
    /// The forge has not told.
    Unanswered(String),
}

/// Fetches the commit that a source is to apply: the newest, or with a gate the newest that passes, or else the last one.
pub async fn fetch(origin: &GitOrigin, gate: Option<CommitGate>) -> Result<ChosenCommit, GitError> {
    let GitOrigin { remote, access, home } = origin;
    let access = access.clone();
    let Some(gate) = gate else {
        let checkout = git::fetch_with(remote, access, home).await?;
        return Ok(ChosenCommit { checkout: Some(checkout), note: None });
    };
    let history = BranchHistory::fetch(remote, access, home, &gate.last).await?;
    let GateDecision { passed, note } = gate.decide(&history).await.unwrap_or_else(|error| GateDecision {
        passed: None,
        note: Some(GateNote::Unanswered(format!("cannot read the statuses of commits: {}", error.message))),
    });
    let last = history.has_last.then_some(gate.last.as_str());
    let checkout = history.check_out(passed.as_deref().or(last)).await?;
    Ok(ChosenCommit { checkout, note })
}

#[derive(Default)]
struct GateDecision {
    passed: Option<String>,
    note: Option<GateNote>,
}

fn short(commit: &str) -> &str {
    commit.get(..12).unwrap_or(commit)
}

impl CommitGate {
    async fn decide(&self, history: &BranchHistory<'_>) -> Result<GateDecision, ForgeError> {
        let mut decision = GateDecision::default();
        if history.later.is_empty() {
            if history.head != self.last {
                let text = format!(
                    "the branch is back at commit {}, and the gate passes nothing older than {}: push a revert instead",
                    short(&history.head),
                    short(&self.last)
                );
                decision.note = Some(GateNote::Waits(text));
            }
            return Ok(decision);
        }
        let calls = self.forge.open().await?;
        let required = self.with_own_account(&calls).await?;
        for commit in history.later.iter().take(self.commits_max) {
            let statuses = calls.list(StatusList::Statuses, commit).await?;
            let lacking = lacking(&required, &statuses, &calls, commit).await?;
            if lacking.is_empty() {
                decision.passed = Some(commit.clone());
                break;
            }
            let mut text = format!("commit {} waits for {}", short(commit), lacking.join(", "));
            if history.later.len() == HISTORY_DEPTH {
                text.push_str(&format!(", and only the last {HISTORY_DEPTH} commits can pass"));
            }
            decision.note.get_or_insert(GateNote::Waits(text));
            // That rollback may have undone the commits before it too.
            let mut found = required.iter().filter_map(|required| find(&statuses, required));
            if found.any(|status| status.description == ROLLED_BACK) {
                break;
            }
        }
        Ok(decision)
    }

    /// The required statuses, with the name of the token's account in place of [`OWN_ACCOUNT`].
    async fn with_own_account(&self, calls: &ForgeCalls) -> Result<Vec<RequiredStatus>, ForgeError> {
        let mut required = self.required.clone();
        for author in required.iter_mut().filter_map(|it| it.author.as_mut()).filter(|author| *author == OWN_ACCOUNT) {
            let unknown = || "the token may not read its own account, whose statuses the gate needs".to_owned();
            *author = calls.account().await.ok_or_else(unknown)?;
        }
        Ok(required)
    }
}

/// The required statuses that a commit lacks, each with its state.
async fn lacking(
    required: &[RequiredStatus],
    statuses: &[ListedStatus],
    calls: &ForgeCalls,
    commit: &str,
) -> Result<Vec<String>, ForgeError> {
    let is_absent = |required: &RequiredStatus| find(statuses, required).is_none();
    let check_runs = if calls.product() == ForgeProduct::Github && required.iter().any(is_absent) {
        calls.list(StatusList::CheckRuns, commit).await?
    } else {
        Vec::new()
    };
    Ok(required.iter().filter_map(|required| shortfall(required, statuses, &check_runs)).collect())
}

fn find<'a>(all: &'a [ListedStatus], required: &RequiredStatus) -> Option<&'a ListedStatus> {
    latest(all, &required.context, required.author.as_deref())
}

/// `None` if the requirement is met.
fn shortfall(required: &RequiredStatus, statuses: &[ListedStatus], check_runs: &[ListedStatus]) -> Option<String> {
    let by_anybody = |all| latest(all, &required.context, None);
    let state = match find(statuses, required).or_else(|| find(check_runs, required)) {
        Some(status) if status.state == SUCCESS => return None,
        Some(status) => status.state.chars().take(STATE_CHARS_MAX).collect(),
        None if by_anybody(statuses).or_else(|| by_anybody(check_runs)).is_some() => "only by others".to_owned(),
        None => "missing".to_owned(),
    };
    Some(format!("{required} ({})", printable(&state)))
}
