//! The bytes that an edit replaces. Nothing here is trusted: the caller loads the result again.

use granit_parser::ScalarKind;
use serde_json::Value as Json;

use super::layout::{TextLayout, WrittenChild, WrittenCollection, WrittenForm, WrittenNode};
use super::request::{EditRefusal, YamlChange, YamlEdit, nested};
use super::style::{BlockText, TextStyle};
use super::text::{Splice, begins_line, blanks_start, column, line_end, skip_trivia, whole_lines};
use seedbed_model::text_file;

/// Computes the replacements for one text.
pub struct Splicer<'l, 'a> {
    pub text: &'a str,
    pub layout: &'l TextLayout<'a>,
    pub style: TextStyle,
}

/// A child of a collection.
#[derive(Clone, Copy)]
struct ChildAt<'l, 'a> {
    parent: &'l WrittenCollection<'a>,
    position: usize,
    /// The byte after the colon or the dash of the parent; `None` for a whole document.
    parent_slot: Option<usize>,
    parent_node: &'l WrittenNode<'a>,
}

/// The last node that the text has of a path.
struct PathEnd<'l, 'a, 'p> {
    node: &'l WrittenNode<'a>,
    /// `None` for a whole document.
    child: Option<ChildAt<'l, 'a>>,
    /// The steps that the text lacks.
    missing: &'p [String],
}

type Splices = Result<Vec<Splice>, EditRefusal>;

impl<'l, 'a> ChildAt<'l, 'a> {
    fn get(self) -> &'l WrittenChild<'a> {
        &self.parent.children[self.position]
    }
}

impl<'l, 'a> Splicer<'l, 'a> {
    pub fn of(&self, edit: &YamlEdit) -> Splices {
        let YamlEdit { document, path, change } = edit;
        match change {
            YamlChange::Set(value) if self.layout.documents.is_empty() => {
                self.first_document(&nested(path, value.clone()))
            }
            YamlChange::Set(value) => self.set(&self.follow(*document, path)?, value),
            YamlChange::Insert { value, .. } if self.layout.documents.is_empty() => {
                self.first_document(&nested(path, vec![value.clone()].into()))
            }
            YamlChange::Insert { index, value } => self.insert(&self.follow(*document, path)?, *index, value),
            YamlChange::Remove => Ok(self.remove(self.existing(*document, path)?)),
            YamlChange::Move { to } => self.relocate(self.existing(*document, path)?, &self.follow(*document, to)?),
            YamlChange::RemoveComment { start } => self.remove_comment(*start),
        }
    }

