//! Builds syntax trees from parser events: resolves aliases within limits, applies merge keys, and reports duplicate
//! keys.

use std::borrow::Cow;
use std::collections::HashMap;

use granit_parser::{Event, ScalarKind, Tag};

use super::dom::{Entry, Scalar, Span, Value, YamlNode, place};
use super::invisible::{self, is_false_space, is_invisible};
use crate::report::findings::Findings;
use seedbed_model::{Code, Finding, Place};

/// The maximum nesting depth. Deeper trees could exhaust the stack.
const DEPTH_MAX: usize = 64;

/// Replaces a key that is no scalar; its entry is dropped.
const NO_KEY: &str = "\0";

/// The merge key, which adds the entries of another mapping.
const MERGE: &str = "<<";

/// Builds the syntax trees of one source.
pub struct Composer<'a> {
    file: &'a str,
    open: Vec<OpenCollection<'a>>,
    anchors: HashMap<usize, Anchored<'a>>,
    nodes_max: usize,
    nodes_left: usize,
    root: Option<YamlNode<'a>>,
    findings: Findings,
}

/// An unfinished collection.
struct OpenCollection<'a> {
    partial: Partial<'a>,
    span: Span,
    anchor: usize,
    size: Size,
}

enum Partial<'a> {
    List(Vec<YamlNode<'a>>),
    Map { entries: Vec<Entry<'a>>, key: Option<(Cow<'a, str>, Span)> },
}

struct Anchored<'a> {
    node: YamlNode<'a>,
    size: Size,
}

/// The cost of repeating a value through an alias.
#[derive(Clone, Copy)]
struct Size {
    /// The number of values, where a long text counts as several.
    nodes: usize,
    /// The nesting depth.
    height: usize,
}

impl<'a> Composer<'a> {
    /// A composer that refuses sources with more than `nodes_max` values.
    pub fn new(file: &'a str, nodes_max: usize) -> Self {
        Self {
            file,
            open: Vec::new(),
            anchors: HashMap::new(),
            nodes_max,
            nodes_left: nodes_max,
            root: None,
            findings: Findings::default(),
        }
    }

    /// Starts the next document and discards the rest of the last one.
    pub fn begin(&mut self) {
        self.open.clear();
        self.anchors.clear();
        self.root = None;
    }

