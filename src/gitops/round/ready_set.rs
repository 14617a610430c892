//! Resolves the secrets of a loaded set.

use crate::loader::{DeclaredSet, Unfit};
use crate::references::{reference_notes, secrets_of_files, stamp_secret_files};
use crate::secret::{Resolver, resolve_with};
use crate::sops::SopsKeys;
use crate::tree::Digest;
use seedbed_manifest::included::FileStamps;
use seedbed_model::{Desired, Finding};

/// A set that may be applied.
pub(super) struct ReadySet {
    /// The objects, with their secrets.
    pub desired: Desired,
    /// The objects with references in place of their secrets. Each repair resolves them again.
    pub declared: Desired,
    /// Warnings and notes.
    pub findings: Vec<Finding>,
    /// See [`DeclaredSet::digest`].
    pub digest: Digest,
    /// The same with the secrets that were read from files. It could confirm a guess, so it is never shown.
    pub secret_digest: Digest,
}

/// Resolves the secrets of a set. `stamps` gets their files.
pub(super) async fn prepare(
    DeclaredSet { mut desired, mut findings, digest }: DeclaredSet,
    resolver: &Resolver<'_>,
    keys: SopsKeys<'_>,
    stamps: &mut FileStamps,
) -> Result<ReadySet, Unfit> {
    stamp_secret_files(&mut desired, stamps);
    findings.extend(reference_notes(&mut desired));
    let mut declared = desired.clone();
    findings.extend(resolve_with(&mut desired, resolver, keys).await);
    let secret_digest = digest.with(secrets_of_files(&mut declared, &mut desired));
    Unfit::check(findings).map(|findings| ReadySet { desired, declared, findings, digest, secret_digest })
}
