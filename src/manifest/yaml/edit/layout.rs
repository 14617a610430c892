//! Where each value of a YAML text begins and ends, and how it is written. The syntax trees of the loader hide that: they
//! resolve aliases, and mark a block by its first key.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::ops::Range;

use granit_parser::{Event, Parser, ScalarKind, StructureStyle, options};

use super::text::{column, line_end, skip_trivia};

/// The documents of a text, without the empty ones.
pub struct TextLayout<'a> {
    pub documents: Vec<WrittenNode<'a>>,
    /// The anchors that an alias refers to.
    pub used_anchors: BTreeSet<usize>,
}

/// A value as it is written, without its anchor and its tag.
pub struct WrittenNode<'a> {
    pub bytes: Range<usize>,
    /// The number of its anchor; 0 without one.
    pub anchor: usize,
    pub form: WrittenForm<'a>,
}

pub enum WrittenForm<'a> {
    Scalar { text: Cow<'a, str>, style: ScalarKind },
    Alias,
    Collection(WrittenCollection<'a>),
}

/// A list or a mapping.
pub struct WrittenCollection<'a> {
    pub is_map: bool,
    pub is_flow: bool,
    pub children: Vec<WrittenChild<'a>>,
}

/// An entry of a mapping, or an item of a list.
pub struct WrittenChild<'a> {
    /// The first byte of its key or its dash.
    pub start: usize,
    pub key: Option<WrittenNode<'a>>,
    /// The byte after its colon or its dash.
    pub slot: usize,
    pub value: WrittenNode<'a>,
}

struct LocatedEvent<'a> {
    event: Event<'a>,
    bytes: Range<usize>,
}

struct LayoutReader<'a> {
    text: &'a str,
    events: std::iter::Peekable<std::vec::IntoIter<LocatedEvent<'a>>>,
    used_anchors: BTreeSet<usize>,
}

impl<'a> TextLayout<'a> {
    /// Reads a text that the loader has parsed without a gap, which bounds its depth.
    pub fn read(text: &'a str) -> Option<Self> {
        let mut events = Vec::new();
        for parsed in Parser::new_from_str_with_options(text, options! { emit_comments: false }) {
            let (event, span) = parsed.ok()?;
            events.push(LocatedEvent { event, bytes: span.start.byte_offset()?..span.end.byte_offset()? });
        }
        let mut reader = LayoutReader { text, events: events.into_iter().peekable(), used_anchors: BTreeSet::new() };
        let mut documents = Vec::new();
        while let Some(next) = reader.events.next() {
            if matches!(next.event, Event::DocumentStart { .. }) {
                let start = reader.events.peek()?.bytes.start;
                documents.extend(Some(reader.node(start)?).filter(|root| !root.is_null()));
            }
        }
        Some(Self { documents, used_anchors: reader.used_anchors })
    }
}

