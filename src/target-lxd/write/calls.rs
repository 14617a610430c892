//! Turns the change of one object into API calls.
//!
//! In a cluster, a pool or network is defined for each member and then created once. Both steps resume: a Pending object gets the
//! missing definitions, and an Errored one is created again without any configuration, which is all that a server accepts.

use std::collections::BTreeMap;

use serde_json::{Map, Value, json};

use crate::mapping::image::DeclaredImageFiles;
use crate::mapping::instance::{self, STATE};
use crate::mapping::{self, bucket_key, cluster, image};
use crate::moves::MoveTarget;
use crate::paths;
use crate::snapshot::is_on_all_members;
use seedbed_kinds::Resource as _;
use seedbed_kinds::bucket_key::BucketKey;
use seedbed_kinds::directives::IMAGE;
use seedbed_kinds::instance::{Instance, PowerState};
use seedbed_kinds::project::default_profile_key;
use seedbed_kinds::remote_image::DeclaredImage;
use seedbed_model::{CollectMap as _, Config, Key, MemberName, Phase, Spec};
use seedbed_plan::effective::is_instance;

/// How many seconds an instance may take to stop.
const STOP_SECONDS: u32 = 30;

/// The verbs of the calls that put other data under the name of an object.
pub const REBUILD: &str = "rebuild";
pub const RESTORE: &str = "give back";

/// One write.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ApiCall {
    /// What it does with its object, for messages: `create`.
    pub verb: &'static str,
    /// The member that it is about, for messages.
    pub member: Option<MemberName>,
    pub path: String,
    pub request: WriteRequest,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum WriteRequest {
    Post(Value),
    Put(Value),
    /// A `GET`, and a `PUT` of the whole answer with this difference. A `PATCH` would empty other fields.
    Edit {
        before: Spec,
        after: Spec,
    },
    Delete,
    /// Asks an instance to shut down with this body, and ends it by force if it does not.
    End(Value),
    /// Moves the volume at the path `source` to another member with this body. Incus answers before it has copied the volume.
    Migrate {
        body: Value,
        source: String,
    },
    /// Creates an object that the server may have created by itself: a `PUT`, or else a `POST` to its collection.
    PutOrPost {
        body: Value,
        collection: String,
    },
    /// Uploads the files of an image unless the server has it, and points an alias at it.
    Import {
        fingerprint: String,
        files: DeclaredImageFiles,
        alias: Value,
    },
    /// Pulls an image, and points an alias at it. The alias keeps its old image until the new one is there.
    Pull {
        image: Value,
        alias: Value,
    },
    /// Several requests, which the inventory has to follow.
    Kept(KeptCall),
}

/// What a call does with [kept data](super::kept).
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum KeptCall {
    /// It sets its object aside.
    Prune,
    /// It sets an instance aside, and creates it again from this `source`.
    Rebuild(Value),
    /// It sets an instance aside, and gives its name and its settings to the root with this id.
    Exchange(String),
    /// It gives pruned data its name. An instance also gets this edit of the settings that it had.
    Return { id: String, before: Spec, after: Spec },
}

/// An object as it is stored, or as it is to be.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ObjectContent {
    pub spec: Spec,
    /// The members that have it, with their own keys.
    pub own: BTreeMap<MemberName, Config>,
    pub phase: Phase,
}

/// The object of some calls.
#[derive(Clone, Copy)]
pub struct CallSubject<'a> {
    pub key: &'a Key,
    pub is_clustered: bool,
}

