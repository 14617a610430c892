//! The endpoints that LXD does not have.

use super::endpoint::{Endpoint, InlineObject, at};
use seedbed_api as api;
use seedbed_api::maintenance::{UpgradePost, UpgradeStatus};
use seedbed_api::{backup_targets as targets, replication};
use seedbed_model::Key;

/// All of them.
pub fn endpoints() -> Vec<Endpoint> {
    [changes(), upgrades(), backups(), failover(), observations()].concat()
}

fn failover() -> Vec<Endpoint> {
    let all = at("/seedbed/failover");
    let id = ("id", "string", "The id of the kept data.");
    vec![
        all.get("List the replicas and the kept data").returns::<replication::ReplicationOverview>(),
        all.post("Run an instance on its standby").takes::<replication::FailoverPost>().operation(),
        all.join("test").post("Boot a clone of a replica").takes::<replication::FailoverTestPost>().operation(),
        all.join("pause").post("Pause or resume automatic failover").takes::<replication::FailoverPausePost>().done(),
        all.join("kept")
            .get("Read kept data as a tar archive")
            .query(&[id, ("volume", "string", "A volume as POOL/NAME; without it, the root.")])
            .media("application/octet-stream"),
        all.join("kept").post("Restore kept data").takes::<replication::KeptRestorePost>().operation(),
        all.join("kept").delete("Delete kept data").query(&[id]).operation(),
    ]
}

fn backups() -> Vec<Endpoint> {
    let all = at("/seedbed/backups");
    let object = ("object", "string", "The instance or volume as a key, or cluster/database.");
    let (backup, from) = (("backup", "string", "The id of a backup."), ("from", "string", "The backup target."));
    vec![
        all.get("List the backups in backup targets").query(&[object, from]).returns::<Vec<targets::TargetBackup>>(),
        all.post("Make a backup").takes::<targets::BackupSelector>().operation(),
        all.delete("Delete a backup, and free its data").query(&[backup, from]).operation(),
        all.join("file")
            .get("Read a file of a backup, or a directory as a tar archive")
            .query(&[object, backup, from, ("path", "string", "The path in the instance or volume.")])
            .media("application/octet-stream"),
        all.join("verify").post("Verify a backup in a scratch volume").takes::<targets::BackupVerifyPost>().operation(),
        all.join("check")
            .post("Check the repository of a backup target")
            .takes::<targets::BackupSelector>()
            .operation(),
        all.join("retention")
            .get("Preview which backups of an object are deleted")
            .query(&[object, from, ("keep", "string", "The rules to try instead of the declared ones.")])
            .returns::<Vec<targets::RetainedBackup>>(),
        all.join("restore").post("Restore a backup").takes::<targets::BackupRestorePost>().operation(),
        all.join("cancel").post("Give up a restore").takes::<targets::RestoreCancelPost>().done(),
        all.join("site")
            .post("Restore the objects that the next apply creates")
            .takes::<targets::SiteRestorePost>()
            .returns::<Vec<targets::SiteRestoreItem>>(),
    ]
}

