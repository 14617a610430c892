//! A bootstrap or a join as a value, and as a change of a plan.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use serde_json::json;

use super::reading::FutureMember;
use seedbed_manifest::MEMBER_REMOTE;
use seedbed_model::{Config, FieldPath, Key, decode};
use seedbed_plan::{Action, FieldChange, Plan, PlannedChange};

pub const LISTEN_KEY: &str = "core.https_address";
pub const CLUSTER_KEY: &str = "cluster.https_address";

pub struct FormationStep {
    pub member: FutureMember,
    pub is_bootstrap: bool,
    /// The `core.https_address` that the server gets first, if it needs one.
    pub listen: Option<String>,
    /// The pools and networks that a join creates, each with the keys of this member.
    pub member_config: BTreeMap<Key, Config>,
    /// The zones that the server needs before it can create the bridges of the cluster.
    pub zones: Vec<String>,
    /// The client of the server's remote, which the cluster has to trust for that remote to keep working.
    pub client: Option<TrustedClient>,
}

/// An entry of a trust store.
pub struct TrustedClient {
    pub fingerprint: String,
    pub name: String,
    /// In PEM.
    pub certificate: String,
}

impl FormationStep {
    fn word(&self) -> &'static str {
        if self.is_bootstrap { "bootstrap" } else { "join" }
    }

    fn fields(&self) -> Vec<FieldChange> {
        let field = |steps: &[&str], before: Option<&str>, after: &str| FieldChange {
            path: FieldPath::new(steps),
            before: before.map(str::to_owned),
            after: Some(after.to_owned()),
            secret: false,
            computed: false,
        };
        let FutureMember { remote, address, snapshot, .. } = &self.member;
        // With the fingerprint in its digest, a plan erases only the server that it was made for.
        let fingerprint: String = snapshot.info.fingerprint.chars().take(12).collect();
        let mut fields = vec![
            field(&[MEMBER_REMOTE], None, remote),
            field(&["fingerprint"], None, &fingerprint),
            field(&["address"], None, address),
        ];
        fields.extend(self.listen.iter().map(|listen| field(&[LISTEN_KEY], self.member.value(LISTEN_KEY), listen)));
        if let Some(client) = &self.client {
            fields.push(field(&["trusted_client"], None, &format!("{} ({:.12})", client.name, client.fingerprint)));
        }
        for (key, config) in &self.member_config {
            fields.extend(
                config.iter().map(|(name, value)| field(&["member_config", &key.to_string(), name], None, value)),
            );
        }
        fields
    }
}

impl fmt::Display for FormationStep {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the {} of {}", self.word(), self.member.name)
    }
}

/// Puts the steps before the other changes, as the creation of their members. The settings of a member become part of that.
pub fn add_to(plan: &mut Plan, steps: &[FormationStep]) {
    for (position, step) in steps.iter().enumerate() {
        let (key, mut fields) = (Key::member(&step.member.name), step.fields());
        let is_setting = |it: &mut PlannedChange| it.key == key && matches!(it.action, Action::Adopt | Action::Update);
        for change in plan.changes.extract_if(.., is_setting) {
            let count = if change.action == Action::Adopt { &mut plan.summary.adopt } else { &mut plan.summary.update };
            *count = count.saturating_sub(1);
            fields.extend(change.fields);
        }
        let change = json!({
            "key": key, "action": Action::Create, "variant": step.word(), "fields": fields, "at": step.member.at,
        });
        plan.changes.splice(position..position, decode::value(&change).ok());
        plan.summary.create += 1;
    }
    if !steps.is_empty() {
        let changed = plan.changes.iter().flat_map(|change| &change.members).map(|row| &row.member);
        plan.summary.members = changed.chain(steps.iter().map(|it| &it.member.name)).collect::<BTreeSet<_>>().len();
        plan.digest = plan.digest();
    }
}
