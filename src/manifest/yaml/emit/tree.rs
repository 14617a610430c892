//! An ordered document tree and its text in block style, with two spaces per level.

use serde_json::Value;

use super::scalar;
use crate::yaml::substitute::unsubstituted;
use seedbed_model::Code;

/// A value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum EmitNode {
    /// A scalar.
    Text(String),
    /// A list.
    List(Vec<EmitNode>),
    /// A mapping with comments.
    Map(Vec<EmitEntry>),
}

/// An entry of a mapping, or a comment between entries.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum EmitEntry {
    /// A key with its value.
    Key(String, EmitNode),
    /// The same with a comment at the end of the first line.
    Remarked { key: String, value: EmitNode, remark: String },
    /// A comment.
    Comment(String),
}

impl EmitNode {
    /// An entry with this value.
    pub fn under(self, key: &str) -> EmitEntry {
        EmitEntry::Key(key.to_owned(), self)
    }

    /// Adds comments to the scalars and lists of a mapping, at any depth. `remark` gets the path of each, after `prefix`.
    pub fn add_remarks(&mut self, prefix: &str, remark: &dyn Fn(&str) -> Option<String>) {
        let Self::Map(entries) = self else { return };
        for entry in entries {
            let EmitEntry::Key(key, value) = entry else { continue };
            let path = format!("{prefix}{key}");
            match value {
                Self::Map(_) => value.add_remarks(&format!("{path}."), remark),
                Self::Text(_) | Self::List(_) => {
                    if let Some(remark) = remark(&path) {
                        *entry = EmitEntry::Remarked { key: key.clone(), value: value.clone(), remark };
                    }
                }
            }
        }
    }

    /// The text of the document.
    pub fn render(&self) -> String {
        let mut text = String::new();
        self.write(0, &mut text);
        text
    }

    fn write(&self, indent: usize, text: &mut String) {
        match self {
            Self::Text(scalar) => text.push_str(&scalar::value(scalar, indent)),
            Self::List(items) => {
                for item in items {
                    text.push_str(&" ".repeat(indent));
                    text.push_str("- ");
                    item.write_inside(indent + 2, text);
                }
            }
            Self::Map(entries) => {
                for entry in entries {
                    text.push_str(&" ".repeat(indent));
                    entry.write(indent, text);
                }
            }
        }
    }

    // After a dash, the first line continues on the line of the dash.
    fn write_inside(&self, indent: usize, text: &mut String) {
        match self {
            Self::Map(entries) if !entries.is_empty() => {
                for (index, entry) in entries.iter().enumerate() {
                    if index > 0 {
                        text.push_str(&" ".repeat(indent));
                    }
                    entry.write(indent, text);
                }
            }
            other => other.write_short(indent, text),
        }
    }

    /// A text that looks like a variable gets the comment that says that it is none.
    fn write_short(&self, indent: usize, text: &mut String) {
        let mut short = self.short(indent);
        if matches!(self, Self::Text(value) if unsubstituted(value).is_some()) {
            let end = short.find('\n').unwrap_or(short.len());
            short.insert_str(end, &format!("  # seedbed: allow {} the value has this text", Code::VariablesDisabled));
        }
        text.push_str(&short);
        text.push('\n');
    }

    fn short(&self, indent: usize) -> String {
        match self {
            Self::Text(scalar) => scalar::value(scalar, indent),
            Self::List(items) if items.is_empty() => "[]".to_owned(),
            Self::Map(entries) if entries.is_empty() => "{}".to_owned(),
            Self::List(_) | Self::Map(_) => self.render(),
        }
    }
}

impl EmitEntry {
    fn write(&self, indent: usize, text: &mut String) {
        match self {
            Self::Comment(remark) => text.push_str(&format!("# {remark}\n")),
            Self::Remarked { key, value, remark } => {
                let start = text.len();
                value.clone().under(key).write(indent, text);
                let end = text[start..].find('\n').map_or(text.len(), |length| start + length);
                text.insert_str(end, &format!("  # {remark}"));
            }
            Self::Key(key, value) => {
                text.push_str(&scalar::key(key));
                text.push(':');
                match value {
                    EmitNode::Map(entries) if !entries.is_empty() => {
                        text.push('\n');
                        value.write(indent + 2, text);
                    }
                    EmitNode::List(items) if !items.is_empty() => {
                        text.push('\n');
                        value.write(indent, text);
                    }
                    other => {
                        text.push(' ');
                        other.write_short(indent + 2, text);
                    }
                }
            }
        }
    }
}

impl From<&Value> for EmitNode {
    fn from(value: &Value) -> Self {
        match value {
            Value::Null => Self::Text(String::new()),
            Value::Bool(flag) => Self::Text(flag.to_string()),
            Value::Number(number) => Self::Text(number.to_string()),
            Value::String(text) => Self::Text(text.clone()),
            Value::Array(items) => Self::List(items.iter().map(Self::from).collect()),
            Value::Object(map) => Self::Map(map.iter().map(|(key, value)| Self::from(value).under(key)).collect()),
        }
    }
}
