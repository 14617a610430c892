//! The newest records of the log, in memory. Keeping all of them is the task of the service manager.

use std::collections::VecDeque;

use seedbed_api::{LogLevel, LogRecord, MemberLog};
use seedbed_model::{MemberName, Timestamp};

/// How many records are kept.
const RECORDS_MAX: usize = 2_000;

/// Which records are wanted.
#[derive(Clone, Copy, Debug, Default)]
pub struct LogFilter<'a> {
    /// Those from this cursor on.
    pub after: Option<u64>,
    /// Those from this time on.
    pub since: Option<Timestamp>,
    /// Those that are at least this severe.
    pub level: Option<LogLevel>,
    /// Those whose message contains this.
    pub text: &'a str,
    /// The newest so many.
    pub limit: Option<usize>,
}

/// A ring of numbered records.
pub struct LogBuffer {
    records: VecDeque<LogRecord>,
    /// The number of the first record ever. Each process has its own, so that the cursor of another is recognised.
    start: u64,
    next: u64,
}

impl LogBuffer {
    /// An empty buffer that counts from `start`.
    pub fn new(start: u64) -> Self {
        Self { records: VecDeque::new(), start, next: start }
    }

    /// Adds a record, in place of the oldest if it is full.
    pub fn push(&mut self, record: LogRecord) {
        if self.records.len() == RECORDS_MAX {
            self.records.pop_front();
        }
        self.records.push_back(record);
        self.next += 1;
    }

    /// The wanted records.
    pub fn read(&self, member: MemberName, filter: &LogFilter<'_>) -> MemberLog {
        let oldest = self.next - self.records.len() as u64;
        let from = match filter.after {
            Some(cursor) if (self.start..=self.next).contains(&cursor) => cursor,
            Some(_) => self.start,
            None => oldest,
        };
        let new = self.records.iter().skip(from.saturating_sub(oldest) as usize);
        let wanted = new.filter(|it| {
            Some(it.at) >= filter.since && Some(it.level) >= filter.level && it.message.contains(filter.text)
        });
        let mut records: Vec<LogRecord> = wanted.rev().take(filter.limit.unwrap_or(RECORDS_MAX)).cloned().collect();
        records.reverse();
        MemberLog {
            member,
            records,
            cursor: self.next,
            dropped: oldest.saturating_sub(from),
            oldest: self.records.front().map(|record| record.at),
            error: None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cursor_gets_each_record_once_and_learns_what_it_has_missed() {
        let mut buffer = LogBuffer::new(100);
        for at in (0..2_010).map(Timestamp) {
            buffer.push(LogRecord { at, level: LogLevel::Info, target: String::new(), message: String::new() });
        }
        let read = |after: Option<u64>| {
            let log = buffer.read(MemberName::from("node1"), &LogFilter { after, ..LogFilter::default() });
            (log.records.len(), log.dropped, log.cursor)
        };
        assert_eq!(read(None), (2_000, 0, 2_110));
        assert_eq!(read(Some(2_108)), (2, 0, 2_110));
        assert_eq!(read(Some(104)), (2_000, 6, 2_110));
        assert_eq!(read(Some(9_999)), (2_000, 10, 2_110), "the cursor of an earlier process");
    }
}
