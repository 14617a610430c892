//! The callers of the API.

use std::collections::BTreeSet;
use std::sync::Arc;

use data_encoding::HEXLOWER;

use super::scope::AccessScope;
use seedbed_api::ApiError;
use seedbed_model::{MemberName, Timestamp};

/// The sender of a request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Caller {
    /// A local process that may open the unix socket.
    Local {
        /// The id of the process's user.
        uid: u32,
    },
    /// Another member.
    Member(MemberName),
    /// A member whose join is not committed yet. It may only continue the join.
    Joining(MemberName),
    /// A client with a trusted certificate.
    Client {
        /// The SHA-256 of the certificate, in hex.
        fingerprint: String,
        /// What the certificate gives access to.
        scope: AccessScope,
    },
    /// A caller of another member, which has authenticated the caller and forwards the request.
    Forwarded {
        /// The original caller: one that this member trusts, too, or a local caller of the forwarding member.
        by: String,
        /// The forwarding member.
        via: MemberName,
        /// What the original caller has access to.
        scope: AccessScope,
    },
    /// A caller that the store does not trust.
    Stranger {
        /// The certificate that the connection uses, if any.
        certificate: Option<Arc<PeerCertificate>>,
    },
}

/// The certificate of the other end of a connection.
#[derive(Debug, PartialEq, Eq)]
pub struct PeerCertificate {
    /// The certificate as DER; empty when only a forwarding member has seen it.
    pub der: Vec<u8>,
    /// The SHA-256 of the certificate, in hex.
    pub fingerprint: String,
    /// Its validity period.
    pub validity: Validity,
    /// The member that has seen it and forwards the request; `None` for the other end of this connection.
    pub via: Option<MemberName>,
}

/// The validity period of a certificate.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Validity {
    from: Timestamp,
    /// When it ends.
    pub until: Timestamp,
}

impl Validity {
    /// The period that the certificate states. One that cannot be read is never valid.
    pub fn of(der: &[u8]) -> Self {
        let read = x509_parser::parse_x509_certificate(der).map(|(_, certificate)| {
            let moment = |time: x509_parser::time::ASN1Time| Timestamp(time.timestamp().saturating_mul(1000));
            let validity = certificate.validity();
            Self { from: moment(validity.not_before), until: moment(validity.not_after) }
        });
        read.unwrap_or(Self { from: Timestamp(i64::MAX), until: Timestamp(i64::MIN) })
    }

    /// Whether the certificate is valid at this time.
    pub fn holds(self, now: Timestamp) -> bool {
        self.from <= now && now <= self.until
    }
}

impl PeerCertificate {
    /// The certificate of the other end of a connection.
    pub fn of(der: &[u8]) -> Self {
        use sha2::Digest as _;
        let fingerprint = HEXLOWER.encode(&sha2::Sha256::digest(der));
        Self { der: der.to_vec(), fingerprint, validity: Validity::of(der), via: None }
    }
}

impl Caller {
    /// What the caller has access to.
    pub fn scope(&self) -> &AccessScope {
        static NOTHING: AccessScope = AccessScope::Projects(BTreeSet::new());
        match self {
            Self::Local { .. } | Self::Member(_) => &AccessScope::Everything,
            Self::Client { scope, .. } | Self::Forwarded { scope, .. } => scope,
            Self::Joining(_) | Self::Stranger { .. } => &NOTHING,
        }
    }

    /// Whether the caller is authenticated. Requests beyond its [scope](Self::scope) never reach a handler.
    pub fn is_trusted(&self) -> bool {
        match self {
            Self::Local { .. } | Self::Member(_) | Self::Client { .. } | Self::Forwarded { .. } => true,
            Self::Joining(_) | Self::Stranger { .. } => false,
        }
    }

    /// Refuses callers that are not trusted.
    pub fn trusted(&self) -> Result<(), ApiError> {
        if self.is_trusted() { Ok(()) } else { Err(ApiError::forbidden()) }
    }

    /// Refuses all callers except members.
    pub fn member(&self) -> Result<(), ApiError> {
        match self {
            Self::Member(_) => Ok(()),
            Self::Local { .. }
            | Self::Joining(_)
            | Self::Client { .. }
            | Self::Forwarded { .. }
            | Self::Stranger { .. } => Err(ApiError::forbidden()),
        }
    }

    /// The name of the caller in the audit log.
    pub fn audit(&self) -> String {
        match self {
            Self::Local { uid } => format!("unix:{uid}"),
            Self::Member(name) | Self::Joining(name) => format!("member:{name}"),
            Self::Client { fingerprint, .. } => fingerprint.clone(),
            Self::Forwarded { by, .. } => by.clone(),
            Self::Stranger { certificate } => {
                certificate.as_ref().map_or_else(|| "nobody".to_owned(), |it| it.fingerprint.clone())
            }
        }
    }
}
