//! The loops of one store: they run as long as this member uses it.

mod settings;

use std::path::PathBuf;
use std::sync::Arc;

use tokio::sync::watch;

use self::settings::OwnSettings;
use super::events::{ChangeEvents, MemberEvents};
use super::images::{ImageUpdates, ImageUpkeep, UnusedImages};
use super::liveness::LivenessLoop;
use super::renew::RecordRenewal;
use super::shared_certificate::CertificateFollower;
use super::sources::{Loader, SourceLoop};
use super::webhooks::WebhookLoop;
use seedbed_host::Clock;
use seedbed_model::MemberName;
use seedbed_reconcile::{Activity, run_leader, run_member};
use seedbed_service::background::{LoopContext, LoopDriver};
use seedbed_service::follow_ups::FollowUpLoop;
use seedbed_service::health::monitor::HealthMonitor;
use seedbed_service::instances::ephemeral::EphemeralCleanup;
use seedbed_service::maintenance::evacuator::Evacuator;
use seedbed_service::roles::shutdown::StartAnnouncement;
use seedbed_service::snapshots::expiry::SnapshotExpiry;
use seedbed_service::snapshots::schedule::ScheduledSnapshots;
use seedbed_service::transfer::cleanup::BackupCleanup;
use seedbed_service::{LocalMember, Server, SystemRng};

/// The running loops of one store.
pub struct Loops {
    driver: LoopDriver,
    name: watch::Sender<MemberName>,
}

impl Loops {
    /// Starts them.
    pub fn start(server: &Arc<Server>, node: &Arc<LocalMember>, sources: PathBuf, loader: &Arc<Loader>) -> Self {
        let mut driver = LoopDriver::new(node.store.leadership(), server.replica.loops.clone());
        let (name, me) = watch::channel(node.name.clone());
        let activity = Activity { tally: server.tally.clone(), under_way: server.steps.clone() };
        let clock = || Arc::clone(&server.replica.clock) as Arc<dyn Clock>;
        let (store, host) = (|| node.store.clone(), server.host.clone());
        driver.start_controller(|stop| run_member(store(), host, clock(), me, Box::new(SystemRng), activity, stop));
        driver.start_controller(|stop| run_leader(store(), clock(), Box::new(SystemRng), stop));
        let context = || LoopContext { server: Arc::clone(server), node: Arc::clone(node) };
        driver.start(LivenessLoop::new(context()));
        driver.start(StartAnnouncement(context()));
        driver.start(HealthMonitor(context()));
        driver.start(SourceLoop::new(context(), Arc::clone(loader), sources));
        driver.start(WebhookLoop::new(context()));
        driver.start(CertificateFollower::new(context()));
        driver.start(RecordRenewal::new(context()));
        driver.start(ChangeEvents::new(context()));
        driver.start(MemberEvents::new(context()));
        driver.start(BackupCleanup(context()));
        driver.start(Evacuator::new(context()));
        driver.start(EphemeralCleanup::new(context()));
        driver.start(FollowUpLoop::new(context()));
        driver.start(ScheduledSnapshots::new(context()));
        driver.start(SnapshotExpiry(context()));
        driver.start(ImageUpkeep(context()));
        driver.start(ImageUpdates::new(context()));
        driver.start(UnusedImages(context()));
        driver.start(OwnSettings::new(context()));
        Self { driver, name }
    }

    /// Passes a new name of this member to the loops.
    pub fn rename(&self, name: &MemberName) {
        self.name.send_replace(name.clone());
    }

    /// Ends the loops, and aborts those that take too long.
    pub async fn end(self) {
        self.driver.end().await;
    }
}
