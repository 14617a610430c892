//! Sources (GitOps): where manifests are read from automatically, either a directory of one member or a git repository.

pub mod access;
pub mod address;
pub mod commits;
pub mod forge;
pub mod manual_apply;
pub mod signers;
mod status;
mod trust;
mod window;

use std::collections::BTreeMap;
use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::records::trial::Trial;
use super::registry::{Handling, KindNames, Need, Problem, Resource, UnknownFields, lenient};
use super::tables::{key_table, value};
use seedbed_model::{
    Canary, Code, CollectMap as _, Config, Heal, Key, MemberName, Object, PlacementPolicy, Spec, Timestamp, millis,
    read_duration,
};
use window::Window;

pub use status::{Reason, SourceCondition, SourceState, SourceStatus};

/// The kind.
pub struct SourceKind;

/// The key that makes a source stall on a directory that it cannot read, and on a `ref` that is both a branch and a tag.
pub const STRICT_SYNC: &str = "sync.strict";

/// The key with the time in which an apply must become healthy. Otherwise it is rolled back.
pub const ROLLBACK: &str = "sync.rollback";

/// The only layer of a source that follows the site of its name. An earlier release reads that file as a manifest, and so stalls.
pub const SITES_FILE: &str = ".seedbed.yaml";

/// The key that is [`CLIENT_READER`] for a site that no member reads, but `seedbed watch --site` or `seedbed apply --site`.
pub const READER: &str = "sync.reader";
/// See [`READER`].
pub const CLIENT_READER: &str = "client";

/// The field of a status record that identifies the set of the last trial.
pub const TRIED_SET: &str = "tried";
/// The field of a status record with the last commit that has passed the gate of its source.
pub const ADMITTED_COMMIT: &str = "admitted";

/// The default polling interval in milliseconds. Polling is needed because there is no notification of a commit.
const INTERVAL_MS: u64 = 30_000;
/// The default limit of deletions per apply. More are treated as a mistake.
pub const DELETES_MAX: usize = 10;
/// The shortest polling interval in milliseconds.
const INTERVAL_MS_MIN: u64 = 1_000;

/// The origin of manifests: a directory (`path`) or a git repository (`git`).
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(deny_unknown_fields, rename = "source")]
pub struct SourceSpec {
    /// Free text.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub description: String,
    /// `user.*` keys, `auth.*` keys, `status.*` keys, `hook.secret`, `sync.rollback` and `sync.strict`.
    #[serde(default, deserialize_with = "lenient")]
    pub config: Config,
    /// The absolute path of a directory or file on the member that reads it.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub path: String,
    /// The member that reads `path`; the leader reads `git`.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub member: String,
    /// The address of a git repository: https, ssh or file.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub git: String,
    /// The branch or tag; the repository's default branch when it is left out.
    #[serde(default, rename = "ref", deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub reference: String,
    /// The trusted signers of commits, in the format of ssh-keygen's allowed signers file.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub verify: String,
    /// Directories below `path` or in the repository, from the base to the last overlay. A later one changes objects of
    /// the earlier ones. `[.seedbed.yaml]` follows the site of that file which has the name of the source.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "Vec::is_empty")]
    pub layers: Vec<String>,
    /// The values of `${NAME}` in manifests. Without this map `${` is plain text.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub variables: Option<BTreeMap<String, String>>,
    /// Whether manifests may have keys that run programs, write files or grant access, such as `raw.*`.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "std::ops::Not::not")]
    pub raw: bool,
    /// Whether secrets may be given as `exec:PROGRAM …`, which runs as root on the member that reads the manifests.
    /// This implies `raw`.
    #[serde(default, deserialize_with = "lenient")]
    pub exec: bool,
    /// The absolute path of a directory on the reading member. Secrets may be given as `file:` below it.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub secrets_dir: String,
    /// The environment variables of the daemon that secrets may refer to: `env:NAME`.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "Vec::is_empty")]
    pub env: Vec<String>,
    /// The polling interval, such as 30s or 5m.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub interval: String,
    /// Leaves keys unchanged that an earlier revision declared and this one does not.
    #[serde(default, deserialize_with = "lenient")]
    pub merge: bool,
    /// Deletes objects that the source has applied and no longer declares. Objects stay while they are in use or protected,
    /// and those that may contain data unless they have `delete: allow`.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "std::ops::Not::not")]
    pub prune: bool,
    /// Refuses a revision that would delete more objects than this; 10 when it is left out.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub max_deletes: Option<u32>,
    /// When false, members only report drift of the source's objects and do not repair it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub heal: Option<bool>,
    /// The waves in which members take up changes, such as `node1,25%`; all at once when it is left out.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub canary: String,
    /// With `canary`: how many members may fail before the rollout pauses; 0 when it is left out.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub max_failures: Option<u32>,
    /// The maintenance windows in UTC, such as `sat,sun 02:00-04:00` or `22:00-05:00`. At other times manifests are read
    /// and checked, but not applied. Without any, they are applied at once.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "Vec::is_empty")]
    pub windows: Vec<String>,
    /// Applies nothing before this time, in milliseconds since 1970.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub suspended_until: Option<Timestamp>,
    /// Fields that a newer version has stored.
    #[serde(flatten)]
    #[schemars(skip)]
    pub unknown: UnknownFields,
}

