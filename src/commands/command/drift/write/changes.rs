//! Decides which values of a server the files are to get, and which they must not. Pure.
//!
//! The drift report says which fields were changed by hand. Its values are for display, so the new ones are those of an export.

use serde_json::Value;

use crate::editing::secrets::SecretCheck;
use seedbed_api::{DriftField, DriftItem};
use seedbed_kinds::directives::{self, EXCLUSIVE, OWNERSHIP};
use seedbed_kinds::source::SourceKind;
use seedbed_kinds::{self as kinds, Resource as _, exclusive, secrets};
use seedbed_manifest::edit::value_at;
use seedbed_manifest::edit::wanted::{WantedValue, is_same_value, tree_of, without_blanks};
use seedbed_model::{ApplyMode, ClusterState, Declared, Desired, FieldPath, Key, MemberName, Object, Phase};
use seedbed_plan::ExportedManifest;

const CONFIG: &str = "config";
const DEVICES: &str = "devices";
const MEMBERS: &str = "members";
const DESCRIPTION: &str = "description";

/// The files and the server.
pub struct BothSides<'a> {
    pub desired: &'a Desired,
    /// The same in the server's spelling, with the defaults of the items of lists.
    pub respelled: &'a Desired,
    pub state: &'a ClusterState,
    pub export: &'a ExportedManifest,
}

/// A difference that the files do not get.
#[derive(Debug, PartialEq, Eq)]
pub struct LeftValue {
    pub key: Key,
    pub field: String,
    pub reason: String,
}

/// What becomes of the differences.
#[derive(Default)]
pub struct WantedChanges {
    pub changes: Vec<WantedValue>,
    pub left: Vec<LeftValue>,
    /// The number of drifted values that the files have already.
    pub present: usize,
}

/// One object in the files and on the server.
struct ObjectSides<'a> {
    /// Its key in the files.
    key: &'a Key,
    declared: &'a Declared,
    stored: &'a Object,
    exported: &'a Declared,
    in_files: Value,
    /// The same in the server's spelling.
    respelled: Value,
    on_server: Value,
}

/// One value of an object on both sides.
struct ValueSides {
    path: Vec<String>,
    in_files: Option<Value>,
    on_server: Option<Value>,
}

impl WantedChanges {
    fn leave(&mut self, key: &Key, field: impl Into<String>, reason: &str) {
        let left = LeftValue { key: key.clone(), field: field.into(), reason: reason.to_owned() };
        if !self.left.iter().any(|known| (&known.key, &known.field) == (&left.key, &left.field)) {
            self.left.push(left);
        }
    }

    fn take(&mut self, object: &ObjectSides<'_>, value: ValueSides) {
        let ValueSides { path, in_files, on_server } = value;
        let check = SecretCheck { key: object.key, declarations: [&object.declared.spec, &object.exported.spec] };
        if check.is_secret(&path, in_files.as_ref(), on_server.as_ref()) {
            return self.leave(object.key, path.join("."), SECRET);
        }
        let change = WantedValue { key: object.key.clone(), path, value: on_server };
        if !self.changes.contains(&change) {
            self.changes.push(change);
        }
    }
}

const SECRET: &str = "it may be a secret: declare it by a reference, and store the value there";

