//! What the user looks at, and how keys change that.

use std::mem::take;
use std::ops::Range;

use crossterm::event::KeyCode;

/// A view of the cluster.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Tab {
    #[default]
    Objects,
    Members,
    Instances,
    Problems,
}

/// The tabs from left to right.
pub const TABS: [Tab; 4] = [Tab::Objects, Tab::Members, Tab::Instances, Tab::Problems];

/// What the screen shows of a tab.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum TabMode {
    #[default]
    List,
    /// The list, while its filter is typed.
    Filter,
    /// All about the selected row.
    Details,
    Help,
}

/// The state of the screen. Moves are collected here and carried out when the rows are known.
#[derive(Debug, Default)]
pub struct Navigation {
    pub tab: Tab,
    pub mode: TabMode,
    pub filter: String,
    pub has_quit: bool,
    /// The name of the selected row: its number changes as rows are sorted anew.
    selected: Option<String>,
    moved_rows: isize,
    moved_lines: isize,
    first_line: usize,
    page_lines: isize,
}

impl Navigation {
    /// Acts on a key.
    pub fn press(&mut self, key: KeyCode) {
        match (self.mode, key) {
            (TabMode::Filter, KeyCode::Char(letter)) => self.filter.push(letter),
            (TabMode::Filter, KeyCode::Backspace) => _ = self.filter.pop(),
            (_, KeyCode::Char('q')) => self.has_quit = true,
            (TabMode::List | TabMode::Filter, KeyCode::Esc) => self.open(self.tab as usize),
            (TabMode::List, KeyCode::Enter) if self.tab != Tab::Problems => self.enter(TabMode::Details),
            (_, KeyCode::Enter | KeyCode::Esc) | (TabMode::Help, KeyCode::Char('?')) => self.enter(TabMode::List),
            (_, KeyCode::Char('?')) => self.enter(TabMode::Help),
            (_, KeyCode::Char('/')) if self.tab != Tab::Problems => self.enter(TabMode::Filter),
            (_, KeyCode::Char(digit @ '1'..='4')) => self.open(digit as usize - '1' as usize),
            (_, KeyCode::Right | KeyCode::Tab) => self.open(self.tab as usize + 1),
            (_, KeyCode::Left | KeyCode::BackTab) => self.open(self.tab as usize + TABS.len() - 1),
            (_, KeyCode::Up | KeyCode::Char('k')) => self.step(-1),
            (_, KeyCode::Down | KeyCode::Char('j')) => self.step(1),
            (_, KeyCode::PageUp) => self.step(-self.page_lines),
            (_, KeyCode::PageDown) => self.step(self.page_lines),
            (_, KeyCode::Home) => self.step(isize::MIN),
            (_, KeyCode::End) => self.step(isize::MAX),
            _ => {}
        }
    }

    /// The number of the selected one of these rows. Until the user chooses, that is the first, which is the worst.
    pub fn select(&mut self, names: &[&str]) -> Option<usize> {
        let found = names.iter().position(|name| Some(*name) == self.selected.as_deref());
        if found.is_none() && self.selected.take().is_some() && self.mode == TabMode::Details {
            self.enter(TabMode::List);
        }
        let row = found.unwrap_or(0).saturating_add_signed(take(&mut self.moved_rows)).min(names.len().checked_sub(1)?);
        self.selected = (row > 0 || self.mode == TabMode::Details).then(|| names[row].to_owned());
        Some(row)
    }

    /// Which of `count` lines are shown in `room`. The selected one is among them.
    pub fn window(&mut self, count: usize, room: usize, selected: Option<usize>) -> Range<usize> {
        let first = self.first_line.saturating_add_signed(take(&mut self.moved_lines));
        let first = selected.map_or(first, |row| first.min(row).max((row + 1).saturating_sub(room)));
        (self.first_line, self.page_lines) = (first.min(count.saturating_sub(room)), room.cast_signed());
        self.first_line..count.min(self.first_line + room)
    }

    fn open(&mut self, tab: usize) {
        *self = Self { tab: TABS[tab % TABS.len()], has_quit: self.has_quit, ..Self::default() };
    }

    fn enter(&mut self, mode: TabMode) {
        (self.mode, self.first_line) = (mode, 0);
    }

    fn step(&mut self, by: isize) {
        let is_text = self.tab == Tab::Problems || matches!(self.mode, TabMode::Details | TabMode::Help);
        let moved = if is_text { &mut self.moved_lines } else { &mut self.moved_rows };
        *moved = moved.saturating_add(by);
    }
}
