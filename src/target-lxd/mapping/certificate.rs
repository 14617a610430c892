//! The trust store. The certificates of a cluster's members are in it too, and are never read or declared.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::Value;

use seedbed_model::Spec;

/// The type of a member's certificate.
pub const OF_MEMBER: &str = "server";

/// A server returns the projects in its own order.
pub fn respell(spec: &mut Spec) {
    if let Some(Value::Array(projects)) = spec.0.get_mut("projects") {
        projects.sort_by(|one, other| one.as_str().cmp(&other.as_str()));
        projects.dedup();
    }
}

/// A `POST` takes the base64 of the certificate alone, whereas `GET` and `PUT` have PEM.
pub fn for_create(body: &mut Spec) {
    let der = seedbed_client::der_of(body.text("certificate")).unwrap_or_default();
    body.0.insert("certificate".to_owned(), STANDARD.encode(der).into());
}
