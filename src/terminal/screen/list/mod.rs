//! `--columns`, `--sort` and `--filter`. They work on the table of a list, so no command has code for them.

mod filter;
mod grammar;
mod order;

use std::sync::atomic::{AtomicBool, Ordering};

use serde_json::{Map, Value};

use self::filter::RowFilter;
use self::order::SortKey;
use super::palette::unpainted;
use super::table::Table;
use seedbed_model::CollectMap as _;

pub use grammar::with_list_options;

/// The rows and columns of a list that the user has asked for.
#[derive(Debug, Default)]
pub struct ListOptions {
    columns: Vec<String>,
    sort: Vec<String>,
    filters: Vec<String>,
    is_used: AtomicBool,
}

impl ListOptions {
    /// The options of a command line, if it has any.
    pub fn of(matches: &clap::ArgMatches) -> Option<Self> {
        let [columns, sort, filters] = grammar::values(matches);
        let is_empty = columns.is_empty() && sort.is_empty() && filters.is_empty();
        (!is_empty).then(|| Self { columns, sort, filters, ..Self::default() })
    }

    /// Options that only filter.
    pub fn filtering(filters: Vec<String>) -> Self {
        Self { filters, ..Self::default() }
    }

    /// Whether they were applied to a list.
    pub fn is_used(&self) -> bool {
        self.is_used.load(Ordering::Relaxed)
    }

    /// The wanted part of a table, and of its `value` for programs. An array with an element for each row keeps the
    /// elements of the wanted rows. With `--columns`, or of any other value, programs get the cells.
    ///
    /// # Errors
    /// A column that the table does not have.
    pub fn apply(&self, table: &Table, value: &Value) -> Result<(Table, Value), String> {
        self.is_used.store(true, Ordering::Relaxed);
        let rows = self.rows(table)?;
        let columns: Vec<usize> = match self.columns.is_empty() {
            true => (0..table.headers().len()).collect(),
            false => self.columns.iter().map(|name| table.column(name)).collect::<Result<_, _>>()?,
        };
        let part = table.with_rows(rows.iter().copied()).with_columns(&columns);
        let value = match value.as_array().filter(|all| all.len() == table.rows().len() && self.columns.is_empty()) {
            Some(all) => rows.iter().map(|row| all[*row].clone()).collect(),
            None => cells(&part),
        };
        Ok((part, value))
    }

    /// The numbers of the wanted rows, in the wanted order.
    ///
    /// # Errors
    /// A column that the table does not have.
    pub fn rows(&self, table: &Table) -> Result<Vec<usize>, String> {
        let filters = self.filters.iter().map(|text| RowFilter::parse(text, table)).collect::<Result<Vec<_>, _>>()?;
        let all = table.rows();
        let mut rows: Vec<usize> =
            (0..all.len()).filter(|row| filters.iter().all(|filter| filter.matches(&all[*row]))).collect();
        // The sort is stable, so the first column decides when it comes last.
        for name in self.sort.iter().rev() {
            let column = table.column(name.trim_start_matches('-'))?;
            let key = |row: &usize| all[*row].get(column).map(|cell| SortKey::of(&unpainted(cell)));
            match name.starts_with('-') {
                true => rows.sort_by_cached_key(|row| std::cmp::Reverse(key(row))),
                false => rows.sort_by_cached_key(key),
            }
        }
        Ok(rows)
    }
}

fn cells(table: &Table) -> Value {
    let names = table.column_names();
    let object = |row: &Vec<String>| {
        let fields = names.iter().cloned().zip(row.iter().map(|cell| Value::String(unpainted(cell))));
        Value::Object(fields.collect_map::<Map<String, Value>>())
    };
    table.rows().iter().map(object).collect()
}
