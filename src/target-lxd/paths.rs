//! Where objects are in the API. Every path names its project, so that no default of a client or server decides.

use percent_encoding::percent_decode_str;

use crate::mapping::{self, ApiKind, LISTEN_ADDRESS};
use seedbed_api::paths::{SERVER, escape};
use seedbed_kinds::bucket_key::BucketKey;
use seedbed_kinds::profile::Profile;
use seedbed_kinds::{Resource as _, Scope, listen_address};
use seedbed_model::{Key, MemberName, ProjectName};

/// The query of a path. `member` is the member that the request is about.
pub fn query(project: &ProjectName, member: Option<&MemberName>) -> String {
    let target = member.map(|member| format!("&target={}", escape(member.as_str()))).unwrap_or_default();
    format!("?project={}{target}", escape(project.as_str()))
}

fn collection(api: &ApiKind, parent: &str) -> String {
    match api.below {
        Some((_, below)) if api.is(BucketKey::KIND) => {
            let (pool, bucket) = parent.split_once('/').unwrap_or_default();
            format!("{SERVER}/storage-pools/{}/buckets/{}/{below}", escape(pool), escape(bucket))
        }
        Some((kind, below)) => format!("{SERVER}/{}/{}/{below}", kind.words().collection, escape(parent)),
        None => format!("{SERVER}/{}", api.kind.words().collection),
    }
}

/// The name of the object that contains this one, and its own name as a server has it.
pub fn names(key: &Key) -> (&str, String) {
    let Some(api) = mapping::of(key) else { return ("", key.name.clone()) };
    let (parent, name) = api.kind.handling().parent.and_then(|parent| parent.split(key)).unwrap_or(("", &key.name));
    (parent, if api.named_by == LISTEN_ADDRESS { listen_address::address_of(name) } else { name.to_owned() })
}

/// The key of an object with these names, without its member.
pub fn key(api: &ApiKind, project: &ProjectName, parent: &str, name: &str) -> Key {
    let name = if api.named_by == LISTEN_ADDRESS { listen_address::name_of(name) } else { name.to_owned() };
    let name = api.kind.handling().parent.map(|it| format!("{parent}{}", it.separator)).unwrap_or_default() + &name;
    let project = if api.kind.scope() == Scope::Cluster { &ProjectName::default() } else { project };
    Key::in_project(api.kind.words().kind, project, &name)
}

/// The key of an instance or a volume with another name.
pub fn renamed(key: &Key, name: &str) -> Key {
    let parent = key.name.strip_suffix(&names(key).1).unwrap_or_default();
    Key { name: format!("{parent}{name}"), ..key.clone() }
}

/// Where an object is created, or defined for a member.
pub fn of_collection(key: &Key, member: Option<&MemberName>) -> String {
    mapping::of(key).map(|api| collection(api, names(key).0)).unwrap_or_default() + &query(&key.project, member)
}

/// An object, or its view on a member.
pub fn of_object(key: &Key, member: Option<&MemberName>) -> String {
    below_object(key, "", member)
}

/// A path below an object, such as `/state`.
pub fn below_object(key: &Key, below: &str, member: Option<&MemberName>) -> String {
    let (parent, name) = names(key);
    let object = match mapping::of(key).filter(|_| *key != Key::server()) {
        Some(api) => format!("{}/{}", collection(api, parent), escape(&name)),
        None => SERVER.to_owned(),
    };
    format!("{object}{below}{}", query(&key.project, member))
}

/// A file in an instance.
pub fn of_file(instance: &Key, path: &str) -> String {
    format!("{}&path={}", below_object(instance, "/files", None), escape(path))
}

/// The names of a header about a file, in LXD and in Incus.
pub fn file_headers(name: &str) -> [String; 2] {
    ["lxd", "incus"].map(|product| format!("x-{product}-{name}"))
}

/// All objects of a kind in a project, and in the object `parent` if the kind is below another one.
pub fn of_list(api: &ApiKind, project: &ProjectName, parent: &str) -> String {
    let list = format!("{}?recursion=1", collection(api, parent));
    if api.needs_cluster { list } else { format!("{list}&project={}", escape(project.as_str())) }
}

/// The object of an entry of `used_by` or of an event, without its member; `None` for other kinds, such as snapshots.
pub fn key_of(url: &str) -> Option<Key> {
    let decoded = |text: &str| percent_decode_str(text).decode_utf8_lossy().into_owned();
    let (path, query) = url.split_once('?').unwrap_or((url, ""));
    let project = query.split('&').find_map(|pair| pair.strip_prefix("project=")).unwrap_or(ProjectName::DEFAULT);
    let project = ProjectName(decoded(&project.replace('+', " ")));
    let (within, name) = path.rsplit_once('/')?;
    let parent = decoded(within.split('/').nth(3).unwrap_or_default());
    let api = mapping::ALL.iter().find(|api| decoded(&collection(api, &parent)) == decoded(within))?;
    Some(key(api, &project, &parent, &decoded(name)))
}

/// The same, but a snapshot stands for its instance or volume.
pub fn user_of(url: &str) -> Option<Key> {
    match url.split_once("/snapshots/") {
        Some((parent, rest)) => key_of(&format!("{parent}?{}", rest.split_once('?').unwrap_or_default().1)),
        None => key_of(url),
    }
}

pub fn profile(project: &ProjectName, name: &str) -> Key {
    Key::in_project(Profile::KIND, project, name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_path_of_an_object_leads_back_to_its_key() {
        for (text, path) in [
            ("profile/shop:a b", "/1.0/profiles/a%20b?project=shop"),
            ("network-zone-record/a.test/records/@", "/1.0/network-zones/a.test/records/%40?project=default"),
            ("cluster-group/fast", "/1.0/cluster/groups/fast?project=default"),
            ("storage-volume/shop:data/custom/home", "/1.0/storage-pools/data/volumes/custom/home?project=shop"),
            ("network-forward/br0/forwards/fd42--1", "/1.0/networks/br0/forwards/fd42%3A%3A1?project=default"),
        ] {
            let key: Key = text.parse().expect("a key");
            assert_eq!((of_object(&key, None).as_str(), key_of(path)), (path, Some(key)));
        }
        assert_eq!(key_of("/1.0/instances/c1/snapshots/before"), None);
    }
}
