//! Downloads from servers outside of the cluster: over HTTPS only, through a proxy if there is one, following redirects.

use std::time::Duration;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use bytes::Bytes;
use hyper::body::Incoming;
use hyper::client::conn::http1::handshake;
use hyper::header::{HOST, LOCATION, PROXY_AUTHORIZATION, RANGE, USER_AGENT};
use hyper::http::request::Builder;
use hyper::{Request, Response, StatusCode, Uri};
use hyper_util::rt::TokioIo;
use percent_encoding::percent_decode_str;
use rustls::pki_types::ServerName;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio::time::timeout;
use tokio_rustls::TlsConnector;

use super::body_reader::BodyReader;
use super::connection::body;
use super::external::trusting;
use super::tls::client_config;

const REDIRECTS_MAX: usize = 10;
/// The time limit until a server begins to answer.
const ANSWER_MAX: Duration = Duration::from_secs(30);
const AGENT: &str = concat!("seedbed/", env!("CARGO_PKG_VERSION"));

/// How servers are reached and authenticated.
#[derive(Clone, Default)]
pub struct Downloader {
    /// The certificate that the first server must have, in PEM. When it is empty, and for servers that this one redirects
    /// to, the authorities of the machine decide.
    pub certificate: String,
    /// `http://USER:PASSWORD@HOST:PORT`; empty for none.
    pub proxy: String,
    /// The hosts and domains that are reached without the proxy, separated by commas.
    pub proxy_ignored: String,
}

/// Why a download has not begun.
#[derive(Debug, thiserror::Error)]
pub enum DownloadError {
    /// No connection to the server or the proxy came about.
    #[error("{0}")]
    Unreachable(String),
    /// The server is not the one that was meant, or does not give the file.
    #[error("{0}")]
    Refused(String),
}

use DownloadError::{Refused, Unreachable};

trait Stream: AsyncRead + AsyncWrite + Unpin + Send + 'static {}
impl<S: AsyncRead + AsyncWrite + Unpin + Send + 'static> Stream for S {}

impl Downloader {
    /// The bytes of a file, from this one on.
    ///
    /// # Errors
    /// See [`DownloadError`].
    pub async fn get(&self, url: &str, from: u64) -> Result<BodyReader<Incoming>, DownloadError> {
        let first = secure(url)?;
        let mut uri = first.clone();
        for _ in 0..=REDIRECTS_MAX {
            let pinned = if uri.authority() == first.authority() { self.certificate.as_str() } else { "" };
            let late = |_| Unreachable(format!("{} did not answer within {} s", host(&uri), ANSWER_MAX.as_secs()));
            let response = timeout(ANSWER_MAX, self.send(&uri, pinned, from)).await.map_err(late)??;
            let status = response.status();
            if status == if from == 0 { StatusCode::OK } else { StatusCode::PARTIAL_CONTENT } {
                return Ok(BodyReader::new(response.into_body()));
            }
            match response.headers().get(LOCATION).and_then(|location| location.to_str().ok()) {
                Some(location) if status.is_redirection() => uri = redirected(&uri, location)?,
                Some(_) | None => return Err(Refused(format!("{} answered {status} for {}", host(&uri), uri.path()))),
            }
        }
        Err(Refused(format!("{} redirects more than {REDIRECTS_MAX} times", host(&first))))
    }

    async fn send(&self, uri: &Uri, pinned: &str, from: u64) -> Result<Response<Incoming>, DownloadError> {
        let config = match pinned {
            "" => {
                trusting("").map_err(|_| "this machine has no authorities (Debian package ca-certificates)".to_owned())
            }
            pinned => client_config(pinned, None).map_err(|cause| cause.to_string()),
        };
        let connector = TlsConnector::from(config.map_err(Refused)?);
        let name = ServerName::try_from(host(uri).to_owned()).map_err(|cause| Refused(cause.to_string()))?;
        let stream = connector.connect(name, self.connect(uri).await?).await;
        let stream = stream.map_err(|cause| Refused(format!("no secure connection to {}: {cause}", host(uri))))?;
        let target = uri.path_and_query().map_or("/", |target| target.as_str());
        let request = Request::get(target).header(HOST, authority(uri)).header(USER_AGENT, AGENT);
        let request = if from == 0 { request } else { request.header(RANGE, format!("bytes={from}-")) };
        send(stream, request).await.map_err(|cause| Refused(format!("{} does not answer: {cause}", host(uri))))
    }

