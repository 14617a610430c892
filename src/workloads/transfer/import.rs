//! Instances and volumes from backups. The file is kept on the member that a client sends it to, the object is created there
//! like any other, and the loop of the member unpacks the file.
//!
//! One description of the backup is read, once. What is stored is made of it and checked; the archive gives nothing but files.

use std::collections::BTreeMap;

use seedbed_host::archive::{ID_COUNT_KEY, IdCounts};
use seedbed_kinds::secrets::MarkedValues;
use seedbed_model::{Change, Command, Config, Key, PartialState, ProjectName, Report, Revision, Spec};
use serde_json::json;
use tokio::io::AsyncReadExt as _;

use super::backups;
use super::index::{self, BackupType, DESCRIPTION, Described, INDEX, Index, refusal};
use crate::instances::place;
use crate::instances::progress::follow_existing;
use crate::snapshots::moment;
use crate::state::Workloads;
use seedbed_api::ApiError;
use seedbed_host::transfer::{BackupFiles, Transfer};
use seedbed_host::{ByteStream, Held};
use seedbed_kinds::Resource as _;
use seedbed_kinds::custom_volume::VolumeName;
use seedbed_kinds::profile::{Profile, ProfileSpec};
use seedbed_kinds::project::Project;
use seedbed_kinds::snapshots::SnapshotRecord;
use seedbed_kinds::storage_pool::StoragePool;
use seedbed_kinds::storage_volume::StorageVolume;
use seedbed_kinds::tables::value::read_size;
use seedbed_plan::{read_set, requests};
use seedbed_service::access::caller::Caller;
use seedbed_service::error::store_failed;
use seedbed_service::machine::failed;
use seedbed_service::objects::path::ObjectPath;
use seedbed_service::objects::{change, records};
use seedbed_service::operations::handle::OperationHandle;
use seedbed_service::rng::SystemRng;
use seedbed_service::server::ServerCore;

/// What a client says of a backup that it sends.
pub struct ImportRequest {
    /// What has to be in it.
    pub kind: BackupType,
    /// The project that gets it.
    pub project: ProjectName,
    /// Its name, unless it keeps the one that it had.
    pub name: Option<String>,
    /// Its storage pool. An instance may leave that to its devices and profiles.
    pub pool: Option<String>,
}

/// An import that is committed.
pub struct Import {
    /// The new object.
    pub key: Key,
    path: ObjectPath,
    file: String,
    _not_left_over: Held,
}

impl Import {
    /// Takes a backup in, and commits its object on this member.
    ///
    /// # Errors
    /// What is wrong with the backup, and all refusals of new objects.
    pub async fn begin(
        workloads: &Workloads,
        caller: &Caller,
        request: &ImportRequest,
        bytes: ByteStream,
    ) -> Result<Self, ApiError> {
        let server = &workloads.server;
        server.replica.require_current().await?;
        let file = uuid::Uuid::new_v4().to_string();
        let held = workloads.backup_locks.hold(&file).await;
        let begun = async {
            request.receive(server, &file, bytes).await?;
            request.commit(server, caller, &file).await
        };
        match begun.await {
            Ok((key, path)) => Ok(Self { key, path, file, _not_left_over: held }),
            // The object may still be created: the loop that removes unused files looks at it later.
            Err(error) if error.status == 503 => Err(error),
            Err(error) => backups::remove(workloads, &file).await.and(Err(error)),
        }
    }

    /// Waits until the backup is unpacked. An object that cannot be made of it is taken back.
    ///
    /// # Errors
    /// Why it cannot.
    pub async fn finish(
        self,
        workloads: &Workloads,
        caller: &Caller,
        handle: &OperationHandle,
    ) -> Result<(), ApiError> {
        let server = &workloads.server;
        let Err(error) = follow_existing(server, &self.key, handle).await else {
            return backups::remove(workloads, &self.file).await;
        };
        if error.status == 404 {
            return backups::remove(workloads, &self.file).await.and(Err(error));
        }
        // What only takes long goes on.
        let left = match error.status == 500 && change::delete(server, caller, &self.path).await.is_ok() {
            true => backups::remove(workloads, &self.file).await.map(|()| "nothing was imported")?,
            false => "its member continues; to give up, delete it",
        };
        Err(ApiError { message: format!("{}; {left}", error.message), ..error })
    }
}

