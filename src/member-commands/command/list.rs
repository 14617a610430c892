//! `seedbed list`: the instances of the cluster.

use clap::Args;
use seedbed_api::{Instance, InstanceInterface, InstanceState, ProblemsReply, paths};
use seedbed_kinds::Resource as _;
use seedbed_model::{CollectMap as _, Key, decode, printable};
use seedbed_status::{ObjectVerdict, Row, State, StatusView};
use serde_json::Value;
use std::collections::BTreeMap;

use crate::instance::InProject;
use crate::session::Session;
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::screen::Table;

/// The arguments of `seedbed list`.
#[derive(Args, Debug)]
pub struct ListArgs {
    /// Only instances whose names begin with one of these
    #[arg(value_name = "NAME")]
    names: Vec<String>,
    /// Show the instances of all projects
    #[arg(long)]
    all_projects: bool,
    #[command(flatten)]
    place: InProject,
}

/// Lists them.
///
/// # Errors
/// An error of the daemon.
pub async fn run(args: &ListArgs, session: &Session) -> Result<Exit, Failure> {
    let query = [Some("recursion=2"), args.all_projects.then_some("all-projects=1")].into_iter().flatten();
    let (mut all, _) = session.fetch(&args.place.all(&query.map(str::to_owned).collect::<Vec<_>>())).await?;
    if let Some(all) = all.as_array_mut() {
        let name = |instance: &serde_json::Value| instance["name"].as_str().unwrap_or_default().to_owned();
        all.retain(|it| args.names.is_empty() || args.names.iter().any(|begin| name(it).starts_with(begin)));
    }
    let instances: Vec<Instance> =
        decode::value(&all).map_err(|cause| Failure::because("read the list of instances", &cause))?;
    let open = add_verdicts(all.as_array_mut().map(Vec::as_mut_slice).unwrap_or_default(), session).await;
    session.screen.write_table(&table(&instances, args.all_projects), &all)?;
    open.iter()
        .filter(|_| !session.screen.format.is_for_programs())
        .for_each(|(key, verdict)| session.screen.say(&format!("{key} is {verdict}")));
    Ok(Exit::Done)
}

/// Gives each instance the field `verdict`, if the server tells this client. Returns those that have not converged, with the cause.
pub async fn add_verdicts(instances: &mut [Value], session: &Session) -> Vec<(Key, String)> {
    let Ok(problems) = session.client.get::<ProblemsReply>(paths::PROBLEMS).await else { return Vec::new() };
    let (view, mut open) = (StatusView::of(&problems.excerpt, &[]), Vec::new());
    let rows: BTreeMap<&Key, &Row> =
        view.rows.iter().filter(|row| !row.is_converged).map(|row| (&row.key, row)).collect_map();
    for instance in instances {
        let [project, name] = ["project", "name"].map(|field| instance[field].as_str().unwrap_or_default());
        let row = rows.get(&Key::in_project(seedbed_kinds::instance::Instance::KIND, &project.into(), name));
        let verdict = row.map_or(ObjectVerdict::Converged, |row| ObjectVerdict::of(row)).word();
        let cause = row.and_then(|row| row.open().next()).map(|(member, cell)| match cell.state {
            State::Offline => format!(": {member} does not answer"),
            _ if cell.message.is_empty() => String::new(),
            _ => format!(": {}", printable(&cell.message)),
        });
        open.extend(row.map(|row| (row.key.clone(), format!("{verdict}{}", cause.unwrap_or_default()))));
        instance["verdict"] = verdict.into();
    }
    open
}

fn table(instances: &[Instance], has_projects: bool) -> Table {
    let first = has_projects.then_some("PROJECT");
    let mut table = Table::new(first.into_iter().chain(["NAME", "STATE", "IPV4", "IPV6", "TYPE", "LOCATION"]));
    for instance in instances {
        let kind = if instance.put.ephemeral { "EPHEMERAL" } else { "PERSISTENT" };
        let cells = [
            instance.name.clone(),
            instance.status.to_uppercase(),
            addresses(instance.state.as_ref(), "inet"),
            addresses(instance.state.as_ref(), "inet6"),
            kind.to_owned(),
            instance.location.clone(),
        ];
        table.push(has_projects.then(|| instance.project.clone()).into_iter().chain(cells));
    }
    table
}

/// The addresses that others can reach, one on a line: `10.0.0.5 (eth0)`.
pub fn addresses(state: Option<&InstanceState>, family: &str) -> String {
    let is_shown = |interface: &InstanceInterface| interface.kind != "loopback";
    let interfaces = state.into_iter().flat_map(|state| &state.network).filter(|(_, interface)| is_shown(interface));
    let all = interfaces.flat_map(|(name, interface)| {
        let reachable = interface.addresses.iter().filter(|it| it.family == family && it.scope == "global");
        reachable.map(move |it| format!("{} ({name})", it.address))
    });
    all.collect::<Vec<_>>().join("\n")
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_list_shows_where_instances_are_and_how_to_reach_them() {
        let address =
            |family: &str, address: &str, scope: &str| json!({"family": family, "address": address, "scope": scope});
        let eth0 = json!({"type": "broadcast", "addresses": [
            address("inet", "10.0.0.5", "global"), address("inet6", "fe80::1", "link"),
        ]});
        let lo = json!({"type": "loopback", "addresses": [address("inet", "127.0.0.1", "global")]});
        let all = json!([
            {"name": "c1", "status": "Running", "location": "node1", "state": {"network": {"eth0": eth0, "lo": lo}}},
            {"name": "c2", "status": "Error", "location": "node2", "ephemeral": true},
        ]);
        let instances: Vec<Instance> = serde_json::from_value(all).expect("instances");
        insta::assert_snapshot!(table(&instances, false).boxed(), @r"
        +------+---------+-----------------+------+------------+----------+
        | NAME |  STATE  |      IPV4       | IPV6 |    TYPE    | LOCATION |
        +------+---------+-----------------+------+------------+----------+
        | c1   | RUNNING | 10.0.0.5 (eth0) |      | PERSISTENT | node1    |
        +------+---------+-----------------+------+------------+----------+
        | c2   | ERROR   |                 |      | EPHEMERAL  | node2    |
        +------+---------+-----------------+------+------------+----------+
        ");
    }
}
