//! The verbs of `seedbed backup` for the backups in targets.

use std::path::{Path, PathBuf};

use clap::{Args, Subcommand};
use hyper::Method;
use seedbed_api::backup_targets::{
    BackupRestorePost, BackupSelector, BackupVerifyPost, RestoreCancelPost, RetainedBackup, TargetBackup,
};
use seedbed_kinds::backups::BackupStatus;
use serde_json::{Value, json};

use super::selection::{BackupObject, OneBackup, with_selector};
use crate::backup_format::{BackupFormat, read_export};
use crate::command::database::backup as database;
use crate::instance::follow_operation;
use crate::session::{Session, failure};
use seedbed_api::paths;
use seedbed_commands::download::download;
use seedbed_model::{ByteSize, suggest};
use seedbed_status::backups::BackupOverview;
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::screen::Table;

// A docstring here would replace the help of `seedbed backup`.
#[derive(Subcommand, Debug)]
pub enum StoredVerb {
    /// Show the age of each object's last good backup, and what fails
    Status,
    /// Back up an instance, a volume or the database to its backup target now
    Create(BackupObject),
    /// List the backups in backup targets; without arguments, the backups of the database that this member keeps
    #[command(visible_alias = "ls")]
    List {
        #[command(flatten)]
        object: BackupObject,
        /// The backups of all objects, also of deleted ones and of other clusters
        #[arg(long, conflicts_with_all = ["name", "volume", "database"])]
        all: bool,
    },
    /// Restore an instance with its volumes, or a volume, from a backup target
    Restore(BackupRestoreArgs),
    /// Cancel a restore that fails, or that an object waits for
    Cancel {
        #[command(flatten)]
        object: BackupObject,
        /// Let an object that has no files begin without those of its backups
        #[arg(long)]
        start_empty: bool,
    },
    /// Copy a file out of a backup, or a directory as a tar archive
    Pull {
        #[command(flatten)]
        backup: OneBackup,
        /// The path in the instance or volume
        #[arg(long, value_name = "PATH", required_unless_present = "database")]
        path: Option<String>,
        /// The file to write, which must not exist; without it, standard output
        #[arg(long, value_name = "FILE")]
        file: Option<PathBuf>,
    },
    /// Restore a backup into a scratch volume and compare it; or check an export or a backup of the database
    ///
    /// An argument that names a file, or has a dot or a slash in it, is checked without a daemon. An uncompressed export
    /// has no checksum of its contents.
    Verify {
        #[command(flatten)]
        backup: OneBackup,
        /// The storage pool of the scratch volume; without it, the pool that the files were in
        #[arg(long, short, value_name = "POOL")]
        storage: Option<String>,
    },
    /// Show which backups of an object its rules keep, and why; it deletes nothing
    Retention {
        #[command(flatten)]
        object: BackupObject,
        /// Try these rules instead of the declared ones, as in within=2d,daily=7
        #[arg(long, value_name = "RULES")]
        keep: Option<String>,
    },
    /// Delete one backup from its target, and free its data
    Delete {
        /// The id of the backup
        id: String,
        /// The backup target; without it, all are searched
        #[arg(long, value_name = "TARGET")]
        from: Option<String>,
    },
}

/// The arguments of `seedbed backup restore`.
#[derive(Args, Debug)]
pub struct BackupRestoreArgs {
    #[command(flatten)]
    backup: OneBackup,
    /// Create a copy of this name; its volumes are named NAME-VOLUME
    #[arg(long = "as", value_name = "NAME", conflicts_with = "overwrite")]
    new_name: Option<String>,
    /// Replace the files of the existing object; an instance is stopped for it, and started again
    #[arg(long)]
    overwrite: bool,
    /// Let backups.keep also delete the backups that other clusters made of the object before this restore
    #[arg(long, conflicts_with = "new_name")]
    take_over: bool,
    /// The member of a new object
    #[arg(long, value_name = "MEMBER")]
    target: Option<String>,
    /// The storage pool of a new object and its volumes
    #[arg(long, short, value_name = "POOL")]
    storage: Option<String>,
}

