//! The errors of calls, with hints for the user.

use std::path::PathBuf;
use std::time::Duration;

use seedbed_model::Finding;

/// A failed call.
#[derive(Debug, thiserror::Error)]
pub enum ClientError {
    /// No daemon listens on the socket.
    #[error("cannot reach the daemon at `{}`: {cause}; {hint}", .socket.display())]
    NoDaemon {
        /// The socket.
        socket: PathBuf,
        /// The error of the system.
        cause: std::io::Error,
        /// A hint for the user.
        hint: &'static str,
    },
    /// The address is unreachable.
    #[error(
        "cannot reach `{address}`: {cause}; check the address, and that the daemon there listens (core.https_address)"
    )]
    Unreachable {
        /// `host:port`.
        address: String,
        /// The error of the system.
        cause: String,
    },
    /// The server presents another certificate.
    #[error("`{address}` answers with another certificate than the expected one: {cause}")]
    WrongCertificate {
        /// `host:port`.
        address: String,
        /// Details, and a hint for the user.
        cause: String,
    },
    /// A certificate or a key that cannot be used.
    #[error("cannot use {what}: {cause}")]
    Certificate {
        /// Which one.
        what: &'static str,
        /// Why.
        cause: String,
    },
    /// The response did not arrive in time. Whether the request was carried out is unknown.
    #[error("{target} did not answer within {} s", .limit.as_secs_f32())]
    Timeout {
        /// The server.
        target: String,
        /// The time limit.
        limit: Duration,
    },
    /// The daemon responded with an error.
    #[error("{message}")]
    Api {
        /// The HTTP status.
        status: u16,
        /// The message of the daemon.
        message: String,
        /// Everything that is wrong with a manifest.
        findings: Vec<Finding>,
    },
    /// The response is not one of the API.
    #[error("{target} gave no usable answer: {cause}")]
    Protocol {
        /// The server.
        target: String,
        /// What is wrong with the response.
        cause: String,
    },
}

impl ClientError {
    /// Whether the request certainly did not reach the daemon.
    pub fn is_unreachable(&self) -> bool {
        matches!(self, Self::NoDaemon { .. } | Self::Unreachable { .. })
    }

    /// The HTTP status, if the daemon has responded.
    pub fn status(&self) -> Option<u16> {
        match self {
            Self::Api { status, .. } => Some(*status),
            Self::NoDaemon { .. }
            | Self::Unreachable { .. }
            | Self::WrongCertificate { .. }
            | Self::Certificate { .. }
            | Self::Timeout { .. }
            | Self::Protocol { .. } => None,
        }
    }
}
