//! No machine has anything of an object that is not in the log any more, or not yet. Looks at the machines
//! themselves, not through the kinds.

use seedbed_model::Key;

use super::Checkpoint;
use crate::machine::Machine;
use crate::people;

pub fn check(moment: &Checkpoint<'_>) -> Result<(), String> {
    for key in people::objects().filter(|key| moment.state().get(key).is_none()) {
        if let Some((name, _)) = moment.members.iter().find(|(_, member)| stands(&member.machine, &key)) {
            return Err(format!("{name} has {key}, which is no object"));
        }
    }
    Ok(())
}

fn stands(machine: &Machine, key: &Key) -> bool {
    match key.kind.as_str() {
        "storage-pool" => machine.fake.storage.observed(&key.name).is_some_and(|seen| seen.recorded),
        "network" => machine.fake.network.facts(&key.name).is_some(),
        "instance" => {
            let host = machine.fake.host();
            let containers = machine.now(host.containers.list()).expect("a fake machine does as it is told");
            containers.iter().any(|container| container.name == key.name)
        }
        _ => false,
    }
}
