//! What the journal records of a step.

use serde_json::{Value, json};

use super::steps::WriteStep;
use crate::mapping::instance::STATE;
use crate::records::digests::{digest, leaves, whole_digest};
use crate::records::history::PastChange;
use crate::records::inventory::{Inventory, started_at};
use crate::records::journal::{DataIdentity, WriteIntent};
use crate::records::object_version::ObjectVersion;
use crate::records::secret_digests::{ObjectSecrets, SecretDigests, declared_secrets, name_at, secrets_in};
use crate::records::secret_parts::whole_text;
use crate::snapshot::ServerSnapshot;
use crate::state::HIDDEN;
use crate::state::service::CHANGED;
use crate::{mapping, state};
use seedbed_kinds::data::DataId;
use seedbed_kinds::directives::IMAGE;
use seedbed_model::{Change, CollectMap as _, Declared, Desired, Key, Object, Spec};
use seedbed_plan::Action;

/// The intent for the change that a step belongs to.
pub fn of(step: &WriteStep<'_>, inventory: &Inventory, (desired, before): (&Desired, &ServerSnapshot)) -> WriteIntent {
    let (planned, key) = (step.planned, &step.planned.key);
    let recorded = inventory.get(&planned.stored_key());
    let held = recorded.filter(|_| planned.action != Action::Create).cloned().unwrap_or_default();
    let (mut digests, management) = match &step.change {
        Some(Change::Put(put)) => (
            put.applied.as_ref().map(|applied| inventory.digests(key, applied)).or(held.digests),
            Some(put.management.clone().unwrap_or(held.management)),
        ),
        Some(_) => (None, None),
        None => (held.digests, Some(held.management)),
    };
    // A value in a field that is declared empty is drift.
    let declared = desired.objects.get(key).or_else(|| desired.objects.get(&key.unlocated()));
    if let Some((digests, declared)) = digests.as_mut().zip(declared) {
        let empty = mapping::declared_empty(&declared.spec);
        digests.0.extend(empty.map(|(field, value)| (field.clone(), digest(field, value).into())));
    }
    let started = |key: &Key| Some((key.to_string(), started_at(before, key)?.to_owned()));
    let passing = Spec([("devices".to_owned(), json!(step.passing))].into_iter().collect_map());
    let is_copied =
        planned.earlier_key().is_some_and(|old| seedbed_kinds::is_local(&old)) || step.moves || planned.is_rebuild();
    let is_identified = held.uuid.is_some() || held.mark.is_some() || held.created_at.is_some_and(|at| at > 0);
    let is_deletable = DataId::applies_to(key) && management.as_ref().is_some_and(|it| it.may_delete);
    let precondition = planned.precondition.filter(|_| planned.action != Action::Create);
    let stored = precondition.and_then(|_| state::object_in(&planned.stored_key(), before));
    let version = match &stored {
        Some(object) => version_of(object, step, inventory),
        None => ObjectVersion { generation: precondition, stored_secrets: None },
    };
    let written = written_secrets(step, declared, recorded.and_then(|entry| entry.digests.as_ref()));
    let digest_key = inventory.digest_key.as_ref();
    let changes_secret = version.stored_secrets.as_ref().is_some_and(|stored| {
        written.iter().any(|(name, value)| stored.matches(digest_key, name, value.reveal()) == Some(false))
    });
    let is_known_secret = |path: &[&str], value: &Value| {
        let applied = held.secrets.as_ref();
        applied.is_some_and(|secrets| secrets.matches(digest_key, &name_at(path), &whole_text(value)) == Some(true))
    };
    let has_known_values = writes_known_values(step, declared, digests.as_ref(), &is_known_secret);
    let secrets = if written.is_empty() {
        held.secrets
    } else {
        let lasting_key = digest_key.filter(|digest_key| !digest_key.is_transient);
        lasting_key.and_then(|lasting| SecretDigests::extended(held.secrets.as_ref(), lasting, key, &written))
    };
    WriteIntent {
        change: PastChange::of(planned),
        is_repair: planned.earlier_key().is_none()
            && !step.moves
            && !planned.is_rebuild()
            && (planned.action != Action::Update || has_known_values)
            && recorded.is_some_and(|it| it.digests == digests && Some(&it.management) == management.as_ref()),
        before: version,
        changes_secret,
        from: planned.earlier_key().map(|old| old.to_string()),
        root: match &step.change {
            Some(Change::Put(put)) if planned.is_rebuild() => Some(put.spec.text(IMAGE).to_owned()),
            _ => None,
        },
        passing: (!step.passing.is_empty()).then(|| inventory.digests(key, &passing)),
        outdated: planned.restart_needed.iter().filter_map(started).collect_map(),
        identity: (is_deletable && (is_copied || !is_identified)).then(DataIdentity::default),
        origin: planned.kept_data().and_then(|id| inventory.kept.get(id)?.entry.origin.clone()),
        is_copied,
        management,
        digests,
        secrets,
    }
}

/// The version of the object of a step. Its secrets are those of the last declaration, and of the one that the step writes.
pub fn version_of(object: &Object, step: &WriteStep<'_>, inventory: &Inventory) -> ObjectVersion {
    let recorded = inventory.get(&object.key).and_then(|entry| entry.digests.as_ref());
    let declared = match &step.change {
        Some(Change::Put(put)) => put.applied.as_ref(),
        _ => None,
    };
    ObjectVersion::of(object, [recorded, declared], inventory.digest_key.as_ref())
}

/// The secrets that a step applies, as far as their values are known. A rollback has no declaration, and applies them all.
fn written_secrets(step: &WriteStep<'_>, declared: Option<&Declared>, recorded: Option<&Spec>) -> ObjectSecrets {
    let Some(Change::Put(put)) = &step.change else { return ObjectSecrets::new() };
    let key = &step.planned.key;
    let mut secrets = match declared {
        Some(declared) => declared_secrets(key, &put.spec, &declared.spec, recorded),
        None => secrets_in(key, &put.spec, [recorded, put.applied.as_ref()]),
    };
    secrets.retain(|_, value| ![HIDDEN, CHANGED].contains(&value.reveal()));
    secrets
}

/// Whether digests prove that each value which a step writes was declared before. Merged values are not among the `digests`.
fn writes_known_values(
    step: &WriteStep<'_>,
    declared: Option<&Declared>,
    digests: Option<&Spec>,
    is_known_secret: &dyn Fn(&[&str], &Value) -> bool,
) -> bool {
    let fields = &step.planned.fields;
    let Some(declared) = declared else { return fields.iter().all(|it| it.path == STATE) };
    let known = digests.map(|it| leaves(&it.0)).unwrap_or_default();
    let is_merge = matches!(&step.change, Some(Change::Put(put)) if put.applied.is_none());
    let has_own_values = step.planned.members.iter().any(|it| !it.fields.is_empty());
    !(is_merge && has_own_values)
        && leaves(&declared.spec.0).into_iter().all(|(path, value)| {
            let name = path.last().copied().unwrap_or_default();
            let is_written = fields.iter().any(|field| {
                let changed = field.path.steps();
                changed.starts_with(&path) || path.starts_with(&changed)
            });
            !is_written
                || is_known_secret(&path, value)
                || known.get(&path).is_some_and(|it| *it == value || **it == whole_digest(name, value))
        })
}