impl SourceSpec {
    /// Whether the manifests may run programs, write files or grant access.
    pub fn may_be_raw(&self) -> bool {
        // Permission to run programs includes everything else.
        self.raw || self.exec
    }

    /// Whether both sources read the same set of manifests.
    #[doc(hidden)]
    pub fn reads_same(&self, other: &Self) -> bool {
        trust::redirected(self, other).is_empty()
    }

    /// Whether [`SITES_FILE`] has its layers, its variables and the way they are applied.
    #[doc(hidden)]
    pub fn follows_site(&self) -> bool {
        self.layers == [SITES_FILE]
    }

    /// Whether it is a site that no member reads.
    #[doc(hidden)]
    pub fn is_read_by_client(&self) -> bool {
        self.follows_site() && self.config.value(READER) == Some(CLIENT_READER)
    }

    /// Whether [`STRICT_SYNC`] is on.
    #[doc(hidden)]
    pub fn is_strict(&self) -> bool {
        self.config.value(STRICT_SYNC).and_then(value::read_bool) == Some(true)
    }

    /// The time in which an apply must become healthy; `None` when it is never rolled back.
    #[doc(hidden)]
    pub fn rollback(&self) -> Option<Duration> {
        Trial::read_time(self.config.value(ROLLBACK)?)
    }

    /// Whether members repair drift of the source's objects.
    pub fn heal(&self) -> Heal {
        if self.heal == Some(false) { Heal::Off } else { Heal::On }
    }

    /// How many objects one apply may delete; `None` when the source does not prune.
    pub fn deletes_max(&self) -> Option<usize> {
        let max = self.max_deletes.and_then(|max| usize::try_from(max).ok()).unwrap_or(DELETES_MAX);
        self.prune.then_some(max)
    }

    /// The waves in which members take up changes; `None` for all at once.
    pub fn canary(&self) -> Option<Canary> {
        let max_failures = self.max_failures.and_then(|max| usize::try_from(max).ok()).unwrap_or(0);
        (!self.canary.is_empty()).then(|| Canary { waves: self.canary.clone(), max_failures })
    }

    /// When the next maintenance window opens; `None` while the source may apply.
    pub fn closed_until(&self, now: Timestamp) -> Option<Timestamp> {
        let openings = self.windows.iter().filter_map(|text| Window::read(text)?.opening(now));
        openings.min().filter(|opening| *opening > now)
    }

    /// The polling interval in milliseconds.
    pub fn interval_ms(&self) -> u64 {
        read_duration(&self.interval).map_or(INTERVAL_MS, millis).max(INTERVAL_MS_MIN)
    }

    /// The location of the manifests, for display.
    pub fn shown(&self) -> String {
        match (self.git.as_str(), self.reference.as_str()) {
            ("", _) if self.member.is_empty() => self.path.clone(),
            ("", _) => format!("{}:{}", self.member, self.path),
            (git, "") => git.to_owned(),
            (git, reference) => format!("{git} {reference}"),
        }
    }
}

impl SourceKind {
    /// Suspends the source with this spec until a person resumes it.
    #[doc(hidden)]
    pub fn suspend_until_resumed(spec: &mut Spec, now: Timestamp) {
        spec.0.insert("suspended_until".to_owned(), Self::distant_end(now).0.into());
    }