/// Runs it.
///
/// # Errors
/// An error of the daemon, of the target, or of the file.
pub async fn run(verb: &StoredVerb, session: &Session) -> Result<Exit, Failure> {
    match verb {
        StoredVerb::Status => return status(session).await,
        StoredVerb::Create(object) => create(object, session).await?,
        StoredVerb::List { object, all: false } if !object.is_named() && object.from.is_none() => {
            return database::list(session);
        }
        StoredVerb::List { object, .. } => list(object, session).await?,
        StoredVerb::Retention { object, keep } => retention(object, keep.as_deref(), session).await?,
        StoredVerb::Restore(args) => restore(args, session).await?,
        StoredVerb::Cancel { object, start_empty } => {
            let post = RestoreCancelPost { object: object.selector()?.object, start_empty: *start_empty };
            session.change(Method::POST, paths::BACKUP_CANCEL, &json!(post), None).await?;
            session.screen.say(&format!("The restore of {} is cancelled", post.object));
        }
        StoredVerb::Pull { backup, path, file } => {
            pull(backup, path.as_deref().unwrap_or_default(), file.as_deref(), session).await?
        }
        StoredVerb::Verify { backup, storage } => verify(backup, storage.as_deref(), session).await?,
        StoredVerb::Delete { id, from } => {
            let selector =
                BackupSelector { backup: id.clone(), from: from.clone().unwrap_or_default(), object: String::new() };
            work(
                session,
                (Method::DELETE, &with_selector(paths::BACKUPS, &selector)),
                &Value::Null,
                "Deleting the backup",
            )
            .await?;
            session.screen.say(&format!("Backup {id} deleted"));
        }
    }
    Ok(Exit::Done)
}

/// Runs an operation, and returns its result. Ctrl-C cancels it, if it can be cancelled.
pub(super) async fn work(
    session: &Session,
    (method, path): (Method, &str),
    body: &Value,
    doing: &str,
) -> Result<Value, Failure> {
    let body = if body.is_null() { bytes::Bytes::new() } else { body.to_string().into() };
    let answer = session.client.send(method, path, body).await.map_err(failure)?;
    let ended = tokio::select! {
        ended = follow_operation(session, &answer, doing) => ended,
        _ = tokio::signal::ctrl_c() => {
            let cancelled = session.client.delete::<Value>(&answer.operation().unwrap_or_default()).await;
            let text = if cancelled.is_ok() {
                "it is cancelled".to_owned()
            } else {
                format!("it continues in the cluster; see: {}", suggest!("status"))
            };
            return Err(Failure::new(Exit::Failed, format!("{doing}: {text}")));
        }
    };
    let cancelled = |failure: Failure| {
        if failure.message.is_empty() {
            Failure::new(Exit::Failed, format!("{doing}: it was cancelled"))
        } else {
            failure
        }
    };
    let mut result = ended.map_err(cancelled)?.metadata.unwrap_or_default();
    result.retain(|name, _| !name.ends_with("_progress"));
    Ok(result.into())
}

