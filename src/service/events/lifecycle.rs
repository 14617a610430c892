//! LXD's lifecycle events, made from the audit log: so every change has its events, whether a client, an apply or a
//! source has made it.

use std::collections::BTreeMap;

use serde_json::json;

use super::rfc3339;
use crate::access::trust::CLUSTER_CERTIFICATE;
use crate::objects::address::address;
use crate::peers::request_origin;
use seedbed_api::{Event, Lifecycle, Requestor, paths};
use seedbed_kinds as kinds;
use seedbed_kinds::records::history::ApplyRecord;
use seedbed_model::{
    AuditEntry, AuditedAction, AuditedChange, CollectMap as _, Key, MemberName, Origin, Timestamp, is_sha256_hex,
};

/// The events of one entry of the audit log, in its order. `here` is the member that publishes them.
pub fn events(entry: &AuditEntry, here: &MemberName) -> Vec<Event> {
    let changes: Vec<(Key, &AuditedChange)> =
        entry.what.iter().filter_map(|change| Some((change.key.parse().ok()?, change))).collect();
    let event = |(key, change): &(Key, &AuditedChange)| {
        let described =
            if *key == Key::membership() { of_cluster(change, here) } else { of_object(key, change, &changes) };
        let (action, source, context) = described?;
        let requestor = requestor(&entry.by, entry.from.as_ref());
        let lifecycle = Lifecycle { action, source, context, requestor };
        Some(Event { project: key.project.0.clone(), ..lifecycle_event(&lifecycle, entry.at, here) })
    };
    changes.iter().filter_map(event).collect()
}

/// The event of a member that leaves its cluster. Its audit log begins anew, without an entry for this.
pub fn cluster_disabled(here: &MemberName, at: Timestamp, by: &str) -> Event {
    let lifecycle = Lifecycle {
        action: "cluster-disabled".to_owned(),
        source: format!("{}/{here}", paths::CLUSTER),
        context: Context::new(),
        requestor: requestor(by, request_origin::now().as_ref()),
    };
    lifecycle_event(&lifecycle, at, here)
}

fn lifecycle_event(lifecycle: &Lifecycle, at: Timestamp, here: &MemberName) -> Event {
    Event {
        kind: Event::LIFECYCLE.to_owned(),
        timestamp: rfc3339(at),
        metadata: json!(lifecycle),
        location: here.0.clone(),
        project: String::new(),
    }
}

/// Further details of an event.
type Context = BTreeMap<String, String>;

/// The event for a change of the member list's record, which concerns the whole cluster.
fn of_cluster(change: &AuditedChange, here: &MemberName) -> Option<(String, String, Context)> {
    let has = |name: &str| change.names.iter().any(|changed| changed == name);
    let (action, source) = match (has("enabled"), has(CLUSTER_CERTIFICATE)) {
        (true, _) => ("cluster-enabled", format!("{}/{here}", paths::CLUSTER)),
        (_, true) => ("cluster-certificate-updated", paths::CLUSTER_CERTIFICATE.to_owned()),
        _ => return None,
    };
    Some((action.to_owned(), source, Context::new()))
}

fn of_object(key: &Key, change: &AuditedChange, all: &[(Key, &AuditedChange)]) -> Option<(String, String, Context)> {
    let words = kinds::find(key.kind.as_str())?.words();
    let (done, context) = done(key, change, all)?;
    if words.collection.is_empty() {
        return Some((format!("{}-{done}", words.kind), paths::SERVER.to_owned(), context));
    }
    let noun = words.collection.trim_end_matches('s').replace('/', "-");
    Some((format!("{noun}-{done}"), address(key)?, context))
}

/// LXD's word for an action, with further details. A rename is a removal and a creation in one entry, which must be
/// told apart from an apply.
fn done(key: &Key, change: &AuditedChange, all: &[(Key, &AuditedChange)]) -> Option<(&'static str, Context)> {
    let is_member = key.kind.as_str() == Key::MEMBER;
    let other = match change.did {
        AuditedAction::Create => alone(key, AuditedAction::Delete, all),
        AuditedAction::Delete => alone(key, AuditedAction::Create, all),
        _ => None,
    };
    match (change.did, other) {
        (AuditedAction::Create, Some(old)) if old.name != key.name => {
            Some(("renamed", Context::from([("old_name".to_owned(), old.name.clone())])))
        }
        // It is removed with its project, or its rename has an event already.
        (AuditedAction::Create | AuditedAction::Delete, Some(_)) => None,
        (AuditedAction::Create, None) => Some((if is_member { "added" } else { "created" }, Context::new())),
        (AuditedAction::Delete, None) => Some((if is_member { "removed" } else { "deleted" }, Context::new())),
        (AuditedAction::Change, _) => Some(("updated", target(change))),
        (AuditedAction::Define | AuditedAction::Drifted | AuditedAction::Healed | AuditedAction::Cleared, _) => None,
    }
}

/// The only other object of the same kind in the entry, if this action was done to it and the entry is no apply.
fn alone<'a>(key: &Key, did: AuditedAction, all: &'a [(Key, &AuditedChange)]) -> Option<&'a Key> {
    let is_apply = all.iter().any(|(other, _)| other.kind.as_str() == ApplyRecord::KIND);
    let mut others = all.iter().filter(|(other, _)| other.kind == key.kind && other != key);
    match (others.next(), others.next()) {
        (Some((other, change)), None) if change.did == did && !is_apply => Some(other),
        _ => None,
    }
}

