//! A template and its values become the text of a file. Pure.

use serde_json::Value;

use super::expression::{evaluate, is_true, text_of};
use super::scope::{Budget, TemplateScope};
use super::syntax::{TemplateNode, parse};

/// Renders a template. Nothing is escaped.
///
/// # Errors
/// What is malformed or not supported, and that the budget is spent.
pub fn render(template: &str, values: &Value, budget: &mut Budget) -> Result<String, String> {
    budget.spend(template.len())?;
    let mut text = String::new();
    write(&parse(template)?, &mut TemplateScope { values, locals: Vec::new(), budget }, &mut text)?;
    Ok(text)
}

fn write<'a>(nodes: &[TemplateNode<'a>], scope: &mut TemplateScope<'a>, into: &mut String) -> Result<(), String> {
    for node in nodes {
        match node {
            TemplateNode::Text(text) => scope.budget.spend(text.len()).map(|()| into.push_str(text))?,
            TemplateNode::Print(expression) => into.push_str(text_of(&evaluate(expression, scope)?)),
            TemplateNode::If(branches) => write_first(branches, scope, into)?,
            TemplateNode::For { names, map, body } => {
                for (key, value) in entries(evaluate(map, scope)?)? {
                    scope.locals.extend([(names.0, key.into()), (names.1, value)]);
                    write(body, scope, into)?;
                    scope.locals.truncate(scope.locals.len() - 2);
                }
            }
        }
    }
    Ok(())
}

/// Writes the first body whose condition holds.
fn write_first<'a>(
    branches: &[(&str, Vec<TemplateNode<'a>>)],
    scope: &mut TemplateScope<'a>,
    into: &mut String,
) -> Result<(), String> {
    for (condition, body) in branches {
        if is_true(&evaluate(condition, scope)?) {
            return write(body, scope, into);
        }
    }
    Ok(())
}

fn entries(map: Value) -> Result<serde_json::Map<String, Value>, String> {
    match map {
        Value::Object(map) => Ok(map),
        Value::Null => Ok(serde_json::Map::new()),
        _ => Err("loops go over maps only".to_owned()),
    }
}