/// Prints a result for programs, or a line for people.
pub fn report(result: &Value, line: &str, session: &Session) -> Result<(), Failure> {
    if session.screen.format.is_for_programs() {
        session.screen.write_value(result)
    } else {
        session.screen.write(&format!("{line}\n"))
    }
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

async fn create(object: &BackupObject, session: &Session) -> Result<(), Failure> {
    let selector = object.selector()?;
    let mut made = work(session, (Method::POST, paths::BACKUPS), &json!(selector), "Backing up").await?;
    if selector.object == seedbed_api::backup_targets::DATABASE_OBJECT {
        made["object"] = json!(selector.object);
    }
    let [all, added] = ["bytes", "added_bytes"].map(|field| ByteSize(made[field].as_u64().unwrap_or_default()));
    let [id, object, target] = ["id", "object", "target"].map(|field| text(&made[field]));
    report(&made, &format!("Backup {id} of {object} is in {target}: {all}, of which {added} were new"), session)
}

async fn restore(args: &BackupRestoreArgs, session: &Session) -> Result<(), Failure> {
    if let Some(file) = args.backup.object.name.as_ref().filter(|name| name.contains(['/', '.'])) {
        BackupFormat::refuse_others(Path::new(file), None)?;
    }
    let [name, member, pool] = [&args.new_name, &args.target, &args.storage].map(|it| it.clone().unwrap_or_default());
    let post = BackupRestorePost {
        selector: args.backup.selector()?,
        name,
        member,
        pool,
        overwrite: args.overwrite,
        take_over: args.take_over,
    };
    let done = work(session, (Method::POST, paths::BACKUP_RESTORE), &json!(post), "Restoring").await?;
    let objects: Vec<&str> = done["restored"].as_array().into_iter().flatten().map(text).collect();
    let [id, taken_at] = ["id", "taken_at"].map(|field| text(&done["backup"][field]));
    report(&done, &format!("Restored from the backup {id} of {taken_at}: {}", objects.join(", ")), session)
}

async fn verify(backup: &OneBackup, pool: Option<&str>, session: &Session) -> Result<(), Failure> {
    let is_file = |name: &&String| name.contains(['/', '.']) || Path::new(name).is_file();
    if let Some(file) = backup.object.name.as_ref().filter(is_file) {
        return verify_file(Path::new(file), session);
    }
    let post = BackupVerifyPost { selector: backup.selector()?, pool: pool.unwrap_or_default().to_owned() };
    let done = work(session, (Method::POST, paths::BACKUP_VERIFY), &json!(post), "Verifying").await?;
    let [id, object, taken_at] = ["id", "object", "taken_at"].map(|field| text(&done["backup"][field]));
    report(&done, &format!("Backup {id} of {object}, taken {taken_at}, is intact"), session)
}

fn verify_file(file: &Path, session: &Session) -> Result<(), Failure> {
    if BackupFormat::of(file) != Some(BackupFormat::Export) {
        BackupFormat::refuse_others(file, Some(BackupFormat::Database))?;
        return database::verify(file, session);
    }
    let name = file.display();
    let entries = read_export(file)
        .map_err(|why| Failure::new(Exit::Failed, format!("the export {name} cannot be used: {why}")))?;
    report(
        &json!({"format": "export", "entries": entries}),
        &format!("{name} is an export, and all its {entries} entries can be read"),
        session,
    )
}

async fn list(object: &BackupObject, session: &Session) -> Result<(), Failure> {
    let all = || Ok(BackupSelector { from: object.from.clone().unwrap_or_default(), ..BackupSelector::default() });
    let path = with_selector(paths::BACKUPS, &if object.is_named() { object.selector() } else { all() }?);
    let backups: Vec<TargetBackup> = session.client.get(&path).await.map_err(failure)?;
    let mut table = Table::new(["ID", "TAKEN", "OBJECT", "VOLUMES", "MEMBER", "TARGET"]);
    for TargetBackup { id, taken_at, object, volumes, member, target, .. } in &backups {
        table.push([id, taken_at, object, &volumes.join(", "), member, target]);
    }
    // The listing has just recorded what it could not read.
    let objects = session.client.objects(&[]).await.map_err(failure)?.objects;
    for error in objects.iter().filter_map(|it| BackupStatus::of(it)?.listing_error) {
        session.screen.say(&format!("warning: {error}; see: {}", suggest!("backup status")));
    }
    session.screen.write_table(&table, &json!(backups))
}

async fn retention(object: &BackupObject, keep: Option<&str>, session: &Session) -> Result<(), Failure> {
    let keep = keep.map(|rules| format!("&keep={}", paths::escape(rules))).unwrap_or_default();
    let path = with_selector(paths::BACKUP_RETENTION, &object.selector()?) + &keep;
    let rows: Vec<RetainedBackup> = session.client.get(&path).await.map_err(failure)?;
    let mut table = Table::new(["ID", "TAKEN", "TARGET", "CLUSTER", "VERDICT", "REASONS"]);
    for RetainedBackup { backup, kept_by } in &rows {
        let verdict = if kept_by.is_empty() { "delete" } else { "keep" };
        table.push([&backup.id, &backup.taken_at, &backup.target, &backup.cluster, verdict, &kept_by.join(", ")]);
    }
    session.screen.write_table(&table, &json!(rows))
}

async fn status(session: &Session) -> Result<Exit, Failure> {
    let overview = BackupOverview::of(&session.client.objects(&[]).await.map_err(failure)?.objects);
    let time = session.skew().await.display_time();
    let mut table = Table::new(["OBJECT", "TARGET", "STATE", "LAST GOOD", "NEXT", "VERIFIED"]);
    for row in &overview.rows {
        let [due, verified] =
            [row.status.due, row.status.verified_at].map(|at| at.map(|at| time.when(at)).unwrap_or_default());
        let next = row.status.within.as_ref().map_or(due, |instance| format!("with {instance}"));
        table.push([&row.name(), &row.status.target, row.state(&time), &row.age(&time), &next, &verified]);
    }
    session.screen.write_table(&table, &overview.json(&time))?;
    for row in overview.rows.iter().filter(|row| row.status.within.is_none()) {
        for warning in row.status.good().iter().flat_map(|last| &last.warnings) {
            session.screen.say(&format!("warning: in the last backup of {}, {warning}", row.name()));
        }
    }
    let problems = overview.problem_lines(&time);
    problems.iter().for_each(|line| session.screen.say(line));
    Ok(if problems.is_empty() { Exit::Done } else { Exit::NotConverged })
}

async fn pull(backup: &OneBackup, path: &str, file: Option<&Path>, session: &Session) -> Result<(), Failure> {
    let path = format!("{}&path={}", with_selector(paths::BACKUP_FILE, &backup.selector()?), paths::escape(path));
    download(&path, file, session).await
}
