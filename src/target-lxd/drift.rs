//! Drift on a server: values that no longer have the digest of their last declaration.
//!
//! An object that was never applied is compared with its manifest, so the first report needs no write.

mod secret_comparison;

use std::collections::BTreeMap;

use serde_json::{Value, json};

use crate::info::Info;
use crate::maintenance::evacuation;
use crate::mapping::instance::STATE;
use crate::records::digests::{self, is_digest_of, leaves, restored};
use crate::records::entry::InventoryEntry;
use crate::records::inventory::{Inventory, declarations};
use crate::snapshot::ServerSnapshot;
use crate::snapshot::guest_files::{GuestFile, GuestFiles};
use crate::state::server_keys::default_of;
use crate::state::service::{CHANGED, is_written_once, known_text};
use crate::{mapping, state};
use seedbed_api::{DRIFT_FORMAT, DriftField, DriftItem, DriftReport, DriftRequest, PendingItem, UnknownMember};
use seedbed_kinds::instance::Instance;
use seedbed_kinds::instance::service::{FILES, files::CONTENT};
use seedbed_kinds::{self as kinds, Resource as _, exclusive, secrets};
use seedbed_model::{
    ApplyMode, ClusterState, CollectMap as _, Config, Declared, FieldPath, Key, MemberName, Object, Phase, Spec,
    decode, own_of, printable,
};
use seedbed_plan::as_stored;
use seedbed_plan::masked_text;

use secret_comparison::{SecretComparison, SecretFindings};
use seedbed_target::ServerDrift;

const SECRET: &str = "(secret)";

pub fn report(
    request: &DriftRequest,
    snapshot: &ServerSnapshot,
    (inventory, files): (&Inventory, &GuestFiles),
) -> ServerDrift {
    let (state, desired) =
        (state::of(snapshot), request.desired.clone().map(|it| state::declared::fitted(it, snapshot)));
    let unknown = snapshot.unknown.iter().map(|(member, why)| UnknownMember::of_host(member.clone(), why.clone()));
    let (format_version, revision) = (DRIFT_FORMAT.to_owned(), inventory.revision);
    let mut report = DriftReport { format_version, revision, unknown: unknown.collect(), ..DriftReport::default() };
    let mut uncompared_secrets = Vec::new();
    let subjects: Vec<(Key, Option<&Declared>)> = match &desired {
        Some(desired) => {
            declarations(desired, &state).into_iter().flat_map(|it| located(it, &state, inventory)).collect()
        }
        None => inventory.entries().map(|(key, _)| (key, None)).collect(),
    };
    for (key, declared) in &subjects {
        let entry = inventory.get(key);
        let owner = entry.and_then(|entry| entry.management.source.as_ref());
        let mode =
            entry.map(|entry| entry.management.apply).or_else(|| declared.as_ref()?.policy.apply).unwrap_or_default();
        let is_left_alone = matches!(mode, ApplyMode::IfNotPresent | ApplyMode::Ignore);
        if is_left_alone || request.source.as_ref().is_some_and(|source| owner != Some(source)) {
            continue;
        }
        if let Some(list) = snapshot.unread_list(key) {
            let unknown = UnknownMember::of_host(snapshot.here(), list.to_string());
            report.unknown.extend((!report.unknown.contains(&unknown)).then_some(unknown));
            continue;
        }
        let mut pending =
            |why: &str| report.pending.push(PendingItem { key: key.clone(), member: None, why: why.to_owned() });
        let is_unknown = |it: &Object| {
            key.kind.as_str() == Instance::KIND && it.placements.keys().any(|it| snapshot.unknown.contains_key(it))
        };
        match state.get(key) {
            None if entry.is_none() => pending("it was not applied yet"),
            None => report.drift.push(missing(key)),
            Some(object) if is_unknown(object) => {}
            Some(object) if object.phase != Phase::Created => pending(&format!("it is {}", object.phase.status())),
            Some(object) => {
                let here = snapshot.here();
                let of_manifest =
                    || Some(inventory.digests(key, &declaration(&as_stored((*declared)?, object, &here), &here)));
                let digests = entry.and_then(InventoryEntry::last_applied).or_else(of_manifest).unwrap_or_default();
                let before_merge = entry.filter(|entry| entry.merged.is_some()).map(|entry| entry.digests.as_ref());
                let whole_devices =
                    before_merge.unwrap_or(Some(&digests)).and_then(|all| all.0.get("devices")).cloned();
                let values = restored(object, &digests, *declared);
                let compared = DriftComparison { object, info: &snapshot.info, values, digests, whole_devices };
                let mut items = compared.shared();
                let secrets =
                    SecretComparison { object, declaration: &compared.digests, declared: *declared, inventory };
                let SecretFindings { changed, uncompared } = secrets.findings(files);
                items.extend(changed.iter().map(|path| changed_secret(key, path)));
                uncompared_secrets.extend(uncompared);
                items.extend(compared.own(snapshot));
                items.extend(compared.member(*declared, evacuation::origin(key, snapshot)));
                items.extend(compared.undeclared(&state));
                if evacuation::awaits_restore(key, snapshot) {
                    items.retain(|item| item.field != DriftField::Value(FieldPath::new(&[STATE])));
                }
                report.drift.extend(items);
                report.drift.extend(compared.files(files));
                for path in compared.unreadable_files(files) {
                    let cause = format!("the server cannot read its file {}", printable(path));
                    report.unknown.push(UnknownMember::of_object(here.clone(), key, &cause));
                }
            }
        }
    }
    ServerDrift { report, uncompared_secrets }
}

