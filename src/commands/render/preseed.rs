//! The plain preseed that the `init --preseed` of LXD or Incus takes on one member. Pure.
//!
//! The first member of `cluster.members` forms the cluster, and creates all objects. Each other one joins with its own keys.

use std::collections::BTreeSet;

use serde_json::{Map, Value, json};

use super::manifest::cluster_fields;
use super::masking::Concealed;
use super::set::RenderedSet;
use seedbed_kinds::storage_pool::FIND;
use seedbed_kinds::tables::dialect::{Product, gap_of_section};
use seedbed_kinds::{self as kinds, directives, secrets};
use seedbed_manifest::{Dialect, EmitDetails, EmitOptions, MemberSection, Options, Source, emit_with, load};
use seedbed_model::{
    Code, Config, Declared, Desired, Key, MemberName, PlacementPolicy, SecretReference, plural, with_port, words,
};
use seedbed_plan::glob;
use seedbed_plan::masked_text::MASK;
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;

const LISTEN_ADDRESS: &str = "core.https_address";
const CLUSTER_ADDRESS: &str = "cluster.https_address";
/// How many obstacles an error names.
const NAMED_MAX: usize = 10;

/// Whose preseed is wanted.
pub struct PreseedRequest<'a> {
    pub member: MemberName,
    pub product: Product,
    /// The join token.
    pub token: Option<String>,
    /// Patterns of the objects that are left out.
    pub excludes: &'a [String],
}

pub struct MemberPreseed {
    pub text: String,
    /// The settings of the member that no preseed can have.
    pub left_to_apply: Vec<String>,
}

/// What a member does with its preseed.
#[derive(Clone, Copy)]
enum MemberPart<'a> {
    /// The set lists no members.
    Alone,
    Forms(&'a MemberSection),
    Joins(&'a MemberSection),
}

/// Why a set has no preseed, with the way out.
struct PreseedObstacle {
    cause: String,
    advice: String,
}

struct PreseedDraft<'a> {
    set: &'a RenderedSet,
    request: &'a PreseedRequest<'a>,
    part: MemberPart<'a>,
    desired: Desired,
    member_config: Vec<Value>,
    /// The keys of the server for a member that joins. `init` ignores them, and listens at the address of the member.
    unjoined_keys: Config,
    obstacles: Vec<PreseedObstacle>,
}

/// The preseed, or an error for everything that it would lack.
pub fn of_member(set: &RenderedSet, request: &PreseedRequest<'_>) -> Result<MemberPreseed, Failure> {
    let part = part_of(set, request)?;
    let is_used = |pattern: &&String| set.desired.objects.keys().any(|key| glob(pattern, &key.to_string()));
    if let Some(pattern) = request.excludes.iter().find(|pattern| !is_used(pattern)) {
        return Err(Failure::usage(format!("--exclude {pattern} matches no object in these files"))
            .hint("write KIND/NAME as plans show it, or a pattern such as 'instance/*'"));
    }
    let mut draft = PreseedDraft {
        set,
        request,
        part,
        desired: Desired::default(),
        member_config: Vec::new(),
        unjoined_keys: Config::default(),
        obstacles: Vec::new(),
    };
    let is_member = |key: &Key| *key == Key::member(&key.name.as_str().into());
    for (key, declared) in &set.desired.objects {
        let is_excluded = request.excludes.iter().any(|pattern| glob(pattern, &key.to_string()));
        if !is_excluded && !is_member(key) {
            draft.add(key, declared);
        }
    }
    let cluster = draft.cluster();
    if !draft.obstacles.is_empty() {
        return Err(refusal(request, &draft.obstacles));
    }

    let (enabled, left_to_apply) = match part {
        MemberPart::Alone => (set.cluster.as_ref().and_then(|cluster| cluster.enabled), Vec::new()),
        MemberPart::Forms(member) | MemberPart::Joins(member) => {
            (Some(true), left_to_apply(member, &draft.unjoined_keys))
        }
    };
    let details = EmitDetails { cluster, members: Vec::new(), remark: &|_, _| None };
    let text = emit_with(&draft.desired, &EmitOptions { enabled, ..EmitOptions::default() }, &details);
    check(&text, set, request)?;
    Ok(MemberPreseed { text, left_to_apply })
}

