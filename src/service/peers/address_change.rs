//! A new address of a member that the database does not have yet: to store it, the members must first reach each other.

use serde::{Deserialize, Serialize};

/// It holds as long as the member's record has the old address.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AddressChange {
    /// The member's own certificate, as PEM.
    pub certificate: String,
    /// The address in its record.
    pub from: String,
    /// The address that it has.
    pub to: String,
}

impl AddressChange {
    /// Whether it concerns the member with this certificate and this address in its record.
    pub fn is_of(&self, certificate: &str, address: &str) -> bool {
        self.from == address && self.certificate == certificate
    }
}
