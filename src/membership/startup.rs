//! What a member does when its daemon starts.

use std::sync::Arc;

use crate::error::DaemonError;
use crate::form::join_journal::Prepared;
use crate::state::Membership;
use crate::state_dir::StateDir;
use crate::{certificate, form, initial_records};
use seedbed_host::task;
use seedbed_service::cluster::listen::listen_on;
use seedbed_service::{Credentials, configuration, listen_keys};

/// The certificates and keys in the state directory. A new server gets its own pair.
pub fn credentials(dir: &StateDir) -> Result<Credentials, DaemonError> {
    let server = match dir.pair("server")? {
        Some(pair) => pair,
        None if dir.database().exists() && dir.path("server.key").exists() => {
            return Err(DaemonError::Unreadable { path: dir.path("server.crt"), detail: "it is missing".to_owned() });
        }
        None => {
            let pair = certificate::of_machine(initial_records::hostname().as_str())?;
            dir.set_pair("server", Some(&pair))?;
            pair
        }
    };
    Ok(Credentials::new(server, dir.pair("cluster")?))
}

/// Opens the ports and starts the loops.
pub async fn take_part(membership: &Arc<Membership>) -> Result<(), DaemonError> {
    forget_left_cluster(membership)?;
    open_ports(membership).await?;
    membership.restart_loops().await;
    Ok(())
}

/// Removes the cluster's certificate of a member that was stopped while it left its cluster. Only the single member of
/// a Raft group knows that it is in no cluster: the state of any other may be behind.
fn forget_left_cluster(membership: &Arc<Membership>) -> Result<(), DaemonError> {
    let server = &membership.server;
    let is_alone = server.replica.store().is_alone() && !server.replica.is_clustered().map_err(DaemonError::Api)?;
    if is_alone {
        membership.dir.set_pair("cluster", None)?;
        server.credentials.set_cluster(None);
    }
    Ok(())
}

/// After an interrupted join, takes part in the cluster only as far as needed to learn the outcome.
pub async fn wait_for_the_cluster(membership: &Arc<Membership>, prepared: &Prepared) -> Result<(), DaemonError> {
    let server = &membership.server;
    server.undecided.send_replace(Some(form::waits_for(prepared)));
    form::stand_by(membership, prepared).await.map_err(DaemonError::Api)?;
    listen_on(server, &prepared.contacts.listen).await.map_err(DaemonError::Api)?;
    let membership = Arc::clone(membership);
    task::spawn(async move { form::resume(&membership).await });
    Ok(())
}

/// Opens the ports. A failure stops the start, because it would go unnoticed otherwise. A member whose configuration
/// has not arrived yet listens where it joined its cluster, so that the configuration can arrive.
async fn open_ports(membership: &Arc<Membership>) -> Result<(), DaemonError> {
    let server = &membership.server;
    let name = server.replica.node().name.clone();
    let config = listen_keys(&configuration(&server.replica, &name).map_err(DaemonError::Api)?);
    let owner = membership.dir.owner(&membership.dir.database())?;
    let first = owner.map(|owner| owner.listen).filter(|_| !server.replica.store().is_alone()).unwrap_or_default();
    listen_on(server, &first.overlaid(&config)).await.map_err(DaemonError::Api)
}
