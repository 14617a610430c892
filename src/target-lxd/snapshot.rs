//! Reads a server. What could not be read is recorded as unknown, because the API shows much of it as empty.

pub(crate) mod access;
pub(crate) mod clock;
pub(crate) mod guest_files;
pub(crate) mod members;
pub(crate) mod stale_profiles;
pub(crate) mod traces;
pub(crate) mod unmanaged;
mod unread;

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use hyper::Method;
use serde_json::Value;

use crate::info::Info;
use crate::mapping::{self, ApiKind, bucket_key, certificate, image, items};
use crate::records::keys::RecordKeys;
use crate::{paths, records};
use seedbed_api::paths::SERVER;
use seedbed_client::{Client, ClientError};
use seedbed_kinds::bucket_key::BucketKey;
use seedbed_kinds::certificate::Certificate;
use seedbed_kinds::image::Image;
use seedbed_kinds::network_zone::NetworkZone;
use seedbed_kinds::profile::Profile;
use seedbed_kinds::project::Project;
use seedbed_kinds::remote_image::DeclaredImage;
use seedbed_kinds::storage_pool::StoragePool;
use seedbed_kinds::tables::shared;
use seedbed_kinds::zone_record::ZoneRecord;
use seedbed_kinds::{self as kinds, Resource as _, Routes, Scope};
use seedbed_model::{CollectMap as _, Key, MemberName, PlacementPolicy, ProjectName, Spec, Timestamp, read_bool};

use access::ClientAccess;
use traces::{DeletionGuards, guard_name};
pub use unread::UnreadList;

/// Each member has one connection to its database, so more requests at once only wait there.
const PARALLEL_READS: usize = 4;

/// LXD 5.0 lists profiles in quadratic time, and fails near 600, or sooner when it is busy. Near this number, reading them one by
/// one is as fast.
const LISTED_PROFILES_MAX: usize = 300;

/// Profiles that were read a moment ago, and need not be read again from a server that is slow at that.
#[derive(Default)]
pub(crate) struct KnownProfiles(BTreeMap<Key, Value>);

/// How much of a server is read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReadExtent {
    /// The members, and the kinds that every preseed file may have.
    Preseed,
    /// All kinds.
    Everything,
}

/// The answers of a server.
#[derive(Clone, Debug, Default)]
pub struct ServerSnapshot {
    /// The server.
    pub info: Info,
    /// When it was read, by its own clock.
    pub at: Timestamp,
    /// The members by name; without a cluster, the server itself.
    pub members: Vec<MemberName>,
    /// The members whose own keys and instances could not be read, each with the reason.
    pub unknown: BTreeMap<MemberName, String>,
    /// The lists that the server has refused.
    pub unread: Vec<UnreadList>,
    /// The objects, without Seedbed's records.
    pub objects: BTreeMap<Key, ObjectAnswers>,
    /// The instances and volumes that were set aside, under the keys that they have now.
    pub(crate) kept: BTreeMap<Key, Value>,
    pub(crate) guards: DeletionGuards,
    /// The objects whose names no manifest can have.
    pub unnamed: Vec<Key>,
    /// The interfaces of the host that the server does not manage.
    pub interfaces: BTreeSet<String>,
    /// The text of the inventory, if there is one.
    pub inventory: Option<String>,
    /// Another project that has an inventory.
    pub other_inventory: Option<ProjectName>,
    /// The entry of the trust store by which the server knows this client.
    pub own_certificate: Option<Key>,
    /// Whether the server is moving instances for an evacuation, or for the restore of a member.
    pub(crate) is_relocating: bool,
    pub(crate) access: ClientAccess,
    /// The reader's keys for the inventory.
    pub(crate) keys: RecordKeys,
}

/// The answers about one object.
#[derive(Clone, Debug, Default)]
pub struct ObjectAnswers {
    /// The object without `?target=`.
    pub shared: Value,
    /// In a cluster, the object on each member that has it, for kinds with member-specific keys.
    pub own: BTreeMap<MemberName, Value>,
}

impl ServerSnapshot {
    /// Reads a server. It writes nothing.
    ///
    /// # Errors
    /// When it does not answer, or refuses a list without which nothing can be planned.
    pub async fn read(client: &Client, extent: ReadExtent) -> Result<Self, ClientError> {
        Self::read_with((client, ClientAccess::default()), extent, KnownProfiles::default()).await
    }

