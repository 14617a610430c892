//! What an object remembers of its declaration.

use super::merge::is_unset;
use super::placement::DeclaredConfigs;
use crate::context::Mode;
use seedbed_kinds::directives::{self, IMAGE, PRUNE, REBUILD, REBUILD_ON, RENAMED_FROM, RESTART, SECRETS};
use seedbed_kinds::{self as kinds, secrets};
use seedbed_model::{CollectMap as _, Declared, Key, MemberName, Object, Spec};

/// The declaration to store; `None` keeps the stored one.
pub fn applied(
    key: &Key,
    declared: &Declared,
    (stored, mode): (Option<&Object>, Mode),
    owned: &DeclaredConfigs,
) -> Option<Spec> {
    // Members that join later need the rule for every member, also that of a preseed.
    let is_chosen = kinds::of(key).is_some_and(|kind| kind.placement_policy().is_chosen());
    let has_rule = !is_chosen && owned.members.contains_key(MemberName::EVERY);
    if mode == Mode::Merge && !(has_rule && stored.is_none()) {
        return with_directives(key, &declared.spec, stored);
    }
    // A rename is done once, and may leave the manifest afterwards without a change.
    let is_kept = |field: &str| field != RENAMED_FROM || !directives::has(key, field);
    let fields = declared.spec.0.iter().filter(|(field, value)| !is_unset(value) && is_kept(field));
    let mut applied = Spec(fields.map(|(field, value)| (field.clone(), value.clone())).collect_map());
    owned.write(&mut applied);
    // A value that came from a copy or a snapshot stays, and so does its mark.
    if let Some((stored, last)) = stored.and_then(|it| Some((&it.spec, it.applied.as_ref()?))) {
        let has = |spec: &Spec, name: &str| secrets::take(&mut spec.clone(), name).is_some();
        secrets::mark(
            &mut applied,
            secrets::marked(last)
                .filter(|it| !has(last, it) && !has(&declared.spec, it) && has(stored, it))
                .map(str::to_owned),
        );
    }
    Some(applied)
}

/// The declaration to store for an object whose content stays. `prune` follows the manifest, like the `delete` that it limits.
pub fn with_prune(stored: &Object, declared: &Spec) -> Option<Spec> {
    (directives::prunes_strictly(Some(declared)) != directives::prunes_strictly(stored.applied.as_ref())).then(|| {
        let mut applied = stored.applied.clone().unwrap_or_default();
        applied.0.remove(PRUNE);
        applied.0.extend(declared.0.get(PRUNE).map(|value| (PRUNE.to_owned(), value.clone())));
        applied
    })
}

/// A declaration that is merged leaves only its directives, and the image that `rebuild` is about.
fn with_directives(key: &Key, declared: &Spec, stored: Option<&Object>) -> Option<Spec> {
    let is_declared = |directive: &str| directives::has(key, directive) && declared.0.contains_key(directive);
    if ![PRUNE, REBUILD, REBUILD_ON, RESTART, SECRETS].into_iter().any(is_declared) {
        return None;
    }
    let mut applied = stored.and_then(|stored| stored.applied.clone()).unwrap_or_default();
    let is_kept =
        |field: &str| [PRUNE, REBUILD, REBUILD_ON, RESTART].contains(&field) || field == IMAGE && is_declared(REBUILD);
    applied.0.extend(declared.0.clone().into_iter().filter(|(field, _)| is_kept(field)));
    secrets::mark(&mut applied, secrets::marked(declared).map(str::to_owned));
    Some(applied)
}
