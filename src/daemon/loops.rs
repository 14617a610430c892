//! The loops of one store: they run as long as this member uses it.

use std::sync::Arc;

use seedbed_backups::{BackupLoop, BackupService, DatabaseSource, TargetLoop};
use seedbed_gitops_member::{ControllerLeases, Loader, SourceLoop};
use seedbed_host::Clock;
use seedbed_membership::state::{Membership, StartLoops};
use seedbed_reconcile::background::LoopDriver;
use seedbed_reconcile::{Activity, run_leader, run_member};
use seedbed_replication::ReplicationService;
use seedbed_service::SystemRng;
use seedbed_service::events::changes::ChangeEvents;
use seedbed_service::events::members::MemberEvents;
use seedbed_webhooks::WebhookLoop;
use seedbed_workloads::Workloads;

/// The function that starts the controllers and the loops of all features.
pub fn of_features(
    workloads: Arc<Workloads>,
    backups: Arc<BackupService>,
    replication: Arc<ReplicationService>,
    loader: Arc<Loader>,
    leases: Arc<ControllerLeases>,
) -> StartLoops {
    Box::new(move |membership, context, me| {
        let (server, store) = (&context.server, || context.node.store.clone());
        let mut driver = LoopDriver::new(store().leadership(), server.replica.loops.clone());
        let activity = Activity { tally: server.tally.clone(), under_way: server.steps.clone() };
        let (clock, services) = (|| Arc::clone(&server.replica.clock) as Arc<dyn Clock>, server.services());
        driver.start_controller(|stop| run_member(store(), services, clock(), me, Box::new(SystemRng), activity, stop));
        let statuses = server.replica.loops.clone();
        driver.start_controller(|stop| run_leader(store(), clock(), Box::new(SystemRng), statuses, stop));
        driver.start(ChangeEvents::new(context.clone()));
        driver.start(MemberEvents::new(context.clone()));
        // A blocked member renews its leases too, or its instances would be frozen.
        seedbed_replication::start_loops(&replication, &mut driver);
        seedbed_membership::start_loops(membership, context, &mut driver);
        driver.start(SourceLoop::new(
            context.clone(),
            Arc::clone(&loader),
            Arc::clone(&leases),
            membership.dir.sources(),
        ));

        driver.start(WebhookLoop::new(context.clone()));
        driver.start(BackupLoop::new(Arc::clone(&backups)));
        driver.start(TargetLoop::new(Arc::clone(&backups), database_of(membership)));
        seedbed_workloads::start_loops(&workloads, context, &mut driver);
        driver
    })
}

/// The backups of this member's database, for the backup targets.
pub fn database_of(membership: &Arc<Membership>) -> DatabaseSource {
    let membership = Arc::clone(membership);
    Arc::new(move || {
        let membership = Arc::clone(&membership);
        Box::pin(async move { seedbed_recovery::backup(&membership).await })
    })
}
