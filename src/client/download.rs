//! Downloads from servers outside of the cluster: over HTTPS only, through a proxy if there is one, following redirects.

mod cache;
mod persistent;
mod retries;

use std::io;
use std::time::Duration;

use hyper::body::Incoming;
use hyper::header::{CONTENT_RANGE, HOST, HeaderName, LOCATION, RANGE, RETRY_AFTER, USER_AGENT};
use hyper::{HeaderMap, Request, Response, StatusCode, Uri};
use rustls::pki_types::ServerName;
use tokio::io::AsyncReadExt as _;
use tokio::time::timeout;
use tokio_rustls::TlsConnector;

use super::body_reader::BodyReader;
use super::external::trusting;
use super::proxy::{ForwardProxy, send};
use super::tls::client_config;
use retries::Retry;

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
    /// The hosts, domains and subnets that are reached without the proxy, separated by commas.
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

/// A request that has failed.
#[derive(Debug)]
struct Failure {
    error: DownloadError,
    retry: Retry,
    /// The status with which the server has answered.
    status: Option<StatusCode>,
}

impl Failure {
    /// A connection that has broken.
    fn broken(cause: String) -> Self {
        Self { error: Refused(cause), retry: Retry::After(Duration::ZERO), status: None }
    }

    fn of_status(uri: &Uri, response: &Response<Incoming>) -> Self {
        let status = response.status();
        let pause = header(response.headers(), RETRY_AFTER).and_then(|seconds| seconds.parse().ok());
        let retry = match status.as_u16() {
            408 | 429 | 500 | 502..=504 => Retry::After(Duration::from_secs(pause.unwrap_or(0))),
            _ => Retry::Never,
        };
        Self {
            error: Refused(format!("{} answered {status} for {}", host(uri), uri.path())),
            retry,
            status: Some(status),
        }
    }
}

impl From<DownloadError> for Failure {
    fn from(error: DownloadError) -> Self {
        let retry = if matches!(error, Unreachable(_)) { Retry::IfReachable } else { Retry::Never };
        Self { error, retry, status: None }
    }
}

impl Downloader {
    /// The bytes of a file, from this one on.
    ///
    /// # Errors
    /// See [`DownloadError`].
    pub async fn get(&self, url: &str, from: u64) -> Result<BodyReader<Incoming>, DownloadError> {
        let (start, mut body) = self.get_from(url, from).await.map_err(|failure| failure.error)?;
        match tokio::io::copy(&mut (&mut body).take(from - start), &mut tokio::io::sink()).await {
            Ok(skipped) if skipped == from - start => Ok(body),
            Ok(_) | Err(_) => Err(Refused(format!("the file ends before byte {from}"))),
        }
    }

    /// The bytes of a file; `None` when the server hides it or does not have it.
    pub async fn get_if_visible(&self, url: &str) -> Result<Option<BodyReader<Incoming>>, DownloadError> {
        match self.get_from(url, 0).await {
            Ok((_, body)) => Ok(Some(body)),
            Err(Failure { status: Some(StatusCode::FORBIDDEN | StatusCode::NOT_FOUND), .. }) => Ok(None),
            Err(failure) => Err(failure.error),
        }
    }

    /// The bytes of a file, and the offset of the first one. That is `from`, or less where the server ignores ranges.
    async fn get_from(&self, url: &str, from: u64) -> Result<(u64, BodyReader<Incoming>), Failure> {
        let range = format!("bytes={from}-").parse().ok().filter(|_| from > 0);
        let response = self.request(url, &range.map(|range| (RANGE, range)).into_iter().collect()).await?;
        let named = header(response.headers(), CONTENT_RANGE).and_then(|range| range.strip_prefix("bytes "));
        let start = match response.status() {
            StatusCode::OK => 0,
            _ => named.and_then(|range| range.split('-').next()?.parse().ok()).unwrap_or(from),
        };
        if start > from || response.status() == StatusCode::NOT_MODIFIED {
            return Err(Refused(format!("the server does not send the file from byte {from} on")).into());
        }
        Ok((start, BodyReader::new(response.into_body())))
    }

    /// The response to a GET with these headers, after all redirects. Its status is 200, 206 or 304.
    async fn request(&self, url: &str, headers: &HeaderMap) -> Result<Response<Incoming>, Failure> {
        let first = secure(url)?;
        let mut uri = first.clone();
        for _ in 0..=REDIRECTS_MAX {
            let pinned = if uri.authority() == first.authority() { self.certificate.as_str() } else { "" };
            let late = |_| Unreachable(format!("{} did not answer within {} s", host(&uri), ANSWER_MAX.as_secs()));
            let response = timeout(ANSWER_MAX, self.send(&uri, pinned, headers)).await.map_err(late)??;
            let status = response.status();
            if matches!(status, StatusCode::OK | StatusCode::PARTIAL_CONTENT | StatusCode::NOT_MODIFIED) {
                return Ok(response);
            }
            match header(response.headers(), LOCATION) {
                Some(location) if status.is_redirection() => uri = redirected(&uri, location)?,
                Some(_) | None => return Err(Failure::of_status(&uri, &response)),
            }
        }
        Err(Refused(format!("{} redirects more than {REDIRECTS_MAX} times", host(&first))).into())
    }

