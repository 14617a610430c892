//! The test of a failover: a clone of the replica boots on the standby, without a network.

use seedbed_kinds::data::DataState;
use seedbed_plan::failover::ReplicatedObject;
use serde_json::{Map, json};

use super::promotion;
use crate::records::{self, ALL_KINDS};
use crate::state::ReplicationService;
use seedbed_api::ApiError;
use seedbed_kinds::custom_volume::VolumeName;
use seedbed_kinds::instance::{PowerState, StopRequest, service::HEALTH};
use seedbed_kinds::replication::{self, Replication, Takeover};
use seedbed_kinds::standby::{InstanceFiles, attached};
use seedbed_model::{
    Change, ClusterState, CollectMap as _, Command, Config, Key, MemberName, Object, PartialState, Spec, suggest, words,
};
use seedbed_plan::{read_set, requests};
use seedbed_service::objects::change;
use seedbed_service::objects::path::ObjectPath;
use seedbed_service::operations::follow::follow;
use seedbed_service::operations::handle::{OperationHandle, Outcome};
use seedbed_service::{Caller, ServerCore, SystemRng, commit};

const SUFFIX: &str = "-failover-test";
/// The keys that a clone does not get, besides those of replication.
const DROPPED: [&str; 5] = ["volatile.", "backups.", "snapshots.", "security.protection.", "boot.autostart"];
/// How long a clone may take to pass its health check.
const HEALTHY_MAX: std::time::Duration = std::time::Duration::from_secs(300);

/// An instance or a volume of the clone.
struct CloneObject {
    key: Key,
    spec: Spec,
    takeover: Takeover,
}

/// Boots the clone, and deletes it unless it is to be kept.
pub async fn run(
    service: &ReplicationService,
    caller: &Caller,
    (record, keep): (&Replication, bool),
    handle: &OperationHandle,
) -> Outcome {
    let (server, mut made) = (&service.server, Vec::new());
    let held = service.lock(&record.instance).await;
    let ((set, at), state) = (super::set_of(service, record)?, records::read(&server.replica, &ALL_KINDS)?);
    let files = promotion::promotable(record, &state)?;
    let objects = promotion::objects(&files, record, &set)?;
    let clones: Vec<CloneObject> = objects.iter().rev().map(|it| CloneObject::of(it, &files, &state)).collect();
    let name = clone_key(&record.instance, &record.standby);
    let left: Vec<Key> = clones.iter().map(|it| it.key.clone()).filter(|key| state.get(key).is_some()).collect();
    if let Some(key) = left.last() {
        let text = format!("{key} is left from an earlier test; delete it first: {}", deletion_commands(&left));
        return Err(ApiError::conflict(text));
    }
    let boot = async {
        for clone in &clones {
            let text = |error: &ApiError| format!("cannot create {}: {}", clone.key, error.message);
            clone
                .create(server, caller, &record.standby)
                .await
                .map_err(|error| ApiError::new(error.status, text(&error)))?;
            made.push(clone.key.clone());
            follow(server, &clone.key, handle).await?;
        }
        drop(held);
        let is_healthy = |now: Option<&Object>| now?.assigned().all(|(_, it)| !it.lacks_health()).then_some(Ok(()));
        let healthy = commit::wait(&server.replica.store(), std::slice::from_ref(&name), HEALTHY_MAX, is_healthy).await;
        healthy.map_err(|_| {
            ApiError::failed(format!("its health check has not passed within {} s", HEALTHY_MAX.as_secs()))
        })
    };
    let booted = tokio::select! {
        booted = boot => booted,
        () = service.until_urgent(&record.instance) => Err(ApiError::conflict("it was cancelled for a failover")),
    };
    let removed = if keep { Ok(()) } else { remove(server, caller, &made, handle).await };
    let text = |error: &ApiError| {
        format!(
            "the test of the replica of {} has failed: {}; to inspect a clone, add --keep",
            record.instance, error.message
        )
    };
    booted.map_err(|error| ApiError::new(error.status, text(&error))).and(removed)?;
    let (age_ms, is_checked) = (server.replica.now().since_ms(at), files.instance.spec.0.contains_key(HEALTH));
    let kept: Vec<String> = made.iter().rev().filter(|_| keep).map(Key::to_string).collect();
    let shown = [
        ("standby", json!(record.standby)),
        ("age_ms", json!(age_ms)),
        ("health_checked", json!(is_checked)),
        ("kept", json!(kept)),
    ];
    Ok(Map::from_iter(shown.map(|(name, value)| (name.to_owned(), value))))
}

