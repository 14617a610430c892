//! Answers the RPCs of other members.

use std::io;
use std::path::Path;

use bytes::Bytes;
use openraft::error::{Infallible, RaftError};
use openraft::raft::{AppendEntriesRequest, VoteRequest};

use super::epoch::Epoch;
use super::messages::{AppendReply, Candidacy, last_entry};
use super::transport::Rpc;
use super::types::{Config, LogId, RaftSnapshot, SnapshotMeta, Vote};
use super::wire::{self, SnapshotHead};
use crate::block_in_place::block_in_place_if;
use crate::error::StoreError;
use crate::inner::Inner;
use crate::log::LogStore;
use crate::machine::{self, Incoming};
use crate::{freshness, read_index, report_batches};
use seedbed_model::Term;

/// Larger batches of commands are parsed while another thread takes over: heartbeats must not wait for that.
const LARGE_BYTES: usize = 64 << 10;

/// Answers one call.
pub async fn answer(store: &Inner, rpc: Rpc, body: &Bytes) -> Result<Bytes, StoreError> {
    let rest = wire::open(body, store.me.id)?;
    store.check_open()?;
    let fatal = |error: RaftError<Config, Infallible>| match error {
        RaftError::Fatal(fatal) => store.fatal(&fatal),
        RaftError::APIError(never) => match never {},
    };
    match rpc {
        Rpc::Append => {
            let request = wire::read_append(rest)?;
            check_epoch(store, request.vote)?;
            check_applied(store, &request).await?;
            let committed = freshness::committed(&request);
            let sent = last_entry(&request);
            let answer = AppendReply::of(store.raft.append_entries(request).await.map_err(fatal)?, sent);
            freshness::heard(store, committed, &answer);
            wire::answer(&answer)
        }
        Rpc::Vote => wire::answer(&store.raft.vote(vote_request(store, &rest)?).await.map_err(fatal)?),
        Rpc::PreVote => wire::answer(&store.raft.pre_vote(vote_request(store, &rest)?).await.map_err(fatal)?),
        Rpc::TransferLeader => {
            let answer = store.raft.handle_transfer_leader(wire::read(&rest)?).await;
            wire::answer(&answer.map_err(|error| store.failure.error(error))?)
        }
        Rpc::Submit => {
            let proposals = block_in_place_if(rest.len() > LARGE_BYTES, || wire::read_submit(rest, store.level()))?;
            wire::answer(&report_batches::propose(store, proposals).await)
        }
        Rpc::ReadIndex => {
            store.network.pacing.expedite(wire::read(&rest)?);
            wire::answer(&read_index::lead(store).await)
        }
        Rpc::Snapshot => Err(wire::message("a snapshot comes with a file")),
    }
}

fn vote_request(store: &Inner, body: &[u8]) -> Result<VoteRequest<Config>, StoreError> {
    let candidacy: Candidacy = wire::read(body)?;
    check_epoch(store, candidacy.vote)?;
    Ok(candidacy.into_request())
}

/// Refuses a caller of another epoch.
fn check_epoch(store: &Inner, vote: Vote) -> Result<(), StoreError> {
    let theirs = Epoch::of(Term(vote.leader_id.term));
    let Some(own) = store.log.epoch().filter(|own| *own != theirs) else { return Ok(()) };
    if theirs > own {
        store.log.superseded().notify_one();
    }
    Err(StoreError::Membership {
        doing: format!("answer member {}", vote.leader_id.node_id),
        detail: "one of the two has not followed the last recovery of the cluster yet".to_owned(),
    })
}

/// Stops the store when it has applied an entry that differs from the committed one of the leader.
async fn check_applied(store: &Inner, request: &AppendEntriesRequest<Config>) -> Result<(), StoreError> {
    let Some(applied) = store.machine.progress().borrow().applied else { return Ok(()) };
    // A late append of an earlier leader proves nothing. The vote is read after the applied index, because a member
    // applies no entries of a leader that is older than its vote.
    if store.log.vote().is_some_and(|own| request.vote < own) {
        return Ok(());
    }
    let log_ids = request.prev_log_id.into_iter().chain(request.entries.iter().map(|entry| entry.log_id));
    for theirs in log_ids {
        let own = contradicted(&store.log, applied, theirs).await.map_err(|error| store.failure.error(error))?;
        if let Some(own) = own {
            let instead = format!("another one of term {} there", theirs.leader_id.term);
            return stop_diverged(store, own, request.vote, &instead);
        }
    }
    Ok(())
}

