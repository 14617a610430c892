//! The objects of a set of documents, each with its places in the text.

use std::collections::{BTreeMap, BTreeSet};

use super::origin::{PathReach, responsible};
use crate::dialect::Dialect;
use crate::lint::misplaced;
use crate::lint::suppress::Suppressions;
use crate::report::findings::Findings;
use crate::yaml::dom::{Document, Span, YamlNode};
use seedbed_kinds::tables::{key_table, value};
use seedbed_kinds::{self as kinds, Examined, Kind, Need, Problem, Spot, directives, secrets};
use seedbed_model::{Code, CollectMap as _, Declared, Finding, Key, MemberName, Place, Severity, pointer};

/// The maximum number of keys that are searched for a misspelling.
pub const LIKELY_MAX: usize = 100;

/// All objects of a set, with the findings so far.
#[derive(Default)]
pub struct ObjectSet<'d> {
    /// The objects, without duplicates.
    pub objects: BTreeMap<Key, SetObject<'d>>,
    /// Duplicate declarations.
    pub duplicates: Vec<(Key, Place)>,
    /// The findings.
    pub findings: Findings,
}

/// One declared object with its places.
#[derive(Clone)]
pub struct SetObject<'d> {
    /// The kind.
    pub kind: &'static dyn Kind,
    /// The declaration.
    pub declared: Declared,
    /// The nodes that declare it: one, or several for the server configuration.
    pub origins: Vec<DeclaringNode<'d>>,
    /// Member-specific keys outside of the object's node: in `cluster.member_config` or `cluster.members`.
    pub elsewhere: BTreeMap<Vec<String>, OtherPlace>,
    /// The references of the object; set by [`ObjectSet::check`].
    pub needs: Vec<Need>,
    /// Whether the object has an error.
    pub has_error: bool,
}

/// The place of a key outside of the object's own node.
#[derive(Clone)]
pub struct OtherPlace {
    /// The key.
    pub key: Place,
    /// The value.
    pub value: Place,
}

/// A node that declares an object.
#[derive(Clone)]
pub struct DeclaringNode<'d> {
    /// The document.
    pub document: &'d Document<'d>,
    /// The path to the node.
    pub path: Vec<String>,
    /// Whether the node is the object's `config` instead of the whole object.
    pub is_config: bool,
}

impl<'d> ObjectSet<'d> {
    /// Adds an object. A duplicate key is an error with both places.
    pub fn insert(&mut self, key: Key, found: SetObject<'d>) {
        let Some(first) = self.objects.get_mut(&key) else {
            self.objects.insert(key, found);
            return;
        };
        let is_map = found.origins.iter().any(|origin| origin.is_config);
        if is_map {
            self.findings.extend(first.absorb(found));
            return;
        }
        first.has_error = true;
        self.duplicates.push((key, found.declared.at));
    }

    /// Validates each object with its kind.
    pub fn check(&mut self, suppressions: &Suppressions, dialect: Dialect, projects_with_networks: &BTreeSet<String>) {
        for (key, found) in &mut self.objects {
            if self.findings.is_full() {
                break;
            }
            let Declared { spec, members, here, .. } = &found.declared;
            let own = members.keys().map(|member| (member.clone(), found.declared.own(member))).collect_map();
            let Examined { problems, needs } = kinds::examine(found.kind, key, spec, &own, here);
            found.needs = needs;
            for mut problem in problems {
                if found.is_known(&problem)
                    || found.is_of_reference(key, &problem)
                    || found.is_of_every_member(&problem)
                    || dialect.leaves_out(problem.code)
                    // The networks of any other project belong to `default`.
                    || problem.code == Code::HostNetworkInProject && !projects_with_networks.contains(key.project.as_str())
                {
                    continue;
                }
                // The driver is only a warning where the file may be meant for LXD or Incus.
                if dialect == Dialect::Seedbed && problem.code == Code::UnsupportedKind && problem.path == ["driver"] {
                    problem.severity = Severity::Error;
                }
                let finding = found.with_right_place(found.finding(problem));
                found.has_error |= finding.is_error() && !suppressions.covers(&finding);
                self.findings.push(finding);
            }
            for finding in found.misnamed_members() {
                found.has_error = true;
                self.findings.push(finding);
            }
        }
    }
}

