//! The worker that applies the log: one transaction a batch, the entry's number in the same transaction.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use openraft::EntryPayload;
use openraft::storage::EntryResponder;
use rusqlite::{Connection, TransactionBehavior};
use tokio::sync::oneshot;

use super::apply::{Changed, due_members, packed_transition};
use super::audit;
use super::chain::{self, ChainEntry, Hash};
use super::changes;
use super::packed::PackedObject;
use super::receipts::{self, Receipts, RequestDigest};
use super::retention::EntryTexts;
use super::state_view::{PackedView, request, versions};
use super::{AppliedPosition, Watches, rows, snapshot};
use crate::blocking::Worker;
use crate::disk;
use crate::error::StoreError;
use crate::failure::FatalFailure;
use crate::raft::codec;
use crate::raft::types::{Config, LogId, Proposal, RaftEntry, StoredMembership};
use seedbed_model::{AuditEntry, Command, Key, KindName, Level, MemberName, Reply, Revision, Version, with_causes};

type Applied = (Option<LogId>, StoredMembership);

/// The jobs of the worker.
pub(super) enum Job {
    Apply { entries: Vec<EntryResponder<Config>>, done: oneshot::Sender<io::Result<()>> },
    Install { file: PathBuf, done: oneshot::Sender<io::Result<()>> },
    AppliedState { done: oneshot::Sender<io::Result<Applied>> },
    Stop,
}

pub(super) struct Applier {
    connection: Connection,
    path: PathBuf,
    speaks: Level,
    failure: FatalFailure,
    receipts: Receipts,
    /// The last hash of the audit log.
    head: Hash,
    texts: EntryTexts,
    watches: Watches,
}

impl Applier {
    pub(super) fn new(
        connection: Connection,
        path: PathBuf,
        speaks: Level,
        failure: FatalFailure,
        watches: Watches,
    ) -> Result<Self, StoreError> {
        let (receipts, head, texts) = Default::default();
        let mut applier = Self { connection, path, speaks, failure, receipts, head, texts, watches };
        applier.load().map_err(|error| disk::refused("read", &applier.path, error))?;
        Ok(applier)
    }

    /// Loads what is kept in memory from the file.
    fn load(&mut self) -> rusqlite::Result<()> {
        self.receipts = Receipts::load(&self.connection)?;
        self.head = chain::head(&self.connection)?;
        self.texts = EntryTexts::load(&self.connection)?;
        let (applied, revision) = rows::applied(&self.connection)?;
        self.receipts.expire(applied.map_or(0, |id| id.index));
        self.watches.kinds.notify_all(revision);
        self.watches.work.notify_all(revision);
        self.watches.notify(AppliedPosition { applied, revision });
        Ok(())
    }

    fn applied_state(&self) -> io::Result<Applied> {
        let fail = |error| io::Error::other(format!("cannot read `{}`: {error}", self.path.display()));
        let (applied, _) = rows::applied(&self.connection).map_err(fail)?;
        Ok((applied, rows::membership(&self.connection).map_err(fail)?))
    }

    fn install(&mut self, file: &std::path::Path) -> io::Result<()> {
        let restored = snapshot::restore(&mut self.connection, file)
            .and_then(|()| self.load().map_err(|error| disk::refused("read", &self.path, error)));
        restored.map_err(|error| self.failure.stop("install a snapshot into", &self.path, with_causes(&error)))
    }

    fn apply(&mut self, entries: Vec<EntryResponder<Config>>) -> io::Result<()> {
        self.failure.check().map_err(io::Error::other)?;
        let (entries, responders): (Vec<RaftEntry>, Vec<_>) = entries.into_iter().unzip();
        let result = self.commit(&entries);
        let replies = result.map_err(|cause| self.failure.stop("apply the log to", &self.path, cause))?;
        for (reply, responder) in replies.into_iter().zip(responders) {
            if let Some(responder) = responder {
                responder.send(reply);
            }
        }
        Ok(())
    }

    pub(super) fn commit(&mut self, entries: &[RaftEntry]) -> Result<Vec<Reply>, String> {
        let (Some(first), Some(last)) = (entries.first(), entries.last()) else { return Ok(Vec::new()) };
        let text = |error: rusqlite::Error| error.to_string();
        let behavior = TransactionBehavior::Immediate;
        let transaction = self.connection.transaction_with_behavior(behavior).map_err(text)?;
        let mut batch = Batch {
            tables: Tables::new(&transaction),
            receipts: &self.receipts,
            speaks: self.speaks,
            new_rows: Vec::new(),
            head: self.head,
            texts: self.texts,
            unrecorded: first.log_id.index,
            revision: self.watches.progress.borrow().revision,
        };
        let replies = entries.iter().map(|entry| batch.apply(entry)).collect::<Result<Vec<_>, _>>()?;
        batch.tables.flush().map_err(text)?;
        let kinds: BTreeSet<KindName> = batch.tables.changed.keys().map(|key| key.kind.clone()).collect();
        let members = batch.tables.members_concerned();
        if batch.unrecorded <= last.log_id.index {
            batch.record(AppliedRow::plain(last.log_id, batch.revision)).map_err(text)?;
        }
        let Batch { new_rows, head, texts, revision, .. } = batch;
        transaction.commit().map_err(text)?;
        (self.head, self.texts) = (head, texts);
        for AppliedRow { id, receipt, .. } in new_rows {
            if let Some((request, reply)) = receipt {
                self.receipts.insert(id.index, request, reply);
            }
        }
        self.receipts.expire(last.log_id.index);
        // The topics come first: a reader that has seen the new revision may ask for the changes up to it.
        self.watches.kinds.notify(revision, &kinds);
        self.watches.work.notify(revision, &members);
        self.watches.notify(AppliedPosition { applied: Some(last.log_id), revision });
        Ok(replies)
    }
}

