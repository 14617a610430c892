//! The record of a sandbox, with which another command can end it.

use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use super::member::SandboxMember;
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;

/// The file in the sandbox's directory.
const FILE: &str = "sandbox.json";

/// Everything that a sandbox made outside its directory.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SandboxRecord {
    /// The namespace of the bridge that connects the others.
    pub bridge_namespace: Option<String>,
    /// The members.
    pub members: Vec<SandboxMember>,
    /// Their daemons' processes, in the same order.
    pub pids: Vec<u32>,
}

impl SandboxRecord {
    /// Writes it to the sandbox's directory.
    ///
    /// # Errors
    /// An error of the operating system.
    pub fn write(&self, dir: &Path) -> Result<(), Failure> {
        let file = dir.join(FILE);
        let text = serde_json::to_vec_pretty(self).map_err(std::io::Error::other);
        text.and_then(|text| std::fs::write(&file, text))
            .map_err(|cause| Failure::because(format!("write {}", file.display()), &cause))
    }

    /// Reads it from a sandbox's directory.
    ///
    /// # Errors
    /// When there is no sandbox.
    pub fn read(dir: &Path) -> Result<Self, Failure> {
        let file = dir.join(FILE);
        let text = std::fs::read(&file).map_err(|cause| {
            Failure::because(format!("find a sandbox in {}: {FILE}", dir.display()), &cause)
                .exiting(Exit::NoInput)
                .hint("the directory is the one that `seedbed sandbox --keep` printed")
        })?;
        serde_json::from_slice(&text).map_err(|cause| Failure::because(format!("read {}", file.display()), &cause))
    }

    /// Ends the daemons and their containers, removes the namespaces, and removes the directory.
    ///
    /// # Errors
    /// When the directory cannot be removed.
    pub async fn tear_down(&self, dir: &Path) -> Result<(), Failure> {
        let daemons: Vec<(u32, &Path)> =
            self.pids.iter().copied().zip(self.members.iter().map(|member| member.state_dir.as_path())).collect();
        super::process::end(&daemons).await;
        futures_util::future::join_all(self.members.iter().map(super::container::end_all)).await;
        futures_util::future::join_all(self.members.iter().map(super::container::detach_pools)).await;
        let namespaces = self.members.iter().filter_map(|member| member.namespace.clone());
        super::netns::remove(&namespaces.chain(self.bridge_namespace.clone()).collect::<Vec<_>>()).await;
        std::fs::remove_dir_all(dir).map_err(|cause| Failure::because(format!("remove {}", dir.display()), &cause))
    }

    /// The state directories of the members, which hold their sockets.
    pub fn state_dirs(&self) -> impl Iterator<Item = &PathBuf> {
        self.members.iter().map(|member| &member.state_dir)
    }
}
