//! Sources (GitOps): where manifests are read from automatically, either a directory of one member or a git repository.

pub mod access;
pub mod address;
mod check;
pub mod commits;
mod facts;
pub mod forge;
mod layers;
pub mod manual_apply;
pub mod signers;
mod status;
mod suspension;
mod trust;
mod window;

use std::collections::BTreeMap;
use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::records::trial::Trial;
use super::registry::{Handling, KindNames, Need, Problem, Resource, UnknownFields, lenient};
use seedbed_model::{
    Canary, CollectMap as _, Config, Heal, Key, MemberName, Object, PlacementPolicy, Spec, Timestamp, millis,
    read_duration, suggest,
};
use window::Window;

pub use facts::{ReasonDetail, StatusFacts};
pub use layers::SourceLayers;
pub use status::{Reason, SourceCondition, SourceState, SourceStatus};
pub use suspension::Suspension;

/// The kind.
pub struct SourceKind;

/// The key with the time in which an apply must become healthy. Otherwise it is rolled back.
pub const ROLLBACK: &str = "sync.rollback";

/// The only layer of a source that follows the site of its name. An earlier release reads that file as a manifest, and so stalls.
pub const SITES_FILE: &str = ".seedbed.yaml";

/// The key that is [`CLIENT_READER`] for a source that no member reads, but `seedbed watch` or `seedbed apply --site`.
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
    /// `user.*` keys, `auth.*` keys, `status.*` keys, `hook.secret` and `sync.rollback`.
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
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "SourceLayers::is_unset")]
    #[schemars(with = "Vec<String>")]
    pub layers: SourceLayers,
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
    pub fn reads_same(&self, other: &Self) -> bool {
        trust::redirected(self, other).is_empty()
    }

    /// Whether [`SITES_FILE`] has its layers, its variables and the way they are applied.
    pub fn follows_site(&self) -> bool {
        self.layers == SourceLayers::Site
    }

    /// Whether no member reads it.
    pub fn is_read_by_client(&self) -> bool {
        self.config.value(READER) == Some(CLIENT_READER)
    }

    /// The time in which an apply must become healthy; `None` when it is never rolled back.
    pub fn rollback(&self) -> Option<Duration> {
        Trial::read_time(self.config.value(ROLLBACK)?)
    }

    /// Its suspension, if one still lasts.
    pub fn suspension(&self, now: Timestamp) -> Option<Suspension> {
        Suspension::read(self.suspended_until, now)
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
    pub fn suspend_until_resumed(spec: &mut Spec, now: Timestamp) {
        spec.0.insert("suspended_until".to_owned(), Suspension::UntilResumed.stored_end(now).0.into());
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
        Some(format!("{} is suspended until: {}", object.key, suggest!("source resume {}", object.key.name)))
    }

    fn example(&self) -> Spec {
        Spec([("git".to_owned(), "https://git.example/site.git".into())].into_iter().collect_map())
    }

    fn check(&self, key: &Key, spec: &SourceSpec, _: &BTreeMap<MemberName, Config>) -> Vec<Problem> {
        check::problems(key, spec)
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn intervals_have_a_unit_and_a_least() {
        let interval = |text: &str| SourceSpec { interval: text.to_owned(), ..SourceSpec::default() }.interval_ms();
        assert_eq!([interval(""), interval("5m"), interval("10ms")], [30_000, 300_000, 1_000]);
    }
}
