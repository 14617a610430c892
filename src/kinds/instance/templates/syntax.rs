//! The text of a template as a tree. Pure.

use seedbed_host::archive::shown;

/// Blocks are nested no deeper.
const DEPTH_MAX: usize = 16;

/// One part of a template. Expressions stay text until they are needed.
pub enum TemplateNode<'a> {
    /// Written as it is.
    Text(&'a str),
    /// `{{ expression }}`.
    Print(&'a str),
    /// `{% if %}` with its `elif` and `else`: conditions, each with its body.
    If(Vec<(&'a str, Vec<TemplateNode<'a>>)>),
    /// `{% for key, value in map %}`.
    For {
        /// The variables for the key and the value; the second may be empty.
        names: (&'a str, &'a str),
        /// The expression of the map.
        map: &'a str,
        /// What is repeated.
        body: Vec<TemplateNode<'a>>,
    },
}

/// A tag: its name and the rest. The end of the text is one without a name.
type Tag<'a> = (&'a str, &'a str);

/// Reads a template.
///
/// # Errors
/// What is malformed or not supported, with its line.
pub fn parse(text: &str) -> Result<Vec<TemplateNode<'_>>, String> {
    let mut parser = Parser { rest: text };
    let parsed = parser.block(&[""], 0).map(|(nodes, _)| nodes);
    parsed
        .map_err(|cause| format!("line {}: {cause}", text[..text.len() - parser.rest.len()].matches('\n').count() + 1))
}

struct Parser<'a> {
    rest: &'a str,
}

impl<'a> Parser<'a> {
    /// Everything up to one of these tags, and that tag.
    fn block(&mut self, ends: &[&str], depth: usize) -> Result<(Vec<TemplateNode<'a>>, Tag<'a>), String> {
        if depth > DEPTH_MAX {
            return Err("blocks are nested too deeply".to_owned());
        }
        let mut nodes = Vec::new();
        loop {
            match self.next_tag(&mut nodes)? {
                tag if ends.contains(&tag.0) => return Ok((nodes, tag)),
                ("if", condition) => nodes.push(self.branches(condition, depth + 1)?),
                ("for", head) => nodes.push(self.repetition(head, depth + 1)?),
                ("", _) => return Err(format!("`{}` is missing", ends[0])),
                (name, _) => return Err(format!("the tag `{}` is not supported here", shown(name.as_bytes()))),
            }
        }
    }

    /// The next tag. What comes before it is added to `nodes`.
    fn next_tag(&mut self, nodes: &mut Vec<TemplateNode<'a>>) -> Result<Tag<'a>, String> {
        while let Some((at, close)) = opening(self.rest) {
            let (before, opened) = (&self.rest[..at], &self.rest[at + 2..]);
            self.rest = opened;
            let (inner, after) = opened.split_once(close).ok_or_else(|| format!("`{close}` is missing"))?;
            nodes.push(TemplateNode::Text(if inner.starts_with('-') { before.trim_end() } else { before }));
            self.rest = if inner.ends_with('-') { after.trim_start() } else { after };
            match (close, inner.trim_matches('-').trim()) {
                ("}}", expression) => nodes.push(TemplateNode::Print(expression)),
                ("%}", "") => return Err("a tag has no name".to_owned()),
                ("%}", tag) => return Ok(tag.split_once(char::is_whitespace).unwrap_or((tag, ""))),
                _comment => {}
            }
        }
        nodes.push(TemplateNode::Text(std::mem::take(&mut self.rest)));
        Ok(("", ""))
    }

    fn branches(&mut self, mut condition: &'a str, depth: usize) -> Result<TemplateNode<'a>, String> {
        let mut branches = Vec::new();
        loop {
            let (body, end) = self.block(&["endif", "elif", "else"], depth)?;
            branches.push((condition, body));
            condition = match end {
                ("elif", next) => next,
                ("else", "") => "true",
                ("else", _) => return Err("`else` takes no condition: write `elif`".to_owned()),
                _ => return Ok(TemplateNode::If(branches)),
            };
        }
    }

    fn repetition(&mut self, head: &'a str, depth: usize) -> Result<TemplateNode<'a>, String> {
        let (names, map) = head.split_once(" in ").ok_or("a loop is written `for KEY, VALUE in MAP`")?;
        let (key, value) = names.split_once(',').unwrap_or((names, ""));
        let (body, _) = self.block(&["endfor"], depth)?;
        // Maps are always sorted here.
        Ok(TemplateNode::For { names: (key.trim(), value.trim()), map: map.trim_end_matches(" sorted"), body })
    }
}

/// Where the next expression, tag or comment begins, and what ends it.
fn opening(text: &str) -> Option<(usize, &'static str)> {
    text.as_bytes().windows(2).enumerate().find_map(|(at, pair)| match pair {
        b"{{" => Some((at, "}}")),
        b"{%" => Some((at, "%}")),
        b"{#" => Some((at, "#}")),
        _ => None,
    })
}
