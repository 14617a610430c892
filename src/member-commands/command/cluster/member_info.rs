//! `seedbed cluster info`: the health of one member, and the load of its machine.

use serde_json::{Value, json};

use crate::session::{Session, failure};
use crate::status_view::spoken;
use seedbed_api::{ClusterMember, paths};
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;

/// Shows it. Of a member that does not answer it shows what the others know.
///
/// # Errors
/// When there is no such member, and why its load is unknown.
pub async fn run(name: &str, session: &Session) -> Result<Exit, Failure> {
    let path = paths::member(&name.into());
    let member: ClusterMember = session.client.get(&path).await.map_err(failure)?;
    let state = session.client.get::<Value>(&format!("{path}/state")).await;
    if session.screen.format.is_for_programs() {
        let mut value = json!(member);
        value["state"] = state.as_ref().ok().cloned().unwrap_or_default();
        session.screen.write_value(&value)?;
    } else {
        session.screen.write(&text_of(&member, state.as_ref().ok()))?;
    }
    state.map(|_| Exit::Done).map_err(failure)
}

fn text_of(member: &ClusterMember, state: Option<&Value>) -> String {
    let mut rows = vec![
        ("Name", member.server_name.clone()),
        ("Status", format!("{}: {}", member.status.to_uppercase(), member.message)),
        ("URL", member.url.clone()),
        ("Description", member.description.clone()),
        ("Roles", member.roles.join(", ")),
        ("Failure domain", member.failure_domain.clone()),
        ("Groups", member.groups.join(", ")),
        ("Architecture", member.architecture.clone()),
    ];
    rows.extend(state.map(load).unwrap_or_default());
    rows.retain(|(_, value)| !value.is_empty());
    let rows = rows.into_iter().map(|(name, value)| format!("{:<15} {value}", format!("{name}:")));
    let conditions = member.conditions.iter().flat_map(|condition| condition.lines(&member.server_name));
    rows.chain(conditions).map(|line| line + "\n").collect()
}

fn load(state: &Value) -> Vec<(&'static str, String)> {
    let system = &state["sysinfo"];
    let averages = system["load_averages"].as_array().into_iter().flatten().filter_map(Value::as_f64);
    let mut rows = vec![
        ("Uptime", spoken(system["uptime"].as_u64().unwrap_or_default().saturating_mul(1000))),
        ("Load", averages.map(|average| format!("{average:.2}")).collect::<Vec<_>>().join(", ")),
        ("Processes", system["processes"].to_string()),
        ("Memory", format!("{} of {} free", gibibytes(&system["free_ram"]), gibibytes(&system["total_ram"]))),
    ];
    for (name, pool) in state["storage_pools"].as_object().into_iter().flatten() {
        let space = &pool["space"];
        rows.push(("Pool", format!("{name}, {} of {} used", gibibytes(&space["used"]), gibibytes(&space["total"]))));
    }
    rows
}

/// `12.5 GiB`.
fn gibibytes(bytes: &Value) -> String {
    let tenths = (u128::from(bytes.as_u64().unwrap_or_default()) * 10) >> 30;
    format!("{}.{} GiB", tenths / 10, tenths % 10)
}
