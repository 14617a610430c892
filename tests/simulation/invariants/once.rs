//! An instance runs on one machine at most. Looks at the machines themselves, whatever the state says.

use seedbed_host::Power;
use seedbed_model::{Key, MemberName};

use super::Checkpoint;
use crate::people;

pub fn check(moment: &Checkpoint<'_>) -> Result<(), String> {
    for key in people::objects().filter(|key| key.kind.as_str() == "instance") {
        let runs = |(_, member): &(&MemberName, &crate::member::Member)| runs(member, &key);
        let on: Vec<&MemberName> = moment.members.iter().filter(runs).map(|(name, _)| name).collect();
        if on.len() > 1 {
            return Err(format!("{key} runs on {on:?} at once"));
        }
    }
    Ok(())
}

fn runs(member: &crate::member::Member, key: &Key) -> bool {
    member.machine.fake.containers.power(&key.name) != Power::Stopped
}
