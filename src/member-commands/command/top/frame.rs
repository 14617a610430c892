//! The layout of the screen: a summary and the tabs above, the keys below.

use std::ops::Range;

use super::facts::Facts;
use super::navigation::{Navigation, TABS, Tab, TabMode};
use super::page;
use crate::status_view::RenderStatus as _;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::screen::{ListOptions, Palette, Table, wrapped};

const HELP: &str = "\
1-4, ←, →   another tab
↑, ↓, k, j  move
PgUp, PgDn  move by a page
Home, End   to the first, the last
Enter       details of the row
/           filter: TEXT, COLUMN=VALUE
Esc         back, or drop the filter
q           quit";

/// The most problems, and the most long steps, above the tabs.
const HEADLINES_MAX: usize = 3;

/// Below this width only the open tab has its name.
const TABS_WIDTH: usize = 54;

/// The lines of a tab, and what the last line of the screen says of them.
type Body = (Vec<String>, String);

/// A terminal.
#[derive(Clone, Copy)]
pub struct Frame {
    width: usize,
    height: usize,
    palette: Palette,
}

impl Frame {
    /// A terminal with these columns and rows. A serial line reports none.
    pub fn new(palette: Palette, size: (u16, u16)) -> Self {
        let (width, height) = if size.0 == 0 || size.1 == 0 { (80, 24) } else { size };
        Self { width: width.into(), height: height.into(), palette }
    }

    /// One line for each row of the terminal.
    pub fn lines(self, facts: &Result<Facts, Failure>, navigation: &mut Navigation) -> Vec<String> {
        let (mut lines, position) = match facts {
            Ok(facts) => self.cluster(facts, navigation),
            Err(failure) => self.text(&format!("! Nothing is known now; trying again.\n{failure}"), navigation),
        };
        lines.resize(self.height - 1, String::new());
        lines.push(match (navigation.mode, navigation.filter.as_str()) {
            (TabMode::Filter, filter) => format!("/{filter}█"),
            (TabMode::List, "") => self.palette.dim(&format!("{position}q quit · ? keys")),
            (TabMode::List, filter) => format!("{position}/{filter} · Esc shows all"),
            (TabMode::Details | TabMode::Help, _) => self.palette.dim(&format!("{position}Esc back · q quit")),
        });
        lines
    }

    fn cluster(self, facts: &Facts, navigation: &mut Navigation) -> Body {
        let problems = page::problems(facts);
        let mut lines = self.head(facts, &problems, navigation.tab);
        // A small terminal loses the summary first. It keeps the last line, and a heading with one row.
        lines.drain(..lines.len().saturating_sub(self.height.saturating_sub(3)));
        let rest = Self { height: self.height.saturating_sub(lines.len() + 1), ..self };
        let (body, position) = match (navigation.tab, &facts.instances) {
            _ if navigation.mode == TabMode::Help => rest.text(HELP, navigation),
            (Tab::Objects, _) => {
                let states = seedbed_status::RowStates::of_view(&facts.view);
                rest.list(&facts.view.table_in(self.palette, &states, self.width.saturating_sub(2)), facts, navigation)
            }
            (Tab::Members, _) => rest.list(&page::members(facts, self.palette), facts, navigation),
            (Tab::Instances, Some(all)) => rest.list(&page::instances(all), facts, navigation),
            (Tab::Instances, None) => rest.text("Asking the members…", navigation),
            (Tab::Problems, _) if problems.is_empty() => rest.text("Nothing needs attention.", navigation),
            (Tab::Problems, _) => rest.text(&problems.join("\n"), navigation),
        };
        lines.extend(body);
        (lines, position)
    }

    fn head(self, facts: &Facts, problems: &[String], open: Tab) -> Vec<String> {
        let summary = format!("{} · {}", facts.skew.display_time().clock(), facts.view.summary());
        let mut lines: Vec<String> = wrapped(&summary, self.width).iter().map(|it| self.palette.strong(it)).collect();
        let problems: Vec<&String> = problems.iter().filter(|line| !line.starts_with(' ')).collect();
        let room = (self.height / 8).clamp(1, HEADLINES_MAX);
        if open != Tab::Problems {
            lines.extend(problems.iter().take(room).map(|line| self.palette.warning(&format!("! {line}"))));
        }
        lines.extend(facts.steps.all().take(room).map(|step| self.palette.busy(&step.line())));
        let tabs = TABS.map(|tab| {
            let name = if tab == open || self.width >= TABS_WIDTH { format!(" {tab:?}") } else { String::new() };
            let count = if tab == Tab::Problems { format!(" ({})", problems.len()) } else { String::new() };
            let title = format!("{}{name}{count}", tab as usize + 1);
            if tab == open { self.palette.hint(&format!("[{title}]")) } else { format!(" {title} ") }
        });
        lines.extend([tabs.concat(), String::new()]);
        lines
    }

    fn list(self, table: &Table, facts: &Facts, navigation: &mut Navigation) -> Body {
        let filters = navigation.filter.split_whitespace().map(str::to_owned).collect();
        let rows = match ListOptions::filtering(filters).rows(table) {
            Ok(rows) => rows,
            Err(refusal) => return self.text(&refusal, navigation),
        };
        let names: Vec<&str> = rows.iter().map(|row| table.rows()[*row][0].as_str()).collect();
        let Some(selected) = navigation.select(&names) else { return self.text("There are none.", navigation) };
        if navigation.mode == TabMode::Details {
            let details = match navigation.tab {
                Tab::Objects => page::object(&facts.view.rows[rows[selected]], facts, self.palette, self.width),
                _ => table.with_rows([rows[selected]]).stacked(self.palette, self.width),
            };
            return self.text(&details, navigation);
        }
        let window = navigation.window(rows.len(), self.height.saturating_sub(1), Some(selected));
        let text = table.with_rows(rows[window.clone()].iter().copied()).aligned(self.palette);
        let lines = text.lines().zip(window.start..).map(|(line, number)| match number == selected + 1 {
            true => format!("{} {line}", self.palette.hint(">")),
            false => format!("  {line}"),
        });
        (lines.collect(), position(&window, rows.len()))
    }

    fn text(self, text: &str, navigation: &mut Navigation) -> Body {
        let lines: Vec<String> = text.lines().flat_map(|line| wrapped(line, self.width)).collect();
        let window = navigation.window(lines.len(), self.height, None);
        (lines[window.clone()].to_vec(), position(&window, lines.len()))
    }
}

/// Says what is left out, if anything is.
fn position(window: &Range<usize>, count: usize) -> String {
    if window.len() == count || window.is_empty() {
        String::new()
    } else {
        format!("{}-{} of {count} · ", window.start + 1, window.end)
    }
}
