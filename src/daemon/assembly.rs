//! Puts a member together from its features.

use std::sync::Arc;

use axum::Router;
use tokio::sync::watch;

use crate::loops;
use crate::options::{DaemonOptions, HostChoice};
use seedbed_backups::{BackupService, StoredTargets};
use seedbed_fake::FakeHost;
use seedbed_gitops_member::{ControllerLeases, Loader, UserError};
use seedbed_host::{ClusterClock, ClusterServices, Host};
use seedbed_http::connection::limits::ConnectionLimits;
use seedbed_http::server::frontend::FeatureMetrics;
use seedbed_http::{Frontend, Ports};
use seedbed_linux::{self as linux, SystemClock, limits};
use seedbed_membership::error::DaemonError;
use seedbed_membership::state::Membership;
use seedbed_membership::state_dir::StateDir;
use seedbed_membership::{HttpsTransport, PeerRuntime, StoreOpener, machine, startup};
use seedbed_replication::{MemberReplication, ReplicationService};
use seedbed_service::peers::prerequisites::MemberInstances;
use seedbed_service::peers::volumes::MemberVolumes;
use seedbed_service::{Events, Operations, Peers, Replica, ServerCore, Trust};
use seedbed_workloads::{ImageQueue, OtherMembers, StartupSnapshots, Workloads};

/// The states of a member's features.
pub struct Assembly {
    pub membership: Arc<Membership>,
    pub replication: Arc<ReplicationService>,
    /// The whole API with the web page.
    pub router: Router,
}

/// Opens the state directory and the store. No port is open yet, and no loop runs.
pub async fn assemble(options: &DaemonOptions) -> Result<Assembly, DaemonError> {
    let dir = StateDir::open(&options.state_dir)?;
    let leases = Arc::new(ControllerLeases::default());
    let (loader, host) = (Arc::new(loader(options)?), host(options, &dir));
    let (credentials, trust) = (Arc::new(startup::credentials(&dir)?), Arc::new(Trust::default()));
    let peers = Arc::new(Peers::new(Arc::clone(&credentials), Arc::clone(&trust), dir.is_for_inspection()));
    let transport = Arc::new(HttpsTransport::new(Arc::clone(&peers)));
    let stores = StoreOpener { timing: options.timing.clone(), peer_runtime: PeerRuntime::start()?, transport };
    let node = stores.open_place(&dir, credentials.server(), host.clock.as_ref()).await?;
    let clock = Arc::new(ClusterClock::new(Arc::clone(&host.clock)));
    let replica = Arc::new(Replica::new(node, Arc::clone(&clock), Arc::clone(&host.clock)));
    let image_queue = Arc::new(ImageQueue::new(Arc::clone(&replica)));
    let moves = Arc::new(MemberReplication::new(Arc::clone(&replica), Arc::clone(&peers)));
    let (events, ports) = (Arc::new(Events::default()), Arc::new(Ports::default()));
    let start_snapshots = Arc::new(StartupSnapshots::default());
    let server = Arc::new(ServerCore {
        cluster: cluster_services(
            &host,
            &replica,
            &peers,
            Arc::clone(&image_queue),
            Arc::clone(&moves),
            Arc::clone(&start_snapshots),
        ),
        host,
        replica,
        joining: watch::Sender::new(None),
        undecided: watch::Sender::new(None),
        trust,
        credentials,
        peers,
        operations: Arc::new(Operations::new(Arc::clone(&events), clock)),
        ports: Arc::default(),
        listeners: Arc::clone(&ports) as _,
        admission: Default::default(),
        shown_plan: Default::default(),
        marks: Default::default(),
        events,
        strangers: Default::default(),
        failed_snapshots: Default::default(),
        passwords: Default::default(),
        traces: options.traces.clone(),
        tally: watch::Sender::default(),
        steps: watch::Sender::default(),
        environment: machine::environment(),
        crash: options.crash,
    });
    start_snapshots.attach(&server);
    let replication = Arc::new(ReplicationService::new(Arc::clone(&server), Arc::clone(&moves)));
    let frontend = Arc::new(Frontend {
        server: Arc::clone(&server),
        sessions: Arc::default(),
        connections: ConnectionLimits::new(limits::files_max()),
        bodies: Arc::default(),
        peer_runtime: stores.peer_runtime.handle().clone(),
        metrics: metrics(Arc::clone(&replication)),
    });
    let (recordings, backup_locks) = Default::default();
    let workloads = Arc::new(Workloads { server: Arc::clone(&server), recordings, backup_locks, image_queue });
    let backups = Arc::new(BackupService::new(Arc::clone(&server)));
    let start_loops = loops::of_features(
        Arc::clone(&workloads),
        Arc::clone(&backups),
        Arc::clone(&replication),
        Arc::clone(&loader),
        Arc::clone(&leases),
    );
    let membership = Arc::new(Membership::new(server, dir, stores, start_loops));
    let router = seedbed_http::router(
        &frontend,
        routes(&membership, &workloads, backups, loader, leases)
            .merge(seedbed_replication::routes(Arc::clone(&replication))),
    );
    ports.serve(&frontend, router.clone());
    Ok(Assembly { membership, replication, router })
}

