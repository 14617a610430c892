//! openraft's network: calls to other members over the daemon's [`Transport`].

use std::collections::BTreeMap;
use std::future::Future;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::BoxFuture;
use futures_util::stream::{self, BoxStream, Stream, StreamExt as _};
use openraft::error::{NetworkError, RPCError, ReplicationClosed, StreamingError, Timeout, Unreachable};
use openraft::network::{RPCOption, stream_append_sequential};
use openraft::raft::{
    AppendEntriesRequest, AppendResult, SnapshotResponse, TransferLeaderRequest, TransferLeaderResponse, VoteRequest,
    VoteResponse,
};
use openraft::{AnyError, OptionalSend, RPCTypes, RaftNetworkFactory, RaftNetworkV2};
use parking_lot::RwLock;
use tokio::sync::watch;
use tokio::time::Instant;

use super::append_limit::AppendLimit;
use super::learner_link::{CALL_LIMIT_MIN, LearnerLink, LearnerLinks};
use super::log_match::Replicas;
use super::messages::{AppendReply, Candidacy, last_entry};
use super::pacing::Pacing;
use super::transport::{Rpc, Transport, TransportError};
use super::types::{Config, Node, RaftSnapshot, Vote};
use super::wire::{self, SnapshotHead};
use crate::blocking::BlockingIo;
use crate::error::StoreError;
use crate::machine;
use crate::options::Peer;
use seedbed_model::MemberId;

/// The time limit for sending a snapshot: a large state takes long on a slow connection.
const SNAPSHOT_LIMIT: Duration = Duration::from_secs(600);

/// The addresses of the members in the newest membership. Each call looks them up, so that a new address is used at
/// once.
#[derive(Clone, Default)]
pub struct Addresses(Arc<RwLock<BTreeMap<u64, String>>>);

impl Addresses {
    pub fn replace(&self, nodes: BTreeMap<u64, String>) {
        *self.0.write() = nodes;
    }

    fn of(&self, id: u64) -> Option<String> {
        self.0.read().get(&id).cloned()
    }
}

/// Creates a [`PeerClient`] for each member.
#[derive(Clone)]
pub struct PeerClients {
    pub me: MemberId,
    pub transport: Arc<dyn Transport>,
    pub addresses: Addresses,
    pub replicas: Replicas,
    pub pacing: Pacing,
    pub links: LearnerLinks,
    /// The last member that could not be reached with a request to take over the leadership.
    pub unreachable_successor: Arc<watch::Sender<Option<u64>>>,
    pub io: BlockingIo,
}

/// The client of one member.
pub struct PeerClient {
    network: PeerClients,
    peer: Peer,
    /// openraft has one client for the entries of a member, and one for its heartbeats.
    is_for_heartbeats: bool,
    /// Used while the member is a paced learner.
    link: LearnerLink,
    append_limit: AppendLimit,
}

impl RaftNetworkFactory<Config> for PeerClients {
    type Network = PeerClient;

    async fn new_client(&mut self, target: u64, node: &Node) -> PeerClient {
        let (peer, link) = (super::types::peer(target, node), self.links.create());
        PeerClient { network: self.clone(), peer, is_for_heartbeats: false, link, append_limit: AppendLimit::default() }
    }

    async fn new_heartbeat_client(&mut self, target: u64, node: &Node) -> PeerClient {
        PeerClient { is_for_heartbeats: true, ..self.new_client(target, node).await }
    }
}

impl PeerClient {
    fn peer(&self) -> Peer {
        let address = self.network.addresses.of(self.peer.id.0).filter(|address| !address.is_empty());
        Peer { id: self.peer.id, address: address.unwrap_or_else(|| self.peer.address.clone()) }
    }

    async fn call(
        &self,
        rpc: Rpc,
        body: Result<Bytes, StoreError>,
        limit: Duration,
    ) -> Result<Bytes, RPCError<Config>> {
        let body = body.map_err(network_error)?;
        let (peer, transport, pacing) = (self.peer(), Arc::clone(&self.network.transport), self.network.pacing.clone());
        let is_paced = rpc == Rpc::Append && pacing.applies_to(peer.id.0);
        let limit = if is_paced { limit.max(CALL_LIMIT_MIN) } else { limit };
        let call = async move {
            let sent = Instant::now();
            // The transport should enforce the limit itself; if it does not, replication must not hang.
            let answer = tokio::time::timeout(limit, transport.call(&peer, rpc, body, limit)).await;
            answer.unwrap_or(Err(TransportError::Timeout)).inspect(|_| pacing.answered(peer.id.0, sent))
        };
        let answer = if is_paced { self.link.run(call).await } else { call.await };
        match answer {
            Ok(answer) => Ok(answer),
            Err(TransportError::Timeout) => Err(self.timeout(rpc, limit).into()),
            Err(TransportError::Failed(reason)) if rpc == Rpc::Append => {
                self.network.replicas.refused(self.peer.id.0, &reason);
                Err(Unreachable::new(&AnyError::error(reason)).into())
            }
            // Unreachable makes openraft wait a moment before it tries again, so that the log is not flooded.
            Err(error) => Err(Unreachable::new(&AnyError::new(&error)).into()),
        }
    }

    fn timeout(&self, rpc: Rpc, limit: Duration) -> Timeout<Config> {
        let action = match rpc {
            Rpc::Vote | Rpc::PreVote => RPCTypes::Vote,
            Rpc::Snapshot => RPCTypes::InstallSnapshot,
            Rpc::TransferLeader => RPCTypes::TransferLeader,
            Rpc::Append | Rpc::Submit | Rpc::ReadIndex => RPCTypes::AppendEntries,
        };
        Timeout { action, id: self.network.me.0, target: self.peer.id.0, timeout: limit }
    }
}

