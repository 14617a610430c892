//! What a client may see and change. A server shows a restricted client an empty configuration, and only its projects.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use crate::mapping::{self, ApiKind};
use crate::paths;
use seedbed_api::paths::SERVER;
use seedbed_client::{Client, ClientError};
use seedbed_kinds::certificate::Certificate;
use seedbed_kinds::instance::Instance;
use seedbed_kinds::profile::Profile;
use seedbed_kinds::project::Project;
use seedbed_kinds::storage_pool::StoragePool;
use seedbed_kinds::tables::restricted;
use seedbed_kinds::{self as kinds, Resource as _, Scope};
use seedbed_model::{CollectMap as _, Config, Key, ProjectName, decode, read_bool};

const PROFILES: &str = "features.profiles";
/// The key with which a restricted project lets its clients choose the member of an instance.
pub const CLUSTER_TARGET: &str = "restricted.cluster.target";

/// The access of one client.
#[derive(Clone, Debug, Default)]
pub struct ClientAccess {
    /// The projects to which it is restricted, with their configurations; `None` for full access.
    projects: Option<BTreeMap<ProjectName, Config>>,
    /// The pools that its manifests name. Incus 6.0 lists none for a restricted client, but answers for each.
    pub pools: BTreeSet<String>,
}

impl ClientAccess {
    pub async fn read(client: &Client) -> Result<Self, ClientError> {
        let server: Value = client.get(SERVER).await?;
        let listed: Vec<Value> = client.get(&format!("{SERVER}/projects?recursion=1&project=default")).await?;
        let project =
            |it: &Value| Some((it["name"].as_str()?.into(), decode::value(&it["config"]).unwrap_or_default()));
        let projects: BTreeMap<ProjectName, Config> = listed.iter().filter_map(project).collect_map();
        let is_restricted = hides_keys(client, &server) || !projects.contains_key(&ProjectName::default());
        Ok(Self { projects: is_restricted.then_some(projects), pools: BTreeSet::new() })
    }

    pub fn is_restricted(&self) -> bool {
        self.projects.is_some()
    }

    /// The project whose profiles hold the lock and the inventory; `None` if the client may write no profile.
    pub fn home(&self) -> Option<ProjectName> {
        let Some(projects) = &self.projects else { return Some(ProjectName::default()) };
        let own = projects.iter().find(|(name, config)| !name.is_default() && has(config, PROFILES));
        own.or_else(|| projects.get_key_value(&ProjectName::default())).map(|(name, _)| name.clone())
    }

    /// Whether it may change an object. `key` may be that of a declaration.
    pub fn may_write(&self, key: &Key) -> bool {
        let Some(projects) = &self.projects else { return true };
        let is_of_project = kinds::of(key).is_some_and(|kind| kind.scope() != Scope::Cluster);
        is_of_project && projects.contains_key(&kinds::effective_key(key, |name| projects.get(name).cloned()).project)
    }

    /// Whether it may choose the member of an instance in this project.
    pub fn may_target(&self, project: &ProjectName) -> bool {
        let config = self.projects.as_ref().and_then(|projects| projects.get(project));
        config.is_none_or(|config| !restricted::is_restricted(config) || config.value(CLUSTER_TARGET) == Some("allow"))
    }

    /// The answer that stands for a default project which the client does not see.
    pub(super) fn unseen_default(&self) -> Option<Value> {
        let is_unseen = self.projects.as_ref().is_some_and(|it| !it.contains_key(&ProjectName::default()));
        is_unseen.then(|| json!({ "name": ProjectName::DEFAULT, "description": "", "config": {} }))
    }

    /// The project through which the objects of a kind in `project` are listed; `None` when they are out of sight.
    /// A project without `feature` shows those of the default project.
    pub(super) fn through(&self, api: &ApiKind, project: &ProjectName, feature: Option<&str>) -> Option<ProjectName> {
        let Some(projects) = &self.projects else { return Some(project.clone()) };
        match feature {
            None => self.home().filter(|_| !api.is(Certificate::KIND)),
            Some(_) if projects.contains_key(project) => Some(project.clone()),
            Some(_) if api.kind.scope() == Scope::OWN_PROJECT => None,
            Some(feature) => projects.iter().find(|(_, config)| !has(config, feature)).map(|(name, _)| name.clone()),
        }
    }

    /// The pools that its manifests, profiles, instances and volumes name.
    pub(super) async fn named_pools(&self, client: &Client) -> Result<Vec<Value>, ClientError> {
        let (mut names, mut pools) = (self.pools.clone(), Vec::new());
        for project in self.projects.iter().flat_map(BTreeMap::keys) {
            for api in mapping::ALL.iter().filter(|api| api.is(Profile::KIND) || api.is(Instance::KIND)) {
                let users: Option<Vec<Value>> = client.get(&paths::of_list(api, project, "")).await?;
                let devices = users.iter().flatten().filter_map(|user| user["devices"].as_object()).flatten();
                names.extend(devices.filter_map(|(_, device)| Some(device["pool"].as_str()?.to_owned())));
            }
            let answer: Value = client.get(&paths::of_object(&Project::key(project.as_str()), None)).await?;
            names.extend(super::users(&answer).flat_map(|user| pools_of(&user)));
        }
        for name in names {
            let key = Key { project: self.home().unwrap_or_default(), ..StoragePool::key(&name) };
            pools.extend(super::unless_deleted(client, &key).await?);
        }
        Ok(pools)
    }
}

/// The pool that an object is, or is in.
pub fn pools_of(key: &Key) -> Option<String> {
    let is_in_pool = mapping::of(key)?.below.is_some_and(|(parent, _)| parent.words().kind == StoragePool::KIND);
    match is_in_pool {
        true => Some(paths::names(key).0.to_owned()),
        false => (key.kind.as_str() == StoragePool::KIND).then(|| key.name.clone()),
    }
}

/// A server that answers over HTTPS has at least `core.https_address`. Everybody sees some keys, such as `user.ui.title`.
pub fn hides_keys(client: &Client, server: &Value) -> bool {
    let is_private = |name: &String| !name.starts_with("user.") && !name.starts_with("volatile.");
    client.socket().is_none() && !server["config"].as_object().is_some_and(|config| config.keys().any(is_private))
}

fn has(config: &Config, feature: &str) -> bool {
    config.value(feature).and_then(read_bool) == Some(true)
}
