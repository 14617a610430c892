//! What a server cannot do, or Seedbed cannot do there. It is found before the first write.

use std::collections::BTreeSet;

use serde_json::Value;

use crate::checks::renames;
use crate::extensions::{absent, listed};
use crate::mapping::instance::STATE;
use crate::moves::MoveTarget;
use crate::records::inventory::declarations;
use crate::references::kind_named_in;
use crate::snapshot::access::CLUSTER_TARGET;
use crate::snapshot::guest_files::PERMISSIONS;
use crate::snapshot::{ServerSnapshot, is_on_all_members, users};
use crate::{mapping, paths, records};
use seedbed_host::RemoteImage;
use seedbed_kinds::bucket_key::BucketKey;
use seedbed_kinds::certificate::{Certificate, is_for_plans};
use seedbed_kinds::data::DELETE_PROTECTION;
use seedbed_kinds::directives::IMAGE;
use seedbed_kinds::instance::service::{FILES, files};
use seedbed_kinds::instance::{Instance, OciImage, PowerState, power};
use seedbed_kinds::network::Network;
use seedbed_kinds::network_acl::{self, NetworkAcl};
use seedbed_kinds::profile::is_heritable;
use seedbed_kinds::storage_pool::StoragePool;
use seedbed_kinds::{self as kinds, Resource as _};
use seedbed_model::{
    ClusterState, Code, Declared, Desired, Finding, Key, Leftover, MemberName, Object, Severity, printable, read_bool,
    words,
};
use seedbed_plan::{Action, FieldChange, Plan, PlannedChange, effective};
use seedbed_target::TargetError;

/// The hint for a declared member that a plan does not add.
pub(crate) const HOW_TO_JOIN: &str = "`seedbed apply` of the whole manifest adds the members that have a `remote`";

/// Findings for what this server cannot do, where the table of extensions does not tell.
pub fn impossible(desired: &Desired, snapshot: &ServerSnapshot) -> Vec<Finding> {
    let info = &snapshot.info;
    let drivers: Vec<String> = info.drivers.iter().map(|driver| format!("`{driver}`")).collect();
    let mut findings = Vec::new();
    for (key, declared) in &desired.objects {
        let driver = declared.spec.text("driver");
        if key.kind.as_str() == StoragePool::KIND && !drivers.is_empty() && !info.drivers.contains(driver) {
            let text = format!("{key}: {} on {} cannot use the driver `{driver}`", info.display_name(), info.name);
            findings.push(
                Finding { place: Some(declared.place(&["driver"])), ..Code::ServerCannotCreate.error(text) }
                    .helping(format!("it has {}; others need their tools on the host", listed(&drivers))),
            );
        }
        let is_machine = effective::is_instance(key) && declared.spec.text("type") == "virtual-machine";
        let is_new_machine = is_machine && !snapshot.objects.contains_key(key);
        // Another member of a cluster may have what this one lacks.
        if is_new_machine && info.lacks_machines && !info.is_clustered {
            let text = format!("{key}: {} on {} cannot run virtual machines", info.display_name(), info.name);
            let help = "its host needs KVM and QEMU; its log says what is missing";
            findings.push(Code::ServerCannotCreate.error(text).at(declared.place(&["type"])).helping(help));
        }
        for (field, extension) in needed_extensions(key, declared).filter(|(_, it)| !info.extensions.contains(*it)) {
            let finding = absent(&format!("{key}: this `{field}`"), extension, &[info.display_name()], Severity::Error);
            findings.push(finding.at(declared.place(&[field])));
        }
        for (path, _) in files::of(&declared.spec).iter().filter(|(_, file)| file.attributes().2 & !PERMISSIONS != 0) {
            let text = format!("{key}: the API of {} sets no setuid, setgid or sticky bit", info.display_name());
            let help = format!("declare the mode of {} without it", printable(path));
            findings.push(Code::NotAppliedToLxd.error(text).at(declared.place(&[FILES, path, "mode"])).helping(help));
        }
        if key.kind.as_str() == Network::KIND && snapshot.interfaces.contains(&key.name) {
            let text = format!(
                "{key}: the host of {} has an interface of this name, which {} does not manage",
                info.name,
                info.display_name()
            );
            findings.push(
                Finding { place: Some(declared.place(&["name"])), ..Code::ServerCannotCreate.error(text) }
                    .helping("choose another name, or remove the interface"),
            );
        }
    }
    findings
}

