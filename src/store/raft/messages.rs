//! The wire forms of votes and of the answers to appends.
//!
//! They are types of our own, so that a new version of openraft does not change what members send each other.

use openraft::raft::{AppendEntriesRequest, AppendError, AppendResult, VoteRequest};
use serde::{Deserialize, Serialize};

use super::types::{Config, LogId, Vote};

/// The answer of a follower to an append.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum AppendReply {
    /// It has stored all entries.
    Success,
    /// It has stored the entries up to this one. No release sends that.
    PartialSuccess(Option<LogId>),
    /// Its log lacks the entry before them.
    Conflict,
    /// It follows a later leader.
    HigherVote(Vote),
}

impl AppendReply {
    /// The reply to a request whose [last entry](last_entry) is `sent`.
    pub fn of(result: AppendResult<Config>, sent: Option<LogId>) -> Self {
        match result {
            Ok(stored) if stored < sent => Self::PartialSuccess(stored),
            Ok(_) => Self::Success,
            Err(AppendError::Conflict { log_id: _, hint: _ }) => Self::Conflict,
            Err(AppendError::HigherVote(vote)) => Self::HigherVote(vote),
        }
    }

    /// The result for openraft; `None` for a conflict with a request that names no previous entry.
    pub fn into_result(self, request: &AppendEntriesRequest<Config>) -> Option<AppendResult<Config>> {
        Some(match self {
            Self::Success => Ok(last_entry(request)),
            Self::PartialSuccess(stored) => Ok(stored),
            Self::Conflict => Err(AppendError::Conflict { log_id: request.prev_log_id?, hint: None }),
            Self::HigherVote(vote) => Err(AppendError::HigherVote(vote)),
        })
    }
}

/// The last entry that a follower has once it has accepted the request.
pub fn last_entry(request: &AppendEntriesRequest<Config>) -> Option<LogId> {
    request.entries.last().map(|entry| entry.log_id).or(request.prev_log_id)
}

/// A request for a vote or a pre-vote.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Candidacy {
    pub vote: Vote,
    last_log_id: Option<LogId>,
    /// Whether a leader has handed its leadership over to the candidate.
    #[serde(default)]
    leadership_transfer: bool,
    /// The vote of that leader.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    leadership_transfer_from: Option<Vote>,
}

impl Candidacy {
    pub fn of(request: &VoteRequest<Config>) -> Self {
        let VoteRequest { vote, last_log_id, leadership_transfer_from } = *request;
        Self { vote, last_log_id, leadership_transfer: leadership_transfer_from.is_some(), leadership_transfer_from }
    }

    /// The request for openraft.
    pub fn into_request(self) -> VoteRequest<Config> {
        let leadership_transfer_from = self.leadership_transfer_from.filter(|_| self.leadership_transfer);
        VoteRequest { vote: self.vote, last_log_id: self.last_log_id, leadership_transfer_from }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::codec::log_id;
    use super::*;

    #[test]
    fn a_handover_is_sent_with_its_flag_and_its_leader() {
        let leader = Vote::new_committed(1, 2);
        let request =
            VoteRequest::<Config> { vote: Vote::new(2, 3), last_log_id: None, leadership_transfer_from: Some(leader) };
        let mut sent = json!(Candidacy::of(&request));
        assert_eq!(sent["leadership_transfer"], true);
        let read = |sent: &serde_json::Value| Candidacy::deserialize(sent).expect("it reads").into_request();
        assert_eq!(read(&sent), request);
        sent["leadership_transfer"] = json!(false);
        assert_eq!(read(&sent).leadership_transfer_from, None);
    }

    #[test]
    fn the_answers_to_appends_keep_their_form() {
        let previous = log_id(1, 2, 7);
        let vote = Vote::new_committed(1, 2);
        let request = AppendEntriesRequest::<Config> {
            vote,
            prev_log_id: Some(previous),
            entries: Vec::new(),
            leader_commit: None,
        };
        let higher = json!({"HigherVote": {"leader_id": {"term": 1, "node_id": 2}, "committed": true}});
        for (result, sent) in [
            (Ok(Some(previous)), json!("Success")),
            (Err(AppendError::Conflict { log_id: previous, hint: None }), json!("Conflict")),
            (Err(AppendError::HigherVote(vote)), higher),
        ] {
            assert_eq!(json!(AppendReply::of(result.clone(), Some(previous))), sent);
            assert_eq!(AppendReply::deserialize(sent).expect("it reads").into_result(&request), Some(result));
        }
    }
}
