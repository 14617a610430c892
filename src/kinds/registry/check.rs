//! Validates an object against the key table: unknown keys, misplaced keys, values of the wrong type.

use std::collections::BTreeMap;

use super::kind::{Kind, TypedSpec};
use super::need::Need;
use super::problem::Problem;
use crate::tables::capability::is_about_seedbed;
use crate::tables::incus_values::IncusValues;
use crate::tables::key_table::{self, Edit, KeyInfo, KeyScope};
use seedbed_model::{Code, Config, Key, MemberName, PlacementPolicy, Spec, suggest, with_article};

/// The number of reported problems per object. It is bounded because each unknown key is compared with the whole table.
const PROBLEMS_MAX: usize = 1_000;
/// The longest name of an object. Kinds whose names become names of interfaces or hosts allow less.
const NAME_BYTES_MAX: usize = 255;

/// Longer values are not repeated in messages.
const SHOWN_BYTES_MAX: usize = 80;

/// The result of validating an object.
#[derive(Clone, Debug, Default)]
pub struct Examined {
    /// All problems of the object.
    pub problems: Vec<Problem>,
    /// The references of the object.
    pub needs: Vec<Need>,
}

/// All problems of an object that are visible without the cluster; see [`examine`].
pub fn check(
    kind: &dyn Kind,
    key: &Key,
    spec: &Spec,
    members: &BTreeMap<MemberName, Config>,
    here: &Config,
) -> Vec<Problem> {
    examine(kind, key, spec, members, here).problems
}

/// Parses an object once and runs all checks of its kind that need no cluster.
///
/// `members` holds the member-specific keys by member; `here` those that a file declares without a member's name.
pub fn examine(
    kind: &dyn Kind,
    key: &Key,
    spec: &Spec,
    members: &BTreeMap<MemberName, Config>,
    here: &Config,
) -> Examined {
    let read = match kind.read(spec) {
        Ok(read) => read,
        Err(problem) => return Examined { problems: vec![problem], needs: Vec::new() },
    };
    let entities = read.entities();
    let shared = spec
        .config_entries()
        .filter_map(|(name, value)| check_key(kind, &entities, name, value, &["config", name], Side::Shared));
    let here_only = here
        .iter()
        .filter_map(|(name, value)| check_key(kind, &entities, name, value, &["config", name], Side::Member));
    let of_member = |(member, config): (&MemberName, &Config)| {
        let own = |(name, value): (&String, &String)| {
            check_key(kind, &entities, name, value, &["members", member.as_str(), name], Side::Member)
        };
        config.iter().filter_map(own).collect::<Vec<_>>()
    };
    let of_table = shared.chain(here_only).chain(members.iter().flat_map(of_member));
    let mut problems: Vec<Problem> = of_table.take(PROBLEMS_MAX).collect();
    problems.extend(invalid_name(kind, key));
    let mut found = by_kind(&*read, key, members, here);
    // A kind does not know the values that only Incus takes.
    let is_of_incus = |better: &Problem| {
        problems.iter().any(|problem| problem.code == Code::UnsupportedKind && problem.path == better.path)
    };
    found.retain(|better| !is_of_incus(better));
    // The error of the kind is more specific than the one of the table, unless it is about what Seedbed lacks.
    let is_reported = |problem: &Problem| {
        found.iter().filter(|better| !is_about_seedbed(better.code)).any(|better| {
            (&better.path, better.spot) == (&problem.path, problem.spot) && better.severity >= problem.severity
        })
    };
    problems.retain(|problem| !is_reported(problem));
    problems.extend(found);
    Examined { problems, needs: read.needs(key) }
}

// Names must not make the text of a key ambiguous, and the path of an object must fit into a request line. The names of
// holds are exempt, because they are built from another key.
fn invalid_name(kind: &dyn Kind, key: &Key) -> Option<Problem> {
    if key.has_separator_in_name() {
        let text = format!(
            "`{}` cannot name {}: names cannot contain `:` or `@`",
            key.name,
            with_article(kind.words().spoken)
        );
        return Some(Problem::in_value(Code::InvalidName, &["name"], text));
    }
    if key.name.len() <= NAME_BYTES_MAX || kind.words().kind == "hold" {
        return None;
    }
    let start: String = key.name.chars().take(16).collect();
    let text = format!(
        "`{start}…` cannot name {}: it is longer than {NAME_BYTES_MAX} bytes",
        with_article(kind.words().spoken)
    );
    Some(Problem::in_value(Code::InvalidName, &["name"], text))
}

// The kind sees keys without a member's name as those of a member with an empty name.
fn by_kind(read: &dyn TypedSpec, key: &Key, members: &BTreeMap<MemberName, Config>, here: &Config) -> Vec<Problem> {
    if here.is_empty() {
        return read.check(key, members);
    }
    let nameless = MemberName::from("");
    let mut all = members.clone();
    all.insert(nameless.clone(), here.clone());
    let mut problems = read.check(key, &all);
    for problem in &mut problems {
        if problem.path.len() > 1 && problem.path[0] == "members" && problem.path[1] == nameless.as_str() {
            problem.path.splice(..2, ["config".to_owned()]);
        }
    }
    problems
}