impl Worker for Applier {
    type Job = Job;

    fn work(&mut self, jobs: Vec<Job>) -> bool {
        for job in jobs {
            // The caller may have timed out; the job is done all the same.
            match job {
                Job::Apply { entries, done } => {
                    let _gone = done.send(self.apply(entries));
                }
                Job::Install { file, done } => {
                    let _gone = done.send(self.install(&file));
                }
                Job::AppliedState { done } => {
                    let _gone = done.send(self.applied_state());
                }
                Job::Stop => return false,
            }
        }
        true
    }
}

impl Drop for Applier {
    /// Syncs the state and folds its WAL in: a power cut after a clean stop takes nothing back. Where it fails, the log
    /// has everything.
    fn drop(&mut self) {
        let folded = self.connection.query_row("PRAGMA wal_checkpoint(PASSIVE)", [], |_| Ok(()));
        if let Err(error) = folded {
            tracing::debug!(%error, "the state was not folded into `{}`", self.path.display());
        }
    }
}

/// What is stored of an entry that was applied.
struct AppliedRow {
    id: LogId,
    revision: Revision,
    /// The digest of its request id, and the reply if it is not the usual one.
    receipt: Option<(RequestDigest, Option<Reply>)>,
    /// Its entry in the audit log.
    link: Option<ChainEntry>,
    /// The objects that it has changed.
    changed: Option<String>,
}

impl AppliedRow {
    /// An entry that only records the progress.
    fn plain(id: LogId, revision: Revision) -> Self {
        Self { id, revision, receipt: None, link: None, changed: None }
    }
}

fn put_entry(connection: &Connection, row: &AppliedRow) -> rusqlite::Result<()> {
    let AppliedRow { id, revision, receipt, link, changed } = row;
    let reply = receipt.as_ref().and_then(|(_, reply)| reply.as_ref());
    let reply = reply.map(serde_json::to_string).transpose();
    let reply = reply.map_err(|error| rusqlite::Error::ToSqlConversionFailure(Box::new(error)))?;
    let number = u64::cast_signed;
    let sql = "INSERT OR REPLACE INTO entries (idx, term, leader, revision, request, reply, audit, hash, changed)
         VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9)";
    let leader = id.leader_id;
    connection.prepare_cached(sql)?.execute((
        number(id.index),
        number(leader.term),
        number(leader.node_id),
        number(revision.0),
        receipt.as_ref().map(|(request, _)| request),
        reply,
        link.as_ref().map(|(text, _)| text),
        link.as_ref().map(|(_, hash)| hash),
        changed,
    ))?;
    Ok(())
}

/// The entries that share a transaction.
struct Batch<'a> {
    tables: Tables<'a>,
    receipts: &'a Receipts,
    speaks: Level,
    /// The rows of this batch.
    new_rows: Vec<AppliedRow>,
    /// The last hash of the audit log.
    head: Hash,
    texts: EntryTexts,
    /// The first entry after the last row.
    unrecorded: u64,
    revision: Revision,
}

