//! Nothing that belongs to somebody else is ever touched.

use super::Checkpoint;

pub fn check(moment: &Checkpoint<'_>) -> Result<(), String> {
    match moment.members.iter().find(|(_, member)| !member.machine.is_foreign_untouched()) {
        Some((name, _)) => Err(format!("{name} changed something that belongs to somebody else")),
        None => Ok(()),
    }
}
