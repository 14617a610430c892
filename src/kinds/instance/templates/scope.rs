//! What a template has at hand while it is rendered: its variables, and what is left of its budget.

use serde_json::Value;

/// How many bytes the templates of one start may read, compare and write together.
const BYTES_MAX: usize = 16 << 20;
/// What every step costs besides its bytes.
const STEP_COST: usize = 64;

/// The work that templates have done so far.
#[derive(Default)]
pub struct Budget(usize);

impl Budget {
    /// Counts one step with so many bytes.
    ///
    /// # Errors
    /// When that is too much.
    pub fn spend(&mut self, bytes: usize) -> Result<(), String> {
        self.0 = self.0.saturating_add(bytes).saturating_add(STEP_COST);
        if self.0 > BYTES_MAX {
            Err("the templates are too many, too large, or take too long".to_owned())
        } else {
            Ok(())
        }
    }
}

/// The variables of a template.
pub struct TemplateScope<'a> {
    /// Those that it is given.
    pub values: &'a Value,
    /// Those of its loops, the innermost last.
    pub locals: Vec<(&'a str, Value)>,
    /// What it has used.
    pub budget: &'a mut Budget,
}

impl TemplateScope<'_> {
    /// The value at a path such as `instance.name`; null when there is none.
    pub fn get(&self, path: &str) -> Value {
        let mut steps = path.split('.');
        let first = steps.next().unwrap_or_default();
        let local = self.locals.iter().rev().find(|(name, _)| *name == first);
        steps.fold(local.map_or(&self.values[first], |(_, value)| value), |value, step| &value[step]).clone()
    }

    /// Counts a value that was computed.
    ///
    /// # Errors
    /// See [`Budget::spend`].
    pub fn counted(&mut self, value: Value) -> Result<Value, String> {
        self.budget.spend(cost(&value)).map(|()| value)
    }
}

fn cost(value: &Value) -> usize {
    match value {
        Value::Object(map) => map.iter().map(|(key, value)| STEP_COST + key.len() + cost(value)).sum(),
        other => other.as_str().map_or(0, str::len),
    }
}
