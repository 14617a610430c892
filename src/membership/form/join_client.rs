//! Join client: tries each address, verifies the certificate of the cluster, and proves what it was given.

use seedbed_api::{ApiError, JoinChallenge, JoinHello, JoinOffer, JoinProof, JoinRequest, JoinWelcome, internal};
use seedbed_client::{Client, ClientError, Identity, der_of, fetch_certificate, fetch_member_certificate, fingerprint};
use seedbed_model::MemberName;
use seedbed_service::access::password::Passwords;

use super::part::{ClusterIdentity, Credential, Endpoints};

/// A cluster that has been reached.
pub struct JoinClient {
    /// Requests go here; the certificate is pinned.
    pub client: Client,
    /// The proof of the right to join.
    pub proof: JoinProof,
}

/// Tries the addresses until a member accepts this one.
///
/// # Errors
/// The reasons of all members that did not.
pub async fn reach(
    endpoints: &Endpoints,
    (name, passwords): (&MemberName, &Passwords),
    identity: &Identity,
    certificate: &str,
) -> Result<JoinClient, ApiError> {
    let mut errors: Vec<ApiError> = Vec::new();
    for address in &endpoints.addresses {
        match connect(endpoints, address, (name, passwords), (identity, certificate)).await {
            Ok(contact) => return Ok(contact),
            // With one address there is only one reason, which is returned as it is.
            Err(error) if endpoints.addresses.len() == 1 => {
                let ApiError { message, .. } = &error;
                return Err(ApiError { message: format!("{message}{}", founder(endpoints)), ..error });
            }
            Err(error) => errors.push(error),
        }
    }
    // A member that refuses the password or the token speaks for the cluster: to wait for the others would not help.
    if let Some(refusal) = errors.iter().find(|error| error.status == 403) {
        return Err(refusal.clone());
    }
    let reasons = errors.into_iter().map(|error| error.message).collect::<Vec<_>>().join("; ");
    let text =
        format!("no member of the cluster accepts this one: {reasons}; nothing was changed{}", founder(endpoints));
    Err(ApiError::unavailable(text))
}

fn founder(endpoints: &Endpoints) -> String {
    let founder = endpoints.founder.as_ref();
    founder.map_or_else(String::new, |name| format!(". {name} is the first of the list and forms the cluster"))
}

/// Both sides authenticate each other, before anything else about the joining member is sent.
async fn connect(
    endpoints: &Endpoints,
    address: &str,
    (name, passwords): (&MemberName, &Passwords),
    (identity, certificate): (&Identity, &str),
) -> Result<JoinClient, ApiError> {
    let (client, cluster) = pin(&endpoints.known, address, identity).await?;
    let joiner = fingerprint(certificate).map_err(not_reached)?;
    let challenge: JoinChallenge = client.get(internal::JOIN_CHALLENGE).await.map_err(not_reached)?;
    if !challenge.enabled {
        return Err(ApiError::unavailable(format!(
            "the member at {address} is not in a cluster yet: bootstrap it first"
        )));
    }
    let (keys, proof) = match &endpoints.credential {
        Credential::Token(secret) => (None, JoinProof::Token(secret.clone())),
        Credential::Password(password) => {
            if challenge.parameters.is_empty() {
                return Err(ApiError::bad_request(crate::cluster::join::NO_PASSWORD));
            }
            let keys = passwords.keys(password, &challenge.parameters).await?;
            let proof = JoinProof::Password(keys.proof(&cluster, &joiner));
            (Some(keys), proof)
        }
    };
    let hello = JoinHello { server_name: name.clone(), proof: proof.clone() };
    let welcome: JoinWelcome = client.post(internal::JOIN_HELLO, &hello).await.map_err(refused)?;
    if keys.is_some_and(|keys| !keys.is_server_proof(&cluster, &joiner, &welcome.proof)) {
        return Err(ApiError::forbidden_because(
            "the server at that address does not know the trust password, so it is not the cluster; nothing was changed",
        ));
    }
    Ok(JoinClient { client, proof })
}

/// A client that accepts only the server that is meant, and the fingerprint of its cluster's certificate.
async fn pin(known: &ClusterIdentity, address: &str, identity: &Identity) -> Result<(Client, String), ApiError> {
    let shown = fetch_certificate(address).await.map_err(not_reached)?;
    let cluster = fingerprint(&shown).map_err(not_reached)?;
    let client = match known {
        // All requests then go to the owner of that `server.crt`. A wrong `cluster` could only make the proof fail.
        ClusterIdentity::Certificate(given)
            if der_of(given) != der_of(&shown) && is_of_member(given, address).await =>
        {
            Client::to_member(address, given, identity)
        }
        ClusterIdentity::Certificate(given) => Client::https(address, given, Some(identity)),
        ClusterIdentity::Fingerprint(wanted) if *wanted != cluster => {
            let text = format!("Certificate fingerprint mismatch between join token and cluster member {address:?}");
            return Err(ApiError::bad_request(text));
        }
        ClusterIdentity::Fingerprint(_) | ClusterIdentity::ByPassword => Client::https(address, &shown, Some(identity)),
    };
    Ok((client.map_err(not_reached)?, cluster))
}

async fn is_of_member(certificate: &str, address: &str) -> bool {
    fetch_member_certificate(address).await.is_ok_and(|own| der_of(&own) == der_of(certificate))
}

impl JoinClient {
    /// Requests to join.
    pub async fn request_offer(&self, request: &JoinRequest) -> Result<JoinOffer, ApiError> {
        self.client.post(internal::JOIN_OFFER, request).await.map_err(refused)
    }
}

fn not_reached(error: ClientError) -> ApiError {
    match error {
        ClientError::Api { status, message, findings } => ApiError::new(status, message).with_findings(findings),
        other => ApiError::bad_request(format!("cannot join: {other}; nothing was changed")),
    }
}

/// Passes an error of the cluster on to the client, with all its findings.
pub fn refused(error: ClientError) -> ApiError {
    match error {
        ClientError::Api { status: 403, message, .. } => ApiError::new(
            403,
            format!("the cluster refuses this member: {message}; nothing was changed, here or there"),
        ),
        ClientError::Api { status, message, findings } => {
            ApiError::new(status, format!("{message}; nothing was changed, here or there")).with_findings(findings)
        }
        other => ApiError::unavailable(format!("cannot join: {other}; nothing was changed here")),
    }
}
