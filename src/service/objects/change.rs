//! Changes of single objects: LXD's rules decide, one log entry carries them out, and the response waits for the
//! members.

use std::collections::BTreeSet;
use std::time::Duration;

use futures_util::FutureExt as _;
use hyper::{HeaderMap, Method};
use serde_json::{Map, Value};

use super::path::ObjectPath;
use super::users::wait_for_users;
use super::view;
use crate::access::caller::Caller;
use crate::commit::default_retention;
use crate::commit::removal_check::{self, undelete_hint};
use crate::commit::{self, Decision, Progress, progress, progress_on, stamp};
use crate::error::store_failed;
use crate::rng::SystemRng;
use crate::server::ServerCore;
use crate::wire::{check_match, merged};
use seedbed_api::ApiError;
use seedbed_kinds::instance::{PowerState, StopRequest};
use seedbed_kinds::{self as kinds, Kind};
use seedbed_model::{
    CollectMap as _, Command, Key, MemberName, Object, PartialState, Phase, PlacementPolicy, ReadSet, Revision,
    ShellWords, Spec, Write, suggest, words,
};
use seedbed_plan::read_set;
use seedbed_plan::requests::{self, ApiRequest, Refusal};

/// The limit for the members. Even a large pool is created in less.
const WAIT: Duration = Duration::from_secs(120);

/// The fields of a request as a spec. Null fields are absent, and null configuration keys are unset.
pub fn spec_of(fields: Map<String, Value>) -> Spec {
    let mut fields: Map<String, Value> = fields.into_iter().filter(|(_, value)| !value.is_null()).collect_map();
    let config = fields.get_mut("config").and_then(Value::as_object_mut);
    for value in config.into_iter().flat_map(Map::values_mut).filter(|value| value.is_null()) {
        *value = Value::String(String::new());
    }
    Spec(fields)
}

/// The fields after a `PUT`: editable fields that are missing or null become empty.
fn replaced(now: Map<String, Value>, mut fields: Map<String, Value>) -> Map<String, Value> {
    for (field, shown) in now {
        let given = fields.entry(field).or_insert(Value::Null);
        if given.is_null() {
            *given = match shown {
                Value::String(_) => Value::String(String::new()),
                Value::Array(_) => Value::Array(Vec::new()),
                _ => Value::Object(Map::new()),
            };
        }
    }
    fields
}

/// How an object is created.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CreateMode {
    /// It is only defined on this member.
    DefineOn(MemberName),
    /// It is created on all members, each of which must have defined it.
    Create,
    /// It is defined on all members and created, in one step.
    Everywhere,
}

/// Creates an object, or defines it on one member. Returns its key.
pub async fn create(
    server: &ServerCore,
    caller: &Caller,
    path: &ObjectPath,
    spec: &Spec,
    mode: &CreateMode,
) -> Result<Key, ApiError> {
    let key = begin_create(server, caller, path, spec, mode).await?;
    if !matches!(mode, CreateMode::DefineOn(_)) {
        wait_until_done(server, &key, None).await?;
    }
    Ok(key)
}

/// The same without waiting for the members.
pub async fn begin_create(
    server: &ServerCore,
    caller: &Caller,
    path: &ObjectPath,
    spec: &Spec,
    mode: &CreateMode,
) -> Result<Key, ApiError> {
    let decide = |request: &ApiRequest<'_>| {
        let decided = match mode {
            CreateMode::DefineOn(target) if is_chosen(request.key) => {
                requests::create_on(request, spec, Some(target), &mut SystemRng)
            }
            CreateMode::DefineOn(target) => requests::define(request, spec, target),
            CreateMode::Create => requests::create(request, spec, &mut SystemRng),
            CreateMode::Everywhere => requests::create_everywhere(request, spec, &mut SystemRng),
        };
        decided.map_err(refused)
    };
    let is_targeted = matches!(mode, CreateMode::DefineOn(_));
    let extent = |key: &Key, known: &PartialState| read_set::of_request(key, spec, is_targeted, known);
    commit(server, caller, path, &extent, decide).await
}

/// Whether an object lives on members that are chosen for it: a target is then where it is created, not only defined.
fn is_chosen(key: &Key) -> bool {
    kinds::of(key).is_some_and(|kind| kind.placement_policy().is_chosen())
}

