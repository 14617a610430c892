//! `?filter=` of lists, as LXD reads it: `name eq web.* and not status eq running`.
//!
//! The operators are `eq` and `ne`. Values are regular expressions for the whole text, in capitals or not. Clauses are
//! joined by `and` and `or` from the left to the right.

use regex::{Regex, RegexBuilder};
use serde_json::Value;

use seedbed_api::ApiError;

/// A filter of objects in the form of LXD's API.
#[derive(Default)]
pub struct ObjectFilter(Vec<Clause>);

struct Clause {
    /// Whether it is joined to those before it by `or`.
    is_or: bool,
    is_negated: bool,
    field: String,
    value: Regex,
}

impl ObjectFilter {
    /// Reads a filter. Without text it lets everything pass.
    ///
    /// # Errors
    /// 400 with what is missing.
    pub fn read(text: Option<&str>) -> Result<Self, ApiError> {
        let words = words(text.unwrap_or_default());
        let mut words = words.iter().map(String::as_str).peekable();
        let (mut clauses, mut is_or) = (Vec::new(), false);
        while words.peek().is_some() {
            clauses.push(clause(&mut words, is_or)?);
            is_or = match words.next() {
                None => break,
                Some("and") => false,
                Some("or") => true,
                Some(other) => return Err(invalid(&format!("`and` or `or` is expected instead of `{other}`"))),
            };
            if words.peek().is_none() {
                return Err(invalid("nothing follows the last `and` or `or`"));
            }
        }
        Ok(Self(clauses))
    }

    /// Whether there is anything to filter by.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Whether an object passes.
    pub fn passes(&self, object: &Value) -> bool {
        self.0.iter().fold(true, |passes, clause| {
            let matches = clause.value.is_match(&text_of(object, &clause.field)) != clause.is_negated;
            if clause.is_or { passes || matches } else { passes && matches }
        })
    }
}

fn clause<'a>(words: &mut impl Iterator<Item = &'a str>, is_or: bool) -> Result<Clause, ApiError> {
    let mut next = |what: &str| words.next().ok_or_else(|| invalid(&format!("a clause has no {what}")));
    let mut field = next("field")?;
    let is_not = field.eq_ignore_ascii_case("not");
    if is_not {
        field = next("field")?;
    }
    let is_ne = match next("operator")? {
        "eq" => false,
        "ne" => true,
        other => return Err(invalid(&format!("there is no operator `{other}`: use eq or ne"))),
    };
    Ok(Clause { is_or, is_negated: is_not != is_ne, field: field.to_owned(), value: pattern(next("value")?)? })
}

/// The expression for a whole text, unless it has anchors of its own. What is no expression stands for itself.
fn pattern(value: &str) -> Result<Regex, ApiError> {
    let has_anchors = value.contains(['^', '$']);
    let expression = if has_anchors { value.to_owned() } else { format!("^(?:{value})$") };
    let build = |expression: &str| RegexBuilder::new(expression).case_insensitive(true).build();
    build(&expression)
        .or_else(|_| build(&format!("^{}$", regex::escape(value))))
        .map_err(|cause| invalid(&cause.to_string()))
}

/// A field of an object as text, empty where it has none. The keys of a map may contain dots: `config.user.owner`.
fn text_of(object: &Value, field: &str) -> String {
    let found = object.get(field).or_else(|| {
        let (outer, inner) = field.split_once('.')?;
        let inside = object.get(outer)?;
        inside.get(inner).or_else(|| {
            let (name, key) = inner.split_once('.')?;
            inside.get(name)?.get(key)
        })
    });
    match found {
        None | Some(Value::Null) => String::new(),
        Some(Value::String(text)) => text.clone(),
        Some(other) => other.to_string(),
    }
}

/// The words of a filter. Blanks in quotes belong to a word.
fn words(text: &str) -> Vec<String> {
    let (mut words, mut word, mut is_quoted) = (Vec::new(), String::new(), false);
    for letter in text.chars() {
        match letter {
            '"' => is_quoted = !is_quoted,
            blank if blank.is_whitespace() && !is_quoted => words.push(std::mem::take(&mut word)),
            letter => word.push(letter),
        }
    }
    words.push(word);
    words.retain(|word| !word.is_empty());
    words
}

fn invalid(why: &str) -> ApiError {
    ApiError::bad_request(format!("Invalid filter: {why}"))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn objects_pass_as_in_lxd() {
        let web = json!({
            "name": "web1", "status": "Running", "ephemeral": false, "description": "all of it",
            "config": {"user.owner": "me"}, "devices": {"eth0": {"type": "nic"}},
        });
        for (filter, passes) in [
            ("", true),
            ("name eq web1", true),
            ("name eq web", false),
            ("name eq web.*", true),
            ("name eq ^web", true),
            ("status eq running and not name eq db1", true),
            ("status ne running or ephemeral eq false", true),
            ("config.user.owner eq me and devices.eth0.type eq nic", true),
            ("config.user.none eq me", false),
            ("description eq \"all of it\"", true),
            ("name eq web1[", false),
        ] {
            assert_eq!(ObjectFilter::read(Some(filter)).expect("a filter").passes(&web), passes, "{filter}");
        }
    }

    #[test]
    fn what_is_missing_is_named() {
        for filter in ["name", "name eq", "name is web1", "name eq a b", "name eq a and", "not"] {
            let error = ObjectFilter::read(Some(filter)).err().expect("refused");
            assert!(error.status == 400 && error.message.starts_with("Invalid filter: "), "{filter}");
        }
    }
}
