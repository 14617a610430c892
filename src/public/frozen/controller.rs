//! The reconciler of a member, on the released host.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::watch;

use seedbed_host::released::Host;
use seedbed_host::{Clock, StepsUnderWay};
use seedbed_kinds::Rng;
use seedbed_model::{AttemptMetrics, Key, KindName, MemberName, PlacementReport, Timestamp};
use seedbed_reconcile::{Activity, Lister, Trigger};
use seedbed_store::{Store, StoreError};

/// Reconciles the objects of one member: see [`seedbed_reconcile::Controller`].
pub struct Controller(seedbed_reconcile::Controller);

impl Controller {
    /// A controller without any memory. Long steps publish their progress in `under_way`.
    pub fn new(me: MemberName, host: Host, under_way: watch::Sender<StepsUnderWay>) -> Self {
        Self(seedbed_reconcile::Controller::new(me, host.into(), under_way))
    }

    /// Works until an attempt has ended. Returns at once when none is running.
    pub async fn ended(&mut self, rng: &mut (dyn Rng + Send)) {
        self.0.ended(rng).await;
    }

    forward! {
        fn hold(&mut self, held: BTreeSet<Key>);
        fn confirm(&mut self, is_confirmed: bool);
        fn sync(&mut self, state: &dyn Lister, trigger: Trigger) -> Result<(), StoreError>;
        fn start(&mut self, state: &dyn Lister);
        fn cancel(&self);
        fn input_kinds(&self) -> BTreeSet<KindName>;
        fn is_working(&self) -> bool;
        fn is_working_since(&self, within: Duration) -> bool;
        fn next_due(&self) -> Option<Timestamp>;
        fn take_reports(&mut self) -> Vec<PlacementReport>;
        fn take_tally(&mut self) -> AttemptMetrics;
    }
}

/// Keeps a host in the stored state until `shutdown` is true: see [`seedbed_reconcile::run_member`].
pub async fn run_member(
    store: Store,
    host: Host,
    clock: Arc<dyn Clock>,
    me: watch::Receiver<MemberName>,
    rng: Box<dyn Rng + Send>,
    activity: Activity,
    shutdown: watch::Receiver<bool>,
) {
    seedbed_reconcile::run_member(store, host.into(), clock, me, rng, activity, shutdown).await;
}
