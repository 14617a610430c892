//! Tells the DNS server of each fan bridge which member knows the name of which instance.

use std::collections::BTreeMap;
use std::time::Duration;

use super::place::member_of;
use seedbed_api::ApiError;
use seedbed_host::BridgePart;
use seedbed_kinds::Resource as _;
use seedbed_kinds::instance::{Instance, dns_name};
use seedbed_kinds::network::{Network, foreign_names, is_fan};
use seedbed_model::{Key, MemberName, Revision};
use seedbed_reconcile::background::{BackgroundLoop, NextRound, Schedule};
use seedbed_service::commit::read_kinds;
use seedbed_service::error::store_failed;
use seedbed_service::loop_context::LoopContext;
use seedbed_store::TopicSubscription;

/// The loop.
pub struct FanNames {
    context: LoopContext,
    /// The DNS name and the member of each instance, as of `seen`.
    instances: BTreeMap<Key, (String, MemberName)>,
    seen: Option<Revision>,
}

impl FanNames {
    /// A loop that has seen nothing yet.
    pub fn new(context: LoopContext) -> Self {
        Self { context, instances: BTreeMap::new(), seen: None }
    }

    fn read_instances(&mut self) -> Result<(), ApiError> {
        let (changed, is_all) =
            read_kinds(&self.context.node.store, &[Instance::KIND], self.seen).map_err(store_failed)?;
        if is_all {
            self.instances.clear();
        }
        for (key, object) in changed.objects {
            match object.as_ref().and_then(member_of) {
                Some(member) => self.instances.insert(key.clone(), (dns_name(&key), member.clone())),
                None => self.instances.remove(&key),
            };
        }
        self.seen = Some(changed.revision);
        Ok(())
    }
}

impl BackgroundLoop for FanNames {
    const SCHEDULE: Schedule = Schedule { settle: Duration::from_millis(200), ..Schedule::named("fan-names") };

    fn changes(&self) -> Option<TopicSubscription> {
        Some(self.context.node.store.changes(&[Instance::KIND, Network::KIND]))
    }

    async fn round(&mut self) -> Result<NextRound, ApiError> {
        let mut fans = self.context.node.store.list(Network::KIND).map_err(store_failed)?;
        fans.retain(|network| is_fan(&network.spec.config()));
        if fans.is_empty() {
            return Ok(NextRound::OnChange);
        }
        self.read_instances()?;
        let (host, me) = (&self.context.server.host.network, self.context.server.replica.node().name.clone());
        for fan in &fans {
            let instances = self.instances.values().map(|(name, member)| (name.as_str(), member));
            let names = BridgePart::Names(foreign_names(fan, &me, instances).unwrap_or_default());
            let failed = |error| ApiError::failed(format!("{}: {error}", fan.key));
            if !host.has_part(&fan.key.name, &names).await.map_err(failed)? {
                host.set_part(&fan.key.name, &names).await.map_err(failed)?;
            }
        }
        // A bridge that is repaired changes no object.
        Ok(NextRound::After(Duration::from_secs(60)))
    }
}
