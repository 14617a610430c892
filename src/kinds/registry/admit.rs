//! Admission: brings an object into its stored form, or refuses it.

use std::collections::BTreeMap;

use super::check::check;
use super::problem::Problem;
use super::unknown_fields::unless_held;
use seedbed_model::{Code, Config, Key, MemberName, Severity, Spec};

/// The stored form of a valid object. `held` is the stored spec, whose fields from a newer version are preserved.
///
/// # Errors
/// All errors of the object; warnings are ignored.
pub fn admit(key: &Key, spec: &Spec, held: Option<&Spec>) -> Result<Spec, Vec<Problem>> {
    let Some(kind) = crate::of(key) else {
        let text = format!("there is no kind `{}`", key.kind);
        return Err(vec![Problem::in_value(Code::InvalidObject, &[], text)]);
    };
    let spec = kind.normalise(spec, held).map_err(|problem| vec![problem])?;
    let problems = check(kind, key, &spec, &BTreeMap::<MemberName, Config>::new(), &Config::default());
    let mut problems = unless_held(problems, &spec, held);
    problems.retain(|problem| problem.severity == Severity::Error);
    if problems.is_empty() { Ok(spec) } else { Err(problems) }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn spec(value: Value) -> Spec {
        Spec(value.as_object().cloned().expect("an object"))
    }

    #[test]
    fn what_is_wrong_by_itself_is_not_admitted() {
        let member = |config: Value| admit(&Key::new("member", "node1"), &spec(json!({"config": config})), None);
        assert!(member(json!({"scheduler.instance": "all"})).is_ok());
        assert_eq!(member(json!({"nope": "1"})).expect_err("unknown")[0].code, "SB014");
        let long = "n".repeat(256);
        assert_eq!(admit(&Key::new("profile", &long), &Spec::default(), None).expect_err("too long")[0].code, "SB018");
        assert!(admit(&Key::new("profile", &long[1..]), &Spec::default(), None).is_ok());
    }
}
