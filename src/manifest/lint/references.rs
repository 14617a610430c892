//! Reports references to objects that the set does not declare.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use crate::report::findings::Findings;
use crate::set::cluster::DeclaredCluster;
use crate::set::index::SetIndex;
use crate::set::object_set::ObjectSet;
use crate::source::Source;
use seedbed_kinds::custom_volume::{self, VolumeName};
use seedbed_kinds::network_acl::{self, NetworkAcl};
use seedbed_kinds::project::Project;
use seedbed_kinds::tables::key_table;
use seedbed_kinds::{self as kinds, Need, Resource as _, Scope, Spot, Strength};
use seedbed_model::{Code, Finding, Key, Place, ProjectName};

/// The key that gives a project its own networks.
const FEATURE: &str = "features.networks";

/// Warns about references to undeclared objects. This is no error, because they may exist in the cluster.
///
/// A joining member takes its objects from the cluster, so its file may omit them.
pub fn check(set: &mut ObjectSet<'_>, index: &SetIndex<'_>, cluster: Option<&DeclaredCluster>) {
    let joins = cluster.is_some_and(|cluster| cluster.cluster_address.is_some() || cluster.cluster_token.is_some());
    if joins {
        return;
    }
    let mut findings = Findings::default();
    let attachable = attachable(index);
    for (key, found) in &set.objects {
        if findings.is_full() {
            break;
        }
        let project = Need::required(Project::key(key.project.as_str()), &["project"]);
        if !exists(&project.key, index) {
            findings.push(missing(key, &project, index).at(found.place(&project.path, Spot::Value)));
        }
        for need in &found.needs {
            // LXD's preseed cannot declare ACLs, so files without any name those that were made in another way.
            let is_elsewhere = NetworkAcl::is(&need.key) && index.of_kind(need.key.kind.as_str()).next().is_none();
            if need.strength == Strength::Required && !is_elsewhere && !exists(&need.key, index) {
                findings.push(missing(key, need, index).at(found.place(&need.path, Spot::Value)));
            }
        }
        let optional = found.needs.iter().filter(|need| need.strength == Strength::IfManaged).cloned();
        for need in optional.chain(network_acl::named_in_rules(key, &found.declared.spec)) {
            if is_undeclared_attachment(&need.key, &attachable) {
                let finding = Finding { code: Code::UndeclaredAttachment, ..missing(key, &need, index) };
                findings.push(finding.at(found.place(&need.path, Spot::Value)));
            }
        }
        findings.extend(ignored_project(key, index).map(|finding| finding.at(found.place(&project.path, Spot::Value))));
    }
    findings.extend(server_volumes(set, index));
    set.findings.absorb(findings);
}

/// Keeps the first of the warnings for one name in one kind of field. A misspelt name is corrected in each place.
pub fn remove_repeated(findings: &mut Vec<Finding>, sources: &[Source]) {
    let is_plain = |finding: &Finding| finding.code == Code::UndeclaredReference && finding.suggestion.is_none();
    if !findings.iter().any(is_plain) {
        return;
    }
    let texts: HashMap<&str, &str> =
        sources.iter().map(|source| (source.path.as_str(), source.text.as_str())).collect();
    let mut seen = BTreeSet::new();
    let identity = |place: &Place| {
        let name = texts.get(place.file.as_str())?.get(place.start..place.end)?;
        let field = place.pointer.rsplit('/').find(|step| step.parse::<usize>().is_err())?;
        (name != field).then(|| (field.to_owned(), name))
    };
    findings.retain(|finding| {
        !is_plain(finding) || finding.place.as_ref().and_then(identity).is_none_or(|named| seen.insert(named))
    });
}

/// The names of the declared volumes and ACLs, by kind. Projects may share them, and a volume may be on any member.
fn attachable<'a>(index: &'a SetIndex<'_>) -> BTreeMap<&'static str, BTreeSet<&'a str>> {
    let names = |kind: &'static str| (kind, index.of_kind(kind).map(|key| key.name.as_str()).collect());
    [custom_volume::KIND, NetworkAcl::KIND].into_iter().map(names).collect()
}

