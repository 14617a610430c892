//! Management: which source owns an object, and what may be done with it automatically. It is stored with the object,
//! because it outlives the file that declared it.

use std::collections::BTreeMap;
use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::waves::{Canary, Waves};

/// How an object is managed. By default an object has no owner, and every user with the permission may change it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Management {
    /// The name of the owning source. No other source and no plain apply may declare the object.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub source: Option<String>,
    /// Whether the object is protected against deletion.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub protect: bool,
    /// Whether pruning may delete the object with its data: its last declaration said `delete: allow`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub may_delete: bool,
    /// What applying a manifest does with the object.
    #[serde(default, skip_serializing_if = "ApplyMode::is_default")]
    pub apply: ApplyMode,
    /// Whether members repair drift of the object on their hosts.
    #[serde(default, skip_serializing_if = "Heal::is_default")]
    pub heal: Heal,
    /// The waves of the last change, as long as some member has not taken it up.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub waves: Option<Waves>,
}

/// What applying a manifest does with one object.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum ApplyMode {
    /// The object becomes as declared; keys that left the manifest are unset.
    #[default]
    Override,
    /// Declared keys are set; nothing is ever unset.
    Merge,
    /// The object is created if it does not exist, and never changed afterwards.
    IfNotPresent,
    /// The object is neither created nor changed nor pruned.
    Ignore,
}

/// Whether drift is repaired.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Heal {
    /// Members repair drift.
    #[default]
    On,
    /// Members only report drift.
    Off,
}

/// The part of the management that a manifest declares.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Policy {
    /// What applying does with the object; [`ApplyMode::Override`] when it is not declared.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub apply: Option<ApplyMode>,
    /// Whether the object is protected against deletion; when it is not declared, the stored value stays.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub protect: Option<bool>,
    /// Whether pruning may delete the object with its data; it may not when that is not declared.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub delete: Option<bool>,
}

impl Management {
    /// Whether every value is the default: no owner and no special treatment.
    pub fn is_default(&self) -> bool {
        *self == Self::default()
    }
}

/// How a set of manifests is planned and applied: its owner, and what the owner may do. Argo CD has the same term.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct SyncPolicy {
    /// The source that declares the objects; `None` for a file that a person applies.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub source: Option<String>,
    /// Whether objects of other sources are taken over.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub take_over: bool,
    /// How many objects may be pruned: deleted because the source owns them and no longer declares them. `None` prunes
    /// nothing.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub prune: Option<usize>,
    /// Whether members repair drift of these objects; `None` keeps the stored setting.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub heal: Option<Heal>,
    /// The waves in which members take up the changes; `None` for all members at once, unless an earlier change is
    /// still being rolled out in waves.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub canary: Option<Canary>,
    /// Whether a rollout that was paused after failures continues.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub resume: bool,
    /// Whether the plan has all objects of its set. Only then has a section that it lacks left the files.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_whole: bool,
    /// What a command without a source has read. A source declares all that it has, and needs none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub files: Option<ReadFiles>,
}

/// The files of a command. A path in a checkout begins with the name of the repository, so that it is the same on every machine, or else absolute.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ReadFiles {
    /// The files and directories that it names.
    pub paths: Vec<String>,
    /// The file that declares each key of the server.
    pub server_keys: BTreeMap<String, String>,
}

impl ReadFiles {
    /// The path of every pipe.
    pub const PIPE: &str = "/dev/stdin";
}

impl Policy {
    /// The value of `delete` in manifests.
    pub fn delete_word(may_delete: bool) -> &'static str {
        if may_delete { "allow" } else { "deny" }
    }

    /// This policy with what a later layer declares.
    #[must_use]
    pub fn overlaid(self, upper: Self) -> Self {
        Self {
            apply: upper.apply.or(self.apply),
            protect: upper.protect.or(self.protect),
            delete: upper.delete.or(self.delete),
        }
    }

    /// Whether nothing is declared.
    pub fn is_default(&self) -> bool {
        *self == Self::default()
    }
}

impl ApplyMode {
    /// Every mode with its name in manifests.
    pub const ALL: [(&'static str, Self); 4] = [
        ("override", Self::Override),
        ("merge", Self::Merge),
        ("if-not-present", Self::IfNotPresent),
        ("ignore", Self::Ignore),
    ];

    /// The mode with this name in manifests.
    pub fn from_word(word: &str) -> Option<Self> {
        Self::ALL.iter().find(|(name, _)| *name == word).map(|(_, mode)| *mode)
    }

    // serde passes references.
    #[expect(clippy::trivially_copy_pass_by_ref, reason = "the signature is serde's")]
    fn is_default(&self) -> bool {
        *self == Self::default()
    }
}

impl Heal {
    #[expect(clippy::trivially_copy_pass_by_ref, reason = "the signature is serde's")]
    fn is_default(&self) -> bool {
        *self == Self::default()
    }
}

impl fmt::Display for ApplyMode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let word = Self::ALL.iter().find(|(_, mode)| mode == self).map_or("", |(word, _)| word);
        f.pad(word)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_says_nothing_takes_no_room_and_every_mode_is_written_as_manifests_have_it() {
        assert_eq!(serde_json::to_string(&Management::default()).expect("JSON"), "{}");
        let all = r#"{"source":"site","protect":true,"apply":"if-not-present","heal":"off"}"#;
        let read: Management = serde_json::from_str(all).expect("it is read");
        assert_eq!(serde_json::to_string(&read).expect("JSON"), all);
        for (word, mode) in ApplyMode::ALL {
            assert_eq!(serde_json::to_string(&mode).expect("JSON"), format!("\"{word}\""));
            assert_eq!(mode.to_string(), word);
        }
    }
}
