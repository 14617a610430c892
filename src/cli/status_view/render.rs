//! Renders the status for people.

use crate::api::RunningStep;
use crate::cli::screen::{Palette, Table};
use crate::model::{MemberName, Phase};
use crate::status::{Cell, DEGRADED, DisplayTime, Row, State, StatusView};

/// With more members than this, one column has their number: a row of a hundred words would help nobody.
const COLUMNS_MAX: usize = 8;

impl StatusView {
    /// The table, with long steps, problems and notices below it.
    pub(in crate::cli) fn render(&self, palette: Palette, display_time: &DisplayTime) -> String {
        above(self.table(palette).aligned(palette), &self.notes(display_time))
    }

    /// The same for a terminal of this width.
    pub(in crate::cli) fn render_in(&self, palette: Palette, display_time: &DisplayTime, width: usize) -> String {
        above(self.table_in(palette, width).aligned_in(palette, width), &self.notes(display_time))
    }

    fn notes(&self, display_time: &DisplayTime) -> Vec<String> {
        self.steps.iter().map(progress).chain(self.problems(display_time)).collect()
    }

    /// Problems and notices. Indented lines say what to do about the line above.
    pub(in crate::cli) fn problems(&self, display_time: &DisplayTime) -> Vec<String> {
        let mut lines = self.faults(display_time);
        lines.extend(self.notices_at(display_time).flat_map(|notice| notice.lines(display_time)));
        lines
    }

    /// The table for a terminal of this width: members share one column if theirs do not fit.
    pub(in crate::cli) fn table_in(&self, palette: Palette, width: usize) -> Table {
        let table = self.table(palette);
        if table.fits(width) || self.members.len() == 1 { table } else { self.layout(palette, false) }
    }

    /// One row for each object, one column for each member.
    pub(in crate::cli) fn table(&self, palette: Palette) -> Table {
        self.layout(palette, self.members.len() <= COLUMNS_MAX)
    }

    fn layout(&self, palette: Palette, is_wide: bool) -> Table {
        let names = self.members.iter().map(|member| member.as_str().to_uppercase());
        let headers = ["OBJECT".to_owned(), "STATUS".to_owned()].into_iter();
        let mut table =
            if is_wide { Table::new(headers.chain(names)) } else { Table::new(headers.chain(["MEMBERS".to_owned()])) };
        for row in &self.rows {
            let mut cells = vec![row.key.to_string(), paint_phase(row, palette)];
            if is_wide {
                cells.extend(self.members.iter().map(|member| row.word(member, palette)));
            } else {
                cells.push(row.share());
            }
            table.push(cells);
        }
        table
    }
}

impl Row {
    fn word(&self, member: &MemberName, palette: Palette) -> String {
        match self.cells.get(member) {
            Some(Cell { state, .. }) => state.painted(palette),
            None if self.is_record => String::new(),
            None => palette.dim("-"),
        }
    }

    fn share(&self) -> String {
        if self.is_record {
            return String::new();
        }
        let ready = self.cells.values().filter(|cell| cell.state == State::Ready).count();
        format!("{ready}/{} ready", self.cells.len())
    }
}

impl State {
    fn painted(self, palette: Palette) -> String {
        let word = self.word();
        match self {
            Self::Ready => palette.good(word),
            Self::Defined | Self::Waiting | Self::Reconciling => palette.busy(word),
            Self::Drifted | Self::Stopped => palette.warning(word),
            Self::Stalled | Self::Offline => palette.error(word),
            Self::Unknown => palette.dim(word),
        }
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

fn paint_phase(row: &Row, palette: Palette) -> String {
    let word = row.status();
    match row.phase {
        _ if !row.is_known => palette.dim(word),
        _ if word == DEGRADED => palette.warning(word),
        Phase::Created => palette.good(word),
        Phase::Pending | Phase::Creating | Phase::Deleting => palette.busy(word),
        Phase::Errored => palette.error(word),
    }
}
