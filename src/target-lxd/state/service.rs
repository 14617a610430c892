//! The fields of instances that a server does not store: `files`, `health` and `after`.
//!
//! The state gets them from the declarations, except for what is still to be done. The planner then finds that as a difference.

use seedbed_model::{ApplyMode, ClusterState, Desired, Key, Object, Secret, Spec};
use serde_json::{Map, Value, json};

use crate::mapping::instance::STATE;
use crate::records::digests::{digest, is_digest_of, leaves};
use crate::records::inventory::{Inventory, ServiceRecord};
use crate::records::secret_digests::name_at;
use crate::records::secret_parts;
use crate::snapshot::guest_files::{GuestFile, GuestFiles};
use seedbed_kinds::directives::RENAMED_FROM;
use seedbed_kinds::instance::service::files::{self, CONTENT, DeclaredFile};
use seedbed_kinds::instance::service::{AFTER, FILES, HEALTH};
use seedbed_kinds::instance::{PowerState, power};
use seedbed_model::FieldPath;
use seedbed_plan::effective::is_instance;
use seedbed_plan::{Action, FieldChange, Plan};

/// Stands for a text that no apply has written. It could hold a secret of the guest.
pub const CHANGED: &str = "(changed in the instance)";

pub fn add(state: &mut ClusterState, desired: &Desired, (inventory, found): (&Inventory, &GuestFiles)) {
    for (key, declared) in desired.objects.iter().filter(|(key, _)| is_instance(key)) {
        let key = &stored_key(key, &declared.spec, |it| state.get(it).is_some());
        let Some(instance) = state.objects.get_mut(key) else { continue };
        // No command runs in a frozen instance, so what is due there is no difference yet.
        let runs = power::is_up(instance) && instance.spec.text(STATE) != PowerState::Frozen.word();
        let record = inventory.service(key);
        for field in [HEALTH, AFTER].into_iter().filter(|field| *field != HEALTH || !(runs && record.awaits_health)) {
            instance.spec.0.extend(declared.spec.0.get(field).map(|value| (field.to_owned(), value.clone())));
        }
        let (wanted, mut held) = (files::of(&declared.spec), Map::new());
        let recorded = inventory.get(key).and_then(|entry| entry.digests.as_ref());
        for (path, file) in &wanted {
            let file =
                found.get(key, path).map_or(Some(file.clone()), |it| as_found(file, it, written(recorded, path)));
            let is_due = runs && record.files.due.contains(path);
            let file = file.map(|file| if is_due { DeclaredFile { on_change: Vec::new(), ..file } } else { file });
            held.extend(file.map(|file| (path.clone(), json!(file))));
        }
        add_deletions(instance, &record, &declared.spec, &mut held);
        instance.spec.0.extend((!held.is_empty()).then(|| (FILES.to_owned(), Value::Object(held))));
    }
}

/// Removes the checks that differ from their last declarations, so that a plan shows them and an apply tries them. A merge stores no
/// declaration to compare with.
pub fn remove_changed_checks(state: &mut ClusterState, desired: &Desired, inventory: &Inventory) {
    for (key, declared) in desired.objects.iter().filter(|(_, it)| it.spec.0.contains_key(HEALTH)) {
        let Some(Object { spec, applied: Some(applied), management, .. }) = state.objects.get_mut(key) else {
            continue;
        };
        let overrides = declared.policy.apply.unwrap_or(management.apply) == ApplyMode::Override;
        let has_changed = applied.0.get(HEALTH) != declared.spec.0.get(HEALTH)
            || has_other_secret_in_check(key, &declared.spec, inventory);
        if overrides && has_changed {
            spec.0.remove(HEALTH);
        }
    }
}

