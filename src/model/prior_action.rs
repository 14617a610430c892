//! The actions in the rows of the history. Each is stored as one text, which only this file writes and reads.

use std::fmt;

use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::{Key, decode};

const RENAMED_FROM: &str = "renamed from ";
const ADDED: &str = "added ";

/// What a row of the history says about its object.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "String", into = "String")]
pub enum PriorAction {
    /// The plan has created it.
    Create,
    /// The plan has created it from its definition.
    Resume,
    /// The plan has retried its failed placements.
    Retry,
    /// The plan has changed it.
    Update,
    /// The plan has given it an owner.
    Adopt,
    /// The plan has deleted it.
    Delete,
    /// It was renamed or moved, and this is its earlier key.
    Rename,
    /// It was renamed or moved from this key.
    RenamedFrom(Key),
    /// It has got these fields and entries, which no stored declaration tells. Each is given by its steps.
    Added(Vec<Vec<String>>),
    /// The members save the files that the apply replaces.
    SavesFiles,
    /// Its data is kept.
    Retire,
    /// The row has the object as the entry leaves it.
    Written,
    /// A text that this version does not know.
    Other(String),
}

impl PriorAction {
    /// The actions that are stored as a fixed text.
    const PLAIN: [Self; 10] = [
        Self::Create,
        Self::Resume,
        Self::Retry,
        Self::Update,
        Self::Adopt,
        Self::Delete,
        Self::Rename,
        Self::SavesFiles,
        Self::Retire,
        Self::Written,
    ];

    /// Whether the row only adds a fact to another row of its object.
    pub fn is_addition(&self) -> bool {
        matches!(self, Self::RenamedFrom(_) | Self::Added(_) | Self::SavesFiles)
    }

    fn fixed_text(&self) -> Option<&'static str> {
        Some(match self {
            Self::Create => "create",
            Self::Resume => "resume",
            Self::Retry => "retry",
            Self::Update => "update",
            Self::Adopt => "adopt",
            Self::Delete => "delete",
            Self::Rename => "rename",
            Self::SavesFiles => "saves files",
            Self::Retire => "retire",
            Self::Written => "written",
            Self::RenamedFrom(_) | Self::Added(_) | Self::Other(_) => return None,
        })
    }

    /// Reads the stored text.
    pub fn read(text: &str) -> Self {
        let plain = Self::PLAIN.into_iter().find(|action| action.fixed_text() == Some(text));
        let renamed = || text.strip_prefix(RENAMED_FROM)?.parse().ok().map(Self::RenamedFrom);
        let added = || decode::text(text.strip_prefix(ADDED)?).ok().map(Self::Added);
        plain.or_else(renamed).or_else(added).unwrap_or_else(|| Self::Other(text.to_owned()))
    }
}

/// That of a record that names none.
impl Default for PriorAction {
    fn default() -> Self {
        Self::Other(String::new())
    }
}

impl fmt::Display for PriorAction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::RenamedFrom(key) => write!(f, "{RENAMED_FROM}{key}"),
            Self::Added(paths) => write!(f, "{ADDED}{}", json!(paths)),
            Self::Other(text) => f.pad(text),
            plain => f.pad(plain.fixed_text().unwrap_or_default()),
        }
    }
}

impl From<String> for PriorAction {
    fn from(text: String) -> Self {
        Self::read(&text)
    }
}

impl From<PriorAction> for String {
    fn from(action: PriorAction) -> Self {
        action.to_string()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_texts_that_releases_have_stored_are_read_and_written_again() {
        let steps = |steps: &[&str]| steps.iter().map(ToString::to_string).collect();
        let added = PriorAction::Added(vec![steps(&["devices", "vlan.100"]), steps(&["health"])]);
        for (text, action) in [
            ("update", PriorAction::Update),
            ("rename", PriorAction::Rename),
            ("renamed from profile/web", PriorAction::RenamedFrom(Key::new("profile", "web"))),
            (r#"added [["devices","vlan.100"],["health"]]"#, added),
            ("saves files", PriorAction::SavesFiles),
            ("retire", PriorAction::Retire),
            ("written", PriorAction::Written),
            ("added nothing", PriorAction::Other("added nothing".to_owned())),
        ] {
            assert_eq!(PriorAction::read(text), action);
            assert_eq!(json!(action), json!(text));
        }
    }
}
