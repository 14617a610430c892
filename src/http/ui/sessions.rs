//! Links to the web page, and the sessions that they begin.
//!
//! They are only in this member's memory, so the page can be opened while the cluster has no leader, and no backup has them.

use std::net::IpAddr;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

use seedbed_api::ApiError;
use seedbed_service::access::caller::Caller;
use seedbed_service::access::secrets::{is_same, random};

/// How long a link is good.
pub const LINK_TIME: Duration = Duration::from_secs(5 * 60);
const SESSION_TIME: Duration = Duration::from_secs(8 * 3600);
/// Beyond this many links, or sessions, the oldest one ends.
const GRANTS_MAX: usize = 256;

/// The links and sessions of this member.
#[derive(Default)]
pub struct Sessions {
    links: Mutex<Vec<Grant>>,
    open: Mutex<Vec<Grant>>,
}

struct Grant {
    secret: String,
    caller: Caller,
    /// Browsers send a cookie to every port of a host. Whoever listens on another one must not be able to use it.
    address: Option<IpAddr>,
    until: Instant,
}

impl Grant {
    fn has(&self, secret: &str) -> bool {
        is_same(self.secret.as_bytes(), secret.as_bytes())
    }
}

impl Sessions {
    /// The secret of a new link, whose session acts as this caller.
    ///
    /// # Errors
    /// When the system gives no random numbers.
    pub fn link(&self, caller: Caller, now: Instant) -> Result<String, ApiError> {
        Ok(add(&self.links, Grant { secret: random()?, caller, address: None, until: now + LINK_TIME }))
    }

    /// Uses a link up, and returns the secret of a session for this address.
    ///
    /// # Errors
    /// 403 when the link is not good.
    pub fn redeem(&self, link: &str, address: Option<IpAddr>, now: Instant) -> Result<String, ApiError> {
        let mut links = self.links.lock();
        let found = links.iter().position(|grant| grant.has(link) && now < grant.until);
        let at = found
            .ok_or_else(|| ApiError::new(403, "This link was used, has expired, or belongs to another member."))?;
        let caller = links.remove(at).caller;
        tracing::info!(by = %caller.audit(), ?address, "a session of the web page begins");
        Ok(add(&self.open, Grant { secret: random()?, caller, address, until: now + SESSION_TIME }))
    }

    /// The caller of an open session.
    pub fn caller(&self, secret: &str, address: Option<IpAddr>, now: Instant) -> Option<Caller> {
        let open = self.open.lock();
        let found = open.iter().find(|grant| grant.has(secret) && grant.address == address && now < grant.until);
        found.map(|grant| grant.caller.clone())
    }

    /// Ends a session.
    pub fn end(&self, secret: &str) {
        self.open.lock().retain(|grant| !grant.has(secret));
    }

    /// Ends all links and sessions.
    pub fn end_all(&self) {
        self.links.lock().clear();
        self.open.lock().clear();
    }
}

fn add(grants: &Mutex<Vec<Grant>>, grant: Grant) -> String {
    let (mut grants, secret) = (grants.lock(), grant.secret.clone());
    if grants.len() == GRANTS_MAX {
        grants.remove(0);
    }
    grants.push(grant);
    secret
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn links_and_sessions_expire_and_cannot_stand_for_each_other() {
        let (sessions, now, root) = (Sessions::default(), Instant::now(), Caller::Local { uid: 0 });
        let link = sessions.link(root.clone(), now).unwrap();
        assert_eq!(sessions.caller(&link, None, now), None);
        assert!(sessions.redeem(&link, None, now + LINK_TIME).is_err());
        let session = sessions.redeem(&link, None, now).unwrap();
        assert!(sessions.redeem(&session, None, now).is_err());
        assert_eq!(sessions.caller(&session, None, now + LINK_TIME), Some(root));
        assert_eq!(sessions.caller(&session, None, now + SESSION_TIME), None);
    }
}
