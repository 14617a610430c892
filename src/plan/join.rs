//! Joining: the member's manifest must agree with the cluster, and the member gets a placement of every object that all
//! members have.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};

use super::change::FieldChange;
use super::context::Mode;
use super::diff::declared_configs::DeclaredConfigs;
use super::diff::fields;
use super::diff::merged_values::Merge;
use seedbed_kinds::records::vacancy::Vacancy;
use seedbed_kinds::server::TRUST_PASSWORD;
use seedbed_kinds::{self as kinds, effective_key};
use seedbed_model::{
    Change, ClusterState, Config, Declared, Desired, Expect, FieldPath, Finding, Key, MemberName, Object, Phase, Place,
    PlacementPolicy, Put, Severity, Spec, Stage,
};

/// One value in which the manifest of a joining member differs from the cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Difference {
    /// The object.
    pub key: Key,
    /// The path within the object; empty when only the file has the object.
    pub path: String,
    /// The value in the file.
    pub file: String,
    /// The value in the cluster.
    pub cluster: String,
    /// The place in the file.
    pub place: Place,
}

/// The placements that a joining member gets.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Admission {
    /// One put for each object that all members have.
    pub changes: Vec<Change>,
    /// Preconditions: the generations of these objects.
    pub expect: Vec<Expect>,
}

/// Lists every difference between the manifest of a joining member and the cluster.
///
/// A joining member takes its storage pools, networks, profiles and projects from the cluster. Keys that the file
/// leaves out agree with any value, and so do the member's own keys.
pub fn compare(desired: &Desired, state: &ClusterState) -> Vec<Difference> {
    // What lives on single members may be waiting for this one.
    let is_to_come =
        |key: &Key| state.get(key).is_none() && kinds::of(key).is_some_and(|kind| kind.placement_policy().is_chosen());
    let of_the_cluster = |key: &&Key| key.kind.as_str() != Key::MEMBER && !is_to_come(key);
    let keys = desired.objects.keys().filter(of_the_cluster);
    keys.flat_map(|key| compare_one(key, &desired.objects[key], desired, state)).collect()
}

fn compare_one(key: &Key, declared: &Declared, desired: &Desired, state: &ClusterState) -> Vec<Difference> {
    let key =
        effective_key(key, |project| super::diff::implied::features(project, &desired.objects, state, Mode::Merge));
    let differs = |path: &FieldPath, file: String, cluster: String| Difference {
        key: key.clone(),
        path: path.short().to_owned(),
        file,
        cluster,
        place: declared.place(&path.steps()),
    };
    let Some(stored) = state.get(&key).filter(|object| object.phase != Phase::Deleting) else {
        // The server's configuration is stored only once a key is set.
        let is_there = key == Key::server() && declared.spec.config().is_empty();
        let missing = || differs(&FieldPath::default(), "declared".to_owned(), "does not exist".to_owned());
        return if is_there { Vec::new() } else { vec![missing()] };
    };
    // Joining proves the password. The cluster stores only its hash, which no value in a file can equal.
    let is_set = |field: &&FieldChange| field.after.is_some() || field.secret;
    let spec = super::diff::spelling::spec_as_stored(&declared.spec, stored).into_owned();
    let mut fields = fields::of_object(stored, &kinds::directives::without(&key, spec));
    super::secrets::mask(&mut fields, [&declared.spec]);
    let counts = |field: &&FieldChange| field.path.config_key() != Some(TRUST_PASSWORD) && !is_chosen(field);
    let shown = |text: Option<&String>| text.cloned().unwrap_or_else(|| "(none)".to_owned());
    let is_declared = |field: &&FieldChange| is_set(field) && declares(&declared.spec, &field.path);
    let differing = fields.iter().filter(is_declared).filter(counts);
    let difference = |field: &FieldChange| {
        let path = &field.path;
        if field.secret {
            return differs(path, "(another secret)".to_owned(), "(secret)".to_owned());
        }
        differs(path, shown(field.after.as_ref()), shown(field.before.as_ref()))
    };
    differing.map(difference).collect()
}

// A value that the file leaves to the system was chosen by the cluster.
fn is_chosen(field: &FieldChange) -> bool {
    let chosen = field.before.as_deref().is_some_and(|value| value != "none");
    field.after.as_deref() == Some("auto") && chosen
}

