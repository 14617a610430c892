//! Passes on UDP. Each client has a socket of its own towards the server, by which answers find their way back.

use std::collections::HashMap;
use std::collections::hash_map::Entry;
use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::sync::Arc;

use tokio::net::UdpSocket;
use tokio::task::JoinHandle;
use tokio::time::Instant;

use seedbed_host::task;

/// The clients of one port. The one that has been silent longest makes room for another.
const CLIENTS_MAX: usize = 1024;
const DATAGRAM_BYTES_MAX: usize = 65_535;

/// What is kept for one client.
struct Session {
    server: Arc<UdpSocket>,
    answers: JoinHandle<()>,
    heard_at: Instant,
}

/// Leads what arrives at a socket to `to`, for ever. What cannot be passed on is lost, as on any network.
pub async fn relay(listener: std::net::UdpSocket, to: SocketAddr) -> io::Result<()> {
    listener.set_nonblocking(true)?;
    let listener = Arc::new(UdpSocket::from_std(listener)?);
    let mut sessions: HashMap<SocketAddr, Session> = HashMap::new();
    loop {
        let (datagram, client) = receive(&listener).await?;
        if sessions.len() >= CLIENTS_MAX
            && !sessions.contains_key(&client)
            && let Some((&silent, _)) = sessions.iter().min_by_key(|(_, session)| session.heard_at)
        {
            sessions.remove(&silent);
        }
        let session = match sessions.entry(client) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(new) => match Session::open(Arc::clone(&listener), client, to).await {
                Ok(session) => new.insert(session),
                Err(_) => continue,
            },
        };
        session.heard_at = Instant::now();
        // The first error may be that of an earlier datagram, for which no server was there.
        if session.server.send(&datagram).await.is_err() {
            let _lost = session.server.send(&datagram).await;
        }
    }
}

/// The next datagram. No buffer is held while it waits: most sockets do nothing else.
async fn receive(socket: &UdpSocket) -> io::Result<(Vec<u8>, SocketAddr)> {
    loop {
        socket.readable().await?;
        let mut datagram = Vec::with_capacity(DATAGRAM_BYTES_MAX);
        if let Ok((_, from)) = socket.try_recv_buf_from(&mut datagram) {
            return Ok((datagram, from));
        }
    }
}

impl Session {
    async fn open(listener: Arc<UdpSocket>, client: SocketAddr, to: SocketAddr) -> io::Result<Self> {
        let any: IpAddr = if to.is_ipv4() { Ipv4Addr::UNSPECIFIED.into() } else { Ipv6Addr::UNSPECIFIED.into() };
        let server = Arc::new(UdpSocket::bind((any, 0)).await?);
        server.connect(to).await?;
        let answering = Arc::clone(&server);
        let answers = task::spawn(async move {
            while let Ok((datagram, _)) = receive(&answering).await {
                let _lost = listener.send_to(&datagram, client).await;
            }
        });
        Ok(Self { server, answers, heard_at: Instant::now() })
    }
}

impl Drop for Session {
    fn drop(&mut self) {
        self.answers.abort();
    }
}
