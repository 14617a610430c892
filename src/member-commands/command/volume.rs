//! `seedbed storage volume`: what is kept in storage pools and attached to instances, as in LXD's client.

mod copies;

use bytes::Bytes;
use clap::{Args, Command, Subcommand};
use hyper::Method;
use serde_json::{Map, Value, json};

use super::backup::{FromFile, ToFile};
use super::noun::{change_config, pairs};
use crate::instance::InProject;
use crate::session::{Session, failure};
use seedbed_api::{StorageVolume, paths};
use seedbed_model::{decode, suggest};
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::screen::Table;

/// The name of the commands, below that of storage pools.
pub const NOUN: &str = "volume";

/// The commands of `seedbed storage volume`.
#[derive(Subcommand, Debug)]
pub enum VolumeVerb {
    /// List the volumes of a pool
    #[command(visible_alias = "ls")]
    List {
        /// The storage pool
        pool: String,
        #[command(flatten)]
        place: VolumeScope,
    },
    /// Show a volume with all its keys
    Show(NamedVolume),
    /// Create a volume, on the member that receives the request, unless --target names another
    Create {
        #[command(flatten)]
        volume: NamedVolume,
        /// Keys and values
        #[arg(value_name = "KEY=VALUE")]
        pairs: Vec<String>,
        /// Free text
        #[arg(long, default_value = "", value_name = "TEXT", hide_default_value = true)]
        description: String,
    },
    /// Delete a volume with everything in it
    #[command(visible_alias = "rm")]
    Delete(NamedVolume),
    /// Set keys
    Set {
        #[command(flatten)]
        volume: NamedVolume,
        /// KEY=VALUE, or one KEY and its VALUE
        #[arg(required = true, value_name = "KEY=VALUE")]
        pairs: Vec<String>,
    },
    /// Print the value of one key
    Get {
        #[command(flatten)]
        volume: NamedVolume,
        /// The key
        key: String,
    },
    /// Remove keys
    Unset {
        #[command(flatten)]
        volume: NamedVolume,
        /// The keys
        #[arg(required = true, value_name = "KEY")]
        keys: Vec<String>,
    },
    /// Attach a volume to an instance of the same member
    Attach {
        #[command(flatten)]
        device: AttachmentArgs,
        /// The name of the device (that of the volume by default), and the path in the instance
        #[arg(required = true, num_args = 1..=2, value_names = ["DEVICE", "PATH"])]
        words: Vec<String>,
    },
    /// Detach a volume from an instance; its data stays
    Detach(AttachmentArgs),
    /// Write a volume with its snapshots to a file
    Export {
        #[command(flatten)]
        volume: NamedVolume,
        #[command(flatten)]
        to: ToFile,
    },
    /// Create a volume from an export of Seedbed or LXD
    Import {
        /// The storage pool
        pool: String,
        #[command(flatten)]
        from: FromFile,
        #[command(flatten)]
        place: VolumeScope,
    },
    #[command(flatten)]
    Copies(copies::CopyVerb),
}

/// The member and the project of a volume.
#[derive(Args, Debug)]
pub struct VolumeScope {
    /// The member that has it; needed only where several have one of this name
    #[arg(long, value_name = "MEMBER")]
    target: Option<String>,
    #[command(flatten)]
    project: InProject,
}

/// One volume.
#[derive(Args, Debug)]
pub struct NamedVolume {
    /// The storage pool
    pool: String,
    /// The volume, or VOLUME/SNAPSHOT
    name: String,
    #[command(flatten)]
    place: VolumeScope,
}

/// A volume in an instance.
#[derive(Args, Debug)]
pub struct AttachmentArgs {
    /// The storage pool
    pool: String,
    /// The volume
    name: String,
    /// The instance
    instance: String,
    #[command(flatten)]
    project: InProject,
}

impl VolumeScope {
    fn with_query(&self, path: String, more: &[&str]) -> String {
        let target = self.target.as_ref().map(|target| format!("target={}", paths::escape(target)));
        let query: Vec<String> = target.into_iter().chain(more.iter().map(|part| (*part).to_owned())).collect();
        self.project.with_query(path, &query)
    }
}

impl NamedVolume {
    fn path(&self) -> String {
        match self.name.split_once('/') {
            Some((volume, snapshot)) => {
                let path = format!("{}/snapshots/{}", paths::volume(&self.pool, volume), paths::escape(snapshot));
                self.place.with_query(path, &[])
            }
            None => self.place.with_query(paths::volume(&self.pool, &self.name), &[]),
        }
    }
}