fn missing(key: &Key) -> DriftItem {
    DriftItem { field: DriftField::Object, ..item(key, &[], [Some("there".to_owned()), None], false) }
}

fn changed_secret(key: &Key, path: &FieldPath) -> DriftItem {
    DriftItem { secret: true, ..item(key, &path.steps(), [None, None], false) }
}

/// A declaration without a member stands for its namesakes on all members.
fn located<'a>(
    (key, declared): (Key, &'a Declared),
    state: &ClusterState,
    inventory: &Inventory,
) -> Vec<(Key, Option<&'a Declared>)> {
    let members = if kinds::is_local(&key) && key.location.is_none() { state.members() } else { Vec::new() };
    let keys = members.iter().map(|member| key.clone().located(member));
    let known: Vec<Key> = keys.filter(|key| state.get(key).is_some() || inventory.get(key).is_some()).collect();
    (if known.is_empty() { vec![key] } else { known }).into_iter().map(|key| (key, Some(declared))).collect()
}

/// A declaration in the form in which an apply records it. Its references are not resolved, only marked as secrets.
fn declaration(declared: &Declared, here: &MemberName) -> Spec {
    let (mut spec, mut references) = (declared.spec.clone(), Vec::new());
    for (name, value) in secrets::values(&mut spec) {
        references.extend(secrets::is_reference(value).then_some(name));
        *value = secrets::unescaped(value).to_owned();
    }
    secrets::mark(&mut spec, references);
    spec.0.entry("members").or_insert_with(|| json!(declared.members));
    spec.0.insert("here".to_owned(), json!({ here.as_str(): declared.here }));
    spec
}

struct DriftComparison<'a> {
    object: &'a Object,
    info: &'a Info,
    digests: Spec,
    /// The same with the values that are known.
    values: Spec,
    /// The devices of the declaration. A merge names only some keys of a device.
    whole_devices: Option<Value>,
}

