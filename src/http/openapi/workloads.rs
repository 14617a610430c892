//! The endpoints of LXD's API for instances, images and volumes.

use schemars::JsonSchema;

use super::cluster::NewName;
use super::endpoint::{ALL_PROJECTS, At, BYTES, Endpoint, FILTER, InlineObject, RECURSION, TARGET, at};
use seedbed_api as api;

/// An image of another server, or one of an instance.
#[derive(JsonSchema)]
#[schemars(untagged)]
#[expect(dead_code, reason = "only its schema is used")]
enum NewImage {
    Pulled(Box<api::ImagesPost>),
    Published(Box<api::PublishPost>),
}

/// All of them.
pub fn endpoints() -> Vec<Endpoint> {
    let instance = at("/instances/{instance}");
    [instances(&instance), inside(&instance), backups(&instance), images(), volumes()].concat()
}

fn instances(one: &At) -> Vec<Endpoint> {
    let (all, snapshots, snapshot) = (at("/instances"), one.join("snapshots"), one.join("snapshots/{snapshot}"));
    vec![
        all.get("List the instances").lists::<api::Instance>().query(&[FILTER, ALL_PROJECTS]),
        all.post("Create, copy or import an instance")
            .query(&[TARGET])
            .takes_bytes()
            .takes::<api::InstancesPost>()
            .operation(),
        one.get("Show an instance").query(&[RECURSION]).returns::<api::Instance>(),
        one.put("Replace an instance, or `restore` a snapshot").takes::<api::InstancePut>().operation(),
        one.patch("Change parts of an instance").takes::<api::InstancePut>().done(),
        one.post("Rename or move an instance").query(&[TARGET]).takes::<api::InstancePost>().operation(),
        one.delete("Delete an instance").operation(),
        one.join("rebuild").post("Rebuild the root").takes::<api::InstanceRebuildPost>().operation(),
        one.join("state").get("Show what an instance uses").returns::<api::InstanceState>(),
        one.join("state").put("Start, stop or freeze an instance").takes::<api::InstanceStatePut>().operation(),
        snapshots.get("List the snapshots").lists::<api::InstanceSnapshot>(),
        snapshots.post("Make a snapshot").takes::<api::InstanceSnapshotsPost>().operation(),
        snapshot.get("Show a snapshot").returns::<api::InstanceSnapshot>(),
        snapshot.put("Change the expiry of a snapshot").takes::<api::InstanceSnapshotPut>().operation(),
        snapshot.patch("Change the expiry of a snapshot").takes::<api::InstanceSnapshotPut>().operation(),
        snapshot.post("Rename a snapshot").takes::<api::InstanceSnapshotPost>().operation(),
        snapshot.delete("Delete a snapshot").operation(),
    ]
}

fn inside(one: &At) -> Vec<Endpoint> {
    let (console, files, log) = (one.join("console"), one.join("files"), one.join("logs/{log}"));
    let path = [("path", "string", "The file.")];
    let templates = one.join("metadata/templates");
    let mut endpoints = vec![
        one.join("exec").post("Run a program").takes::<api::InstanceExecPost>().operation(),
        console.get("Read the console log").media(BYTES),
        console.post("Attach to the console").takes::<api::InstanceConsolePost>().operation(),
        console.delete("Clear the console log").done(),
        files.get("Read a file, a link or a directory").query(&path).returns::<Vec<String>>().media(BYTES),
        files.post("Write a file; X-LXD-* give type, uid, gid and mode").query(&path).takes_bytes().done(),
        files.delete("Delete a file").query(&path).done(),
        one.join("sftp").get("Open an SFTP session, with `Upgrade: sftp`").upgrade(),
        one.join("logs").get("List the logs").returns::<Vec<String>>(),
        log.get("Read a log").media(BYTES),
        log.delete("Delete a log").done(),
        templates.get("List the templates, or read one").query(&path).returns::<Vec<String>>().media(BYTES),
        templates.post("Write a template").query(&path).takes_bytes().done(),
        templates.delete("Delete a template").query(&path).done(),
    ];
    endpoints.extend(one.join("metadata").editable::<InlineObject, InlineObject>("the metadata of an instance"));
    endpoints
}

fn backups(of: &At) -> Vec<Endpoint> {
    let (all, one) = (of.join("backups"), of.join("backups/{backup}"));
    vec![
        all.get("List the backups").lists::<api::Backup>(),
        all.post("Make a backup").takes::<api::BackupsPost>().operation(),
        one.get("Show a backup").returns::<api::Backup>(),
        one.post("Rename a backup").takes::<NewName>().operation(),
        one.delete("Delete a backup").operation(),
        one.join("export").get("Download a backup").media(BYTES),
    ]
}

fn images() -> Vec<Endpoint> {
    let (all, one) = (at("/images"), at("/images/{image}"));
    let (aliases, alias) = (all.join("aliases"), all.join("aliases/{alias}"));
    let mut endpoints = vec![
        all.get("List the images").lists::<api::Image>().query(&[FILTER, ALL_PROJECTS]),
        all.post("Upload, pull or publish an image").takes::<NewImage>().takes_bytes().operation(),
        one.join("refresh").post("Pull the newest version of an image").operation(),
        one.join("secret").post("Make a secret with which another server gets an image").operation(),
        one.delete("Delete an image").operation(),
        one.join("export").get("Download an image").media(BYTES).media(api::multipart::FORM),
        aliases.get("List the aliases").lists::<api::ImageAliasEntry>(),
        aliases.post("Add an alias").takes::<api::ImageAliasEntry>().created(),
        alias.post("Rename an alias").takes::<NewName>().created(),
        alias.delete("Delete an alias").done(),
    ];
    endpoints.extend(one.editable::<api::Image, api::ImagePut>("an image"));
    endpoints.extend(alias.editable::<api::ImageAliasEntry, api::ImageAliasEntry>("an alias"));
    endpoints
}

fn volumes() -> Vec<Endpoint> {
    let all = at("/storage-pools/{pool}/volumes");
    let one = all.join("{type}/{volume}");
    let snapshot = one.join("snapshots/{snapshot}");
    let mut endpoints = vec![
        one.post("Rename or move a volume").takes::<api::StorageVolumePost>().done().operation(),
        one.delete("Delete a volume").done(),
        one.join("state").get("Show the usage of a volume").returns::<InlineObject>(),
        one.join("snapshots").get("List the snapshots").lists::<api::StorageVolumeSnapshot>(),
        one.join("snapshots").post("Make a snapshot").takes::<api::InstanceSnapshotsPost>().operation(),
        snapshot.post("Rename a snapshot").takes::<api::InstanceSnapshotPost>().operation(),
        snapshot.delete("Delete a snapshot").operation(),
        all.post("Create or copy a volume").takes::<api::StorageVolumesPost>().done().operation(),
        all.join("{type}")
            .post("Create, copy or import a volume")
            .takes::<api::StorageVolumesPost>()
            .takes_bytes()
            .done()
            .operation(),
    ];
    endpoints.extend(snapshot.editable::<api::StorageVolumeSnapshot, api::InstanceSnapshotPut>("a snapshot"));
    for all in [all.join("{type}"), all] {
        endpoints.push(all.get("List the volumes").lists::<api::StorageVolume>().query(&[FILTER, ALL_PROJECTS]));
    }
    endpoints.extend(one.editable::<api::StorageVolume, api::StorageVolume>("a volume"));
    endpoints.into_iter().chain(backups(&one)).map(|it| it.query(&[TARGET])).collect()
}
