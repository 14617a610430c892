//! What is wrong with objects and members, since when, and what to do about it.

use std::collections::BTreeSet;

use super::{Cell, DisplayTime, Row, RowStates, State, StatusView};
use seedbed_model::{
    FirewallBlock, MemberName, OrderBy as _, Phase, ReasonCode, Revision, natural_order, plural, some_members, suggest,
};

/// When more members than this report one reason for an object, only the message of the first is shown.
const ALIKE_MAX: usize = 5;

impl StatusView {
    /// `5 objects: 4 converged, 1 pending · 3 members, 1 offline · revision 12`.
    pub fn summary(&self) -> String {
        self.summary_of(self.rows.len(), &RowStates::of_view(self))
    }

    /// The same for a view that lacks converged objects: `total` counts these, too.
    pub fn summary_of(&self, total: usize, states: &RowStates) -> String {
        if let Some(outdated) = &self.outdated {
            let objects = plural(total, "object");
            let them = if total == 1 { "it" } else { "them" };
            return format!("{objects}, as {} last knew {them} · revision {}", outdated.member, self.revision);
        }
        let objects = states.counts(&self.rows, total);
        let mut members = plural(self.members.len(), "member");
        let offline = self.silent.keys().filter(|member| self.offline.contains(*member)).count();
        if offline > 0 {
            members.push_str(&format!(", {offline} offline"));
        }
        if self.silent.len() > offline {
            members.push_str(&format!(", {} silent", self.silent.len() - offline));
        }
        if !self.log_faults.is_empty() {
            members.push_str(&format!(", {} degraded", self.log_faults.len()));
        }
        format!("{objects} · {members} · revision {}", self.revision)
    }

    /// The lines under the table: messages of members, then members that do not answer, then members with trouble in
    /// their log.
    pub fn faults(&self, display_time: &DisplayTime) -> Vec<String> {
        self.faults_of(display_time, &|_| true)
    }

    /// The same without drift that members have repaired.
    pub fn open_faults(&self, display_time: &DisplayTime) -> Vec<String> {
        self.faults_of(display_time, &|cell| cell.reason != ReasonCode::Restored)
    }

    fn faults_of(&self, display_time: &DisplayTime, counts: &dyn Fn(&Cell) -> bool) -> Vec<String> {
        // Outdated problems may be over, and nothing can be done about them now.
        if self.outdated.is_some() {
            return Vec::new();
        }
        let mut lines: Vec<String> = self.rows.iter().flat_map(|row| self.row_faults(row, counts)).collect();
        lines.extend(self.stops());
        for (member, heard) in &self.silent {
            lines.extend(self.silence(member, &display_time.since(*heard)));
        }
        for (member, fault) in &self.log_faults {
            lines.extend(fault.condition(member).lines(member.as_str()));
        }
        for (member, conditions) in &self.conditions {
            lines.extend(conditions.iter().flat_map(|condition| condition.lines(member.as_str())));
        }
        lines
    }

    fn row_faults(&self, row: &Row, counts: &dyn Fn(&Cell) -> bool) -> Vec<String> {
        if row.phase == Phase::Pending && !row.is_record {
            return self.only_defined(row).into_iter().collect();
        }
        let is_reporting = |cell: &Cell| !cell.message.is_empty() && cell.state != State::Offline && counts(cell);
        let mut reporting: Vec<_> = row.cells.iter().filter(|(_, cell)| is_reporting(cell)).collect();
        reporting.order_by(|(member, _)| natural_order(member.as_str()));
        let mut lines = Vec::new();
        for (at, (member, cell)) in reporting.iter().enumerate() {
            let is_alike = |(_, other): &&(&MemberName, &Cell)| other.reason == cell.reason;
            let alike: Vec<&MemberName> = reporting.iter().filter(is_alike).map(|(member, _)| *member).collect();
            if alike.len() <= ALIKE_MAX {
                lines.extend(complaint(row, member, cell));
            } else if !reporting[..at].iter().any(|it| is_alike(&it)) {
                lines.extend(complaint(row, member, cell));
                let (others, key) = (some_members(alike[1..].iter().copied()), &row.key);
                lines.push(format!(
                    "  For the same reason on {others}. To see each: {}",
                    suggest!("status {} --format yaml", key)
                ));
            }
        }
        lines
    }

