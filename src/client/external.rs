//! The client for servers outside of the cluster, such as webhook receivers. Certificate authorities authenticate them,
//! as on the web.
//!
//! Each message has its own connection, because messages are rare and idle connections may be dead. Redirects are not
//! followed.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use http_body_util::{BodyExt as _, Limited};
use hyper::body::Incoming;
use hyper::header::{CONNECTION, CONTENT_LENGTH, HOST, HeaderValue, RETRY_AFTER};
use hyper::http::response::Parts;
use hyper::{Method, Request, Response, StatusCode, Uri};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, ServerName};
use rustls::{ClientConfig, RootCertStore};
use tokio::net::TcpStream;
use tokio::time::timeout;
use tokio_rustls::TlsConnector;

use super::connector::Duplex;
use super::proxy::{ForwardProxy, ProxyConnection, send};
use seedbed_model::Config;

/// The longest answer that is read.
const ANSWER_BYTES_MAX: usize = 8 << 20;

/// A server outside of the cluster.
pub struct ExternalServer {
    host: String,
    port: u16,
    /// The `Host` header.
    authority: HeaderValue,
    target: String,
    tls: Option<Arc<ClientConfig>>,
}

/// One request to such a server.
struct ExternalRequest<'a> {
    method: Method,
    /// The path and the query.
    target: String,
    headers: Vec<(&'static str, String)>,
    text: &'a str,
}

/// Why a message was not accepted. It has the host and the port but not the path, which may contain a token.
#[derive(Debug, thiserror::Error)]
pub enum ExternalServerError {
    /// The address or the authorities cannot be used.
    #[error("{0}")]
    Unusable(&'static str),
    /// The server is unreachable, or does not speak HTTP.
    #[error("{host} cannot be reached: {cause}")]
    Unreachable {
        /// `host:port`.
        host: String,
        /// The error of the system.
        cause: String,
    },
    /// The response did not arrive in time.
    #[error("{host} did not answer within {} s", .limit.as_secs())]
    Timeout {
        /// `host:port`.
        host: String,
        /// The time limit.
        limit: Duration,
    },
    /// The server has not accepted the message.
    #[error("{host} answered {status}{more}", more = if .status.is_redirection() { ", and redirects are not followed" } else { "" })]
    Refused {
        /// `host:port`.
        host: String,
        /// The status of the response.
        status: StatusCode,
    },
}

impl ExternalServer {
    /// The server at `url`. `authorities` (PEM) are trusted for its certificate; those of the system when it is empty.
    ///
    /// # Errors
    /// When the address or the authorities cannot be used.
    pub fn new(url: &str, authorities: &str) -> Result<Self, ExternalServerError> {
        let unusable = || ExternalServerError::Unusable("the address cannot be used");
        let uri: Uri = url.parse().map_err(|_| unusable())?;
        let host = uri.host().ok_or_else(unusable)?.trim_matches(['[', ']']).to_owned();
        let is_tls = uri.scheme_str() == Some("https");
        let authority = uri.authority().ok_or_else(unusable)?;
        Ok(Self {
            port: uri.port_u16().unwrap_or(if is_tls { 443 } else { 80 }),
            authority: HeaderValue::from_str(authority.as_str()).map_err(|_| unusable())?,
            target: uri.path_and_query().map_or_else(|| "/".to_owned(), ToString::to_string),
            tls: if is_tls { Some(trusting(authorities)?) } else { None },
            host,
        })
    }