fn changes() -> Vec<Endpoint> {
    let (plans, plan, confirm) = (at("/seedbed/plans"), at("/seedbed/plans/{plan}"), at("/seedbed/confirm"));
    let wait = [("wait", "boolean", "Respond when the members are done."), ("timeout_ms", "integer", "Or after this.")];
    let trial = ("rollback_ms", "integer", "Roll it back if it fails, or has not converged within this time.");
    let within = [
        ("confirm_ms", "integer", "Revert it unless it is confirmed within this time."),
        ("reason", "string", "Why, for the history."),
    ];
    vec![
        at("/seedbed/init").post("Form or join a cluster").takes::<api::InitRequest>().returns::<api::InitReply>(),
        at("/seedbed/init/preflight")
            .post("Check a join")
            .takes::<api::InitRequest>()
            .returns::<api::joining::JoinPreflight>(),
        at("/seedbed/init/choices").get("Show addresses and storage drivers").returns::<api::joining::InitChoices>(),
        at("/seedbed/plan").post("Plan a desired state").takes::<api::PlanRequest>().returns::<InlineObject>(),
        at("/seedbed/apply")
            .post("Apply a desired state")
            .query(&[wait[0], wait[1], trial])
            .takes::<api::ApplyRequest>()
            .returns::<api::ApplyReply>(),
        at("/seedbed/manage").post("Change owners and protection").takes::<api::ManageRequest>().done(),
        at("/seedbed/undelete").post("Cancel removals").takes::<api::UndeleteRequest>().done(),
        at("/seedbed/database").get("Back up the database, with its secrets").media("application/octet-stream"),
        at("/seedbed/database")
            .put("Restore the database, or say what that would lose")
            .query(&[
                ("confirm", "boolean", "Do it."),
                ("as", "string", "The member whose place a new machine takes."),
                ("address", "string", "The address of that machine."),
            ])
            .takes_bytes()
            .returns::<api::RecoveryReport>(),
        at("/cluster/members/{member}/address")
            .put("Move a member to another address")
            .takes::<api::MemberAddressPut>()
            .done(),
        at("/seedbed/drift/adopt").post("Accept a manual change as declared").takes::<api::DriftResolution>().done(),
        at("/seedbed/drift/revert").post("Apply the last declaration again").takes::<api::DriftResolution>().done(),
        at("/seedbed/ui-links").post("Make a link to this member's web page").returns::<api::UiLink>(),
        at("/seedbed/ui-links").delete("End this member's links and sessions").done(),
        plans.get("List the saved plans").returns::<Vec<InlineObject>>(),
        plans.post("Make and save a plan").takes::<api::SavePlanRequest>().returns::<InlineObject>(),
        plan.get("Show a saved plan").returns::<InlineObject>(),
        plan.delete("Forget a saved plan").done(),
        plan.join("apply").post("Apply a saved plan").query(&within).returns::<api::ApplyReply>(),
        plan.join("check").post("Check that a saved plan can be applied").done(),
        confirm.get("Show the apply that waits to be confirmed").returns::<api::ConfirmState>(),
        confirm.post("Confirm the apply").returns::<api::PendingApply>(),
        confirm.join("revert").post("Revert the apply now").returns::<api::PendingApply>(),
        confirm.delete("Dismiss the report on what could not be reverted").done(),
        at("/sources/{source}/sync").post("Read a source now").returns::<InlineObject>(),
        at("/sources/{source}/retry").post("Try a set again that was rolled back").returns::<InlineObject>(),
        at("/sources/{source}/hook").post("Read a source now, for the push hook of a git server").done(),
        at("/sources/{source}/suspend").post("Suspend a source `until` a time").takes::<InlineObject>().done(),
        at("/sources/{source}/resume").post("Resume a source").done(),
        at("/sources/{source}/controller")
            .post("Take or keep the lease of a controller, and report its status")
            .takes::<InlineObject>()
            .returns::<InlineObject>(),
        at("/webhooks/{webhook}/test").post("Send a test message").done(),
    ]
}

fn upgrades() -> Vec<Endpoint> {
    let upgrade = at("/seedbed/upgrade");
    vec![
        upgrade.get("Show the version of each member").returns::<UpgradeStatus>(),
        upgrade.post("Begin a rolling restart").takes::<UpgradePost>().returns::<UpgradeStatus>(),
        upgrade.delete("Cancel the rolling restart").returns::<UpgradeStatus>(),
        upgrade.join("finalize").post("Raise the level of the cluster").returns::<UpgradeStatus>(),
    ]
}

fn observations() -> Vec<Endpoint> {
    let objects = at("/seedbed/objects");
    let wait =
        [("after", "integer", "Wait for a later revision."), ("timeout_ms", "integer", "For at most this long.")];
    let hosts = [("hosts", "integer", "With 0, only compare the state that this member has, and inspect no host.")];
    let records = [
        ("of", "string", "Only this member; may be repeated."),
        ("after", "string", "MEMBER:CURSOR of an earlier response, once for each member."),
        ("since", "integer", "Only those from this time on, in milliseconds since 1970."),
        ("level", "string", "Only those that are at least this severe: debug, info, warn or error."),
        ("text", "string", "Only those that contain this text."),
        ("limit", "integer", "The number of lines from each member, newest first."),
    ];
    let entries = [
        ("object", "string", "Only those about this key."),
        ("since", "integer", "Only those from this time on, in milliseconds since 1970."),
        ("limit", "integer", "At most this many."),
    ];
    vec![
        objects
            .get("Show stored objects")
            .query(&wait)
            .query(&[("key", "string", "Only this one.")])
            .returns::<api::ObjectsReply>(),
        objects.post("Show many named objects").query(&wait).takes::<Vec<Key>>().returns::<api::ObjectsReply>(),
        at("/seedbed/problems").get("Show the objects that need attention").returns::<api::ProblemsReply>(),
        at("/seedbed/drift")
            .post("Look for drift")
            .query(&hosts)
            .takes::<api::DriftRequest>()
            .returns::<api::DriftReport>(),
        at("/seedbed/logs").get("Show the logs of all members").query(&records).returns::<Vec<api::MemberLog>>(),
        at("/seedbed/steps").get("List the long steps under way").returns::<Vec<api::RunningStep>>(),
        at("/seedbed/clock").get("Show the clock of the cluster").returns::<api::ClusterTime>(),
        at("/seedbed/audit").get("List entries of the audit log").query(&entries).returns::<Vec<api::AuditRecord>>(),
        at("/seedbed/audit/verify").get("Verify the audit log").returns::<api::AuditVerdict>(),
        at("/seedbed/history").get("List the applies").returns::<Vec<InlineObject>>(),
        at("/seedbed/history/{revision}").get("Show an apply").returns::<InlineObject>(),
        at("/sources/{source}/status").get("Show the status of a source").returns::<InlineObject>(),
        at("/webhooks/{webhook}/status").get("Show the status of a webhook").returns::<InlineObject>(),
    ]
}
