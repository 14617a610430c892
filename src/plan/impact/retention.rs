//! Changes after which retention deletes backups that it has kept so far.

use crate::change::PlannedChange;
use crate::overlay::Overlay;
use seedbed_kinds::backups::{KEEP, Retention, TARGET};
use seedbed_kinds::data::DataId;
use seedbed_kinds::holders::guards::{DATABASE_KEEP, PROTECTED_BACKUPS, effective_config, protected_backups};
use seedbed_model::{ClusterState, Object, Spec};

/// The messages for an update of the `stored` object.
pub fn shortened(change: &PlannedChange, stored: &Object, state: &ClusterState, after: &Overlay<'_>) -> Vec<String> {
    let changes = |path: &str| change.fields.iter().any(|field| field.path == path);
    let mut messages = Vec::new();
    if change.fields.iter().any(|field| field.path.config_key() == Some(KEEP)) || changes("profiles") {
        let heirs = change.used_by.iter().filter(|_| !DataId::applies_to(&change.key)).filter_map(|key| state.get(key));
        let mut concerned = heirs.chain([stored]).filter(|object| DataId::applies_to(&object.key));
        let loses = |object: &Object| {
            let planned = after.spec(if object.key == stored.key { &change.key } else { &object.key });
            let before = effective_config(object, &object.spec, state);
            let later = planned.map(|spec| effective_config(object, spec, after.state())).unwrap_or_default();
            before.value(TARGET).is_some() && is_shorter(before.value(KEEP), later.value(KEEP))
        };
        if concerned.any(loses) {
            messages.push(format!("deletes backups that the shorter `{KEEP}` no longer keeps"));
        }
    }
    let Some(planned) = after.spec(&change.key) else { return messages };
    if changes(DATABASE_KEEP) && is_shorter(database_rules(&stored.spec), database_rules(planned)) {
        messages.push(format!("deletes backups of the database that the shorter `{DATABASE_KEEP}` no longer keeps"));
    }
    if protected_backups(&stored.spec).iter().any(|id| !protected_backups(planned).contains(id)) {
        messages.push(format!("deletes backups that only `{PROTECTED_BACKUPS}` has kept"));
    }
    messages
}

fn database_rules(target: &Spec) -> Option<&str> {
    Some(target.text(DATABASE_KEEP)).filter(|rules| !rules.is_empty())
}

fn is_shorter(before: Option<&str>, after: Option<&str>) -> bool {
    let read = |rules: Option<&str>| Retention::read(rules?).ok();
    read(after).is_some_and(|after| after.is_shorter_than(read(before).as_ref()))
}
