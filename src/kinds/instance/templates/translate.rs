//! Translates pongo2 into the syntax of minijinja, line for line. Pure.
//!
//! It has no arithmetic, no concatenation, no lists and no captured blocks, with which a few steps could fill the memory. Nesting
//! is bounded, because the engine's parser is recursive.

use std::ops::Range;

use seedbed_host::archive::shown;

/// Open blocks, in which each `elif` counts as one.
const BLOCKS_MAX: usize = 48;
/// Open parentheses, in which each `and` and `or` counts as one.
const GROUPS_MAX: usize = 16;
/// The words, texts and signs of one expression.
const TOKENS_MAX: usize = 128;
const FILTERS: [&str; 4] = ["default", "lower", "safe", "upper"];
const AS_NUMBER: &str = "|number";
/// The tokens that minijinja spells in another way.
const RENAMED: [(&str, &str); 8] = [
    ("&&", "and"),
    ("||", "or"),
    ("!", "not"),
    ("<>", "!="),
    ("forloop.Counter", "loop.index"),
    ("forloop.Counter0", "loop.index0"),
    ("forloop.First", "loop.first"),
    ("forloop.Last", "loop.last"),
];
/// The longer ones come first.
const SIGNS: [&str; 15] = ["==", "!=", "<>", "<=", ">=", "&&", "||", "<", ">", "!", "|", ":", "(", ")", ","];

/// Translates a template.
///
/// # Errors
/// What is not supported, with its line.
pub fn translate(template: &str) -> Result<String, String> {
    let (mut rest, mut output, mut blocks) = (template, String::new(), Vec::new());
    while let Some((Range { start, end }, close)) = opening(rest) {
        let line = || template[..template.len() - rest.len() + start].matches('\n').count() + 1;
        let at_line = |cause: String| format!("line {}: {cause}", line());
        let (inner, after) = rest[end..].split_once(close).ok_or_else(|| at_line(format!("`{close}` is missing")))?;
        let code = inner.trim_matches('-').trim();
        let code = match close {
            "}}" => expression(code),
            "%}" => tag(code, &mut blocks),
            _comment => Ok(String::new()),
        };
        let trim = |is_trimmed: bool| if is_trimmed { "-" } else { "" };
        let (left, right) = (trim(inner.starts_with('-')), trim(inner.ends_with('-')));
        let line_ends = "\n".repeat(inner.matches('\n').count());
        output.extend([&rest[..end], left, " ", &code.map_err(at_line)?, &line_ends, " ", right, close]);
        rest = after;
    }
    match blocks.first() {
        Some(_) => Err(format!("`end{}` is missing", blocks.iter().rfind(|it| **it != "elif").unwrap_or(&"if"))),
        None => Ok(output + rest),
    }
}

/// Where the next expression, tag or comment begins, and what ends it.
fn opening(text: &str) -> Option<(Range<usize>, &'static str)> {
    text.as_bytes().windows(2).enumerate().find_map(|(at, pair)| match pair {
        b"{{" => Some((at..at + 2, "}}")),
        b"{%" => Some((at..at + 2, "%}")),
        b"{#" => Some((at..at + 2, "#}")),
        _ => None,
    })
}

/// `blocks` are the open ones. The engine checks that their ends match.
fn tag<'a>(code: &'a str, blocks: &mut Vec<&'a str>) -> Result<String, String> {
    let (name, rest) = code.split_once(char::is_whitespace).unwrap_or((code, ""));
    match name {
        "if" | "elif" | "for" | "with" => blocks.push(name),
        "endif" | "endfor" | "endwith" => while blocks.pop() == Some("elif") {},
        _ => {}
    }
    if blocks.len() > BLOCKS_MAX {
        return Err("blocks are nested too deeply".to_owned());
    }
    match (name, rest.trim()) {
        ("if" | "elif", condition) => Ok(format!("{name} {}", expression(condition)?)),
        ("else" | "empty", "") => Ok("else".to_owned()),
        ("else", _) => Err("`else` takes no condition: write `elif`".to_owned()),
        ("endif" | "endfor" | "endwith", _) => Ok(name.to_owned()),
        ("set" | "with", binding) => {
            let (variable, value) = binding.split_once('=').ok_or(format!("write `{name} NAME = VALUE`"))?;
            Ok(format!("{name} {} = {}", variable_name(variable)?, expression(value)?))
        }
        ("for", head) => {
            let (names, map) = head.split_once(" in ").ok_or("a loop is written `for KEY, VALUE in MAP`")?;
            // Maps are always sorted here.
            let map = expression(map.trim_end_matches(" sorted"))?;
            Ok(match names.split_once(',') {
                Some((key, value)) => {
                    format!("for {}, {} in entries({map})", variable_name(key)?, variable_name(value)?)
                }
                None => format!("for {} in ({map})", variable_name(names)?),
            })
        }
        ("", _) => Err("a tag has no name".to_owned()),
        _ => Err(format!("the tag `{}` is not supported here", shown(name.as_bytes()))),
    }
}