/// The commands that do what [`remove`] does.
fn deletion_commands(made: &[Key]) -> String {
    let command = |key: &Key| {
        let verb =
            if VolumeName::of(key).is_some() { words!("storage volume delete") } else { words!("delete --force") };
        Some(suggest!("{} {}", verb, seedbed_kinds::of(key)?.argument_words(key)).to_string())
    };
    made.iter().rev().filter_map(command).collect::<Vec<_>>().join("; ")
}

/// Deletes the instance, then its volumes.
async fn remove(server: &ServerCore, caller: &Caller, made: &[Key], handle: &OperationHandle) -> Result<(), ApiError> {
    for (key, path) in made.iter().rev().filter_map(|key| Some((key, ObjectPath::of(key)?))) {
        if VolumeName::of(key).is_none() {
            let stop = StopRequest { force: true, ..StopRequest::default() };
            if change::begin_power(server, caller, &path, PowerState::Stopped, Some(stop)).await.is_ok() {
                let _the_deletion_reports_it = follow(server, key, handle).await;
            }
        }
        change::delete(server, caller, &path).await?;
    }
    Ok(())
}

fn clone_key(key: &Key, member: &MemberName) -> Key {
    const NAME_MAX: usize = 63;
    match key.location {
        Some(_) => Key { name: format!("{}{SUFFIX}", key.name), ..key.unlocated() }.located(member),
        None => Key { name: format!("{:.1$}{SUFFIX}", key.name, NAME_MAX - SUFFIX.len()), ..key.clone() },
    }
}

impl CloneObject {
    fn of(it: &ReplicatedObject<'_>, files: &InstanceFiles<'_>, state: &ClusterState) -> Self {
        let (object, mut takeover) = (it.object, it.takeover.clone());
        takeover.content.snapshots.clear();
        let is_instance = object.key == files.instance.key;
        let mut spec = if is_instance { instance_spec(files, &takeover.member, state) } else { Spec::default() };
        let mut config = if is_instance { files.expanded.config.clone() } else { object.spec.config() };
        config.retain(|key, _| !replication::is_key(key) && !DROPPED.iter().any(|prefix| key.starts_with(prefix)));
        spec.set_config(&config);
        Self { key: clone_key(&object.key, &takeover.member), spec, takeover }
    }

    async fn create(&self, server: &ServerCore, caller: &Caller, member: &MemberName) -> Result<(), ApiError> {
        let path =
            ObjectPath::of(&self.key).ok_or_else(|| ApiError::bad_request("this version does not know its kind"))?;
        let extent = |key: &Key, known: &PartialState| read_set::of_request(key, &self.spec, true, known);
        let decide = |request: &requests::ApiRequest<'_>| {
            let mut command = requests::create_on(
                request,
                &self.spec,
                self.key.location.is_none().then_some(member),
                &mut SystemRng,
            )?;
            if let Command::Write(write) = &mut command
                && let Some(Change::Put(put)) = write.changes.first_mut()
            {
                DataState::edit(&mut put.spec, |data| data.takeover = Some(self.takeover.clone()));
            }
            Ok(command)
        };
        change::begin(server, caller, &path, &extent, decide).await.map(drop)
    }
}

/// The instance without profiles, and with no devices but its root and the clones of its volumes.
fn instance_spec(files: &InstanceFiles<'_>, member: &MemberName, state: &ClusterState) -> Spec {
    let disk = |device: &Config| match attached(device, &files.instance.key, state) {
        Some(volume) => {
            Some(device.overlaid(&VolumeName::of(&clone_key(&volume.located(member), member))?.as_device_keys()))
        }
        None => (device.value("type") == Some("disk") && device.value("path") == Some("/")).then(|| device.clone()),
    };
    let devices: Map<_, _> =
        files.expanded.devices.iter().filter_map(|(name, it)| Some((name.clone(), json!(disk(it)?)))).collect_map();
    let mut spec = files.instance.spec.clone();
    spec.0.retain(|field, _| ["architecture", HEALTH].contains(&field.as_str()));
    let fields = [("profiles", json!([])), ("devices", json!(devices)), ("state", json!(PowerState::Running))];
    spec.0.extend(fields.map(|(field, value)| (field.to_owned(), value)));
    spec
}