impl Batch<'_> {
    /// Writes the row of an entry, and removes what expires with it.
    fn record(&mut self, row: AppliedRow) -> rusqlite::Result<()> {
        let (connection, index) = (self.tables.connection, row.id.index);
        put_entry(connection, &row)?;
        self.texts.expire(connection, self.unrecorded, index)?;
        let audit = row.link.as_ref().map(|(text, _)| text.as_str());
        self.texts.add(connection, index, (audit, row.changed.as_deref()))?;
        self.unrecorded = index + 1;
        self.new_rows.push(row);
        Ok(())
    }

    fn apply(&mut self, entry: &RaftEntry) -> Result<Reply, String> {
        match &entry.payload {
            EntryPayload::Blank => Ok(Reply::Nothing),
            EntryPayload::Membership(membership) => {
                let stored = StoredMembership::new(Some(entry.log_id), membership.clone());
                rows::put_membership(self.tables.connection, &stored).map_err(|error| error.to_string())?;
                Ok(Reply::Nothing)
            }
            EntryPayload::Normal(proposal) => match codec::read_converted(&proposal.bytes)? {
                Some(converted) => self.command(entry.log_id, &converted.command, |_, _, _| converted.audit),
                None => self.command(entry.log_id, command(proposal, self.speaks)?.as_ref(), audit::entry),
            },
        }
    }

    fn command(
        &mut self,
        id: LogId,
        command: &Command,
        audit_entry: impl FnOnce(&dyn PackedView, &Command, &Changed) -> Option<AuditEntry>,
    ) -> Result<Reply, String> {
        self.revision = Revision(id.index);
        let request = request(command).map(receipts::digest);
        if let Some(reply) = request.and_then(|request| self.known(&request)) {
            return Ok(reply);
        }
        let (objects, reply) = packed_transition(&self.tables, self.revision, command);
        let audited = audit_entry(&self.tables, command, &objects);
        self.tables.check()?;
        let changed = changes::written(objects.keys()).map_err(|error| error.to_string())?;
        self.tables.absorb(objects);
        let link = audited.map(|entry| chain::link(&self.head, self.revision, &entry)).transpose();
        let link = link.map_err(|error| error.to_string())?;
        if let Some((_, hash)) = &link {
            self.head = *hash;
        }
        let receipt = request.map(|request| (request, receipts::stored(&reply, id.index)));
        if receipt.is_some() || link.is_some() || changed.is_some() {
            let row = AppliedRow { id, revision: self.revision, receipt, link, changed };
            self.record(row).map_err(|error| error.to_string())?;
        }
        Ok(reply)
    }

    fn known(&self, request: &RequestDigest) -> Option<Reply> {
        let reply = |id: &LogId| Reply::Applied { revision: Revision(id.index) };
        let known = |row: &AppliedRow| {
            let (_, stored) = row.receipt.as_ref().filter(|(known, _)| known == request)?;
            Some(stored.clone().unwrap_or_else(|| reply(&row.id)))
        };
        self.new_rows.iter().find_map(known).or_else(|| self.receipts.get(request))
    }
}

/// The command of an entry: already parsed on the leader, parsed here on other members.
fn command(proposal: &Proposal, speaks: Level) -> Result<Arc<Command>, String> {
    match proposal.command() {
        Some(command) => Ok(command),
        None => codec::read_command(&proposal.bytes, speaks).map(Arc::new),
    }
}

/// The tables with the changes of this batch on top, which are written once at its end.
struct Tables<'a> {
    connection: &'a Connection,
    /// Objects as they were before the batch.
    loaded: RefCell<BTreeMap<Key, Option<PackedObject>>>,
    changed: Changed,
    /// A [`PackedView`] cannot return errors: they are kept here and checked afterwards.
    error: RefCell<Option<String>>,
}

impl<'a> Tables<'a> {
    fn new(connection: &'a Connection) -> Self {
        Self { connection, loaded: RefCell::default(), changed: BTreeMap::new(), error: RefCell::default() }
    }

    fn check(&self) -> Result<(), String> {
        self.error.borrow_mut().take().map_or(Ok(()), Err)
    }

    fn absorb(&mut self, objects: Changed) {
        self.changed.extend(objects);
    }

    fn flush(&self) -> rusqlite::Result<()> {
        let loaded = self.loaded.borrow();
        for (key, new) in &self.changed {
            let put = |old: &Option<PackedObject>| rows::put(self.connection, key, old.as_ref(), new.as_ref());
            match loaded.get(key) {
                Some(old) => put(old)?,
                None => put(&rows::get_packed(self.connection, key)?)?,
            }
        }
        Ok(())
    }

    /// The members for which this batch has changed the placements that need action.
    fn members_concerned(&self) -> BTreeSet<MemberName> {
        let loaded = self.loaded.borrow();
        let mut concerned = BTreeSet::new();
        for (key, new) in &self.changed {
            let old = loaded.get(key).and_then(Option::as_ref).map(|old| &old.bare);
            let new = new.as_ref().map(|new| &new.bare);
            let is_gone = |member: &&MemberName| !new.is_some_and(|it| it.placements.contains_key(*member));
            let gone = old.into_iter().flat_map(|object| object.placements.keys()).filter(is_gone);
            concerned.extend(gone.chain(new.into_iter().flat_map(due_members)).cloned());
        }
        concerned
    }

    fn or_record<T: Default>(&self, result: rusqlite::Result<T>) -> T {
        result.unwrap_or_else(|error| {
            *self.error.borrow_mut() = Some(error.to_string());
            T::default()
        })
    }

    fn read<T>(&self, key: &Key, part: fn(&PackedObject) -> T) -> Option<T> {
        if let Some(object) = self.changed.get(key) {
            return object.as_ref().map(part);
        }
        let mut loaded = self.loaded.borrow_mut();
        loaded
            .entry(key.clone())
            .or_insert_with(|| self.or_record(rows::get_packed(self.connection, key)))
            .as_ref()
            .map(part)
    }
}

impl PackedView for Tables<'_> {
    fn object(&self, key: &Key) -> Option<PackedObject> {
        self.read(key, PackedObject::clone)
    }

    fn versions(&self, key: &Key) -> Option<(Version, Revision)> {
        self.read(key, |object| versions(&object.bare))
    }

    fn keys_placed_on(&self, member: &MemberName) -> Vec<Key> {
        let mut keys = self.or_record(rows::placed_on(self.connection, member.as_str()));
        keys.extend(self.changed.keys().cloned());
        keys
    }
}
