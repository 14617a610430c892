//! The laws that every target obeys.

use std::time::Duration;

use crate::tests::Machine;
use seedbed_api::{ApplyRequest, DriftRequest, PlanRequest};
use seedbed_manifest::{Options, Source, load};
use seedbed_model::{Desired, Key, SyncPolicy};
use seedbed_plan::Mode;
use seedbed_service::plans::apply::{ApplyOptions, commit_plan};
use seedbed_service::plans::make::{PlanOptions, planned};
use seedbed_service::target::StoreTarget;
use seedbed_target::{Outage, TargetError, TargetErrorKind, Verdict};
use seedbed_target::{SecretsInPlan, TargetCore, TargetInspection as _};

fn profile(name: &str, cpus: u8) -> Desired {
    let text = format!("profiles:\n- {{name: {name}, config: {{limits.cpu: {cpus}}}}}\n");
    load(&[Source::new("target.yaml", text)], &Options::default()).desired
}

async fn obeys_the_laws(target: &dyn TargetCore, name: &str) {
    let keys: [Key; 1] = [format!("profile/{name}").parse().expect("a key")];
    let plan = async |cpus| {
        let request = PlanRequest { desired: profile(name, cpus), ..PlanRequest::default() };
        target.plan(request, SecretsInPlan::Masked).await.expect("a plan")
    };
    let commit = async |cpus, expect| {
        target.commit(&ApplyRequest { desired: profile(name, cpus), expect, ..ApplyRequest::default() }).await
    };
    let (first, rival) = (plan(1).await, plan(2).await);
    let mut seen = target.read(&keys).await.expect("a state");
    assert_eq!((first.changes.len(), seen.objects.len()), (1, 0), "a plan writes nothing");

    let revision = commit(1, Some(first.digest)).await.expect("a commit").revision.expect("an entry");
    seen.update(target.wait(&keys, seen.revision, Duration::from_secs(10)).await.expect("changes"));
    assert!(seen.revision >= revision);
    assert_eq!(seen.objects, target.read(&keys).await.expect("a state").objects, "waiting sees what reading sees");
    assert_eq!(seen.objects[0].spec.config().value("limits.cpu"), Some("1"));

    assert!(plan(1).await.is_empty(), "a commit does all that its plan has");
    assert_eq!(commit(1, None).await.expect("nothing to do").revision, None);
    assert_eq!(commit(2, Some(rival.digest)).await.expect_err("a stale plan").kind, TargetErrorKind::Stale);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_store_and_the_client_are_targets() {
    let machine = Machine::start().await;
    obeys_the_laws(&StoreTarget { server: machine.daemon.server(), by: "test" }, "inside").await;
    obeys_the_laws(&machine.client, "outside").await;
    for name in ["inside", "outside"] {
        let request = DriftRequest { desired: Some(profile(name, 1)), source: None };
        assert!(machine.client.drift(&request).await.expect("a report").report.drift.is_empty());
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_apply_that_fails_between_its_parts_is_partly_done() {
    let machine = Machine::start().await;
    let server = machine.daemon.server();
    let note = "x".repeat(256 << 10);
    let profiles: String = (10..30).map(|at| format!("- {{name: p{at}, config: {{user.note: {note}}}}}\n")).collect();
    let desired = load(&[Source::new("large.yaml", format!("profiles:\n{profiles}"))], &Options::default()).desired;
    let options = PlanOptions { mode: Mode::Declarative, sync_policy: &SyncPolicy::default() };
    let planned = planned(&server.replica, &desired, options, None).expect("a plan");
    let by_hand = ApplyRequest { desired: profile("p29", 1), ..ApplyRequest::default() };
    machine.client.commit(&by_hand).await.expect("the last profile");

    let failed = commit_plan(server, &|| Ok(planned.clone()), ApplyOptions::by("test")).await.expect_err("a conflict");
    let error = TargetError::from(failed);
    assert!(error.message.starts_with("1 of 2 parts are known to be committed"), "{error}");
    assert_eq!((error.kind, error.verdict()), (TargetErrorKind::PartlyDone(Outage::Failed), Verdict::Later));
    assert!(server.replica.store().get(&"profile/p10".parse().expect("a key")).expect("read").is_some());
}