fn part_of<'a>(set: &'a RenderedSet, request: &PreseedRequest<'_>) -> Result<MemberPart<'a>, Failure> {
    let name = &request.member;
    let members = set.cluster.as_ref().map(|cluster| cluster.members.as_slice()).unwrap_or_default();
    let part = match members.iter().position(|member| member.name == *name) {
        Some(0) => MemberPart::Forms(&members[0]),
        Some(position) => MemberPart::Joins(&members[position]),
        None if members.is_empty() => {
            check_named(set, name)?;
            MemberPart::Alone
        }
        None => {
            let names: Vec<&str> = members.iter().map(|member| member.name.as_str()).collect();
            return Err(Failure::usage(format!("`{name}` is not among cluster.members: {}", names.join(", "))));
        }
    };
    let client = if request.product == Product::Incus { "incus" } else { "lxc" };
    match (part, &request.token) {
        (MemberPart::Joins(_), None) => Err(Failure::usage(format!("{name} joins the cluster, and needs a token"))
            .hint(format!(
                "make it on {}: {}",
                members[0].name,
                words!("{} cluster add --quiet {} >token", client, name).line()
            ))
            .hint("then add: --token-file token")),
        (MemberPart::Alone | MemberPart::Forms(_), Some(_)) => {
            Err(Failure::usage("--token-file is for the members after the first one of cluster.members"))
        }
        _ => Ok(part),
    }
}

/// Refuses a name that no object has keys for while others have, because it is probably misspelt.
fn check_named(set: &RenderedSet, name: &MemberName) -> Result<(), Failure> {
    let all = set.desired.objects.values().flat_map(|declared| declared.members.keys());
    let named: BTreeSet<&str> = all.map(MemberName::as_str).collect();
    if named.is_empty() || named.contains(name.as_str()) || named.contains(MemberName::EVERY) {
        return Ok(());
    }
    let names = Vec::from_iter(named).join(", ");
    Err(Failure::usage(format!("these files have keys for {names}, and none for `{name}`"))
        .hint(format!("if it needs none, add it to the `members` of an object: {name}: {{}}")))
}

impl PreseedDraft<'_> {
    fn obstruct(&mut self, cause: String, advice: impl Into<String>) {
        self.obstacles.push(PreseedObstacle { cause, advice: advice.into() });
    }

    fn add(&mut self, key: &Key, declared: &Declared) {
        let Some(kind) = kinds::of(key) else { return };
        let PreseedRequest { member, product, .. } = self.request;
        let later = format!("leave it to a later apply: --exclude '{}/*'", key.kind);
        let is_joining = matches!(self.part, MemberPart::Joins(_));
        let is_fixed = kind.placement_policy() == PlacementPolicy::Fixed;
        if gap_of_section(kind.words().section).is_some_and(|gap| gap.is_in(*product)) {
            let cause = format!("{key}: a preseed of {} has no section `{}`", product.spoken(), kind.words().section);
            return self.obstruct(cause, later);
        }
        if is_fixed && declared.members.keys().any(|name| Some(name) != self.creator()) {
            return self.obstruct(format!("{key}: a preseed creates it only on the first member"), later);
        }

        let own = if is_joining && is_fixed { Config::default() } else { declared.of(member) };
        if is_joining && *key == Key::server() {
            self.unjoined_keys = own;
            return;
        }
        self.check_values(key, &own, is_joining);
        if is_joining {
            for (name, value) in own.iter() {
                self.member_config.push(json!({ "entity": key.kind, "name": key.name, "key": name, "value": value }));
            }
            return;
        }
        let mut spec = directives::without(key, declared.spec.clone());
        if directives::has(key, directives::SECRETS) {
            for (_, text) in secrets::values(&mut spec) {
                *text = secrets::unescaped(text).to_owned();
            }
        }
        self.desired.objects.insert(key.unlocated(), Declared { spec, here: own, ..Declared::default() });
    }

    /// The member whose preseed creates the objects.
    fn creator(&self) -> Option<&MemberName> {
        let first = self.set.cluster.as_ref().and_then(|cluster| cluster.members.first());
        Some(first.map_or(&self.request.member, |first| &first.name))
    }

    /// The server would store a reference, a mask or a filter as it is written.
    fn check_values(&mut self, key: &Key, own: &Config, is_joining: bool) {
        let set = self.set;
        let later = format!("leave it to a later apply: --exclude '{key}'");
        let of_member = |name: &str| format!("members.{name}.");
        let prefixes = [of_member(self.request.member.as_str()), of_member(MemberName::EVERY)];
        for (path, concealed) in set.concealed.get(key).into_iter().flatten() {
            let is_printed = match path.strip_prefix("config.") {
                _ if path.starts_with("members.") => prefixes.iter().any(|prefix| path.starts_with(prefix)),
                Some(name) => !is_joining || own.contains_key(name),
                None => !is_joining,
            };
            match concealed {
                _ if !is_printed => {}
                Concealed::Reference => self.obstruct(format!("{key}: only an apply knows `{path}`"), &later),
                Concealed::Masked | Concealed::MaskedInPart => self.obstruct_secret(&format!("{key}: `{path}`")),
            }
        }
        for (name, _) in own.iter().filter(|(_, value)| value.starts_with(FIND)) {
            self.obstruct(format!("{key}: `{name}` is a filter of disks"), "name the disk of this member");
        }
    }

    fn obstruct_secret(&mut self, what: &str) {
        self.obstruct(format!("{what} may have a secret"), "to print it: --show-secrets");
    }

    /// The fields of the `cluster:` section. The first member also gets its address among the keys of the server.
    fn cluster(&mut self) -> Map<String, Value> {
        let member = match self.part {
            MemberPart::Forms(member) | MemberPart::Joins(member) => member,
            MemberPart::Alone => return self.written_cluster(),
        };
        let own = self.desired.objects.get(&Key::server()).map_or(&self.unjoined_keys, |server| &server.here);
        let known = [CLUSTER_ADDRESS, LISTEN_ADDRESS].into_iter().find_map(|name| own.value(name));
        let Some(address) = member.address.as_deref().or(known).map(with_port) else {
            self.obstruct(format!("the member {} has no `address`", member.name), "add it under cluster.members");
            return Map::new();
        };
        let mut fields = Map::new();
        fields.insert("server_name".to_owned(), member.name.as_str().into());
        if let Some(token) = &self.request.token {
            let is_address = |name: &str| [LISTEN_ADDRESS, CLUSTER_ADDRESS].contains(&name);
            self.unjoined_keys.retain(|name, value| !is_address(name) || with_port(value) != address);
            fields.insert("server_address".to_owned(), address.into());
            fields.insert("cluster_token".to_owned(), token.as_str().into());
            fields.insert("member_config".to_owned(), std::mem::take(&mut self.member_config).into());
        } else {
            let server = self.desired.objects.entry(Key::server()).or_default();
            for name in [LISTEN_ADDRESS, CLUSTER_ADDRESS] {
                server.here.entry(name.to_owned()).or_insert_with(|| address.clone());
            }
        }
        fields
    }

    /// The section of a set that is written for one server.
    fn written_cluster(&mut self) -> Map<String, Value> {
        let fields = cluster_fields(self.set);
        for field in ["cluster_token", "cluster_password"] {
            match fields.get(field).and_then(Value::as_str) {
                Some(MASK) => self.obstruct_secret(&format!("`{field}`")),
                Some(text) if SecretReference::parse(text).is_some() => {
                    self.obstruct(format!("`{field}` is a reference"), "write its value, or use a variable");
                }
                Some(_) | None => {}
            }
        }
        if fields.get("member_config").and_then(Value::as_array).into_iter().flatten().any(|it| it["value"] == MASK) {
            self.obstruct_secret("`member_config`");
        }
        fields
    }
}