impl CallSubject<'_> {
    /// The calls that create or update it.
    pub fn put(self, before: Option<&ObjectContent>, after: &ObjectContent) -> Vec<ApiCall> {
        match self.key.kind.as_str() {
            Instance::KIND => self.put_instance(before, after),
            DeclaredImage::KIND => self.put_image(before, after),
            _ if self.is_clustered && is_on_all_members(self.key) && !mapping::is_ovn(&after.spec) => {
                self.put_on_all(before, after)
            }
            // An OVN network is created once, and its members get their own keys afterwards.
            _ if self.is_clustered && is_on_all_members(self.key) => {
                let own = |config: Option<&Config>| {
                    self.stored_fields(&Spec::default(), &config.cloned().unwrap_or_default())
                };
                let of_member = |(member, config)| {
                    self.edit(Some(member), own(before.and_then(|it| it.own.get(member))), own(Some(config)))
                };
                self.put_once(before, after).into_iter().chain(after.own.iter().filter_map(of_member)).collect()
            }
            _ => self.put_once(before, after),
        }
    }

    /// The calls that delete it, or set it aside. A hung instance is ended by force.
    pub fn delete(self, stored: &ObjectContent, is_kept: bool) -> Vec<ApiCall> {
        let path = match self.key.kind.as_str() {
            DeclaredImage::KIND => self.alias_path(),
            _ => paths::of_object(self.key, self.location()),
        };
        let mut stop = self.power(stored.spec.text(STATE), PowerState::Stopped.word());
        if let Some(call) = stop.last_mut()
            && let WriteRequest::Put(body) = &call.request
        {
            call.request = WriteRequest::End(body.clone());
        }
        let delete = match is_kept {
            true => Some(self.kept("set aside", KeptCall::Prune)),
            false => (!self.comes_with_project()).then(|| self.call("delete", path, WriteRequest::Delete)),
        };
        stop.into_iter().chain(delete).collect()
    }

    /// The calls that create it from the kept data `id`, which was `kept`.
    pub fn restore(self, id: &str, kept: &ObjectContent, wanted: &ObjectContent) -> Vec<ApiCall> {
        let mut stopped = kept.clone();
        stopped.spec.0.remove(STATE);
        let mut calls = self.put(Some(&stopped), wanted);
        // The profiles and networks that an instance had may be gone, so it gets its new settings at once.
        let is_edit = |call: &mut ApiCall| is_instance(self.key) && matches!(call.request, WriteRequest::Edit { .. });
        let (before, after) = match calls.extract_if(.., is_edit).next().map(|call| call.request) {
            Some(WriteRequest::Edit { before, after }) => (before, after),
            _ => Default::default(),
        };
        calls.insert(0, self.kept(RESTORE, KeptCall::Return { id: id.to_owned(), before, after }));
        calls
    }

    /// The calls that give it the name of `new`. An instance is stopped for that.
    pub fn rename(self, stored: &mut ObjectContent, new: &Key) -> Vec<ApiCall> {
        let mut calls = self.power(stored.spec.text(STATE), PowerState::Stopped.word());
        stored.spec.0.remove(STATE);
        let request = WriteRequest::Post(json!({ "name": paths::names(new).1 }));
        calls.push(self.call("rename", paths::of_object(self.key, self.location()), request));
        calls
    }

    /// The calls that move an instance. It is stopped for that.
    pub fn move_instance(self, stored: &mut ObjectContent, target: &MoveTarget) -> Vec<ApiCall> {
        let mut calls = self.power(stored.spec.text(STATE), PowerState::Stopped.word());
        stored.spec.0.remove(STATE);
        let request = |member: Option<&MemberName>, pool: &str| {
            let body = json!({ "name": self.key.name, "migration": true, "pool": pool });
            self.call("move", paths::of_object(self.key, member), WriteRequest::Post(body))
        };
        calls.extend(target.member.iter().map(|member| request(Some(member), "")));
        calls.extend(target.pool.iter().map(|pool| request(None, pool)));
        calls
    }

    /// The call that takes a volume to the member of `new`, or else gives it the pool and the name of `new`.
    pub fn move_volume(self, stored: &mut ObjectContent, new: &Key, target: &MoveTarget) -> ApiCall {
        let ((pool, name), source) = (paths::names(new), paths::of_object(self.key, self.location()));
        let Some(member) = &target.member else {
            return self.call("rename", source, WriteRequest::Post(json!({ "name": name, "pool": pool })));
        };
        // Incus 6.0.4 does not copy these, so the next edit has to write them again.
        stored.spec.0.retain(|field, _| !["config", "description"].contains(&field.as_str()));
        let body =
            json!({ "name": name, "pool": pool, "migration": true, "source": { "location": self.key.location } });
        self.call("move", paths::of_object(self.key, Some(member)), WriteRequest::Migrate { body, source })
    }

    /// The calls that lead from one power of an instance to another.
    pub fn power(self, from: &str, to: &str) -> Vec<ApiCall> {
        instance::actions(from, to).iter().map(|action| self.action(action)).collect()
    }

    pub fn action(self, action: &'static str) -> ApiCall {
        let request = WriteRequest::Put(json!({ "action": action, "timeout": STOP_SECONDS }));
        self.call(action, paths::below_object(self.key, "/state", None), request)
    }

    /// The call that gives a stopped instance a root from an image, or else the `kept` one.
    pub fn rebuild(self, image: &str, kept: Option<&str>) -> ApiCall {
        match kept {
            Some(id) => self.kept(RESTORE, KeptCall::Exchange(id.to_owned())),
            None => self.kept(REBUILD, KeptCall::Rebuild(image::request_source(image))),
        }
    }

    /// The call that gives a volume its mark.
    pub fn mark(self, mark: &str) -> ApiCall {
        self.set_keys(&Config::default(), &[(mapping::VOLUME_MARK, mark)].into())
    }

    /// The call that replaces some keys of an instance or a volume by others.
    pub fn set_keys(self, removed: &Config, added: &Config) -> ApiCall {
        let (mut before, mut after) = (Spec::default(), Spec::default());
        before.set_config(removed);
        after.set_config(added);
        self.call("mark", paths::of_object(self.key, self.location()), WriteRequest::Edit { before, after })
    }

    fn kept(self, verb: &'static str, call: KeptCall) -> ApiCall {
        self.call(verb, paths::of_object(self.key, self.location()), WriteRequest::Kept(call))
    }

    fn put_once(self, before: Option<&ObjectContent>, after: &ObjectContent) -> Vec<ApiCall> {
        let whole = |it: &ObjectContent| {
            let own = it.own.values().next().filter(|_| !self.is_clustered).cloned().unwrap_or_default();
            self.stored_fields(&it.spec, &it.spec.config().overlaid(&own))
        };
        match before
            .filter(|it| it.phase == Phase::Created)
            .map(whole)
            .or_else(|| self.comes_with_project().then(Spec::default))
        {
            Some(before) => self.edit(self.location(), before, whole(after)).into_iter().collect(),
            None => vec![self.create(self.location(), whole(after))],
        }
    }

    fn put_on_all(self, before: Option<&ObjectContent>, after: &ObjectContent) -> Vec<ApiCall> {
        let shared = |it: &ObjectContent| self.stored_fields(&it.spec, &it.spec.config());
        let mut variant = after.spec.clone();
        variant.0.retain(|field, _| ["driver", "type"].contains(&field.as_str()));
        let own = |config: &Config| self.stored_fields(&variant, config);
        let of_member = |(member, config): (&MemberName, &Config)| match before.and_then(|it| it.own.get(member)) {
            Some(held) => self.edit(Some(member), own(held), own(config)),
            None => Some(self.create(Some(member), own(config))),
        };
        let mut calls: Vec<ApiCall> = after.own.iter().filter_map(of_member).collect();
        let created = match before {
            Some(before) if before.phase != Phase::Pending => {
                calls.extend((before.phase == Phase::Errored).then(|| self.create(None, variant.clone())));
                shared(before)
            }
            _ => {
                calls.push(self.create(None, shared(after)));
                // The global create ignores the description, and keeps that of the first definition.
                let mut created = shared(after);
                created.0.insert("description".to_owned(), before.map_or("", |it| it.spec.text("description")).into());
                created
            }
        };
        calls.extend(self.edit(None, created, shared(after)));
        calls
    }

    /// An instance stops before its other changes, and starts after them.
    fn put_instance(self, before: Option<&ObjectContent>, after: &ObjectContent) -> Vec<ApiCall> {
        let fields = |it: &ObjectContent| {
            let mut spec = self.stored_fields(&it.spec, &it.spec.config());
            spec.0.remove(STATE);
            spec
        };
        let write = match before {
            Some(before) => self.edit(None, fields(before), fields(after)),
            None => {
                let mut body = fields(after);
                body.0.insert("source".to_owned(), image::request_source(after.spec.text(IMAGE)));
                Some(self.create(after.own.keys().next().filter(|_| self.is_clustered), body))
            }
        };
        let mut calls = self.power(before.map_or("", |it| it.spec.text(STATE)), after.spec.text(STATE));
        let place = if after.spec.text(STATE) == PowerState::Stopped.word() { calls.len() } else { 0 };
        calls.splice(place..place, write);
        calls
    }

    fn put_image(self, before: Option<&ObjectContent>, after: &ObjectContent) -> Vec<ApiCall> {
        let apart = |it: &ObjectContent| {
            let mut spec = it.spec.clone();
            spec.0.remove("description");
            (spec, Spec([("description".to_owned(), it.spec.text("description").into())].into_iter().collect_map()))
        };
        // A pull would move the alias to a newer image.
        if let Some(((_, before), (_, after))) =
            before.map(|it| (apart(it), apart(after))).filter(|(old, new)| old.0 == new.0)
        {
            let edit = (before != after).then_some(WriteRequest::Edit { before, after });
            return edit.map(|edit| self.call("update", self.alias_path(), edit)).into_iter().collect();
        }
        let alias = json!({ "name": self.key.name, "description": after.spec.text("description") });
        if let Some(fingerprint) = image::fingerprint_of(&after.spec).map(str::to_owned) {
            let request = WriteRequest::Import { fingerprint, files: DeclaredImageFiles::default(), alias };
            return vec![self.call("import", self.alias_path(), request)];
        }
        let mut source = image::request_source(after.spec.text("source"));
        source["certificate"] = after.spec.text("certificate").into();
        source["image_type"] = after.spec.text("type").into();
        let image =
            json!({ "source": source, "auto_update": after.spec.0.get("auto_update").is_some_and(|it| it == true) });
        vec![self.call("pull", self.alias_path(), WriteRequest::Pull { image, alias })]
    }

    fn alias_path(self) -> String {
        let name = seedbed_api::paths::escape(&self.key.name);
        format!("{}/images/aliases/{name}{}", seedbed_api::paths::SERVER, paths::query(&self.key.project, None))
    }

    /// The member of an object that has one in its key.
    fn location(&self) -> Option<&MemberName> {
        self.key.location.as_ref().filter(|_| self.is_clustered)
    }

    /// A server creates and deletes the default profile together with its project.
    fn comes_with_project(self) -> bool {
        *self.key == default_profile_key(self.key.project.as_str())
    }

    /// The fields that a server stores, with another configuration.
    fn stored_fields(self, spec: &Spec, config: &Config) -> Spec {
        let (mut spec, fields) = (spec.clone(), mapping::of(self.key).map(|api| api.fields).unwrap_or_default());
        spec.0.entry("description").or_insert_with(|| json!(""));
        spec.set_config(config);
        spec.0.retain(|field, _| fields.contains(&field.as_str()));
        if let Some(api) = mapping::of(self.key) {
            (api.for_request)(&mut spec);
        }
        spec
    }

    fn call(self, verb: &'static str, path: String, request: WriteRequest) -> ApiCall {
        ApiCall { verb, member: None, path, request }
    }

    fn create(self, member: Option<&MemberName>, mut body: Spec) -> ApiCall {
        if let Some(api) = mapping::of(self.key) {
            (api.for_create)(&mut body);
            body.0.insert(api.named_by.to_owned(), paths::names(self.key).1.into());
        }
        let collection = paths::of_collection(self.key, member);
        let comes_with_bucket = self.key.kind.as_str() == BucketKey::KIND && body.text("name") == bucket_key::FIRST;
        let call = if comes_with_bucket {
            let request = WriteRequest::PutOrPost { body: Value::Object(body.0), collection };
            self.call("create", paths::of_object(self.key, member), request)
        } else {
            self.call("create", collection, WriteRequest::Post(Value::Object(body.0)))
        };
        ApiCall { member: member.cloned(), ..call }
    }

    fn edit(self, member: Option<&MemberName>, before: Spec, after: Spec) -> Option<ApiCall> {
        let is_changed = before != after;
        let call = self.call("update", paths::of_object(self.key, member), WriteRequest::Edit { before, after });
        is_changed.then(|| ApiCall { member: member.cloned(), ..call })
    }
}

