//! The order of starts that instances declare with `after`. Pure.

use std::collections::BTreeMap;

use super::AFTER;
use crate::declared_object::DeclaredObject;
use crate::registry::{Problem, Spot};
use crate::tables::value::hostname_fault;
use seedbed_model::{Code, CollectMap as _, Finding, Key, Spec, printable};

/// The highest `count`.
pub const COUNT_MAX: usize = 100;
const NAMES_MAX: usize = 20;

/// The names under `after` of a spec.
pub fn names(spec: &Spec) -> impl Iterator<Item = &str> {
    spec.0.get(AFTER).and_then(|after| after.as_array()).into_iter().flatten().filter_map(|name| name.as_str())
}

/// The name in an entry of `after`, and for `NAME:NUMBER` how many of its instances are enough.
pub fn split(entry: &str) -> (&str, Option<usize>) {
    let read = |number: &str| number.parse().ok().filter(|it| (1..=COUNT_MAX).contains(it));
    entry.split_once(':').and_then(|(name, number)| Some((name, Some(read(number)?)))).unwrap_or((entry, None))
}

/// How many instances of an entry may be down, if `count` of them are to run.
pub fn spare(entry: &str, count: usize) -> usize {
    split(entry).1.map_or(0, |needed| count.saturating_sub(needed))
}

/// The key of one of the instances that a declaration with a `count` stands for.
pub fn numbered(declaration: &Key, number: usize) -> Key {
    Key { name: format!("{}-{number}", declaration.name), ..declaration.clone() }
}

/// The key of an instance without its number: the same for all instances of one `count`.
pub fn unnumbered(instance: &Key) -> Key {
    let stem = instance.name.rsplit_once('-').filter(|(_, number)| number.parse::<usize>().is_ok());
    Key { name: stem.map_or(instance.name.as_str(), |(stem, _)| stem).to_owned(), ..instance.clone() }
}

/// Every key that a name under `after` of an instance may mean.
pub fn candidates(instance: &Key, name: &str) -> impl Iterator<Item = Key> + use<> {
    let exact = Key { name: split(name).0.to_owned(), ..instance.clone() };
    [exact.clone()].into_iter().chain((1..=COUNT_MAX).map(move |number| numbered(&exact, number)))
}

/// The instances that the name means: the one of that name, or else those with that name and a number.
pub fn meant(instance: &Key, name: &str, exists: &dyn Fn(&Key) -> bool) -> Vec<Key> {
    let mut all = candidates(instance, name);
    all.next().filter(exists).map_or_else(|| all.filter(exists).collect(), |exact| vec![exact])
}

/// The spec of an instance whose `after` means the same instances once they have the new keys in `renames`. `exists` is about
/// the earlier keys. `None` if nothing changes, or if the names would be too many.
pub fn renamed(
    (instance, spec): (&Key, &Spec),
    renames: &BTreeMap<&Key, &Key>,
    exists: &dyn Fn(&Key) -> bool,
) -> Option<Spec> {
    let (mut after, mut has_changed) = (Vec::new(), false);
    for name in names(spec) {
        let all = meant(instance, name, exists);
        // The number of an entry stays with a single instance. For one of a count, it would have another meaning.
        let number = |key: &Key| name.strip_prefix(key.name.as_str()).unwrap_or_default();
        let new_entry = |key: &Key| Some(format!("{}{}", renames.get(key)?.name, number(key)));
        let new: Vec<String> = all.iter().filter_map(new_entry).collect();
        // The name of a count still stands for the instances that keep their names.
        let stays = new.is_empty() || new.len() < all.len();
        has_changed |= !new.is_empty();
        for name in stays.then(|| name.to_owned()).into_iter().chain(new) {
            after.extend((!after.contains(&name)).then_some(name));
        }
    }
    (has_changed && after.len() <= NAMES_MAX).then(|| {
        let mut spec = spec.clone();
        spec.0.insert(AFTER.to_owned(), after.into());
        spec
    })
}