/// Whether the key has a value per member. Such a key belongs under `members:`, not into the shared config.
pub fn is_member_specific(kind: &str, entities: &[&str], key: &str) -> bool {
    let Some(found) = crate::find(kind) else { return false };
    found.placement_policy() != PlacementPolicy::Record
        && key_table::lookup_any(entities, key).is_some_and(|info| info.scope == KeyScope::Member)
}

/// Whether the value of this key is secret.
pub fn is_secret(kind: &str, key: &str) -> bool {
    // Certificates are public. Tokens and certificates store only hashes of secrets, which are hidden as well.
    let is_hash = kind == "token" && key == "secret_hash";
    // The servers' own spellings, such as `secret-key`, are errors in a manifest, and secret nevertheless.
    let is_credential = kind == "storage-bucket-key" && (key.ends_with("-key") || key.ends_with("_key"));
    key_table::is_secret_key(key) || is_hash || is_credential
}

/// The reasons why member-specific keys cannot change from `old` to `new` after the member has created the object.
pub fn edit_local(kind: &dyn Kind, spec: &Spec, old: &Config, new: &Config) -> Vec<Problem> {
    let entities = kind.entities(spec);
    let is_fixed = |name: &str| key_table::lookup_any(&entities, name).is_some_and(|info| info.edit == Edit::Fixed);
    let moved = new.iter().filter(|(name, value)| old.get(*name) != Some(*value) && is_fixed(name));
    let fixed = moved.map(|(name, _)| {
        let text = format!("`{name}` cannot be changed once the member has created the {}", kind.words().spoken);
        Problem::in_value(Code::ImpossibleChange, &[name], text)
            .helping("delete the object and create it again, or keep the key as it was")
    });
    fixed.chain(kind.edit_local(spec, old, new)).collect()
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Side {
    Shared,
    Member,
}

fn check_key(
    kind: &dyn Kind,
    entities: &[&str],
    name: &str,
    value: &str,
    path: &[&str],
    side: Side,
) -> Option<Problem> {
    // A kind without entities has free-form keys, and an unknown driver is reported by the kind's own check.
    if entities.is_empty() {
        return None;
    }
    let Some(info) = key_table::lookup_any(entities, name) else {
        return Some(unknown(kind, entities, name, path));
    };
    match (side, info.scope) {
        (Side::Shared, KeyScope::Member) if kind.placement_policy() != PlacementPolicy::Record => Some(
            Problem::in_key(Code::MemberKeyShared, path, format!("config key \"{name}\" is cluster member specific"))
                .helping(format!("write it under its member: members: {{NAME: {{{name}: {}}}}}", shown(name, value))),
        ),
        (Side::Member, KeyScope::Global) => Some(
            Problem::in_key(
                Code::SharedKeyOnMember,
                path,
                format!("config key \"{name}\" may not be used as member-specific key"),
            )
            .helping("all members share it: write it under config"),
        ),
        _ => wrong_value(info, name, value, path),
    }
}

fn shown<'a>(name: &str, value: &'a str) -> &'a str {
    if key_table::is_secret_key(name) { "…" } else { value }
}

fn unknown(kind: &dyn Kind, entities: &[&str], name: &str, path: &[&str]) -> Problem {
    let about = about(kind, entities);
    let problem = Problem::in_key(Code::UnknownKey, path, format!("unknown key `{name}` for {about}"));
    match key_table::suggest(entities, name) {
        Some(meant) => {
            let place = entities.first().copied().unwrap_or_default();
            problem.suggesting(meant).helping(suggest!("explain {}.{}", place, meant).without_remote().to_string())
        }
        None => problem,
    }
}

// `a zfs storage pool`, `a bridge network`, `a profile`.
fn about(kind: &dyn Kind, entities: &[&str]) -> String {
    let spoken = kind.words().spoken;
    let first = entities.first().filter(|_| kind.variants().is_some());
    let variant = first.and_then(|entity| entity.strip_prefix("storage-").or_else(|| entity.strip_prefix("network-")));
    match variant {
        Some(variant) => format!("a {variant} {spoken}"),
        None => with_article(spoken),
    }
}

/// The problem with the form of a key's value.
pub fn wrong_value(info: &KeyInfo, name: &str, value: &str, path: &[&str]) -> Option<Problem> {
    if info.takes(value) {
        return None;
    }
    if IncusValues::of_value(info, value).is_some() {
        let message = format!("only Incus takes this value of `{name}`: here it must be {}", info.wanted());
        return Some(Problem::in_value(Code::UnsupportedKind, path, message));
    }
    let mut message = format!("`{name}` must be {}", info.wanted());
    let is_line = value.len() <= SHOWN_BYTES_MAX && !value.contains(char::is_control);
    if is_line && !key_table::is_secret_key(name) && crate::tables::inline_secret::start(value).is_none() {
        message.push_str(&format!(", not `{value}`"));
    }
    let problem = Problem::in_value(Code::WrongValueType, path, message);
    Some(match key_table::nearest(value, info.words()) {
        Some(meant) => problem.suggesting(meant),
        None => problem,
    })
}
