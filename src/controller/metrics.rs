//! The metrics of `seedbed watch`. Those of a site have the label `site`.

use std::sync::Arc;

use prometheus_client::encoding::text::encode;
use prometheus_client::metrics::counter::{ConstCounter, Counter};
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::{ConstGauge, Gauge};
use prometheus_client::registry::Registry;

use super::board::{BoardFacts, SourceBoard};
use seedbed_kinds::source::SourceState;

const STATES: [SourceState; 4] =
    [SourceState::Ready, SourceState::Reconciling, SourceState::Stalled, SourceState::Suspended];

type MetricLabels = Vec<(&'static str, String)>;

/// One loop at the time of a scrape.
struct ScrapedLoop {
    /// The name of its source, as the value of a label.
    name: String,
    is_site: bool,
    facts: BoardFacts,
}

struct Scrape {
    registry: Registry,
    loops: Vec<ScrapedLoop>,
}

impl Scrape {
    /// The only loop, if it is of no site: its metrics have no labels.
    fn unlabelled(&self) -> Option<&BoardFacts> {
        self.loops.first().filter(|only| !only.is_site).map(|only| &only.facts)
    }

    fn gauge(&mut self, name: &str, help: &str, value: fn(&BoardFacts) -> i64) {
        let name = format!("watch_{name}");
        if let Some(facts) = self.unlabelled() {
            return self.registry.register(name, help, ConstGauge::new(value(facts)));
        }
        let family = Family::<MetricLabels, Gauge>::default();
        for one in &self.loops {
            family.get_or_create(&vec![("site", one.name.clone())]).set(value(&one.facts));
        }
        self.registry.register(name, help, family);
    }

    fn counter(&mut self, name: &str, help: &str, value: fn(&BoardFacts) -> u64) {
        let name = format!("watch_{name}");
        if let Some(facts) = self.unlabelled() {
            return self.registry.register(name, help, ConstCounter::new(value(facts)));
        }
        let family = Family::<MetricLabels, Counter>::default();
        for one in &self.loops {
            family.get_or_create(&vec![("site", one.name.clone())]).inc_by(value(&one.facts));
        }
        self.registry.register(name, help, family);
    }

    /// The status has the name and the labels of that of a cluster's sources, so that one panel shows both.
    fn sources(&mut self) {
        let statuses = Family::<MetricLabels, Gauge>::default();
        let sets = Family::<MetricLabels, Gauge>::default();
        for ScrapedLoop { name, facts, .. } in self.loops.iter().filter(|one| !one.facts.is_standing_by) {
            let status = &facts.status;
            let present = if facts.is_unreachable { SourceState::Stalled } else { status.state };
            for state in STATES {
                let labels = vec![("name", name.clone()), ("status", format!("{state:?}").to_lowercase())];
                statuses.get_or_create(&labels).set((state == present).into());
            }
            let labels =
                vec![("name", name.clone()), ("commit", label(&status.commit)), ("digest", label(&status.digest))];
            sets.get_or_create(&labels).set(1);
        }
        self.registry.register("source_status", "1 for the status of the source, 0 for all others", statuses);
        self.registry.register("watch_set_in_force", "1 for the commit and the digest of the set in force", sets);
    }
}

/// The encoder escapes nothing.
fn label(text: &str) -> String {
    text.replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n")
}

/// The metrics in the text format of OpenMetrics.
pub fn text(boards: &[Arc<SourceBoard>]) -> String {
    let scraped = |board: &Arc<SourceBoard>| ScrapedLoop {
        name: label(&board.name),
        is_site: board.is_site,
        facts: board.facts(),
    };
    let mut scrape = Scrape { registry: Registry::with_prefix("seedbed"), loops: boards.iter().map(scraped).collect() };
    scrape.gauge("active", "Whether this process is the controller of the source", |facts| facts.is_active.into());
    scrape.gauge("set_refused", "Whether the newest manifests are missing or were refused", |facts| {
        facts.is_set_refused.into()
    });
    scrape.gauge("failing", "Whether the last round has failed", |facts| facts.is_failing.into());
    scrape.gauge("last_success_timestamp_seconds", "When a round has last succeeded", |facts| {
        facts.last_success.map_or(0, |at| at.0 / 1000)
    });
    scrape.counter("rounds", "Comparisons with the server", |facts| facts.rounds);
    scrape.counter("failed_rounds", "Those that have failed", |facts| facts.failed_rounds);
    scrape.counter("repaired_objects", "Objects whose drift was repaired", |facts| facts.repaired_objects);
    scrape.gauge("unrepaired_objects", "Objects that the last repair has left out", |facts| {
        facts.unrepaired.len().try_into().unwrap_or(i64::MAX)
    });
    scrape.gauge("unconverged_objects", "Objects that are unhealthy, need a restart or wait; -1 if unknown", |facts| {
        facts.standing.as_ref().map_or(-1, |standing| standing.open.len().try_into().unwrap_or(i64::MAX))
    });
    scrape.sources();
    let mut text = String::new();
    encode(&mut text, &scrape.registry).map_or_else(|cause| cause.to_string(), |()| text)
}
