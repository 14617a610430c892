//! Who looks at the page: the holder of a client certificate, or of a session's cookie.

use std::net::{IpAddr, SocketAddr};

use axum::http::header::COOKIE;
use axum::http::request::Parts;
use tokio::time::Instant;

use crate::server::frontend::Frontend;
use seedbed_api::ApiError;
use seedbed_service::access::caller::Caller;
use seedbed_service::access::scope::AccessScope;
use seedbed_service::peers::request_origin;
use seedbed_service::server::ServerCore;

const ATTRIBUTES: &str = "Path=/; Secure; HttpOnly; SameSite=Strict";

/// Somebody who is let in.
pub struct Visitor {
    /// In whose name the visitor acts.
    pub caller: Caller,
    session: Option<String>,
    address: Option<IpAddr>,
}

impl Visitor {
    /// The visitor of a request. A session counts before a certificate.
    ///
    /// # Errors
    /// 403 for all others.
    pub fn of(frontend: &Frontend, head: &Parts) -> Result<Self, ApiError> {
        let server = &frontend.server;
        let address = address();
        let by_session = cookie(server, head).and_then(|secret| {
            let caller = frontend.sessions.caller(&secret, address, Instant::now())?;
            Some(Self { caller, session: Some(secret), address })
        });
        let by_connection =
            head.extensions.get::<Caller>().cloned().map(|caller| Self { caller, session: None, address });
        let found = [by_session, by_connection].into_iter().flatten().find(|visitor| visitor.is_let_in(frontend));
        found.ok_or_else(|| ApiError::new(403, "This page needs a link or a certificate."))
    }

    /// Whether the visitor is let in now. A session ends with the trust in whoever made its link.
    pub fn is_let_in(&self, frontend: &Frontend) -> bool {
        let server = &frontend.server;
        let is_open = |secret: &String| frontend.sessions.caller(secret, self.address, Instant::now()).is_some();
        matches!(self.caller, Caller::Local { .. } | Caller::Client { .. })
            && matches!(self.caller.scope(), AccessScope::Everything | AccessScope::Projects(_))
            && self.session.as_ref().is_none_or(is_open)
            && server.trust.is_still_trusted(&self.caller, &server.replica)
    }

    /// Whether the visitor came by a link.
    pub fn has_session(&self) -> bool {
        self.session.is_some()
    }

    /// Ends the session, and returns the cookie that makes the browser forget it.
    pub fn sign_out(&self, frontend: &Frontend) -> String {
        let server = &frontend.server;
        if let Some(secret) = &self.session {
            frontend.sessions.end(secret);
        }
        format!("{}; {ATTRIBUTES}; Max-Age=0", cookie_prefix(server))
    }
}

/// Exchanges the secret of a link for the cookie of a session.
///
/// # Errors
/// 403 for a link that is not good, 429 after too many of those.
pub fn sign_in(frontend: &Frontend, link: &str) -> Result<String, ApiError> {
    let server = &frontend.server;
    server.strangers.count_attempt()?;
    let secret =
        frontend.sessions.redeem(link, address(), Instant::now()).inspect_err(|_| server.strangers.attempt_failed())?;
    server.strangers.attempt_succeeded();
    Ok(format!("{}{secret}; {ATTRIBUTES}", cookie_prefix(server)))
}

/// Cookies know no ports, and several members may be behind one host name, as with tunnels.
fn cookie_prefix(server: &ServerCore) -> String {
    format!("__Host-seedbed-{}=", server.replica.node().id)
}

fn cookie(server: &ServerCore, head: &Parts) -> Option<String> {
    let (prefix, cookies) = (cookie_prefix(server), String::from_utf8_lossy(head.headers.get(COOKIE)?.as_bytes()));
    cookies.split(';').find_map(|cookie| cookie.trim().strip_prefix(prefix.as_str()).map(str::to_owned))
}

fn address() -> Option<IpAddr> {
    Some(request_origin::now()?.address.parse::<SocketAddr>().ok()?.ip())
}