    pub(crate) async fn read_with(
        (client, access): (&Client, ClientAccess),
        extent: ReadExtent,
        mut known: KnownProfiles,
    ) -> Result<Self, ClientError> {
        let answer = client.send(Method::GET, SERVER, Bytes::new()).await?;
        let server: Value = answer.metadata()?;
        let at = clock::time_of(&answer);
        let own_certificate = client.fingerprint().map(Certificate::key);
        let mut snapshot = Self { info: Info::read(&server), at, own_certificate, access, ..Self::default() };
        snapshot.members.extend((!snapshot.info.is_clustered).then(|| snapshot.here()));
        snapshot.add(Key::server(), server);
        for api in mapping::ALL.iter().filter(|api| is_listed(api, extent)) {
            for (project, parent) in snapshot.lists_of(api) {
                let items = match api.is(Profile::KIND) && snapshot.info.lists_profiles_slowly() {
                    true => snapshot.slow_profiles(client, (api, &project), &mut known).await,
                    false => snapshot.list(client, api, &project, &parent).await,
                };
                match items {
                    Err(error) if error.status().is_some() && !api.is_essential => {
                        snapshot.unread.push(UnreadList::new(api, &project, &parent, error.to_string()));
                    }
                    items => items?.into_iter().for_each(|item| snapshot.add_item(api, &project, &parent, item)),
                }
            }
            if api.is(Key::MEMBER) {
                snapshot.unknown = members::unreachable(&snapshot);
            }
        }
        snapshot.members.sort();
        snapshot.read_own_keys(client).await;
        snapshot.take_traces();
        if snapshot.info.is_clustered && extent == ReadExtent::Everything {
            snapshot.is_relocating = members::is_relocating(client).await;
        }
        Ok(snapshot)
    }

    /// The fields of a project, as the server has answered.
    pub(crate) fn project_spec(&self, project: &ProjectName) -> Option<Spec> {
        let answers = self.objects.get(&Project::key(project.as_str()))?;
        answers.shared.as_object().cloned().map(Spec)
    }

    /// The member that answers.
    pub fn here(&self) -> MemberName {
        MemberName(self.info.name.clone())
    }

    /// The refused list that an object would be in.
    pub fn unread_list(&self, key: &Key) -> Option<&UnreadList> {
        self.unread.iter().find(|list| list.covers(key))
    }

    /// The fields in the rules, ports or entries of an object that only a newer server knows.
    pub fn unknown_fields(&self, key: &Key) -> BTreeSet<String> {
        let found = mapping::of(key).zip(self.objects.get(key));
        found.map(|(api, answers)| items::unknown(api.kind, api.fields, &answers.shared)).unwrap_or_default()
    }

    /// Whether a volume, bucket or forward belongs to all members, as in Ceph or OVN. Its key names none.
    pub fn is_of_no_member(&self, key: &Key) -> bool {
        let variant = |parent: &Key| {
            let answer = &self.objects.get(parent)?.shared;
            answer["driver"].as_str().or(answer["type"].as_str()).map(str::to_owned)
        };
        let key = key.unlocated();
        kinds::is_local(&key) && self.objects.contains_key(&key) || shared::is_of_no_member(&key, variant)
    }

    /// The member that has an object. For what belongs to all members, it is the first one.
    pub fn location(&self, item: &Value) -> MemberName {
        let named = self.members.iter().find(|member| item["location"] == member.as_str());
        named.or_else(|| self.members.iter().min()).cloned().unwrap_or_else(|| self.here())
    }

    /// Whether an answer is about an instance of which the server may show only the name.
    pub(crate) fn is_on_unknown_member(&self, item: &Value) -> bool {
        self.unknown.keys().any(|member| item["location"] == member.as_str())
    }

