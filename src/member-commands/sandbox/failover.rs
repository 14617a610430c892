//! The failover of a sandbox: a member crashes, and its container runs on another one with its data.

use std::time::{Duration, Instant};

use super::container::{end_all, lack, type_in};
use super::member::SandboxMember;
use super::process;
use super::record::SandboxRecord;
use crate::duration;
use crate::session::Session;
use seedbed_api::paths;
use seedbed_api::replication::{ReplicaStatus, ReplicationOverview};
use seedbed_model::millis;
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::screen::Screen;

const POLL_INTERVAL: Duration = Duration::from_millis(200);
const WAIT_MAX: Duration = Duration::from_secs(180);

/// Shows it with the image `demo`. What the machine lacks for that is said, and is no error.
///
/// # Errors
/// When one of the commands fails, and when the standby does not take over.
pub async fn show(screen: Screen, record: &SandboxRecord) -> Result<(), Failure> {
    screen.say("");
    let ([first, active, standby, ..], [_, daemon, ..]) = (&record.members[..], &record.pids[..]) else {
        screen.say("No failover is shown: that needs three members.");
        return Ok(());
    };
    if let Some(lack) = lack(first).await {
        screen.say(&format!("No failover is shown: {lack}."));
        return Ok(());
    }
    let (path, session) = (first.state_dir.with_file_name("failover.yaml"), Session::new(&first.state_dir, screen));
    let text = manifest(active, standby);
    std::fs::write(&path, &text).map_err(|cause| Failure::because(format!("write {}", path.display()), &cause))?;
    screen.say(&format!("{}# cat {}\n{}", first.name, path.display(), text.trim_end()));
    type_in(screen, first, &["apply", &path.to_string_lossy()]).await?;
    type_in(screen, first, &["exec", "db", "--", "cp", "/proc/uptime", "/order"]).await?;
    let written = Instant::now();
    wait(&session, |it| it.state == "Armed" && it.age_ms.is_some_and(|ms| ms < millis(written.elapsed()))).await?;
    type_in(screen, first, &["failover", "list"]).await?;
    screen
        .say(&format!("\n{} crashes. {} waits until its lease has ended, for about 30 s.", active.name, standby.name));
    let crashed = Instant::now();
    process::kill(*daemon);
    end_all(active).await;
    wait(&session, |it| it.active == standby.name.as_str()).await?;
    screen.say(&format!("db runs on {} again, {} after the crash", standby.name, duration::show(crashed.elapsed())));
    type_in(screen, standby, &["exec", "db", "--", "ls", "-l", "/order"]).await?;
    type_in(screen, first, &["kept", "list"]).await
}

fn manifest(active: &SandboxMember, standby: &SandboxMember) -> String {
    let (active, standby) = (&active.name, &standby.name);
    format!(
        "storage_pools:
- {{name: replicated, driver: btrfs, members: {{'*': {{size: 1GiB}}}}}}
instances:
- name: db
  image: demo
  state: running
  members: {{{active}: {{}}}}
  devices:
    root: {{type: disk, path: /, pool: replicated}}
  config:
    replication.members: {active},{standby}
    replication.interval: 2s
    failover.mode: auto
"
    )
}

async fn wait(session: &Session, holds: impl Fn(&ReplicaStatus) -> bool) -> Result<(), Failure> {
    let begun = Instant::now();
    // The crash may be that of the leader.
    session.hush();
    while begun.elapsed() < WAIT_MAX {
        if session
            .client
            .get::<ReplicationOverview>(paths::FAILOVER)
            .await
            .is_ok_and(|all| all.replicas.iter().any(&holds))
        {
            return Ok(());
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    Err(Failure::new(Exit::Timeout, format!("the standby of `db` was not ready within {} s", WAIT_MAX.as_secs())))
}
