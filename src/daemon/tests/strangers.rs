//! Access control: every route of the router is requested by every client without access. New routes are included
//! automatically.

use std::collections::BTreeSet;
use std::time::Duration;

use futures_util::stream;
use http_body_util::{BodyExt as _, StreamBody};
use hyper::{Method, Request};
use serde_json::{Value, json};
use tokio::io::AsyncReadExt as _;
use tokio::net::TcpStream;

use super::Machine;
use seedbed_api::{JoinHello, JoinProof, JoinRequest, internal};
use seedbed_client::{Body, BufferedResponse, Client, Force, Identity, body, fingerprint};
use seedbed_membership::certificate;
use seedbed_model::{Desired, Key, MemberName, Revision, Secret};
use seedbed_service::objects::records;
use seedbed_service::{EXTENSIONS, Pair, commit_once};

/// The routes that are open to strangers. Each addition needs a reason in the same change.
const OPEN: [(&str, &str); 14] = [
    // Other servers get public images, and private ones with a secret.
    ("GET", "/1.0/images"),
    ("GET", "/1.0/images/x"),
    ("GET", "/1.0/images/x/export"),
    ("GET", "/1.0/images/aliases/x"),
    ("GET", "/"),
    ("GET", "/1.0"),
    ("POST", "/1.0/certificates"),
    ("GET", "/internal/cluster/challenge"),
    ("GET", "/internal/cluster/membership/x"),
    ("POST", "/internal/cluster/join/hello"),
    ("POST", "/internal/cluster/join/preview"),
    ("POST", "/internal/cluster/join"),
    ("POST", "/internal/cluster/join/commit"),
    ("POST", "/internal/cluster/join/undo"),
];

/// All paths of the router, as its debug output lists them, with a value for each parameter.
fn paths(machine: &Machine) -> BTreeSet<String> {
    let shown = format!("{:?}", machine.daemon.router);
    let quoted = shown.split('"').filter(|part| part.starts_with('/'));
    let filled = |path: &str| {
        let parts = path.split('/').map(|part| if part.starts_with('{') { "x" } else { part });
        parts.collect::<Vec<_>>().join("/")
    };
    let paths: BTreeSet<String> = quoted.map(filled).collect();
    assert!(paths.len() > 60, "the router tells no paths any more: {paths:?}");
    for (_, open) in OPEN {
        assert!(paths.contains(open), "{open} is no route");
    }
    paths
}

fn showing(pair: Option<&Pair>, to: &Machine) -> Client {
    let identity = pair.map(|pair| Identity::from_pem(&pair.certificate, pair.key.reveal()).expect("an identity"));
    Client::https(&to.address, &to.file("cluster.crt"), identity.as_ref()).expect("a client")
}

fn copied(machine: &Machine, name: &str) -> Pair {
    let file = |ending: &str| machine.file(&format!("{name}.{ending}"));
    Pair { certificate: file("crt"), key: Secret::new(file("key")) }
}

async fn trust(machine: &Machine, pair: &Pair) {
    trust_as(machine, pair, "client").await;
}

async fn trust_as(machine: &Machine, pair: &Pair, usage: &str) {
    let key = Key::new("certificate", &fingerprint(&pair.certificate).expect("a fingerprint"));
    let spec = json!({"name": "x", "type": usage, "certificate": pair.certificate});
    let record = records::record(key, records::spec_of(&spec).expect("a spec"));
    commit_once(machine.daemon.server(), "test", (Vec::new(), vec![record])).await.expect("stored");
}

/// A certificate that was valid from 2019 to 2020, or will be from 2098 on.
fn out_of_time(from: i32, until: i32) -> Pair {
    let mut parameters = rcgen::CertificateParams::new(vec!["client".to_owned()]).expect("names");
    parameters.not_before = rcgen::date_time_ymd(from, 1, 1);
    parameters.not_after = rcgen::date_time_ymd(until, 1, 1);
    let key = rcgen::KeyPair::generate().expect("a key");
    let certificate = parameters.self_signed(&key).expect("a certificate").pem();
    Pair { certificate, key: Secret::new(key.serialize_pem()) }
}