    /// The lists that hold the objects of a kind: each is that of a project, and of the object that contains them.
    fn lists_of(&self, api: &ApiKind) -> Vec<(ProjectName, String)> {
        let projects: Vec<ProjectName> = match self.feature(api) {
            _ if !api.is_on(&self.info) => Vec::new(),
            None => vec![ProjectName::default()],
            Some(feature) => {
                // A project without the feature shows the objects of the default project, which must not be read twice.
                let has_own = |(key, it): &(&Key, &ObjectAnswers)| {
                    let is_on = || read_bool(text(&it.shared["config"], feature)) == Some(true);
                    key.name == ProjectName::DEFAULT || api.kind.scope() == Scope::OWN_PROJECT || is_on()
                };
                self.of_kind(Project::KIND).filter(has_own).map(|(key, _)| key.name.as_str().into()).collect()
            }
        };
        let Some((parent, _)) = api.below else { return projects.into_iter().map(|it| (it, String::new())).collect() };
        let is_created = |it: &Value| it.get("status").is_none_or(|status| status != "Pending" && status != "Errored");
        let parents = self
            .of_kind(parent.words().kind)
            .filter(|(_, it)| is_created(&it.shared) && (api.is_in)(&it.shared, &self.info));
        let lists = |(key, _): (&Key, &ObjectAnswers)| {
            let sees = |project: &&ProjectName| parent.scope() == Scope::Cluster || **project == key.project;
            let name = if api.is(BucketKey::KIND) { bucket_key::parent_name(key) } else { key.name.clone() };
            projects.iter().filter(sees).map(|project| (project.clone(), name.clone())).collect::<Vec<_>>()
        };
        parents.flat_map(lists).collect()
    }

    /// The feature that gives a project its own objects of a kind.
    fn feature(&self, api: &ApiKind) -> Option<&'static str> {
        let is_of_zones = api.is(NetworkZone::KIND) || api.is(ZoneRecord::KIND);
        match api.kind.scope() {
            Scope::Cluster => None,
            _ if is_of_zones && !self.info.extensions.contains("projects_networks_zones") => Some("features.networks"),
            Scope::Project { feature } => Some(feature),
        }
    }

    fn of_kind<'a>(&'a self, kind: &'a str) -> impl Iterator<Item = (&'a Key, &'a ObjectAnswers)> {
        self.objects.iter().filter(move |(key, _)| key.kind.as_str() == kind)
    }

    async fn list(
        &self,
        client: &Client,
        api: &ApiKind,
        project: &ProjectName,
        parent: &str,
    ) -> Result<Vec<Value>, ClientError> {
        if api.is(DeclaredImage::KIND) {
            let images = self.of_kind(Image::KIND).filter(|(key, _)| key.project == *project);
            return Ok(images.flat_map(|(_, it)| image::declarations(&it.shared)).collect());
        }
        let Some(through) = self.access.through(api, project, self.feature(api)) else { return Ok(Vec::new()) };
        let mut path = paths::of_list(api, &through, parent);
        if let Some(member) = self.member_of_bucket(&paths::key(api, project, parent, "")) {
            if self.unknown.contains_key(member) {
                return Ok(Vec::new());
            }
            path.push_str(&format!("&target={}", seedbed_api::paths::escape(member.as_str())));
        }
        let mut items = match client.get::<Option<Vec<Value>>>(&path).await {
            Err(error) if error.status().is_some() && api.is(StoragePool::KIND) && self.access.is_restricted() => {
                self.access.named_pools(client).await?
            }
            items => items?.unwrap_or_default(),
        };
        items.extend(self.access.unseen_default().filter(|_| api.is(Project::KIND)));
        Ok(items)
    }

    /// In a cluster, the member that has the bucket of a bucket key.
    pub(crate) fn member_of_bucket(&self, key: &Key) -> Option<&MemberName> {
        let named = BucketKey::bucket_of(key).filter(|_| self.info.is_clustered)?;
        self.objects.keys().find(|bucket| bucket.name == named.name && bucket.unlocated() == named)?.location.as_ref()
    }

    async fn slow_profiles(
        &self,
        client: &Client,
        (api, project): (&ApiKind, &ProjectName),
        known: &mut KnownProfiles,
    ) -> Result<Vec<Value>, ClientError> {
        let in_project = self.objects.get(&Project::key(project.as_str())).into_iter().flat_map(|it| users(&it.shared));
        let keys = in_project.filter(is_profile);
        let (kept, new): (Vec<Key>, Vec<Key>) = keys.partition(|key| known.0.contains_key(key));
        if kept.len() <= new.len()
            && kept.len() + new.len() <= LISTED_PROFILES_MAX
            && let Ok(all) = self.list(client, api, project, "").await
        {
            return Ok(all);
        }
        let reads: Vec<_> = new.iter().map(|key| unless_deleted(client, key)).collect();
        let found: Vec<Option<Value>> = stream::iter(reads).buffered(PARALLEL_READS).try_collect().await?;
        Ok(found.into_iter().chain(kept.iter().map(|key| known.0.remove(key))).flatten().collect())
    }

    /// Its profiles, except those with these keys.
    pub(crate) fn into_profiles_but(mut self, keys: &[Key]) -> KnownProfiles {
        keys.iter().for_each(|key| drop(self.objects.remove(key)));
        let profiles = self.objects.into_iter().filter(|(key, _)| is_profile(key));
        KnownProfiles(profiles.map(|(key, answers)| (key, answers.shared)).collect_map())
    }

    fn add_item(&mut self, api: &ApiKind, project: &ProjectName, parent: &str, mut item: Value) {
        (api.from_answer)(&mut item);
        let name = text(&item, api.named_by);
        let mut key = paths::key(api, project, parent, name);
        if api.is(Key::MEMBER) {
            self.members.push(name.into());
        }
        // The answer also tells it for a driver that is newer than this program.
        let is_shared = || self.info.is_clustered && item["location"] == "" || self.is_of_no_member(&key);
        if kinds::is_local(&key) && !is_shared() {
            key = key.located(&self.location(&item));
        }
        // The list of volumes has their snapshots too.
        let is_snapshot = api.below.is_some() && name.contains('/');
        let is_of_member = api.is(Certificate::KIND) && item["type"] == certificate::OF_MEMBER;
        if !is_snapshot && !is_of_member {
            self.add(key, item);
        }
    }

    fn add(&mut self, key: Key, item: Value) {
        if item["managed"] == false {
            self.interfaces.insert(key.name);
        } else if Some(&key) == self.access.home().map(|home| paths::profile(&home, records::INVENTORY)).as_ref() {
            self.inventory = Some(records::text(&item).to_owned());
        } else if key == paths::profile(&key.project, records::INVENTORY) {
            self.other_inventory = Some(key.project);
        } else if self.access.home().is_some_and(|home| key == paths::profile(&key.project, &guard_name(&home))) {
            self.guards.profiles.insert(key.project, item["devices"].clone());
        } else if key.has_separator_in_name() {
            self.unnamed.push(key);
        } else if !records::is_record(&key) {
            self.objects.insert(key, ObjectAnswers { shared: item, own: BTreeMap::new() });
        }
    }

    async fn read_own_keys(&mut self, client: &Client) {
        let here = self.here();
        for (key, answers) in self.objects.iter_mut().filter(|(key, _)| is_on_all_members(key)) {
            for member in &self.members {
                // The configuration of the server includes the keys of the member that answers.
                if !self.info.is_clustered || self.access.is_restricted() || (*key == Key::server() && *member == here)
                {
                    answers.own.insert(member.clone(), answers.shared.clone());
                } else if !self.unknown.contains_key(member) {
                    match client.get::<Value>(&paths::of_object(key, Some(member))).await {
                        Ok(own) if own["status"] == "Unknown" && answers.shared["type"] != "ovn" => {}
                        Ok(own) => drop(answers.own.insert(member.clone(), own)),
                        Err(error) => {
                            drop(self.unknown.insert(member.clone(), format!("{key} cannot be read there: {error}")))
                        }
                    }
                }
            }
        }
    }
}

