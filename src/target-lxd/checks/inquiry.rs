//! What a plan asks a server beyond its lists of objects.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde_json::Value;
use tokio::time::{Instant, sleep};

use crate::extensions::listed;
use crate::info::Info;
use crate::link::{READ_LIMIT, ServerLink};
use crate::mapping::image::request_source;
use crate::moves::MoveTarget;
use crate::write::control::ApplyControl;
use crate::{paths, planned};
use seedbed_api::paths::{SERVER, escape};
use seedbed_client::{Client, ClientError};
use seedbed_kinds::Resource as _;
use seedbed_kinds::custom_volume::VolumeName;
use seedbed_kinds::directives::IMAGE;
use seedbed_kinds::follow_up::InstanceTurn;
use seedbed_kinds::instance::image_of;
use seedbed_kinds::remote_image::DeclaredImage;
use seedbed_model::{Change, ClusterState, Code, Finding, Key, ProjectName};
use seedbed_plan::{Action, Plan, PlannedChange, effective};
use seedbed_target::TargetError;

/// How long a plan waits for the operations that an earlier apply has begun.
const OPERATIONS_MAX: Duration = Duration::from_secs(60);
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// How many snapshots or backups a finding names.
const NAMED_MAX: usize = 5;

/// The findings that bar changes of a plan.
pub async fn of_plan(
    link: &ServerLink,
    info: &Info,
    plan: &Plan,
    state: &ClusterState,
) -> Result<Vec<Finding>, TargetError> {
    let client = link.client.with_timeout(READ_LIMIT);
    let unknown =
        |error: ClientError| TargetError::not_ready(format!("the state of {} is unknown: {error}", link.server));
    let mut findings = of_roots(&client, plan, state).await.map_err(unknown)?;
    for change in plan.changes.iter().filter(|change| moves_files(change, state)) {
        let found = backups(&client, &change.stored_key(), info).await.map_err(unknown)?;
        findings.extend(found.map(|finding| Finding { place: change.at.clone(), ..finding }));
    }
    Ok(findings)
}

/// The findings for the new roots of a plan that the server is sure to refuse.
async fn of_roots(client: &Client, plan: &Plan, state: &ClusterState) -> Result<Vec<Finding>, ClientError> {
    let gets_root = |it: &&PlannedChange| {
        effective::is_instance(&it.key) && (it.action == Action::Create || it.is_rebuild()) && it.kept_data().is_none()
    };
    let changes: Vec<&PlannedChange> = plan.changes.iter().filter(gets_root).collect();
    let writes = if changes.is_empty() { BTreeMap::new() } else { planned::writes(plan) };
    let mut findings = Vec::new();
    for change in changes {
        let Some(Change::Put(put)) = writes.get(&change.key) else { continue };
        let name = InstanceTurn::of(&put.spec)
            .and_then(|turn| turn.rebuild)
            .unwrap_or_else(|| put.spec.text(IMAGE).to_owned());
        let mut found = Vec::new();
        if !is_known(&change.key, &name, plan, state) {
            found.extend(missing_image(client, &change.key, &name).await?);
        }
        let may_delete = state.get(&change.stored_key()).is_some_and(|stored| stored.management.may_delete)
            || put.management.as_ref().is_some_and(|management| management.may_delete);
        if change.is_rebuild() && !may_delete {
            found.extend(snapshots(client, &change.stored_key()).await?);
        }
        findings.extend(found.into_iter().map(|finding| Finding { place: change.at.clone(), ..finding }));
    }
    Ok(findings)
}

/// Whether the state has an image, or the plan brings it. A new project may share the images of the default project.
fn is_known(instance: &Key, name: &str, plan: &Plan, state: &ClusterState) -> bool {
    let declares = |project: &ProjectName| {
        let key = Key::in_project(DeclaredImage::KIND, project, name);
        plan.changes.iter().any(|it| it.key == key && it.action != Action::Delete)
    };
    let mut project =
        plan.changes.iter().filter(|it| seedbed_kinds::project_of(&it.key).as_ref() == Some(&instance.project));
    let may_share = project.any(|it| it.fields.iter().any(|field| field.path == "config.features.images"));
    let in_default = Key { project: ProjectName::default(), ..instance.clone() };
    image_of(instance, name, state).is_ok()
        || may_share && image_of(&in_default, name, state).is_ok()
        || declares(&instance.project)
        || declares(&ProjectName::default())
}

/// Only the server's own answer counts: its list of images may be incomplete.
async fn missing_image(client: &Client, instance: &Key, name: &str) -> Result<Option<Finding>, ClientError> {
    let source = request_source(name);
    let below = match (source.get("server"), source.get("alias")) {
        (None, Some(_)) => "images/aliases",
        (None, None) if !name.is_empty() => "images",
        _ => return Ok(None),
    };
    match client
        .get::<Value>(&format!("{SERVER}/{below}/{}{}", escape(name), paths::query(&instance.project, None)))
        .await
    {
        Err(error) if error.status() == Some(404) => {
            let text =
                format!("{instance} names the image `{name}`, which neither exists in its project nor is declared");
            Ok(Some(
                Code::UnknownReference
                    .error(text)
                    .helping("correct the name, declare the image under `images`, or import it"),
            ))
        }
        Err(error) if error.status().is_none() => Err(error),
        _ => Ok(None),
    }
}

