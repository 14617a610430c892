//! The content of the tabs. Each row of a table is one line, and its first cell is its name.

use indicatif::BinaryBytes;

use super::facts::Facts;
use crate::command::list::addresses;
use crate::session::header;
use crate::status_view::RenderStatus as _;
use crate::status_view::{Row, State};
use crate::time_left::TimedStep;
use seedbed_api::{ClusterMember, Instance};
use seedbed_model::{MemberName, ProjectName};
use seedbed_terminal::screen::{Palette, Table};

/// The members, with how many of their placements are ready.
pub fn members(facts: &Facts, palette: Palette) -> Table {
    let mut table = Table::new(["NAME", "STATE", "READY", "ROLES", "URL", "MESSAGE"]);
    for ClusterMember { server_name, status, roles, url, message, .. } in &facts.members {
        let name = MemberName(server_name.clone());
        let cells = facts.view.rows.iter().filter_map(|row| row.cells.get(&name));
        let ready = match cells.clone().any(|cell| matches!(cell.state, State::Unknown | State::Offline)) {
            true => "?".to_owned(),
            false => cells.clone().filter(|cell| cell.state == State::Ready).count().to_string(),
        };
        let state = status.to_uppercase();
        let state = if status == "Online" { palette.good(&state) } else { palette.warning(&state) };
        let ready = format!("{ready}/{}", cells.count());
        table.push([server_name.clone(), state, ready, roles.join(","), url.clone(), message.replace('\n', " ")]);
    }
    table
}

/// The instances of all projects, with what they use.
pub fn instances(all: &[(Instance, Option<u128>)]) -> Table {
    let mut table = Table::new(["NAME", "STATE", "CPU", "MEMORY", "PROCESSES", "LOCATION", "IPV4"]);
    for (Instance { project, name, status, location, state, .. }, load) in all {
        let running = state.as_ref().filter(|state| state.pid > 0);
        table.push([
            if *project == ProjectName::default().0 { name.clone() } else { format!("{project}:{name}") },
            status.to_uppercase(),
            load.map(|load| format!("{load} %")).unwrap_or_default(),
            running.map(|state| BinaryBytes(state.memory.usage).to_string()).unwrap_or_default(),
            running.map(|state| state.processes.to_string()).unwrap_or_default(),
            location.clone(),
            addresses(running, "inet").replace('\n', ", "),
        ]);
    }
    table
}

/// What needs attention. Indented lines say what to do.
pub fn problems(facts: &Facts) -> Vec<String> {
    let display_time = facts.skew.display_time();
    if let Some(outdated) = &facts.view.outdated {
        return header(outdated, &display_time).trim_start_matches("! ").lines().map(str::to_owned).collect();
    }
    facts.view.problems(&display_time)
}

/// One object, member by member.
pub fn object(row: &Row, facts: &Facts, palette: Palette, width: usize) -> String {
    let title = format!("{} · {} · generation {}", row.key, row.status(), row.generation);
    if row.is_record {
        return format!("{title}\n\nIt is a record: members create nothing for it on their hosts.");
    }
    let (mut table, display_time) =
        (Table::new(["MEMBER", "STATE", "SINCE", "REASON", "MESSAGE"]), facts.skew.display_time());
    for (member, cell) in facts.view.members.iter().filter_map(|member| row.cells.get_key_value(member)) {
        let message = facts.steps.of(&row.key, member).map_or_else(|| cell.message.clone(), TimedStep::progress);
        let [since, reason, message] = match cell.state {
            State::Unknown => [String::new(), String::new(), String::new()],
            State::Offline => [display_time.when(cell.since), String::new(), String::new()],
            _ => [display_time.when(cell.since), cell.reason.clone(), message],
        };
        table.push([member.to_string(), cell.state.label().to_owned(), since, reason, message]);
    }
    format!("{title}\n\n{}", table.aligned_in(palette, width))
}