    /// The end of a suspension that lasts until a person resumes the source.
    #[doc(hidden)]
    pub fn distant_end(now: Timestamp) -> Timestamp {
        now.after(Duration::from_secs(10 * 365 * 24 * 3600))
    }
}

impl Resource for SourceKind {
    type Spec = SourceSpec;

    const WORDS: KindNames =
        KindNames { kind: "source", section: "sources", collection: "sources", noun: "source", spoken: "source" };
    const PLACEMENT_POLICY: PlacementPolicy = PlacementPolicy::Record;
    const NAMES: &'static [&'static str] = &[Key::MEMBER];
    const HANDLING: Handling = Handling { in_lxd: false, ..Handling::USUAL };

    fn rename_member(&self, _: &mut Key, spec: &mut Spec, from: &MemberName, to: &MemberName) {
        if spec.text("member") == from.as_str() {
            spec.0.insert("member".to_owned(), to.as_str().into());
        }
    }

    fn after_recovery(&self, object: &mut Object, now: Timestamp) -> Option<String> {
        Self::suspend_until_resumed(&mut object.spec, now);
        Some(format!("{} is suspended until: seedbed source resume {}", object.key, object.key.name))
    }

    fn example(&self) -> Spec {
        Spec([("git".to_owned(), "https://git.example/site.git".into())].into_iter().collect_map())
    }

    fn check(&self, key: &Key, spec: &SourceSpec, _: &BTreeMap<MemberName, Config>) -> Vec<Problem> {
        let mut problems = Vec::new();
        // The name is also used for a directory.
        if let Some(fault) = value::path_name_fault(&key.name) {
            problems.push(Problem::in_value(
                Code::InvalidName,
                &["name"],
                format!("`{}` cannot name a source: {fault}", key.name),
            ));
        }
        match (spec.path.as_str(), spec.git.as_str()) {
            ("", "") => problems.push(Problem::in_key(Code::MissingField, &[], "this source needs `path` or `git`")),
            ("", git) => problems.extend(git_problems(spec, git)),
            (path, "") => problems.extend(path_problems(spec, path)),
            _ => problems.push(Problem::in_key(
                Code::IdleRestriction,
                &["git"],
                "a source has a `path` or a `git`, not both",
            )),
        }
        problems.extend(layer_problems(&spec.layers));
        problems.extend(site_problems(spec));
        problems.extend(secret_problems(spec));
        problems.extend(access::problems(spec));
        problems.extend(forge::problems(&key.name, spec));
        if spec.config.value(STRICT_SYNC).is_some_and(|text| value::read_bool(text).is_none()) {
            let text = format!("`{STRICT_SYNC}` must be true or false");
            problems.push(Problem::in_value(Code::WrongValueType, &["config", STRICT_SYNC], text));
        }
        if spec.config.value(ROLLBACK).is_some() && spec.rollback().is_none() {
            let text = format!("`{ROLLBACK}` must be {}", Trial::TIME_RULE);
            problems.push(Problem::in_value(Code::WrongValueType, &["config", ROLLBACK], text));
        }
        problems.extend(window_problems(&spec.windows));
        problems.extend(variable_problems(spec.variables.iter().flatten()));
        if !spec.interval.is_empty() && read_duration(&spec.interval).is_none() {
            let text = format!("`{}` is not an interval: write 30s, 5m or 1h", spec.interval);
            problems.push(Problem::in_value(Code::InvalidServerValue, &["interval"], text));
        }
        problems
    }

    fn owner<'k>(&self, key: &'k Key) -> Option<&'k str> {
        Some(&key.name)
    }

    fn beyond_sources(&self, old: Option<&SourceSpec>, new: &SourceSpec) -> Vec<Problem> {
        trust::beyond_sources(old, new)
    }

    fn needs(&self, _: &Key, spec: &SourceSpec) -> Vec<Need> {
        let member = Some(&spec.member).filter(|member| !member.is_empty());
        member.map(|member| Need::if_managed(Key::new(Key::MEMBER, member), &["member"])).into_iter().collect()
    }
}

