//! What is deleted vanishes from the hosts before its record does; nobody says that it has gone while it stands.

use seedbed_model::{Assignment, Object, Phase};

use super::Checkpoint;

pub fn check(moment: &Checkpoint<'_>) -> Result<(), String> {
    for change in &moment.entry.changes {
        let Some(before) = &change.before else { continue };
        match &change.after {
            None => nothing_is_left(moment, before)?,
            Some(after) if after.phase == Phase::Deleting => gone_where_it_says(moment, before, after)?,
            Some(after) => gone_where_it_left(moment, before, after)?,
        }
    }
    Ok(())
}

fn nothing_is_left(moment: &Checkpoint<'_>, object: &Object) -> Result<(), String> {
    // Its namesakes on other members are other objects.
    let may_have_it = |name| object.key.location.as_ref().is_none_or(|location| location == name);
    for (name, member) in moment.members.iter().filter(|(name, _)| may_have_it(*name)) {
        if member.machine.has_traces(name, object) {
            return Err(format!("the record of {} has gone, and {name} still has it", object.key));
        }
    }
    Ok(())
}

/// What has moved elsewhere is removed before its member says so.
fn gone_where_it_left(moment: &Checkpoint<'_>, before: &Object, after: &Object) -> Result<(), String> {
    let mut left = before.clone();
    left.placements.retain(|_, placement| placement.assignment == Assignment::Withdrawn);
    gone_where_it_says(moment, &left, after)
}

fn gone_where_it_says(moment: &Checkpoint<'_>, before: &Object, after: &Object) -> Result<(), String> {
    for name in before.placements.keys().filter(|name| !after.placements.contains_key(*name)) {
        let Some(member) = moment.members.get(name) else { continue };
        if member.machine.has_traces(name, before) {
            return Err(format!("{name} says that {} has gone, and still has it", before.key));
        }
    }
    Ok(())
}
