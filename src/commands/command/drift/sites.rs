//! `seedbed drift` in a repository of sites: the drift of each on its server.

use serde_json::json;

use super::expect::Expectations;
use super::{COLUMNS, exit_of, row, summarize};
use crate::session::{Session, failure};
use crate::site::{self, LocalSites, fleet};
use crate::status_view::{DisplayTime, add_uncompared, say_uncompared};
use seedbed_api::DriftRequest;
use seedbed_manifest::sites::Site;
use seedbed_target::ServerDrift;
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::screen::Table;

pub async fn run(expectations: &Expectations, session: &Session) -> Result<Exit, Failure> {
    let screen = session.screen;
    let sites = LocalSites::open(&[], screen).await?;
    let compare = async |site: &Site, session: &Session| {
        let input = sites.input(site, &|input| session.adapt(input)).await;
        let desired = input.checked(&site::arguments(site, &[]), screen)?.loaded.desired;
        session.target().drift(&DriftRequest { desired: Some(desired), source: None }).await.map_err(failure)
    };
    let found = fleet::each(&sites, session, compare).await;

    let mut table = Table::new(["SITE"].into_iter().chain(COLUMNS));
    let mut values = Vec::new();
    let mut exits = Vec::new();
    let mut has_drift = false;
    for (site, found) in sites.file.sites.iter().zip(found) {
        let ServerDrift { mut report, uncompared_secrets } = match found {
            Ok(found) => found,
            Err(failure) => {
                values.push(json!({ "site": site.name, "error": failure.message }));
                exits.push(screen.fail(&fleet::named(site, failure)));
                continue;
            }
        };
        // An entry that no drift of this site matches may be about another site.
        let _unmatched = expectations.mark(&mut report.drift, DisplayTime::here().day());
        for item in &report.drift {
            table.push([site.name.clone()].into_iter().chain(row(item)));
        }
        if !screen.format.is_for_programs() {
            screen.say(&format!("Site {}:", site.name));
            summarize(&report, &uncompared_secrets, true, screen);
        }
        say_uncompared(&uncompared_secrets, screen);
        has_drift |= !report.drift.is_empty();
        exits.push(exit_of(&report, &uncompared_secrets));
        let mut value = json!({ "site": site.name, "report": report });
        add_uncompared(&uncompared_secrets, &mut value["report"]);
        values.push(value);
    }
    if has_drift || screen.format.is_for_programs() || screen.list.is_some() {
        screen.write_table(&table, &json!({ "format_version": 1, "sites": values }))?;
    }
    Ok(Exit::worst(exits))
}