fn window_problems(windows: &[String]) -> Vec<Problem> {
    let problem = |(index, window): (usize, &String)| {
        let text = format!("`{window}` is not a window: write 22:00-05:00 or mon-wed,sat 02:00-04:00, in UTC");
        Problem::in_value(Code::InvalidServerValue, &["windows", &index.to_string()], text)
    };
    windows.iter().enumerate().filter(|(_, window)| Window::read(window).is_none()).map(problem).collect()
}

fn layer_problems(layers: &[String]) -> Vec<Problem> {
    let is_below =
        |layer: &str| !layer.is_empty() && !layer.starts_with('/') && !layer.split('/').any(|step| step == "..");
    let bad = layers.iter().enumerate().filter(|(_, layer)| !is_below(layer));
    let problem = |(index, layer): (usize, &String)| {
        let text = format!("`{layer}` is not a directory below the source");
        Problem::in_value(Code::InvalidServerValue, &["layers", &index.to_string()], text)
    };
    bad.map(problem).collect()
}

/// A site is declared once: a second value in its source would differ from what CI has checked.
fn site_problems(spec: &SourceSpec) -> Vec<Problem> {
    if !spec.follows_site() {
        return Vec::new();
    }
    let fields = [
        ("variables", spec.variables.is_some()),
        ("prune", spec.prune),
        ("max_deletes", spec.max_deletes.is_some()),
        ("merge", spec.merge),
    ];
    let problem = |(field, _): (&str, bool)| {
        Problem::in_key(Code::IdleRestriction, &[field], format!("this source follows a site, which decides `{field}`"))
            .helping(format!("set it for the site in {SITES_FILE}"))
    };
    fields.into_iter().filter(|(_, is_set)| *is_set).map(problem).collect()
}

fn variable_problems<'a>(variables: impl Iterator<Item = (&'a String, &'a String)>) -> Vec<Problem> {
    let secret = variables.filter(|(name, _)| key_table::is_secret_key(&name.to_lowercase()));
    let problem = |(name, _): (&String, &String)| {
        let text = format!("the variable `{name}` would be stored and shown as it is written");
        Problem::in_key(Code::ReferenceNotAllowed, &["variables", name], text)
            .helping("give the secret by reference where it is used: env:NAME, file:/path or exec:PROGRAM")
    };
    secret.map(problem).collect()
}

fn secret_problems(spec: &SourceSpec) -> Vec<Problem> {
    let mut problems = Vec::new();
    if !spec.secrets_dir.is_empty() && !spec.secrets_dir.starts_with('/') {
        let text = format!("`{}` is not an absolute path: the daemon cannot use relative paths", spec.secrets_dir);
        problems.push(Problem::in_value(Code::InvalidServerValue, &["secrets_dir"], text));
    }
    let is_part = |c: char| c.is_ascii_alphanumeric() || c == '_';
    let is_name =
        |name: &str| !name.is_empty() && !name.starts_with(|c: char| c.is_ascii_digit()) && name.chars().all(is_part);
    let bad = spec.env.iter().enumerate().filter(|(_, name)| !is_name(name));
    problems.extend(bad.map(|(index, name)| {
        let text = format!("`{name}` is not a valid name of an environment variable");
        Problem::in_value(Code::InvalidServerValue, &["env", &index.to_string()], text)
    }));
    problems
}

fn path_problems(spec: &SourceSpec, path: &str) -> Vec<Problem> {
    let mut problems = Vec::new();
    if !path.starts_with('/') {
        let text = format!("`{path}` is not an absolute path: the daemon cannot use relative paths");
        problems.push(Problem::in_value(Code::InvalidServerValue, &["path"], text));
    }
    let useless = [("ref", &spec.reference), ("verify", &spec.verify)].into_iter().filter(|(_, text)| !text.is_empty());
    problems.extend(useless.map(|(field, _)| {
        Problem::in_key(Code::IdleRestriction, &[field], format!("`{field}` has no meaning without `git`"))
    }));
    problems
}

