//! Remembers the server of a site in a repository, so that no commit sends a restarted controller to another one.

use std::fs;
use std::io::{self, ErrorKind, Write as _};
use std::path::PathBuf;

use crate::remote::REMOTES;
use seedbed_gitops::Digest;
use seedbed_manifest::sites::{SITES_FILE, Site};
use seedbed_model::{printable, text_file, words};
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;

const OTHER_WAYS: &str = "name a writable directory in SEEDBED_CONF, or the server with --remote";

/// The file that names the server of one site.
pub struct ServerRecord<'a> {
    site: &'a Site,
    dir: PathBuf,
    file: PathBuf,
}

/// The server of a site, as messages and records name it.
pub fn server_of(site: &Site) -> &str {
    site.remote.as_deref().unwrap_or("the local daemon")
}

impl<'a> ServerRecord<'a> {
    /// That of a site in the repository at this URL.
    pub fn of(site: &'a Site, url: &str) -> Result<Self, Failure> {
        let dir = REMOTES.followed_sites().ok_or_else(|| Failure::usage("HOME is not set").hint(OTHER_WAYS))?;
        let repository = url.trim_end_matches('/').trim_end_matches(".git");
        let file = dir.join(format!("{}-{}", site.name, Digest::of_bytes(repository.as_bytes()).short()));
        Ok(Self { site, dir, file })
    }

    /// Refuses a site that has another server than the recorded one. Returns whether there is a record.
    pub fn check(&self) -> Result<bool, Failure> {
        let recorded = match text_file::read(&self.file) {
            Ok(text) => text,
            Err(cause) if cause.kind() == ErrorKind::NotFound => return Ok(false),
            Err(cause) => return Err(Failure::because(format!("read {}", self.file.display()), &cause)),
        };
        if recorded.trim() == server_of(self.site) {
            return Ok(true);
        }
        let text = format!(
            "{SITES_FILE} now gives the site {} to {}, and this machine has followed it on {}",
            self.site.name,
            server_of(self.site),
            printable(recorded.trim())
        );
        Err(Failure::new(Exit::Refused, text)
            .untouched("Nothing was sent to any server.")
            .hint(format!("if that is intended: {}", self.removal())))
    }

    /// The command with which a person accepts another server.
    pub fn removal(&self) -> String {
        words!("rm {}", self.file.display()).line()
    }

    /// Writes the record, whole or not at all.
    pub fn store(&self) -> Result<(), Failure> {
        let write = || -> io::Result<()> {
            fs::create_dir_all(&self.dir)?;
            let mut draft = tempfile::NamedTempFile::new_in(&self.dir)?;
            writeln!(draft, "{}", server_of(self.site))?;
            draft.as_file().sync_all()?;
            draft.persist(&self.file)?;
            Ok(())
        };
        write().map_err(|cause| Failure::because(format!("write {}", self.file.display()), &cause).hint(OTHER_WAYS))
    }
}