    async fn connect(&self, uri: &Uri) -> Result<Box<dyn Stream>, DownloadError> {
        let port = uri.port_u16().unwrap_or(443);
        if self.proxy.is_empty() || is_listed(host(uri), &self.proxy_ignored) {
            return Ok(Box::new(dial(host(uri), port).await?));
        }
        let proxy = self.proxy.parse::<Uri>().ok().filter(|proxy| matches!(proxy.scheme_str(), None | Some("http")));
        let proxy = proxy.ok_or_else(|| Refused("the address of a proxy is http://HOST:PORT".to_owned()))?;
        let target = format!("{}:{port}", uri.host().unwrap_or_default());
        let mut request = Request::connect(&target).header(HOST, &target);
        if let Some((user, _)) = authority(&proxy).rsplit_once('@') {
            let user: Vec<u8> = percent_decode_str(user).collect();
            request = request.header(PROXY_AUTHORIZATION, format!("Basic {}", BASE64_STANDARD.encode(user)));
        }
        let failed =
            |cause: String| Unreachable(format!("the proxy {} does not reach {target}: {cause}", host(&proxy)));
        let response =
            send(dial(host(&proxy), proxy.port_u16().unwrap_or(80)).await?, request).await.map_err(failed)?;
        if !response.status().is_success() {
            return Err(failed(response.status().to_string()));
        }
        let tunnel = hyper::upgrade::on(response).await.map_err(|cause| failed(cause.to_string()))?;
        Ok(Box::new(TokioIo::new(tunnel)))
    }
}

async fn dial(host: &str, port: u16) -> Result<TcpStream, DownloadError> {
    TcpStream::connect((host, port)).await.map_err(|cause| Unreachable(format!("{host} cannot be reached: {cause}")))
}

async fn send(stream: impl Stream, request: Builder) -> Result<Response<Incoming>, String> {
    let request = request.body(body(Bytes::new())).map_err(|cause| cause.to_string())?;
    let (mut sender, connection) = handshake(TokioIo::new(stream)).await.map_err(|cause| cause.to_string())?;
    // It ends when the response is read or dropped.
    tokio::spawn(connection.with_upgrades());
    sender.send_request(request).await.map_err(|cause| cause.to_string())
}

fn host(uri: &Uri) -> &str {
    uri.host().unwrap_or_default().trim_matches(['[', ']'])
}

fn authority(uri: &Uri) -> &str {
    uri.authority().map_or("", |authority| authority.as_str())
}

fn secure(url: &str) -> Result<Uri, DownloadError> {
    let uri = url.parse::<Uri>().ok().filter(|uri| uri.scheme_str() == Some("https"));
    uri.ok_or_else(|| Refused("the server leads to an address that is not one of HTTPS".to_owned()))
}

fn redirected(from: &Uri, location: &str) -> Result<Uri, DownloadError> {
    let directory = from.path().rsplit_once('/').map_or("", |(directory, _)| directory);
    secure(&match location {
        _ if location.starts_with("//") => format!("https:{location}"),
        _ if location.starts_with('/') => format!("https://{}{location}", authority(from)),
        _ if location.contains("://") => location.to_owned(),
        _ => format!("https://{}{directory}/{location}", authority(from)),
    })
}

fn is_listed(host: &str, list: &str) -> bool {
    let mut entries = list.split(',').map(|entry| entry.trim().trim_start_matches('.'));
    entries.any(|entry| entry == "*" || entry == host || host.ends_with(&format!(".{entry}")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn redirects_never_leave_https() {
        let from = Uri::from_static("https://a.example:8443/b/c");
        let to = |location| redirected(&from, location).map(|uri| uri.to_string()).unwrap_or_default();
        assert_eq!([to("/d"), to("d")], ["https://a.example:8443/d", "https://a.example:8443/b/d"]);
        assert_eq!([to("//m.example/d"), to("https://m.example/d")], ["https://m.example/d"; 2]);
        assert_eq!([to("http://169.254.169.254/"), to("file:///etc/shadow")], [""; 2]);
    }

    #[test]
    fn hosts_and_whole_domains_go_past_the_proxy() {
        let listed = ["a.example", "x.b.example", "xb.example"].map(|host| is_listed(host, "a.example, .b.example"));
        assert_eq!(listed, [true, true, false]);
    }
}
