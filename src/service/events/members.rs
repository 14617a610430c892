//! Subscribes to the events of every other member, for the clients of this one.
//!
//! In a large cluster only members with such clients subscribe: the connections would grow with the square of its size.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures_util::StreamExt as _;
use tokio::sync::watch;
use tokio::task::{AbortHandle, JoinSet};
use tokio::time::{Instant, sleep};

use crate::loop_context::LoopContext;
use crate::{Channel, ServerCore, unreachable};
use seedbed_api::{ApiError, EventPosition, MemberEvent, Socket, SocketMessage, internal};
use seedbed_model::{Revision, decode, millis};
use seedbed_reconcile::background::{BackgroundLoop, NextRound, Schedule};

/// The pause before a new connection to a member that has closed it, or could not be reached.
const PAUSE: Duration = Duration::from_secs(1);
/// With at most so many other members, the subscriptions are always open.
const ALWAYS_FOLLOWED_MAX: usize = 8;
/// How long they stay open after the last client.
const LINGER: Duration = Duration::from_secs(600);
/// How far back subscriptions begin that a client has caused: it has been listening since a moment ago.
const HEAD_START: Duration = Duration::from_secs(5);

/// Follows the list of members, and each of them.
pub struct MemberEvents {
    context: LoopContext,
    members: watch::Receiver<()>,
    first_clients: watch::Receiver<Revision>,
    /// When this member was last known to have a client.
    last_client: Option<Instant>,
    tasks: JoinSet<()>,
    /// The tasks by the address that they follow.
    followed: BTreeMap<String, AbortHandle>,
}

impl MemberEvents {
    pub fn new(context: LoopContext) -> Self {
        let (members, first_clients) = (context.server.trust.changes(), context.server.events.first_subscriptions());
        Self { context, members, first_clients, last_client: None, tasks: JoinSet::new(), followed: BTreeMap::new() }
    }
}

impl BackgroundLoop for MemberEvents {
    const SCHEDULE: Schedule = Schedule::named("member-events");

    async fn round(&mut self) -> Result<NextRound, ApiError> {
        let LoopContext { server, node } = &self.context;
        self.members.mark_unchanged();
        let members = server.replica.members()?;
        let others = members.iter().filter(|member| member.key.name != node.name.as_str());
        let mut addresses: Vec<String> = others.map(|member| member.spec.text("address").to_owned()).collect();
        if server.events.has_subscribers() {
            self.last_client = Some(Instant::now());
        }
        let is_on_demand = addresses.len() > ALWAYS_FOLLOWED_MAX;
        if is_on_demand && self.last_client.is_none_or(|at| at.elapsed() >= LINGER) {
            addresses.clear();
        }
        let head_start = if is_on_demand { HEAD_START } else { Duration::ZERO };
        self.followed.retain(|address, task| {
            let is_member = addresses.contains(address);
            if !is_member {
                task.abort();
            }
            is_member
        });
        for address in addresses {
            let begun = || self.tasks.spawn(follow(Arc::clone(server), address.clone(), head_start));
            self.followed.entry(address.clone()).or_insert_with(begun);
        }
        Ok(if is_on_demand && !self.followed.is_empty() { NextRound::After(LINGER) } else { NextRound::OnChange })
    }

    async fn woken(&mut self) {
        loop {
            tokio::select! {
                _ = self.members.changed() => return,
                Some(_) = self.tasks.join_next() => return,
                Ok(()) = self.first_clients.changed() => self.last_client = Some(Instant::now()),
            }
            if self.followed.is_empty() {
                return;
            }
        }
    }
}

async fn follow(server: Arc<ServerCore>, address: String, head_start: Duration) {
    let (begun, mut received) = (Instant::now(), None);
    loop {
        match listen(&server, &address, received, head_start + begun.elapsed()).await {
            Ok(socket) => pass_on(&server, socket, &mut received).await,
            Err(error) => {
                tracing::debug!(%address, error = %error.message, "cannot subscribe to the events of a member")
            }
        }
        sleep(PAUSE).await;
    }
}

/// Subscribes to the events after the last one that was received, or to those since this time began.
async fn listen(
    server: &ServerCore,
    address: &str,
    received: Option<EventPosition>,
    waited: Duration,
) -> Result<Socket, ApiError> {
    let client = server.peers.client(address, Channel::Events)?;
    let mut path = format!("{}?waited_ms={}", internal::EVENTS, millis(waited));
    if let Some(EventPosition { run, number }) = received {
        path = format!("{path}&run={run}&number={number}");
    }
    client.websocket(&path).await.map_err(unreachable)
}

async fn pass_on(server: &ServerCore, mut socket: Socket, received: &mut Option<EventPosition>) {
    while let Some(Ok(message)) = socket.next().await {
        let SocketMessage::Text(text) = message else { continue };
        match decode::text::<MemberEvent>(&text) {
            Ok(MemberEvent { position, event }) => {
                server.events.pass_on(event);
                *received = Some(position);
            }
            Err(error) => tracing::debug!(%error, "a member has sent an invalid event"),
        }
    }
}