fn cluster_services(
    host: &Host,
    replica: &Arc<Replica>,
    peers: &Arc<Peers>,
    image_queue: Arc<ImageQueue>,
    replication: Arc<MemberReplication>,
    start_snapshots: Arc<StartupSnapshots>,
) -> ClusterServices {
    let (probes, containers) = (Arc::default(), Arc::clone(&host.containers));
    ClusterServices {
        volume_peers: Arc::new(MemberVolumes { replica: Arc::clone(replica), peers: Arc::clone(peers) }),
        image_source: Arc::new(OtherMembers { replica: Arc::clone(replica), peers: Arc::clone(peers) }),
        image_catalog: image_queue,
        forgotten_snapshots: Arc::clone(replica) as _,
        retirements: Arc::clone(replica) as _,
        prerequisites: Arc::new(MemberInstances {
            replica: Arc::clone(replica),
            peers: Arc::clone(peers),
            containers,
            probes: Arc::clone(&probes),
            waived: seedbed_host::NameMarks::default(),
        }),
        probes,
        backup_catalog: Arc::new(StoredTargets(Arc::clone(replica))),
        replication,
        start_snapshots,
    }
}

fn metrics(replication: Arc<ReplicationService>) -> Vec<FeatureMetrics> {
    let of_replication = move |_: &Replica| seedbed_replication::metrics(&replication);
    vec![Box::new(seedbed_gitops_member::metrics), Box::new(seedbed_backups::metrics), Box::new(of_replication)]
}

fn routes(
    membership: &Arc<Membership>,
    workloads: &Arc<Workloads>,
    backups: Arc<BackupService>,
    loader: Arc<Loader>,
    leases: Arc<ControllerLeases>,
) -> Router {
    seedbed_gitops_member::routes(loader, leases)
        .merge(seedbed_webhooks::routes())
        .with_state(Arc::clone(&membership.server))
        .merge(seedbed_membership::routes(membership))
        .merge(seedbed_recovery::routes(membership))
        .merge(seedbed_workloads::routes(workloads))
        .merge(seedbed_backups::routes(backups, loops::database_of(membership)))
}

fn host(options: &DaemonOptions, dir: &StateDir) -> Host {
    let host = match options.host {
        HostChoice::Linux if !dir.is_for_inspection() => linux::host(&options.state_dir),
        HostChoice::Linux | HostChoice::Fake => FakeHost::kept_in(&options.state_dir).host_with(Arc::new(SystemClock)),
    };
    Host { after_step: options.crash.after_step(&options.state_dir), ..host }
}

fn loader(options: &DaemonOptions) -> Result<Loader, DaemonError> {
    Loader::new(&options.sources, &options.state_dir).map_err(|error| match error {
        UserError::Unknown(name) => DaemonError::NoUser(name),
        UserError::Unreadable(cause) => DaemonError::disk("read", "/etc/passwd", cause),
    })
}