    async fn send(&self, uri: &Uri, pinned: &str, headers: &HeaderMap) -> Result<Response<Incoming>, Failure> {
        let config = match pinned {
            "" => trusting("").map_err(|_| {
                "this machine has no certificate authorities (Debian package ca-certificates, or SSL_CERT_FILE)"
                    .to_owned()
            }),
            pinned => client_config(pinned, None).map_err(|cause| cause.to_string()),
        };
        let connector = TlsConnector::from(config.map_err(Refused)?);
        let name = ServerName::try_from(host(uri).to_owned()).map_err(|cause| Refused(cause.to_string()))?;
        let proxy = ForwardProxy { address: self.proxy.clone(), ignored: self.proxy_ignored.clone() };
        let stream = proxy.connect(host(uri), uri.port_u16().unwrap_or(443)).await.map_err(Unreachable)?;
        let stream = connector.connect(name, stream).await;
        let stream = stream.map_err(|cause| {
            let text = format!("no secure connection to {}: {cause}", host(uri));
            // This kind is a refusal of TLS itself, such as that of a certificate.
            if cause.kind() == io::ErrorKind::InvalidData { Refused(text).into() } else { Failure::broken(text) }
        })?;
        let target = uri.path_and_query().map_or("/", |target| target.as_str());
        let request = Request::get(target).header(HOST, authority(uri)).header(USER_AGENT, AGENT);
        let request = headers.iter().fold(request, |request, (name, value)| request.header(name, value));
        send(stream, request, bytes::Bytes::new())
            .await
            .map_err(|cause| Failure::broken(format!("{} does not answer: {cause}", host(uri))))
    }
}

fn header(headers: &HeaderMap, name: HeaderName) -> Option<&str> {
    headers.get(name)?.to_str().ok()
}

fn host(uri: &Uri) -> &str {
    uri.host().unwrap_or_default().trim_matches(['[', ']'])
}

fn authority(uri: &Uri) -> &str {
    uri.authority().map_or("", |authority| authority.as_str())
}

fn secure(url: &str) -> Result<Uri, DownloadError> {
    let uri = url.parse::<Uri>().ok().filter(|uri| uri.scheme_str() == Some("https"));
    uri.ok_or_else(|| Refused("the server redirects to an address without HTTPS".to_owned()))
}

/// Where a `Location` leads, by RFC 3986, section 5.2.
fn redirected(from: &Uri, location: &str) -> Result<Uri, DownloadError> {
    let location = location.split('#').next().unwrap_or_default();
    let (target, query) = location.split_at(location.find('?').unwrap_or(location.len()));
    let directory = from.path().rsplit_once('/').map_or("", |(directory, _)| directory);
    let uri = secure(&match target {
        "" => format!("https://{}{}", authority(from), from.path()),
        _ if target.starts_with("//") => format!("https:{target}"),
        _ if target.starts_with('/') => format!("https://{}{target}", authority(from)),
        _ if target.contains("://") => target.to_owned(),
        _ => format!("https://{}{directory}/{target}", authority(from)),
    })?;
    secure(&format!("https://{}{}{query}", authority(&uri), without_dot_segments(uri.path())))
}

fn without_dot_segments(path: &str) -> String {
    let mut kept = Vec::new();
    for segment in path.split('/').skip(1) {
        match segment {
            "." => {}
            ".." => drop(kept.pop()),
            name => kept.push(name),
        }
    }
    if path.ends_with("/.") || path.ends_with("/..") {
        kept.push("");
    }
    format!("/{}", kept.join("/"))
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

    /// Most are examples of RFC 3986, section 5.4.
    #[test]
    fn a_relative_location_is_resolved() {
        let from = Uri::from_static("https://a/b/c/d;p?q");
        for (location, path) in [
            ("./g", "/b/c/g"),
            ("g/", "/b/c/g/"),
            ("?y", "/b/c/d;p?y"),
            ("g?y#s", "/b/c/g?y"),
            (".", "/b/c/"),
            ("..", "/b/"),
            ("../g", "/b/g"),
            ("../..", "/"),
            ("../../../g", "/g"),
            ("/./g", "/g"),
            ("..g", "/b/c/..g"),
            ("g/../h", "/b/c/h"),
            ("g?y/../x", "/b/c/g?y/../x"),
            ("g?from=https://m/", "/b/c/g?from=https://m/"),
            ("https://a/b/../g", "/g"),
        ] {
            assert_eq!(redirected(&from, location).expect(location).to_string(), format!("https://a{path}"));
        }
    }
}
