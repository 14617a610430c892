//! The certificate that all members share identifies servers and never clients; and a member that was removed by force
//! has no key that is still valid.

use std::time::Duration;

use serde_json::{Value, json};

use super::{Machine, three};
use seedbed_api::{JoinEnd, JoinHello, JoinOffer, JoinProof, JoinRequest, JoinUndo, JoinWelcome, internal};
use seedbed_client::{Client, ClientError, Force, Identity, fingerprint};
use seedbed_membership::certificate;
use seedbed_model::{Desired, Key, MemberName, Secret};
use seedbed_service::access::trust::CLUSTER_CERTIFICATE;
use seedbed_service::objects::records;
use seedbed_service::{EXTENSIONS, commit_once};

/// A copied certificate and its key.
type Copied = (String, String);

fn copied(machine: &Machine, name: &str) -> Copied {
    (machine.file(&format!("{name}.crt")), machine.file(&format!("{name}.key")))
}

/// A client that shows this certificate.
fn showing((certificate, key): &Copied, to: &Machine) -> Client {
    let identity = Identity::from_pem(certificate, key).expect("an identity");
    Client::https(&to.address, &to.file("cluster.crt"), Some(&identity)).expect("a client")
}

async fn wait_until(what: &str, mut holds: impl AsyncFnMut() -> bool) {
    for _ in 0..2400 {
        if holds().await {
            return;
        }
        tokio::time::sleep(Duration::from_millis(25)).await;
    }
    panic!("waited in vain for {what}");
}

