//! Makes a bootstrap or a join. A join token goes from the cluster to the joining server, and nowhere else.

use std::error::Error;
use std::time::{Duration, Instant};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use hyper::Method;
use serde_json::{Value, json};

use super::contents::without_created_keys;
use super::operations::{is_forming, is_joining};
use super::pins::{ClusterPins, PROOF_KEY};
use super::step::{CLUSTER_KEY, FormationStep, LISTEN_KEY};
use crate::enrol::has_token_field;
use crate::info::Info;
use crate::link::{READ_LIMIT, ServerLink};
use crate::paths::of_collection;
use crate::write::control::ApplyControl;
use crate::write::requests::{delete, write};
use seedbed_api::paths::{self, CERTIFICATES, CLUSTER, MEMBERS, OPERATIONS, SERVER};
use seedbed_client::{Client, ClientError, der_of};
use seedbed_kinds::Resource as _;
use seedbed_kinds::network_zone::NetworkZone;
use seedbed_model::{MemberName, with_port};
use seedbed_target::{Outage, TargetError, TargetErrorKind};

/// How long a new member may take to answer through the cluster.
const MEMBER_WAIT_MAX: Duration = Duration::from_secs(300);
const POLL_INTERVAL: Duration = Duration::from_millis(250);

type FormationResult = Result<(), Box<dyn Error + Send + Sync>>;

pub async fn step(
    step: &FormationStep,
    (link, pins, control): (&ServerLink, &ClusterPins, &ApplyControl),
) -> Result<(), TargetError> {
    control.check()?;
    let cluster = link.client.with_timeout(READ_LIMIT);
    let work = async {
        if step.is_bootstrap { bootstrap(step, &cluster, pins).await } else { join(step, &cluster, pins).await }
    };
    control.reporting(format!("Waiting for {step}."), work).await.map_err(|cause| {
        TargetError::new(TargetErrorKind::Unavailable(Outage::Failed), format!("{step} has failed: {cause}"))
    })?;
    control.report(&format!("Finished {step}."));
    Ok(())
}

async fn bootstrap(step: &FormationStep, cluster: &Client, pins: &ClusterPins) -> FormationResult {
    let member = &step.member;
    let proof = cluster.socket().is_none().then(|| pins.new_proof(cluster)).transpose()?;
    let address = member.value(CLUSTER_KEY).is_none().then(|| member.address.clone());
    listen(step).await?;
    for (key, value) in [(CLUSTER_KEY, &address), (PROOF_KEY, &proof)] {
        if let Some(value) = value {
            set(cluster, key, value).await?;
        }
    }
    let sent = write(cluster, Method::PUT, CLUSTER, &json!({ "enabled": true, "server_name": member.name })).await;
    wait_for_member(step, (cluster, proof.is_some().then_some(pins)), sent).await?;
    let server: Value = cluster.get(SERVER).await?;
    pins.expect(&member.client, text(&server["environment"]["certificate"]))?;
    Ok(remove_proof(cluster, &server).await?)
}

async fn join(step: &FormationStep, cluster: &Client, pins: &ClusterPins) -> FormationResult {
    let (member, server) = (&step.member, cluster.get::<Value>(SERVER).await?);
    remove_proof(cluster, &server).await?;
    let certificate = text(&server["environment"]["certificate"]);
    pins.expect(&member.client, certificate)?;
    listen(step).await?;
    for zone in step.zones.iter().filter(|zone| !member.snapshot.objects.contains_key(&NetworkZone::key(zone))) {
        let collection = of_collection(&NetworkZone::key(zone), None);
        write(&member.client, Method::POST, &collection, &json!({ "name": zone })).await?;
    }
    if let Some(client) = &step.client {
        let der = STANDARD.encode(der_of(&client.certificate).unwrap_or_default());
        let entry = json!({ "type": "client", "name": client.name, "certificate": der });
        write(cluster, Method::POST, CERTIFICATES, &entry).await?;
    }
    let issued: Value = cluster.post(MEMBERS, &json!({ "server_name": member.name })).await?;
    let token = token(&member.name, &issued["metadata"]);
    let token_field = if has_token_field(&member.snapshot.info) { "cluster_token" } else { "cluster_password" };
    let request = json!({
        "enabled": true, "server_name": member.name, "server_address": member.address,
        "cluster_address": with_port(text(&server["config"][CLUSTER_KEY])),
        "cluster_certificate": certificate, token_field: token,
        "member_config": member_config(step),
    });
    let sent = write(&member.client, Method::PUT, CLUSTER, &request).await;
    let joined = wait_for_member(step, (cluster, None), sent).await;
    let _a_used_token_is_gone = delete(cluster, &format!("{OPERATIONS}/{}", text(&issued["id"]))).await;
    if joined.is_err() && is_standalone(&member.client).await {
        undo_join(step, cluster).await;
    }
    joined.map_err(|cause| cause.to_string().replace(&token, "(secret)").into())
}