    fn follow<'p>(&self, document: usize, path: &'p [String]) -> Result<PathEnd<'l, 'a, 'p>, EditRefusal> {
        let node = self.layout.documents.get(document).ok_or(EditRefusal::Missing)?;
        let mut end = PathEnd { node, child: None, missing: path };
        loop {
            if matches!(end.node.form, WrittenForm::Alias) || self.layout.used_anchors.contains(&end.node.anchor) {
                return Err(EditRefusal::Anchor);
            }
            let (Some((step, missing)), Some(parent)) = (end.missing.split_first(), end.node.collection()) else {
                return Ok(end);
            };
            let Some(position) = parent.position(step) else { return Ok(end) };
            let parent_slot = end.child.map(|child| child.get().slot);
            let child = ChildAt { parent, position, parent_slot, parent_node: end.node };
            end = PathEnd { node: &child.get().value, child: Some(child), missing };
        }
    }

    /// Whether the text spells a path out. A merge key supplies values that it does not.
    pub fn has(&self, document: usize, path: &[String]) -> bool {
        self.existing(document, path).is_ok()
    }

    fn existing(&self, document: usize, path: &[String]) -> Result<ChildAt<'l, 'a>, EditRefusal> {
        let end = self.follow(document, path)?;
        end.child.filter(|_| end.missing.is_empty()).ok_or(EditRefusal::Missing)
    }

    fn first_document(&self, value: &Json) -> Splices {
        let lines = self.style.children(value, 0).ok_or(EditRefusal::Missing)?;
        let is_at_line_start = text_file::without_mark(self.text).is_empty() || self.text.ends_with(['\n', '\r']);
        let text = if is_at_line_start { format!("{}\n", &lines[1..]) } else { lines };
        Ok(vec![Splice::insert(self.text.len(), text)])
    }

    fn set(&self, end: &PathEnd<'_, '_, '_>, value: &Json) -> Splices {
        let Some((key, below)) = end.missing.split_first() else { return self.replace(end, value) };
        let Some(map) = end.node.collection().filter(|map| !map.children.is_empty()) else {
            return self.replace(end, &nested(end.missing, value.clone()));
        };
        let style = self.style_beside(map);
        let value = nested(below, value.clone());
        let column = column(self.text, map.children[0].start);
        let written =
            if map.is_flow { format!(" {}", style.flow(&value)) } else { style.below_key(&value, column).joined() };
        Ok(self.add_after(map, map.children.len() - 1, &format!("{}:{written}", style.key(key, map.is_flow))))
    }

    fn insert(&self, end: &PathEnd<'_, '_, '_>, index: Option<usize>, value: &Json) -> Splices {
        let Some(list) = end.node.collection().filter(|list| end.missing.is_empty() && !list.children.is_empty())
        else {
            return self.set(end, &vec![value.clone()].into());
        };
        let style = self.style_beside(list);
        let first = &list.children[0];
        let column = column(self.text, first.start);
        let is_flow_item = value.is_object() && first.value.collection().is_some_and(|item| item.is_flow);
        let written = if list.is_flow {
            style.flow(value)
        } else if is_flow_item {
            format!("- {}", style.flow(value))
        } else {
            format!("-{}", style.after_dash(value, column).joined())
        };
        Ok(match index.unwrap_or(list.children.len()).min(list.children.len()).checked_sub(1) {
            Some(previous) => self.add_after(list, previous, &written),
            None if list.is_flow => vec![Splice::insert(first.start, format!("{written}, "))],
            None => vec![Splice::insert(first.start, format!("{written}\n{:column$}", ""))],
        })
    }

    /// Quoted keys are the sign of JSON, which has to stay JSON.
    fn style_beside(&self, collection: &WrittenCollection<'_>) -> TextStyle {
        let Some(last) = collection.children.last() else { return self.style };
        let first_inside = last.value.collection().and_then(|inner| inner.children.first());
        let key = last.key.as_ref().or(first_inside.and_then(|inner| inner.key.as_ref())).unwrap_or(&last.value);
        if collection.is_flow && key.style() == Some(ScalarKind::DoubleQuoted) {
            return TextStyle { scalars: ScalarKind::DoubleQuoted, keys: ScalarKind::DoubleQuoted, ..self.style };
        }
        self.style
    }

    /// Adds a child behind another one and its comment.
    fn add_after(&self, collection: &WrittenCollection<'_>, position: usize, written: &str) -> Vec<Splice> {
        let previous = &collection.children[position];
        let end = previous.value.bytes.end;
        let new_line = format!("\n{:1$}{written}", "", column(self.text, previous.start));
        if !collection.is_flow {
            return vec![Splice::insert(line_end(self.text, end), new_line)];
        }
        if !self.has_own_lines(previous) {
            return vec![Splice::insert(end, format!(", {written}"))];
        }
        if self.text[skip_trivia(self.text, end)..].starts_with(',') {
            return vec![Splice::insert(line_end(self.text, end), new_line + ",")];
        }
        vec![Splice::insert(end, ","), Splice::insert(line_end(self.text, end), new_line)]
    }

    /// Whether only a comma and a comment share the lines of a child.
    fn has_own_lines(&self, child: &WrittenChild<'_>) -> bool {
        let end = child.value.bytes.end;
        let rest = self.text[end..line_end(self.text, end)].trim_start_matches([' ', '\t', ',']);
        begins_line(self.text, child.start) && (rest.is_empty() || rest.starts_with('#'))
    }

    fn replace(&self, end: &PathEnd<'_, '_, '_>, value: &Json) -> Splices {
        let old = end.node;
        let Some(at) = end.child else {
            return Ok(vec![Splice { bytes: old.bytes.clone(), text: self.style.flow(value) }]);
        };
        let mut style = self.style_beside(at.parent);
        style.scalars = old.style().filter(|_| value.is_string() && !old.is_null()).unwrap_or(style.scalars);
        let was_filled_flow = old.collection().is_some_and(|old| old.is_flow && !old.children.is_empty());
        let child = at.get();
        let new = if at.parent.is_flow || was_filled_flow {
            BlockText { head: style.flow(value), body: String::new() }
        } else if let Some(indent) = self.block_indentation(old).filter(|_| value.is_string()) {
            style.leaf(value, indent)
        } else if at.parent.is_map {
            style.below_key(value, column(self.text, child.start))
        } else {
            style.after_dash(value, column(self.text, child.start))
        };
        Ok(self.replace_value(child, new))
    }

    fn block_indentation(&self, node: &WrittenNode<'_>) -> Option<usize> {
        if !node.is_block_scalar() {
            return None;
        }
        let written = &self.text[node.bytes.clone()];
        let first = written.split(['\n', '\r']).skip(1).find(|line| !line.trim().is_empty())?;
        Some(first.len() - first.trim_start_matches(' ').len())
    }

    /// The comment on the first line of the old value stays there.
    fn replace_value(&self, child: &WrittenChild<'_>, new: BlockText) -> Vec<Splice> {
        let old = &child.value;
        let is_block = old.collection().is_some_and(|collection| !collection.is_flow);
        let mut head = if old.is_block_scalar() {
            let header = self.text[old.bytes.clone()].split([' ', '\t', '\n', '\r']).next().unwrap_or_default();
            old.bytes.start..old.bytes.start + header.len()
        } else if is_block && begins_line(self.text, old.bytes.start) {
            child.slot..child.slot
        } else {
            old.bytes.clone()
        };
        let body = line_end(self.text, head.end)..line_end(self.text, old.bytes.end);
        let mut text = new.head;
        if text.is_empty() {
            head.start = blanks_start(self.text, head.start).max(child.slot).min(head.start);
        } else if head.is_empty() {
            text.insert(0, ' ');
        }
        if new.body.is_empty() && body.is_empty() {
            return vec![Splice { bytes: head, text }];
        }
        vec![Splice { bytes: head, text }, Splice { bytes: body, text: new.body }]
    }

    /// The comment at the end of a removed line goes with it. Comments on lines of their own above it stay.
    fn remove(&self, at: ChildAt<'_, '_>) -> Vec<Splice> {
        let child = at.get();
        let own = child.start..child.value.bytes.end;
        let next = at.parent.children.get(at.position + 1);
        let previous = at.position.checked_sub(1).map(|position| &at.parent.children[position]);
        let is_blank = |from: usize, to: usize| self.text.get(from..to).is_some_and(|between| !between.contains('#'));
        if at.parent.is_flow {
            let bytes = match (previous, next) {
                (Some(previous), None) if is_blank(previous.value.bytes.end, own.start) && !self.has_comment(child) => {
                    previous.value.bytes.end..own.end
                }
                _ if self.has_own_lines(child) => whole_lines(self.text, own),
                (_, Some(next)) if is_blank(own.end, next.start) => own.start..next.start,
                _ => own.start..self.after_comma(own.end),
            };
            return vec![Splice::delete(bytes)];
        }
        let end = line_end(self.text, own.end);
        if at.parent.children.len() == 1 {
            let empty = if at.parent.is_map { "{}" } else { "[]" };
            return match at.parent_slot.filter(|_| begins_line(self.text, own.start) && at.parent_node.anchor == 0) {
                Some(slot) => {
                    vec![Splice::insert(slot, format!(" {empty}")), Splice::delete(whole_lines(self.text, own))]
                }
                None => vec![Splice { bytes: own.start..end, text: empty.to_owned() }],
            };
        }
        let bytes = match next {
            _ if begins_line(self.text, own.start) => whole_lines(self.text, own),
            // The first key of a list item shares its line with the dash.
            Some(next) if is_blank(end, next.start) => own.start..next.start,
            _ => blanks_start(self.text, own.start)..end,
        };
        vec![Splice::delete(bytes)]
    }

    fn after_comma(&self, from: usize) -> usize {
        let next = skip_trivia(self.text, from);
        if self.text[next..].starts_with(',') { next + 1 } else { from }
    }

    fn has_comment(&self, child: &WrittenChild<'_>) -> bool {
        let end = child.value.bytes.end;
        self.text[end..line_end(self.text, end)].trim_start_matches([' ', '\t', ',']).starts_with('#')
    }

    /// Moves an entry with its quotes and comments. Within one mapping, only its key is rewritten.
    fn relocate(&self, from: ChildAt<'_, '_>, to: &PathEnd<'_, '_, '_>) -> Splices {
        let child = from.get();
        let old_key = child.key.as_ref().ok_or(EditRefusal::Form)?;
        let (name, parents) = to.missing.split_last().ok_or(EditRefusal::Occupied)?;
        let style = TextStyle { keys: old_key.style().unwrap_or(ScalarKind::Plain), ..self.style };
        if parents.is_empty() && std::ptr::eq(to.node, from.parent_node) {
            return Ok(vec![Splice { bytes: old_key.bytes.clone(), text: style.key(name, from.parent.is_flow) }]);
        }
        let map = to.node.collection().filter(|map| !map.children.is_empty());
        let is_flow = map.map_or_else(|| to.child.is_none_or(|child| child.parent.is_flow), |map| map.is_flow);
        let mut splices = self.remove(from);
        if is_flow {
            let mut written = format!("{}: {}", style.key(name, true), self.as_flow(from)?);
            for parent in parents.iter().rev() {
                written = format!("{}: {{{written}}}", style.key(parent, true));
            }
            splices.extend(match (map, to.child) {
                (Some(map), _) => self.add_after(map, map.children.len() - 1, &written),
                (None, Some(at)) => {
                    self.replace_value(at.get(), BlockText { head: format!("{{{written}}}"), body: String::new() })
                }
                (None, None) => return Err(EditRefusal::Form),
            });
            return Ok(splices);
        }
        let first_column = match (map, to.child) {
            (Some(map), _) => column(self.text, map.children[0].start),
            (None, Some(at)) => column(self.text, at.get().start) + style.map_indent,
            (None, None) => return Err(EditRefusal::Form),
        };
        let mut written = String::new();
        let mut key_column = first_column;
        for parent in parents {
            key_column += style.map_indent;
            written += &format!("{}:\n{:key_column$}", style.key(parent, false), "");
        }
        written += &format!("{}:{}", style.key(name, false), self.shifted(from, key_column));
        splices.extend(match (map, to.child) {
            (Some(map), _) => self.add_after(map, map.children.len() - 1, &written),
            (None, at) => {
                let body = format!("\n{:first_column$}{written}", "");
                self.replace_value(at.ok_or(EditRefusal::Form)?.get(), BlockText { head: String::new(), body })
            }
        });
        Ok(splices)
    }

    /// The text of a value that may stand inside brackets as it is. A comment has no place there.
    fn as_flow(&self, at: ChildAt<'_, '_>) -> Result<String, EditRefusal> {
        let child = at.get();
        let written = &self.text[child.value.bytes.clone()];
        let is_block = child.value.is_block_scalar() || child.value.collection().is_some_and(|value| !value.is_flow);
        if is_block || self.has_comment(child) || written.contains(['\n', '\r']) {
            return Err(EditRefusal::Form);
        }
        Ok(match &child.value.form {
            WrittenForm::Scalar { text, style: ScalarKind::Plain } if text.contains([',', '[', ']', '{', '}']) => {
                self.style.flow(&Json::from(&**text))
            }
            _ if written.is_empty() => Json::Null.to_string(),
            _ => written.to_owned(),
        })
    }

    /// The text behind the colon of an entry, for a key in another column.
    fn shifted(&self, at: ChildAt<'_, '_>, key_column: usize) -> String {
        let child = at.get();
        if at.parent.is_flow {
            return format!(" {}", self.text[child.value.bytes.clone()].replace("\r\n", "\n"));
        }
        let old_column = column(self.text, child.start);
        let written = self.text[child.slot..line_end(self.text, child.value.bytes.end)].replace("\r\n", "\n");
        let mut lines = written.split(['\n', '\r']);
        let mut shifted = lines.next().unwrap_or_default().to_owned();
        for line in lines {
            let indentation = line.len() - line.trim_start_matches(' ').len();
            let blanks = if line.is_empty() { 0 } else { key_column };
            shifted += &format!("\n{:blanks$}{}", "", &line[indentation.min(old_column)..]);
        }
        shifted
    }

    fn remove_comment(&self, start: usize) -> Splices {
        if !self.text.get(start..).is_some_and(|rest| rest.starts_with('#')) {
            return Err(EditRefusal::Missing);
        }
        let bytes = if begins_line(self.text, start) {
            whole_lines(self.text, start..start)
        } else {
            blanks_start(self.text, start)..line_end(self.text, start)
        };
        Ok(vec![Splice::delete(bytes)])
    }
}
