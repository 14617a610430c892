//! What an object remembers of its declaration.

use serde_json::Value;

use super::declared_configs::DeclaredConfigs;
use super::merge::{empties_list, keep_left_out};
use super::merged_values::{self, Merge};
use super::placement::reader;
use super::unset::is_unset;
use crate::context::{HostedBy, Mode, PlanInput};
use crate::rules::ownership;
use seedbed_kinds::directives::{self, IMAGE, MERGED, PRUNE, REBUILD, REBUILD_ON, RENAMED_FROM, RESTART, SECRETS};
use seedbed_kinds::secrets;
use seedbed_model::{ApplyMode, CollectMap as _, Declared, Key, Object, Spec};

/// What an object is to remember; `None` keeps what it has. `result` is its spec after the plan.
pub fn applied(
    key: &Key,
    (declared, result): (&Declared, &Spec),
    owned: &DeclaredConfigs,
    input: &PlanInput<'_>,
) -> Option<Spec> {
    let stored = input.state.get(key);
    if ownership::mode(declared, input.context.mode) == Mode::Declarative {
        return Some(declaration(key, declared, owned, input));
    }
    let with_directives = with_directives(key, &declared.spec, stored);
    // The inventory of an LXD or Incus has the digests of merged values. Drift is compared with a record, and leaves it as it is.
    if input.hosts == HostedBy::Lxd || input.context.sync_policy.is_none() {
        return with_directives;
    }
    let mut applied = with_directives.or_else(|| stored?.applied.clone()).unwrap_or_default();
    let is_whole = input.context.source().is_some() || declared.policy.apply == Some(ApplyMode::Merge);
    Merge { declared, result, reader: &reader(input), is_whole }.record_in(&mut applied);
    Some(applied)
}

fn declaration(key: &Key, declared: &Declared, owned: &DeclaredConfigs, input: &PlanInput<'_>) -> Spec {
    let stored = input.state.get(key);
    // A rename is done once, and may leave the manifest afterwards without a change.
    let is_kept = |field: &str| field != RENAMED_FROM || !directives::has(key, field);
    // The inventory of an LXD or Incus has its own entry for such lists.
    let stays_empty = |field: &str, value: &Value| input.hosts == HostedBy::Seedbed && empties_list(field, value);
    let is_declared = |field: &str, value: &Value| !is_unset(value) || stays_empty(field, value) || field == MERGED;
    let fields = declared.spec.0.iter().filter(|(field, value)| is_declared(field, value) && is_kept(field));
    let mut applied = Spec(fields.map(|(field, value)| (field.clone(), value.clone())).collect_map());
    owned.write(&mut applied);
    if let Some(last) = stored.and_then(merged_values::declaration) {
        keep_left_out(&mut applied, &last, declared);
    }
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
    applied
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
