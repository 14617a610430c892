//! References between objects.

use seedbed_model::Key;

/// A reference from one object to another.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Need {
    /// The object that must exist. Its project is the one in which the reference was written; see
    /// [`effective_key`](super::effective_project::effective_key).
    pub key: Key,
    /// The path of the reference within the object.
    pub path: Vec<String>,
    /// Whether the referenced object is required.
    pub strength: Strength,
}

/// Whether a referenced object is required.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Strength {
    /// The object must exist.
    Required,
    /// The name may also refer to an unmanaged resource, such as a bridge of the host. The reference only affects the
    /// order of changes.
    IfManaged,
}

impl Need {
    /// A reference to an object that must exist.
    pub fn required(key: Key, path: &[&str]) -> Self {
        let path = path.iter().map(|step| (*step).to_owned()).collect();
        Self { key, path, strength: Strength::Required }
    }

    /// A reference to an object that may be unmanaged.
    pub fn if_managed(key: Key, path: &[&str]) -> Self {
        Self { strength: Strength::IfManaged, ..Self::required(key, path) }
    }
}
