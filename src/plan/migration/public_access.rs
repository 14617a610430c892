//! Closes the public images and the open metrics that version 0.1.0 has stored. It served neither, so an upgrade would open them.

use std::collections::BTreeSet;

use super::Migration;
use crate::change::unchanged;
use seedbed_kinds::Resource as _;
use seedbed_kinds::anonymous::is_public;
use seedbed_kinds::image::Image;
use seedbed_kinds::records::superseded::PublicAccessReview;
use seedbed_kinds::server::METRICS_AUTHENTICATION;
use seedbed_kinds::source::SourceKind;
use seedbed_model::{Change, ClusterState, Expect, Key, Object, PartialState, Phase, ReadSet, Timestamp, suggest};

const NEVER_SERVED: &str = "0.1.0";

pub(super) fn reads_of_version_0_1(known: &PartialState) -> ReadSet {
    let mut reads = if has_version_0_1(&known.state) { reads_of_closing() } else { ReadSet::default() };
    reads.kinds.insert(Key::MEMBER.into());
    reads
}

/// Closes everything while the record of a member names that version.
pub(super) fn of_version_0_1(state: &ClusterState, now: Timestamp) -> Migration {
    if !has_version_0_1(state) {
        return Migration::default();
    }
    closing(state.objects.values(), state, now)
}

fn has_version_0_1(state: &ClusterState) -> bool {
    let mut members = state.of_kind(Key::MEMBER);
    members.any(|member| member.phase == Phase::Created && member.spec.text("version") == NEVER_SERVED)
}

pub(super) fn reads_of_review(known: &PartialState) -> ReadSet {
    let has_review = known.state.get(&PublicAccessReview::key()).is_some();
    let mut reads = if has_review { reads_of_closing() } else { ReadSet::default() };
    reads.keys.insert(PublicAccessReview::key());
    reads
}

/// Closes what a review has kept closed, and forgets the review.
pub(super) fn of_review(state: &ClusterState, now: Timestamp) -> Migration {
    let Some(record) = state.get(&PublicAccessReview::key()) else { return Migration::default() };
    let review = record.spec.read::<PublicAccessReview>().ok();
    let is_closed = |object: &&Object| review.as_ref().is_none_or(|review| review.keeps_closed(object));
    let mut migration = closing(state.objects.values().filter(is_closed), state, now);
    migration.expect.push(Expect::unchanged(record));
    migration.changes.push(Change::Forget { key: record.key.clone() });
    migration
}

fn reads_of_closing() -> ReadSet {
    let kinds = [Image::KIND.into(), SourceKind::KIND.into()].into();
    ReadSet { keys: [Key::server()].into(), kinds, ..ReadSet::default() }
}

/// Makes the public ones among these objects private. Their sources are suspended, because a repair would open them again.
fn closing<'a>(objects: impl Iterator<Item = &'a Object>, state: &ClusterState, now: Timestamp) -> Migration {
    let mut migration = Migration::default();
    let mut owners = BTreeSet::new();
    for object in objects.filter(|object| is_public(object)) {
        let mut put = unchanged(object);
        if object.key == Key::server() {
            let mut config = put.spec.config();
            config.remove(METRICS_AUTHENTICATION);
            put.spec.set_config(&config);
            migration.notes.push(format!(
                "{METRICS_AUTHENTICATION}=false had no effect in version {NEVER_SERVED}, and is unset. To let \
                 anyone read the metrics: {}",
                suggest!("config set {}=false", METRICS_AUTHENTICATION)
            ));
        } else {
            put.spec.0.insert("public".to_owned(), false.into());
            migration.notes.push(format!(
                "{} was public without effect in version {NEVER_SERVED}, and is private now. To let anyone download it, make it \
                 public again.",
                object.key
            ));
        }
        migration.expect.push(Expect::unchanged(object));
        migration.changes.push(Change::Put(put));
        owners.extend(object.management.source.as_deref().map(SourceKind::key));
    }
    for source in owners.iter().filter_map(|key| state.get(key)) {
        let mut put = unchanged(source);
        SourceKind::suspend_until_resumed(&mut put.spec, now);
        migration.expect.push(Expect::unchanged(source));
        migration.changes.push(Change::Put(put));
        migration.notes.push(format!(
            "{} declares that access, and is suspended. Check its manifests, then: {}",
            source.key,
            suggest!("source resume {}", source.key.name)
        ));
    }
    migration
}