fn variable_name(text: &str) -> Result<&str, String> {
    let name = text.trim();
    if !name.is_empty() && name.chars().all(is_of_name) { Ok(name) } else { Err(unsupported(name)) }
}

fn expression(code: &str) -> Result<String, String> {
    let mut tokens = tokens(code)?;
    tokens.reverse();
    let translated = group(&mut tokens, 0)?;
    tokens.pop().map_or(Ok(translated), |token| Err(unsupported(token)))
}

/// Takes tokens from the end of the list, up to a comma or a closing parenthesis.
fn group(tokens: &mut Vec<&str>, depth: usize) -> Result<String, String> {
    if depth > GROUPS_MAX {
        return Err("an expression is nested too deeply".to_owned());
    }
    // The second value ends the right side of `<` and its kin, which compare numbers in pongo2.
    let (mut parts, mut end) = (Vec::new(), "");
    while let Some(token) = tokens.pop_if(|token| ![",", ")"].contains(token)) {
        let next = tokens.last().copied();
        let part = match token {
            // In pongo2 they bind alike and to the right, and their result is a truth value.
            "and" | "or" => {
                return Ok(format!("truth({}{end} {token} ({}))", parts.join(" "), group(tokens, depth + 1)?));
            }
            "config_get" if tokens.pop_if(|token| *token == "(").is_some() => {
                let key = group(tokens, depth + 1)?;
                tokens.pop_if(|token| *token == ",").ok_or("write `config_get(KEY, DEFAULT)`")?;
                format!("config_get({key}, {})", group_before(")", tokens, depth)?)
            }
            "(" if parts.last().is_none_or(|last: &String| is_operator(last)) => {
                format!("({})", group_before(")", tokens, depth)?)
            }
            "<" | ">" | "<=" | ">=" => {
                parts.push(AS_NUMBER.to_owned());
                end = AS_NUMBER;
                token.to_owned()
            }
            "|" => filter(tokens)?,
            "(" | ":" => return Err(unsupported(token)),
            name if name.starts_with("forloop.") || (next == Some("(") && !is_operator(name)) => {
                return Err(unsupported(name));
            }
            other => other.to_owned(),
        };
        parts.push(part);
    }
    if parts.is_empty() { Err(unsupported("")) } else { Ok(parts.join(" ") + end) }
}

fn group_before(end: &str, tokens: &mut Vec<&str>, depth: usize) -> Result<String, String> {
    let inner = group(tokens, depth + 1)?;
    match tokens.pop() {
        Some(token) if token == end => Ok(inner),
        other => Err(unsupported(other.unwrap_or_default())),
    }
}

/// `NAME` or `NAME:ARGUMENT`.
fn filter(tokens: &mut Vec<&str>) -> Result<String, String> {
    let name = tokens.pop().unwrap_or_default();
    if !FILTERS.contains(&name) {
        return Err(unsupported(name));
    }
    if tokens.pop_if(|token| *token == ":").is_none() {
        return Ok(format!("|{name}"));
    }
    let argument = tokens.pop().unwrap_or_default();
    if SIGNS.contains(&argument) { Err(unsupported(argument)) } else { Ok(format!("|{name}({argument})")) }
}

fn is_operator(token: &str) -> bool {
    ["not", "in", "==", "!=", "<", ">", "<=", ">="].contains(&token)
}

fn is_of_name(letter: char) -> bool {
    letter.is_ascii_alphanumeric() || matches!(letter, '_' | '.')
}

fn tokens(code: &str) -> Result<Vec<&str>, String> {
    let (mut rest, mut tokens) = (code.trim_start(), Vec::new());
    while let Some(first) = rest.chars().next() {
        let length = match first {
            '"' | '\'' => quoted_length(rest, first)?,
            _ if is_of_name(first) => rest.len() - rest.trim_start_matches(is_of_name).len(),
            _ => SIGNS.iter().find(|sign| rest.starts_with(**sign)).ok_or_else(|| unsupported(rest))?.len(),
        };
        let token = &rest[..length];
        tokens.push(RENAMED.iter().find(|(old, _)| *old == token).map_or(token, |(_, new)| new));
        if tokens.len() > TOKENS_MAX || token.matches('.').count() > GROUPS_MAX && is_of_name(first) {
            return Err("an expression is too long, or nested too deeply".to_owned());
        }
        rest = rest[length..].trim_start();
    }
    Ok(tokens)
}

/// The length of the text in quotes that `code` begins with. Only the quote and the backslash can be escaped.
fn quoted_length(code: &str, quote: char) -> Result<usize, String> {
    let mut letters = code.char_indices().skip(1);
    loop {
        match letters.next().ok_or_else(|| unsupported(""))? {
            (_, '\\') if letters.next().is_none_or(|(_, it)| ![quote, '\\'].contains(&it)) => {
                return Err(unsupported("\\"));
            }
            (at, letter) if letter == quote => return Ok(at + 1),
            _ => {}
        }
    }
}

fn unsupported(what: &str) -> String {
    match what.trim() {
        "" => "an expression ends too early".to_owned(),
        what => format!("`{}` is not supported in an expression", shown(what.as_bytes())),
    }
}
