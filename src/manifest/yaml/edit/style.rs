//! Writes new values in the style of the text around them.

use granit_parser::ScalarKind;
use serde_json::{Map, Value as Json};

use crate::yaml::emit::{field_rank, scalar};

/// How new text is written.
#[derive(Clone, Copy)]
pub struct TextStyle {
    /// The indentation of a mapping below its key.
    pub map_indent: usize,
    /// The indentation of the dashes of a list below its key.
    pub list_indent: usize,
    /// The style that texts get where it can express them.
    pub scalars: ScalarKind,
    pub keys: ScalarKind,
    /// Whether a text may become a block. Its surroundings can change what a block means.
    pub allows_blocks: bool,
}

/// A value in block style.
pub struct BlockText {
    /// What stands on the line of its key or its dash.
    pub head: String,
    /// The further lines, each after a line break.
    pub body: String,
}

impl TextStyle {
    pub fn key(self, name: &str, is_flow: bool) -> String {
        inline(name, self.keys, is_flow, scalar::key(name))
    }

    /// A value on one line.
    pub fn flow(self, value: &Json) -> String {
        match value {
            Json::String(text) => inline(text, self.scalars, true, scalar::one_line(text)),
            Json::Array(items) => {
                let items: Vec<String> = items.iter().map(|item| self.flow(item)).collect();
                format!("[{}]", items.join(", "))
            }
            Json::Object(map) => {
                let entries =
                    in_order(map).map(|(key, value)| format!("{}: {}", self.key(key, true), self.flow(value)));
                format!("{{{}}}", entries.collect::<Vec<_>>().join(", "))
            }
            Json::Null | Json::Bool(_) | Json::Number(_) => value.to_string(),
        }
    }

    /// The value of a key that stands in `column`.
    pub fn below_key(self, value: &Json, column: usize) -> BlockText {
        let column = column + if value.is_array() { self.list_indent } else { self.map_indent };
        match self.children(value, column) {
            Some(body) => BlockText { head: String::new(), body },
            None => self.leaf(value, column),
        }
    }

    /// The value of a dash that stands in `column`.
    pub fn after_dash(self, value: &Json, column: usize) -> BlockText {
        match self.children(value, column + 2) {
            Some(body) => BlockText::split(body.trim_start()),
            None => self.leaf(value, column + 2),
        }
    }

    /// The lines of a collection that is not empty.
    pub fn children(self, value: &Json, column: usize) -> Option<String> {
        let lines: String = match value {
            Json::Array(items) => items
                .iter()
                .map(|item| format!("\n{:column$}-{}", "", self.after_dash(item, column).joined()))
                .collect(),
            Json::Object(map) => {
                let entry = |(key, value): (&String, &Json)| {
                    format!("\n{:column$}{}:{}", "", self.key(key, false), self.below_key(value, column).joined())
                };
                in_order(map).map(entry).collect()
            }
            _ => String::new(),
        };
        Some(lines).filter(|lines| !lines.is_empty())
    }

    /// A scalar or an empty collection. The lines of a block are indented by `indent`.
    pub fn leaf(self, value: &Json, indent: usize) -> BlockText {
        let Json::String(text) = value else { return BlockText::split(&self.flow(value)) };
        let was_block = matches!(self.scalars, ScalarKind::Literal | ScalarKind::Folded);
        let has_lines = text.trim_end_matches('\n').contains('\n');
        if !(self.allows_blocks && (was_block || has_lines) && scalar::fits_block(text)) {
            return BlockText::split(&inline(text, self.scalars, false, scalar::one_line(text)));
        }
        let mut block = BlockText::split(&scalar::block(text, indent));
        if self.scalars == ScalarKind::Folded && !has_lines {
            block.head = block.head.replace('|', ">");
        }
        block
    }
}

impl BlockText {
    fn split(text: &str) -> Self {
        let (head, body) = text.split_at(text.find('\n').unwrap_or(text.len()));
        Self { head: head.to_owned(), body: body.to_owned() }
    }

    /// The text that follows the colon or the dash.
    pub fn joined(self) -> String {
        if self.head.is_empty() { self.body } else { format!(" {}{}", self.head, self.body) }
    }
}

/// `usual` is the text as a new file would have it.
fn inline(text: &str, style: ScalarKind, is_flow: bool, usual: String) -> String {
    let quoted = scalar::quoted(text);
    let needs_escapes = quoted.len() != text.len() + 2 + text.matches(['"', '\\']).count();
    match style {
        ScalarKind::DoubleQuoted => quoted,
        ScalarKind::SingleQuoted if !needs_escapes => format!("'{}'", text.replace('\'', "''")),
        _ if is_flow && text.contains(',') => quoted,
        _ => usual,
    }
}

fn in_order(map: &Map<String, Json>) -> impl Iterator<Item = (&String, &Json)> {
    let mut entries = Vec::from_iter(map);
    entries.sort_by_key(|(key, _)| field_rank(key));
    entries.into_iter()
}