/// The fields of a declaration that need an extension, each with it.
fn needed_extensions(key: &Key, declared: &Declared) -> impl Iterator<Item = (&'static str, &'static str)> {
    let newer = mapping::of(key).map(|api| api.newer_fields).unwrap_or_default().iter().copied();
    let of_registry = OciImage::is_meant_by(declared.spec.text(IMAGE)).then_some((IMAGE, "instance_oci"));
    newer.filter(|(field, _)| !declared.spec.text(field).is_empty()).chain(of_registry)
}

/// The finding for a declaration that Seedbed does not apply to this server.
pub(crate) fn not_applied(key: &Key, declared: &Declared, snapshot: &ServerSnapshot) -> Option<Finding> {
    let info = &snapshot.info;
    let (server, spoken) = (info.display_name(), kinds::of(key).map_or("object", |kind| kind.words().spoken));
    let refusal = |text: String| Code::NotAppliedToLxd.error(format!("{key}: {text}"));
    let finding = match mapping::of(key) {
        _ if records::is_record(key) => refusal("Seedbed keeps its records in profiles of such names".to_owned()),
        _ if records::kept::id_of(key).is_some() => refusal("Seedbed gives such names to kept data".to_owned()),
        Some(_) if !snapshot.access.may_write(key) => {
            refusal("this client is restricted to projects, and may change only the objects in those".to_owned())
        }
        Some(api) if api.is(Certificate::KIND) && declared.spec.text("type") == mapping::certificate::OF_MEMBER => {
            refusal("a cluster manages the certificates of its members by itself".to_owned())
        }
        Some(_) if is_for_plans(key, &declared.spec) => {
            refusal(format!("{server} has no certificates of the type `plan`"))
        }
        Some(api) if api.is_on(info) => return None,
        Some(api) if api.needs_cluster && !info.is_clustered => {
            refusal(format!("{server} is not a cluster, so it has no {spoken}")).helping(HOW_TO_JOIN)
        }
        Some(api) => absent(&key.to_string(), api.extension.unwrap_or_default(), &[server], Severity::Error),
        None => refusal(format!("{server} has no {spoken}")),
    };
    Some(finding.at(declared.at.clone()).helping(format!("to apply the rest: --exclude {key}")))
}

/// Fails for the first object of a rollback that cannot be planned without a member that has not answered.
pub(crate) fn unknown_members(
    desired: &Desired,
    state: &ClusterState,
    snapshot: &ServerSnapshot,
) -> Result<(), TargetError> {
    for member in snapshot.unknown.keys() {
        let needs = |(key, declared): &(&Key, &Declared)| match state.get(key) {
            _ if **key == Key::server() => !declared.members.is_empty(),
            _ if is_on_all_members(key) => true,
            Some(stored) => key.kind.as_str() == Instance::KIND && stored.placements.contains_key(member),
            None => state.get(&(*key).clone().located(member)).is_none() && declared.members.contains_key(member),
        };
        if let Some((key, _)) = desired.objects.iter().find(needs) {
            return Err(unknown_member(member, &format!("plan {key}"), snapshot));
        }
    }
    Ok(())
}

/// The error for something that needs a member which has not answered.
pub(crate) fn unknown_member(member: &MemberName, doing: &str, snapshot: &ServerSnapshot) -> TargetError {
    let why = snapshot.unknown.get(member).map_or("", String::as_str);
    let text = format!("cannot {doing}: the state of the member {member} is unknown, because {why}");
    let finding = Code::MemberStateUnknown.error(text.clone()).helping("run the command again when the member answers");
    TargetError::not_ready(text).with_findings(vec![finding])
}

