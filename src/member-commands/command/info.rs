//! `seedbed info`: one instance, with what it uses.

use std::time::Duration;

use clap::Args;
use hyper::Method;

use super::list::{add_verdicts, addresses};
use crate::instance::InProject;
use crate::session::{Session, failure};
use seedbed_api::{Instance, InstanceState};
use seedbed_model::decode;
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;

/// The arguments of `seedbed info`.
#[derive(Args, Debug)]
pub struct InfoArgs {
    /// The instance
    name: String,
    /// Also print the log of its last start
    #[arg(long)]
    show_log: bool,
    #[command(flatten)]
    place: InProject,
}

/// Shows it.
///
/// # Errors
/// When there is no such instance.
pub async fn run(args: &InfoArgs, session: &Session) -> Result<Exit, Failure> {
    let (mut shown, _) = session.fetch(&args.place.one(&args.name, "", &["recursion=1".to_owned()])).await?;
    let open = add_verdicts(std::slice::from_mut(&mut shown), session).await.pop();
    if session.screen.format.is_for_programs() {
        session.screen.write_value(&shown)?;
    } else {
        let instance: Instance =
            decode::value(&shown).map_err(|cause| Failure::because("read the instance", &cause))?;
        let verdict = open.as_ref().map(|(_, text)| text.as_str()).or(shown["verdict"].as_str());
        session
            .screen
            .write(&(text_of(&instance) + &verdict.map(|it| format!("Verdict:      {it}\n")).unwrap_or_default()))?;
    }
    if args.show_log {
        let path = args.place.one(&args.name, "/logs/lxc.log", &[]);
        let log = session.client.send(Method::GET, &path, bytes::Bytes::new()).await.map_err(failure)?;
        session.screen.write(&format!("\n{}", String::from_utf8_lossy(&log.body)))?;
    }
    Ok(Exit::Done)
}

fn text_of(instance: &Instance) -> String {
    let image = instance.expanded_config.value("volatile.base_image").unwrap_or("none");
    let of_state = instance.state.as_ref().filter(|state| state.pid != 0).map(usage).unwrap_or_default();
    let snapshots: Vec<&str> = instance.snapshots.iter().flatten().map(|snapshot| snapshot.name.as_str()).collect();
    let lines = [
        ("Name", instance.name.clone()),
        ("Status", instance.status.clone()),
        ("Location", instance.location.clone()),
        ("Description", instance.put.description.clone()),
        ("Architecture", instance.put.architecture.clone()),
        ("Image", image.chars().take(12).collect()),
        ("Profiles", instance.put.profiles.join(", ")),
        ("Created", instance.created_at.clone()),
        ("Ephemeral", if instance.put.ephemeral { "yes" } else { "" }.to_owned()),
        ("Snapshots", snapshots.join(", ")),
    ];
    let lines = lines.into_iter().chain(of_state).filter(|(_, value)| !value.is_empty());
    lines.map(|(name, value)| format!("{:<13} {}\n", format!("{name}:"), value.replace('\n', ", "))).collect()
}

fn usage(state: &InstanceState) -> Vec<(&'static str, String)> {
    let peak = Some(state.memory.usage_peak).filter(|peak| *peak > 0);
    let peak = peak.map(|peak| format!(" (at most {})", mebibytes(peak))).unwrap_or_default();
    vec![
        ("IPv4", addresses(Some(state), "inet")),
        ("IPv6", addresses(Some(state), "inet6")),
        ("Memory", format!("{}{peak}", mebibytes(state.memory.usage))),
        ("Processors", format!("{:.1} s used", Duration::from_nanos(state.cpu.usage).as_secs_f64())),
        ("Processes", state.processes.to_string()),
    ]
}

/// `12.5 MiB`.
fn mebibytes(bytes: u64) -> String {
    let tenths = (u128::from(bytes) * 10) >> 20;
    format!("{}.{} MiB", tenths / 10, tenths % 10)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn what_is_not_known_is_left_out() {
        let running = json!({
            "name": "c1", "status": "Running", "location": "node1", "profiles": ["default", "web"],
            "expanded_config": {"volatile.base_image": "0123456789abcdef"},
            "snapshots": [{"name": "snap0"}, {"name": "before"}],
            "state": {"pid": 7, "processes": 3, "memory": {"usage": 1 << 20}, "cpu": {"usage": 1_500_000_000}},
        });
        let instance: Instance = serde_json::from_value(running).expect("an instance");
        insta::assert_snapshot!(text_of(&instance), @r"
        Name:         c1
        Status:       Running
        Location:     node1
        Image:        0123456789ab
        Profiles:     default, web
        Snapshots:    snap0, before
        Memory:       1.0 MiB
        Processors:   1.5 s used
        Processes:    3
        ");
    }
}
