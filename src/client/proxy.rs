//! Connections to servers outside of the cluster, through the HTTP proxy of `core.proxy_*` if there is one.

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use bytes::Bytes;
use hyper::body::Incoming;
use hyper::client::conn::http1::handshake;
use hyper::header::{HOST, PROXY_AUTHORIZATION};
use hyper::http::request::Builder;
use hyper::{Request, Response, Uri};
use hyper_util::rt::TokioIo;
use percent_encoding::percent_decode_str;
use tokio::net::TcpStream;

use super::connection::body;
use super::connector::Duplex;
use super::no_proxy::is_direct;
use seedbed_model::Config;

/// The proxy for one protocol. It has no `Debug`, because its address may contain a password.
#[derive(Clone, Default)]
pub struct ForwardProxy {
    /// `http://USER:PASSWORD@HOST:PORT`; empty for none.
    pub address: String,
    /// The hosts, domains and subnets that are reached without it, separated by commas.
    pub ignored: String,
}

/// An open connection to a proxy.
pub struct ProxyConnection {
    /// The connection.
    pub stream: TcpStream,
    /// The value of `Proxy-Authorization`.
    pub authorization: Option<String>,
}

impl ForwardProxy {
    /// The proxy that a server configuration has for HTTPS, or for plain HTTP.
    pub fn of(config: &Config, is_tls: bool) -> Self {
        let text = |key: &str| config.value(key).unwrap_or_default().to_owned();
        let key = if is_tls { "core.proxy_https" } else { "core.proxy_http" };
        Self { address: text(key), ignored: text("core.proxy_ignore_hosts") }
    }

    /// The address of the proxy for a host; `None` when the host is reached directly.
    pub fn for_host(&self, host: &str) -> Option<&str> {
        (!self.address.is_empty() && !is_direct(host, &self.ignored)).then_some(&self.address)
    }

    /// Connects to the proxy for a host; `None` when the host is reached directly.
    pub(super) async fn open(&self, host: &str) -> Result<Option<ProxyConnection>, String> {
        let Some(address) = self.for_host(host) else { return Ok(None) };
        let uri = address.parse::<Uri>().ok().filter(|uri| matches!(uri.scheme_str(), None | Some("http")));
        let authority = uri.as_ref().and_then(Uri::authority).ok_or("the address of a proxy is http://HOST:PORT")?;
        let user = authority.as_str().rsplit_once('@').map(|(user, _)| percent_decode_str(user).collect::<Vec<u8>>());
        let stream = dial(authority.host().trim_matches(['[', ']']), authority.port_u16().unwrap_or(80)).await;
        Ok(Some(ProxyConnection {
            stream: stream.map_err(|cause| format!("the proxy {cause}"))?,
            authorization: user.map(|user| format!("Basic {}", BASE64_STANDARD.encode(user))),
        }))
    }

    /// Connects to a server: through a tunnel of the proxy, or directly.
    pub(super) async fn connect(&self, host: &str, port: u16) -> Result<Box<dyn Duplex>, String> {
        let Some(ProxyConnection { stream, authorization }) = self.open(host).await? else {
            return Ok(Box::new(dial(host, port).await?));
        };
        let target = if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") };
        let request = Request::connect(&target).header(HOST, &target);
        let request = authorization.into_iter().fold(request, |request, it| request.header(PROXY_AUTHORIZATION, it));
        let proxy = stream.peer_addr().map(|address| address.ip().to_string()).unwrap_or_default();
        let failed = |cause: String| format!("the proxy {proxy} does not reach {target}: {cause}");
        let response = send(stream, request, Bytes::new()).await.map_err(failed)?;
        if !response.status().is_success() {
            return Err(failed(response.status().to_string()));
        }
        let tunnel = hyper::upgrade::on(response).await.map_err(|cause| failed(cause.to_string()))?;
        Ok(Box::new(TokioIo::new(tunnel)))
    }
}

async fn dial(host: &str, port: u16) -> Result<TcpStream, String> {
    TcpStream::connect((host, port)).await.map_err(|cause| format!("{host} cannot be reached: {cause}"))
}

/// Sends one request on a connection of its own.
pub(super) async fn send(stream: impl Duplex, request: Builder, content: Bytes) -> Result<Response<Incoming>, String> {
    let request = request.body(body(content)).map_err(|cause| cause.to_string())?;
    let (mut sender, connection) = handshake(TokioIo::new(stream)).await.map_err(|cause| cause.to_string())?;
    // It ends when the response is read or dropped.
    tokio::spawn(connection.with_upgrades());
    sender.send_request(request).await.map_err(|cause| cause.to_string())
}
