//! The checks of a cluster: quorum, members, objects, space, sources.

use futures_util::future::join_all;
use serde_json::Value;

use super::diagnosis::{CheckSeverity, Diagnosis};
use crate::status_view::{DisplayTime, Row, Skew, State, StatusNotice, StatusView, spoken};
use seedbed_api::maintenance::{RestartStatus, UpgradeStatus};
use seedbed_api::{ClusterMember, ClusterTime, paths};
use seedbed_client::{Client, ClientError};
use seedbed_model::{FirewallBlock, MemberName, OrderBy as _, Outdated, Phase, StaleReason, suggest};
use seedbed_status::replicas;
use seedbed_terminal::input::plural;

/// From this usage on a pool is reported, in percent.
const POOL_FULL: u64 = 90;
/// From so many failures in a row a background loop is reported.
const LOOP_FAILURES: u64 = 3;

/// Asks the daemon, and judges its answers.
///
/// # Errors
/// An error of the daemon.
pub async fn examine(client: &Client) -> Result<Vec<Diagnosis>, ClientError> {
    let reply = client.objects(&[]).await?;
    let view = StatusView::of(&reply, &[]);
    // All else would be old, and its remedies need a quorum.
    if let Some(outdated) = &view.outdated {
        return Ok(vec![of_outdated(outdated)]);
    }
    let display_time = Skew::of(client.get::<ClusterTime>(paths::CLOCK).await?.now).display_time();
    let mut members = client.members().await?;
    members.order_by(|member| seedbed_model::natural_order(&member.server_name));
    let answers = |member: &&ClusterMember| !view.silent.contains_key(&MemberName(member.server_name.clone()));
    let voters = members.iter().filter(|member| member.roles.iter().any(|role| role == "database"));
    let cluster = client.cluster().await?;
    let mut all: Vec<Diagnosis> = cluster
        .removal
        .iter()
        .map(|notice| CheckSeverity::Error.of("membership", notice, "seedbed cluster join TOKEN"))
        .collect();
    if cluster.enabled {
        all.extend(client.get::<UpgradeStatus>(paths::UPGRADE).await?.restart.and_then(of_restart));
        all.push(quorum(voters.clone().filter(answers).count(), voters.count()));
    }
    all.extend(members.iter().flat_map(|member| of_member(member, &view, &display_time)));
    all.extend(
        join_all(members.iter().filter(answers).map(|member| of_state(client, member))).await.into_iter().flatten(),
    );
    all.extend(view.rows.iter().flat_map(of_object));
    all.extend(view.notices.iter().filter(|it| !it.is_over(&display_time)).map(|it| of_notice(it, &display_time)));
    let of_backups = seedbed_status::backups::BackupOverview::of(&reply.objects).problems(&display_time);
    all.extend(of_backups.iter().map(|(problem, advice)| CheckSeverity::Warning.of("backups", problem, advice)));
    if replicas::is_in_use(&reply.objects) {
        let problems = replicas::problems(&client.get(paths::FAILOVER).await?);
        all.extend(problems.iter().map(|(problem, advice)| CheckSeverity::Warning.of("replicas", problem, advice)));
    }
    let converged = format!("{} of {} converged", view.converged(), view.rows.len());
    all.push(match view.is_converged() {
        true => CheckSeverity::Ok.of("objects", &converged, ""),
        false => CheckSeverity::Note.of("objects", &converged, &suggest!("status --watch").to_string()),
    });
    Ok(all)
}

fn of_outdated(outdated: &Outdated) -> Diagnosis {
    let message = format!("{outdated}, for {}: {}", spoken(outdated.age_ms), outdated.remedy());
    let remedy = match outdated.lack {
        StaleReason::Store | StaleReason::Entries => "systemctl restart seedbed",
        StaleReason::Leader | StaleReason::Quorum => {
            "on each voter that is down: systemctl start seedbed\n\
            if most are permanently lost, stop the others and compare them: seedbed cluster list-database\n\
            then on the one with the newest log: seedbed cluster recover-from-quorum-loss"
        }
    };
    CheckSeverity::Error.of("quorum", &message, remedy)
}