/// The changes of a `PUT` or `PATCH`. They are applied to the state that the entry expects, not to an earlier read.
pub struct ObjectUpdate<'a> {
    /// The headers of the request. `If-Match` is compared with the state that is changed.
    pub headers: &'a HeaderMap,
    /// `PATCH` keeps the fields that are missing from the body.
    pub method: &'a Method,
    /// The body.
    pub fields: &'a Map<String, Value>,
    /// The member whose own keys are changed; `None` for the shared ones.
    pub target: Option<&'a MemberName>,
}

impl ObjectUpdate<'_> {
    fn spec(&self, kind: &dyn Kind, object: &Object) -> Result<Spec, ApiError> {
        let shown = view::show(kind, object, self.target, &view::Usage::default());
        let now = view::editable(&shown);
        check_match(self.headers, &now)?;
        let mut fields = self.fields.clone();
        if *self.method == Method::PATCH && kind.patch_is_put() {
            let config = now.clone().into_iter().filter(|(field, _)| field == "config").collect_map();
            fields = replaced(now, merged(config, fields));
        } else if *self.method == Method::PATCH {
            fields = merged(now, fields);
        } else if kind.handling().in_lxd {
            fields = replaced(now, fields);
        }
        if self.target.is_none() {
            keep_secrets(kind, object, &mut fields);
        }
        Ok(spec_of(fields))
    }
}

/// Replaces an object's content, or one member's keys.
pub async fn update(
    server: &ServerCore,
    caller: &Caller,
    path: &ObjectPath,
    update: &ObjectUpdate<'_>,
) -> Result<(), ApiError> {
    let requested = spec_of(update.fields.clone());
    let extent =
        |key: &Key, known: &PartialState| read_set::of_request(key, &requested, update.target.is_some(), known);
    let mut change = None;
    let decide = |request: &ApiRequest<'_>| {
        let object = request.state.get(request.key).ok_or_else(|| path.not_found())?;
        let spec = update.spec(path.kind, object)?;
        let decided = requests::update(request, &spec, update.target, &mut SystemRng).map_err(refused);
        change = Some((object.clone(), spec));
        decided
    };
    let key = commit(server, caller, path, &extent, decide).await?;
    wait_for_users(server, &key, WAIT).await?;
    wait_until_done(server, &key, update.target).await.map_err(|error| match &change {
        Some((before, spec)) => with_revert_hint(error, before, spec, update.target),
        None => error,
    })
}

/// Changes an object to what `revise` makes of it, without waiting for the members. `requested` has the fields that may
/// change. Returns the object's key.
pub async fn begin_update(
    server: &ServerCore,
    caller: &Caller,
    path: &ObjectPath,
    requested: &Spec,
    revise: impl Fn(&Object) -> Result<Spec, ApiError> + Send,
) -> Result<Key, ApiError> {
    let extent = |key: &Key, known: &PartialState| read_set::of_request(key, requested, false, known);
    let decide = move |request: &ApiRequest<'_>| {
        let object = request.state.get(request.key).ok_or_else(|| path.not_found())?;
        requests::update(request, &revise(object)?, None, &mut SystemRng).map_err(refused)
    };
    commit(server, caller, path, &extent, decide).await
}

/// Asks for an instance to run, to stop or to freeze, without waiting for its member. Returns its key.
pub async fn begin_power(
    server: &ServerCore,
    caller: &Caller,
    path: &ObjectPath,
    state: PowerState,
    stop: Option<StopRequest>,
) -> Result<Key, ApiError> {
    let extent = |key: &Key, known: &PartialState| read_set::of_request(key, &Spec::default(), true, known);
    begin(server, caller, path, &extent, |request| requests::set_power(request, state, stop)).await
}