async fn assert_is_nobody(pair: &Copied, to: &Machine, what: &str) {
    let client = showing(pair, to);
    for path in ["/1.0/certificates", "/1.0/cluster", "/internal/liveness", "/internal/cluster/certificate"] {
        let refused = client.get::<Value>(path).await.expect_err(what);
        assert_eq!(refused.status(), Some(403), "{what}: GET {path}");
    }
    let reset = client.post::<Value>("/internal/cluster/reset", &json!({"id": 1, "held": []})).await.expect_err(what);
    assert_eq!(reset.status(), Some(403), "{what}: reset");
    let own = certificate::of_machine("evil").expect("a certificate").certificate;
    let encoded: String = own.lines().filter(|line| !line.starts_with("-----")).collect();
    let request = hyper::Request::post("/1.0/certificates")
        .header("x-seedbed-on-behalf-of", "unix:0")
        .body(seedbed_client::body(json!({"type": "client", "certificate": encoded}).to_string().into()));
    let answer = client.exchange(request.expect("a request")).await.expect("an answer");
    assert_eq!(answer.status.as_u16(), 403, "{what}: on behalf of root");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_shared_certificate_is_no_members_own_and_opens_nothing() {
    let machines = three().await;
    let shared = copied(&machines[0], "cluster");
    for machine in &machines {
        assert_eq!(copied(machine, "cluster"), shared, "all members share one");
        assert_ne!(machine.file("server.crt"), shared.0, "it is nobody's own");
        assert_is_nobody(&shared, machine, "a copy of the shared certificate").await;
    }
    let encoded: String = shared.0.lines().filter(|line| !line.starts_with("-----")).collect();
    let body = json!({"type": "client", "certificate": encoded});
    let refused = machines[0].client.post::<Value>("/1.0/certificates", &body).await.expect_err("refused");
    assert_eq!(refused.status(), Some(400), "{refused}");
    // Not even when the store lists it as trusted.
    let server = machines[0].daemon.server();
    let key = Key::new("certificate", &fingerprint(&shared.0).expect("a fingerprint"));
    let trusted = records::record(key, records::spec_of(&json!({"name": "x", "type": "client"})).expect("a spec"));
    commit_once(server, "test", (Vec::new(), vec![trusted])).await.expect("stored");
    server.trust.refresh(&server.replica.store());
    assert_is_nobody(&shared, &machines[0], "a copy of the shared certificate in the trust store").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_member_that_was_thrown_out_has_no_key_that_opens_anything_or_answers_for_the_cluster() {
    let [first, second, third] = three().await;
    first.wait_online(3).await;
    let (shared, own) = (copied(&third, "cluster"), copied(&third, "server"));
    let name = MemberName::from("node3");
    third.daemon.stop().await;
    first.client.remove_member(&name, Force::Yes).await.expect("removed");
    for machine in [&first, &second] {
        wait_until("the new certificate", async || machine.file("cluster.crt") != shared.0).await;
        assert_ne!(machine.file("cluster.key"), shared.1);
        assert_is_nobody(&shared, machine, "the old shared certificate").await;
        assert_is_nobody(&own, machine, "the own certificate of one that was thrown out").await;
        let old = Client::https(&machine.address, &shared.0, None).expect("a client");
        let wrong = old.server().await.expect_err("answers with another one");
        assert!(matches!(wrong, ClientError::WrongCertificate { .. }), "{wrong}");
    }
    assert_eq!(copied(&first, "cluster"), copied(&second, "cluster"));
    // The change has cut off no member: a write through either one reaches both.
    first.wait_online(2).await;
    for (machine, profile) in [(&first, "one"), (&second, "two")] {
        machine.client.post::<Value>("/1.0/profiles", &json!({ "name": profile })).await.expect("written");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_shared_certificate_is_renewed_or_replaced_without_cutting_anybody_off() {
    let machines = three().await;
    machines[0].wait_online(3).await;
    let given = certificate::of_cluster("given").expect("a pair");
    let own = copied(&machines[2], "server");
    let body =
        |certificate: &str, key: &str| json!({"cluster_certificate": certificate, "cluster_certificate_key": key});
    for (wrong, why) in [
        (body(&own.0, &own.1), "is that of the member node3"),
        (body(&given.certificate, &own.1), "cannot be used"),
        (body(&given.certificate, ""), "cannot be used"),
    ] {
        let refused = machines[1].client.put::<Value>("/1.0/cluster/certificate", &wrong).await.expect_err("refused");
        assert_eq!(refused.status(), Some(400), "{refused}");
        assert!(refused.to_string().contains(why), "{refused}");
    }
    // Requested from any member, the leader or not.
    for (asked, body) in [(0, json!({})), (1, body(&given.certificate, given.key.reveal())), (2, json!({}))] {
        let before = machines[0].file("cluster.crt");
        let answer: Value =
            machines[asked].client.put("/1.0/cluster/certificate", &body).await.expect("another certificate");
        assert_eq!(answer["late"], json!([]), "all take it at once");
        let shared = machines[asked].file("cluster.crt");
        assert_ne!(shared, before);
        assert_eq!(answer["fingerprint"], json!(fingerprint(&shared).expect("a fingerprint")));
        for machine in &machines {
            assert_eq!(machine.file("cluster.crt"), shared);
            let stranger = Client::https(&machine.address, &shared, None).expect("a client");
            assert_eq!(stranger.server().await.expect("answers with it").auth, "untrusted");
        }
        machines[0].wait_online(3).await;
    }
    let late = Machine::start().await;
    let section = late.join_section("node4", &machines[1], "sekret");
    late.init(late.join_desired(), section).await.expect("a join under the new certificate");
    assert_eq!(late.file("cluster.key"), machines[0].file("cluster.key"));
}

/// The member that created the new certificate is gone for good before another member has fetched its key.
#[tokio::test(flavor = "multi_thread")]
async fn a_certificate_whose_key_is_lost_is_replaced_by_one_that_all_have() {
    let machines = three().await;
    machines[0].wait_online(3).await;
    let (before, lost) = (copied(&machines[0], "cluster"), certificate::of_cluster("lost").expect("a pair"));
    let server = machines[0].daemon.server();
    let membership = server.replica.store().get(&Key::membership()).expect("it can be read").expect("a cluster");
    let mut spec = membership.spec.clone();
    spec.0.insert(CLUSTER_CERTIFICATE.to_owned(), lost.certificate.clone().into());
    let changes = vec![records::revised(&membership, spec, Default::default())];
    let expect = vec![records::unchanged(&membership)];
    commit_once(server, "test", (expect, changes)).await.expect("stored");
    wait_until("a certificate that all have", async || {
        let held = machines.each_ref().map(|machine| copied(machine, "cluster"));
        held[0] != before && held.iter().all(|pair| *pair == held[0])
    })
    .await;
    assert_ne!(machines[0].file("cluster.crt"), lost.certificate, "nobody has its key");
    for machine in &machines {
        let stranger = Client::https(&machine.address, &machine.file("cluster.crt"), None).expect("a client");
        assert_eq!(stranger.server().await.expect("answers with it").auth, "untrusted");
    }
    machines[0].wait_online(3).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_join_that_was_undone_has_given_no_key_and_its_token_is_still_valid() {
    let [first, joiner] = [Machine::start().await, Machine::start().await];
    first.bootstrap("node1").await;
    let operation: seedbed_api::Operation =
        first.client.post("/1.0/cluster/members", &json!({"server_name": "node2"})).await.expect("a token");
    let secret = operation.metadata.expect("its parts")["secret"].as_str().expect("a secret").to_owned();
    let client = showing(&copied(&joiner, "server"), &first);
    let request = JoinRequest {
        server_name: "node2".into(),
        address: joiner.address.clone(),
        certificate: joiner.file("server.crt"),
        proof: JoinProof::Token(Secret::new(&secret)),
        desired: Desired::default(),
        architecture: String::new(),
        version: String::new(),
        schema: seedbed_model::Level::NEWEST.0,
        api_extensions: EXTENSIONS.count,
        extensions_digest: EXTENSIONS.digest.clone(),
        failure_domain: String::new(),
    };
    let body = serde_json::to_vec(&request).expect("JSON");
    // The request is not even read before the joining member has proven its right.
    let unheard = client.post::<Value>(internal::JOIN_OFFER, &request).await.expect_err("refused");
    assert_eq!(unheard.status(), Some(403), "{unheard}");
    let hello = JoinHello { server_name: "node2".into(), proof: request.proof.clone() };
    client.post::<JoinWelcome>(internal::JOIN_HELLO, &hello).await.expect("it may");
    let answer = client.send(hyper::Method::POST, internal::JOIN_OFFER, body.into()).await.expect("an offer");
    assert!(!String::from_utf8_lossy(&answer.body).contains("PRIVATE KEY"), "an offer has no key");
    let offer: JoinOffer = answer.metadata().expect("an offer");
    // Until the join is committed, the joining member has no rights: no key, no API, and no internal calls.
    assert_is_nobody(&copied(&joiner, "server"), &first, "one that is joining").await;
    let undo = JoinUndo { id: offer.id, server_name: "node2".into() };
    assert_eq!(client.post::<JoinEnd>(internal::JOIN_UNDO, &undo).await.expect("undone"), JoinEnd::Undone);
    assert_is_nobody(&copied(&joiner, "server"), &first, "one that has undone its join").await;
    client
        .send(hyper::Method::POST, internal::JOIN_OFFER, serde_json::to_vec(&request).expect("JSON").into())
        .await
        .expect("again");
}