fn git_problems(spec: &SourceSpec, git: &str) -> Vec<Problem> {
    let mut problems = Vec::new();
    if let Some(fault) = signers::fault(&spec.verify).filter(|_| !spec.verify.is_empty()) {
        let text = format!("`verify` {fault}, so every commit is refused");
        problems.push(Problem::in_key(Code::AmbiguousInput, &["verify"], text).helping(signers::FORMAT).as_warning());
    }
    if let Some(fault) = address::fault(git) {
        problems.push(Problem::in_value(
            Code::InvalidServerValue,
            &["git"],
            format!("this repository cannot be read: {fault}"),
        ));
    }
    let is_plain = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '_' | '-' | '/' | '+');
    if spec.reference.starts_with('-') || !spec.reference.chars().all(is_plain) || spec.reference.contains("..") {
        let text = format!("`{}` names no branch or tag", spec.reference);
        problems.push(Problem::in_value(Code::InvalidServerValue, &["ref"], text));
    }
    if !spec.member.is_empty() {
        problems.push(Problem::in_key(
            Code::IdleRestriction,
            &["member"],
            "`member` has no meaning with `git`: the leader reads it",
        ));
    }
    problems
}

#[cfg(test)]
mod tests {
    use super::*;

    fn messages(spec: SourceSpec) -> Vec<String> {
        let found = Resource::check(&SourceKind, &Key::new("source", "site"), &spec, &BTreeMap::new());
        found.into_iter().map(|problem| problem.message).collect()
    }

    fn git(address: &str) -> SourceSpec {
        SourceSpec { git: address.to_owned(), ..SourceSpec::default() }
    }

    #[test]
    fn a_source_is_a_directory_or_a_repository() {
        assert_eq!(messages(SourceSpec::default()), ["this source needs `path` or `git`"]);
        let both = SourceSpec { path: "/etc".to_owned(), ..git("https://git.example/site") };
        assert_eq!(messages(both), ["a source has a `path` or a `git`, not both"]);
        let path = SourceSpec { path: "etc".to_owned(), verify: "x".to_owned(), ..SourceSpec::default() };
        assert_eq!(
            messages(path),
            [
                "`etc` is not an absolute path: the daemon cannot use relative paths",
                "`verify` has no meaning without `git`"
            ]
        );
    }

    #[test]
    fn addresses_that_could_run_something_or_hold_a_secret_are_refused() {
        for good in
            ["https://git.example/site.git", "ssh://git@git.example/site", "git@git.example:site", "file:///srv/site"]
        {
            assert_eq!(messages(git(good)), [""; 0], "{good}");
        }
        for bad in [
            "ext::sh -c id",
            "-oProxyCommand=x:y",
            "http://git.example/site",
            "https://me:sekret@git.example/site",
            "https://token@git.example/site",
            "ssh://-oProxyCommand=id/site",
            "/etc",
            "../x",
            "site",
            "--upload-pack=id",
            "file://../x",
            "file://host/x",
            "file:///srv/../etc",
            "https:///site",
            "https://git.example/a\nb",
            "git@git.example:a\0b",
            "git@git.example:a b",
            "https://git.example/\u{202e}x",
            "git@-oProxyCommand=id:x",
        ] {
            let found = messages(git(bad));
            assert_eq!(found.len(), 1, "{bad}");
            assert!(!found[0].contains("sekret") && !found[0].contains("token@"), "{found:?}");
        }
    }

    #[test]
    fn a_reference_is_a_name_and_no_option() {
        for bad in ["--upload-pack=id", "a b", "a..b"] {
            assert_eq!(messages(SourceSpec { reference: bad.to_owned(), ..git("file:///x") }).len(), 1, "{bad}");
        }
        assert_eq!(messages(SourceSpec { reference: "release/1.2".to_owned(), ..git("file:///x") }), [""; 0]);
    }

    #[test]
    fn layers_lie_below_and_variables_are_no_secrets() {
        let layers = ["base", "../other", "/etc"].map(str::to_owned).to_vec();
        let variables =
            [("POOL", "data"), ("DB_PASSWORD", "sekret")].map(|(name, value)| (name.to_owned(), value.to_owned()));
        let found = messages(SourceSpec { layers, variables: Some(variables.into()), ..git("file:///x") });
        assert_eq!(
            found,
            [
                "`../other` is not a directory below the source",
                "`/etc` is not a directory below the source",
                "the variable `DB_PASSWORD` would be stored and shown as it is written",
            ]
        );
    }

    #[test]
    fn intervals_have_a_unit_and_a_least() {
        let interval = |text: &str| SourceSpec { interval: text.to_owned(), ..SourceSpec::default() }.interval_ms();
        assert_eq!([interval(""), interval("5m"), interval("10ms")], [30_000, 300_000, 1_000]);
    }
}
