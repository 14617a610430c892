//! Collects what git needs to reach the repository of a source.

use hyper::Uri;

use seedbed_client::ForwardProxy;
use seedbed_kinds::source::{SourceSpec, access};
use seedbed_model::SecretReference;
use seedbed_service::ServerCore;
use seedbed_service::cluster::configuration::configuration;
use seedbed_sync::git::GitAccess;
use seedbed_sync::{Exec, Resolver, SecretFiles, SecretNames, fetch_secret, has_trailing_space};

/// The credentials and the proxy. The token is read anew each time, so that it can be replaced.
pub async fn of(server: &ServerCore, spec: &SourceSpec) -> Result<GitAccess, String> {
    let text = |key: &str| spec.config.value(key).unwrap_or_default().to_owned();
    let token = match SecretReference::parse(&text(access::TOKEN)) {
        Some(reference) => token(reference)
            .await
            .map_err(|why| format!("cannot read `{}` on {}: {why}", access::TOKEN, server.replica.node().name))?,
        None => String::new(),
    };
    let settings = configuration(&server.replica, &server.replica.node().name).map_err(|error| error.message)?;
    let uri = spec.git.parse::<Uri>().ok();
    let host = uri.as_ref().and_then(Uri::host).unwrap_or_default().trim_matches(['[', ']']);
    Ok(GitAccess {
        user: text(access::USER),
        token,
        authorities: text(access::AUTHORITIES),
        ssh_key: text(access::SSH_KEY),
        known_hosts: text(access::KNOWN_HOSTS),
        proxy: ForwardProxy::of(&settings, true).for_host(host).unwrap_or_default().to_owned(),
    })
}

// Only users set this reference, so it needs no grant, and it gives none to the manifests.
async fn token(reference: SecretReference) -> Result<String, String> {
    let resolver =
        Resolver { env: &environment, names: SecretNames::All, files: SecretFiles::All, exec: Exec::Allowed };
    let origin = reference.origin();
    let token = fetch_secret(reference, &resolver).await?;
    if has_trailing_space(&token) {
        tracing::warn!("the token from {origin} ends in white space, which is sent as part of it");
    }
    Ok(token)
}

#[expect(
    clippy::disallowed_methods,
    reason = "a reference names a variable of the environment that the daemon was started with"
)]
pub fn environment(name: &str) -> Option<String> {
    std::env::var(name).ok()
}