impl ImportRequest {
    /// Writes the backup to a file, which may be as large as all that its project may have.
    async fn receive(&self, server: &ServerCore, file: &str, bytes: ByteStream) -> Result<(), ApiError> {
        let project = server.replica.store().get(&Project::key(self.project.as_str())).map_err(store_failed)?;
        let config = project.map(|project| project.spec.config()).unwrap_or_default();
        let bytes_max = config.value("limits.disk").and_then(read_size).unwrap_or(u64::MAX);
        let files = BackupFiles::of(&server.host);
        files.write(file, Box::pin(bytes.take(bytes_max.saturating_add(1)))).await.map_err(failed)?;
        let (_, size) = files.read(file).await.map_err(failed)?;
        if size > bytes_max { Err(refusal("it is larger than limits.disk of the project")) } else { Ok(()) }
    }

    async fn commit(&self, server: &ServerCore, caller: &Caller, file: &str) -> Result<(Key, ObjectPath), ApiError> {
        let index = self.index(server, file).await?;
        let path = self.path(server, self.name.as_ref().unwrap_or(&index.name));
        let (mut own, mut described) = index.contents(self.kind)?;
        if let Some(count) = self.needed_id_count(server, &own, file).await? {
            // The restore of a snapshot brings back its configuration.
            for it in described.iter_mut().chain([&mut own]) {
                it.config.insert(ID_COUNT_KEY.to_owned(), count.to_string());
            }
        }
        let pool = self.pool_for(server, &own)?;
        let (spec, mut snapshots) = (self.spec_of(&own, pool.as_deref())?, Vec::new());
        let mut carried = Spec::default();
        own.root.write(&mut carried);
        for (number, then) in (1..).zip(&described) {
            let time = |text: &Option<String>| moment(text.as_deref().unwrap_or_default());
            let (created_at, expires_at) =
                (time(&then.created_at)?.unwrap_or(server.replica.now()), time(&then.expires_at)?);
            let mut kept = self.spec_of(then, pool.as_deref())?;
            then.root.write(&mut kept);
            let content = path.kind.snapshot(&kept).ok_or_else(|| refusal("a snapshot cannot be read"))?;
            snapshots.push((
                then.name.clone(),
                SnapshotRecord { request: Revision(number), created_at, expires_at, content },
            ));
        }
        let sections = self.kind.sections(snapshots.iter().map(|(name, snapshot)| (name, snapshot.request)));
        let transfer = Transfer::Backup { file: file.to_owned(), sections };
        advance_log(server, Revision(snapshots.len() as u64)).await?;
        let extent = |key: &Key, known: &PartialState| read_set::of_request(key, &spec, true, known);
        let decide = |api_request: &requests::ApiRequest<'_>| {
            let mut command = requests::import(api_request, &spec, (&transfer, &snapshots), &mut SystemRng)?;
            if let Command::Write(write) = &mut command
                && let Some(Change::Put(put)) = write.changes.first_mut()
            {
                MarkedValues::mark_in(put, None, &|name, _| {
                    self.kind == BackupType::Container && own.secrets.iter().any(|it| it == name)
                });
            }
            Ok(requests::with_fields(command, &carried))
        };
        Ok((change::begin(server, caller, &path, &extent, decide).await?, path))
    }

    async fn index(&self, server: &ServerCore, file: &str) -> Result<Index, ApiError> {
        let files = BackupFiles::of(&server.host);
        let mut index: Index = index::parse(&files.text_in(file, INDEX).await.map_err(|error| refusal(&error.cause))?)?;
        if index.config.is_none() && self.kind == BackupType::Container {
            index.config =
                index::parse(&files.text_in(file, DESCRIPTION).await.map_err(|error| refusal(&error.cause))?)?;
        }
        Ok(index)
    }

    /// The number of ids that a container of LXD or Incus needs for the owners of its files, if it would have too few here.
    async fn needed_id_count(&self, server: &ServerCore, own: &Described, file: &str) -> Result<Option<u32>, ApiError> {
        let map_there = own.config.value("volatile.idmap.next").filter(|_| self.kind == BackupType::Container);
        let Some(map_there) = map_there else { return Ok(None) };
        let store = server.replica.store();
        let profile = |name: &String| ObjectPath::new(&Profile, self.project.clone(), name).object(&store).ok();
        let inherited = own.profiles.iter().filter_map(profile).map(|profile| profile.spec.config());
        let config = inherited.chain([own.config.clone()]).fold(Config::default(), |all, next| all.overlaid(&next));
        let Some(counts) = IdCounts::new(Some(map_there), &config) else { return Ok(None) };
        let scan = BackupFiles::of(&server.host).scan(file, counts.clone()).await;
        let highest_id = scan.map_err(|error| refusal(&error.cause))?.highest_id;
        Ok(highest_id.and_then(|id| counts.count_for(id)))
    }

    fn path(&self, server: &ServerCore, name: &str) -> ObjectPath {
        let project = self.project.clone();
        match self.kind {
            BackupType::Container => place::path(project, name),
            BackupType::Custom => {
                let key = VolumeName { pool: self.pool.as_deref().unwrap_or_default(), name }.key(&project);
                ObjectPath::new(&StorageVolume, project, &key.name).located(&server.replica.node().name)
            }
        }
    }

    /// The pool that takes the place of the one in the backup: that of the request, or where the instance names one that
    /// does not exist, that of the profile `default`.
    fn pool_for(&self, server: &ServerCore, own: &Described) -> Result<Option<String>, ApiError> {
        let store = server.replica.store();
        let pool_in = |devices: &BTreeMap<String, Config>| {
            let mut roots = devices.values().filter(|device| device.value("path") == Some("/"));
            roots.find_map(|root| root.value("pool")).map(str::to_owned)
        };
        match pool_in(&own.devices).filter(|_| self.pool.is_none()) {
            Some(pool) if store.get(&StoragePool::key(&pool)).map_err(store_failed)?.is_none() => {
                let profile = ObjectPath::new(&Profile, self.project.clone(), "default").object(&store)?;
                Ok(pool_in(&records::typed::<ProfileSpec>(&profile)?.devices))
            }
            Some(_) | None => Ok(self.pool.clone()),
        }
    }

    /// What another server has chosen for itself is left out.
    fn spec_of(&self, described: &Described, pool: Option<&str>) -> Result<Spec, ApiError> {
        let Described { description, architecture, profiles, ephemeral, mut config, mut devices, .. } =
            described.clone();
        config.retain(|key, _| !key.starts_with("volatile."));
        if self.kind == BackupType::Custom {
            if !matches!(described.content_type.as_str(), "" | "filesystem") {
                return Err(refusal("this version has volumes with files only"));
            }
            return records::spec_of(&json!({"description": description, "config": config}));
        }
        if let Some(pool) = pool {
            let usual = Config::from([("type", "disk"), ("path", "/")]);
            let is_root = |device: &Config| usual.iter().all(|(key, value)| device.get(key) == Some(value));
            let had = described.devices.iter().chain(&described.expanded_devices).find(|(_, device)| is_root(device));
            let (name, root) = had.map_or(("root", &usual), |(name, root)| (name.as_str(), root));
            devices.insert(name.to_owned(), root.overlaid(&Config::from([("pool", pool)])));
        }
        records::spec_of(&json!({
            "description": description,
            "architecture": architecture,
            "profiles": profiles,
            "ephemeral": ephemeral,
            "config": config,
            "devices": devices,
        }))
    }
}

/// Later snapshots are numbered by the revision of the state, which has to be beyond those of the backup. A new cluster may have
/// had fewer entries than a backup has snapshots: it gets empty ones.
async fn advance_log(server: &ServerCore, beyond: Revision) -> Result<(), ApiError> {
    let store = server.replica.store();
    while store.read_index().await.map_err(store_failed)? <= beyond {
        let nothing = Report { at: server.replica.now(), entries: Vec::new() };
        store.submit(Command::Report(nothing)).await.map_err(store_failed)?;
    }
    Ok(())
}
