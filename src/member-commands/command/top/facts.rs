//! What `top` knows of the cluster, and how it keeps that current.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use tokio::sync::watch;

use crate::session::{Session, failure};
use crate::status_view::{Row, Skew, State, StatusView};
use crate::time_left::StepTimer;
use seedbed_api::{ClusterMember, ClusterTime, Instance, ObjectsReply, paths};
use seedbed_client::{Client, Waited};
use seedbed_model::OrderBy as _;
use seedbed_terminal::failure::Failure;

/// The pause between two polls.
const INTERVAL: Duration = Duration::from_secs(1);

/// A daemon that takes longer counts as lost. It may itself wait five seconds for the instances of another member.
const ANSWER_LIMIT: Duration = Duration::from_secs(8);

/// The cluster at one moment.
pub struct Facts {
    /// The objects, worst first.
    pub view: StatusView,
    pub members: Vec<ClusterMember>,
    /// Busiest first, each with its load in percent of one processor. `None` while nobody looks at them.
    pub instances: Option<Vec<(Instance, Option<u128>)>>,
    pub steps: StepTimer,
    pub skew: Skew,
}

/// Asks the daemon. Of the objects only changes travel.
pub struct Poller {
    client: Client,
    reply: Option<ObjectsReply>,
    steps: StepTimer,
    /// The processor time of each instance in nanoseconds, by project and name.
    used: BTreeMap<(String, String), (Instant, u64)>,
}

impl Poller {
    /// A poller that knows nothing yet.
    pub fn new(session: &Session) -> Self {
        let client = session.client.with_timeout(ANSWER_LIMIT);
        Self { client, reply: None, steps: StepTimer::default(), used: BTreeMap::new() }
    }

    /// Publishes the facts for ever. A failure replaces them: they would be taken for the present.
    pub async fn run(
        mut self,
        updates: watch::Sender<Result<Facts, Failure>>,
        mut wants_instances: watch::Receiver<bool>,
    ) {
        loop {
            let _elapsed_or_changed = tokio::time::timeout(INTERVAL, wants_instances.changed()).await;
            let with_instances = *wants_instances.borrow_and_update();
            drop(updates.send_replace(self.poll(with_instances).await));
        }
    }

    /// The facts now.
    ///
    /// # Errors
    /// An error of the daemon.
    pub async fn poll(&mut self, with_instances: bool) -> Result<Facts, Failure> {
        let reply = self.objects().await?;
        let mut view = StatusView::of(&reply, &[]);
        view.rows.order_by(|row| Reverse(urgency(row)));
        let steps = if view.is_in_progress() { self.client.steps().await.unwrap_or_default() } else { Vec::new() };
        self.steps.observe(steps, Instant::now());
        let mut members = self.client.members().await.map_err(failure)?;
        members.order_by(|member| seedbed_model::natural_order(&member.server_name));
        let instances = if with_instances { Some(self.instances().await?) } else { None };
        let time: ClusterTime = self.client.get(paths::CLOCK).await.map_err(failure)?;
        // Only after a success: a daemon that was away may have another database.
        self.reply = Some(reply);
        Ok(Facts { view, members, instances, steps: self.steps.clone(), skew: Skew::of(time.now) })
    }

    async fn objects(&mut self) -> Result<ObjectsReply, Failure> {
        if let Some(mut reply) = self.reply.take() {
            let waited = self.client.objects_after(&[], reply.revision, Duration::ZERO).await.map_err(failure)?;
            let (Waited::Changed(updates) | Waited::Unchanged(updates)) = waited;
            // A member that joins or leaves a cluster has another log, whose revisions mean something else.
            if updates.revision >= reply.revision && updates.liveness.keys().eq(reply.liveness.keys()) {
                reply.update(updates);
                return Ok(reply);
            }
        }
        self.client.objects(&[]).await.map_err(failure)
    }

    async fn instances(&mut self) -> Result<Vec<(Instance, Option<u128>)>, Failure> {
        let path = format!("{}?recursion=2&all-projects=1", paths::INSTANCES);
        let all: Vec<Instance> = self.client.get(&path).await.map_err(failure)?;
        let (before, now, mut loads) = (std::mem::take(&mut self.used), Instant::now(), Vec::new());
        for instance in all {
            let name = (instance.project.clone(), instance.name.clone());
            let used = instance.state.as_ref().filter(|state| state.pid > 0).map(|state| state.cpu.usage);
            let load = used.zip(before.get(&name)).and_then(|(used, (then, earlier))| {
                (u128::from(used.checked_sub(*earlier)?) * 100).checked_div((now - *then).as_nanos())
            });
            self.used.extend(used.map(|used| (name, (now, used))));
            loads.push((instance, load));
        }
        loads.order_by(|(_, load)| Reverse(*load));
        Ok(loads)
    }
}

/// What needs a person comes first, then what is unfinished.
fn urgency(row: &Row) -> (bool, bool, bool) {
    let needs_person = row.cells.values().any(|it| matches!(it.state, State::Stalled | State::Drifted));
    (needs_person, !row.is_converged, row.cells.values().any(|cell| cell.state != State::Ready))
}