/// Findings for declarations of the usual `content_type` or `type` where an object has another. The planner cannot see them,
/// because the usual values count as undeclared. `desired` is as it was written.
pub(crate) fn retyped(desired: &Desired, state: &ClusterState) -> Vec<Finding> {
    let declarations = declarations(desired, state);
    let finding = |stored: &Object| {
        let declared = declarations.get(&stored.key).or_else(|| declarations.get(&stored.key.unlocated()))?;
        let (field, usual) = mapping::USUAL_TYPES
            .into_iter()
            .find(|(field, usual)| declared.spec.text(field) == *usual && !stored.spec.text(field).is_empty())?;
        Some(fixed(&stored.key, field, stored.spec.text(field), usual).at(declared.place(&[field])))
    };
    state.objects.values().filter_map(finding).collect()
}

fn fixed(key: &Key, field: &str, old: &str, new: &str) -> Finding {
    Code::ImpossibleChange
        .error(format!("{key}: `{field}` cannot be changed from {old} to {new}"))
        .helping("declare another object, or delete this one and apply again")
}

/// Findings for the changes that the planner allows, and that the server would refuse or ignore.
pub(crate) fn of_changes(
    plan: &Plan,
    desired: &Desired,
    state: &ClusterState,
    snapshot: &ServerSnapshot,
) -> Vec<Finding> {
    let finding = |change: &PlannedChange| {
        let finding = match change.action {
            Action::Adopt | Action::Delete | Action::Recreate | Action::Refused => None,
            _ => unsupported(change, state, snapshot)
                .or_else(|| renames::refusal(change, state, snapshot))
                .or_else(|| dangling(change, plan, desired, state))
                .or_else(|| missing_subject(change, desired, state))
                .or_else(|| unclear_bucket(change, plan, state))
                .or_else(|| blocked_target(change, state, snapshot))
                .or_else(|| pull_by_address(change, desired, snapshot)),
        };
        Some(Finding { place: change.at.clone(), ..finding? })
    };
    plan.changes.iter().filter_map(finding).collect()
}

/// The deletions of objects that the server protects or knows to be in use, each with its note.
pub(crate) fn used_deletions(plan: &Plan, snapshot: &ServerSnapshot) -> Vec<(Key, Finding)> {
    // The server names the users as it has them now, before any rename.
    let written = || plan.changes.iter().filter(|change| change.action != Action::Adopt);
    let changed: BTreeSet<Key> = written().map(|change| change.stored_key().unlocated()).collect();
    // It also names the instances that use an object through a profile.
    let profiles =
        written().filter_map(|change| snapshot.objects.get(&change.stored_key()).filter(|_| is_heritable(&change.key)));
    let with_heirs: BTreeSet<Key> =
        profiles.flat_map(|profile| users(&profile.shared)).chain(changed.iter().cloned()).collect();
    let released_by = |key: &Key| if is_heritable(key) { &changed } else { &with_heirs };
    let deleted = plan.changes.iter().filter(|change| change.action == Action::Delete);
    deleted.filter_map(|it| Some((it.key.clone(), in_use(&it.key, released_by(&it.key), snapshot)?))).collect()
}

/// The note for an object that a plan would prune otherwise.
pub(crate) fn not_pruned(key: &Key, why: &str) -> Finding {
    Leftover::held_back(key, &format!(": {why}"))
}

fn in_use(key: &Key, changed: &BTreeSet<Key>, snapshot: &ServerSnapshot) -> Option<Finding> {
    let kept = |why: &str| not_pruned(key, why);
    let note = |user: &str| kept(&format!("{user} uses it"));
    let protection = snapshot.objects.get(key)?.shared["expanded_config"][DELETE_PROTECTION].as_str();
    if protection.and_then(read_bool) == Some(true) {
        return Some(kept(&format!("it has `{DELETE_PROTECTION}`; to delete it, unset that key first")));
    }
    if snapshot.own_certificate.as_ref() == Some(key) {
        return Some(note("this client"));
    }
    let urls = snapshot.objects.get(key)?.shared["used_by"].as_array()?.iter().filter_map(Value::as_str);
    // A snapshot goes with its instance or volume, and a pool deletes its copies of images.
    let user = paths::user_of;
    let stays = |url: &&str| {
        let is_cache = key.kind.as_str() == StoragePool::KIND && url.starts_with("/1.0/images/");
        !is_cache && user(url).is_none_or(|user| !changed.contains(&user))
    };
    let users: BTreeSet<String> =
        urls.filter(stays).map(|url| user(url).map_or_else(|| url.to_owned(), |it| it.to_string())).collect();
    Some(note(users.first()?))
}

