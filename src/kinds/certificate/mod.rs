//! Trusted certificates: the clients that may use the API. The name of the object is the SHA-256 fingerprint in
//! hexadecimal.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::registry::{
    Export, Handling, KindNames, MemberAddress, Need, ObjectChange, Problem, Prune, Resource, Routes, UnknownFields,
    lenient,
};
use seedbed_model::{Code, Config, Key, MemberName, PlacementPolicy, Spec, is_sha256_hex, suggest};

/// The kind.
pub struct Certificate;

/// One trusted certificate.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(deny_unknown_fields, rename = "certificate")]
pub struct CertificateSpec {
    /// A display name.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub name: String,
    /// Free text.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub description: String,
    /// The permissions of the holder.
    #[serde(default, rename = "type")]
    pub usage: CertificateUsage,
    /// Whether the certificate is restricted to the listed projects.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub restricted: bool,
    /// The projects that a restricted certificate may use.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "Vec::is_empty")]
    pub projects: Vec<String>,
    /// The certificate as PEM.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub certificate: String,
    /// Fields that a newer version has stored.
    #[serde(flatten)]
    #[schemars(skip)]
    pub unknown: UnknownFields,
}

/// The permissions of a certificate's holder.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum CertificateUsage {
    /// Full use of the API.
    #[default]
    Client,
    /// Communication between members of the cluster.
    Server,
    /// Metrics only.
    Metrics,
    /// Reading objects and planning, without secrets. Earlier releases cannot read this value, and so do not trust the holder.
    Plan,
}

/// The `type` of a certificate that may only read and plan.
pub const PLAN_TYPE: &str = "plan";

/// Whether an object is a certificate that may only read and plan.
pub fn is_for_plans(key: &Key, spec: &Spec) -> bool {
    is_certificate(key) && spec.text("type") == PLAN_TYPE
}

/// Whether an object makes the server trust somebody.
pub fn is_certificate(key: &Key) -> bool {
    key.kind.as_str() == Certificate::KIND
}

/// Whether this kind is pruned, and exported on request, only on LXD and Incus.
pub fn is_declared_only_for_lxd(kind: &str) -> bool {
    kind == Certificate::KIND
}

impl Resource for Certificate {
    type Spec = CertificateSpec;

    const WORDS: KindNames = KindNames {
        kind: "certificate",
        section: "certificates",
        collection: "certificates",
        noun: "config trust",
        spoken: "certificate",
    };
    const PLACEMENT_POLICY: PlacementPolicy = PlacementPolicy::Record;
    const NAMES: &'static [&'static str] = &["project"];
    const HANDLING: Handling =
        Handling { prune: Prune::Never, export: Export::Never, routes: Routes::Own, ..Handling::USUAL };

    fn check(&self, key: &Key, spec: &CertificateSpec, _: &BTreeMap<MemberName, Config>) -> Vec<Problem> {
        let mut problems = Vec::new();
        if !is_sha256_hex(&key.name) {
            let text = format!("`{}` is not a fingerprint: 64 hexadecimal digits name a certificate", key.name);
            problems.push(Problem::in_value(Code::InvalidName, &["name"], text));
        }
        if spec.usage == CertificateUsage::Plan && (spec.restricted || !spec.projects.is_empty()) {
            let text = "a certificate of the type `plan` reads all projects, and cannot be restricted";
            let problem = Problem::in_value(Code::InvalidObject, &["type"], text);
            problems.push(problem.helping("leave out `restricted` and `projects`"));
        } else if !spec.projects.is_empty() && !spec.restricted {
            let text = "`projects` has no effect without `restricted: true`";
            problems.push(Problem::in_key(Code::IdleRestriction, &["projects"], text).as_warning());
        }
        problems
    }

    fn edit(&self, old: &CertificateSpec, new: &CertificateSpec) -> Vec<Problem> {
        if (old.usage == CertificateUsage::Plan) == (new.usage == CertificateUsage::Plan) {
            return Vec::new();
        }
        let problem = Problem::in_value(Code::ImpossibleChange, &["type"], "it is already trusted with another type");
        vec![problem.helping(format!(
            "use another certificate, or remove this one first: {}",
            suggest!("config trust remove FINGERPRINT")
        ))]
    }

    fn needs(&self, _: &Key, spec: &CertificateSpec) -> Vec<Need> {
        let project = |(index, name): (usize, &String)| {
            Need::required(Key::new("project", name), &["projects", &index.to_string()])
        };
        spec.projects.iter().enumerate().map(project).collect()
    }

    fn cuts_off(&self, change: &ObjectChange<'_>, _: &[MemberAddress<'_>]) -> Vec<String> {
        let text = "its owner is no longer trusted: it may be you";
        change.deleted.map(|_| text.to_owned()).into_iter().collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_certificate_is_named_by_its_fingerprint_and_names_its_projects() {
        let spec = CertificateSpec { projects: vec!["web".to_owned()], ..CertificateSpec::default() };
        let found = Resource::check(&Certificate, &Key::new("certificate", "mine"), &spec, &BTreeMap::new());
        assert_eq!(found.iter().map(|problem| problem.code).collect::<Vec<_>>(), ["SB018", "SB023"]);
        let needs = Resource::needs(&Certificate, &Key::new("certificate", "mine"), &spec);
        assert_eq!(needs[0].key.to_string(), "project/web");
    }

    #[test]
    fn a_plan_certificate_has_no_projects_and_keeps_its_type() {
        let (key, client) = (Certificate::key(&"a".repeat(64)), CertificateSpec::default());
        let plan = CertificateSpec { usage: CertificateUsage::Plan, ..client.clone() };
        let problems = |spec: &CertificateSpec| Resource::check(&Certificate, &key, spec, &BTreeMap::new()).len();
        assert_eq!((problems(&plan), problems(&CertificateSpec { restricted: true, ..plan.clone() })), (0, 1));
        let refusals = |old, new| Resource::edit(&Certificate, old, new).len();
        assert_eq!([refusals(&plan, &client), refusals(&client, &plan), refusals(&plan, &plan)], [1, 1, 0]);
    }
}
