//! Renders the status for people.

use std::collections::BTreeMap;

use seedbed_api::RunningStep;
use seedbed_kinds::source::SourceState;
use seedbed_model::{MemberName, Phase, some_members};
use seedbed_status::{Cell, DisplayTime, ObjectVerdict, Row, RowState, RowStates, State, StatusView};
use seedbed_terminal::screen::{Palette, Table};

/// With more members than this, one column has their number: a row of a hundred words would help nobody.
pub const COLUMNS_MAX: usize = 8;

/// The status as text and tables.
pub trait RenderStatus {
    /// The table, with long steps, problems and notices below it.
    fn render(&self, palette: Palette, display_time: &DisplayTime) -> String;

    /// The same with these states, for a terminal of this width if there is one.
    fn render_in(
        &self,
        palette: Palette,
        display_time: &DisplayTime,
        states: &RowStates,
        width: Option<usize>,
    ) -> String;

    /// Problems and notices. Indented lines say what to do about the line above.
    fn problems(&self, display_time: &DisplayTime) -> Vec<String>;

    /// The table for a terminal of this width: members share one column if theirs do not fit.
    fn table_in(&self, palette: Palette, states: &RowStates, width: usize) -> Table;

    /// The table for CSV and for the options of lists. Its column STATUS has the phase, as the JSON does.
    fn table(&self, palette: Palette) -> Table;
}

impl RenderStatus for StatusView {
    fn render(&self, palette: Palette, display_time: &DisplayTime) -> String {
        self.render_in(palette, display_time, &RowStates::of_view(self), None)
    }

    fn render_in(
        &self,
        palette: Palette,
        display_time: &DisplayTime,
        states: &RowStates,
        width: Option<usize>,
    ) -> String {
        let table = match width {
            Some(width) => self.table_in(palette, states, width).aligned_in(palette, width),
            None => self.table_in(palette, states, usize::MAX).aligned(palette),
        };
        above(table, &notes(self, display_time))
    }

    fn problems(&self, display_time: &DisplayTime) -> Vec<String> {
        let mut lines = self.faults(display_time);
        lines.extend(self.notices_at(display_time).flat_map(|notice| notice.lines(display_time)));
        lines
    }

    fn table_in(&self, palette: Palette, states: &RowStates, width: usize) -> Table {
        let status = |row: &Row| paint_row_state(states.state(row), palette);
        let table = layout(self, palette, &status, self.members.len() <= COLUMNS_MAX);
        if table.fits(width) || self.members.len() == 1 { table } else { layout(self, palette, &status, false) }
    }

    fn table(&self, palette: Palette) -> Table {
        layout(self, palette, &|row| row.status().to_owned(), self.members.len() <= COLUMNS_MAX)
    }
}

fn notes(view: &StatusView, display_time: &DisplayTime) -> Vec<String> {
    view.steps.iter().map(progress).chain(view.problems(display_time)).collect()
}

fn layout(view: &StatusView, palette: Palette, status: &dyn Fn(&Row) -> String, is_wide: bool) -> Table {
    let names = view.members.iter().map(|member| member.as_str().to_uppercase());
    let headers = ["OBJECT".to_owned(), "STATUS".to_owned()].into_iter();
    let mut table =
        if is_wide { Table::new(headers.chain(names)) } else { Table::new(headers.chain(["MEMBERS".to_owned()])) };
    for row in &view.rows {
        let mut cells = vec![row.key.to_string(), status(row)];
        if is_wide {
            cells.extend(view.members.iter().map(|member| word(row, member, palette)));
        } else {
            cells.push(share(row));
        }
        table.push(cells);
    }
    table
}

fn word(row: &Row, member: &MemberName, palette: Palette) -> String {
    match row.cells.get(member) {
        Some(Cell { state, .. }) => paint_state(*state, palette),
        None if row.is_record => String::new(),
        None => palette.dim("-"),
    }
}

/// The members of a row in one cell: `43/50 ready; 6 waiting; stalled on node7`. Only a few are named.
pub fn share(row: &Row) -> String {
    const NAMED_MAX: usize = 3;
    if row.is_record {
        return String::new();
    }
    let mut by_state: BTreeMap<State, Vec<&MemberName>> = BTreeMap::new();
    row.cells.iter().for_each(|(member, cell)| by_state.entry(cell.state).or_default().push(member));
    let ready = by_state.remove(&State::Ready).unwrap_or_default().len();
    let exceptions = by_state.into_iter().map(|(state, members)| match members.len() {
        ..=NAMED_MAX => format!("; {} on {}", state.label(), some_members(members)),
        count => format!("; {count} {}", state.label()),
    });
    format!("{ready}/{} ready{}", row.cells.len(), exceptions.collect::<String>())
}

fn paint_state(state: State, palette: Palette) -> String {
    let word = state.label();
    match state {
        State::Ready => palette.good(word),
        State::Defined | State::Waiting | State::Reconciling => palette.busy(word),
        State::Drifted | State::Stopped => palette.warning(word),
        State::Stalled | State::Offline => palette.error(word),
        State::Unknown => palette.dim(word),
    }
}

fn above(table: String, notes: &[String]) -> String {
    if notes.is_empty() { table } else { format!("{table}\n{}\n", notes.join("\n")) }
}

/// `image/busybox on node2: unpacking the image (45 %)`.
fn progress(step: &RunningStep) -> String {
    let RunningStep { member, key, text, done, total } = step;
    match total {
        Some(total) if *total > 0 => {
            format!("{key} on {member}: {text} ({} %)", u128::from(*done) * 100 / u128::from(*total))
        }
        Some(_) | None => format!("{key} on {member}: {text}"),
    }
}

fn paint_row_state(state: RowState, palette: Palette) -> String {
    let word = state.word();
    match state {
        _ if state.is_well() => palette.good(word),
        RowState::Verdict(ObjectVerdict::Unknown) => palette.dim(word),
        RowState::Phase(Phase::Errored) | RowState::Source(SourceState::Stalled) => palette.error(word),
        RowState::Phase(_)
        | RowState::Verdict(ObjectVerdict::Progressing)
        | RowState::Source(SourceState::Reconciling) => palette.busy(word),
        RowState::Verdict(_) | RowState::Drifted | RowState::Short(_) | RowState::LeftOver | RowState::Source(_) => {
            palette.warning(word)
        }
    }
}
