//! Events of the whole cluster, for the clients of this member.
//!
//! A member publishes its operations to its own clients and to the other members, which relay them to theirs. A member
//! that was cut off relays them later ([`EventBacklog`]). Lifecycle events are not sent between members: each reads
//! them from its own copy of the audit log ([`lifecycle`](self::lifecycle)). So every client gets each event once.

pub mod backlog;
pub mod changes;
pub mod lifecycle;
pub mod members;

use serde_json::json;
use tokio::sync::{broadcast, watch};

use self::backlog::EventBacklog;
use seedbed_api::{Event, Operation};
use seedbed_model::{ProjectName, Revision};
pub use seedbed_status::rfc3339;

/// The number of events that are kept for a slow subscriber. It misses older ones.
const BACKLOG: usize = 1024;

/// The events of a member.
pub struct Events {
    /// The events of this member, for the other members.
    pub own: EventBacklog,
    /// All events, for clients.
    all: broadcast::Sender<Event>,
    /// The revision at which the present clients began to listen, after a time without any.
    subscribed_at: watch::Sender<Revision>,
    has_ended: watch::Sender<bool>,
}

impl Default for Events {
    fn default() -> Self {
        Self {
            own: EventBacklog::default(),
            all: broadcast::Sender::new(BACKLOG),
            subscribed_at: watch::Sender::default(),
            has_ended: watch::Sender::new(false),
        }
    }
}

impl Events {
    /// Subscribes a client to all events, with those of the changes after the revision `applied`.
    pub fn subscribe(&self, applied: Revision) -> broadcast::Receiver<Event> {
        let mut events = None;
        // Under the lock of the watch, so that whoever sees the first client also sees its revision.
        self.subscribed_at.send_if_modified(|revision| {
            events = Some(self.all.subscribe());
            // Counted afterwards: the last client may leave at any moment, without this lock.
            let is_first = self.all.receiver_count() == 1;
            if is_first {
                *revision = applied;
            }
            is_first
        });
        events.expect("the closure has run")
    }

    /// A watch on the revision at which a client subscribes while there is no other.
    pub fn first_subscriptions(&self) -> watch::Receiver<Revision> {
        self.subscribed_at.subscribe()
    }

    /// Whether any client is subscribed.
    pub fn has_subscribers(&self) -> bool {
        self.all.receiver_count() > 0
    }

    /// Publishes an event of this member to its clients and to the other members.
    pub fn publish(&self, event: Event) {
        self.own.push(event.clone());
        self.pass_on(event);
    }

    /// Relays an event to the clients of this member only.
    pub fn pass_on(&self, event: Event) {
        let _unheard = self.all.send(event);
    }

    /// Publishes the new state of an operation.
    pub fn operation(&self, operation: &Operation, project: Option<&ProjectName>) {
        let mut shown = operation.clone();
        // The secret of a token is only for the client that has requested it.
        if let Some(metadata) = shown.metadata.as_mut() {
            metadata.remove("secret");
        }
        self.publish(Event {
            kind: Event::OPERATION.to_owned(),
            timestamp: operation.updated_at.clone(),
            metadata: json!(shown),
            location: operation.location.clone(),
            project: project.map(|project| project.0.clone()).unwrap_or_default(),
        });
    }

    /// Ends all subscriptions, because this member stops.
    pub fn end(&self) {
        self.has_ended.send_replace(true);
    }

    /// Waits until this member stops.
    pub async fn ended(&self) {
        let mut has_ended = self.has_ended.subscribe();
        // The sender lives in this struct.
        let _ended = has_ended.wait_for(|has_ended| *has_ended).await;
    }
}