    /// Posts a message. The server has accepted it when this returns.
    ///
    /// # Errors
    /// Why it was not accepted. After a timeout that is unknown.
    pub async fn post(
        &self,
        headers: &[(&'static str, String)],
        text: &str,
        limit: Duration,
    ) -> Result<(), ExternalServerError> {
        self.attempt(&Config::default(), headers, text, limit).await.map_err(|(error, _)| error)
    }

    /// The same, through the proxy of a server configuration. An error comes with the server's `Retry-After`.
    pub async fn attempt(
        &self,
        settings: &Config,
        headers: &[(&'static str, String)],
        text: &str,
        limit: Duration,
    ) -> Result<(), (ExternalServerError, Option<Duration>)> {
        let host = self.to_string();
        let proxy = ForwardProxy::of(settings, self.tls.is_some());
        let request =
            ExternalRequest { method: Method::POST, target: self.target.clone(), headers: headers.to_vec(), text };
        let Parts { status, headers, .. } = match timeout(limit, self.exchange(&proxy, request)).await {
            Ok(Ok(response)) => response.into_parts().0,
            Ok(Err(cause)) => return Err((ExternalServerError::Unreachable { host, cause }, None)),
            Err(_) => return Err((ExternalServerError::Timeout { host, limit }, None)),
        };
        let wait = headers.get(RETRY_AFTER).and_then(|value| retry_after(value.to_str().ok()?, jiff::Timestamp::now()));
        if status.is_success() { Ok(()) } else { Err((ExternalServerError::Refused { host, status }, wait)) }
    }

    /// Calls a path below the address of the server, and returns the answer. With a `text`, the call is a POST.
    pub async fn call(
        &self,
        settings: &Config,
        path: &str,
        headers: &[(&'static str, String)],
        text: Option<&str>,
        limit: Duration,
    ) -> Result<Bytes, ExternalServerError> {
        let request = ExternalRequest {
            method: if text.is_some() { Method::POST } else { Method::GET },
            target: format!("{}{path}", self.target.trim_end_matches('/')),
            headers: headers.to_vec(),
            text: text.unwrap_or_default(),
        };
        let unreachable = |cause: String| ExternalServerError::Unreachable { host: self.to_string(), cause };
        let answer = async {
            let proxy = ForwardProxy::of(settings, self.tls.is_some());
            let response = self.exchange(&proxy, request).await.map_err(unreachable)?;
            if !response.status().is_success() {
                return Err(ExternalServerError::Refused { host: self.to_string(), status: response.status() });
            }
            match Limited::new(response.into_body(), ANSWER_BYTES_MAX).collect().await {
                Ok(body) => Ok(body.to_bytes()),
                Err(_) => {
                    Err(unreachable(format!("its answer is incomplete, or larger than {} MiB", ANSWER_BYTES_MAX >> 20)))
                }
            }
        };
        let answer = timeout(limit, answer).await;
        answer.unwrap_or_else(|_| Err(ExternalServerError::Timeout { host: self.to_string(), limit }))
    }

    async fn exchange(
        &self,
        proxy: &ForwardProxy,
        mut request: ExternalRequest<'_>,
    ) -> Result<Response<Incoming>, String> {
        // Proxies rarely allow tunnels to other ports than those of TLS, so they get a plain request itself.
        if self.tls.is_none()
            && let Some(ProxyConnection { stream, authorization }) = proxy.open(&self.host).await?
        {
            request.target = format!("http://{}{}", self.authority.to_str().unwrap_or_default(), request.target);
            request.headers.extend(authorization.map(|it| ("proxy-authorization", it)));
            return self.send_on(stream, request).await;
        }
        let stream: Box<dyn Duplex> = match proxy.for_host(&self.host) {
            Some(_) => proxy.connect(&self.host, self.port).await?,
            None => {
                Box::new(TcpStream::connect((self.host.as_str(), self.port)).await.map_err(|cause| cause.to_string())?)
            }
        };
        let Some(config) = &self.tls else { return self.send_on(stream, request).await };
        let name = ServerName::try_from(self.host.clone()).map_err(|cause| cause.to_string())?;
        let stream = TlsConnector::from(Arc::clone(config)).connect(name, stream).await;
        self.send_on(stream.map_err(|cause| cause.to_string())?, request).await
    }

    async fn send_on(&self, stream: impl Duplex, request: ExternalRequest<'_>) -> Result<Response<Incoming>, String> {
        let ExternalRequest { method, target, headers, text } = request;
        let start = Request::builder()
            .method(method)
            .uri(target)
            .header(HOST, &self.authority)
            .header(CONNECTION, "close")
            .header(CONTENT_LENGTH, text.len());
        let request = headers.iter().fold(start, |request, (name, value)| request.header(*name, value));
        send(stream, request, Bytes::from(text.to_owned())).await
    }
}

impl fmt::Display for ExternalServer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.host, self.port)
    }
}

/// Reads `Retry-After`: seconds, or a date.
fn retry_after(text: &str, now: jiff::Timestamp) -> Option<Duration> {
    let until = || Duration::try_from(jiff::fmt::rfc2822::parse(text).ok()?.timestamp().duration_since(now)).ok();
    text.trim().parse().ok().map(Duration::from_secs).or_else(until)
}

/// The authorities in a PEM text, or those of the machine for an empty one, which `SSL_CERT_FILE` and `SSL_CERT_DIR` replace.
pub(super) fn roots(authorities: &str) -> Result<RootCertStore, ExternalServerError> {
    // Unreadable certificates are skipped.
    let (certificates, if_none) = match authorities {
        "" => (
            rustls_native_certs::load_native_certs().certs,
            "this machine has no certificate authorities (Debian package ca-certificates, or SSL_CERT_FILE): name those of the server",
        ),
        given => (
            CertificateDer::pem_slice_iter(given.as_bytes()).filter_map(Result::ok).collect(),
            "none of the certificate authorities can be read",
        ),
    };
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(certificates);
    if roots.is_empty() {
        return Err(ExternalServerError::Unusable(if_none));
    }
    Ok(roots)
}

pub(super) fn trusting(authorities: &str) -> Result<Arc<ClientConfig>, ExternalServerError> {
    let roots = roots(authorities)?;
    let config = ClientConfig::builder_with_provider(Arc::new(crate::tls::crypto_provider()))
        .with_safe_default_protocol_versions()
        .map_err(|_| ExternalServerError::Unusable("TLS cannot be set up"))?;
    Ok(Arc::new(config.with_root_certificates(roots).with_no_client_auth()))
}

#[cfg(test)]
mod tests {
    use rcgen::{CertifiedKey, KeyPair, generate_simple_self_signed};
    use rustls::ServerConfig;
    use rustls::pki_types::PrivateKeyDer;
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
    use tokio::net::TcpListener;
    use tokio::task::JoinHandle;
    use tokio_rustls::TlsAcceptor;

    use tokio::io::{AsyncRead, AsyncWrite};

    use super::*;

    const LIMIT: Duration = Duration::from_secs(60);
    const TAKEN: &str = "HTTP/1.1 204 No Content\r\n\r\n";

    /// Reads one request, and answers it with this.
    async fn serve(mut stream: impl AsyncRead + AsyncWrite + Unpin, answer: &str) -> String {
        let mut text = String::new();
        while !text.ends_with("hello") {
            let mut bytes = [0; 1024];
            let read = stream.read(&mut bytes).await.expect("a request");
            text.push_str(&String::from_utf8_lossy(&bytes[..read]));
        }
        stream.write_all(answer.as_bytes()).await.expect("an answer");
        stream.flush().await.expect("an answer");
        text
    }

    /// A server that answers one request with this, and gives what it was sent.
    async fn server(answer: &'static str) -> (String, JoinHandle<String>) {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let address = listener.local_addr().expect("an address");
        let served = tokio::spawn(async move {
            let (stream, _) = listener.accept().await.expect("a connection");
            serve(stream, answer).await
        });
        (format!("http://{address}/in/T0K3N?a=b"), served)
    }

    fn certified(name: &str) -> CertifiedKey<KeyPair> {
        generate_simple_self_signed([name.to_owned()]).expect("a certificate")
    }

    /// The same over https with this certificate; it gives nothing when the client goes away before it has sent any.
    async fn secure_server(own: &CertifiedKey<KeyPair>) -> (String, JoinHandle<Option<String>>) {
        let key = PrivateKeyDer::try_from(own.signing_key.serialize_der()).expect("a key");
        let config = ServerConfig::builder_with_provider(Arc::new(crate::tls::crypto_provider()))
            .with_safe_default_protocol_versions()
            .expect("TLS")
            .with_no_client_auth()
            .with_single_cert(vec![own.cert.der().clone()], key)
            .expect("a certificate with its key");
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let address = listener.local_addr().expect("an address");
        let served = tokio::spawn(async move {
            let (stream, _) = listener.accept().await.expect("a connection");
            let stream = TlsAcceptor::from(Arc::new(config)).accept(stream).await.ok()?;
            Some(serve(stream, TAKEN).await)
        });
        (format!("https://{address}/in/T0K3N?a=b"), served)
    }

    async fn posted(answer: &'static str) -> (Result<(), ExternalServerError>, String) {
        let (url, served) = server(answer).await;
        let outside = ExternalServer::new(&url, "").expect("an address");
        let sent = outside.post(&[("x-mark", "7".to_owned())], "hello", LIMIT).await;
        (sent, served.await.expect("served"))
    }

    #[tokio::test]
    async fn what_is_taken_was_posted_with_its_headers() {
        let (sent, text) = posted(TAKEN).await;
        assert!(sent.is_ok(), "{sent:?}");
        assert!(text.starts_with("POST /in/T0K3N?a=b HTTP/1.1\r\nhost: 127.0.0.1:"), "{text}");
        assert!(text.contains("x-mark: 7\r\n") && text.contains("content-length: 5\r\n"), "{text}");
    }

    #[tokio::test]
    async fn what_is_not_taken_says_why_and_never_the_path() {
        for (answer, why) in [
            ("HTTP/1.1 500 Oh\r\ncontent-length: 0\r\n\r\n", "answered 500 Internal Server Error"),
            (
                "HTTP/1.1 302 Found\r\nlocation: http://127.0.0.1:1/\r\ncontent-length: 0\r\n\r\n",
                "answered 302 Found, and redirects are not followed",
            ),
            ("what?", "cannot be reached: "),
        ] {
            let (sent, _) = posted(answer).await;
            let text = sent.expect_err("not taken").to_string();
            assert!(text.contains(why) && !text.contains("T0K3N"), "{text}");
        }
    }

    #[tokio::test]
    async fn over_https_the_message_reaches_whom_the_authorities_vouch_for() {
        let own = certified("127.0.0.1");
        let (url, served) = secure_server(&own).await;
        let both = certified("other.example").cert.pem() + &own.cert.pem();
        let outside = ExternalServer::new(&url, &both).expect("an address");
        outside.post(&[("x-mark", "7".to_owned())], "hello", LIMIT).await.expect("taken");
        let text = served.await.expect("served").expect("a request");
        assert!(text.starts_with("POST /in/T0K3N?a=b HTTP/1.1\r\n") && text.contains("x-mark: 7\r\n"), "{text}");
    }

    #[tokio::test]
    async fn over_https_nothing_is_said_to_somebody_else() {
        let (here, stranger, elsewhere) = (certified("127.0.0.1"), certified("127.0.0.1"), certified("ci.example"));
        for (own, trusted, why) in [
            (&stranger, &here, "invalid peer certificate: "),
            // Vouched for, as another server.
            (&elsewhere, &elsewhere, "certificate not valid for name"),
        ] {
            let (url, served) = secure_server(own).await;
            let outside = ExternalServer::new(&url, &trusted.cert.pem()).expect("an address");
            let refused = outside.post(&[], "hello", LIMIT).await.expect_err("somebody else").to_string();
            assert!(refused.contains("cannot be reached: ") && refused.contains(why), "{refused}");
            assert!(!refused.contains("T0K3N"), "{refused}");
            assert_eq!(served.await.expect("served"), None, "the message was sent");
        }
    }

    #[tokio::test]
    async fn a_proxy_gets_the_message_or_the_request_for_a_tunnel() {
        for (url, key, start) in [
            ("http://ci.invalid/in", "core.proxy_http", "POST http://ci.invalid/in HTTP/1.1\r\n"),
            ("https://ci.invalid/in", "core.proxy_https", "CONNECT ci.invalid:443 HTTP/1.1\r\n"),
        ] {
            let proxy = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a port");
            let address = format!("http://ann:p%40ss@{}", proxy.local_addr().expect("an address"));
            let settings = Config::from([(key, address.as_str())]);
            let outside = ExternalServer::new(url, &certified("ci.invalid").cert.pem()).expect("an address");
            let receive = async {
                let (mut stream, mut head) = (proxy.accept().await.expect("a connection").0, Vec::new());
                while !head.ends_with(b"\r\n\r\n") {
                    head.push(tokio::io::AsyncReadExt::read_u8(&mut stream).await.expect("a byte"));
                }
                String::from_utf8(head).expect("text")
            };
            let (sent, head) = tokio::join!(outside.attempt(&settings, &[], "", LIMIT), receive);
            assert!(head.starts_with(start) && head.contains("proxy-authorization: Basic YW5uOnBAc3M=\r\n"), "{head}");
            assert!(!sent.expect_err("no answer").0.to_string().contains("p%40ss"));
        }
    }

    #[tokio::test]
    async fn a_port_that_nobody_listens_on_refuses() {
        let sent = ExternalServer::new("http://127.0.0.1:1/", "").expect("an address").post(&[], "hello", LIMIT).await;
        assert!(matches!(sent, Err(ExternalServerError::Unreachable { .. })), "{sent:?}");
    }

    #[test]
    fn authorities_that_vouch_for_nobody_are_refused() {
        assert!(
            ExternalServer::new("https://ci.example/", "-----BEGIN CERTIFICATE-----\nAA==\n-----END CERTIFICATE-----")
                .is_err()
        );
        assert!(ExternalServer::new("https://ci.example/", "no certificate").is_err());
    }

    #[test]
    fn retry_after_is_seconds_or_a_date() {
        let now: jiff::Timestamp = "2026-10-21T07:27:00Z".parse().expect("a time");
        for (text, seconds) in
            [("120", Some(120)), ("Wed, 21 Oct 2026 07:28:00 GMT", Some(60)), ("soon", None), ("-1", None)]
        {
            assert_eq!(retry_after(text, now), seconds.map(Duration::from_secs), "{text}");
        }
    }
}
