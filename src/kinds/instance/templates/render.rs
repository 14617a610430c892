//! A template and its values become the text of a file. Pure.

use std::io;

use minijinja::syntax::SyntaxConfig;
use minijinja::value::ValueKind;
use minijinja::{AutoEscape, Environment, Error, ErrorKind, State, UndefinedBehavior, Value};

use super::budget::{Budget, SPENT, STEP_COST};
use super::translate::translate;
use seedbed_host::archive::shown;

/// A step may compare the longest value, which is so many times faster than to write it.
const COMPARISON_SPEEDUP: usize = 512;

/// Renders a template. Nothing is escaped.
///
/// # Errors
/// What is malformed or not supported, and that the budget is spent.
pub fn render(template: &str, values: &serde_json::Value, budget: &Budget) -> Result<String, String> {
    budget.spend(template.len())?;
    let (source, mut environment) = (translate(template)?, environment(budget).map_err(|error| refusal(&error))?);
    let step_cost = STEP_COST + longest_text(values) / COMPARISON_SPEEDUP;
    environment.set_fuel(Some((budget.left() / step_cost) as u64));
    let mut output = CountedOutput { bytes: Vec::new(), budget };
    let rendered =
        environment.template_from_str(&source).and_then(|it| it.render_captured_to(value_of(values), &mut output));
    let (steps, _) = rendered.map_err(|error| refusal(&error))?.state().fuel_levels().unwrap_or_default();
    budget.spend(usize::try_from(steps).unwrap_or(usize::MAX).saturating_mul(step_cost))?;
    Ok(String::from_utf8_lossy(&output.bytes).into_owned())
}

/// An engine that has only pongo2's ways: none of its own filters, functions or tests.
fn environment<'a>(budget: &Budget) -> Result<Environment<'a>, Error> {
    let mut environment = Environment::empty();
    environment.set_syntax(SyntaxConfig::builder().keep_trailing_newline(true).build()?);
    environment.set_undefined_behavior(UndefinedBehavior::Chainable);
    environment.set_auto_escape_callback(|_| AutoEscape::None);
    environment.set_formatter(|output, _, value| Ok(output.write_str(&text_of(value))?));
    let shared = budget.clone();
    environment.add_function("config_get", move |state: &State<'_, '_>, key: Value, default: Value| {
        config_get(state, &shared, &key, default)
    });
    environment.add_function("truth", |value: Value| value.is_true());
    environment.add_function("entries", entries);
    let shared = budget.clone();
    environment.add_filter("number", move |value: Value| {
        let text = text_of(&value);
        counted(&text, &shared).map(|_| text.parse::<f64>().unwrap_or_default())
    });
    environment.add_filter("safe", |value: Value| value);
    environment.add_filter("default", |value: Value, default: Value| if value.is_true() { value } else { default });
    for (name, convert) in [("lower", str::to_lowercase as fn(&str) -> String), ("upper", str::to_uppercase)] {
        let budget = budget.clone();
        environment.add_filter(name, move |value: Value| counted(&convert(&text_of(&value)), &budget));
    }
    Ok(environment)
}

/// As in LXD, a value loses its last line ends.
fn config_get(state: &State<'_, '_>, budget: &Budget, key: &Value, default: Value) -> Result<Value, Error> {
    let found = state.lookup("config").and_then(|config| config.get_item(key).ok());
    let Some(text) = found.as_ref().and_then(Value::as_str) else { return Ok(default) };
    counted(text.trim_end_matches(['\r', '\n']), budget)
}

fn counted(text: &str, budget: &Budget) -> Result<Value, Error> {
    budget.spend(text.len()).map(|()| text.into()).map_err(|_| ErrorKind::OutOfFuel.into())
}

/// The keys of a map, each with its value.
fn entries(map: Value) -> Result<Vec<Value>, Error> {
    map.try_iter()?.map(|key| Ok(Value::from(vec![key.clone(), map.get_item(&key)?]))).collect()
}

/// A value as it is written. Maps have no text.
fn text_of(value: &Value) -> String {
    match value.kind() {
        ValueKind::Bool => if value.is_true() { "True" } else { "False" }.to_owned(),
        ValueKind::String | ValueKind::Number => value.to_string(),
        _ => String::new(),
    }
}

fn value_of(value: &serde_json::Value) -> Value {
    match value {
        serde_json::Value::Object(map) => Value::from_pairs(map.iter().map(|(key, it)| (key.as_str(), value_of(it)))),
        other => other.as_str().map_or(Value::UNDEFINED, Value::from),
    }
}

fn longest_text(value: &serde_json::Value) -> usize {
    match value {
        serde_json::Value::Object(map) => map.values().map(longest_text).max().unwrap_or_default(),
        other => other.as_str().map_or(0, str::len),
    }
}

fn refusal(error: &Error) -> String {
    if matches!(error.kind(), ErrorKind::OutOfFuel | ErrorKind::WriteFailure) {
        return SPENT.to_owned();
    }
    let cause = error.detail().map_or_else(|| error.kind().to_string(), |detail| shown(detail.as_bytes()));
    format!("line {}: {cause}", error.line().unwrap_or(1))
}

struct CountedOutput<'a> {
    bytes: Vec<u8>,
    budget: &'a Budget,
}

impl io::Write for CountedOutput<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.budget.spend(bytes.len()).map_err(io::Error::other)?;
        self.bytes.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