/// The entry that this member has applied where the leader has a different one.
///
/// The log alone does not tell. A snapshot may have replaced entries that are still in the log, and that were never
/// applied. Applied entries are followed by the last applied one, because a log has one history.
async fn contradicted(log: &LogStore, applied: LogId, theirs: LogId) -> io::Result<Option<LogId>> {
    // Every heartbeat of an idle leader names the applied entry, which may be large and on disk only.
    if theirs.index > applied.index || theirs == applied {
        return Ok(None);
    }
    let own = log.id_at(theirs.index).await?.filter(|own| *own != theirs);
    match own {
        Some(own) if log.id_at(applied.index).await? == Some(applied) => Ok(Some(own)),
        _ => Ok(None),
    }
}

/// Stops the store when a snapshot lacks a change that it has applied: installing it would drop that without a trace.
async fn check_history(store: &Inner, vote: Vote, file: &Path) -> Result<(), StoreError> {
    let Some(own) = store.machine.reads().last_audited()? else { return Ok(()) };
    // As for appends, an earlier leader proves nothing.
    if store.log.vote().is_some_and(|own| vote < own) {
        return Ok(());
    }
    let file = file.to_owned();
    match store.io.run(move || machine::snapshot_contradicts(&file, own)).await.map_err(wire::message)?? {
        true => stop_diverged(store, own, vote, "a snapshot without it"),
        false => Ok(()),
    }
}

/// Stops the store, because the leader with this vote has something else `instead` of the applied entry `own`.
fn stop_diverged(store: &Inner, own: LogId, vote: Vote, instead: &str) -> Result<(), StoreError> {
    let leader = vote.leader_id.node_id;
    store.failure.stop_because(format!(
        "this member has applied entry {} of term {}, and the leader, member {leader}, has {instead}: \
         the others continue without something that was acknowledged, as after a member was restored from an old copy of its \
         disk. `seedbed cluster resync` on this member shows what differs, and heals it",
        own.index, own.leader_id.term
    ));
    store.failure.check()
}

/// Installs a snapshot that a peer has sent, after checking that it arrived whole.
pub async fn receive_snapshot(store: &Inner, header: &Bytes, file: Incoming) -> Result<Bytes, StoreError> {
    let SnapshotHead { vote, meta, sha256 } = wire::read(&wire::open(header, store.me.id)?)?;
    store.check_open()?;
    check_epoch(store, vote)?;
    let path = file.path().to_owned();
    let checked = store.io.run(move || {
        check(&path, &sha256, &meta)?;
        Ok(RaftSnapshot { meta, snapshot: path })
    });
    let snapshot = checked.await.map_err(wire::message)??;
    check_history(store, vote, &snapshot.snapshot).await?;
    let installed = store.raft.install_full_snapshot(vote, snapshot).await.map_err(|fatal| store.fatal(&fatal))?;
    wire::answer(&installed)
}

fn check(file: &Path, sha256: &str, meta: &SnapshotMeta) -> Result<(), StoreError> {
    if machine::digest(file)? != sha256 {
        return Err(wire::message("a snapshot was damaged in transit"));
    }
    match machine::checked_snapshot(file)? == *meta {
        true => Ok(()),
        false => Err(wire::message("the content of a snapshot differs from its header")),
    }
}

#[cfg(test)]
mod tests {
    use openraft::EntryPayload;
    use openraft::storage::{IOFlushed, RaftLogStorage};
    use tempfile::TempDir;

    use super::super::codec::log_id;
    use super::super::types::RaftEntry;
    use super::*;
    use crate::BlockingIo;
    use crate::failure::FatalFailure;
    use seedbed_model::MemberId;

    #[tokio::test]
    async fn only_what_was_applied_can_be_contradicted() {
        let dir = TempDir::new().expect("a directory");
        let log = LogStore::open(dir.path(), MemberId(3), FatalFailure::default(), BlockingIo::Threads).expect("a log");
        // Entries of a leader that was deposed before they were committed.
        let entries = (0..8).map(|index| RaftEntry { log_id: log_id(1, 1, index), payload: EntryPayload::Blank });
        log.clone().append(entries, IOFlushed::noop()).await.expect("they are there");
        let theirs = log_id(2, 2, 5);
        let found = |applied| contradicted(&log, applied, theirs);
        assert_eq!(found(log_id(1, 1, 3)).await.expect("it reads"), None, "it has not come so far");
        assert_eq!(found(log_id(1, 1, 6)).await.expect("it reads"), Some(log_id(1, 1, 5)));
        assert_eq!(found(log_id(2, 2, 6)).await.expect("it reads"), None, "a snapshot has replaced all of it");
        assert_eq!(found(log_id(2, 2, 40)).await.expect("it reads"), None, "a snapshot has replaced all of it");
        log.close();
    }
}
