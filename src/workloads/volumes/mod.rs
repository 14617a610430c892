//! Custom volumes, as clients name them: by pool and name, and by the member only where several have one of that name.

pub mod copy;
pub mod create;
pub mod migration;
pub mod root;
pub mod snapshots;
pub mod view;

use serde_json::{Map, json};

use crate::instances::place;
use seedbed_api::{ApiError, paths};
use seedbed_host::{VolumeId, VolumeKind};
use seedbed_kinds::Resource as _;
use seedbed_kinds::custom_volume::VolumeName;
use seedbed_kinds::instance::machine_name;
use seedbed_kinds::storage_pool::StoragePool;
use seedbed_kinds::storage_volume::StorageVolume;
use seedbed_model::{Key, MemberName, Phase, ProjectName};
use seedbed_service::error::store_failed;
use seedbed_service::machine::stored;
use seedbed_service::objects::path::ObjectPath;
use seedbed_service::operations::Subject;
use seedbed_service::server::ServerCore;
use seedbed_store::Store;

/// A volume as a request names it.
#[derive(Clone, Debug)]
pub struct VolumeRequest {
    /// The project that the query names.
    pub project: ProjectName,
    /// The storage pool.
    pub pool: String,
    /// The name within the pool.
    pub name: String,
    /// The member that the query names.
    pub target: Option<MemberName>,
}

/// A volume on the machine that has it.
#[derive(Clone, Debug)]
pub struct OnMachine {
    /// The member; `None` when it has left the cluster with the volume.
    pub member: Option<MemberName>,
    /// Its name there.
    pub volume: VolumeId,
}

impl VolumeRequest {
    /// The volume without its member.
    fn path(&self) -> ObjectPath {
        let name = VolumeName { pool: &self.pool, name: &self.name }.key(&self.project).name;
        ObjectPath::new(&StorageVolume, self.project.clone(), &name)
    }

    /// The subject of an operation on the volume.
    pub fn subject(&self, server: &ServerCore, description: &'static str) -> Subject {
        let resources =
            Map::from_iter([("storage_volumes".to_owned(), json!([paths::volume(&self.pool, &self.name)]))]);
        Subject { resources, project: Some(self.project.clone()), ..server.subject(description) }
    }

    /// The volume that is to be changed. One that was made through another member is known here, too.
    ///
    /// # Errors
    /// Those of [`find`](Self::find), and that this member has lost touch with its cluster.
    pub async fn current(&self, server: &ServerCore) -> Result<ObjectPath, ApiError> {
        server.replica.require_current().await?;
        let store = server.replica.store();
        store.read_index().await.map_err(store_failed)?;
        self.find(&store)
    }

    /// The path of a new volume of this name on a member.
    fn free_on(&self, member: &MemberName, store: &Store) -> Result<ObjectPath, ApiError> {
        let path = self.path().located(member);
        match store.get(&path.key(store)?).map_err(store_failed)? {
            Some(there) if there.phase != Phase::Deleting => {
                Err(ApiError::conflict("Volume by that name already exists"))
            }
            Some(_) | None => Ok(path),
        }
    }

    /// The member that has the volume, and the volume as that machine knows it.
    ///
    /// # Errors
    /// Those of [`find`](Self::find).
    pub fn on_machine(&self, store: &Store) -> Result<OnMachine, ApiError> {
        let key = self.find(store)?.key(store)?;
        let volume = VolumeName { pool: &self.pool, name: &self.name }.id(&key.project);
        Ok(OnMachine { member: key.location, volume })
    }

    /// The root of the instance of this name, in the same way.
    ///
    /// # Errors
    /// 404 when there is no such instance.
    pub fn root_on_machine(&self, store: &Store) -> Result<OnMachine, ApiError> {
        let instance = place::path(self.project.clone(), &self.name).object(store)?;
        let name = machine_name(&instance.key);
        let volume = VolumeId { pool: self.pool.clone(), kind: VolumeKind::Container, name };
        Ok(OnMachine { member: place::member_of(&instance).cloned(), volume })
    }

    /// The volume on the member that the request names, or on the only one that has it.
    ///
    /// # Errors
    /// 404 when there is none, and 500 with the members when several have one, as in LXD.
    pub fn find(&self, store: &Store) -> Result<ObjectPath, ApiError> {
        stored(store, &StoragePool::key(&self.pool), "Storage pool not found")?;
        let path = self.path();
        let named = path.key(store)?;
        let keys = store.keys(StorageVolume::KIND, Some(&named.project)).map_err(store_failed)?;
        let members = keys.into_iter().filter(|key| key.name == named.name).filter_map(|key| key.location);
        // See `Replica::named_member`.
        let is_nobody =
            |name: &MemberName| name.as_str() == "none" && matches!(store.get(&Key::member(name)), Ok(None));
        let target = self.target.as_ref().filter(|name| !is_nobody(name));
        let members: Vec<MemberName> = members.filter(|member| target.is_none_or(|target| target == member)).collect();
        match members.as_slice() {
            [] => Err(path.not_found()),
            [only] => Ok(path.located(only)),
            several => Err(ambiguous(&self.name, several)),
        }
    }
}

fn ambiguous(name: &str, members: &[MemberName]) -> ApiError {
    let members: Vec<&str> = members.iter().map(MemberName::as_str).collect();
    ApiError::failed(format!(
        "More than one cluster member has a volume named {name:?}. Please target a specific member: {}",
        members.join(", ")
    ))
}