impl SetObject<'_> {
    // The schema validation has reported already that the spec does not parse, or that a required field is misspelt.
    fn is_known(&self, problem: &Problem) -> bool {
        let is_misspelt = |field: &String| self.origins.iter().any(|origin| origin.is_misspelt(field));
        match problem.path.as_slice() {
            _ if !self.has_error => false,
            _ if problem.code == Code::InvalidObject => true,
            [field] => is_misspelt(field),
            path => problem.code == Code::InvalidDevice && self.origins.iter().any(|it| it.has_malformed_value(path)),
        }
    }

    // The value behind a reference is checked by the plan.
    fn is_of_reference(&self, key: &Key, problem: &Problem) -> bool {
        let Some((field, steps)) = problem.path.split_first() else { return false };
        let value = steps.iter().fold(self.declared.spec.0.get(field), |value, step| value?.get(step));
        problem.spot == Spot::Value
            && directives::has(key, directives::SECRETS)
            && value.and_then(serde_json::Value::as_str).is_some_and(secrets::is_reference)
    }

    // A key for every member is reported once.
    fn is_of_every_member(&self, problem: &Problem) -> bool {
        let [members, member, key, ..] = problem.path.as_slice() else { return false };
        let has = |member: &str| self.declared.members.get(member).is_some_and(|own| own.contains_key(key));
        members == "members" && member != MemberName::EVERY && !has(member) && has(MemberName::EVERY)
    }

    fn misnamed_members(&self) -> Vec<Finding> {
        let fault = |name: &MemberName| value::member_name_fault(name.as_str());
        let named = self.declared.members.keys().filter(|name| !name.is_every());
        let misnamed = named.filter_map(|name| Some((name, fault(name)?)));
        let finding = |(name, fault): (&MemberName, &str)| {
            let place = self.place(&["members".to_owned(), name.to_string()], Spot::Key);
            Code::InvalidName.error(format!("`{name}` cannot name a member: {fault}")).at(place)
        };
        misnamed.map(finding).collect()
    }

    fn with_right_place(&self, finding: Finding) -> Finding {
        let Some(place) = finding.place.as_ref().filter(|_| finding.code == Code::UnknownKey) else { return finding };
        let in_file = self.origins.iter().map(|origin| origin.document).filter(|document| document.file == place.file);
        let before = in_file.filter(|document| document.root.span.start <= place.start);
        match before.max_by_key(|document| document.root.span.start) {
            Some(document) => misplaced::noted(finding, document),
            None => finding,
        }
    }

    /// Converts a problem into a finding with its place.
    pub fn finding(&self, problem: Problem) -> Finding {
        let place = self.place(&problem.path, problem.spot);
        let Problem { code, severity, path: _, spot: _, message, note, help, detail, suggestion } = problem;
        Finding {
            code,
            severity,
            message,
            place: Some(place),
            note,
            also: Vec::new(),
            help,
            detail,
            leftover: None,
            suggestion,
        }
    }

    /// The file that declares each key of its configuration, also those of single members.
    pub fn files_of_keys(&self) -> BTreeMap<String, String> {
        let Declared { spec, members, here, .. } = &self.declared;
        let shared = spec.config().overlaid(here).0.into_keys().map(|name| vec!["config".to_owned(), name]);
        let own = members.iter().flat_map(|(member, config)| {
            config.keys().map(move |name| vec!["members".to_owned(), member.to_string(), name.clone()])
        });
        let with_file = |path: Vec<String>| Some((path.last()?.clone(), self.place(&path, Spot::Key).file));
        shared.chain(own).filter_map(with_file).collect_map()
    }

    /// The place of a part of the object, or of the object itself when the part is not in the text.
    pub fn place(&self, path: &[String], spot: Spot) -> Place {
        if let Some(OtherPlace { key, value }) = self.elsewhere.get(path) {
            return if spot == Spot::Key { key.clone() } else { value.clone() };
        }
        let origin = match self.origins.as_slice() {
            [only] => Some(only),
            origins => {
                let reaches: Vec<PathReach> = origins.iter().map(|origin| origin.reach(path)).collect();
                responsible(&reaches).map(|position| &origins[position])
            }
        };
        origin.and_then(|origin| origin.place(path, spot)).unwrap_or_else(|| self.declared.at.clone())
    }
}