fn declares(spec: &Spec, path: &FieldPath) -> bool {
    let nothing = Spec::default();
    fields::between(&Key::server(), Some(&nothing), spec, &[]).iter().any(|field| field.path == *path)
}

/// Places every object that all members have on a joining member.
///
/// Its own keys come from its file: those without a member's name and those under its name. For the rest, the last
/// applied manifest may have keys for a member of this name. Definitions that wait for their global create are left to
/// their creator.
///
/// # Errors
/// Invalid keys of the joining member.
pub fn admit(member: &MemberName, desired: &Desired, state: &ClusterState) -> Result<Admission, Vec<Finding>> {
    let mut admission = Admission::default();
    let mut findings = Vec::new();
    for (object, own) in placements(member, desired, state) {
        let declared = desired.objects.get(&object.key);
        findings.extend(wrong_keys(member, object, &own, declared));
        let mut placements = object.member_configs();
        placements.insert(member.clone(), own);
        admission.expect.push(Expect::unchanged(object));
        admission.changes.push(Change::Put(Put {
            key: object.key.clone(),
            placement_policy: object.placement_policy,
            stage: Stage::Live,
            spec: object.spec.clone(),
            applied: None,
            management: None,
            references: object.references.clone(),
            placements,
        }));
    }
    for (expect, change) in super::membership::inherit(member, state) {
        admission.expect.push(expect);
        admission.changes.push(change);
    }
    if findings.is_empty() { Ok(admission) } else { Err(findings) }
}

/// The objects that all members have, each with the keys that a joining member gets for it.
pub fn placements<'a>(member: &MemberName, desired: &Desired, state: &'a ClusterState) -> Vec<(&'a Object, Config)> {
    let vacancy = Vacancy::find(member, state);
    let everywhere = state.objects.values().filter(|object| is_everywhere(object));
    everywhere
        .map(|object| (object, own_keys(member, object, vacancy.as_ref(), desired.objects.get(&object.key))))
        .collect()
}

fn is_everywhere(object: &Object) -> bool {
    object.placement_policy == PlacementPolicy::Everywhere && !matches!(object.phase, Phase::Pending | Phase::Deleting)
}

fn own_keys(member: &MemberName, object: &Object, vacancy: Option<&Vacancy>, declared: Option<&Declared>) -> Config {
    let mut remembered = DeclaredConfigs::read(object.applied.as_ref()).own(member);
    if let Some(vacancy) = vacancy {
        remembered = remembered.overlaid(&vacancy.keys_of(object));
    }
    // That consent was given for another disk, or for this one before it had data: only the joiner itself gives it.
    remembered.remove("source.wipe");
    let Some(declared) = declared else { return remembered };
    remembered.overlaid(&declared.own(member)).overlaid(&declared.here)
}

/// What is wrong with the keys that a joining member would get for an object.
pub fn wrong_keys(member: &MemberName, object: &Object, own: &Config, declared: Option<&Declared>) -> Vec<Finding> {
    let Some(kind) = kinds::of(&object.key) else { return Vec::new() };
    let members = BTreeMap::from([(member.clone(), own.clone())]);
    let problems = kinds::check(kind, &object.key, &object.spec, &members, &Config::default());
    let problems = kinds::unless_held(problems, &object.spec, Some(&object.spec));
    let of_the_member = |problem: &kinds::Problem| {
        problem.severity == Severity::Error && problem.path.first().is_some_and(|step| step == "members")
    };
    let finding = |problem: kinds::Problem| {
        let mut finding = Finding::error(problem.code, format!("{}: {}", object.key, problem.message));
        finding.note = problem.note;
        finding.help = problem.help;
        finding.place = declared.map(|declared| declared.place(&problem.path));
        finding
    };
    problems.into_iter().filter(of_the_member).map(finding).collect()
}

impl fmt::Display for Difference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}  {}  file: {}  cluster: {}", self.key, self.path, self.file, self.cluster)
    }
}

/// What the record of a new member remembers of the file with which it joins, as after a merge of that file.
pub fn merged_into_member(member: &MemberName, desired: &Desired, spec: &Spec) -> Option<Spec> {
    let declared = desired.objects.get(&Key::member(member))?;
    let mut applied = Spec::default();
    Merge { declared, result: spec, reader: member, is_whole: false }.record_in(&mut applied);
    Some(applied)
}
