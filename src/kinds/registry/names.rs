//! The names of a kind: in keys, manifests, paths and commands, and in LXD's messages.

/// The names of a kind.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct KindNames {
    /// In keys and on screens: `storage-pool`.
    pub kind: &'static str,
    /// The section of a manifest: `storage_pools`. Empty when manifests cannot declare the kind.
    pub section: &'static str,
    /// The path below `/1.0/`: `storage-pools`.
    pub collection: &'static str,
    /// The noun of the command line, as in LXD's client: `storage`.
    pub noun: &'static str,
    /// In LXD's messages: `storage pool`.
    pub spoken: &'static str,
}

/// The variants of a kind, which differ in their configuration keys.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Variants {
    /// The field of the spec that selects the variant: `driver`, `type`.
    pub field: &'static str,
    /// Its values.
    pub values: Vec<&'static str>,
    /// The value for an absent field; without a default the field is required.
    pub default: Option<&'static str>,
}

/// Whether the objects of a kind belong to projects.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Scope {
    /// No: the objects belong to the whole cluster.
    Cluster,
    /// Yes: the objects belong to their project if it has this feature, and to the project `default` if not:
    /// `features.networks`.
    Project {
        /// The project's configuration key; empty for objects that always belong to their own project.
        feature: &'static str,
    },
}

impl Scope {
    /// The objects belong to the project in which they were created, whatever its features are.
    pub const OWN_PROJECT: Self = Self::Project { feature: "" };
}

/// Messages that LXD words differently for this kind. Scripts match these texts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Texts {
    /// The short name in some messages: `pool`. Empty when they use the full name.
    pub short: &'static str,
    /// The message when the object is created again on a standalone server: `The network …`.
    pub exists_alone: &'static str,
    /// The message when the object is defined again on the same member: `The network … on member "node1"`.
    pub defined_again: &'static str,
    /// The message when a definition has another driver or type than the earlier ones; empty for the default text.
    pub other_variant: &'static str,
    /// The end of the message about a shared key in the request for one member: `may not be used as …`.
    pub own_key: &'static str,
    /// The HTTP status for a shared key in the definition for one member.
    pub shared_key_status: u16,
    /// The message when a [permanent](super::Resource::is_permanent) object is deleted.
    pub undeletable: &'static str,
    /// The message when a permanent object is renamed.
    pub unrenamable: &'static str,
    /// A member-specific key that cannot change after the member has created the object, and the message for it.
    pub fixed_key: Option<(&'static str, &'static str)>,
}

impl Texts {
    /// The messages of most kinds.
    pub const USUAL: Self = Self {
        short: "",
        exists_alone: "is already created",
        defined_again: "is already defined",
        other_variant: "",
        own_key: "cluster member specific key",
        shared_key_status: 500,
        undeletable: "It cannot be deleted",
        unrenamable: "It cannot be renamed",
        fixed_key: None,
    };
}
