//! Pauses a starting container after liblxc has set up its namespaces, and before its init runs.
//!
//! The daemon mounts disks during that pause, exactly as it does in a running container. So liblxc, which AppArmor confines,
//! mounts none of them, and no other mount namespace keeps a volume busy. The other side of both pipes is `hook.sh`.

use std::io;
use std::path::PathBuf;

use rustix::fs::{CWD, FileType, Mode, mknodat};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::unix::pipe::{OpenOptions, Receiver, Sender};

use crate::containers::record::Folder;
use crate::files::gone;
use crate::process::Process;

/// The gate of one start. If it is dropped unopened, as when the daemon dies, the start fails.
pub struct StartGate {
    paused: BufReader<Receiver>,
    resume: Sender,
    paths: [PathBuf; 2],
}

impl StartGate {
    /// Makes the pipes in the container's folder.
    pub fn new(folder: &Folder) -> io::Result<Self> {
        let paths = ["paused", "resume"].map(|name| folder.path(name));
        for path in &paths {
            gone(std::fs::remove_file(path))?;
            mknodat(CWD, path, FileType::Fifo, Mode::RUSR | Mode::WUSR, 0)?;
        }
        let mut options = OpenOptions::new();
        options.read_write(true);
        let (paused, resume) = (options.open_receiver(&paths[0])?, options.open_sender(&paths[1])?);
        Ok(Self { paused: BufReader::new(paused), resume, paths })
    }

    /// Waits until the container has paused, and returns the process that is about to become its init.
    pub async fn paused(&mut self) -> io::Result<Process> {
        let mut stat = String::new();
        self.paused.read_line(&mut stat).await?;
        Process::of_stat(&stat).ok_or_else(|| io::Error::other("its first process has ended"))
    }

    /// Lets the container run its init.
    pub async fn open(&mut self) -> io::Result<()> {
        self.resume.write_all(b"\n").await
    }
}

impl Drop for StartGate {
    fn drop(&mut self) {
        for path in &self.paths {
            let _the_next_start_removes_it = std::fs::remove_file(path);
        }
    }
}
