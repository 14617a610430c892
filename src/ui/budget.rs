//! Budgets: no page grows with the cluster, and each says what it leaves out.

use maud::{Markup, html};
use serde::Serialize;

use super::visit::Fields;

/// The rows of a table.
pub const ROWS_MAX: usize = 100;
/// The characters of one value or message.
const CHARACTERS_MAX: usize = 600;

/// A part of a list.
#[derive(Serialize)]
pub struct Excerpt<T> {
    pub items: Vec<T>,
    pub offset: usize,
    pub total: usize,
    pub left_out: usize,
    #[serde(skip)]
    size: usize,
}

impl<T> Excerpt<T> {
    /// The first items.
    pub fn first(all: Vec<T>, size: usize) -> Self {
        Self::at(all, 0, size)
    }

    /// The items that the query asks for; the first ones when the list has become shorter than that.
    pub fn paged(all: Vec<T>, fields: &Fields, size: usize) -> Self {
        let offset = fields.parsed::<usize>("offset").ok().filter(|offset| *offset < all.len()).unwrap_or(0);
        Self::at(all, offset, size)
    }

    fn at(all: Vec<T>, offset: usize, size: usize) -> Self {
        let total = all.len();
        let items: Vec<T> = all.into_iter().skip(offset).take(size).collect();
        Self { left_out: total - items.len(), items, offset, total, size }
    }

    pub fn map<U>(self, convert: impl FnMut(T) -> U) -> Excerpt<U> {
        let Self { items, offset, total, left_out, size } = self;
        Excerpt { items: items.into_iter().map(convert).collect(), offset, total, left_out, size }
    }

    /// Says what is left out, and which command shows it.
    pub fn rest(&self, command: &str) -> Markup {
        html! {
            @if self.left_out > 0 {
                p class="rest" { span { (self.left_out) " more left out. To see all: " code { (command) } } }
            }
        }
    }

    /// Says what is left out, with links to it.
    pub fn pager(&self, fields: &Fields, order: &str) -> Markup {
        let end = self.offset + self.items.len();
        let link = |offset: usize| fields.link_with("offset", &offset.to_string());
        let text = format!("{} to {end} of {}, {order}; {} left out.", self.offset + 1, self.total, self.left_out);
        html! {
            @if self.left_out > 0 {
                p class="rest" {
                    span { (text) }
                    @if self.offset > 0 { a rel="prev" href=(link(self.offset.saturating_sub(self.size))) { "Previous" } }
                    @if self.total > end { a rel="next" href=(link(end)) { "Next" } }
                }
            }
        }
    }
}

/// The beginning of a long text.
pub fn clipped(text: &str) -> String {
    match text.char_indices().nth(CHARACTERS_MAX) {
        Some((end, _)) => format!("{}… ({} more bytes)", &text[..end], text.len() - end),
        None => text.to_owned(),
    }
}

/// Keeps the items whose text has every word of the query's filter, and none that begins with `-`.
pub fn filter<T>(items: &mut Vec<T>, fields: &Fields, text_of: impl Fn(&T) -> String) {
    let query = fields.text("q").to_lowercase();
    let words: std::collections::BTreeSet<&str> = query.split_whitespace().collect();
    if words.is_empty() {
        return;
    }
    items.retain(|item| {
        let text = text_of(item).to_lowercase();
        words.iter().all(|word| match word.strip_prefix('-') {
            Some(unwanted) => !text.contains(unwanted),
            None => text.contains(*word),
        })
    });
}
