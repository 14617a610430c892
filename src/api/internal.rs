//! The paths of requests between members. Other callers may only use those of a join.

/// The common prefix.
pub const PREFIX: &str = "/internal/";

/// Calls between stores. The name of the call follows.
pub const RAFT: &str = "/internal/raft";
/// A snapshot.
pub const RAFT_SNAPSHOT: &str = "/internal/raft-snapshot";

/// The liveness report of the leader.
pub const LIVENESS: &str = "/internal/liveness";
/// The measurements from which the leader derives the conditions of a member.
pub const HEALTH: &str = "/internal/health";

/// The increments of volumes, for a standby or a move.
pub const INCREMENTS: &str = "/internal/increments";

/// Asks a standby to promise that it does not take over.
pub const PROMISES: &str = "/internal/promises";
/// Asks a standby for the switchover of an instance, and waits for it.
pub const SWITCHOVER: &str = "/internal/switchover";
/// Asks a standby for a round of replication, and waits for it.
pub const ROUND: &str = "/internal/round";

/// The ages of a standby's replicas.
pub const REPLICAS: &str = "/internal/replicas";

/// Has the leader create the repository of a backup target, unless it exists.
pub const BACKUP_REPOSITORY: &str = "/internal/backup-repository";
/// `POST`: which of some objects a source with a directory on this member declares.
pub const SOURCE_CLAIMS: &str = "/internal/source-claims";

/// The challenge for a joiner: whether there is a cluster, and the parameters of its trust password.
pub const JOIN_CHALLENGE: &str = "/internal/cluster/challenge";
/// The mutual authentication of a joiner and the cluster.
pub const JOIN_HELLO: &str = "/internal/cluster/join/hello";
/// What a join request would lead to. It changes nothing.
pub const JOIN_PREVIEW: &str = "/internal/cluster/join/preview";
/// The join request, which returns an offer.
pub const JOIN_OFFER: &str = "/internal/cluster/join";
/// The commit of a join.
pub const JOIN_COMMIT: &str = "/internal/cluster/join/commit";
/// Undoes a join unless it was committed.
pub const JOIN_UNDO: &str = "/internal/cluster/join/undo";

/// Whether the caller is a member of the cluster. Its Raft id follows.
pub const MEMBERSHIP: &str = "/internal/cluster/membership/";
/// Makes a removed member take its objects down and leave the cluster.
pub const RESET: &str = "/internal/cluster/reset";
/// Makes the leader replace a voter that is about to stop.
pub const RESIGN: &str = "/internal/cluster/resign";
/// Tells a member whether the caller stops. The response says the same of that member.
pub const STOPPING: &str = "/internal/cluster/stopping";
/// Stops the daemon. It is for local callers, as in LXD.
pub const SHUTDOWN: &str = "/internal/shutdown";
/// The certificate that all members share, with its key.
pub const SHARED_CERTIFICATE: &str = "/internal/cluster/certificate";

/// The epoch of a member. The id of the cluster follows.
pub const EPOCH: &str = "/internal/cluster/epoch/";
/// The new address of the calling member.
pub const ADDRESS: &str = "/internal/cluster/address";
/// The events of a member.
pub const EVENTS: &str = "/internal/events";
/// Checks a removal on a member's host.
pub const REMOVAL_CHECK: &str = "/internal/removal";
/// Tries changes out on a member's host, without changing anything.
pub const HOST_CHECK: &str = "/internal/judge";
/// Drift on a member's host.
pub const DRIFT: &str = "/internal/drift";
/// Checks a member's audit log.
pub const AUDIT: &str = "/internal/audit";
/// The containers that exist on a member.
pub const INSTANCES: &str = "/internal/instances";
/// Which instances of a member others may not start after yet.
pub const UNREADY: &str = "/internal/unready";
/// The instances of a member that the names of their counts announce.
pub const ANNOUNCED: &str = "/internal/announced";
/// How much the instances and volumes of a member hold.
pub const SIZES: &str = "/internal/sizes";
/// The files of images on a member. A fingerprint follows, and one of its files.
pub const IMAGES: &str = "/internal/images";
/// A volume of a member, as a stream for another one.
pub const VOLUMES: &str = "/internal/volumes";
