//! The waves of a plan as a value, for display before the rollout starts.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use seedbed_model::{Key, MemberName};

/// The order in which members take up the changes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PlannedWaves {
    /// The members of each wave.
    pub order: Vec<Vec<MemberName>>,
    /// How many members may fail before the rollout pauses.
    pub max_failures: usize,
    /// The objects that are rolled out in waves; all others change on all members at once.
    pub objects: Vec<Key>,
}

impl PlannedWaves {
    /// `node1, then node2 + node3`.
    pub fn shown(&self) -> String {
        const NAMED_MAX: usize = 6;
        let wave = |wave: &Vec<MemberName>| match wave.as_slice() {
            [one] => one.to_string(),
            some if some.len() <= NAMED_MAX => some.iter().map(MemberName::as_str).collect::<Vec<_>>().join(" + "),
            many => format!("{} members", many.len()),
        };
        let mut waves: Vec<String> = self.order.iter().take(NAMED_MAX).map(wave).collect();
        if self.order.len() > NAMED_MAX {
            let left = self.order.iter().skip(NAMED_MAX).map(Vec::len).sum::<usize>();
            waves.push(format!("{left} more in {} waves", self.order.len() - NAMED_MAX));
        }
        waves.join(", then ")
    }

    /// When the rollout pauses.
    pub fn stop(&self) -> String {
        match self.max_failures {
            0 => "it stops when a member fails".to_owned(),
            1 => "it stops when more than 1 member fails".to_owned(),
            max => format!("it stops when more than {max} members fail"),
        }
    }
}
