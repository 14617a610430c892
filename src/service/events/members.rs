//! Subscribes to the events of every other member, for the clients of this one.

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
use seedbed_model::millis;
use seedbed_reconcile::background::{BackgroundLoop, NextRound, Schedule};

/// The pause before a new connection to a member that has closed it, or could not be reached.
const PAUSE: Duration = Duration::from_secs(1);

/// Follows the list of members, and each of them.
pub struct MemberEvents {
    context: LoopContext,
    members: watch::Receiver<()>,
    tasks: JoinSet<()>,
    /// The tasks by the address that they follow.
    followed: BTreeMap<String, AbortHandle>,
}

impl MemberEvents {
    pub fn new(context: LoopContext) -> Self {
        Self { members: context.server.trust.changes(), context, tasks: JoinSet::new(), followed: BTreeMap::new() }
    }
}

impl BackgroundLoop for MemberEvents {
    const SCHEDULE: Schedule = Schedule::named("member-events");

    async fn round(&mut self) -> Result<NextRound, ApiError> {
        let LoopContext { server, node } = &self.context;
        self.members.mark_unchanged();
        let members = server.replica.members()?;
        let others = members.iter().filter(|member| member.key.name != node.name.as_str());
        let addresses: Vec<String> = others.map(|member| member.spec.text("address").to_owned()).collect();
        self.followed.retain(|address, task| {
            let is_member = addresses.contains(address);
            if !is_member {
                task.abort();
            }
            is_member
        });
        for address in addresses {
            let begun = || self.tasks.spawn(follow(Arc::clone(server), address.clone()));
            self.followed.entry(address.clone()).or_insert_with(begun);
        }
        Ok(NextRound::OnChange)
    }

    async fn woken(&mut self) {
        tokio::select! {
            _ = self.members.changed() => {}
            Some(_) = self.tasks.join_next() => {}
        }
    }
}

async fn follow(server: Arc<ServerCore>, address: String) {
    let (begun, mut received) = (Instant::now(), None);
    loop {
        match listen(&server, &address, received, begun.elapsed()).await {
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
        match serde_json::from_str::<MemberEvent>(&text) {
            Ok(MemberEvent { position, event }) => {
                server.events.pass_on(event);
                *received = Some(position);
            }
            Err(error) => tracing::debug!(%error, "a member has sent an invalid event"),
        }
    }
}
