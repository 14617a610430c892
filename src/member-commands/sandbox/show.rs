//! The screens of a sandbox.

use std::path::Path;
use std::time::{Duration, Instant};

use super::form::StartedDaemon;
use super::member::Isolation;
use super::record::SandboxRecord;
use crate::apply;
use crate::command::status;
use crate::duration;
use crate::session::{Session, failure};
use seedbed_api::ClusterMember;
use seedbed_model::{Key, ShellWords, suggest, words};
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::input::plural;
use seedbed_terminal::screen::{Screen, Table};

/// Time limit until every member is online and has its role in Raft.
const SETTLE_LIMIT: Duration = Duration::from_secs(5);

/// The number of voters, if there are enough members.
const VOTERS: usize = 3;

/// Says what is about to happen.
pub fn opening(screen: Screen, isolation: Isolation, members: usize) {
    let members = plural(members, "member");
    match isolation {
        Isolation::Namespaces => {
            screen.say(&format!("Starting {members} on this machine, each in a network namespace of its own"));
        }
        Isolation::Loopback => {
            screen.say(&format!("Starting {members} on this machine's loopback, with simulated hosts (--host fake):"));
            screen.say("pools and bridges exist in memory only. As root they are real, in network namespaces.");
        }
    }
}

/// Shows the members with their roles.
pub async fn members(
    screen: Screen,
    running: &[StartedDaemon],
    ready: &[Duration],
    begun: Instant,
) -> Result<(), Failure> {
    let Some(first) = running.first() else { return Ok(()) };
    let listed = settled(&first.session).await?;
    let formed = begun.elapsed();
    let mut table = Table::new([""; 5]);
    for (number, (daemon, ready)) in running.iter().zip(ready).enumerate() {
        let name = daemon.member.name.as_str();
        let roles = listed.iter().find(|member| member.server_name == name).map(|member| member.roles.as_slice());
        let how = if number == 0 { "bootstrapped" } else { "joined" };
        table.push([
            format!("  {name}"),
            daemon.member.address.to_string(),
            format!("ready in {}", duration::show(*ready)),
            how.to_owned(),
            role(roles.unwrap_or_default()).to_owned(),
        ]);
    }
    screen.say(table.aligned(screen.talk).trim_matches('\n'));
    screen.say(&format!("From nothing to {} online in {}", plural(running.len(), "member"), duration::show(formed)));
    Ok(())
}

// A member is online and a voter only a moment after its join.
async fn settled(session: &Session) -> Result<Vec<ClusterMember>, Failure> {
    let start = Instant::now();
    loop {
        let members = session.client.members().await.map_err(failure)?;
        let voters = members.iter().filter(|member| matches!(role(&member.roles), "leader" | "voter")).count();
        let is_heard = members.iter().all(|member| member.status == "Online");
        if is_heard && voters >= members.len().min(VOTERS) || start.elapsed() > SETTLE_LIMIT {
            return Ok(members);
        }
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
}

fn role(roles: &[String]) -> &'static str {
    let has = |role: &str| roles.iter().any(|candidate| candidate == role);
    match (has("database-leader"), has("database"), has("database-standby")) {
        (true, _, _) => "leader",
        (_, true, _) => "voter",
        (_, _, true) => "standby",
        _ => "",
    }
}

/// Shows the converged cluster, and checks that a second apply would change nothing.
///
/// # Errors
/// An error of the daemon.
pub async fn ending(exit: Exit, invocation: &apply::Invocation, session: &Session) -> Result<(), Failure> {
    if exit == Exit::Done {
        let again = apply::plan(invocation, session).await?;
        session.screen.say(if again.is_empty() {
            "Applying it again would change nothing."
        } else {
            "Applying it again would change something, which is a bug: please report it with the manifest."
        });
    }
    session.screen.say("");
    let own = invocation.desired.objects.keys().filter(|key| key.kind.as_str() != Key::MEMBER);
    status::once(&own.cloned().collect::<Vec<_>>(), session).await.map(|_| ())
}

/// Says how to use and how to end a sandbox that was kept.
pub fn kept(screen: Screen, sandbox_dir: &Path, record: &SandboxRecord) {
    let Some(state_dir) = record.state_dirs().next() else { return };
    let dir = state_dir.display();
    screen.say("");
    screen.say("It keeps running. To use it:");
    screen.say(&format!("  {}", words!("export SEEDBED_DIR={} LXD_DIR={}", dir, dir).line()));
    screen.say("  seedbed status --watch · seedbed plan FILE · seedbed cluster list · lxc cluster list");
    screen.say(&format!("To end it: {}", suggest!("sandbox --stop {}", sandbox_dir.display()).plain()));
}

/// Says that nothing is left.
pub fn gone(screen: Screen, file: Option<&str>) {
    screen.say("");
    screen.say(&format!(
        "The sandbox was removed. To keep it running: {}",
        suggest!("sandbox --keep {}", ShellWords::each(file)).plain()
    ));
}
