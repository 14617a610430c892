//! Reads `renamed_from`.

use seedbed_kinds::custom_volume::{self, VolumeName};
use seedbed_kinds::directives::{self, RENAMED_FROM};
use seedbed_kinds::follow_up::FollowUp;
use seedbed_model::{ClusterState, Declared, Key, Object, Phase};

/// The stored objects that a new one may take the place of: those that `renamed_from` names, and without that the volumes of
/// its name in other pools and on other members.
pub fn namesakes<'a>(key: &Key, declared: &Declared, state: &'a ClusterState) -> Vec<&'a Object> {
    let is_live = |old: &&Object| {
        let is_leaving =
            matches!(FollowUp::of(&old.spec), Some(FollowUp::ReplacedBy(copy)) if state.get(&copy).is_some());
        old.key != *key && !matches!(old.phase, Phase::Deleting | Phase::Pending) && !old.is_lost() && !is_leaving
    };
    let named = named(key, declared);
    let Some(own) = VolumeName::of(key) else {
        let old = named.and_then(|name| state.get(&Key { name: name.to_owned(), ..key.clone() }));
        return old.into_iter().filter(is_live).collect();
    };
    let text = named.unwrap_or(own.name);
    let (text, member) = text.split_once('@').map_or((text, None), |(text, member)| (text, Some(member)));
    // Plans print `POOL/custom/NAME`, and a server outside of a cluster lists its location as `none`.
    let (pool, name) = text.split_once('/').map_or((None, text), |(pool, name)| (Some(pool), name));
    let (name, member) = (name.strip_prefix("custom/").unwrap_or(name), member.filter(|member| *member != "none"));
    let is_meant = |old: &&Object| {
        VolumeName::of(&old.key).is_some_and(|it| it.name == name && pool.is_none_or(|pool| pool == it.pool))
            && old.key.project == key.project
            && member.is_none_or(|member| old.placements.contains_key(member))
    };
    state.of_kind(custom_volume::KIND).filter(is_meant).filter(is_live).collect()
}

/// The earlier name that a declaration gives.
pub fn named<'a>(key: &Key, declared: &'a Declared) -> Option<&'a str> {
    declared.spec.0.get(RENAMED_FROM).filter(|_| directives::has(key, RENAMED_FROM))?.as_str()
}