    // `silence` explains a definition that waits for a member without an answer.
    fn only_defined(&self, row: &Row) -> Option<String> {
        if row.cells.values().any(|cell| cell.state == State::Offline) {
            return None;
        }
        let missing = some_members(self.members.iter().filter(|member| !row.cells.contains_key(*member)));
        Some(if missing.is_empty() {
            format!("{} is defined on every member: create it, without --target", row.key)
        } else {
            format!("{} is not defined on {missing}: define it there, then create it", row.key)
        })
    }

    /// Stopped rollouts, once for all objects of one change.
    fn stops(&self) -> Vec<String> {
        let mut reported: BTreeSet<Revision> = BTreeSet::new();
        let mut lines = Vec::new();
        for row in &self.rows {
            let Some(waves) = row.waves.as_ref().filter(|waves| waves.is_stopped && reported.insert(waves.id)) else {
                continue;
            };
            let of_it = |other: &&Row| other.waves.as_ref().is_some_and(|other| other.id == waves.id);
            let keys: Vec<String> = self.rows.iter().filter(of_it).map(|row| row.key.to_string()).collect();
            let is_kept = |member: &&MemberName| {
                let has_stopped = |row: &Row| row.cells.get(*member).is_some_and(|cell| cell.state == State::Stopped);
                self.rows.iter().filter(of_it).any(has_stopped)
            };
            let kept: Vec<&MemberName> = self.members.iter().filter(is_kept).collect();
            let (failures, failed) = (plural(waves.failed.len(), "failure"), some_members(&waves.failed));
            let keep = if kept.len() == 1 { "keeps what it has" } else { "keep what they have" };
            let kept = if kept.is_empty() { String::new() } else { format!("; {} {keep}", some_members(kept)) };
            lines.push(format!("{} stopped after {failures} on {failed}{kept}.", keys.join(", ")));
            lines.push(format!("  It continues once {failed} can do it: apply a fixed manifest, or fix the host."));
            lines.push(format!(
                "  To continue anyway: {} · to roll back: {}",
                suggest!("apply --resume PATH"),
                suggest!("rollback")
            ));
        }
        lines
    }

    fn silence(&self, member: &MemberName, since: &str) -> Vec<String> {
        let waiting = self.rows.iter().filter(|row| row.cells.get(member).is_some_and(|cell| !cell.is_settled)).count();
        let what = match waiting {
            0 => "Nothing here waits for it.".to_owned(),
            1 => "1 object waits for it and continues when it is back.".to_owned(),
            _ => format!("{waiting} objects wait for it and continue when it is back."),
        };
        vec![format!("{member} has been silent for {since}. {what}"), self.remedy_for_silence(member)]
    }

    /// A removal cannot be undone, and a member that is not offline yet may only be restarting.
    fn remedy_for_silence(&self, member: &MemberName) -> String {
        if !self.offline.contains(member) {
            return format!("  If that lasts, on {member}: seedbed doctor");
        }
        // Its removal is refused until these have failed over.
        if self.rows.iter().any(|row| row.cells.get(member).is_some_and(|cell| cell.can_fail_over)) {
            return format!("  Some of its instances have replicas. To see them: {}", suggest!("failover list"));
        }
        let is_only_there = |row: &&Row| {
            let has_files = |cell: &Cell| row.cells.len() == 1 || cell.reason == ReasonCode::OnlyCopy;
            row.phase != Phase::Deleting && row.cells.get(member).is_some_and(has_files) && self.members.len() > 1
        };
        let lost: Vec<String> = self.rows.iter().filter(is_only_there).map(|row| row.key.to_string()).collect();
        let first = match lost.is_empty() {
            // The view may have only some objects.
            true => ", which loses all that only it has".to_owned(),
            false => format!(", which loses {}; switch the machine off first", lost.join(", ")),
        };
        format!("  To continue without it: {}{first}", suggest!("cluster remove {} --force", member))
    }
}

fn complaint(row: &Row, member: &MemberName, cell: &Cell) -> Vec<String> {
    let (message, commands) =
        cell.firewall().map_or_else(|| (cell.message.clone(), Vec::new()), |block| (block.dropped, block.commands));
    let mut lines = vec![format!("{} on {member}: {message} ({})", row.key, cell.reason)];
    lines.extend((!commands.is_empty()).then(|| format!("  To open it, on {member}:")));
    lines.extend(commands.iter().map(|command| format!("    {command}")));
    lines
}

impl Cell {
    /// What a firewall drops of a network's traffic, and the commands that open it.
    pub fn firewall(&self) -> Option<FirewallBlock> {
        (self.reason == ReasonCode::FirewallDrops).then(|| FirewallBlock::decode(&self.message)).flatten()
    }
}