fn network_error(error: StoreError) -> RPCError<Config> {
    NetworkError::new(&AnyError::new(&error)).into()
}

impl RaftNetworkV2<Config> for PeerClient {
    type SnapshotData = PathBuf;

    async fn append_entries(
        &mut self,
        request: AppendEntriesRequest<Config>,
        option: RPCOption,
    ) -> Result<AppendResult<Config>, RPCError<Config>> {
        let is_current = last_entry(&request) >= request.leader_commit;
        match self.is_for_heartbeats {
            true => self.network.pacing.before_heartbeat(self.peer.id.0).await,
            false if is_current => self.network.pacing.appended(self.peer.id.0),
            // A member that is catching up gets the rest without a pause.
            false => {}
        }
        let body = wire::append(self.peer.id, &request);
        let bytes = body.as_ref().map_or(0, |body| u32::try_from(body.len()).unwrap_or(u32::MAX));
        let limit = match request.entries.is_empty() {
            true => option.hard_ttl(),
            false => option.hard_ttl() + self.append_limit.of(bytes),
        };
        let (replicas, id) = (self.network.replicas.clone(), self.peer.id.0);
        replicas.sending(id, &request);
        let begun = Instant::now();
        let answer = self.call(Rpc::Append, body, limit).await;
        self.append_limit.record(bytes, begun.elapsed());
        if answer.is_err() && AppendLimit::is_exhausted(bytes, begun.elapsed()) {
            tracing::warn!(member = %id, bytes, "a member receives less than 50 kB/s, which can block writes");
        }
        let reply: AppendReply = wire::read(&answer?).map_err(network_error)?;
        replicas.answered(id, &request, &reply);
        reply.into_result(&request).ok_or_else(|| network_error(wire::message("a conflict with the start of the log")))
    }

    /// The pause of a learner comes before its next request is built, which then has all entries since.
    fn stream_append<'s, S>(
        &'s mut self,
        requests: S,
        option: RPCOption,
    ) -> BoxFuture<'s, Result<BoxStream<'s, Result<AppendResult<Config>, RPCError<Config>>>, RPCError<Config>>>
    where
        S: Stream<Item = AppendEntriesRequest<Config>> + OptionalSend + Unpin + 'static,
    {
        let (pacing, id) = ((!self.is_for_heartbeats).then(|| self.network.pacing.clone()), self.peer.id.0);
        let paced = stream::unfold((requests, pacing), move |(mut requests, pacing)| async move {
            if let Some(pacing) = &pacing {
                pacing.before_append(id).await;
            }
            Some((requests.next().await?, (requests, pacing)))
        });
        stream_append_sequential(self, Box::pin(paced), option)
    }

    async fn vote(
        &mut self,
        request: VoteRequest<Config>,
        option: RPCOption,
    ) -> Result<VoteResponse<Config>, RPCError<Config>> {
        let answer =
            self.call(Rpc::Vote, wire::json(self.peer.id, &Candidacy::of(&request)), option.hard_ttl()).await?;
        wire::read(&answer).map_err(network_error)
    }

    async fn pre_vote(
        &mut self,
        request: VoteRequest<Config>,
        option: RPCOption,
    ) -> Result<VoteResponse<Config>, RPCError<Config>> {
        let answer =
            self.call(Rpc::PreVote, wire::json(self.peer.id, &Candidacy::of(&request)), option.hard_ttl()).await?;
        wire::read(&answer).map_err(network_error)
    }

    async fn transfer_leader(
        &mut self,
        request: TransferLeaderRequest<Config>,
        option: RPCOption,
    ) -> Result<TransferLeaderResponse<Config>, RPCError<Config>> {
        let called = self.call(Rpc::TransferLeader, wire::json(self.peer.id, &request), option.hard_ttl()).await;
        if called.is_err() {
            self.network.unreachable_successor.send_replace(Some(self.peer.id.0));
        }
        wire::read(&called?).map_err(network_error)
    }

    async fn full_snapshot(
        &mut self,
        vote: Vote,
        snapshot: RaftSnapshot,
        cancel: impl Future<Output = ReplicationClosed> + OptionalSend + 'static,
        _option: RPCOption,
    ) -> Result<SnapshotResponse<Config>, StreamingError<Config>> {
        let send = async {
            let file = snapshot.snapshot.clone();
            let hashed = self.network.io.run(move || machine::digest(&file)).await;
            let sha256 = hashed.map_err(|gone| unsendable(&gone))?.map_err(|error| unsendable(&error))?;
            let head = SnapshotHead { vote, meta: snapshot.meta.clone(), sha256 };
            let head = wire::json(self.peer.id, &head).map_err(|error| unsendable(&error))?;
            let peer = self.peer();
            let sent = self.network.transport.send_snapshot(&peer, head, snapshot.snapshot.clone(), SNAPSHOT_LIMIT);
            let sent = sent.await;
            if let Err(TransportError::Failed(reason)) = &sent {
                self.network.replicas.refused(peer.id.0, reason);
            }
            let answer = sent.map_err(|error| unsendable(&error))?;
            wire::read_snapshot_response(&answer).map_err(|error| unsendable(&error))
        };
        tokio::select! {
            closed = cancel => Err(closed.into()),
            sent = tokio::time::timeout(SNAPSHOT_LIMIT, send) => match sent {
                Ok(answer) => answer,
                Err(_) => Err(self.timeout(Rpc::Snapshot, SNAPSHOT_LIMIT).into()),
            },
        }
    }
}

fn unsendable(error: &(impl std::error::Error + 'static)) -> StreamingError<Config> {
    Unreachable::new(&AnyError::new(error)).into()
}
