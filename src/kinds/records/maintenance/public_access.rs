//! Public images and open metrics that an earlier release has stored, until an administrator confirms them.
//!
//! Release a5b9871b stored both settings and served neither, so they stay closed after an upgrade from it. Release 47866fb4
//! served them, but may have inherited them, so they stay open and are reported.

use serde::{Deserialize, Serialize};

use crate::image::Image;
use crate::registry::Resource as _;
use crate::server::METRICS_AUTHENTICATION;
use crate::tables::value::read_bool;
use seedbed_model::{ClusterState, Key, Object, Phase, ReadSet, Revision};

/// The version of bc97785 and a5b9871b.
const NEVER_SERVED: &str = "0.1.0";
/// The version of 47866fb4.
const SERVED_UNCONFIRMED: &str = "0.2.0";

/// The one record. It exists only while it lists something.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct PublicAccessReview {
    /// The unconfirmed objects.
    pub objects: Vec<UnconfirmedObject>,
}

/// A public image, or the server configuration with open metrics.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct UnconfirmedObject {
    /// The object.
    pub key: Key,
    /// Distinguishes it from an image that is imported again.
    pub uid: Revision,
    /// Whether it is served without a certificate meanwhile.
    pub open: bool,
}

impl PublicAccessReview {
    /// The kind in its key.
    pub const KIND: &str = "public-access";

    /// Its key.
    pub fn key() -> Key {
        Key::new(Self::KIND, "unconfirmed")
    }

    /// The state that [`of`](Self::of) needs.
    pub fn read_set() -> ReadSet {
        let kinds = [Key::MEMBER.into(), Image::KIND.into()].into();
        ReadSet { keys: [Self::key(), Key::server()].into(), kinds, ..ReadSet::default() }
    }

    /// The stored record.
    pub fn stored(state: &ClusterState) -> Self {
        state.get(&Self::key()).and_then(|record| record.spec.read().ok()).unwrap_or_default()
    }

    /// The review as it holds now. While a member has an earlier release on record, every public object is unconfirmed. That
    /// also covers the time between the first start of this release and its first write.
    pub fn of(state: &ClusterState) -> Self {
        let stored = Self::stored(state);
        let versions: Vec<&str> = Self::earlier_members(state).map(|member| member.spec.text("version")).collect();
        let of_members = (!versions.is_empty()).then(|| !versions.contains(&NEVER_SERVED));
        let unconfirmed = |object: &Object| {
            let listed = stored.objects.iter().find(|it| it.key == object.key && it.uid == object.uid);
            let open = listed.map(|it| it.open).into_iter().chain(of_members).min()?;
            Some(UnconfirmedObject { key: object.key.clone(), uid: object.uid, open })
        };
        Self { objects: state.objects.values().filter(|it| is_public(it)).filter_map(unconfirmed).collect() }
    }

    /// The members whose records name a release without this review.
    pub fn earlier_members(state: &ClusterState) -> impl Iterator<Item = &Object> {
        let joined = state.of_kind(Key::MEMBER).filter(|member| member.phase == Phase::Created);
        joined.filter(|member| [NEVER_SERVED, SERVED_UNCONFIRMED].contains(&member.spec.text("version")))
    }

    /// Whether an object is served without a certificate.
    pub fn serves(&self, object: &Object) -> bool {
        is_public(object) && self.objects.iter().all(|it| it.open || it.key != object.key)
    }
}

fn is_public(object: &Object) -> bool {
    if object.key == Key::server() {
        return object.spec.config().value(METRICS_AUTHENTICATION).and_then(read_bool) == Some(false);
    }
    object.key.kind.as_str() == Image::KIND
        && object.phase != Phase::Deleting
        && object.spec.0.get("public").is_some_and(|public| public == true)
}