/// The commands, for the noun of storage pools.
pub fn grammar() -> Command {
    let about = "Manage custom volumes";
    VolumeVerb::augment_subcommands(Command::new(NOUN).arg_required_else_help(true).subcommand_required(true))
        .about(about)
        .long_about(None)
}

/// Runs it.
///
/// # Errors
/// An error of the daemon, or wrong arguments.
pub async fn run(verb: &VolumeVerb, session: &Session) -> Result<Exit, Failure> {
    match verb {
        VolumeVerb::List { pool, place } => list(pool, place, session).await?,
        VolumeVerb::Show(volume) => session.screen.write_value(&session.fetch(&volume.path()).await?.0)?,
        VolumeVerb::Create { volume, pairs, description } => create(volume, pairs, description, session).await?,
        VolumeVerb::Delete(volume) => delete(volume, session).await?,
        VolumeVerb::Set { volume, pairs: words } => {
            let pairs = pairs(words)?;
            let set = |config: &mut Map<String, Value>| {
                config.extend(pairs.into_iter().map(|(key, value)| (key, Value::String(value))));
                Ok(())
            };
            change_config(&volume.path(), session, set).await?;
        }
        VolumeVerb::Get { volume, key } => {
            let (shown, _) = session.fetch(&volume.path()).await?;
            let value = shown.get("config").and_then(|config| config.get(key)).and_then(Value::as_str);
            session.screen.write_one(&format!("{}\n", value.unwrap_or_default()))?;
        }
        VolumeVerb::Unset { volume, keys } => {
            change_config(&volume.path(), session, |config| unset(volume, keys, config)).await?;
        }
        VolumeVerb::Attach { device, words } => attach(device, words, session).await?,
        VolumeVerb::Copies(verb) => copies::run(verb, session).await?,
        VolumeVerb::Export { volume: NamedVolume { pool, name, place }, to } => {
            to.export(|below| place.with_query(paths::volume(pool, name) + below, &[]), session).await?;
        }
        VolumeVerb::Import { pool, from, place } => {
            from.import(&place.with_query(format!("{}/custom", paths::volumes(pool)), &[]), None, session).await?;
        }
        VolumeVerb::Detach(device) => detach(device, session).await?,
    }
    Ok(Exit::Done)
}

async fn list(pool: &str, place: &VolumeScope, session: &Session) -> Result<(), Failure> {
    let (all, _) = session.fetch(&place.with_query(paths::volumes(pool), &["recursion=1"])).await?;
    let volumes: Vec<StorageVolume> =
        decode::value(&all).map_err(|cause| Failure::because("read the list of volumes", &cause))?;
    session.screen.write_table(&table(volumes), &all)
}

fn table(volumes: Vec<StorageVolume>) -> Table {
    let mut table = Table::new(["TYPE", "NAME", "DESCRIPTION", "CONTENT-TYPE", "USED BY", "LOCATION"]);
    for StorageVolume { kind, name, description, content_type, used_by, location, .. } in volumes {
        table.push([kind, name, description, content_type, used_by.len().to_string(), location]);
    }
    table
}

async fn create(volume: &NamedVolume, words: &[String], description: &str, session: &Session) -> Result<(), Failure> {
    let config: Map<String, Value> = match words {
        [] => Map::new(),
        words => pairs(words)?.into_iter().map(|(key, value)| (key, Value::String(value))).collect(),
    };
    let body = json!({"name": volume.name, "description": description, "config": config});
    let path = volume.place.with_query(format!("{}/custom", paths::volumes(&volume.pool)), &[]);
    session.change(Method::POST, &path, &body, None).await?;
    session.screen.say(&format!("Storage volume {} created", volume.name));
    Ok(())
}

async fn delete(volume: &NamedVolume, session: &Session) -> Result<(), Failure> {
    let answer = session.client.send(Method::DELETE, &volume.path(), Bytes::new()).await;
    let answer = answer.map_err(|error| {
        // It may be in use or protected.
        let is_refused = matches!(error.status(), Some(400 | 403 | 409));
        let failed = failure(error);
        if is_refused { failed.exiting(Exit::Refused).untouched("Nothing was changed.") } else { failed }
    })?;
    session.finish(&answer).await?;
    session.screen.say(&format!("Storage volume {} deleted", volume.name));
    Ok(())
}