impl DriftComparison<'_> {
    fn shared(&self) -> Vec<DriftItem> {
        let (key, mut found) = (&self.object.key, self.object.spec.clone());
        let Some(api) = mapping::of(key) else { return Vec::new() };
        let absent =
            api.kind.absent_values(key, &found).into_iter().map(|(name, means)| (name.to_owned(), means.to_owned()));
        found.set_config(&Config(absent.collect_map()).overlaid(&found.config()));
        let [digests, values, found] = [&self.digests, &self.values, &found].map(|spec| leaves(&spec.0));
        let changed = digests.iter().filter(|(path, wanted)| {
            let name = path.last().copied().unwrap_or_default();
            api.fields.contains(&path[0])
                && self.differs(name, wanted.as_str().unwrap_or_default(), found.get(*path).copied())
        });
        // A device is declared as a whole, so a key that was added to it is drift too.
        let is_in_declared_device = |path: &[&str]| match path {
            ["devices", name, _] => self.whole_devices.as_ref().is_some_and(|all| all.get(name).is_some()),
            _ => false,
        };
        let added = found.iter().filter(|(path, _)| is_in_declared_device(path) && !digests.contains_key(*path));
        let drifted = |(path, _): (&Vec<&str>, _)| {
            let [declared, found] =
                [&values, &found].map(|all| all.get(path).filter(|value| !value.is_null()).map(|value| shown(value)));
            item(key, path, [declared, found], is_private(path) || digests::is_secret(key, &self.digests, path))
        };
        changed.chain(added).map(drifted).collect()
    }

    fn own(&self, snapshot: &ServerSnapshot) -> Vec<DriftItem> {
        let (key, mut items) = (&self.object.key, Vec::new());
        for (member, placement) in self.object.placements.iter().filter(|(it, _)| !snapshot.unknown.contains_key(*it)) {
            // A pool stores another `source` than the one that it was created with.
            let as_declared =
                kinds::of(key).map(|kind| kind.declared_config(&key.name, &placement.config)).unwrap_or_default();
            let values = of_member(&self.values, member);
            for (name, wanted) in of_member(&self.digests, member).iter() {
                let differs =
                    |config: &Config| self.differs(name, wanted, config.value(name).map(Value::from).as_ref());
                if differs(&placement.config) && differs(&as_declared) {
                    let texts = [&values, &placement.config].map(|config| config.get(name).cloned());
                    items.push(item(key, &["members", member.as_str(), "config", name], texts, false));
                }
            }
        }
        items
    }

    /// What an object with exclusive ownership has beyond its declaration.
    fn undeclared(&self, state: &ClusterState) -> Vec<DriftItem> {
        let (key, stored) = (&self.object.key, &self.object.spec);
        if !exclusive::is_exclusive(&self.values) {
            return Vec::new();
        }
        let mut kept = stored.clone();
        exclusive::remove_undeclared(&mut kept, self.object, &self.values, state);
        let (kept, declared) = (leaves(&kept.0), leaves(&self.values.0));
        let mut items = Vec::new();
        for (path, value) in leaves(&stored.0) {
            if kept.get(&path) != Some(&value) && !declared.contains_key(&path) {
                let secret = is_private(&path) || digests::is_secret(key, &self.digests, &path);
                items.push(item(key, &path, [kept.get(&path).map(|usual| shown(usual)), Some(shown(value))], secret));
            }
        }
        for (member, placement) in &self.object.placements {
            let own = of_member(&self.digests, member);
            for (name, value) in exclusive::removable_keys(self.object, &placement.config).iter() {
                if !own.contains_key(name) {
                    items.push(item(
                        key,
                        &["members", member.as_str(), "config", name],
                        [None, Some(value.clone())],
                        false,
                    ));
                }
            }
        }
        items
    }

    /// The files that are missing or have another `content`.
    fn files(&self, found: &GuestFiles) -> Vec<DriftItem> {
        let key = &self.object.key;
        let drifted = |(path, written): (&String, &Value)| {
            let is_compared = written.get(CONTENT).is_some() && !is_written_once(written);
            let now = match found.get(key, path)? {
                GuestFile::Missing => None,
                GuestFile::Regular { text, .. } if is_compared && known_text(text, written).is_none() => Some(CHANGED),
                GuestFile::Symlink(_) | GuestFile::Directory if is_compared => Some(CHANGED),
                _ => return None,
            };
            Some(item(key, &[FILES, path], [Some("as applied"), now].map(|it| it.map(str::to_owned)), false))
        };
        self.digests.0.get(FILES).and_then(Value::as_object).into_iter().flatten().filter_map(drifted).collect()
    }

    /// The paths of the declared files that the server has not returned.
    fn unreadable_files(&self, found: &GuestFiles) -> Vec<&String> {
        let declared = self.digests.0.get(FILES).and_then(Value::as_object).into_iter().flatten();
        let paths = declared.map(|(path, _)| path);
        paths.filter(|path| found.get(&self.object.key, path) == Some(&GuestFile::Unreadable)).collect()
    }

    /// An instance that is on another member than the declared one. The inventory does not record which that is.
    /// `origin` is the evacuated member that it returns to.
    fn member(&self, declared: Option<&Declared>, origin: Option<MemberName>) -> Option<DriftItem> {
        let (key, named) = (&self.object.key, &declared?.members);
        let found = self.object.placements.keys().next().filter(|_| seedbed_plan::effective::is_instance(key))?;
        let is_named = named.contains_key(found) || origin.is_some_and(|origin| named.contains_key(&origin));
        let name = named.keys().find(|it| !it.is_every()).filter(|_| !is_named)?;
        Some(item(key, &["members"], [Some(name.to_string()), Some(found.to_string())], false))
    }

    fn differs(&self, name: &str, wanted: &str, found: Option<&Value>) -> bool {
        let is = |value: &Value| is_digest_of(wanted, name, value);
        let is_subnet = kinds::of(&self.object.key).is_some_and(|kind| kind.handling().subnets.contains(&name));
        let is_same = match found {
            // Only the absence of a secret counts here. Its value has a keyed digest.
            Some(_) if wanted.is_empty() || digests::is_hidden(&self.object.key, name) => true,
            Some(found) => is(found) || (is_subnet && is(&json!("auto")) && found != "none"),
            // A merge has unset it.
            None if is(&Value::Null) => true,
            None if self.object.key == Key::server() => default_of(name, self.info).is_some_and(|it| is(&json!(it))),
            None => is(&json!(false)) || is(&json!([])) || state::implied::is_dropped(self.object, name),
        };
        !is_same && !is(&json!(""))
    }
}

