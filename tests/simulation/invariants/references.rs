//! Nothing refers to what is not there, or is going: whoever removes an object has seen everybody who uses it. They are found
//! by what the proposer of each entry has said of its references.

use seedbed_kinds as kinds;
use seedbed_model::{Object, Phase};

use super::Checkpoint;

pub fn check(moment: &Checkpoint<'_>) -> Result<(), String> {
    let state = moment.state();
    let stays = |object: &&Object| object.phase != Phase::Deleting;
    for object in state.objects.values().filter(stays) {
        let named = kinds::references(&object.key, &object.spec);
        if object.references != named {
            return Err(format!("{} refers to {named:?}, and its entry said {:?}", object.key, object.references));
        }
        let kind = kinds::of(&object.key);
        for need in kind.into_iter().flat_map(|kind| kind.needs(&object.key, &object.spec)) {
            if state.get(&need.key).filter(stays).is_none() {
                return Err(format!("{} refers to {}, which is not there", object.key, need.key));
            }
        }
    }
    Ok(())
}