/// Starts a join with a token, as a release with other API extensions: only the level counts.
async fn begin_to_join(machine: &Machine, pair: &Pair) {
    let asked = json!({"server_name": "joiner"});
    let operation: seedbed_api::Operation = machine.client.post("/1.0/cluster/members", &asked).await.expect("a token");
    let secret = operation.metadata.expect("its parts")["secret"].as_str().expect("a secret").to_owned();
    let proof = JoinProof::Token(Secret::new(secret));
    let request = JoinRequest {
        server_name: "joiner".into(),
        address: "127.0.0.1:1".to_owned(),
        certificate: pair.certificate.clone(),
        proof: proof.clone(),
        desired: Desired::default(),
        architecture: String::new(),
        version: String::new(),
        schema: seedbed_model::Level::NEWEST.0,
        api_extensions: EXTENSIONS.count - 1,
        extensions_digest: "of another release".to_owned(),
        failure_domain: String::new(),
    };
    let client = showing(Some(pair), machine);
    client
        .post::<Value>(internal::JOIN_HELLO, &JoinHello { server_name: "joiner".into(), proof })
        .await
        .expect("it may");
    client.post::<Value>(internal::JOIN_OFFER, &request).await.expect("an offer");
}

async fn ask(client: &Client, method: &Method, path: &str) -> u16 {
    let content = if *method == Method::GET { "" } else { "\"nonsense\"" };
    let request = Request::builder().method(method).uri(path).header("x-seedbed-on-behalf-of", "unix:0");
    let request = request.body(body(content.into())).expect("a request");
    client.exchange(request).await.expect("an answer").status.as_u16()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_plan_certificate_is_refused_on_every_route_but_its_own() {
    const READS: [&str; 6] =
        ["/", "/1.0", "/1.0/openapi.json", "/1.0/seedbed/clock", "/1.0/seedbed/objects", "/1.0/seedbed/problems"];
    const POSTS: [&str; 2] = ["/1.0/seedbed/objects", "/1.0/seedbed/plan"];
    let machine = Machine::start().await;
    machine.bootstrap("node1").await;
    let pair = certificate::of_machine("planner").expect("a certificate");
    trust_as(&machine, &pair, "plan").await;
    let client = showing(Some(&pair), &machine);
    let own = format!("/1.0/certificates/{}", fingerprint(&pair.certificate).expect("a fingerprint"));
    let others = [own, "/ui".to_owned(), "/ui/events".to_owned(), "/1.0/seedbed/later".to_owned()];
    for path in paths(&machine).iter().chain(&others) {
        for method in [Method::GET, Method::POST, Method::PUT, Method::PATCH, Method::DELETE] {
            let expected = match method {
                Method::GET if READS.contains(&path.as_str()) => 200,
                // The body is nonsense.
                Method::POST if POSTS.contains(&path.as_str()) => 400,
                _ => 403,
            };
            assert_eq!(ask(&client, &method, path).await, expected, "{method} {path}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn clients_without_access_are_refused_on_every_route() {
    let [first, second] = [Machine::start().await, Machine::start().await];
    first.bootstrap("node1").await;
    let section = second.join_section("node2", &first, "sekret");
    second.init(second.join_desired(), section).await.expect("a join");
    let paths = paths(&first);
    let pair = |name: &str| certificate::of_machine(name).expect("a certificate");
    let [unknown, removed_client, joining] = [pair("unknown"), pair("removed"), pair("joining")];
    let [expired, early] = [out_of_time(2019, 2020), out_of_time(2098, 2099)];
    for trusted in [&expired, &early, &removed_client] {
        trust(&first, trusted).await;
    }
    let trusted = showing(Some(&removed_client), &first);
    assert_eq!(ask(&trusted, &Method::GET, "/1.0/certificates").await, 200, "while it is trusted");
    let print = fingerprint(&removed_client.certificate).expect("a fingerprint");
    let by_too_few = first.client.delete::<Value>(&format!("/1.0/certificates/{}", &print[..11])).await;
    assert_eq!(by_too_few.expect_err("refused").status(), Some(400));
    first.client.delete::<Value>(&format!("/1.0/certificates/{}", &print[..12])).await.expect("removed");
    let (own, shared) = (copied(&second, "server"), copied(&second, "cluster"));
    second.daemon.stop().await;
    first.client.remove_member(&MemberName::from("node2"), Force::Yes).await.expect("removed");
    let now_shared = copied(&first, "cluster");
    begin_to_join(&first, &joining).await;
    for (kind, pair) in [
        ("nobody", None),
        ("unknown", Some(&unknown)),
        ("expired", Some(&expired)),
        ("not good yet", Some(&early)),
        ("a removed client", Some(&removed_client)),
        ("a removed member", Some(&own)),
        ("a removed member with its copy of the cluster's certificate", Some(&shared)),
        ("the cluster's certificate", Some(&now_shared)),
        ("one that is joining", Some(&joining)),
    ] {
        let client = showing(pair, &first);
        // Each round asks for nearly as many open routes as one address may in a second.
        tokio::time::sleep(Duration::from_secs(1)).await;
        for path in &paths {
            for method in [Method::GET, Method::POST, Method::PUT, Method::PATCH, Method::DELETE] {
                let status = ask(&client, &method, path).await;
                let is_open = OPEN.contains(&(method.as_str(), path));
                let is_fine = if is_open { matches!(status, 200 | 400 | 403 | 404) } else { status == 403 };
                assert!(is_fine, "{kind}: {method} {path} gave {status}");
            }
        }
        assert_eq!(ask(&client, &Method::GET, "/1.0/nothing/there").await, 403, "{kind}");
        let server = client.server().await.expect("the server");
        assert_eq!((server.auth.as_str(), server.environment), ("untrusted", None), "{kind}");
        // Strangers do not learn which ids are members.
        let membership = |id: u64| format!("/internal/cluster/membership/{id}");
        for id in 1..4 {
            let shown: Value = client.get(&membership(id)).await.expect("an answer");
            assert_eq!(shown["is_member"], json!(false), "{kind}: {id}");
        }
    }
}

/// A request whose body is announced and never sent.
fn withheld(method: Method, path: &str, length: usize) -> Request<Body> {
    let nothing = StreamBody::new(stream::pending::<Result<hyper::body::Frame<bytes::Bytes>, std::io::Error>>());
    let request = Request::builder().method(method).uri(path).header("content-length", length);
    request.body(nothing.boxed_unsync()).expect("a request")
}

async fn within(limit: Duration, client: &Client, request: Request<Body>) -> BufferedResponse {
    client.with_timeout(limit).exchange(request).await.expect("an answer in time")
}

#[tokio::test(flavor = "multi_thread")]
async fn no_byte_of_a_strangers_body_is_waited_for_where_it_is_not_wanted_and_few_where_it_is() {
    let machine = Machine::start().await;
    machine.bootstrap("node1").await;
    let client = || showing(None, &machine);
    let at_once = Duration::from_secs(5);
    for path in ["/1.0/seedbed/apply", "/internal/raft/append", "/internal/raft-snapshot", internal::JOIN_OFFER] {
        let answer = within(at_once, &client(), withheld(Method::POST, path, 64 << 20)).await;
        assert_eq!(answer.status.as_u16(), 403, "{path}");
    }
    for path in ["/1.0/certificates", internal::JOIN_HELLO] {
        let answer = within(at_once, &client(), withheld(Method::POST, path, (64 << 10) + 1)).await;
        assert_eq!(answer.status.as_u16(), 413, "{path}");
        let begun = tokio::time::Instant::now();
        let answer = within(Duration::from_secs(30), &client(), withheld(Method::POST, path, 1000)).await;
        assert_eq!(answer.status.as_u16(), 408, "{path}");
        assert!(begun.elapsed() > Duration::from_secs(9), "{path}: {:?}", begun.elapsed());
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn only_bodies_that_are_kept_have_a_largest_size_and_others_are_passed_on_while_they_arrive() {
    let [first, second] = [Machine::start().await, Machine::start().await];
    first.bootstrap("node1").await;
    let section = second.join_section("node2", &first, "sekret");
    second.init(second.join_desired(), section).await.expect("a join");
    first.wait_online(2).await;
    let limit = Duration::from_secs(20);
    // The other member answers although no byte of the body was sent.
    let path = "/1.0/storage-pools/default/resources?target=node2";
    let answer = within(limit, &first.client, withheld(Method::GET, path, 1 << 40)).await;
    assert_eq!(answer.status.as_u16(), 200);
    let kept = withheld(Method::POST, "/1.0/seedbed/apply", (64 << 20) + 1);
    assert_eq!(within(limit, &first.client, kept).await.status.as_u16(), 413);
}

#[tokio::test(flavor = "multi_thread")]
async fn connections_that_say_nothing_are_few_and_end() {
    let machine = Machine::start().await;
    machine.bootstrap("node1").await;
    let mut silent = Vec::new();
    for _ in 0..100 {
        silent.push(TcpStream::connect(&machine.address).await.expect("a connection"));
    }
    let is_open = async |stream: &mut TcpStream| {
        tokio::time::timeout(Duration::from_millis(50), stream.read(&mut [0])).await.is_err()
    };
    let mut open = 0;
    for stream in &mut silent {
        open += usize::from(is_open(stream).await);
    }
    assert!((1..=32).contains(&open), "{open} are open");
    // They delay no other client.
    machine.client.server().await.expect("over the unix socket");
    tokio::time::sleep(Duration::from_secs(12)).await;
    for stream in &mut silent {
        assert!(!is_open(stream).await, "one is open for ever");
    }
    assert_eq!(showing(None, &machine).server().await.expect("there is room again").auth, "untrusted");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_placeholder_never_replaces_the_trust_password() {
    let machine = Machine::start().await;
    machine.bootstrap("node1").await;
    let stored = || machine.daemon.server().replica.store().get(&Key::server()).expect("read").expect("stored").spec;
    let before = stored();
    let with = |password: &str| json!({"config": {"core.trust_password": password}});
    machine.client.patch::<Value>("/1.0", &with("true")).await.expect("taken as no change");
    let refused = machine.client.patch::<Value>("/1.0", &with("<ChangeMe>")).await.expect_err("refused");
    assert_eq!(refused.status(), Some(400));
    assert_eq!(stored(), before);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stored_password_true_admits_no_client_and_no_member() {
    let machine = Machine::start().await;
    machine.bootstrap("node1").await;
    let server = machine.daemon.server();
    let object = server.replica.store().get(&Key::server()).expect("read").expect("stored");
    let mut spec = object.spec.clone();
    spec.0["config"]["core.trust_password"] = server.passwords.hash(&Secret::new("true")).await.expect("a hash").into();
    let changes = (vec![records::unchanged(&object)], vec![records::revised(&object, spec, object.member_configs())]);
    commit_once(server, "test", changes).await.expect("stored");

    let client = showing(Some(&certificate::of_machine("guesser").expect("a certificate")), &machine);
    let asked = json!({"type": "client", "password": "true"});
    assert_eq!(client.post::<Value>("/1.0/certificates", &asked).await.expect_err("refused").status(), Some(403));
    let joiner = Machine::start().await;
    let refused = joiner.init(joiner.join_desired(), joiner.join_section("node2", &machine, "true")).await;
    let message = refused.expect_err("refused").to_string();
    assert!(message.contains("the placeholder of a dump"), "{message}");
}

#[tokio::test(flavor = "multi_thread")]
async fn clients_are_refused_for_a_time_after_several_wrong_passwords_or_tokens() {
    let machine = Machine::start().await;
    machine.bootstrap("node1").await;
    let client = showing(Some(&certificate::of_machine("guesser").expect("a certificate")), &machine);
    let mut statuses = Vec::new();
    for guess in 0..14 {
        let guess = format!("guess{guess}");
        let refused = if statuses.len() % 2 == 0 {
            let asked = json!({"type": "client", "password": guess});
            client.post::<Value>("/1.0/certificates", &asked).await
        } else {
            let proof = JoinProof::Token(Secret::new(guess));
            client.post::<Value>(internal::JOIN_HELLO, &JoinHello { server_name: "x".into(), proof }).await
        };
        statuses.push(refused.expect_err("refused").status());
    }
    assert_eq!(statuses[..10], [Some(403); 10]);
    assert_eq!(statuses.last(), Some(&Some(429)), "{statuses:?}");
    // The right password is refused then as well. Trusted clients are not affected.
    let right = json!({"type": "client", "password": "sekret"});
    let refused = client.post::<Value>("/1.0/certificates", &right).await.expect_err("refused");
    assert_eq!(refused.status(), Some(429));
    let other = json!({"config": {"core.trust_password": "other"}});
    machine.client.patch::<Value>("/1.0", &other).await.expect("set");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_member_speaks_for_its_own_users_and_for_those_that_are_trusted_and_is_named() {
    let [first, second] = [Machine::start().await, Machine::start().await];
    first.bootstrap("node1").await;
    let section = second.join_section("node2", &first, "sekret");
    second.init(second.join_desired(), section).await.expect("a join");
    let [known, unknown] = ["known", "unknown"].map(|name| certificate::of_machine(name).expect("a certificate"));
    trust(&first, &known).await;
    let print = |pair: &Pair| fingerprint(&pair.certificate).expect("a fingerprint");
    let member = showing(Some(&copied(&second, "server")), &first);
    let (known, unknown) = (print(&known), print(&unknown));
    for (number, (by, is_heard)) in [
        ("unix:1000", true),
        (known.as_str(), true),
        ("member:node2", true),
        (unknown.as_str(), false),
        ("member:node1", false),
        ("unix:root", false),
        ("source:none", false),
        ("reconciler", false),
        ("", false),
    ]
    .into_iter()
    .enumerate()
    {
        let name = format!("p{number}");
        let request = Request::post("/1.0/profiles").header("x-seedbed-on-behalf-of", by);
        let request = request.body(body(json!({ "name": name }).to_string().into())).expect("a request");
        let status = member.exchange(request).await.expect("an answer").status.as_u16();
        assert_eq!(status, if is_heard { 201 } else { 403 }, "on behalf of `{by}`");
        if is_heard {
            let path = format!("/1.0/seedbed/audit?object=profile/{name}");
            let entries: Value = first.client.get(&path).await.expect("entries");
            assert_eq!((&entries[0]["by"], &entries[0]["via"]), (&json!(by), &json!("node2")), "{entries}");
        }
    }
    // A reset names the id of its member, so that another one with the same address refuses it.
    let reset = member.post::<Value>("/internal/cluster/reset", &json!({"id": 99, "held": []})).await;
    assert_eq!(reset.expect_err("refused").status(), Some(421));
    assert!(first.client.cluster().await.expect("the cluster").enabled);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_long_poll_ends_when_its_certificate_is_removed() {
    let machine = Machine::start().await;
    machine.bootstrap("node1").await;
    let pair = certificate::of_machine("watcher").expect("a certificate");
    trust(&machine, &pair).await;
    let client = showing(Some(&pair), &machine);
    let now = client.objects(&[]).await.expect("the objects").revision;
    let waiting = tokio::spawn({
        let client = client.clone();
        async move { client.objects_after(&[], Revision(now.0 + 1000), Duration::from_secs(60)).await }
    });
    tokio::time::sleep(Duration::from_millis(300)).await;
    let print = fingerprint(&pair.certificate).expect("a fingerprint");
    machine.client.delete::<Value>(&format!("/1.0/certificates/{print}")).await.expect("removed");
    let ended = tokio::time::timeout(Duration::from_secs(50), waiting).await.expect("it ends").expect("no panic");
    assert_eq!(ended.expect_err("no objects").status(), Some(403));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_page_of_another_site_does_not_act_with_the_certificate_of_a_browser() {
    let machine = Machine::start().await;
    machine.bootstrap("node1").await;
    let pair = certificate::of_machine("browser").expect("a certificate");
    trust(&machine, &pair).await;
    let client = showing(Some(&pair), &machine);
    let ask = async |method: Method, origin: &str, name: &str| {
        let request = Request::builder().method(method).uri("/1.0/profiles").header("origin", origin);
        let request = request.header("content-type", "text/plain");
        let request = request.body(body(json!({ "name": name }).to_string().into())).expect("a request");
        client.exchange(request).await.expect("an answer").status.as_u16()
    };
    let own = format!("https://{}", machine.address);
    assert_eq!(ask(Method::POST, &own, "own").await, 201);
    for foreign in ["https://evil.example", "null", "http://localhost"] {
        assert_eq!(ask(Method::POST, foreign, "foreign").await, 403, "{foreign}");
    }
    let events = Request::get("/1.0/events").header("origin", "https://evil.example").header("upgrade", "websocket");
    let events = events.header("connection", "upgrade").body(body("".into())).expect("a request");
    assert_eq!(client.exchange(events).await.expect("an answer").status.as_u16(), 403);
}
