//! The comment on a pull request for several sites: it shows each change and each note once, with the sites that have it. Pure.

use std::collections::BTreeMap;

use serde_json::json;

use crate::apply::markdown;
use seedbed_plan::{Plan, PlannedChange, Summary};

/// The plan of one site.
pub struct NamedPlan {
    pub site: String,
    /// Its heading, which names the site.
    pub title: String,
    pub plan: Plan,
}

/// The positions of the sites that have each change or note, by its text.
type Holders = BTreeMap<String, Vec<usize>>;

fn identity(change: &PlannedChange, plan: &Plan) -> String {
    let consequences: Vec<_> =
        plan.consequences.iter().filter(|it| it.key == change.key).map(|it| &it.message).collect();
    json!([PlannedChange { at: None, precondition: None, ..change.clone() }, consequences]).to_string()
}

/// One summary for each group of sites that has changes or notes of its own, the largest group first.
pub fn summaries(all: &[NamedPlan]) -> Vec<String> {
    let mut holders = Holders::new();
    for (at, NamedPlan { plan, .. }) in all.iter().enumerate() {
        let changes = plan.changes.iter().map(|change| identity(change, plan));
        for text in changes.chain(plan.notes.iter().map(|note| note.message.clone())) {
            let sites = holders.entry(text).or_default();
            sites.extend((sites.last() != Some(&at)).then_some(at));
        }
    }
    let mut groups: Vec<&Vec<usize>> = holders.values().collect();
    groups.sort_by_key(|group| (std::cmp::Reverse(group.len()), *group));
    groups.dedup();

    let mut summaries = Vec::new();
    let mut notes = Vec::new();
    for group in groups {
        let part = part_of(&all[group[0]].plan, group, &holders);
        if part.changes.is_empty() {
            notes.push(markdown::notes(&part, &title_of(group, all)));
        } else {
            summaries.push(markdown::summary(&part, &title_of(group, all)));
        }
    }
    // Their notes decide whether "no changes" is all that can be said.
    let mut unchanged: BTreeMap<&str, Vec<usize>> = BTreeMap::new();
    for (at, named) in all.iter().enumerate().filter(|(_, named)| named.plan.changes.is_empty()) {
        unchanged.entry(markdown::verdict(&named.plan)).or_default().push(at);
    }
    summaries.extend(unchanged.iter().map(|(verdict, group)| markdown::unchanged(verdict, &title_of(group, all))));
    summaries.extend(notes);
    summaries
}

/// What exactly this group of sites has of a plan.
fn part_of(plan: &Plan, group: &[usize], holders: &Holders) -> Plan {
    let is_of_group = |text: &str| holders.get(text).is_some_and(|sites| sites == group);
    let mut part = plan.clone();
    part.changes.retain(|change| is_of_group(&identity(change, plan)));
    part.notes.retain(|note| is_of_group(&note.message));
    part.summary = Summary::of_changes(&part.changes);
    part.unchanged = 0;
    part
}

fn title_of(group: &[usize], all: &[NamedPlan]) -> String {
    let NamedPlan { site, title, .. } = &all[group[0]];
    if group.len() == 1 {
        return title.clone();
    }
    let names: Vec<&str> = group.iter().map(|at| all[*at].site.as_str()).collect();
    title.replacen(&format!("site {site}"), &format!("sites {}", names.join(", ")), 1)
}
