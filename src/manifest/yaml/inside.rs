//! Finds the line of a variable inside a scalar of several lines.

use super::dom::Span;
use super::lines::Lines;

/// The span of the variable that begins at byte `at` of `value`, which is the text of the scalar at `scalar` in `source`.
///
/// Indentation, folding and escapes shift the bytes of a value against those of its source, but they keep the order of
/// its variables. The result is `scalar` itself if that has one line, or if the variable is written with escapes.
pub fn span_of_variable(source: &str, scalar: Span, value: &str, at: usize) -> Span {
    narrowed(source, scalar, value, at).unwrap_or(scalar)
}

fn narrowed(source: &str, scalar: Span, value: &str, at: usize) -> Option<Span> {
    let written = source.get(scalar.start..scalar.end)?;
    if !written.contains(['\n', '\r']) {
        return None;
    }
    let (before, rest) = value.split_at_checked(at)?;
    let variable = leading_variable(rest)?;
    let (offset, _) = written.match_indices(variable).nth(before.matches(variable).count())?;
    let line = Lines::of(written).take_while(|line| line.start <= offset).last()?;
    let inside = line.span_at(offset - line.start, variable.len());
    let columns_before = if line.number == 1 { scalar.column.saturating_sub(1) } else { 0 };
    Some(Span {
        start: scalar.start + inside.start,
        end: scalar.start + inside.end,
        line: scalar.line.saturating_add(inside.line - 1),
        column: inside.column.saturating_add(columns_before),
    })
}

/// The start of a text that begins with `${` or `$${`: up to the end of the name, with the `}` if that follows.
fn leading_variable(text: &str) -> Option<&str> {
    let (_, name) = text.split_once('{')?;
    let after_name = name.trim_start_matches(|character: char| character.is_ascii_alphanumeric() || character == '_');
    let after = after_name.strip_prefix('}').unwrap_or(after_name);
    Some(&text[..text.len() - after.len()])
}
