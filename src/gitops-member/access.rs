//! Collects what git needs to reach the repository of a source.

use std::sync::Arc;

use hyper::Uri;

use seedbed_client::ForwardProxy;
use seedbed_gitops::forge::ForgeRoute;
use seedbed_gitops::git::GitAccess;
use seedbed_kinds::source::{SourceSpec, access};
use seedbed_service::ServerCore;
use seedbed_service::cluster::configuration::configuration;

/// The credentials and the proxy.
pub async fn of(server: &ServerCore, spec: &SourceSpec) -> Result<GitAccess, String> {
    let member = &server.replica.node().name;
    let credentials = GitAccess::of_source(spec, &environment).await;
    let credentials = credentials.map_err(|why| format!("cannot read `{}` on {member}: {why}", access::TOKEN))?;
    let settings = configuration(&server.replica, member).map_err(|error| error.message)?;
    let uri = spec.git.parse::<Uri>().ok();
    let host = uri.as_ref().and_then(Uri::host).unwrap_or_default().trim_matches(['[', ']']);
    Ok(GitAccess {
        proxy: ForwardProxy::of(&settings, true).for_host(host).unwrap_or_default().to_owned(),
        ..credentials
    })
}

/// The way from this member to the forge of a source.
pub fn forge_route(server: &Arc<ServerCore>) -> ForgeRoute {
    let server = Arc::clone(server);
    let settings = move || configuration(&server.replica, &server.replica.node().name).unwrap_or_default();
    ForgeRoute { env: &environment, settings: Box::new(settings) }
}

#[expect(
    clippy::disallowed_methods,
    reason = "a reference names a variable of the environment that the daemon was started with"
)]
pub fn environment(name: &str) -> Option<String> {
    std::env::var(name).ok()
}
