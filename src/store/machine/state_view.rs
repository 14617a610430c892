//! What a command sees of the state, and what tells a retry of it.

use super::packed::PackedObject;
use seedbed_model::{ClusterState, Command, Key, MemberName, Object, Revision, Version};

/// The state that a command is applied to.
pub trait StateView {
    /// The object with this key.
    fn object(&self, key: &Key) -> Option<Object>;

    /// All objects that have a placement on `member`, in the order of their keys.
    fn objects_placed_on(&self, member: &MemberName) -> Vec<Object>;
}

/// The same state as the state machine reads it.
pub trait PackedView {
    /// The object with this key.
    fn object(&self, key: &Key) -> Option<PackedObject>;

    /// The version of the object with this key, and its [`referred`](Object::referred). The object is not copied for that.
    fn versions(&self, key: &Key) -> Option<(Version, Revision)>;

    /// The keys of at least all objects that have a placement on `member`.
    fn keys_placed_on(&self, member: &MemberName) -> Vec<Key>;
}

/// Packs the objects of a state as they are read.
pub struct Packing<'a>(pub &'a dyn StateView);

impl PackedView for Packing<'_> {
    fn object(&self, key: &Key) -> Option<PackedObject> {
        self.0.object(key).map(PackedObject::of)
    }

    fn versions(&self, key: &Key) -> Option<(Version, Revision)> {
        self.0.object(key).as_ref().map(versions)
    }

    fn keys_placed_on(&self, member: &MemberName) -> Vec<Key> {
        self.0.objects_placed_on(member).into_iter().map(|object| object.key).collect()
    }
}

/// See [`PackedView::versions`].
pub fn versions(object: &Object) -> (Version, Revision) {
    (object.version(), object.referred)
}

impl StateView for ClusterState {
    fn object(&self, key: &Key) -> Option<Object> {
        self.objects.get(key).cloned()
    }

    fn objects_placed_on(&self, member: &MemberName) -> Vec<Object> {
        self.objects.values().filter(|object| object.placements.contains_key(member)).cloned().collect()
    }
}

/// The id by which a retry is told from a new command. Reports have none: applying one twice changes nothing.
pub fn request(command: &Command) -> Option<&str> {
    match command {
        Command::Write(write) => Some(&write.request),
        Command::Report(_) => None,
    }
}
