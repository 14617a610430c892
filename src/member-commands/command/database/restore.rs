//! `seedbed restore --database`: through the daemon if it runs, and otherwise in its state directory.

use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::Args;
use hyper::Request;
use hyper::header::CONTENT_TYPE;

use super::consent::{execute, local_dir, refused, show};
use crate::backup_format::BackupFormat;
use crate::session::{Session, failure};
use seedbed_api::{RecoveryReport, RestoreOptions, paths};
use seedbed_client::reader_body;
use seedbed_commands::consent::ask;
use seedbed_model::{MemberName, suggest};
use seedbed_recovery::StoppedMember;
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;

const RESTORE_LIMIT: Duration = Duration::from_secs(600);

/// The options of `seedbed restore` for the database.
#[derive(Args, Debug)]
#[group(conflicts_with_all = ["name", "snapshot"])]
pub struct DatabaseRestore {
    /// Restore the whole cluster from this backup of its database; on one member, running or stopped
    #[arg(long, value_name = "FILE")]
    pub database: Option<PathBuf>,
    /// With --database on a new machine: the member that it replaces
    #[arg(long = "as", value_name = "MEMBER", requires = "database")]
    place_of: Option<String>,
    /// With --database on a new machine: its address
    #[arg(long, value_name = "HOST:PORT", requires = "database")]
    address: Option<String>,
    /// With --database: only create a copy for inspection, in a new --state-dir; its daemon changes nothing
    #[arg(long, requires = "database", conflicts_with_all = ["place_of", "address"])]
    inspect: bool,
    /// With --database: do not ask for confirmation
    #[arg(long, requires = "database")]
    yes: bool,
}

impl DatabaseRestore {
    /// Restores the backup in `file`.
    ///
    /// # Errors
    /// When the backup cannot be used here, and when the restore is not confirmed.
    pub async fn run(&self, file: &Path, session: &Session) -> Result<Exit, Failure> {
        BackupFormat::refuse_others(file, Some(BackupFormat::Database))?;
        if self.inspect {
            let dir = local_dir(session)?;
            let info = StoppedMember::inspect(dir, file).map_err(refused)?;
            session.screen.say(&format!(
                "{} has the cluster as of {}, read-only. To serve it: {}",
                dir.display(),
                info.created_at,
                suggest!("daemon --host fake --state-dir {}", dir.display()).plain()
            ));
        } else if session.client.socket().is_some_and(|socket| UnixStream::connect(socket).is_err()) {
            let member = StoppedMember::open_or_create(&session.state_dir).map_err(refused)?;
            let options =
                RestoreOptions { member: self.place_of.clone().map(MemberName), address: self.address.clone() };
            let prepared = member.prepare_restore(file, &options).await.map_err(refused)?;
            execute(&member, prepared, self.yes, session)?;
        } else {
            show(&self.send(file, "confirm=false", session).await?, session)?;
            ask(self.yes, session)?;
            self.send(file, "confirm=true", session).await?;
            session.screen.say(&format!(
                "The database is restored. To see the other members follow: {}",
                suggest!("cluster list")
            ));
        }
        Ok(Exit::Done)
    }

    async fn send(&self, file: &Path, query: &str, session: &Session) -> Result<RecoveryReport, Failure> {
        let bytes = tokio::fs::File::open(file).await;
        let bytes = bytes.map_err(|cause| Failure::because(format!("read {}", file.display()), &cause))?;
        let [member, address] =
            [&self.place_of, &self.address].map(|it| paths::escape(it.as_deref().unwrap_or_default()));
        let request = Request::put(format!("{}?{query}&as={member}&address={address}", paths::DATABASE))
            .header(CONTENT_TYPE, "application/octet-stream")
            .body(reader_body(bytes))
            .map_err(|cause| Failure::because("send the backup", &cause))?;
        session.client.with_timeout(RESTORE_LIMIT).upload(request).await.map_err(failure)?.metadata().map_err(failure)
    }
}
