//! The replies to recent requests, so that a retry is not applied again.

use std::collections::{HashMap, VecDeque};

use rusqlite::Connection;
use sha2::{Digest, Sha256};

use seedbed_model::{Reply, Revision, decode};

/// The number of entries for which a retry is recognised. Calls time out long before that.
const KEPT: u64 = 32_768;
/// Old receipts are removed from the file in steps of this many entries, on every member at the same entry.
const SWEEP: u64 = 1024;

/// The digest of a request id.
pub(super) type RequestDigest = [u8; 16];

/// The replies to the newest requests.
#[derive(Default)]
pub(super) struct Receipts {
    /// With the entry of the request; `None` for the usual reply, `Applied` at that entry.
    replies: HashMap<RequestDigest, (u64, Option<Reply>)>,
    order: VecDeque<(u64, RequestDigest)>,
}

impl Receipts {
    /// Loads them after a start or a snapshot.
    pub(super) fn load(connection: &Connection) -> rusqlite::Result<Self> {
        let mut receipts = Self::default();
        let mut statement =
            connection.prepare("SELECT idx, request, reply FROM entries WHERE request IS NOT NULL ORDER BY idx")?;
        let mut rows = statement.query([])?;
        while let Some(row) = rows.next()? {
            let index = row.get::<_, i64>(0)?.cast_unsigned();
            let reply = match row.get_ref(2)?.as_str_or_null()? {
                Some(text) => Some(decode::text(text).map_err(|error| {
                    rusqlite::Error::FromSqlConversionFailure(2, rusqlite::types::Type::Text, Box::new(error))
                })?),
                None => None,
            };
            receipts.insert(index, row.get(1)?, reply);
        }
        Ok(receipts)
    }

    /// The first reply to a request.
    pub(super) fn get(&self, request: &RequestDigest) -> Option<Reply> {
        let (index, reply) = self.replies.get(request)?;
        Some(reply.clone().unwrap_or(Reply::Applied { revision: Revision(*index) }))
    }

    /// Stores the reply to the request in the entry `index`.
    pub(super) fn insert(&mut self, index: u64, request: RequestDigest, reply: Option<Reply>) {
        self.replies.insert(request, (index, reply));
        self.order.push_back((index, request));
    }

    /// Removes the receipts that expire at the entry `index`. They expire at the same entry on every member, however
    /// the entries are batched: a retry must have the same effect everywhere.
    pub(super) fn expire(&mut self, index: u64) {
        let oldest = oldest_kept(index);
        while let Some((at, request)) = self.order.front().copied().filter(|(at, _)| *at < oldest) {
            self.order.pop_front();
            if self.replies.get(&request).is_some_and(|(newest, _)| *newest == at) {
                self.replies.remove(&request);
            }
        }
    }
}

/// The oldest entry whose receipt is kept at the entry `index`. It moves in steps.
pub(super) fn oldest_kept(index: u64) -> u64 {
    (index / SWEEP * SWEEP).saturating_sub(KEPT)
}

/// The entry before which all rows expire, if the entries from `first` to `last` pass a step.
pub(super) fn expiring(connection: &Connection, first: u64, last: u64) -> rusqlite::Result<Option<u64>> {
    let kept = oldest_kept(last);
    Ok((kept > oldest_kept(first.saturating_sub(1)) && !is_skipped(connection, kept)?).then_some(kept))
}

/// Whether a recovery has skipped the entries before `index`. The audit log from before it is not that old, and stays.
fn is_skipped(connection: &Connection, index: u64) -> rusqlite::Result<bool> {
    let mut near = connection.prepare_cached("SELECT 1 FROM entries WHERE idx >= ?1 AND idx < ?2")?;
    Ok(!near.exists([index.saturating_sub(KEPT).cast_signed(), index.cast_signed()])?)
}

/// The digest of a request id.
pub(super) fn digest(request: &str) -> RequestDigest {
    let mut short = RequestDigest::default();
    short.copy_from_slice(&Sha256::digest(request)[..16]);
    short
}

/// The stored form of a reply: `None` for the usual one.
pub(super) fn stored(reply: &Reply, index: u64) -> Option<Reply> {
    (*reply != Reply::Applied { revision: Revision(index) }).then(|| reply.clone())
}