fn of_restart(restart: RestartStatus) -> Option<Diagnosis> {
    let (severity, message, remedy) = match restart {
        RestartStatus::Running(progress) => (CheckSeverity::Note, progress, suggest!("cluster upgrade").to_string()),
        RestartStatus::Failed(why) => {
            (CheckSeverity::Error, why, format!("fix that, or cancel: {}", suggest!("cluster upgrade --cancel")))
        }
        RestartStatus::Cancelled | RestartStatus::Done => return None,
    };
    Some(severity.of("rolling restart", &message, &remedy))
}

/// A member that is not offline yet may only be restarting: nobody is told to give it up.
fn remedy_for_silence(name: &str, status: &str) -> String {
    let mut lines = vec![format!("on {name}: seedbed doctor")];
    if status == "Offline" {
        lines.push(format!(
            "if it is permanently lost, give a new machine its place: {}",
            suggest!("cluster replace {}", name)
        ));
        lines.push(format!("or give up all that only it has: {}", suggest!("cluster remove {} --force", name)));
    }
    lines.join("\n")
}

fn quorum(answering: usize, voters: usize) -> Diagnosis {
    let spare = answering.saturating_sub(voters / 2 + 1);
    let message = format!("{answering} of {} up, {spare} more may fail", plural(voters, "voter"));
    match spare {
        1.. => CheckSeverity::Ok.of("quorum", &message, ""),
        0 if answering < voters => CheckSeverity::Warning.of(
            "quorum",
            &message,
            &format!("bring the others back: {}", suggest!("cluster list")),
        ),
        0 => CheckSeverity::Note.of(
            "quorum",
            &message,
            &format!("three members survive the loss of one: {}", suggest!("cluster add NAME")),
        ),
    }
}

fn of_member(member: &ClusterMember, view: &StatusView, display_time: &DisplayTime) -> Vec<Diagnosis> {
    let ClusterMember { server_name: name, status, message, conditions, .. } = member;
    if let Some(heard) = view.silent.get(&MemberName(name.clone())) {
        let remedy = remedy_for_silence(name, status);
        return vec![CheckSeverity::Error.of(name, &format!("silent for {}", display_time.since(*heard)), &remedy)];
    }
    let mut all: Vec<_> =
        conditions.iter().map(|it| CheckSeverity::Warning.of(name, &it.message, &it.remedy)).collect();
    match status.as_str() {
        "Online" | "Degraded" if !all.is_empty() => {}
        "Online" => all.push(CheckSeverity::Ok.of(name, "online", "")),
        "Evacuated" => {
            all.push(CheckSeverity::Note.of(name, "evacuated", &suggest!("cluster restore {}", name).to_string()))
        }
        "Blocked" => all.push(CheckSeverity::Error.of(name, message, &suggest!("cluster upgrade").to_string())),
        _ => all.push(CheckSeverity::Warning.of(name, message, &suggest!("cluster show {}", name).to_string())),
    }
    all
}

async fn of_state(client: &Client, member: &ClusterMember) -> Vec<Diagnosis> {
    let name = &member.server_name;
    let state: Value = match client.get(&format!("{}/state", paths::member(&MemberName(name.clone())))).await {
        Ok(state) => state,
        Err(error) => {
            let message = format!("the space in its pools is unknown: {error}");
            return vec![CheckSeverity::Warning.of(name, &message, &format!("on {name}: seedbed doctor"))];
        }
    };
    let pools = state["storage_pools"].as_object().into_iter().flatten();
    let loops = state["loops"].as_object().into_iter().flatten().filter_map(|(it, status)| of_loop(it, name, status));
    pools.filter_map(|(pool, usage)| of_pool(pool, name, &usage["space"])).chain(loops).collect()
}

