//! The users and groups of a container, translated to those of the machine and back.

use std::io;
use std::path::Path;

use seedbed_host::{Account, IdMap, IdMapping, IdRange};

/// The whole map of a container.
#[derive(Clone, Debug)]
pub struct ContainerIds(IdMap);

impl ContainerIds {
    /// The map of a container that has one range.
    pub fn of_range(range: IdRange) -> Self {
        Self(IdMap::default().within(range))
    }

    /// The map of a container that has `custom` beside its range. A privileged one has the machine's numbers.
    pub fn of(custom: &IdMap, range: IdRange) -> Self {
        if range == IdRange::MACHINE { Self::of_range(range) } else { Self(custom.within(range)) }
    }

    /// The map that the kernel has for the process with this directory in `/proc`.
    pub fn of_process(process: &Path) -> io::Result<Self> {
        let mapping = |line: &str| {
            let mut numbers = line.split_whitespace().map(|number| number.parse().ok());
            Some(IdMapping { inside: numbers.next()??, outside: numbers.next()??, count: numbers.next()?? })
        };
        let read =
            |file| std::fs::read_to_string(process.join(file)).map(|it| it.lines().filter_map(mapping).collect());
        Ok(Self(IdMap { users: read("uid_map")?, groups: read("gid_map")? }))
    }

    /// A user of the container on the machine.
    pub fn uid_outside(&self, uid: u32) -> Option<u32> {
        self.0.users.iter().find_map(|it| it.on_machine().outside(it.in_container().inside(uid)?))
    }

    /// A group of the container on the machine.
    pub fn gid_outside(&self, gid: u32) -> Option<u32> {
        self.0.groups.iter().find_map(|it| it.on_machine().outside(it.in_container().inside(gid)?))
    }

    /// A user of the machine in the container.
    pub fn uid_inside(&self, uid: u32) -> Option<u32> {
        self.0.users.iter().find_map(|it| it.in_container().outside(it.on_machine().inside(uid)?))
    }

    /// A group of the machine in the container.
    pub fn gid_inside(&self, gid: u32) -> Option<u32> {
        self.0.groups.iter().find_map(|it| it.in_container().outside(it.on_machine().inside(gid)?))
    }

    /// An account of the container on the machine.
    pub fn outside(&self, Account { uid, gid }: Account) -> io::Result<Account> {
        let found = self.uid_outside(uid).zip(self.gid_outside(gid)).map(|(uid, gid)| Account { uid, gid });
        found.ok_or_else(|| io::Error::other("the container has no such `uid` or `gid`"))
    }
}

/// An account of the container with the process `pid`, on the machine.
pub fn account_outside(pid: i32, account: Account) -> io::Result<Account> {
    ContainerIds::of_process(Path::new(&format!("/proc/{pid}")))?.outside(account)
}
