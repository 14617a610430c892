//! The loop that carries out the [follow-ups](seedbed_kinds::follow_up) of this member's objects: it begins and ends the turns
//! of instances, and deletes a moved volume or instance once its copy is whole. It also settles the image of an instance
//! whose rebuild was cancelled.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::instances::replace;
use seedbed_api::ApiError;
use seedbed_kinds::Resource as _;
use seedbed_kinds::data::earlier_images;
use seedbed_kinds::follow_up::{FollowUp, InstanceTurn};
use seedbed_kinds::holders;
use seedbed_kinds::instance::{Instance, addressed_interfaces, machine_name};
use seedbed_kinds::profile::Profile;
use seedbed_kinds::project::Project;
use seedbed_kinds::storage_volume::StorageVolume;
use seedbed_model::{Expect, Key, Object, PartialState, Phase, ReadSet, Revision};
use seedbed_plan::kept::cancelled;
use seedbed_plan::requests::{self, ApiRequest};
use seedbed_plan::{read_set, turns};
use seedbed_reconcile::background::{BackgroundLoop, NextRound, Schedule};
use seedbed_service::access::caller::Caller;
use seedbed_service::commit::{commit_once, read_kinds};
use seedbed_service::error::store_failed;
use seedbed_service::loop_context::LoopContext;
use seedbed_service::machine::failed;
use seedbed_service::objects::change;
use seedbed_service::objects::path::ObjectPath;
use seedbed_service::replica::LocalMember;
use seedbed_service::server::ServerCore;
use seedbed_store::TopicSubscription;

/// The pause after a step that has failed.
const AGAIN: Duration = Duration::from_secs(2);

const KINDS: [&str; 2] = [Instance::KIND, StorageVolume::KIND];

/// The author of the entries.
const BY: &str = "reconciler";

/// The loop.
pub struct FollowUpLoop {
    context: LoopContext,
    open: OpenFollowUps,
}

impl FollowUpLoop {
    /// A loop that has seen nothing yet.
    pub fn new(context: LoopContext) -> Self {
        Self { context, open: OpenFollowUps::default() }
    }
}

impl BackgroundLoop for FollowUpLoop {
    const SCHEDULE: Schedule = Schedule { retry: AGAIN, ..Schedule::named("follow-ups") };

    fn changes(&self) -> Option<TopicSubscription> {
        Some(self.context.node.store.changes(&KINDS))
    }

    async fn round(&mut self) -> Result<NextRound, ApiError> {
        self.open.advance(&self.context.server, &self.context.node).await.map(|()| NextRound::OnChange)
    }
}

/// The objects with a follow-up, on all members.
#[derive(Default)]
struct OpenFollowUps {
    objects: BTreeMap<Key, Object>,
    seen: Option<Revision>,
}

impl OpenFollowUps {
    async fn advance(&mut self, server: &ServerCore, node: &LocalMember) -> Result<(), ApiError> {
        let (changed, is_all) = read_kinds(&node.store, &KINDS, self.seen).map_err(store_failed)?;
        self.seen = Some(changed.revision);
        self.objects.retain(|key, _| !is_all && !changed.objects.contains_key(key));
        let open = changed.objects.into_values().flatten().filter(has_work);
        self.objects.extend(open.map(|object| (object.key.clone(), object)));
        let (me, mut outcome) = (server.replica.node().name.clone(), Ok(()));
        for object in self.objects.values().filter(|object| object.assigned().any(|(member, _)| *member == me)) {
            let done = match FollowUp::of(&object.spec) {
                _ if cancelled::can_be_settled(object) => settle_image(server, object).await,
                Some(FollowUp::Replaces { key, uid, terms: None }) => {
                    delete_replaced(server, object, (&key, uid)).await
                }
                Some(FollowUp::Replaces { .. }) => replace::advance(server, object).await,
                _ => self.take_turn(server, object).await,
            };
            let note = |error: &ApiError| tracing::debug!(object = %object.key, error = %error.message, "tried again");
            outcome = outcome.and(done.inspect_err(note));
        }
        outcome
    }

    async fn take_turn(&self, server: &ServerCore, instance: &Object) -> Result<(), ApiError> {
        let Some(step) = turns::next_step(instance, self.objects.values()) else { return Ok(()) };
        for awaited in InstanceTurn::of(&instance.spec).unwrap_or_default().awaits {
            if !server.replica.store().get(&awaited).map_err(store_failed)?.as_ref().is_some_and(turns::has_passed) {
                return Ok(());
            }
        }
        let state = server.host.containers.state(&machine_name(&instance.key)).await;
        let change = turns::take(step, instance, state.ok().and_then(|state| addressed_interfaces(&state)));
        commit_once(server, BY, (vec![Expect::unchanged(instance)], vec![change])).await.map(drop)
    }
}

fn has_work(object: &Object) -> bool {
    FollowUp::is_open(&object.spec) || earlier_images::is_unsettled(&object.spec)
}

/// Records the image that the root of an unsettled instance is from.
async fn settle_image(server: &ServerCore, instance: &Object) -> Result<(), ApiError> {
    let kinds = [Profile::KIND.into(), Project::KIND.into()].into();
    let reads = ReadSet { kinds, ..ReadSet::default() };
    let state = server.replica.store().part(&|_| reads.clone()).map_err(store_failed)?;
    let Some(volume) = holders::volume_of(instance, &state) else { return Ok(()) };
    let root = server.host.volumes.observe(&volume).await.map_err(failed)?;
    let Some(root) = root.filter(|root| root.is_made) else { return Ok(()) };
    commit_once(server, BY, cancelled::settlement(instance, root.fulfilled)).await.map(drop)
}

/// Deletes the volume that `copy` replaces, once the copy is whole and nothing uses the earlier one.
async fn delete_replaced(server: &ServerCore, copy: &Object, (key, uid): (&Key, Revision)) -> Result<(), ApiError> {
    if !copy.has_arrived() || copy.phase == Phase::Deleting {
        return Ok(());
    }
    let Some(path) = ObjectPath::of(key) else { return Ok(()) };
    let extent = |key: &Key, known: &PartialState| {
        let mut reads = read_set::of_removal(key, known);
        reads.keys.insert(copy.key.clone());
        reads.kinds.insert(StorageVolume::KIND.into());
        reads
    };
    let decide = |request: &ApiRequest<'_>| requests::end_move(request, (copy, uid));
    change::begin(server, &Caller::Member(server.replica.node().name.clone()), &path, &extent, decide).await.map(drop)
}