impl<'a> LayoutReader<'a> {
    /// The next value, whose text begins after the byte `slot`.
    fn node(&mut self, slot: usize) -> Option<WrittenNode<'a>> {
        let LocatedEvent { event, bytes } = self.events.next()?;
        match event {
            Event::Scalar { value: text, style, anchor_id: anchor, .. } => {
                let style = style.kind();
                let bytes = self.scalar_bytes(&text, style, slot, bytes)?;
                Some(WrittenNode { bytes, anchor, form: WrittenForm::Scalar { text, style } })
            }
            Event::Alias { anchor_id, .. } => {
                self.used_anchors.insert(anchor_id);
                Some(WrittenNode { bytes, anchor: 0, form: WrittenForm::Alias })
            }
            Event::SequenceStart { style, anchor_id, .. } => self.collection(false, style, anchor_id, slot),
            Event::MappingStart { style, anchor_id, .. } => self.collection(true, style, anchor_id, slot),
            _ => None,
        }
    }

    /// The parser marks neither the header of a block nor the place of an absent value.
    fn scalar_bytes(&self, value: &str, style: ScalarKind, slot: usize, marked: Range<usize>) -> Option<Range<usize>> {
        match style {
            ScalarKind::Literal | ScalarKind::Folded => {
                let header = skip_trivia(self.text, slot);
                let content = self.text.get(header..marked.end.max(header))?.trim_end_matches([' ', '\r', '\n']);
                let last = if value.trim_matches([' ', '\n']).is_empty() { header } else { header + content.len() };
                Some(header..line_end(self.text, last))
            }
            ScalarKind::Plain if value.is_empty() || self.text.get(marked.clone()) == Some("") => Some(slot..slot),
            ScalarKind::Plain if value == "~" && self.text.get(marked.clone()) != Some("~") => Some(slot..slot),
            ScalarKind::Plain | ScalarKind::SingleQuoted | ScalarKind::DoubleQuoted => {
                self.text.get(marked.clone()).map(|_| marked)
            }
            _ => None,
        }
    }

    fn collection(
        &mut self,
        is_map: bool,
        style: StructureStyle,
        anchor: usize,
        slot: usize,
    ) -> Option<WrittenNode<'a>> {
        let is_flow = style == StructureStyle::Flow;
        let start = skip_trivia(self.text, slot);
        // A single pair in a flow list has no braces.
        let has_brackets = is_flow && self.text[start..].starts_with(if is_map { '{' } else { '[' });
        let mut end = start + usize::from(has_brackets);
        let mut children = Vec::new();
        while self
            .events
            .next_if(|next| matches!(next.event, Event::SequenceEnd { .. } | Event::MappingEnd { .. }))
            .is_none()
        {
            let child = if is_map { self.entry(end)? } else { self.item(end, is_flow)? };
            end = child.value.bytes.end;
            children.push(child);
        }
        if has_brackets {
            end = self.after(self.after(end, ','), if is_map { '}' } else { ']' });
        }
        let form = WrittenForm::Collection(WrittenCollection { is_map, is_flow, children });
        Some(WrittenNode { bytes: start..end, anchor, form })
    }

    fn entry(&mut self, previous_end: usize) -> Option<WrittenChild<'a>> {
        let key = self.node(self.after(previous_end, ','))?;
        let slot = self.after(key.bytes.end, ':');
        Some(WrittenChild { start: key.bytes.start, key: Some(key), slot, value: self.node(slot)? })
    }

    fn item(&mut self, previous_end: usize, is_flow: bool) -> Option<WrittenChild<'a>> {
        let slot = self.after(previous_end, if is_flow { ',' } else { '-' });
        let value = self.node(slot)?;
        let start = if is_flow { value.bytes.start } else { slot.checked_sub(1)? };
        self.text.is_char_boundary(start).then_some(WrittenChild { start, key: None, slot, value })
    }

    /// The byte after `indicator` if that is the next token, and otherwise `from`.
    fn after(&self, from: usize, indicator: char) -> usize {
        let next = skip_trivia(self.text, from);
        if self.text[next..].starts_with(indicator) { next + 1 } else { from }
    }
}

impl<'a> WrittenNode<'a> {
    pub fn collection(&self) -> Option<&WrittenCollection<'a>> {
        match &self.form {
            WrittenForm::Collection(collection) => Some(collection),
            WrittenForm::Scalar { .. } | WrittenForm::Alias => None,
        }
    }

    /// The style of a scalar.
    pub fn style(&self) -> Option<ScalarKind> {
        match &self.form {
            WrittenForm::Scalar { style, .. } => Some(*style),
            WrittenForm::Collection(_) | WrittenForm::Alias => None,
        }
    }

    pub fn is_null(&self) -> bool {
        let WrittenForm::Scalar { text, style: ScalarKind::Plain } = &self.form else { return false };
        matches!(&**text, "" | "~" | "null" | "Null" | "NULL")
    }

    pub fn is_block_scalar(&self) -> bool {
        matches!(self.style(), Some(ScalarKind::Literal | ScalarKind::Folded))
    }

    /// How far the first nested block mapping or block list is indented below its key.
    pub fn first_indentation(&self, text: &str, of_map: bool) -> Option<usize> {
        let collection = self.collection().filter(|collection| !collection.is_flow)?;
        collection.children.iter().find_map(|child| {
            let nested = child.value.collection().filter(|nested| !nested.is_flow && nested.is_map == of_map);
            match nested.and_then(|nested| nested.children.first()).filter(|_| collection.is_map) {
                Some(first) => column(text, first.start).checked_sub(column(text, child.start)),
                None => child.value.first_indentation(text, of_map),
            }
        })
    }
}

impl WrittenCollection<'_> {
    /// The position of the child at a step of a path. Of two equal keys, the loader reads the later one.
    pub fn position(&self, step: &str) -> Option<usize> {
        if self.is_map {
            self.children.iter().rposition(|child| child.has_key(step))
        } else {
            step.parse().ok().filter(|index| *index < self.children.len())
        }
    }
}

impl WrittenChild<'_> {
    fn has_key(&self, name: &str) -> bool {
        matches!(&self.key, Some(WrittenNode { form: WrittenForm::Scalar { text, .. }, .. }) if text == name)
    }
}