fn of_loop(name: &str, member: &str, status: &Value) -> Option<Diagnosis> {
    let failures = status["failures_in_a_row"].as_u64().filter(|failures| *failures >= LOOP_FAILURES)?;
    let message = format!("{failures} rounds have failed: {}", status["error"].as_str()?);
    let remedy = suggest!("logs {} --grep {}", member, name).to_string();
    Some(CheckSeverity::Warning.of(&format!("loop {name} on {member}"), &message, &remedy))
}

fn of_pool(pool: &str, member: &str, space: &Value) -> Option<Diagnosis> {
    let share = space["used"].as_u64()?.saturating_mul(100).checked_div(space["total"].as_u64()?)?;
    let remedy =
        format!("see what it holds: {}", suggest!("storage volume list {} --filter location={}", pool, member));
    let subject = format!("pool {pool} on {member}");
    (share >= POOL_FULL).then(|| CheckSeverity::Warning.of(&subject, &format!("{share} % full"), &remedy))
}

fn of_object(row: &Row) -> Vec<Diagnosis> {
    let (key, details) = (row.key.to_string(), suggest!("status {}", row.key).to_string());
    if row.phase == Phase::Pending {
        return vec![CheckSeverity::Warning.of(&key, "defined, but not created", &details)];
    }
    let found = row.cells.iter().filter_map(|(member, cell)| {
        if let Some(FirewallBlock { dropped: message, commands }) = cell.firewall() {
            return Some(CheckSeverity::Warning.of(&format!("{key} on {member}"), &message, &commands.join("\n")));
        }
        let attempts = suggest!("logs {} --grep {}", member, key).to_string();
        let drift = suggest!("drift").to_string();
        let (severity, remedy) = match cell.state {
            State::Stalled => (CheckSeverity::Error, attempts.as_str()),
            State::Drifted => (CheckSeverity::Warning, drift.as_str()),
            State::Stopped => (CheckSeverity::Warning, details.as_str()),
            State::Reconciling if !cell.message.is_empty() => (CheckSeverity::Warning, attempts.as_str()),
            State::Ready if !cell.message.is_empty() => (CheckSeverity::Note, details.as_str()),
            _ => return None,
        };
        let message = if cell.message.is_empty() { cell.state.label() } else { cell.message.as_str() };
        Some(severity.of(&format!("{key} on {member}"), message, remedy))
    });
    found.collect()
}

fn of_notice(notice: &StatusNotice, display_time: &DisplayTime) -> Diagnosis {
    let mut lines = notice.lines(display_time);
    let remedy = lines.pop().unwrap_or_default();
    let severity =
        if matches!(notice, StatusNotice::Hold { .. }) { CheckSeverity::Note } else { CheckSeverity::Warning };
    severity.of("notice", &lines.join("\n"), remedy.trim())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_offline_member_is_given_up() {
        let gives_up = ["Online", "Evacuated", "Offline"].map(|it| remedy_for_silence("node3", it).contains("--force"));
        assert_eq!(gives_up, [false, false, true]);
    }

    #[test]
    fn a_loop_is_reported_when_it_keeps_failing() {
        let found = |failures: u64| {
            let status = serde_json::json!({"failures_in_a_row": failures, "error": "the disk is full"});
            of_loop("unused-images", "node1", &status).map(|it| it.message)
        };
        assert_eq!([found(2), found(3)], [None, Some("3 rounds have failed: the disk is full".to_owned())]);
    }

    #[test]
    fn a_pool_is_reported_when_it_is_nearly_full() {
        let found = |used: u64, total: u64| {
            of_pool("data", "node1", &serde_json::json!({"used": used, "total": total})).map(|it| it.message)
        };
        assert_eq!([found(89, 100), found(0, 0), found(93, 100)], [None, None, Some("93 % full".to_owned())]);
    }
}
