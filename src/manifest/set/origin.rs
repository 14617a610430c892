//! Decides which layer a finding belongs to, when several layers declare its object.

use crate::yaml::dom::{Value, YamlNode};

/// How far one declaration of an object follows the path to a part of that object.
#[derive(Clone, Copy, Debug, Default)]
pub struct PathReach {
    /// The number of steps that the declaration has.
    steps: usize,
    /// Whether it has all steps.
    pub is_complete: bool,
    /// Whether the path leads to a null, which removes the part from the layers below.
    pub is_removal: bool,
    /// Whether the path meets a value that is not merged with those below: a scalar, a list or a null.
    hides_lower_layers: bool,
    /// Whether it changes what the mapping at its last step is, so that a fault of the whole mapping is its own.
    redefines: bool,
}

impl PathReach {
    /// Follows a path in the node that declares an object.
    pub fn of(declaration: &YamlNode<'_>, path: &[String]) -> Self {
        let mut reach = Self::default();
        let mut node = declaration;
        for step in path {
            let Some(inner) = node.at(&[step]) else { break };
            node = inner;
            reach.steps += 1;
            reach.hides_lower_layers |= !is_merged(node);
        }
        reach.is_complete = reach.steps == path.len();
        reach.is_removal = node.is_null();
        let removes_key = node.entries().iter().any(|entry| entry.value.is_null());
        let sets_type = reach.steps > 0 && node.entry("type").is_some();
        reach.redefines = sets_type || reach.is_complete && removes_key;
        reach
    }
}

/// Whether a value is merged with that of a lower layer. `{sops: FILE}` and `{find: FILTER}` stand for one text.
pub fn is_merged(node: &YamlNode<'_>) -> bool {
    let is_text = ["sops", "find"].into_iter().any(|key| node.get(key).and_then(YamlNode::text).is_some());
    matches!(node.value, Value::Map(_)) && !is_text
}

/// The position of the declaration that is responsible for a part, among those of one object with the uppermost first.
///
/// That is the one whose value is in force. A mapping, and a key that no layer has, belong to the lowest layer that
/// comes nearest, because the layers above it only change what it declares.
pub fn responsible(reaches: &[PathReach]) -> Option<usize> {
    let mut chosen: Option<usize> = None;
    for (position, reach) in reaches.iter().enumerate() {
        let takes_over = chosen.is_none_or(|upper| {
            let upper = &reaches[upper];
            reach.steps > upper.steps || reach.steps == upper.steps && !upper.redefines && !reach.hides_lower_layers
        });
        if takes_over {
            chosen = Some(position);
        }
        if reach.hides_lower_layers {
            break;
        }
    }
    chosen
}
