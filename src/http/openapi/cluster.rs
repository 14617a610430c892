//! The endpoints of LXD's API for the server, the cluster, and what all members share.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde_json::Value;

use super::endpoint::{ALL_PROJECTS, Endpoint, FILTER, InlineObject, RECURSION, TARGET, at};
use seedbed_api as api;
use seedbed_host::hardware::Resources;
use seedbed_kinds::network::Network;
use seedbed_kinds::profile::Profile;
use seedbed_kinds::project::Project;
use seedbed_kinds::storage_pool::StoragePool;
use seedbed_kinds::{self as kinds, Kind, Rename, Resource, Routes};

/// A request for another name.
#[derive(JsonSchema)]
#[expect(dead_code, reason = "only its schema is used")]
pub struct NewName {
    /// The new name.
    name: String,
}

/// All of them.
pub fn endpoints() -> Vec<Endpoint> {
    let generic =
        kinds::all().iter().filter(|it| !it.words().collection.is_empty() && it.handling().routes != Routes::Own);
    let objects = generic.flat_map(|kind| match kind.words().kind {
        Network::KIND => objects::<api::Network, <Network as Resource>::Spec>(*kind),
        Profile::KIND => objects::<api::Profile, <Profile as Resource>::Spec>(*kind),
        Project::KIND => objects::<api::Project, <Project as Resource>::Spec>(*kind),
        StoragePool::KIND => objects::<api::StoragePool, <StoragePool as Resource>::Spec>(*kind),
        _ => objects::<InlineObject, InlineObject>(*kind),
    });
    [server(), members(), activity(), objects.collect(), forwards()].concat()
}

fn forwards() -> Vec<Endpoint> {
    let all = at("/networks/{network}/forwards");
    let one = all.join("{address}");
    let mut endpoints = vec![
        all.post("Create a network forward").takes::<InlineObject>().created(),
        one.delete("Delete a network forward").done(),
    ];
    endpoints.extend(one.editable::<InlineObject, InlineObject>("a network forward"));
    let list = all.get("List the forwards of all members").lists::<InlineObject>();
    endpoints.into_iter().map(|it| it.query(&[TARGET])).chain([list]).collect()
}

fn objects<T: JsonSchema, P: JsonSchema>(kind: &dyn Kind) -> Vec<Endpoint> {
    let (spoken, all) = (kind.words().spoken, at(&format!("/{}", kind.words().collection)));
    let one = all.join(&format!("{{{}}}", spoken.rsplit(' ').next().unwrap_or(spoken)));
    let rename = one.post(&format!("Rename a {spoken}")).takes::<NewName>();
    let everywhere = ("everywhere", "boolean", "Define it on all members and create it, in one step.");
    let mut endpoints = vec![
        all.get(&format!("List the {spoken}s")).lists::<T>().query(&[FILTER, ALL_PROJECTS]),
        all.post(&format!("Create a {spoken}")).takes::<T>().query(&[TARGET, everywhere]).created(),
        if matches!(kind.handling().rename, Rename::InBackground(_)) { rename.operation() } else { rename.created() },
        one.delete(&format!("Delete a {spoken}")).done(),
    ];
    endpoints.extend(one.editable::<T, P>(&format!("a {spoken}")).map(|it| it.query(&[TARGET])));
    let empty = kind.handling().empty_below.iter();
    endpoints.extend(empty.map(|name| one.join(name).get("Always empty").returns::<Vec<Value>>()));
    endpoints
}