/// The member-specific keys of a recorded declaration.
fn of_member(declaration: &Spec, member: &MemberName) -> Config {
    let configs = |field: &str| -> BTreeMap<MemberName, Config> {
        declaration.0.get(field).and_then(|value| decode::value(value).ok()).unwrap_or_default()
    };
    own_of(&configs("members"), member).overlaid(&configs("here").remove(member).unwrap_or_default())
}

/// Plans mask these values too.
fn is_private(path: &[&str]) -> bool {
    matches!(path, ["config", name] if name.starts_with("environment."))
}

fn shown(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

fn item(key: &Key, steps: &[&str], texts: [Option<String>; 2], secret: bool) -> DriftItem {
    let path = FieldPath::new(steps);
    let secret = secret || texts.iter().flatten().any(|value| masked_text::has_inline_secret(value));
    // The report words every secret item as another secret, which one that is missing or added is not.
    let (texts, secret) = match texts {
        [_, None] if secret => ([Some(SECRET.to_owned()), None], false),
        [None, _] if secret => ([None, Some(SECRET.to_owned())], false),
        [declared, found] => (masked_text::pair(path.as_str(), declared.as_ref(), found.as_ref()).into(), secret),
    };
    let [declared, found] = texts.map(|text| text.filter(|_| !secret));
    let (since, by, revision, expected) = (None, None, None, None);
    let field = DriftField::Value(path);
    DriftItem { key: key.clone(), field, declared, found, steps: Vec::new(), secret, since, by, revision, expected }
}