fn is_profile(key: &Key) -> bool {
    key.kind.as_str() == Profile::KIND
}

fn is_listed(api: &ApiKind, extent: ReadExtent) -> bool {
    let handling = api.kind.handling();
    let is_in_preseed = api.is(Key::MEMBER) || (handling.in_lxd && handling.routes == Routes::Generic);
    !api.kind.words().collection.is_empty() && (extent == ReadExtent::Everything || is_in_preseed)
}

/// Whether every member has keys of its own for an object.
pub fn is_on_all_members(key: &Key) -> bool {
    kinds::of(key).is_some_and(|kind| kind.placement_policy() == PlacementPolicy::Everywhere)
}

async fn unless_deleted(client: &Client, key: &Key) -> Result<Option<Value>, ClientError> {
    match client.get(&paths::of_object(key, None)).await {
        Err(error) if error.status() == Some(404) => Ok(None),
        answer => answer.map(Some),
    }
}

/// The objects in the `used_by` of an answer.
pub fn users(item: &Value) -> impl Iterator<Item = Key> {
    item["used_by"].as_array().into_iter().flatten().filter_map(|url| paths::key_of(url.as_str()?))
}

fn text<'a>(item: &'a Value, field: &str) -> &'a str {
    item[field].as_str().unwrap_or_default()
}
