//! Connects a host with the other members of its cluster.

use std::sync::Arc;

use crate::images::other_members::OtherMembers;
use crate::images::queue::ImageQueue;
use crate::snapshots::kept::KeptSnapshots;
use crate::transfer::peers::MemberVolumes;
use seedbed_host::Host;
use seedbed_service::{Peers, Replica};

/// The same host, which gets images and volumes that it lacks from its cluster.
pub fn in_cluster(host: Host, replica: &Arc<Replica>, peers: &Arc<Peers>, image_queue: Arc<ImageQueue>) -> Host {
    Host {
        image_source: Arc::new(OtherMembers { replica: Arc::clone(replica), peers: Arc::clone(peers) }),
        image_catalog: image_queue,
        volume_peers: Arc::new(MemberVolumes { replica: Arc::clone(replica), peers: Arc::clone(peers) }),
        volumes: Arc::new(KeptSnapshots { volumes: host.volumes, replica: Arc::clone(replica) }),
        ..host
    }
}
