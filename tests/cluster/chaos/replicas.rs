//! What the members have on their disks, read without their help.

use std::collections::BTreeMap;
use std::fs;

use rusqlite::Connection;

use crate::lab::Node;

/// Every stored byte of the state. The ids of rows, and entries that only mark progress, are left out: they are not replicated.
const STATE: &str = "
    WITH named AS (SELECT *, concat_ws(char(9), kind, project, name, location) AS key FROM objects)
    SELECT concat_ws(char(9), key, source, created, record) FROM named
    UNION ALL SELECT concat_ws(char(9), key, member, due, it.record) FROM placements it JOIN named ON named.id = object
    UNION ALL SELECT concat_ws(char(9), key, it.kind, it.name) FROM object_references it JOIN named ON named.id = object
    UNION ALL SELECT concat_ws(char(9), idx, term, leader, revision, hex(request), reply) FROM entries WHERE request NOT NULL
    UNION ALL SELECT record FROM membership
    ORDER BY 1";

/// The database of one member.
pub struct Replica {
    pub rows: Vec<String>,
    /// The terms of the entries that it has applied, each with the leader that wrote them.
    pub leaders: Vec<(i64, i64)>,
}

impl Replica {
    /// Reads a copy; `None` when that was torn by a write.
    pub fn of(node: &Node) -> Option<Self> {
        let copy = tempfile::tempdir().expect("a directory");
        for file in ["state.db", "state.db-wal"] {
            fs::copy(node.state_dir.join("database").join(file), copy.path().join(file)).ok()?;
        }
        let read = Connection::open(copy.path().join("state.db")).and_then(|database| Self::read(&database));
        read.inspect_err(|error| println!("the database of {}: {error}", node.name)).ok()
    }

    fn read(database: &Connection) -> rusqlite::Result<Self> {
        let mut state = database.prepare(STATE)?;
        let rows = state.query_map([], |row| row.get::<_, String>(0))?.collect::<Result<Vec<_>, _>>()?;
        let mut entries = database.prepare("SELECT DISTINCT term, leader FROM entries")?;
        let leaders = entries.query_map([], |row| Ok((row.get::<_, i64>(0)?, row.get::<_, i64>(1)?)))?;
        let leaders = leaders.collect::<Result<Vec<_>, _>>()?;
        Ok(Self { rows, leaders })
    }
}

/// A term in which entries of two leaders were applied, on one member or on different ones. openraft lets a second
/// candidate win a term, so what must hold is that only one of them commits.
pub fn term_with_two_leaders(replicas: &[Replica]) -> Option<i64> {
    let mut known: BTreeMap<i64, i64> = BTreeMap::new();
    let mut all = replicas.iter().flat_map(|replica| replica.leaders.iter().copied());
    all.find(|(term, leader)| *known.entry(*term).or_insert(*leader) != *leader).map(|(term, _)| term)
}

#[test]
fn a_second_leader_of_a_term_is_found() {
    let of = |leaders: &[(i64, i64)]| Replica { rows: Vec::new(), leaders: leaders.to_vec() };
    assert_eq!(term_with_two_leaders(&[of(&[(1, 1), (2, 7)]), of(&[(2, 7)])]), None);
    assert_eq!(term_with_two_leaders(&[of(&[(1, 1), (2, 7)]), of(&[(2, 9)])]), Some(2));
}
