//! `seedbed backup`, and instances as LXD's backup files. `seedbed storage volume` does the same for volumes.

mod selection;
pub mod stored;
mod target;

use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::{Args, Subcommand};
use hyper::header::CONTENT_TYPE;
use hyper::{Method, Request};
use serde_json::{Value, json};
use tokio::fs::{File, OpenOptions};

use super::database::backup as database;
use crate::backup_format::BackupFormat;
use crate::instance::{InProject, follow_operation, operate};
use crate::session::{Session, failure};
use seedbed_api::{BackupsPost, paths};
use seedbed_client::{BodyReader, body, reader_body};
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;

/// How long a member keeps a backup that this command could not delete.
const KEPT: Duration = Duration::from_secs(24 * 3600);

/// The arguments of `seedbed backup`.
#[derive(Args, Debug)]
pub struct BackupArgs {
    #[command(subcommand)]
    verb: BackupVerb,
}

#[derive(Subcommand, Debug)]
enum BackupVerb {
    #[command(flatten)]
    Stored(stored::StoredVerb),
    /// Manage the backup targets
    #[command(subcommand)]
    Target(target::TargetVerb),
    /// Write the database of the cluster to a file, while the cluster runs
    ///
    /// The file has all objects with their secrets, but not the files of instances, volumes and images. To bring it back:
    /// seedbed restore --database FILE
    Database {
        /// The file, which must not exist
        file: PathBuf,
    },
    /// Write an instance with its snapshots to a file
    Export {
        /// The instance
        name: String,
        #[command(flatten)]
        to: ToFile,
        #[command(flatten)]
        place: InProject,
    },
    /// Create an instance from an export of Seedbed or LXD
    Import {
        #[command(flatten)]
        from: FromFile,
        /// The storage pool of its root; that of its devices and profiles by default
        #[arg(long, short, value_name = "POOL")]
        storage: Option<String>,
        /// The member; by default the one that receives the request
        #[arg(long, value_name = "MEMBER")]
        target: Option<String>,
        #[command(flatten)]
        place: InProject,
    },
}

/// A backup that is to be written.
#[derive(Args, Debug)]
pub struct ToFile {
    /// The file, which must not exist
    file: PathBuf,
    /// Leave the snapshots out
    #[arg(long)]
    no_snapshots: bool,
    /// gzip, bzip2 or none
    #[arg(long, value_name = "NAME")]
    compression: Option<String>,
}

/// A backup that is to be read.
#[derive(Args, Debug)]
pub struct FromFile {
    /// The file
    file: PathBuf,
    /// The new name; that in the file by default
    name: Option<String>,
}

/// Runs it.
///
/// # Errors
/// An error of the daemon, or of the file.
pub async fn run(args: &BackupArgs, session: &Session) -> Result<Exit, Failure> {
    match &args.verb {
        BackupVerb::Stored(verb) => return stored::run(verb, session).await,
        BackupVerb::Target(verb) => target::run(verb, session).await?,
        BackupVerb::Database { file } => database::write(file, session).await?,
        BackupVerb::Export { name, to, place } => to.export(|below| place.one(name, below, &[]), session).await?,
        BackupVerb::Import { from, storage, target, place } => {
            let query = Vec::from_iter(target.iter().map(|target| format!("target={}", paths::escape(target))));
            from.import(&place.all(&query), storage.as_deref(), session).await?;
        }
    }
    Ok(Exit::Done)
}

impl ToFile {
    /// Writes the backup of an object. `path` gives the path of what is below that.
    ///
    /// # Errors
    /// An error of the daemon, or of the file. No file is left then.
    pub async fn export(&self, path: impl Fn(&str) -> String, session: &Session) -> Result<(), Failure> {
        // It has every secret that is in the instance.
        let opened = OpenOptions::new().write(true).create_new(true).mode(0o600).open(&self.file).await;
        let file = opened.map_err(|cause| unwritten(&self.file, &cause))?;
        if let Err(failure) = self.fill(file, path, session).await {
            let _gone_or_left = std::fs::remove_file(&self.file);
            return Err(failure);
        }
        session.screen.say(&format!("The backup is in {}", self.file.display()));
        Ok(())
    }

    async fn fill(&self, mut file: File, path: impl Fn(&str) -> String, session: &Session) -> Result<(), Failure> {
        let post = BackupsPost {
            name: uuid::Uuid::new_v4().to_string(),
            expires_at: Some((jiff::Timestamp::now() + KEPT).to_string()),
            instance_only: self.no_snapshots,
            volume_only: self.no_snapshots,
            optimized_storage: false,
            compression_algorithm: self.compression.clone().unwrap_or_default(),
        };
        operate(session, (Method::POST, &path("/backups")), &json!(post), "Packing the backup").await?;
        let backup = format!("/backups/{}", post.name);
        let fetched = async {
            let request = Request::get(path(&format!("{backup}/export"))).body(body(bytes::Bytes::new()));
            let request = request.map_err(|cause| Failure::because("ask for the backup", &cause))?;
            let mut bytes = BodyReader::new(session.client.download(request).await.map_err(failure)?.into_body());
            let copied = tokio::io::copy(&mut bytes, &mut file).await;
            copied.and(file.sync_all().await).map_err(|cause| unwritten(&self.file, &cause))
        };
        let fetched = fetched.await;
        let _it_expires = operate(session, (Method::DELETE, &path(&backup)), &Value::Null, "Cleaning up").await;
        fetched
    }
}

impl FromFile {
    /// Sends the backup to the collection at `path`.
    ///
    /// # Errors
    /// An error of the daemon, or of the file.
    pub async fn import(&self, path: &str, pool: Option<&str>, session: &Session) -> Result<(), Failure> {
        BackupFormat::refuse_others(&self.file, Some(BackupFormat::Export))?;
        let shown = self.file.display();
        let file = File::open(&self.file).await.map_err(|cause| Failure::because(format!("read {shown}"), &cause))?;
        let request = Request::post(path)
            .header(CONTENT_TYPE, "application/octet-stream")
            .header("x-lxd-name", self.name.as_deref().unwrap_or_default())
            .header("x-lxd-pool", pool.unwrap_or_default())
            .body(reader_body(file))
            .map_err(|cause| Failure::because("send the backup", &cause))?;
        let answer = session.client.upload(request).await.map_err(failure)?;
        follow_operation(session, &answer, "Unpacking the backup").await?;
        session.screen.say(&format!("{shown} is imported"));
        Ok(())
    }
}

fn unwritten(file: &Path, cause: &std::io::Error) -> Failure {
    Failure::because(format!("write the backup to {}", file.display()), cause)
}