fn left_to_apply(member: &MemberSection, server_keys: &Config) -> Vec<String> {
    let settings = [
        ("config", !member.config.is_empty()),
        ("description", member.description.is_some()),
        ("failure_domain", member.failure_domain.is_some()),
        ("groups", !member.groups.is_empty()),
        ("roles", !member.roles.is_empty()),
    ];
    let line =
        |field| format!("a preseed cannot set `{field}` of the member {}: apply the manifests afterwards", member.name);
    let fields = settings.into_iter().filter(|(_, is_set)| *is_set).map(|(field, _)| field);
    fields.chain(server_keys.keys().map(String::as_str)).map(line).collect()
}

fn refusal(request: &PreseedRequest<'_>, obstacles: &[PreseedObstacle]) -> Failure {
    let message = format!("these manifests have no plain preseed for {}", request.member);
    let mut failure = Failure::new(Exit::Failed, message);
    for obstacle in obstacles.iter().take(NAMED_MAX) {
        failure = failure.detail(obstacle.cause.clone());
    }
    if obstacles.len() > NAMED_MAX {
        failure = failure.detail(format!("and {} more", obstacles.len() - NAMED_MAX));
    }
    let advice: BTreeSet<&String> = obstacles.iter().map(|obstacle| &obstacle.advice).collect();
    advice.into_iter().take(NAMED_MAX).fold(failure, |failure, advice| failure.hint(advice.clone()))
}

/// Validates the result as a preseed of its product, which ignores or refuses the fields that it lacks.
fn check(text: &str, set: &RenderedSet, request: &PreseedRequest<'_>) -> Result<(), Failure> {
    let options = Options { dialect: Dialect::Of(request.product), only_findings: true, ..Options::default() };
    let mut errors = load(&[Source::new("preseed", text)], &options).findings;
    // The manifests had a warning for a key that only later releases have removed.
    errors.retain(|finding| finding.is_error() && finding.code != Code::RemovedFromProduct);
    errors.retain(|finding| !set.allowed_codes.contains(&finding.code));
    if errors.is_empty() {
        return Ok(());
    }
    let message = format!("the preseed of {} would have {}", request.member, plural(errors.len(), "error"));
    let mut failure = Failure::new(Exit::Failed, message);
    for error in errors.iter().take(NAMED_MAX) {
        let pointer = error.place.as_ref().map_or("", |place| place.pointer.as_str());
        failure = failure.detail(format!("{pointer}: {}", error.message));
    }
    if errors.iter().any(|error| error.code == Code::InvalidToken) {
        return Err(failure.hint("the file has to contain only the token, as `cluster add --quiet NAME` prints it"));
    }
    Err(failure.hint("to leave an object to a later apply: --exclude KIND/NAME"))
}