    /// The finished document, if there is one.
    pub fn finish(&mut self) -> Option<YamlNode<'a>> {
        self.root.take()
    }

    /// The innermost unfinished collection in flow style.
    pub fn open_bracket(&self, text: &str) -> Option<Span> {
        let is_bracket = |span: &Span| text.get(span.start..).is_some_and(|rest| rest.starts_with(['{', '[']));
        self.open.iter().rev().map(|frame| frame.span).find(is_bracket)
    }

    /// The findings that did not prevent the parsing.
    pub fn into_findings(self) -> Vec<Finding> {
        self.findings.into_vec()
    }

    /// Processes one event.
    ///
    /// # Errors
    /// When the document exceeds the limits.
    pub fn take(&mut self, event: Event<'a>, span: Span) -> Result<(), Box<Finding>> {
        match event {
            Event::Scalar { value: text, style, anchor_id: anchor, tag, .. } => {
                self.check_tag(tag.as_deref(), span);
                let size = Size { nodes: 1 + text.len() / 64, height: 0 };
                let scalar = Scalar { text, is_plain: style.kind() == ScalarKind::Plain };
                self.add(YamlNode { value: Value::Scalar(scalar), span }, size, anchor, 1)
            }
            Event::SequenceStart { anchor_id: anchor, tag, .. } => {
                self.check_tag(tag.as_deref(), span);
                self.enter(Partial::List(Vec::new()), span, anchor)
            }
            Event::MappingStart { anchor_id: anchor, tag, .. } => {
                self.check_tag(tag.as_deref(), span);
                self.enter(Partial::Map { entries: Vec::new(), key: None }, span, anchor)
            }
            Event::SequenceEnd { .. } | Event::MappingEnd { .. } => self.leave(span),
            Event::Alias { anchor_id, .. } => self.resolve_alias(anchor_id, span),
            _ => Ok(()),
        }
    }

    fn enter(&mut self, partial: Partial<'a>, span: Span, anchor: usize) -> Result<(), Box<Finding>> {
        if self.open.len() >= DEPTH_MAX {
            return Err(self.too_deep(span));
        }
        self.open.push(OpenCollection { partial, span, anchor, size: Size { nodes: 1, height: 0 } });
        Ok(())
    }

    fn leave(&mut self, end: Span) -> Result<(), Box<Finding>> {
        let Some(frame) = self.open.pop() else { return Ok(()) };
        let is_block = frame.span.end == frame.span.start;
        let span = Span { end: end.end.max(frame.span.start), ..frame.span };
        let size = Size { nodes: frame.size.nodes, height: frame.size.height + 1 };
        let node = match frame.partial {
            Partial::List(items) => YamlNode { value: Value::List(items), span },
            Partial::Map { entries, .. } => {
                // A finding about a block mapping marks its first key, because the whole mapping has many lines.
                let first_key = entries.first().filter(|_| is_block).map(|entry| entry.key_span);
                YamlNode { value: Value::Map(self.unique_entries(entries)), span: first_key.unwrap_or(span) }
            }
        };
        self.add(node, size, frame.anchor, 1)
    }

    fn resolve_alias(&mut self, id: usize, span: Span) -> Result<(), Box<Finding>> {
        let Some(anchored) = self.anchors.get(&id) else {
            let finding = Code::InvalidAlias.error("this alias is inside the value that it refers to");
            return Err(Box::new(finding.at(self.place(span)).helping("write the value out")));
        };
        let size = anchored.size;
        if self.open.len() + size.height > DEPTH_MAX {
            return Err(self.too_deep(span));
        }
        if size.nodes > self.nodes_left {
            return Err(self.too_many(span));
        }
        let node = anchored.node.clone();
        self.add(node, size, 0, size.nodes)
    }

    fn add(&mut self, node: YamlNode<'a>, size: Size, anchor: usize, cost: usize) -> Result<(), Box<Finding>> {
        let cost = if anchor == 0 { cost } else { cost + size.nodes };
        let Some(left) = self.nodes_left.checked_sub(cost) else { return Err(self.too_many(node.span)) };
        self.nodes_left = left;
        if anchor != 0 {
            self.anchors.insert(anchor, Anchored { node: node.clone(), size });
        }
        let Some(mut frame) = self.open.pop() else {
            self.root = Some(node);
            return Ok(());
        };
        frame.size.nodes += size.nodes;
        frame.size.height = frame.size.height.max(size.height);
        match &mut frame.partial {
            Partial::List(items) => items.push(node),
            Partial::Map { entries, key } => match key.take() {
                Some((key, key_span)) => entries.push(Entry { key, key_span, value: node }),
                None => *key = Some(self.key_of(node)),
            },
        }
        self.open.push(frame);
        Ok(())
    }

    // The author expects a program to process the tag, so the plain value would be wrong.
    fn check_tag(&mut self, tag: Option<&Tag>, span: Span) {
        let Some(tag) = tag.filter(|tag| !is_plain_tag(tag)) else { return };
        let written = format!("{}{}", tag.original_handle(), tag.suffix());
        let message = format!("the tag `{written}` has no effect here: the value would be used literally");
        let finding = Code::UnsupportedTag.error(message).at(self.place(span));
        self.findings.push(finding.helping("replace the tag by its value before the file is read, or remove the tag"));
    }

    fn key_of(&mut self, node: YamlNode<'a>) -> (Cow<'a, str>, Span) {
        let YamlNode { value: Value::Scalar(scalar), span } = node else {
            let is_template = !node.entries().is_empty();
            let finding =
                Code::KeyNotText.error("a key must be text, not a list or a mapping").at(self.place(node.span));
            self.findings.push(match is_template {
                true => finding.helping("`{{ … }}` of a template that was not filled in? Render it first, or quote it"),
                false => finding,
            });
            return (Cow::Borrowed(NO_KEY), node.span);
        };
        self.check_key(&scalar.text, span);
        (scalar.text, span)
    }

    // The key looks like another one.
    fn check_key(&mut self, key: &str, span: Span) {
        if key.is_ascii() {
            return;
        }
        let Some(hidden) = key.trim_start_matches(is_false_space).chars().find(|c| is_invisible(*c)) else { return };
        let message = format!("this key holds {}, which is invisible", invisible::name(hidden));
        let finding = Code::InvisibleCharacter.error(message).at(self.place(span));
        self.findings.push(finding.helping(format!("type it again; escaped it is `{}`", invisible::shown(key))));
    }

    fn unique_entries(&mut self, entries: Vec<Entry<'a>>) -> Vec<Entry<'a>> {
        let mut kept: Vec<Entry<'a>> = Vec::with_capacity(entries.len());
        let mut index = Index::default();
        let mut merges = Vec::new();
        for entry in entries {
            match index.find(&kept, &entry.key) {
                _ if entry.key == NO_KEY => {}
                _ if entry.key == MERGE => merges.push(entry),
                Some(first) => {
                    self.findings.push(self.duplicate_key(&kept[first], &entry));
                    kept[first] = entry;
                }
                None => index.push(&mut kept, entry),
            }
        }
        for merge in merges {
            self.merge(merge, &mut kept, &mut index);
        }
        kept
    }

    fn duplicate_key(&self, first: &Entry<'a>, second: &Entry<'a>) -> Finding {
        Code::DuplicateKey
            .error(format!("the key `{}` occurs twice in one mapping", second.key))
            .at(self.place(second.key_span))
            .noting("again here")
            .with(self.place(first.key_span), "first here")
            .helping("keep one of them: which one counts would depend on the program that reads the file")
    }

    fn merge(&mut self, merge: Entry<'a>, into: &mut Vec<Entry<'a>>, index: &mut Index<'a>) {
        let parts = match merge.value.value {
            Value::List(items) => items,
            Value::Map(_) => vec![merge.value],
            Value::Scalar(_) => {
                let finding = Code::KeyNotText.error("the merge key `<<` needs a mapping or a list of mappings");
                self.findings.push(finding.at(self.place(merge.value.span)));
                return;
            }
        };
        for part in parts {
            let Value::Map(entries) = part.value else { continue };
            for entry in entries {
                if index.find(into, &entry.key).is_none() {
                    index.push(into, entry);
                }
            }
        }
    }

    fn place(&self, span: Span) -> Place {
        place(self.file, span, String::new())
    }

    fn too_deep(&self, span: Span) -> Box<Finding> {
        let finding = Code::InvalidAlias.error(format!("values are nested more than {DEPTH_MAX} deep"));
        Box::new(finding.at(self.place(span)).helping("no manifest needs that: the rest of this document was not read"))
    }

    fn too_many(&self, span: Span) -> Box<Finding> {
        let finding = Code::InvalidAlias.error(format!("this file grows to more than {} values", self.nodes_max));
        Box::new(finding.at(self.place(span)).helping("aliases repeat too much here, or the file should be several"))
    }
}