fn unsupported(change: &PlannedChange, state: &ClusterState, snapshot: &ServerSnapshot) -> Option<Finding> {
    let (key, old, server) = (&change.key, change.stored_key(), snapshot.info.display_name());
    let stored = state.get(&old)?;
    if let Some(field) = change.fields.iter().find(|field| field.path == mapping::CONTENT_TYPE) {
        let [old, new] = [&field.before, &field.after].map(|value| value.as_deref().unwrap_or(mapping::FILESYSTEM));
        return Some(fixed(key, field.path.as_str(), old, new));
    }
    if let Some(field) = change.fields.iter().find(|it| it.path == "type" && it.before.is_some()) {
        let [old, new] = [&field.before, &field.after].map(|value| value.as_deref().unwrap_or_default());
        return Some(fixed(key, field.path.as_str(), old, new));
    }
    if let Some(field) = change.fields.iter().find(|field| field.path == "driver" && field.before.is_some()) {
        let text = format!(
            "{key}: its creation with the driver {} has begun, and {server} keeps that driver",
            field.before.as_deref()?
        );
        let help = format!(
            "delete what was begun, and apply again: {} storage delete {}",
            snapshot.info.client_program(),
            key.name
        );
        return Some(Code::ImpossibleChange.error(text).helping(help));
    }
    let target = MoveTarget::of(change, stored);
    let text = if let Some(obstacle) = target.obstacle(change, &snapshot.info) {
        obstacle
    } else if snapshot.own_certificate.as_ref() == Some(key) && change.fields.iter().any(limits_access) {
        "this client would lose its own access: apply it with another certificate, or on the socket".to_owned()
    } else if stops_ephemeral(change, stored) {
        format!(
            "{server} deletes an ephemeral instance when it stops: apply it without `ephemeral` first, or delete it"
        )
    } else if resizes_pool(change) && !snapshot.info.extensions.contains("storage_pool_loop_resize") {
        format!("{server} would store the new `size`, and leave the pool as it is: declare the old one")
    } else {
        return None;
    };
    Some(Code::NotAppliedToLxd.error(format!("{key}: {text}")))
}

/// The creation and the move of an instance in a cluster name its member, because the plan has chosen it.
fn blocked_target(change: &PlannedChange, state: &ClusterState, snapshot: &ServerSnapshot) -> Option<Finding> {
    let (key, project) = (&change.key, &change.key.project);
    if !effective::is_instance(key) || !snapshot.info.is_clustered || snapshot.access.may_target(project) {
        return None;
    }
    let is_placed =
        state.get(&change.stored_key()).is_none_or(|stored| MoveTarget::of(change, stored).member.is_some());
    let client = snapshot.info.client_program();
    is_placed.then(|| {
        Code::NotAppliedToLxd
            .error(format!(
                "{key}: the plan has to choose its member, but restricted clients may not do so in the project {project}"
            ))
            .helping(format!(
                "an administrator can allow it: {}",
                words!("{} project set {} {}=allow", client, project, CLUSTER_TARGET).line()
            ))
    })
}

/// A server with image registries expects the name of one, and may ignore or refuse the address in a request.
fn pull_by_address(change: &PlannedChange, desired: &Desired, snapshot: &ServerSnapshot) -> Option<Finding> {
    let (key, is_instance) = (&change.key, effective::is_instance(&change.key));
    let may_pull = !is_instance || change.action == Action::Create || change.is_rebuild();
    if !may_pull || !snapshot.info.extensions.contains("image_registries") {
        return None;
    }
    let spec = &desired.objects.get(key)?.spec;
    let name = if is_instance { spec.text(IMAGE) } else { spec.text("source") };
    let RemoteImage { server, alias, .. } = name.parse::<RemoteImage>().ok()?;
    Some(Code::ServerCannotCreate.warning(format!(
        "{key}: the server uses image registries, and may not pull from {server}; if it fails, use a local alias: {}",
        words!("lxc image copy REGISTRY:{} REMOTE: --alias NAME", alias).line()
    )))
}

