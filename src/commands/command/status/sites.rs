//! `seedbed status` in a repository of sites: one row for each.

use std::path::Path;

use serde_json::{Value, json};

use crate::git_command::{git, output};
use crate::session::{Session, failure};
use crate::site::{LocalSites, fleet};
use crate::status_view::standing::SiteStanding;
use seedbed_manifest::sites::Site;
use seedbed_model::suggest;
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::screen::Table;

const UNKNOWN: &str = "unknown";

/// Shows them. There is an exit code for a site that has not converged, or whose server does not answer.
pub async fn run(session: &Session) -> Result<Exit, Failure> {
    let screen = session.screen;
    let sites = LocalSites::open(&[], screen).await?;
    let read = async |site: &Site, session: &Session| SiteStanding::read(&site.name, session).await.map_err(failure);
    let standings = fleet::each(&sites, session, read).await;

    let mut table = Table::new(["SITE", "COMMIT", "BEHIND", "STATE", "DRIFT", "HEALTH"]);
    let mut values = Vec::new();
    for (site, standing) in sites.file.sites.iter().zip(&standings) {
        let Ok(standing) = standing else {
            table.push([site.name.as_str(), UNKNOWN, "-", "Unknown", UNKNOWN, UNKNOWN]);
            values.push(json!({ "site": site.name, "converged": false, "error": standing.as_ref().err().map(|it| &it.message) }));
            continue;
        };
        let behind = commits_behind(standing, &sites.dir);
        let commit = standing.in_force().unwrap_or("-").to_owned();
        let count = behind.map_or("-".to_owned(), |count| count.to_string());
        table.push([
            site.name.clone(),
            commit,
            count,
            standing.state().to_owned(),
            standing.drift(),
            standing.health(),
        ]);
        values.push(as_value(site, standing, behind));
    }
    screen.write_table(&table, &json!({ "format_version": 1, "sites": values }))?;

    let mut exit = Exit::Done;
    for (site, standing) in sites.file.sites.iter().zip(standings) {
        match standing {
            Ok(standing) if standing.is_converged() => continue,
            Ok(_) => {
                screen.say(&format!("{} has not converged: {}", site.name, suggest!("status --site {}", site.name)))
            }
            Err(failure) => drop(screen.fail(&fleet::named(site, failure))),
        }
        exit = Exit::NotConverged;
    }
    Ok(exit)
}

/// How many commits the checkout has after the one in force; `None` if it lacks that one.
fn commits_behind(standing: &SiteStanding, dir: &Path) -> Option<u64> {
    let commit = &standing.status.as_ref()?.commit;
    let range = (!commit.is_empty() && commit.bytes().all(|byte| byte.is_ascii_hexdigit()))
        .then(|| format!("{commit}..HEAD"))?;
    output(git(&Path::new(".").join(dir)).args(["rev-list", "--count", "--first-parent", &range, "--"]))
        .ok()?
        .parse()
        .ok()
}

fn as_value(site: &Site, standing: &SiteStanding, behind: Option<u64>) -> Value {
    let open: Vec<Value> =
        standing.open.iter().map(|(key, state)| json!({ "key": key.to_string(), "state": state.word() })).collect();
    let drifted: Vec<Value> =
        standing.drifted.iter().map(|(key, is_held)| json!({ "key": key.to_string(), "held": is_held })).collect();
    json!({
        "site": site.name,
        "commit": standing.status.as_ref().map(|status| &status.commit).filter(|commit| !commit.is_empty()),
        "behind": behind,
        "state": standing.state(),
        "converged": standing.is_converged(),
        "open": open,
        "drifted": drifted,
    })
}