fn server() -> Vec<Endpoint> {
    let (certificates, certificate) = (at("/certificates"), at("/certificates/{certificate}"));
    let mut endpoints = vec![
        at("/openapi.json").get("Show this document").media("application/json"),
        at("/metrics").get("Show the metrics of this member").media("application/openmetrics-text"),
        at("/resources").get("Show the hardware of a member").query(&[TARGET]).returns::<Resources>(),
        at("/projects/{project}/state").get("Show the limits of a project").returns::<api::ProjectState>(),
        at("/storage-pools/{pool}/resources")
            .get("Show the usage of a pool")
            .query(&[TARGET])
            .returns::<InlineObject>(),
        at("/networks/{network}/state").get("Show an interface").query(&[TARGET]).returns::<InlineObject>(),
        at("/networks/{network}/leases").get("List the DHCP leases").query(&[TARGET]).returns::<Vec<InlineObject>>(),
        certificates.get("List the trusted certificates").lists::<api::Certificate>().query(&[FILTER]),
        certificates.post("Trust a client, or make a token").takes::<api::CertificateAdd>().created().operation(),
        certificate.delete("Stop trusting a certificate").done(),
    ];
    endpoints.extend(certificate.editable::<api::Certificate, api::Certificate>("a certificate"));
    endpoints
        .extend(at("").editable::<api::ServerInfo, api::ServerPut>("the configuration").map(|it| it.query(&[TARGET])));
    endpoints
}

fn members() -> Vec<Endpoint> {
    let (members, member) = (at("/cluster/members"), at("/cluster/members/{member}"));
    let (groups, group) = (at("/cluster/groups"), at("/cluster/groups/{group}"));
    let mut endpoints = vec![
        at("/cluster").get("Show the cluster").returns::<api::Cluster>(),
        at("/cluster").put("Form, join or leave a cluster").takes::<api::ClusterPut>().operation().done(),
        at("/cluster/certificate").put("Replace the shared certificate").takes::<api::ClusterCertificatePut>().done(),
        members.get("List the members").lists::<api::ClusterMember>().query(&[FILTER]),
        members.post("Make a join token").takes::<api::joining::JoinTokenPost>().operation(),
        member.post("Rename a member").takes::<api::joining::ClusterMemberPost>().done(),
        member.delete("Remove a member").query(&[("force", "boolean", "Even if it does not answer.")]).done(),
        member
            .join("state")
            .post("Evacuate or restore a member")
            .takes::<api::maintenance::ClusterMemberStatePost>()
            .operation(),
        member.join("state").get("Show the load of a member").returns::<InlineObject>(),
        groups.get("List the groups").lists::<api::ClusterGroup>().query(&[FILTER]),
        groups.post("Create a group").takes::<api::ClusterGroup>().created(),
        group.post("Rename a group").takes::<NewName>().created(),
        group.delete("Delete a group").done(),
    ];
    endpoints.extend(member.editable::<api::ClusterMember, api::ClusterMemberPut>("a member"));
    endpoints.extend(group.editable::<api::ClusterGroup, api::ClusterGroupPut>("a group"));
    endpoints
}

fn activity() -> Vec<Endpoint> {
    let (operation, warning) = (at("/operations/{operation}"), at("/warnings/{warning}"));
    let types = ("type", "string", "lifecycle, operation, or both with a comma.");
    let (timeout, secret) = (("timeout", "integer", "In seconds."), ("secret", "string", "One of its `fds`."));
    let mut endpoints = vec![
        at("/events").get("Follow the events of the cluster").query(&[types, ALL_PROJECTS]).websocket(),
        at("/operations")
            .get("List the operations by status")
            .query(&[RECURSION, ALL_PROJECTS])
            .returns::<BTreeMap<String, Vec<Value>>>(),
        operation.get("Show an operation").returns::<api::Operation>(),
        operation.delete("Cancel an operation, or revoke a token").done(),
        operation.join("wait").get("Wait for an operation").query(&[timeout]).returns::<api::Operation>(),
        operation.join("websocket").get("Connect to an operation").query(&[secret]).websocket(),
        at("/warnings").get("List the warnings").lists::<api::Warning>().query(&[FILTER]),
        warning.delete("Hide a warning until its cause comes back").done(),
    ];
    endpoints.extend(warning.editable::<api::Warning, api::WarningPut>("a warning"));
    endpoints
}