/// For each instance with an `after`, the length of the longest chain of instances that start before it.
///
/// # Errors
/// The instances of a cycle, in which each starts after the next.
pub fn depths(specs: &BTreeMap<&Key, &Spec>, exists: &dyn Fn(&Key) -> bool) -> Result<BTreeMap<Key, usize>, Vec<Key>> {
    let earlier = |key: &Key, spec| names(spec).flat_map(|name| meant(key, name, exists)).collect::<Vec<Key>>();
    let mut open: BTreeMap<&Key, Vec<Key>> = specs.iter().map(|(key, spec)| (*key, earlier(key, spec))).collect_map();
    open.retain(|_, earlier| !earlier.is_empty());
    let mut depths = BTreeMap::new();
    while let Some((first, _)) = open.first_key_value() {
        let mut path = vec![*first];
        while let Some(last) = path.last().copied() {
            let earlier = &open[last];
            match earlier.iter().find_map(|key| open.get_key_value(key)) {
                Some((next, _)) if path.contains(next) => {
                    return Err(path.iter().skip_while(|key| *key != next).map(|key| (*key).clone()).collect());
                }
                Some((next, _)) => path.push(next),
                None => {
                    let deepest = earlier.iter().filter_map(|key| depths.get(key)).max().copied();
                    depths.insert(last.clone(), deepest.unwrap_or(0) + 1);
                    open.remove(last);
                    path.pop();
                }
            }
        }
    }
    Ok(depths)
}

/// The error about a cycle, without a place.
pub fn cycle_finding(cycle: &[Key]) -> Finding {
    let names: Vec<&str> = cycle.iter().chain(cycle.first()).map(|key| key.name.as_str()).collect();
    Code::InvalidOrder
        .error(format!("these instances would wait for each other: {}", names.join(" after ")))
        .helping("remove one of the names from `after`")
}

pub(super) fn check(after: &[String]) -> Option<Problem> {
    if after.len() > NAMES_MAX {
        return Some(Problem::in_key(Code::InvalidOrder, &[AFTER], format!("`after` takes at most {NAMES_MAX} names")));
    }
    after.iter().enumerate().find_map(|(index, name)| {
        let text = match split(name).0 {
            name if name.contains(':') => {
                format!("`{}` needs a number from 1 to {COUNT_MAX} after the colon", printable(name))
            }
            name => format!("`{}` cannot name an instance: {}", printable(name), hostname_fault(name)?),
        };
        Some(Problem::in_value(Code::InvalidOrder, &[AFTER, &index.to_string()], text))
    })
}

/// Warns about names that the set does not declare. The cluster may have them.
pub(super) fn lint(object: &dyn DeclaredObject) -> Vec<Finding> {
    let is_missing =
        |name: &str| !object.has_error() && meant(object.key(), name, &|key| object.has_other(key)).is_empty();
    let warning = |(index, name): (usize, &str)| {
        Code::UndeclaredReference
            .warning(format!("{} starts after `{name}`, which these files do not declare", object.key()))
            .at(object.place(&[AFTER, &index.to_string()], Spot::Value))
            .helping("this works only where it exists already")
    };
    names(object.spec()).enumerate().filter(|(_, name)| is_missing(name)).map(warning).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn of(all: &[(&str, &[&str])]) -> Result<String, String> {
        let spec = |after| Spec::of(&json!({ "after": after })).expect("a spec");
        let all: BTreeMap<Key, Spec> =
            all.iter().map(|(name, after)| (Key::new("instance", name), spec(after))).collect();
        let found = depths(&all.iter().collect(), &|key| all.contains_key(key));
        let shown = |(key, depth): (Key, usize)| format!("{}={depth} ", key.name);
        found.map(|depths| depths.into_iter().map(shown).collect()).map_err(|cycle| cycle_finding(&cycle).message)
    }

    #[test]
    fn a_name_stands_for_its_numbered_instances_unless_one_has_it() {
        let site: &[(&str, &[&str])] = &[("a", &["web"]), ("db", &["gone"]), ("web-1", &[]), ("web-3", &["db"])];
        assert_eq!(of(site), Ok("a=2 web-3=1 ".to_owned()));
        assert_eq!(of(&[("web", &[]), ("web-1", &["web"])]), Ok("web-1=1 ".to_owned()));
    }

    #[test]
    fn a_cycle_is_named_without_the_instances_that_lead_to_it() {
        let cycle = |all| of(all).expect_err("a cycle");
        assert!(cycle(&[("a", &["b"]), ("b", &["c"]), ("c", &["b"])]).ends_with(": b after c after b"));
        assert!(cycle(&[("web-1", &["web"])]).ends_with(": web-1 after web-1"));
    }
}