/// Lets a server listen. LXD stores an address even if it cannot listen on it.
async fn listen(FormationStep { member, listen, .. }: &FormationStep) -> Result<(), ClientError> {
    let Some(address) = listen else { return Ok(()) };
    let outcome = set(&member.client, LISTEN_KEY, address).await;
    if outcome.is_err() {
        drop(set(&member.client, LISTEN_KEY, member.value(LISTEN_KEY).unwrap_or_default()).await);
    }
    outcome
}

/// After a failed join, the cluster still trusts the server, and that keeps its addresses. A corrected `address` would be refused.
/// The pools and networks that Incus has created stay: deleting a shared pool would destroy the storage of the cluster.
async fn undo_join(FormationStep { member, client, .. }: &FormationStep, cluster: &Client) {
    if let Some(client) = client {
        drop(delete(cluster, &format!("{CERTIFICATES}/{}", client.fingerprint)).await);
    }
    let path = format!("{CERTIFICATES}/{}", member.snapshot.info.fingerprint);
    if cluster.get::<Value>(&path).await.is_ok_and(|entry| entry["name"] == member.name.as_str()) {
        drop(delete(cluster, &path).await);
    }
    for key in [CLUSTER_KEY, LISTEN_KEY] {
        drop(set(&member.client, key, member.value(key).unwrap_or_default()).await);
    }
}

fn token(member: &MemberName, issued: &Value) -> String {
    let content = json!({
        "server_name": member, "fingerprint": issued["fingerprint"], "addresses": issued["addresses"],
        "secret": issued["secret"], "expires_at": issued["expiresAt"],
    });
    STANDARD.encode(content.to_string())
}

fn member_config(step: &FormationStep) -> Vec<Value> {
    let mut entries = Vec::new();
    for (object, config) in &step.member_config {
        for (key, value) in without_created_keys(object, config, &step.member).iter() {
            entries.push(json!({ "entity": object.kind, "name": object.name, "key": key, "value": value }));
        }
    }
    entries
}

/// Halfway, a server changes its certificate and its trust store. So the cluster tells the result if the server no longer does.
async fn wait_for_member(
    FormationStep { member, .. }: &FormationStep,
    (cluster, pins): (&Client, Option<&ClusterPins>),
    sent: Result<(), ClientError>,
) -> FormationResult {
    let begun = Instant::now();
    while begun.elapsed() < MEMBER_WAIT_MAX {
        if let Err(error) = &sent
            && (!matches!(error.status(), None | Some(401 | 403 | 404)) || is_standalone(&member.client).await)
        {
            return Err(error.to_string().into());
        }
        let is_pinned = match pins {
            Some(pins) => pins.follow(cluster).await,
            None => true,
        };
        if is_pinned && has_member(cluster, &member.name).await {
            return Ok(());
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    let (seconds, program) = (MEMBER_WAIT_MAX.as_secs(), member.snapshot.info.client_program());
    Err(format!("it has not answered as a member within {seconds} s: see `{program} cluster list`").into())
}

async fn has_member(cluster: &Client, name: &MemberName) -> bool {
    let record = cluster.get::<Value>(&paths::member(name)).await;
    record.is_ok_and(|it| it["status"] == "Online" && !is_joining(&it))
        && Info::query(cluster, Some(name.as_str())).await.is_ok()
}

async fn is_standalone(client: &Client) -> bool {
    matches!(is_forming(client).await, Ok(false))
        && Info::query(client, None).await.is_ok_and(|info| info.is_trusted && !info.is_clustered)
}

/// The proof may be that of a killed apply.
async fn remove_proof(cluster: &Client, server: &Value) -> Result<(), ClientError> {
    if server["config"][PROOF_KEY].is_null() { Ok(()) } else { set(cluster, PROOF_KEY, "").await }
}

/// Unlike that of most objects, the `PATCH` of a server keeps its other keys.
async fn set(client: &Client, key: &str, value: &str) -> Result<(), ClientError> {
    write(client, Method::PATCH, SERVER, &json!({ "config": { key: value } })).await
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}