/// Commits what `decide` makes of an object, without waiting for its members. `extent` selects the state that it is given.
/// Returns the object's key.
pub async fn begin(
    server: &ServerCore,
    caller: &Caller,
    path: &ObjectPath,
    extent: &(dyn Fn(&Key, &PartialState) -> ReadSet + Sync),
    mut decide: impl FnMut(&ApiRequest<'_>) -> Result<Command, Refusal> + Send,
) -> Result<Key, ApiError> {
    commit(server, caller, path, extent, |request| decide(request).map_err(refused)).await
}

/// Adds to an error of a host that the change is stored nevertheless, and how to revert it.
fn with_revert_hint(error: ApiError, before: &Object, spec: &Spec, target: Option<&MemberName>) -> ApiError {
    let placed = |member| before.placements.get(member).map(|placement| placement.config.clone()).unwrap_or_default();
    let (old, new) = (target.map_or_else(|| before.spec.config(), placed), spec.config());
    let names: BTreeSet<&String> = old.keys().chain(new.keys()).collect();
    let Some(kind) = kinds::of(&before.key) else { return error };
    let words = kind.words();
    let differs = |name: &&&String| old.get(**name) != new.get(**name) && !kinds::is_secret(words.kind, name);
    let back = |name: &&String| format!("{name}={}", old.value(name).unwrap_or_default());
    let back: Vec<String> = names.iter().filter(differs).map(back).collect();
    if back.is_empty() {
        return error;
    }
    let target = target.map(|target| words!("--target {}", target)).unwrap_or_default();
    let text = format!(
        "{}. It is stored nevertheless, and is retried; to undo it: {}",
        error.message,
        suggest!(
            "{} set {} {} {}",
            ShellWords::fixed(words.noun),
            kind.argument_words(&before.key),
            ShellWords::each(back),
            target
        )
    );
    ApiError { message: text, ..error }
}

/// Keeps secrets that are missing from a request. Clients do not see them and cannot send them back; an empty value
/// unsets one.
fn keep_secrets(kind: &dyn Kind, object: &Object, fields: &mut Map<String, Value>) {
    let mut secrets = object.spec.config().0;
    secrets.retain(|key, _| super::view::is_hidden(kind, key));
    if secrets.is_empty() {
        return;
    }
    let config = fields.entry("config").or_insert_with(|| Value::Object(Map::new()));
    let Some(config) = config.as_object_mut() else { return };
    for (key, secret) in secrets {
        config.entry(key).or_insert(Value::String(secret));
    }
}

/// Removes an object and waits until all members have removed it. Returns its key.
pub async fn delete(server: &ServerCore, caller: &Caller, path: &ObjectPath) -> Result<Key, ApiError> {
    let removed = begin_delete(server, caller, path).await?;
    wait_until_gone(server, &removed).await?;
    Ok(removed.0)
}

/// An object that is being removed. Its uid tells it from a later one of the same name.
pub type Removed = (Key, Option<Revision>);

/// Begins to remove an object, without waiting for the members.
pub async fn begin_delete(server: &ServerCore, caller: &Caller, path: &ObjectPath) -> Result<Removed, ApiError> {
    let extent = |key: &Key, known: &PartialState| read_set::of_removal(key, known);
    let candidates = removal_candidates(server, path).await?;
    for object in &candidates {
        default_retention::give_up(server, &caller.audit(), &|kept| kept.is_in_pool(&object.key)).boxed().await?;
    }
    removal_check::check(server, &candidates).boxed().await?;
    let mut uid = None;
    let decide = |request: &ApiRequest<'_>| {
        uid = request.state.get(request.key).map(|object| object.uid);
        requests::delete(request).map_err(refused)
    };
    let key = commit(server, caller, path, &extent, decide).await?;
    Ok((key, uid))
}

/// Waits until all members have removed an object.
pub async fn wait_until_gone(server: &ServerCore, (key, uid): &Removed) -> Result<(), ApiError> {
    let store = server.replica.store();
    commit::wait(&store, std::slice::from_ref(key), WAIT, |now| match now {
        None => Some(Ok(())),
        Some(now) if Some(now.uid) != *uid => Some(Ok(())),
        Some(now) => match progress(now) {
            Progress::Failed(text) => Some(Err(ApiError::failed(format!("{text}; {}", undelete_hint(key))))),
            Progress::Done | Progress::Running => held_by_offline_members(server, now),
        },
    })
    .await
}

/// The objects of a removal that the rules allow, and that hosts may have a part of. Only these are checked on the hosts.
async fn removal_candidates(server: &ServerCore, path: &ObjectPath) -> Result<Vec<Object>, ApiError> {
    if path.kind.actuator().is_none() {
        return Ok(Vec::new());
    }
    let node = server.replica.node();
    node.store.read_index().await.map_err(store_failed)?;
    let key = path.key(&node.store)?;
    let state = node.store.part(&|known| read_set::of_removal(&key, known)).map_err(store_failed)?;
    let stamp = stamp(&server.replica, "");
    let request =
        ApiRequest { state: &state, liveness: &server.replica.liveness(), here: &node.name, key: &key, stamp };
    requests::delete(&request).map_err(refused)?;
    Ok(state.get(&key).cloned().into_iter().collect())
}