fn resizes_pool(change: &PlannedChange) -> bool {
    let mut own = change.members.iter().flat_map(|row| &row.fields);
    change.action == Action::Update
        && is_on_all_members(&change.key)
        && own.any(|field| field.path == "size" && field.before.is_some())
}

fn limits_access(field: &FieldChange) -> bool {
    field.path == "restricted" && field.after.as_deref() == Some("true")
}

/// Whether a change stops an instance that is ephemeral, or that it makes so. A rename, a move and a rebuild stop it too.
fn stops_ephemeral(change: &PlannedChange, stored: &Object) -> bool {
    let becomes =
        |path: &str, value: &str| change.fields.iter().any(|it| it.path == path && it.after.as_deref() == Some(value));
    let is_ephemeral = stored.spec.0.get("ephemeral").is_some_and(|it| it == true) || becomes("ephemeral", "true");
    let stops = change.earlier_key().is_some()
        || MoveTarget::of(change, stored).is_move()
        || change.is_rebuild()
        || becomes(STATE, PowerState::Stopped.word());
    is_ephemeral && stops && power::is_up(stored)
}

/// An address set or another ACL that a changed ACL names, and that will not exist.
fn missing_subject(change: &PlannedChange, desired: &Desired, state: &ClusterState) -> Option<Finding> {
    let declared = desired.objects.get(&change.key).filter(|_| NetworkAcl::is(&change.key))?;
    let exists = |named: &Key| {
        let effective = kinds::instance::effective(named, state);
        desired.objects.contains_key(named)
            || desired.objects.contains_key(&effective)
            || state.get(&effective).is_some()
    };
    let sets = kinds::references(&change.key, &declared.spec);
    let acls = network_acl::named_in_rules(&change.key, &declared.spec).into_iter().map(|need| need.key);
    let missing = sets.into_iter().chain(acls).find(|named| !exists(named))?;
    Some(Code::UnknownReference.error(format!("{} names {missing}, which neither exists nor is declared", change.key)))
}

/// The bucket of a changed key, unless exactly one will exist.
fn unclear_bucket(change: &PlannedChange, plan: &Plan, state: &ClusterState) -> Option<Finding> {
    let (key, named) = (&change.key, BucketKey::bucket_of(&change.key)?);
    let planned = plan.changes.iter().map(|change| &change.key).filter(|bucket| bucket.unlocated() == named);
    let buckets: BTreeSet<&Key> = mapping::bucket_key::buckets(key, state).into_iter().chain(planned).collect();
    match buckets.len() {
        0 => Some(Code::UnknownReference.error(format!("{key} names {named}, which neither exists nor is declared"))),
        1 => None,
        _ => {
            let error = Code::NotAppliedToLxd.error(format!("{key} names {named}, which several members have"));
            Some(error.helping("give that bucket one member under `members`"))
        }
    }
}

/// An ACL or a zone that a changed key names, and that will not exist.
fn dangling(change: &PlannedChange, plan: &Plan, desired: &Desired, state: &ClusterState) -> Option<Finding> {
    change.fields.iter().find_map(|field| {
        let kind = kind_named_in(&field.path)?;
        let exists = |name: &&str| {
            // A rollback has no declarations.
            let planned = plan.changes.iter().map(|change| &change.key);
            state
                .objects
                .keys()
                .chain(desired.objects.keys())
                .chain(planned)
                .any(|it| it.kind.as_str() == kind && it.name == *name)
        };
        let name = field.after.as_deref()?.split(',').map(str::trim).find(|name| !exists(name))?;
        let text = format!(
            "{} names {} in {}, which neither exists nor is declared",
            change.key,
            Key::new(kind, name),
            field.path
        );
        Some(Code::UnknownReference.error(text))
    })
}
