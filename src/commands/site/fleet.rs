//! A command without arguments in a repository of sites is about all of them, and asks their servers side by side.

use futures_util::future::join_all;

use super::{LocalSites, find_dir, server};
use crate::session::{Session, usual_state_dir};
use seedbed_manifest::sites::Site;
use seedbed_model::{HintReader, ServerOptions};
use seedbed_terminal::failure::Failure;

/// Whether the working directory has sites, and the command line names no server.
pub fn is_meant(session: &Session) -> bool {
    let names_server =
        session.remote.remote_url.is_some() || session.site.is_some() || session.state_dir != usual_state_dir();
    !names_server && find_dir().is_some()
}

/// Does some work for each site with its server. A site that fails hides no other.
pub async fn each<T>(
    sites: &LocalSites,
    session: &Session,
    work: impl AsyncFn(&Site, &Session) -> Result<T, Failure>,
) -> Vec<Result<T, Failure>> {
    let of_site = async |site: &Site| {
        let session = server::session_for(site, session)?.detected().await?;
        server::check_product(site, &session)?;
        work(site, &session).await
    };
    join_all(sites.file.sites.iter().map(|site| reader_of(site).within(Box::pin(of_site(site))))).await
}

/// Who reads the hints about a site.
pub fn reader_of(site: &Site) -> HintReader {
    HintReader { server: site.remote.as_deref().map(ServerOptions::named), ..HintReader::current() }
}

/// The failure with the name of its site.
pub fn named(site: &Site, failure: Failure) -> Failure {
    Failure { message: format!("{}: {}", super::title(site), failure.message), ..failure }
}