impl<'d> SetObject<'d> {
    // The configuration of one server may be split over several files, as long as each key occurs once.
    fn absorb(&mut self, other: SetObject<'d>) -> Vec<Finding> {
        let mut findings = Vec::new();
        let (mine, theirs) = (self.declared.spec.config(), other.declared.spec.config());
        let twice = theirs.keys().filter(|key| mine.contains_key(*key));
        for key in twice.chain(other.declared.here.keys().filter(|key| self.declared.here.contains_key(*key))) {
            let path = ["config".to_owned(), key.clone()];
            findings.push(
                Code::DuplicateDeclaration
                    .error(format!("the server key `{key}` is set twice"))
                    .at(other.place(&path, Spot::Key))
                    .noting("again here")
                    .with(self.place(&path, Spot::Key), "first here"),
            );
        }
        self.has_error |= other.has_error || !findings.is_empty();
        self.declared.spec.set_config(&mine.overlaid(&theirs));
        self.declared.here = self.declared.here.overlaid(&other.declared.here);
        self.origins.extend(other.origins);
        findings
    }
}

impl DeclaringNode<'_> {
    fn is_misspelt(&self, field: &str) -> bool {
        let Some(node) = self.document.root.at(&self.path).filter(|node| node.entry(field).is_none()) else {
            return false;
        };
        node.entries()
            .iter()
            .take(LIKELY_MAX)
            .any(|entry| key_table::nearest(&entry.key, [field].into_iter()).is_some())
    }

    // An invalid value was reported already, so it does not count as missing.
    fn has_malformed_value(&self, path: &[String]) -> bool {
        let node = self.document.root.at(&self.path).and_then(|node| node.at(path));
        node.map(YamlNode::entries).unwrap_or_default().iter().any(|entry| entry.value.text().is_none())
    }

    /// How far the node follows the path to a part of the object.
    pub fn reach(&self, path: &[String]) -> PathReach {
        match (self.document.root.at(&self.path), self.path_in_node(path)) {
            (Some(node), Some(path)) => PathReach::of(node, path),
            _ => PathReach::default(),
        }
    }

    // The node of the server is its `config`, and has no other part.
    fn path_in_node<'p>(&self, path: &'p [String]) -> Option<&'p [String]> {
        match path.split_first() {
            Some((first, rest)) if self.is_config => (first == "config").then_some(rest),
            _ => Some(path),
        }
    }

    // The place of a part, or of its nearest ancestor in the text.
    fn place(&self, path: &[String], spot: Spot) -> Option<Place> {
        let path = self.path_in_node(path)?;
        let (last, above) = path.split_last()?;
        let node = self.document.root.at(&self.path)?;
        let Some(entry) = node.at(above).and_then(|node| node.entry(last)) else {
            return self.item(path).or_else(|| self.place_within(above, spot));
        };
        let span = match spot {
            Spot::Key => entry.key_span,
            Spot::Value if entry.value.is_null() || spans_lines(entry.value.span, entry.key_span) => entry.key_span,
            Spot::Value => entry.value.span,
        };
        Some(self.document.place(span, self.pointer(path)))
    }

    fn place_within(&self, above: &[String], spot: Spot) -> Option<Place> {
        if above.is_empty() || self.is_config { None } else { self.place(above, spot) }
    }

    // A list item has no key.
    fn item(&self, path: &[String]) -> Option<Place> {
        let node = self.document.root.at(&self.path)?.at(path)?;
        Some(self.document.place(node.span, self.pointer(path)))
    }

    fn pointer(&self, path: &[String]) -> String {
        pointer(&self.path) + &pointer(path)
    }
}

// The span of a block mapping is its first key, which would mark an unrelated line.
fn spans_lines(value: Span, key: Span) -> bool {
    value.line != key.line
}