fn unset(volume: &NamedVolume, keys: &[String], config: &mut Map<String, Value>) -> Result<(), Failure> {
    let NamedVolume { pool, name, place } = volume;
    if let Some(key) = keys.iter().find(|key| !config.contains_key(*key)) {
        return Err(Failure::new(Exit::Failed, format!("`{key}` is not set on the volume `{name}`"))
            .untouched("Nothing was changed.")
            .hint(format!(
                "see its keys: {}",
                suggest!("storage volume show {} {} {}", pool, name, place.project.option_words())
            )));
    }
    config.retain(|key, _| !keys.contains(key));
    Ok(())
}

async fn attach(device: &AttachmentArgs, words: &[String], session: &Session) -> Result<(), Failure> {
    let AttachmentArgs { pool, name: volume, instance, .. } = device;
    let (name, path) = match words {
        [name, path] => (name, path),
        [path] => (volume, path),
        _ => return Err(Failure::usage("name the path in the instance")),
    };
    let add = |devices: &mut Map<String, Value>| {
        if devices.contains_key(name) {
            return Err(Failure::new(Exit::Failed, format!("{instance} already has a device `{name}`"))
                .untouched("Nothing was changed.")
                .hint("give this one another name, before the path"));
        }
        devices.insert(name.clone(), json!({"type": "disk", "pool": pool, "source": volume, "path": path}));
        Ok(())
    };
    change_devices(device, session, add).await?;
    session.screen.say(&format!("Storage volume {volume} attached to {instance}"));
    Ok(())
}

async fn detach(device: &AttachmentArgs, session: &Session) -> Result<(), Failure> {
    let AttachmentArgs { pool, name: volume, instance, .. } = device;
    let is_it = |device: &Value| device["pool"] == pool.as_str() && device["source"] == volume.as_str();
    let remove = |devices: &mut Map<String, Value>| {
        if !devices.values().any(is_it) {
            return Err(Failure::new(Exit::Failed, format!("{instance} has no device with the volume `{volume}`"))
                .untouched("Nothing was changed.")
                .hint(format!("it may have it from a profile: see `{}`", suggest!("storage volume show"))));
        }
        devices.retain(|_, device| !is_it(device));
        Ok(())
    };
    change_devices(device, session, remove).await?;
    session.screen.say(&format!("Storage volume {volume} detached from {instance}"));
    Ok(())
}

/// Changes the own devices of an instance, unless somebody else changes it in between.
async fn change_devices(
    device: &AttachmentArgs,
    session: &Session,
    edit: impl FnOnce(&mut Map<String, Value>) -> Result<(), Failure>,
) -> Result<(), Failure> {
    let path = device.project.one(&device.instance, "", &[]);
    let (mut shown, etag) = session.fetch(&path).await?;
    if let Some(devices) = shown.get_mut("devices").and_then(Value::as_object_mut) {
        edit(devices)?;
    }
    session.change(Method::PUT, &path, &shown, etag.as_deref()).await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn volumes_are_listed_in_the_columns_of_lxd() {
        let home = StorageVolume {
            kind: "custom".to_owned(),
            name: "home".to_owned(),
            content_type: "filesystem".to_owned(),
            used_by: vec!["/1.0/instances/c1".to_owned()],
            location: "node1".to_owned(),
            ..StorageVolume::default()
        };
        insta::assert_snapshot!(table(vec![home]).boxed(), @r"
        +--------+------+-------------+--------------+---------+----------+
        |  TYPE  | NAME | DESCRIPTION | CONTENT-TYPE | USED BY | LOCATION |
        +--------+------+-------------+--------------+---------+----------+
        | custom | home |             | filesystem   | 1       | node1    |
        +--------+------+-------------+--------------+---------+----------+
        ");
    }

    #[test]
    fn pools_names_members_and_projects_are_escaped() {
        let project = InProject { project: Some("shop".to_owned()) };
        let place = VolumeScope { target: Some("node 1".to_owned()), project };
        let volume = NamedVolume { pool: "data".to_owned(), name: "a b".to_owned(), place };
        let path = "/1.0/storage-pools/data/volumes/custom/a%20b?project=shop&target=node%201";
        assert_eq!(volume.path(), path);
    }
}
