//! One `--filter`: a condition on the cells of a row. Case never matters.

use std::cmp::Ordering;

use regex::Regex;

use super::order::SortKey;
use crate::screen::palette::unpainted;
use crate::screen::table::Table;

/// A condition on a row.
pub enum RowFilter {
    /// Some cell contains this text.
    Contains(String),
    /// A line of the cell matches the pattern, or none does.
    Matches { column: usize, pattern: Regex, is_wanted: bool },
    /// The cell sorts before or after the bound.
    Compares { column: usize, bound: SortKey, is_wanted: fn(Ordering) -> bool },
}

impl RowFilter {
    /// Reads a filter for a table.
    ///
    /// # Errors
    /// A column that the table does not have.
    pub fn parse(text: &str, table: &Table) -> Result<Self, String> {
        let found = ["!=", "<=", ">=", "=", "<", ">"].into_iter().filter_map(|sign| Some((text.find(sign)?, sign)));
        let Some((at, sign)) = found.min_by_key(|(at, _)| *at) else { return Ok(Self::Contains(text.to_lowercase())) };
        let (column, value) = (table.column(&text[..at])?, text[at + sign.len()..].trim());
        let is_wanted: fn(Ordering) -> bool = match sign {
            "<" => Ordering::is_lt,
            "<=" => Ordering::is_le,
            ">" => Ordering::is_gt,
            ">=" => Ordering::is_ge,
            _ => return Ok(Self::Matches { column, pattern: pattern(value)?, is_wanted: sign == "=" }),
        };
        Ok(Self::Compares { column, bound: SortKey::of(value), is_wanted })
    }

    /// Whether the row is wanted.
    pub fn matches(&self, row: &[String]) -> bool {
        let cell = |column: usize| row.get(column).map(|cell| unpainted(cell)).unwrap_or_default();
        match self {
            Self::Contains(text) => row.iter().any(|cell| unpainted(cell).to_lowercase().contains(text.as_str())),
            Self::Matches { column, pattern, is_wanted } => pattern.is_match(&cell(*column)) == *is_wanted,
            Self::Compares { column, bound, is_wanted } => {
                SortKey::of(&cell(*column)).compare(bound).is_some_and(*is_wanted)
            }
        }
    }
}

fn pattern(value: &str) -> Result<Regex, String> {
    let parts: Vec<String> = value.split('*').map(regex::escape).collect();
    Regex::new(&format!("(?im)^{}$", parts.join(".*"))).map_err(|cause| format!("the filter cannot be used: {cause}"))
}
