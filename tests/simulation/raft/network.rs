//! The network between members: messages are lost, late, doubled and overtaken, and lines are cut in one direction.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use seedbed_kinds::Rng;
use seedbed_store::{BoxFuture, Peer, Rpc, Store, StoreError, Transport, TransportError};
use tokio::sync::oneshot;
use tokio::time::{Instant, sleep, sleep_until, timeout_at};

use super::bugs::{self, Flaw};
use super::world::World;
use crate::rng::Seeded;

/// A transfer that has stood still for so long is given up.
const TRANSFER_MS_MAX: u64 = 2000;
/// The longest that a message is under way, when it is late.
pub const LATE_MAX: Duration = Duration::from_millis(2500);
/// The same on a good line.
const SOON_MAX: Duration = Duration::from_millis(3);

type Answer = Result<Bytes, TransportError>;

/// What becomes of messages.
pub struct Network {
    dice: Seeded,
    /// Nothing arrives that the first sends to the second.
    pub cuts: BTreeSet<(u64, u64)>,
    /// So many messages in a hundred are lost.
    pub lost: u64,
    /// So many are late.
    pub late: u64,
    /// So many arrive twice.
    pub doubled: u64,
}

impl Network {
    pub fn new(dice: Seeded) -> Self {
        Self { dice, cuts: BTreeSet::new(), lost: 0, late: 0, doubled: 0 }
    }

    /// How long each copy of a message is under way; there is none when it is lost.
    pub fn copies(&mut self, from: u64, to: u64) -> Vec<Duration> {
        if self.cuts.contains(&(from, to)) || self.dice.percent(self.lost) {
            return Vec::new();
        }
        let count = if self.dice.percent(self.doubled) { 2 } else { 1 };
        (0..count).map(|_| self.delay()).collect()
    }

    fn delay(&mut self) -> Duration {
        let longest = if self.dice.percent(self.late) { LATE_MAX } else { SOON_MAX };
        longest * u32::try_from(self.dice.below(100)).expect("it is small") / 100
    }
}

/// The way from one life of a member to the others.
pub struct Line {
    pub world: Arc<World>,
    pub from: u64,
    pub life: u64,
}

#[derive(Clone)]
struct Message {
    from: u64,
    to: u64,
    rpc: Rpc,
    body: Bytes,
    /// The file that comes along with a snapshot.
    file: Option<Bytes>,
}

impl Transport for Line {
    fn call(&self, to: &Peer, rpc: Rpc, body: Bytes, limit: Duration) -> BoxFuture<'_, Answer> {
        Box::pin(self.send(Message { from: self.from, to: to.id.0, rpc, body, file: None }, limit))
    }

    fn send_snapshot(&self, to: &Peer, header: Bytes, file: PathBuf, limit: Duration) -> BoxFuture<'_, Answer> {
        let to = to.id.0;
        Box::pin(async move {
            let content = std::fs::read(&file).map_err(|error| TransportError::Failed(error.to_string()))?;
            let message =
                Message { from: self.from, to, rpc: Rpc::Snapshot, body: header, file: Some(Bytes::from(content)) };
            self.world.count("snapshots sent");
            self.send(message, limit.min(Duration::from_millis(TRANSFER_MS_MAX))).await
        })
    }
}

impl Line {
    async fn send(&self, message: Message, limit: Duration) -> Answer {
        let deadline = Instant::now() + limit;
        if !self.world.is_alive(self.from, self.life) {
            return Err(TransportError::Unreachable("the sender is dead".to_owned()));
        }
        if let Some(answer) = bugs::answer_instead(&self.world, message.to, message.rpc) {
            return Ok(answer);
        }
        let (answer, heard) = oneshot::channel();
        let mut answer = Some(answer);
        let copies = self.world.copies(message.from, message.to);
        if copies.is_empty() && self.world.flaw() == Flaw::LostIsAcknowledged && message.rpc == Rpc::Append {
            return Ok(Bytes::from_static(br#""Success""#));
        }
        for delay in copies {
            tokio::spawn(deliver(Arc::clone(&self.world), message.clone(), delay, answer.take()));
        }
        if let Ok(Ok(answer)) = timeout_at(deadline, heard).await {
            return answer;
        }
        // Nobody knows whether it was lost on the way there, or its answer on the way back.
        sleep_until(deadline).await;
        Err(TransportError::Timeout)
    }
}

/// Brings a message to whoever has that place by then, and the answer back.
async fn deliver(world: Arc<World>, message: Message, delay: Duration, answer: Option<oneshot::Sender<Answer>>) {
    sleep(delay).await;
    let result = match world.life(message.to) {
        Some(life) => {
            let handled = tokio::select! {
                biased;
                () = life.ended() => return,
                handled = hand_over(&life.store, &message) => handled,
            };
            handled.map_err(|error| TransportError::Failed(error.to_string()))
        }
        None => Err(TransportError::Unreachable("nobody listens there".to_owned())),
    };
    let way_back = world.copies(message.to, message.from).first().copied();
    if let (Some(answer), Some(delay)) = (answer, way_back) {
        sleep(delay).await;
        if let Ok(body) = &result {
            bugs::remember_answer(&world, message.to, message.rpc, body);
        }
        // Whoever has given up does not hear it.
        let _gone = answer.send(result);
    }
}

async fn hand_over(store: &Store, message: &Message) -> Result<Bytes, StoreError> {
    let Some(content) = &message.file else { return store.answer(message.rpc, message.body.clone()).await };
    let file = store.incoming();
    std::fs::write(file.path(), content).expect("there is room for it");
    store.receive_snapshot(message.body.clone(), file).await
}
