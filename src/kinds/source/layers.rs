//! The layers of a source: its own directories, or those of a site.

use serde::{Deserialize, Serialize};

use super::SITES_FILE;

/// Where the layers of a source are listed. It is stored as a list, in which a site is the single entry [`SITES_FILE`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "Vec<String>", into = "Vec<String>")]
pub enum SourceLayers {
    /// These directories, from the base to the last overlay. Without any, the whole directory or repository is the base.
    Directories(Vec<String>),
    /// Those of the site that has the name of the source.
    Site,
}

impl SourceLayers {
    /// The directories that the source itself lists.
    pub fn directories(&self) -> &[String] {
        match self {
            Self::Directories(directories) => directories,
            Self::Site => &[],
        }
    }

    /// Whether the source lists nothing.
    pub fn is_unset(&self) -> bool {
        *self == Self::default()
    }
}

impl Default for SourceLayers {
    fn default() -> Self {
        Self::Directories(Vec::new())
    }
}

impl From<Vec<String>> for SourceLayers {
    fn from(stored: Vec<String>) -> Self {
        if stored == [SITES_FILE] { Self::Site } else { Self::Directories(stored) }
    }
}

impl From<SourceLayers> for Vec<String> {
    fn from(layers: SourceLayers) -> Self {
        match layers {
            SourceLayers::Directories(directories) => directories,
            SourceLayers::Site => vec![SITES_FILE.to_owned()],
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use seedbed_model::decode;

    #[test]
    fn a_site_is_stored_as_the_only_layer() {
        let base = SourceLayers::Directories(vec!["base".to_owned()]);
        for (stored, layers) in [(json!([".seedbed.yaml"]), SourceLayers::Site), (json!(["base"]), base)] {
            assert_eq!(decode::value::<SourceLayers>(&stored).expect("layers"), layers);
            assert_eq!(json!(layers), stored);
        }
    }
}
