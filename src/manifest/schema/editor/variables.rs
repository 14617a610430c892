//! Lets every value of a schema be written with `${NAME}`. Only `validate` knows what the variables stand for.

use serde_json::Value;

use super::values;

/// A variable, anywhere in a text.
const VARIABLE: &str = r"\$\{[A-Za-z_][A-Za-z0-9_]*\}";

/// Makes a schema and all schemas within it accept a text with a variable wherever they accept a scalar.
pub fn allow_variables(schema: &mut Value) {
    let Some(keywords) = schema.as_object_mut() else { return };
    for (keyword, inner) in keywords {
        // An `if` is left as it is: with a variable for a driver or a type, no branch applies.
        match (keyword.as_str(), inner) {
            ("properties" | "patternProperties" | "$defs", Value::Object(named)) => {
                named.values_mut().for_each(allow_variables);
            }
            ("allOf", Value::Array(branches)) => branches.iter_mut().for_each(allow_variables),
            ("items" | "additionalProperties" | "then", inner) => allow_variables(inner),
            _ => {}
        }
    }
    values::allow_text(schema, VARIABLE);
}