/// Cancels a removal and waits until all members have the object again, unless one of them is offline.
pub async fn undelete(server: &ServerCore, caller: &Caller, path: &ObjectPath) -> Result<(), ApiError> {
    let extent = |key: &Key, known: &PartialState| read_set::of_removal(key, known);
    let decide = |request: &ApiRequest<'_>| requests::undelete(request).map_err(refused);
    let key = commit(server, caller, path, &extent, decide).await?;
    let object = server.replica.store().get(&key).map_err(store_failed)?;
    let (me, liveness) = (server.replica.node().name.clone(), server.replica.liveness());
    let answers = |member: &MemberName| *member == me || liveness.is_reachable(member);
    let is_heard = object.is_some_and(|object| object.placements.keys().all(answers));
    if is_heard { wait_until_done(server, &key, None).await } else { Ok(()) }
}

/// The error when only offline members still hold the object: the removal is not waited for.
fn held_by_offline_members(server: &ServerCore, object: &Object) -> Option<Result<(), ApiError>> {
    let (me, liveness) = (server.replica.node().name.clone(), server.replica.liveness());
    let mut left = object.placements.keys();
    if left.any(|member| *member == me || liveness.is_reachable(member)) {
        return None;
    }
    let names: Vec<&str> = object.placements.keys().map(MemberName::as_str).collect();
    let key = &object.key;
    Some(Err(ApiError::unavailable(format!(
        "{key} is gone from all members that are online; {} removes it when it is back: {}",
        names.join(", "),
        undelete_hint(key)
    ))))
}

/// Renames an object. Returns its new key.
pub async fn rename(server: &ServerCore, caller: &Caller, path: &ObjectPath, name: &str) -> Result<Key, ApiError> {
    let extent = |key: &Key, known: &PartialState| read_set::of_rename(key, name, known);
    let old = commit(server, caller, path, &extent, |request| requests::rename(request, name).map_err(refused)).await?;
    let new = Key { name: name.to_owned(), ..old };
    wait_until_done(server, &new, None).await?;
    Ok(new)
}

/// Commits what `decide` returns for the state that `extent` selects. Returns the object's key.
async fn commit(
    server: &ServerCore,
    caller: &Caller,
    path: &ObjectPath,
    extent: &(dyn Fn(&Key, &PartialState) -> ReadSet + Sync),
    mut decide: impl FnMut(&ApiRequest<'_>) -> Result<Command, ApiError> + Send,
) -> Result<Key, ApiError> {
    let mut decision = || Decision::of(decided(server, caller, path, extent, &mut decide));
    commit::commit_object(server, &mut decision).await
}

fn decided(
    server: &ServerCore,
    caller: &Caller,
    path: &ObjectPath,
    extent: &dyn Fn(&Key, &PartialState) -> ReadSet,
    decide: &mut dyn FnMut(&ApiRequest<'_>) -> Result<Command, ApiError>,
) -> Result<(Write, Key), ApiError> {
    let node = server.replica.node();
    let key = path.key(&node.store)?;
    let state = node.store.part(&|known| extent(&key, known)).map_err(store_failed)?;
    let (liveness, stamp) = (server.replica.liveness(), stamp(&server.replica, &caller.audit()));
    match decide(&ApiRequest { state: &state, liveness: &liveness, here: &node.name, key: &key, stamp })? {
        Command::Write(write) => Ok((write, key)),
        Command::Report(_) => Err(ApiError::failed("a request came to a report instead of a change")),
    }
}

pub fn refused(refusal: Refusal) -> ApiError {
    let Refusal { status, message, hint } = refusal;
    match hint {
        Some(hint) => ApiError::new(status, format!("{message}: {hint}")),
        None => ApiError::new(status, message),
    }
}

/// Waits until all members, or only `target`, have made the object, or one has reported a failure.
pub async fn wait_until_done(server: &ServerCore, key: &Key, target: Option<&MemberName>) -> Result<(), ApiError> {
    // A record has no parts on hosts.
    if kinds::of(key).is_some_and(|kind| kind.placement_policy() == PlacementPolicy::Record) {
        return Ok(());
    }
    let store = server.replica.store();
    commit::wait(&store, std::slice::from_ref(key), WAIT, |now| match now {
        None => Some(Ok(())),
        Some(now) if now.phase == Phase::Deleting => Some(Ok(())),
        Some(now) => match target.map_or_else(|| progress(now), |target| progress_on(now, target)) {
            Progress::Done => Some(Ok(())),
            Progress::Failed(text) => Some(Err(ApiError::failed(text))),
            Progress::Running => None,
        },
    })
    .await
}