/// Says of an unchanged check that has not passed that it is run again. The state lacks it, so it would look like a new one.
pub fn name_repeated_checks(plan: &mut Plan, desired: &Desired, inventory: &Inventory) {
    for change in plan.changes.iter_mut().filter(|change| change.action == Action::Update) {
        let key = &change.key;
        let declared = desired.objects.get(key).filter(|_| inventory.service(key).awaits_health);
        let Some((declared, applied)) = declared.zip(inventory.get(key).and_then(|entry| entry.last_applied())) else {
            continue;
        };
        let is_same = applied.0.get(HEALTH) == inventory.digests(key, &declared.spec).0.get(HEALTH);
        if is_same && change.fields.extract_if(.., |field| field.path.field() == HEALTH).count() > 0 {
            let [before, after] = ["(not passed)", "(run again)"].map(|words| Some(words.to_owned()));
            change.fields.push(FieldChange {
                path: FieldPath::new(&[HEALTH]),
                before,
                after,
                secret: false,
                computed: false,
            });
        }
    }
}

/// Whether a check differs from its last declaration in a secret part, which only a keyed digest shows.
fn has_other_secret_in_check(key: &Key, declared: &Spec, inventory: &Inventory) -> bool {
    let Some(recorded) = inventory.get(key).and_then(|entry| entry.secrets.as_ref()) else { return false };
    leaves(&declared.0).into_iter().any(|(path, value)| {
        path[0] == HEALTH
            && path.last().is_some_and(|name| secret_parts::masked(name, value).is_some())
            && recorded.matches(inventory.digest_key.as_ref(), &name_at(&path), &secret_parts::whole_text(value))
                == Some(false)
    })
}

/// The key under which the server has a declared instance: before a rename, that is the earlier one.
pub fn stored_key(key: &Key, declared: &Spec, exists: impl Fn(&Key) -> bool) -> Key {
    let earlier = Key { name: declared.text(RENAMED_FROM).to_owned(), ..key.clone() };
    if !exists(key) && exists(&earlier) { earlier } else { key.clone() }
}

/// The digests of the last declaration of a file.
pub fn written<'a>(recorded: Option<&'a Spec>, path: &str) -> Option<&'a Value> {
    recorded?.0.get(FILES)?.get(path)
}

/// Whether these are the digests of a file with `apply: if-not-present`.
pub fn is_written_once(written: &Value) -> bool {
    written["apply"] == digest("apply", &json!("if-not-present"))
}

/// The text, if it is the `content` that these digests were made of, apart from its secret parts.
pub fn known_text<'a>(text: &'a [u8], written: &Value) -> Option<&'a str> {
    let recorded = written[CONTENT].as_str()?;
    str::from_utf8(text).ok().filter(|text| is_digest_of(recorded, CONTENT, &json!(text)))
}

/// The declaration that would describe what was found; `None` for a file that is missing, or that no apply has written.
fn as_found(declared: &DeclaredFile, found: &GuestFile, written: Option<&Value>) -> Option<DeclaredFile> {
    let mut file = declared.clone();
    if found.satisfies(declared) {
        return Some(file);
    }
    let (GuestFile::Regular { text, attributes: (uid, gid, mode) }, Some(written)) = (found, written) else {
        return None;
    };
    if declared.text().map(str::as_bytes) != Some(text) {
        let shown = Some(known_text(text, written).unwrap_or(CHANGED).to_owned());
        (file.content, file.secret) =
            if declared.secret.is_some() { (None, shown.map(Secret::new)) } else { (shown, None) };
    }
    if !found.has_attributes_of(declared) {
        let (usual_uid, usual_gid, usual_mode) = declared.attributes();
        file.uid = if *uid == usual_uid { file.uid } else { Some(i64::from(*uid)) };
        file.gid = if *gid == usual_gid { file.gid } else { Some(i64::from(*gid)) };
        file.mode = if *mode == usual_mode { file.mode } else { format!("{mode:04o}") };
    }
    Some(file)
}

/// Adds the files that are to be deleted, to the last declaration too: the planner removes only what that has.
fn add_deletions(instance: &mut Object, record: &ServiceRecord, declared: &Spec, held: &mut Map<String, Value>) {
    for path in record.files.undeclared(&files::of(declared)) {
        let file = json!({ "delete": "allow" });
        let applied = instance.applied.get_or_insert_default().0.entry(FILES).or_insert_with(|| json!({}));
        applied.as_object_mut().into_iter().for_each(|applied| drop(applied.insert(path.clone(), file.clone())));
        held.insert(path.clone(), file);
    }
}
