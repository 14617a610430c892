//! Validates the entries of `cluster.member_config` without their objects.
//!
//! A joining member takes its objects from the cluster, so no file declares their driver or type.

use super::cluster::{ClusterNode, MemberConfig};
use crate::schema::section;
use seedbed_kinds as kinds;
use seedbed_kinds::tables::key_table::{self, KeyInfo, KeyScope};
use seedbed_model::{Code, Finding};

/// The problems of an entry, whose object may have any driver or type.
pub fn check(section: &ClusterNode<'_>, entry: &MemberConfig) -> Vec<Finding> {
    let kind = kinds::find(&entry.entity).filter(|kind| kind.actuator().is_some() && !entry.key.is_empty());
    let Some(kind) = kind else { return Vec::new() };
    let entities: Vec<&'static str> = section::entities_of(kind).into_iter().collect();
    let rows: Vec<&'static KeyInfo> =
        entities.iter().filter_map(|entity| key_table::lookup(entity, &entry.key)).collect();
    let own: Vec<&&'static KeyInfo> = rows.iter().filter(|info| info.scope != KeyScope::Global).collect();
    let at = |field: &str| section.place(&["member_config", &entry.index.to_string(), field]);
    let spoken = kind.words().spoken;
    // LXD's manual has such an entry.
    if kind.variants().is_some_and(|variants| variants.field == entry.key) {
        let message = format!("a join ignores this entry: the {spoken} has the `{}` that the cluster has", entry.key);
        return vec![Code::IgnoredKey.warning(message).at(at("key")).helping("remove it")];
    }
    if rows.is_empty() {
        return vec![unknown(entry, &entities, spoken).at(at("key"))];
    }
    if own.is_empty() {
        let message = format!("config key \"{}\" may not be used as member-specific key", entry.key);
        let finding = Code::SharedKeyOnMember.error(message).at(at("key"));
        return vec![finding.helping(format!("all members share it: the cluster has it with the {spoken}"))];
    }
    let wrong = own.first().filter(|_| own.iter().all(|info| !info.takes(&entry.value)));
    let wrong = wrong.map(|info| {
        let message = format!("`{}` must be {}, not `{}`", entry.key, info.wanted(), entry.value);
        Code::WrongValueType.error(message).at(at("value"))
    });
    wrong.into_iter().collect()
}

/// An entry without a value, as in an unfilled template.
pub fn blank(section: &ClusterNode<'_>, entry: &MemberConfig) -> Option<Finding> {
    let step = entry.index.to_string();
    let node = section.document.root.at(&["cluster", "member_config", &step])?;
    // `lxd init` prints empty strings for values that the driver chooses.
    if node.get("value").is_some_and(|value| !value.is_null()) {
        return None;
    }
    let message = format!("`{}` of `{}` has no value", entry.key, entry.name);
    let place = section.key_place(&["member_config", &step, "value"]);
    let finding = Code::EmptyMemberConfig.warning(message).at(place);
    Some(finding.helping("give it a value, write \"\" for what the driver chooses, or leave the entry out"))
}

fn unknown(entry: &MemberConfig, entities: &[&'static str], spoken: &str) -> Finding {
    let finding =
        Code::UnknownKey.error(format!("unknown key `{}` for {}", entry.key, seedbed_model::with_article(spoken)));
    let of_member = |info: &&KeyInfo| info.scope != KeyScope::Global;
    let known = entities.iter().flat_map(|entity| key_table::keys_of(entity)).filter(of_member).map(|info| info.key);
    match key_table::nearest(&entry.key, known) {
        Some(meant) => finding.suggesting(meant),
        None => finding.helping("an entry has: entity, name of the object, key, value"),
    }
}
