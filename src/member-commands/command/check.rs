//! `seedbed daemon --check`: shows which features this machine supports, and which packages are missing for the others.

use std::path::Path;

use serde_json::json;

use seedbed_linux::{Runner, ToolCommand, Tools, host};
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::screen::{Screen, Table};

/// A requirement of the daemon.
pub struct Prerequisite {
    /// What it is needed for.
    pub what: String,
    /// Whether nothing works without it.
    pub is_vital: bool,
    /// The version that was found, or what is missing.
    pub found: Result<String, String>,
}

/// Shows all requirements. Fails if a vital one is missing.
///
/// # Errors
/// When standard output cannot be written.
pub async fn run(state_dir: &Path, screen: Screen) -> Result<Exit, Failure> {
    let mut needs = rights(state_dir);
    needs.extend(tools(state_dir).await);
    show(&needs, screen)?;
    let is_able = needs.iter().all(|need| need.found.is_ok() || !need.is_vital);
    Ok(if is_able { Exit::Done } else { Exit::Failed })
}

/// What this user needs to start a daemon.
pub fn rights(state_dir: &Path) -> Vec<Prerequisite> {
    vec![root(), directory(state_dir)]
}

/// What a daemon needs of this machine.
pub async fn tools(state_dir: &Path) -> Vec<Prerequisite> {
    let mut needs = pools(state_dir).await;
    needs.push(program("networks: links", true, "ip", "-V").await);
    needs.push(program("networks: DHCP and DNS", false, "dnsmasq", "--version").await);
    needs.push(program("networks: NAT", false, "nft", "--version").await);
    needs.push(containers(state_dir).await);
    needs.push(program("images: squashfs", false, "mksquashfs", "-version").await);
    needs.push(program("backups: restic", false, "restic", "version").await);
    needs.push(program("failover: arping", false, "arping", "-V").await);
    needs.push(program("sources: git", false, "git", "--version").await);
    needs
}

async fn containers(state_dir: &Path) -> Prerequisite {
    let host = host(state_dir);
    let engine = host.containers.engine().await.map_err(|error| error.to_string());
    let found = engine.and_then(|engine| engine.missing.map_or(Ok(engine.version), Err));
    Prerequisite { what: "containers: liblxc".to_owned(), is_vital: false, found }
}

fn show(needs: &[Prerequisite], screen: Screen) -> Result<(), Failure> {
    let mut table = Table::new(["WHAT", "STATE", "DETAIL"]);
    for Prerequisite { what, is_vital, found } in needs {
        let (state, detail) = match found {
            Ok(detail) => (screen.data.good("ok"), detail),
            Err(detail) if *is_vital => (screen.data.error("missing"), detail),
            Err(detail) => (screen.data.warning("missing"), detail),
        };
        table.push([what, &state, detail]);
    }
    let value = |need: &Prerequisite| {
        let (Ok(detail) | Err(detail)) = &need.found;
        json!({ "what": need.what, "vital": need.is_vital, "ok": need.found.is_ok(), "detail": detail })
    };
    if screen.format == seedbed_terminal::screen::Format::Table {
        return screen.write(&table.aligned(screen.data));
    }
    screen.write_table(&table, &json!(needs.iter().map(value).collect::<Vec<_>>()))
}

fn root() -> Prerequisite {
    let is_root = rustix::process::geteuid().is_root();
    let found = if is_root {
        Ok(String::new())
    } else {
        Err("this user is not root; use sudo, or: seedbed daemon --host fake".to_owned())
    };
    Prerequisite { what: "root".to_owned(), is_vital: true, found }
}

// The nearest existing directory is checked, because the daemon creates those below.
fn directory(state_dir: &Path) -> Prerequisite {
    let existing = state_dir.ancestors().find(|path| path.exists()).unwrap_or(Path::new("/"));
    let access = rustix::fs::access(existing, rustix::fs::Access::WRITE_OK);
    let found = match access {
        Ok(()) => Ok(state_dir.display().to_string()),
        Err(cause) => Err(format!("cannot write to {}: {cause}; use sudo, or another --state-dir", existing.display())),
    };
    Prerequisite { what: "state directory".to_owned(), is_vital: true, found }
}

async fn pools(state_dir: &Path) -> Vec<Prerequisite> {
    let host = host(state_dir);
    let drivers = host.storage.drivers().await.unwrap_or_default();
    let need = |driver: seedbed_host::DriverState| Prerequisite {
        what: format!("storage: {}", driver.name),
        is_vital: driver.name == "dir",
        found: driver.missing.map_or(Ok(driver.version), Err),
    };
    drivers.into_iter().map(need).collect()
}

async fn program(what: &str, is_vital: bool, program: &'static str, version: &str) -> Prerequisite {
    let found = match Tools.run(ToolCommand::new(program, [version])).await {
        Ok(output) => {
            let text = if output.stdout.is_empty() { output.stderr } else { output.stdout };
            Ok(text.lines().next().unwrap_or_default().trim().to_owned())
        }
        Err(error) => Err(match error.hint {
            Some(hint) => format!("{}; {hint}", error.cause),
            None => error.cause,
        }),
    };
    Prerequisite { what: what.to_owned(), is_vital, found }
}