/// The snapshots of an instance stay with its earlier root, and are destroyed with that. `rebuild: allow` does not cover them.
async fn snapshots(client: &Client, instance: &Key) -> Result<Option<Finding>, ClientError> {
    let urls: Option<Vec<String>> = client.get(&paths::below_object(instance, "/snapshots", None)).await?;
    Ok(urls.filter(|urls| !urls.is_empty()).map(|urls| {
        Code::NotAppliedToLxd
            .error(format!(
                "{instance}: a rebuild would give up its snapshots together with its root: {}",
                names(&urls)
            ))
            .helping("declare it with `delete: allow`, delete the snapshots, or keep its `image`")
    }))
}

/// Whether a change moves an instance or a volume to another pool or member.
fn moves_files(change: &PlannedChange, state: &ClusterState) -> bool {
    let has_files = effective::is_instance(&change.key) || VolumeName::of(&change.key).is_some();
    change.action == Action::Update
        && has_files
        && state.get(&change.stored_key()).is_some_and(|stored| MoveTarget::of(change, stored).is_move())
}

/// The finding for an object with staged backups. A server moves by copying and deleting, which deletes them too.
/// The server itself refuses that only when an instance moves to another member.
async fn backups(client: &Client, key: &Key, info: &Info) -> Result<Option<Finding>, ClientError> {
    let path = |below: &str| paths::below_object(key, below, key.location.as_ref().filter(|_| info.is_clustered));
    let urls = client.get::<Option<Vec<String>>>(&path("/backups")).await?.unwrap_or_default();
    Ok(urls.first().map(|first| {
        let (server, program) = (info.display_name(), info.client_program());
        let first = path(&format!("/backups/{}", last_segment(first)));
        Code::NotAppliedToLxd
            .error(format!("{key}: {server} cannot keep staged backups through a move, and it has {}", names(&urls)))
            .helping(format!(
                "download those that you need, and delete each: {program} query --wait -X DELETE '{first}'"
            ))
    }))
}

fn names(urls: &[String]) -> String {
    let mut names: Vec<String> = urls.iter().take(NAMED_MAX).map(|url| format!("`{}`", last_segment(url))).collect();
    names.extend((urls.len() > NAMED_MAX).then(|| format!("{} more", urls.len() - NAMED_MAX)));
    listed(&names)
}

fn last_segment(url: &str) -> &str {
    url.split('?').next().and_then(|path| path.rsplit('/').next()).unwrap_or_default()
}

/// A server goes on with an operation when its client is gone. Waits for those on these objects, and returns whether there were any.
pub async fn wait_for_operations(link: &ServerLink, keys: &[Key], control: &ApplyControl) -> Result<bool, TargetError> {
    let (client, begun) = (link.client.with_timeout(READ_LIMIT), Instant::now());
    let mut open = operations(&client, keys).await?;
    let Some(key) = open.values().next() else { return Ok(false) };
    let seconds = OPERATIONS_MAX.as_secs();
    control.report(&format!("Waiting up to {seconds} s for an operation on {key} that another apply has begun."));
    while let Some(key) = open.values().next() {
        if begun.elapsed() >= OPERATIONS_MAX {
            let text = format!(
                "an operation on {key} that another apply has begun has not ended in {seconds} s: apply again later"
            );
            return Err(TargetError::not_ready(text));
        }
        control.check()?;
        sleep(POLL_INTERVAL).await;
        let running = operations(&client, keys).await?;
        open.retain(|id, _| running.contains_key(id));
    }
    Ok(true)
}

/// The running tasks on some objects by their ids. Those of an `exec` or a console are none.
async fn operations(client: &Client, keys: &[Key]) -> Result<BTreeMap<String, Key>, ClientError> {
    let keys: BTreeSet<Key> = keys.iter().map(Key::unlocated).collect();
    let mut found = BTreeMap::new();
    for project in keys.iter().map(|key| &key.project).collect::<BTreeSet<_>>() {
        let path = format!("{SERVER}/operations{}&recursion=1", paths::query(project, None));
        let all: Value = match client.get(&path).await {
            // The project may not exist yet.
            Err(error) if error.status().is_some() => continue,
            answer => answer?,
        };
        for operation in all["running"].as_array().into_iter().flatten().filter(|it| it["class"] == "task") {
            let lists = operation["resources"].as_object().into_iter().flat_map(|it| it.values());
            // Since LXD 6.8, an operation names its object in its metadata.
            let urls = lists.filter_map(Value::as_array).flatten().chain([&operation["metadata"]["entity_url"]]);
            let urls = urls.filter_map(Value::as_str);
            let mut objects = urls.filter_map(paths::key_of).map(|key| Key { project: project.clone(), ..key });
            found.extend(objects.find(|key| keys.contains(key)).map(|key| (operation["id"].to_string(), key)));
        }
    }
    Ok(found)
}
