//! The answers that the target will give after a bootstrap and joins. One plan can then show and check all that follows them.

use std::borrow::Cow;

use serde_json::{Value, json};

use super::step::{CLUSTER_KEY, FormationStep, LISTEN_KEY};
use crate::snapshot::{ObjectAnswers, ServerSnapshot};
use seedbed_kinds::Resource as _;
use seedbed_kinds::cluster_group::ClusterGroup;
use seedbed_model::{CollectMap as _, Key, MemberName};

/// The group of every new member.
const GROUP: &str = "default";

pub fn formed<'a>(target: &'a ServerSnapshot, steps: &[FormationStep]) -> Cow<'a, ServerSnapshot> {
    let mut cluster = Cow::Borrowed(target);
    for step in steps {
        if step.is_bootstrap {
            name_first_member(cluster.to_mut(), &step.member.name);
        }
        add_member(cluster.to_mut(), step);
    }
    cluster
}

/// A standalone server is read under the name of its host.
fn name_first_member(cluster: &mut ServerSnapshot, name: &MemberName) {
    (cluster.info.is_clustered, cluster.info.name, cluster.members) = (true, name.to_string(), Vec::new());
    for (key, ObjectAnswers { mut shared, own }) in std::mem::take(&mut cluster.objects) {
        if let Some(location) = shared.get_mut("location") {
            *location = json!(name);
        }
        let key = if key.location.is_some() { key.located(name) } else { key };
        let own = own.into_values().map(|answer| (name.clone(), answer)).collect_map();
        cluster.objects.insert(key, ObjectAnswers { shared, own });
    }
    cluster.objects.entry(ClusterGroup::key(GROUP)).or_default().shared =
        json!({ "name": GROUP, "description": "Default cluster group", "members": [] });
}

fn add_member(cluster: &mut ServerSnapshot, FormationStep { member, listen, member_config, .. }: &FormationStep) {
    let name = &member.name;
    cluster.members.push(name.clone());
    cluster.members.sort();
    let mut server = member.snapshot.objects.get(&Key::server()).map(|it| it.shared.clone()).unwrap_or_default();
    cluster.objects.entry(Key::member(name)).or_default().shared = json!({
        "server_name": name, "url": format!("https://{}", member.address), "status": "Online", "groups": [GROUP],
        "architecture": server["environment"]["architectures"][0], "description": "", "roles": [], "config": {},
    });
    let group = cluster.objects.get_mut(&ClusterGroup::key(GROUP));
    if let Some(members) = group.and_then(|group| group.shared.get_mut("members")).and_then(Value::as_array_mut) {
        members.push(json!(name));
    }
    server["config"][CLUSTER_KEY] = json!(member.address);
    if let Some(listen) = listen {
        server["config"][LISTEN_KEY] = json!(listen);
    }
    cluster.objects.entry(Key::server()).or_default().own.insert(name.clone(), server);
    for (key, config) in member_config {
        let answers = cluster.objects.entry(key.clone()).or_default();
        let mut own = answers.shared.clone();
        own["config"] = json!(config);
        answers.own.insert(name.clone(), own);
    }
}
