//! `seedbed storage volume snapshot`, `restore`, `rename`, `copy` and `move`.

use clap::{Args, Subcommand};
use hyper::Method;
use serde_json::{Value, json};

use super::{NamedVolume, VolumeScope};
use crate::instance::say_warnings;
use crate::session::{Session, failure};
use seedbed_api::paths;
use seedbed_terminal::failure::Failure;

/// The commands that keep the files of a volume, or take them elsewhere.
#[derive(Subcommand, Debug)]
pub enum CopyVerb {
    /// Create a snapshot of a volume
    Snapshot {
        #[command(flatten)]
        volume: NamedVolume,
        /// The name of the snapshot; snap0, snap1 … without it
        snapshot: Option<String>,
    },
    /// Restore a snapshot; what was written since is lost
    Restore {
        #[command(flatten)]
        volume: NamedVolume,
        /// The snapshot
        snapshot: String,
    },
    /// Rename a volume or a snapshot
    Rename {
        #[command(flatten)]
        volume: NamedVolume,
        /// The new name
        new_name: String,
    },
    /// Copy a volume or a snapshot
    #[command(visible_alias = "cp")]
    Copy {
        #[command(flatten)]
        ends: Ends,
        /// Leave its snapshots out
        #[arg(long)]
        volume_only: bool,
    },
    /// Move a volume with its snapshots to another pool or member
    #[command(visible_alias = "mv")]
    Move(Ends),
}

/// The source and the destination of a copy or a move.
#[derive(Args, Debug)]
pub struct Ends {
    /// The volume
    #[arg(value_name = "POOL/VOLUME", value_parser = in_pool)]
    from: (String, String),
    /// The destination
    #[arg(value_name = "POOL/NAME", value_parser = in_pool)]
    to: (String, String),
    /// The member of the destination; that of the volume by default
    #[arg(long, value_name = "MEMBER")]
    destination_target: Option<String>,
    #[command(flatten)]
    place: VolumeScope,
}

impl Ends {
    /// The member that has the volume, if another one is to get it.
    async fn source_member(&self, session: &Session) -> Result<Option<Value>, Failure> {
        if self.destination_target.is_none() {
            return Ok(None);
        }
        let volume = paths::volume(&self.from.0, self.from.1.split('/').next().unwrap_or_default());
        Ok(session.fetch(&self.place.with_query(volume, &[])).await?.0.get("location").cloned())
    }

    fn destination(&self) -> VolumeScope {
        let target = self.destination_target.as_ref().or(self.place.target.as_ref()).cloned();
        VolumeScope { target, project: self.place.project.clone() }
    }
}

/// Runs it.
///
/// # Errors
/// An error of the daemon.
pub async fn run(verb: &CopyVerb, session: &Session) -> Result<(), Failure> {
    let (method, path, mut body, done) = request(verb);
    if let CopyVerb::Copy { ends, .. } | CopyVerb::Move(ends) = verb
        && let Some(member) = ends.source_member(session).await?
    {
        body["source"]["location"] = member;
    }
    let answer = session.client.send(method, &path, bytes::Bytes::from(body.to_string())).await.map_err(failure)?;
    if let Some(operation) = answer.operation() {
        say_warnings(session, &session.client.wait(&operation).await.map_err(failure)?);
    }
    session.screen.say(&format!("Storage volume {done}"));
    Ok(())
}

/// The method, path and body of the request, and what is said when it is done.
fn request(verb: &CopyVerb) -> (Method, String, Value, String) {
    match verb {
        CopyVerb::Snapshot { volume: NamedVolume { pool, name, place }, snapshot } => {
            let path = place.with_query(format!("{}/snapshots", paths::volume(pool, name)), &[]);
            (Method::POST, path, json!({ "name": snapshot }), format!("{name} has a new snapshot"))
        }
        CopyVerb::Restore { volume, snapshot } => (
            Method::PUT,
            volume.path(),
            json!({ "restore": snapshot }),
            format!("{} restored to {snapshot}", volume.name),
        ),
        CopyVerb::Rename { volume, new_name } => {
            let of_volume = volume.name.split_inclusive('/').next().filter(|start| start.ends_with('/'));
            let name = of_volume.and_then(|start| new_name.strip_prefix(start)).unwrap_or(new_name);
            (Method::POST, volume.path(), json!({ "name": name }), format!("{} renamed to {new_name}", volume.name))
        }
        CopyVerb::Copy { ends: ends @ Ends { from, to: (pool, name), .. }, volume_only } => {
            let source = json!({"type": "copy", "pool": from.0, "name": from.1, "volume_only": volume_only});
            let path = ends.destination().with_query(format!("{}/custom", paths::volumes(pool)), &[]);
            (Method::POST, path, json!({"name": name, "source": source}), format!("{} copied to {pool}/{name}", from.1))
        }
        CopyVerb::Move(ends @ Ends { from, to: (pool, name), .. }) => {
            let path = ends.destination().with_query(paths::volume(&from.0, &from.1), &[]);
            (Method::POST, path, json!({"name": name, "pool": pool}), format!("{} moved to {pool}/{name}", from.1))
        }
    }
}

fn in_pool(text: &str) -> Result<(String, String), &'static str> {
    let (pool, name) = text.split_once('/').ok_or("name the pool, too: POOL/VOLUME")?;
    Ok((pool.to_owned(), name.to_owned()))
}