/// Files without any object of the kind name those that were made in another way.
fn is_undeclared_attachment(key: &Key, attachable: &BTreeMap<&str, BTreeSet<&str>>) -> bool {
    let Some(names) = attachable.get(key.kind.as_str()) else { return false };
    // A disk may name a directory within its volume.
    let mut enclosing = key.name.match_indices('/').map(|(end, _)| &key.name[..end]);
    !names.is_empty() && !names.contains(key.name.as_str()) && !enclosing.any(|name| names.contains(name))
}

/// Whether a network, or what belongs to networks, is written in a declared project that shares those of `default`.
fn is_shared_unasked(key: &Key, index: &SetIndex<'_>) -> bool {
    let project = key.project.as_str();
    !key.project.is_default()
        && kinds::of(key).is_some_and(|kind| matches!(kind.scope(), Scope::Project { feature: FEATURE }))
        && !index.projects_with_networks.contains(project)
        && index.objects.contains_key(&Project::key(project))
}

fn ignored_project(key: &Key, index: &SetIndex<'_>) -> Option<Finding> {
    if !is_shared_unasked(key, index) {
        return None;
    }
    let project = key.project.as_str();
    let message = format!("{key} is created in the project `default`, because project/{project} lacks `{FEATURE}`");
    let help = format!("remove `project`, or give that project `{FEATURE}: \"true\"`, which needs OVN");
    Some(Code::IgnoredProject.warning(message).helping(help))
}

// LXD applies the server configuration before it creates any volume, and fails.
fn server_volumes(set: &ObjectSet<'_>, index: &SetIndex<'_>) -> Vec<Finding> {
    let Some(server) = set.objects.get(&Key::server()) else { return Vec::new() };
    let config = server.declared.spec.config().overlaid(&server.declared.here);
    let is_declared = |volume: &str| {
        let mut declared = index.of_kind(custom_volume::KIND).filter_map(VolumeName::of);
        declared.any(|VolumeName { pool, name }| volume.split_once('/') == Some((pool, name)))
    };
    let volumes = ["storage.images_volume", "storage.backups_volume"].into_iter().filter_map(|key| {
        let volume = config.value(key).filter(|volume| !is_declared(volume))?;
        let message = format!("`{key}` names the storage volume `{volume}`, which these files do not declare");
        let place = server.place(&["config".to_owned(), key.to_owned()], Spot::Value);
        Some(
            Code::UndeclaredReference
                .warning(message)
                .at(place)
                .helping("declare it under `storage_volumes:`, or create it first"),
        )
    });
    volumes.collect()
}

fn exists(key: &Key, index: &SetIndex<'_>) -> bool {
    let shared = Key { project: ProjectName::default(), ..key.clone() };
    if kinds::is_permanent(key) || index.objects.contains_key(key) || index.objects.contains_key(&shared) {
        return true;
    }
    index.of_kind(key.kind.as_str()).any(|declared| declared.name == key.name && is_shared_unasked(declared, index))
}

fn missing(key: &Key, need: &Need, index: &SetIndex<'_>) -> Finding {
    let Key { kind, name, .. } = &need.key;
    let message = format!("{key} names {kind}/{name}, which these files do not declare");
    let declared = index.of_kind(kind.as_str());
    // The pool of a volume would make all names alike.
    let name = VolumeName::of(&need.key).map_or(name.as_str(), |volume| volume.name);
    let declared = declared.map(|known| VolumeName::of(known).map_or(known.name.as_str(), |volume| volume.name));
    let finding = Code::UndeclaredReference.warning(message);
    // The number of compared names is bounded, because each comparison takes time.
    match key_table::nearest(name, declared.take(200).filter(|known| *known != name || need.key.name == name)) {
        Some(meant) => finding.suggesting(meant),
        None => finding.helping("this works only where it exists already"),
    }
}