impl BothSides<'_> {
    /// The changes for some drift, and with `takes_undeclared` those for what the files lack.
    pub fn changes(&self, drift: &[&DriftItem], takes_undeclared: bool) -> WantedChanges {
        let mut wanted = WantedChanges::default();
        for item in drift {
            if let Err(reason) = self.add_drift(item, &mut wanted) {
                wanted.leave(&item.key, item.field.to_string(), reason);
            }
        }
        for stored in self.state.objects.values().filter(|stored| takes_undeclared && stored.phase == Phase::Created) {
            self.add_undeclared(stored, &mut wanted);
        }
        wanted.changes.sort_by(|one, other| (&one.key, &one.path).cmp(&(&other.key, &other.path)));
        wanted
    }

    /// The entry of an object in some declarations, which may leave its member out.
    fn find<'d>(desired: &'d Desired, key: &Key) -> Option<(&'d Key, &'d Declared)> {
        desired.objects.get_key_value(key).or_else(|| desired.objects.get_key_value(&key.unlocated()))
    }

    fn sides<'o>(
        &self,
        key: &'o Key,
        declared: &'o Declared,
        stored: &'o Object,
        exported: &'o Declared,
    ) -> ObjectSides<'o> {
        let respelled = tree_of(self.respelled.objects.get(key).unwrap_or(declared));
        ObjectSides {
            key,
            declared,
            stored,
            exported,
            in_files: tree_of(declared),
            respelled,
            on_server: tree_of(exported),
        }
    }

    /// Whether a key of a member only has the address with which that has joined.
    fn is_own_address(&self, key: &Key, value: &ValueSides) -> bool {
        let [field, member, _] = value.path.as_slice() else { return false };
        let record = self.state.get(&Key::member(&MemberName::from(member.as_str())));
        let address = record.map(|record| Value::from(record.spec.text("address")));
        *key == Key::server() && field == MEMBERS && address == value.on_server
    }

    fn has_namesakes(&self, key: &Key) -> bool {
        let is_namesake = |other: &&Key| *other != key && other.unlocated() == key.unlocated();
        key.location.is_some() && self.state.objects.keys().any(|other| is_namesake(&other))
    }

    fn add_drift(&self, item: &DriftItem, wanted: &mut WantedChanges) -> Result<(), &'static str> {
        let (path, stored) = match (&item.field, self.state.get(&item.key)) {
            (DriftField::Host(_), _) => {
                return Err("the host differs from the stored state, which no manifest expresses");
            }
            (DriftField::Object, _) | (_, None) => {
                return Err("it was deleted: remove its declaration, or apply it again");
            }
            (DriftField::Value(path), Some(stored)) => (path, stored),
        };
        let unsupported = "Seedbed cannot write this field: edit it by hand";
        let (key, declared) = Self::find(self.desired, &item.key).ok_or(unsupported)?;
        if key.location.is_none() && self.has_namesakes(&item.key) {
            return Err("its declaration also stands for namesakes on other members");
        }
        if item.secret {
            return Err(SECRET);
        }
        let exported = Self::find(&self.export.desired, &item.key).filter(|_| key.kind.as_str() != Key::MEMBER);
        let object = self.sides(key, declared, stored, exported.ok_or(unsupported)?.1);
        if object.is_removed_on_both_sides(path) {
            wanted.present += 1;
            return Ok(());
        }
        let value = object.value_of(path).ok_or(unsupported)?;
        let was_applied = object.was_applied(item, &value);
        match (is_same_value(value.in_files.as_ref(), value.on_server.as_ref()), was_applied) {
            (true, true) => return Err(unsupported),
            (true, false) => wanted.present += 1,
            (false, false) => return Err("the files have changed it too since the last apply"),
            (false, true) => wanted.take(&object, object.whole_device(&value.path).unwrap_or(value)),
        }
        Ok(())
    }

    fn add_undeclared(&self, stored: &Object, wanted: &mut WantedChanges) {
        let exported =
            Self::find(&self.export.desired, &stored.key).filter(|_| stored.key.kind.as_str() != Key::MEMBER);
        let Some((exported_key, exported)) = exported else { return };
        let nothing = Declared::default();
        let (key, declared) = match Self::find(self.desired, &stored.key) {
            Some((key, _)) if key.location.is_none() && self.has_namesakes(&stored.key) => return,
            Some(found) => found,
            // Other files declare it, or these have dropped it on purpose.
            None if stored.management.source.is_some() || secrets::declaration(stored).is_some() => return,
            // These modes record no declaration.
            None if stored.management.apply != ApplyMode::default() => return,
            // A source says where the files come from, and has paths of its machine.
            None if stored.key.kind.as_str() == SourceKind::KIND => return,
            None if kinds::is_permanent(&stored.key) => (exported_key, &nothing),
            None => return self.add_object(exported_key, exported, wanted),
        };
        if matches!(declared.policy.apply, Some(ApplyMode::IfNotPresent | ApplyMode::Ignore)) {
            return;
        }
        let object = self.sides(key, declared, stored, exported);
        for value in object.added_by_hand(self.state) {
            if !self.is_own_address(key, &value) {
                wanted.take(&object, value);
            }
        }
        let applied = stored.applied.as_ref();
        for name in self.export.secrets.get(&stored.key).or(self.export.secrets.get(key)).into_iter().flatten() {
            let is_known = [Some(&declared.spec), applied]
                .into_iter()
                .flatten()
                .any(|spec| secrets::marked(spec).any(|marked| marked == name) || spec.config().contains_key(name));
            if !is_known && !declared.here.contains_key(name) {
                wanted.leave(key, format!("{CONFIG}.{name}"), SECRET);
            }
        }
    }

    fn add_object(&self, key: &Key, exported: &Declared, wanted: &mut WantedChanges) {
        let mut tree = tree_of(exported);
        let check = SecretCheck { key, declarations: [&exported.spec; 2] };
        let hidden = self.export.secrets.get(key).into_iter().flatten().map(|name| format!("{CONFIG}.{name}"));
        for field in check.remove_secrets(&mut tree).into_iter().chain(hidden) {
            wanted.leave(key, field, SECRET);
        }
        wanted.changes.push(WantedValue { key: key.clone(), path: Vec::new(), value: Some(tree) });
    }
}

