//! The size of each entry that the log holds.

use std::collections::VecDeque;

use rusqlite::Connection;
use tokio::sync::watch;

/// The sizes of the entries, in the order of the log.
#[derive(Default)]
pub(super) struct EntrySizes {
    /// The index of the first one.
    first: u64,
    sizes: VecDeque<u32>,
    total: u64,
    /// A limit, and the watch that gets the total after each append beyond it.
    watched: Option<(u64, watch::Sender<u64>)>,
}

impl EntrySizes {
    /// Reads them from the file. SQLite knows the length of a value without reading the value.
    pub(super) fn load(connection: &Connection) -> rusqlite::Result<Self> {
        let mut statement = connection.prepare("SELECT idx, length(entry) FROM log ORDER BY idx")?;
        let (mut rows, mut sizes) = (statement.query([])?, Self::default());
        while let Some(row) = rows.next()? {
            sizes.push(row.get::<_, i64>(0)?.cast_unsigned(), row.get(1)?);
        }
        Ok(sizes)
    }

    /// A watch on the total, which changes only while that exceeds `limit`.
    pub(super) fn watch(&mut self, limit: u64) -> watch::Receiver<u64> {
        self.watched.insert((limit, watch::Sender::new(self.total))).1.subscribe()
    }

    pub(super) fn push(&mut self, index: u64, bytes: u32) {
        if self.sizes.is_empty() {
            self.first = index;
        }
        self.sizes.push_back(bytes);
        self.total += u64::from(bytes);
        if let Some((_, watch)) = self.watched.as_ref().filter(|(limit, _)| self.total > *limit) {
            watch.send_replace(self.total);
        }
    }

    /// Forgets the entries from `index` on.
    pub(super) fn truncate(&mut self, index: u64) {
        let kept = self.count_before(index);
        self.total -= self.sizes.drain(kept..).map(u64::from).sum::<u64>();
    }

    /// Forgets the entries up to and including `index`.
    pub(super) fn purge(&mut self, index: u64) {
        let gone = self.count_before(index + 1);
        self.total -= self.sizes.drain(..gone).map(u64::from).sum::<u64>();
        self.first += gone as u64;
    }

    /// The last entry that is followed by at least so many bytes.
    pub(super) fn last_before_newest(&self, bytes: u64) -> Option<u64> {
        let following = self.sizes.iter().scan(self.total, |left, size| {
            *left -= u64::from(*size);
            Some(*left)
        });
        (self.first..).zip(following).take_while(|(_, left)| *left >= bytes).last().map(|(index, _)| index)
    }

    fn count_before(&self, index: u64) -> usize {
        usize::try_from(index.saturating_sub(self.first)).unwrap_or(usize::MAX).min(self.sizes.len())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_total_follows_appends_truncations_and_purges() {
        let mut sizes = EntrySizes::default();
        let grown = sizes.watch(45);
        (7..11).for_each(|index| sizes.push(index, 10));
        assert!(!grown.has_changed().expect("a watch"));
        sizes.push(11, 10);
        assert_eq!(*grown.borrow(), 50);
        assert_eq!([15, 20, 41].map(|bytes| sizes.last_before_newest(bytes)), [Some(9), Some(9), None]);
        sizes.truncate(11);
        sizes.purge(7);
        assert_eq!((sizes.total, sizes.last_before_newest(10)), (30, Some(9)));
        // A snapshot of another member replaces all of it.
        sizes.purge(100);
        (101..103).for_each(|index| sizes.push(index, 5));
        assert_eq!((sizes.total, sizes.last_before_newest(5)), (10, Some(101)));
    }
}