/// The body of a `PUT`: what the server has now, with only those fields, keys and devices changed that the plan changes.
pub fn edited(now: &Value, before: &Spec, after: &Spec) -> Value {
    let (mut body, nothing) = (now.as_object().cloned().unwrap_or_default(), Map::new());
    change(&mut body, &before.0, &after.0);
    mapping::items::keep_unknown(&mut body, now, before);
    for field in ["config", "devices"] {
        let Some(held) = now.get(field) else { continue };
        let [before, after] =
            [before, after].map(|spec| spec.0.get(field).and_then(Value::as_object).unwrap_or(&nothing));
        let mut map = held.as_object().cloned().unwrap_or_default();
        change(&mut map, before, after);
        body.insert(field.to_owned(), Value::Object(map));
    }
    if let Some(held) = now["roles"].as_array().filter(|_| before.0.get("roles") != after.0.get("roles")) {
        let declared = after.0.get("roles").and_then(Value::as_array).into_iter().flatten();
        body.insert(
            "roles".to_owned(),
            held.iter().filter(|it| cluster::is_automatic(it)).chain(declared).cloned().collect(),
        );
    }
    Value::Object(body)
}

fn change(map: &mut Map<String, Value>, before: &Map<String, Value>, after: &Map<String, Value>) {
    map.retain(|name, _| after.contains_key(name) || !before.contains_key(name));
    let changed = after.iter().filter(|(name, value)| before.get(*name) != Some(value));
    map.extend(changed.map(|(name, value)| (name.clone(), value.clone())));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_edit_keeps_what_others_have_written_since_the_plan() {
        let spec = |value: Value| Spec::of(&value).expect("a spec");
        let before =
            spec(json!({"description": "old", "config": {"a": "1", "b": "1", "c": "1"}, "roles": ["event-hub"]}));
        let after = spec(json!({"description": "old", "config": {"a": "2", "c": "1"}}));
        let now = json!({
            "description": "theirs", "config": {"a": "1", "b": "1", "c": "9", "volatile.x": "9"}, "ingress": [1],
            "roles": ["database", "event-hub"],
        });
        let expected = json!({"description": "theirs", "config": {"a": "2", "c": "9", "volatile.x": "9"}, "ingress": [1], "roles": ["database"]});
        assert_eq!(edited(&now, &before, &after), expected);
    }
}