/// The member whose own keys were changed, if the entry changes nothing else.
fn target(change: &AuditedChange) -> Context {
    let member = |name: &String| Some(name.strip_prefix("members.")?.split('.').next()?.to_owned());
    let first = change.names.first().and_then(member);
    let is_only = change.names.iter().all(|name| member(name) == first);
    first.filter(|_| is_only).map(|member| ("target".to_owned(), member)).into_iter().collect_map()
}

fn requestor(by: &str, from: Option<&Origin>) -> Requestor {
    let address = from.map(|from| from.address.clone()).unwrap_or_default();
    let (username, protocol) = match by.strip_prefix("unix:") {
        Some(uid) => (uid, "unix"),
        None => (by, if is_sha256_hex(by) { "tls" } else { "" }),
    };
    Requestor { username: username.to_owned(), protocol: protocol.to_owned(), address }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn described(changes: &[(AuditedAction, &str, &[&str])]) -> Vec<(String, String, Context)> {
        let change = |(did, key, names): &(AuditedAction, &str, &[&str])| AuditedChange {
            did: *did,
            key: (*key).to_owned(),
            member: String::new(),
            names: names.iter().map(|name| (*name).to_owned()).collect(),
        };
        let what = changes.iter().map(change).collect();
        let entry = AuditEntry { at: Timestamp(0), by: "unix:0".to_owned(), from: None, what };
        let events = events(&entry, &MemberName::from("node1"));
        let read = |event: Event| serde_json::from_value(event.metadata).expect("a lifecycle event");
        events.into_iter().map(read).map(|it: Lifecycle| (it.action, it.source, it.context)).collect()
    }

    #[test]
    fn what_was_committed_has_the_names_and_paths_of_lxd() {
        for (did, key, names, action, source) in [
            (AuditedAction::Create, "storage-pool/data", &[][..], "storage-pool-created", "/1.0/storage-pools/data"),
            (AuditedAction::Delete, "network/br 0", &[], "network-deleted", "/1.0/networks/br%200"),
            (
                AuditedAction::Change,
                "profile/shop:web",
                &["description"],
                "profile-updated",
                "/1.0/profiles/web?project=shop",
            ),
            (AuditedAction::Change, "config/server", &["config.user.a"], "config-updated", "/1.0"),
            (AuditedAction::Create, "member/node2", &[], "cluster-member-added", "/1.0/cluster/members/node2"),
            (AuditedAction::Delete, "member/node2", &[], "cluster-member-removed", "/1.0/cluster/members/node2"),
            (AuditedAction::Change, "cluster/members", &["enabled"], "cluster-enabled", "/1.0/cluster/node1"),
        ] {
            assert_eq!(described(&[(did, key, names)]), [(action.to_owned(), source.to_owned(), Context::new())]);
        }
        for (did, key) in [
            (AuditedAction::Define, "storage-pool/data"),
            (AuditedAction::Drifted, "network/br0"),
            (AuditedAction::Create, "history/1-a"),
            (AuditedAction::Change, "cluster/members"),
        ] {
            assert_eq!(described(&[(did, key, &[])]), [], "{key}");
        }
    }

    #[test]
    fn a_new_name_is_told_once_with_the_old_one() {
        let context = |key: &str, value: &str| Context::from([(key.to_owned(), value.to_owned())]);
        let renamed = [
            (AuditedAction::Delete, "project/shop", &[][..]),
            (AuditedAction::Create, "project/store", &[]),
            (AuditedAction::Delete, "profile/shop:default", &[]),
            (AuditedAction::Create, "profile/store:default", &[]),
        ];
        let expected = ("project-renamed".to_owned(), "/1.0/projects/store".to_owned(), context("old_name", "shop"));
        assert_eq!(described(&renamed), [expected]);
        let applied = [
            (AuditedAction::Create, "history/1-a", &[][..]),
            (AuditedAction::Delete, "profile/a", &[]),
            (AuditedAction::Create, "profile/b", &[]),
        ];
        let actions: Vec<String> = described(&applied).into_iter().map(|(action, ..)| action).collect();
        assert_eq!(actions, ["profile-deleted", "profile-created"]);
        let own =
            described(&[(AuditedAction::Change, "storage-pool/data", &["members.node2.source", "members.node2.size"])]);
        assert_eq!(own[0].2, context("target", "node2"));
    }

    #[test]
    fn who_asked_is_named_as_lxd_does() {
        let print = "ab".repeat(32);
        for (by, username, protocol) in
            [("unix:1000", "1000", "unix"), (print.as_str(), print.as_str(), "tls"), ("source:git", "source:git", "")]
        {
            let from = Origin { address: "10.0.0.9:5".to_owned(), ..Origin::default() };
            let (username, protocol) = (username.to_owned(), protocol.to_owned());
            assert_eq!(requestor(by, Some(&from)), Requestor { username, protocol, address: "10.0.0.9:5".to_owned() });
        }
    }
}