impl ObjectSides<'_> {
    fn is_removed_on_both_sides(&self, path: &FieldPath) -> bool {
        let is_own_value = [DESCRIPTION, DEVICES].contains(&path.field());
        let is_absent = |tree: &Value| FieldPath::found_in(tree, path.as_str()).is_none();
        is_own_value && is_absent(&self.in_files) && is_absent(&self.on_server)
    }

    /// Gives the items of a server's list the spelling that they have in the files, such as a rule without its `state`.
    fn as_written(&self, path: &[String], on_server: Value) -> Value {
        let list = |tree| value_at(tree, path).and_then(Value::as_array);
        let (Some(written), Some(respelled), Some(items)) =
            (list(&self.in_files), list(&self.respelled), on_server.as_array())
        else {
            return on_server;
        };
        let as_written = |item: &Value| {
            let mut pairs = written.iter().zip(respelled);
            let same = pairs.find(|(_, respelled)| is_same_value(Some(respelled), Some(item)));
            same.map_or(item, |(written, _)| written).clone()
        };
        if written.len() == respelled.len() { items.iter().map(as_written).collect() } else { on_server }
    }

    fn at(&self, path: Vec<String>) -> ValueSides {
        let value = |tree: &Value| {
            let value = value_at(tree, &path)?;
            // An instance without the field would get the default profile.
            without_blanks(value).or_else(|| value.is_array().then(|| value.clone()))
        };
        let in_files = value(&self.in_files);
        // Without the field, the stored list would not be compared at all.
        let emptied = in_files.as_ref().filter(|value| value.is_array()).map(|_| Value::Array(Vec::new()));
        let on_server = value(&self.on_server).map(|on_server| self.as_written(&path, on_server));
        ValueSides { on_server: on_server.or(emptied), in_files, path }
    }

    /// The value that a field of the drift report stands for.
    fn value_of(&self, reported: &FieldPath) -> Option<ValueSides> {
        // A report that came as JSON does not tell where the name of a member or a device ends.
        let text = reported.as_str();
        for member in self.stored.placements.keys() {
            if let Some(name) = text.strip_prefix(&format!("{MEMBERS}.{member}.")) {
                return Some(self.of_member(member, name.strip_prefix("config.").unwrap_or(name)));
            }
        }
        let found = FieldPath::found_in(&self.in_files, text).or_else(|| FieldPath::found_in(&self.on_server, text));
        let path = found.or_else(|| reported.config_key().map(FieldPath::of_config))?;
        let path: Vec<String> = path.steps().into_iter().map(str::to_owned).collect();
        // Files are compared in the instance, and moving an instance is no edit of a value.
        (path[0] != secrets::FILES && path[0] != MEMBERS).then(|| self.at(path))
    }

    /// The key of a member stays in `config` if the files have it there, and on a single server.
    fn of_member(&self, member: &MemberName, name: &str) -> ValueSides {
        let own = self.declared.own(member);
        let is_in_config = self.declared.here.contains_key(name)
            || self.exported.members.is_empty() && self.stored.placements.len() == 1;
        let path = if is_in_config && !own.contains_key(name) {
            vec![CONFIG, name]
        } else {
            vec![MEMBERS, member.as_str(), name]
        };
        let value = |declared: &Declared| declared.of(member).value(name).map(Value::from);
        ValueSides {
            path: path.into_iter().map(str::to_owned).collect(),
            in_files: value(self.declared),
            on_server: value(self.exported),
        }
    }

    /// A device that only one side has is added or removed as a whole.
    fn whole_device(&self, path: &[String]) -> Option<ValueSides> {
        let device = self.at(path.get(..2).filter(|path| path[0] == DEVICES)?.to_vec());
        (device.in_files.is_none() || device.on_server.is_none()).then_some(device)
    }

    /// Whether the files still have the value that was last applied. LXD and Incus compare an object that was never applied
    /// with the files themselves.
    fn was_applied(&self, item: &DriftItem, value: &ValueSides) -> bool {
        let is_reported = item.declared.as_deref().is_some_and(|text| value.in_files == Some(text.into()));
        let applied = self.applied(&value.path);
        let respelled = value_at(&self.respelled, &value.path);
        self.stored.applied.is_none()
            || is_reported
            || is_same_value(applied.as_ref(), value.in_files.as_ref())
            || respelled.is_some() && is_same_value(applied.as_ref(), respelled)
    }

    /// The last applied value at a path of the files.
    fn applied(&self, path: &[String]) -> Option<Value> {
        let applied = &self.stored.applied.as_ref()?.0;
        let (field, below) = path.split_first()?;
        let own = applied.get(field).and_then(|value| value_at(value, below));
        let of_every = || applied.get(MEMBERS)?.get(MemberName::EVERY)?.get(path.get(2).filter(|_| field == MEMBERS)?);
        let of_reader = || {
            let name = path.last().filter(|_| field == CONFIG || field == MEMBERS)?;
            applied.get("here")?.as_object()?.values().find_map(|own| own.get(name))
        };
        without_blanks(own.or_else(of_every).or_else(of_reader)?)
    }

    /// The values that neither the files nor the last apply have declared, and that the server has not set by itself.
    fn added_by_hand(&self, state: &ClusterState) -> Vec<ValueSides> {
        let mut exclusive = self.declared.spec.clone();
        exclusive.0.insert(OWNERSHIP.to_owned(), EXCLUSIVE.into());
        let mut kept = self.stored.spec.clone();
        exclusive::remove_undeclared(&mut kept, self.stored, &exclusive, state);
        let kept = Value::Object(kept.0);
        let mut paths = Vec::new();
        for (field, value) in self.stored.spec.0.iter().filter(|(field, _)| !directives::has(self.key, field)) {
            match value.as_object().filter(|_| field == CONFIG || field == DEVICES) {
                Some(map) => paths.extend(map.keys().map(|name| vec![field.clone(), name.clone()])),
                None => paths.push(vec![field.clone()]),
            }
        }
        let stored = Value::Object(self.stored.spec.0.clone());
        // A server describes its own objects.
        let is_described = |path: &[String]| path == [DESCRIPTION] && !kinds::is_permanent(&self.stored.key);
        paths.retain(|path| value_at(&kept, path) != value_at(&stored, path) || is_described(path));
        let mut values: Vec<ValueSides> = paths.into_iter().map(|path| self.at(path)).collect();
        for (member, placement) in &self.stored.placements {
            let own = exclusive::removable_keys(self.stored, &placement.config);
            values.extend(own.keys().map(|name| self.of_member(member, name)));
        }
        values.retain(|it| it.in_files.is_none() && it.on_server.is_some() && self.applied(&it.path).is_none());
        values
    }
}
