//! Lets the DNS name of a count resolve to its healthy instances. Their members are asked, so the log needs no entry, and no quorum.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::time::{Duration, Instant};

use seedbed_reconcile::background::{BackgroundLoop, NextRound, Schedule};
use seedbed_service::commit::read_kinds;
use seedbed_service::error::store_failed;
use seedbed_service::loop_context::LoopContext;
use seedbed_service::machine::failed;
use seedbed_service::server::ServerCore;
use seedbed_store::TopicSubscription;
use serde::{Deserialize, Serialize};

use seedbed_api::{ApiError, internal};
use seedbed_host::health::Fitness;
use seedbed_host::{BridgePart, Cidr};
use seedbed_kinds::Resource as _;
use seedbed_kinds::follow_up::InstanceTurn;
use seedbed_kinds::instance::service::health::HealthCheck;
use seedbed_kinds::instance::service::order::unnumbered;
use seedbed_kinds::instance::{Instance, dns_name};
use seedbed_kinds::network::{Network, is_domain, is_fan, name_space};
use seedbed_model::{Key, Revision};
use seedbed_service::peers::fanout;

/// The pause between two rounds, and the time limit for the answer of a member.
const INTERVAL: Duration = Duration::from_secs(1);
/// How long addresses stay while no member knows any, as during the restart of a daemon.
const STALE_MAX: Duration = Duration::from_secs(60);

/// The addresses of each count on each bridge, and when a member has last named them.
type CountAddresses = BTreeMap<(String, Key), (Vec<IpAddr>, Instant)>;

/// What its member says of an instance.
#[derive(Serialize, Deserialize)]
pub struct AnnouncedInstance {
    key: Key,
    fitness: Fitness,
    addresses: Vec<IpAddr>,
}

/// Those of this member.
pub async fn here(server: &ServerCore) -> Vec<AnnouncedInstance> {
    let mut all = Vec::new();
    for (name, key, fitness) in server.cluster.probes.announced() {
        let links = server.host.containers.state(&name).await.map(|it| it.links).unwrap_or_default();
        let addresses = links.iter().flat_map(|link| &link.addresses).map(|it| it.cidr.address).collect();
        all.push(AnnouncedInstance { key, fitness, addresses });
    }
    all
}

/// The addresses in a subnet of the fittest instances of a count. If none is healthy, the others are better than no answer.
fn addresses(count: &Key, subnet: Cidr, all: &[&AnnouncedInstance]) -> Vec<IpAddr> {
    let own = all.iter().filter(|it| unnumbered(&it.key) == *count);
    let ranked: BTreeSet<_> =
        own.filter_map(|it| Some((it.fitness, *it.addresses.iter().find(|it| subnet.contains(**it))?))).collect();
    ranked.iter().filter(|it| ranked.first().is_some_and(|best| best.0 == it.0)).map(|(_, address)| *address).collect()
}

/// The loop.
pub struct CountNames {
    context: LoopContext,
    /// The members of each instance with `health.announce`, as of `seen`.
    instances: BTreeMap<Key, Vec<String>>,
    seen: Option<Revision>,
    last: Option<CountAddresses>,
    started: Instant,
}

impl CountNames {
    /// A loop that has seen nothing yet.
    pub fn new(context: LoopContext) -> Self {
        Self { context, instances: BTreeMap::new(), seen: None, last: None, started: Instant::now() }
    }

    /// The counts whose names no instance has.
    fn read_counts(&mut self) -> Result<BTreeSet<Key>, ApiError> {
        let store = &self.context.node.store;
        let (changed, is_all) = read_kinds(store, &[Instance::KIND], self.seen).map_err(store_failed)?;
        self.seen = Some(changed.revision);
        self.instances.retain(|key, _| !is_all && !changed.objects.contains_key(key));
        let announced = changed
            .objects
            .into_values()
            .flatten()
            .filter(|it| HealthCheck::of(&InstanceTurn::in_force(&it.spec)).is_announced());
        self.instances.extend(announced.map(|it| (it.key, it.placements.into_keys().map(|member| member.0).collect())));
        let mut counts: BTreeSet<Key> = self.instances.keys().map(unnumbered).collect();
        counts.retain(|key| is_domain(&dns_name(key)) && store.get(key).is_ok_and(|it| it.is_none()));
        Ok(counts)
    }
}

impl BackgroundLoop for CountNames {
    const SCHEDULE: Schedule =
        Schedule { settle: Duration::from_millis(200), is_cancellable: true, ..Schedule::named("count-names") };

    fn changes(&self) -> Option<TopicSubscription> {
        Some(self.context.node.store.changes(&[Instance::KIND]))
    }

    async fn round(&mut self) -> Result<NextRound, ApiError> {
        let (counts, server) = (self.read_counts()?, &self.context.server);
        if counts.is_empty() && self.last.as_ref().is_some_and(BTreeMap::is_empty) {
            return Ok(NextRound::OnChange);
        }
        let me = server.replica.node().name.clone();
        let members: Vec<String> = self.instances.values().flatten().cloned().chain([me.to_string()]).collect();
        let answers =
            fanout::get_of(server, &members, internal::ANNOUNCED, INTERVAL, async { Ok(here(server).await) }).await?;
        // After a start, the names of the earlier daemon stay until there is anything to say.
        let is_starting = self.last.is_none() && self.started.elapsed() < STALE_MAX;
        if is_starting && !counts.is_empty() && answers.iter().flat_map(|(_, it)| it).all(Vec::is_empty) {
            return Ok(NextRound::After(INTERVAL));
        }
        let mut next = BTreeMap::new();
        for network in self.context.node.store.list(Network::KIND).map_err(store_failed)? {
            let (config, bridge, mut names) = (network.spec.config(), &network.key.name, BTreeMap::new());
            let Some((domain, subnet)) = name_space(&config) else { continue };
            let reachable: Vec<_> = answers
                .iter()
                .filter(|(member, _)| *member == me || is_fan(&config))
                .flat_map(|(_, it)| it)
                .flatten()
                .collect();
            for count in &counts {
                let (place, now) = ((bridge.clone(), count.clone()), addresses(count, subnet, &reachable));
                let earlier = || self.last.as_ref()?.get(&place).filter(|(_, at)| at.elapsed() < STALE_MAX).cloned();
                let Some((addresses, at)) = (!now.is_empty()).then(|| (now, Instant::now())).or_else(earlier) else {
                    continue;
                };
                names.insert(format!("{}.{domain}", dns_name(count)), addresses.clone());
                next.insert(place, (addresses, at));
            }
            let part = BridgePart::Counts(names);
            if !server.host.network.has_part(bridge, &part).await.map_err(failed)? {
                server.host.network.set_part(bridge, &part).await.map_err(failed)?;
            }
        }
        self.last = Some(next);
        Ok(NextRound::After(INTERVAL))
    }
}
