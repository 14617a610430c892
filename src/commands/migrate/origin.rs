//! The source of a migration, as it is when a run begins.

use hyper::Method;
use serde_json::Value;

use crate::command::export::exported;
use crate::session::{Session, failure};
use seedbed_client::{Client, ClientError};
use seedbed_kinds::custom_volume::VolumeName;
use seedbed_kinds::instance::Instance;
use seedbed_kinds::{self as kinds, Resource as _, secrets};
use seedbed_model::{ClusterState, Config, Desired, Key, decode};
use seedbed_plan::ExportedManifest;
use seedbed_target_lxd::snapshot::ServerSnapshot;
use seedbed_target_lxd::{below_object, state};
use seedbed_terminal::failure::Failure;

/// An LXD or Incus with all that it has.
pub struct SourceServer {
    pub client: Client,
    /// The answers of its API.
    pub snapshot: ServerSnapshot,
    /// Its objects, secrets included.
    pub state: ClusterState,
    pub export: ExportedManifest,
}

impl SourceServer {
    /// Reads the remote of this name.
    pub async fn read(name: &str, session: &Session) -> Result<Self, Failure> {
        let remote = session.remote.clone().or_named(Some(name.to_owned()));
        let there = Session::open(&session.state_dir, remote, session.screen)?.detected().await?;
        let Some(lxd) = there.lxd() else {
            there.client.server().await.map_err(failure)?;
            return Err(Failure::usage(format!("{name} is neither an LXD nor an Incus"))
                .hint("between Seedbed clusters: seedbed export, seedbed backup export and seedbed backup import"));
        };
        let (reply, snapshot) = lxd.read_whole().await.map_err(failure)?;
        let mut export = exported(reply);
        lxd.finish_export(&mut export.desired).map_err(failure)?;
        Ok(Self { client: there.client.clone(), state: state::of(&snapshot), snapshot, export })
    }

    /// What the API has answered about an object; null for one that is not there.
    pub fn answer(&self, key: &Key) -> &Value {
        self.snapshot.objects.get(key).map_or(&Value::Null, |answers| &answers.shared)
    }

    /// The keys of all objects of a kind.
    pub fn keys<'a>(&'a self, kind: &'a str) -> impl Iterator<Item = &'a Key> {
        self.snapshot.objects.keys().filter(move |key| key.kind.as_str() == kind)
    }

    /// A path below an object, on its member.
    pub fn path(&self, key: &Key, below: &str) -> String {
        below_object(key, below, key.location.as_ref().filter(|_| self.snapshot.info.is_clustered))
    }

    /// The object that a reference means: a project without the feature uses those of `default`.
    pub fn effective(&self, key: &Key) -> Key {
        let project = |key: &Key| Ok::<_, !>(self.state.get(key).cloned());
        kinds::effective_key_of(key, project).unwrap_or_else(|never| match never {})
    }

    /// The devices of an instance, with those of its profiles.
    pub fn devices(&self, instance: &Key) -> impl Iterator<Item = (&String, Config)> {
        let all = self.answer(instance)["expanded_devices"].as_object().into_iter().flatten();
        all.map(|(name, device)| (name, decode::value(device).unwrap_or_default()))
    }

    /// The instances that have a volume attached.
    pub fn users<'a>(&'a self, volume: &'a Key) -> impl Iterator<Item = &'a Key> {
        let is_shared = self.answer(volume)["location"] == "";
        self.keys(Instance::KIND).filter(move |instance| {
            let member = self.snapshot.location(self.answer(instance));
            let attaches = |(_, device): (&String, Config)| {
                let attached = VolumeName::attached(|key| device.value(key));
                attached.is_some_and(|it| self.effective(&it.key(&instance.project)) == volume.unlocated())
            };
            (is_shared || volume.location.as_ref() == Some(&member)) && self.devices(instance).any(attaches)
        })
    }

    /// Adds the values that manifests only mark as secret. They go from server to server, and into no file.
    pub fn with_secrets(&self, mut desired: Desired) -> Desired {
        for (key, declared) in &mut desired.objects {
            self.state.get(key).into_iter().for_each(|object| secrets::keep_stored(&mut declared.spec, &object.spec));
        }
        desired
    }
}

/// Sends a request to either server, and waits for its operation if it has one.
pub async fn call(client: &Client, method: Method, path: &str, body: &Value) -> Result<(), ClientError> {
    let body = if body.is_null() { bytes::Bytes::new() } else { body.to_string().into() };
    finish(client, client.send(method, path, body).await?.operation()).await
}

/// Waits for an operation, if there is one.
pub async fn finish(client: &Client, operation: Option<String>) -> Result<(), ClientError> {
    let Some(operation) = operation else { return Ok(()) };
    client.wait(operation.split('?').next().unwrap_or_default()).await.map(drop)
}

/// What is at a path of either server; `None` when there is nothing.
pub async fn find(client: &Client, path: &str) -> Result<Option<Value>, ClientError> {
    match client.get(path).await {
        Err(error) if error.status() == Some(404) => Ok(None),
        answer => answer.map(Some),
    }
}

/// The names in a list of either server, such as that of backups.
pub async fn names_at(client: &Client, path: &str) -> Result<Vec<String>, ClientError> {
    let (path, query) = path.split_once('?').unwrap_or((path, ""));
    let list = find(client, &format!("{path}?recursion=1&{query}")).await?.unwrap_or_default();
    let name = |item: &Value| Some(item["name"].as_str()?.rsplit('/').next()?.to_owned());
    Ok(list.as_array().into_iter().flatten().filter_map(name).collect())
}

/// Whether an instance of either server, or its state, says that it is off.
pub fn is_stopped(answer: &Value) -> bool {
    answer["status"] == "Stopped"
}