// Tags that only confirm the type that a value has anyway. `!!binary` would need decoding.
fn is_plain_tag(tag: &Tag) -> bool {
    const PLAIN: [&str; 11] =
        ["bool", "float", "int", "map", "merge", "null", "omap", "seq", "set", "str", "timestamp"];
    match tag.handle() {
        "tag:yaml.org,2002:" => PLAIN.contains(&tag.suffix()),
        handle => handle.is_empty() && tag.suffix() == "!" || handle == "!" && tag.suffix().is_empty(),
    }
}

/// Finds a key among the entries. The hash table is used only for large mappings.
#[derive(Default)]
struct Index<'a> {
    table: HashMap<Cow<'a, str>, usize>,
}

impl<'a> Index<'a> {
    const SEARCHED_MAX: usize = 16;

    fn find(&self, kept: &[Entry<'a>], key: &str) -> Option<usize> {
        if kept.len() <= Self::SEARCHED_MAX {
            return kept.iter().position(|entry| entry.key == key);
        }
        self.table.get(key).copied()
    }

    fn push(&mut self, kept: &mut Vec<Entry<'a>>, entry: Entry<'a>) {
        kept.push(entry);
        let first = match kept.len() {
            len if len <= Self::SEARCHED_MAX => return,
            len if len == Self::SEARCHED_MAX + 1 => 0,
            len => len - 1,
        };
        self.table.extend(kept.iter().enumerate().skip(first).map(|(at, entry)| (entry.key.clone(), at)));
    }
}
