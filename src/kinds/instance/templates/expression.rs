//! Expressions of templates, evaluated while they are read. Pure.

use serde_json::Value;

use super::scope::TemplateScope;
use seedbed_host::archive::shown;

/// Parentheses and calls are nested no deeper.
const DEPTH_MAX: usize = 16;

type Evaluated = Result<Value, String>;

/// The value of an expression.
///
/// # Errors
/// What is malformed or not supported, and that the budget is spent.
pub fn evaluate(text: &str, scope: &mut TemplateScope<'_>) -> Evaluated {
    scope.budget.spend(text.len())?;
    let mut reader = Reader { rest: text, scope, depth: 0 };
    let value = reader.expression()?;
    if reader.rest.trim().is_empty() { Ok(value) } else { Err(unsupported(reader.rest)) }
}

/// Whether a value counts as true.
pub fn is_true(value: &Value) -> bool {
    match value {
        Value::Bool(flag) => *flag,
        Value::Object(map) => !map.is_empty(),
        other => !text_of(other).is_empty(),
    }
}

/// A value as it is written. Maps have no text.
pub fn text_of(value: &Value) -> &str {
    match value {
        Value::Bool(true) => "True",
        Value::Bool(false) => "False",
        other => other.as_str().unwrap_or_default(),
    }
}

fn unsupported(what: &str) -> String {
    match what.trim() {
        "" => "an expression ends too early".to_owned(),
        what => format!("`{}` is not supported in an expression", shown(what.as_bytes())),
    }
}

fn is_of_name(letter: char) -> bool {
    letter.is_ascii_alphanumeric() || matches!(letter, '_' | '.')
}

struct Reader<'a, 's> {
    rest: &'a str,
    scope: &'a mut TemplateScope<'s>,
    depth: usize,
}

impl<'a> Reader<'a, '_> {
    /// As in pongo2, `and` and `or` bind alike, and to the right.
    fn expression(&mut self) -> Evaluated {
        self.depth += 1;
        if self.depth > DEPTH_MAX {
            return Err("an expression is nested too deeply".to_owned());
        }
        let mut value = self.comparison()?;
        if self.take("and") || self.take("&&") {
            value = (is_true(&self.expression()?) && is_true(&value)).into();
        } else if self.take("or") || self.take("||") {
            value = (is_true(&self.expression()?) || is_true(&value)).into();
        }
        self.depth -= 1;
        Ok(value)
    }

    fn comparison(&mut self) -> Evaluated {
        let left = self.operand()?;
        let Some(operator) = ["==", "!=", "in"].into_iter().find(|operator| self.take(operator)) else {
            return Ok(left);
        };
        let right = self.operand()?;
        Ok(Value::Bool(match (operator, &right) {
            ("==", _) => left == right,
            ("!=", _) => left != right,
            (_, Value::Object(map)) => map.contains_key(text_of(&left)),
            (_, text) => text_of(text).contains(text_of(&left)),
        }))
    }

    fn operand(&mut self) -> Evaluated {
        let is_negated = self.take("not") || self.take("!");
        let mut value = self.atom()?;
        while !self.rest.trim_start().starts_with("||") && self.take("|") {
            let filtered = self.filter(value)?;
            value = self.scope.counted(filtered)?;
        }
        Ok(if is_negated { (!is_true(&value)).into() } else { value })
    }

    fn filter(&mut self, value: Value) -> Evaluated {
        match self.name() {
            "safe" => Ok(value),
            "lower" => Ok(text_of(&value).to_lowercase().into()),
            "upper" => Ok(text_of(&value).to_uppercase().into()),
            "default" => {
                self.expect(":")?;
                self.atom().map(|default| if is_true(&value) { value } else { default })
            }
            other => Err(unsupported(other)),
        }
    }

    fn atom(&mut self) -> Evaluated {
        let value = match self.name() {
            "" if self.take("(") => self.up_to(")")?,
            "" if self.take("\"") => self.quoted('"')?,
            "" if self.take("'") => self.quoted('\'')?,
            "" => return Err(unsupported(self.rest)),
            name @ ("true" | "false") => (name == "true").into(),
            "config_get" if self.take("(") => {
                let (key, default) = (self.up_to(",")?, self.up_to(")")?);
                let value = self.scope.values["config"][text_of(&key)].as_str();
                value.map_or(default, |value| value.trim_end_matches(['\r', '\n']).into())
            }
            name if name.starts_with(char::is_numeric) || name.starts_with("forloop.") || self.take("(") => {
                return Err(unsupported(name));
            }
            path => self.scope.get(path),
        };
        self.scope.counted(value)
    }

    fn up_to(&mut self, end: &str) -> Evaluated {
        let value = self.expression()?;
        self.expect(end).map(|()| value)
    }

    fn quoted(&mut self, quote: char) -> Evaluated {
        let (mut letters, mut text) = (self.rest.chars(), String::new());
        loop {
            match letters.next().ok_or_else(|| unsupported(""))? {
                '\\' => {
                    text.push(letters.next().filter(|it| [quote, '\\'].contains(it)).ok_or_else(|| unsupported("\\"))?)
                }
                letter if letter == quote => break,
                letter => text.push(letter),
            }
        }
        self.rest = letters.as_str();
        Ok(text.into())
    }

    fn name(&mut self) -> &'a str {
        let text = self.rest.trim_start();
        self.rest = text.trim_start_matches(is_of_name);
        &text[..text.len() - self.rest.len()]
    }

    /// Passes this word or sign, if it comes next.
    fn take(&mut self, token: &str) -> bool {
        self.rest = self.rest.trim_start();
        let is_whole = |rest: &&str| !(token.starts_with(is_of_name) && rest.starts_with(is_of_name));
        let rest = self.rest.strip_prefix(token).filter(is_whole);
        self.rest = rest.unwrap_or(self.rest);
        rest.is_some()
    }

    fn expect(&mut self, token: &str) -> Result<(), String> {
        if self.take(token) { Ok(()) } else { Err(unsupported(self.rest)) }
    }
}
