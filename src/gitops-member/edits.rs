//! Loads only the files that an edit reaches, where that gives the same result as the whole set.

use super::loader::Loader;
use super::unread::Unread;
use seedbed_gitops::child_protocol::LoadedSet;
use seedbed_gitops::round::{FileDigests, KnownFiles, ReachedFiles, is_read_by_plans};
use seedbed_gitops::{OmittedObjects, RawSource, Recipe};
use seedbed_model::Revision;
use seedbed_store::Store;

/// A set of which a plan would change nothing at a revision, apart from the objects that have changed since.
pub struct AppliedFiles {
    files: KnownFiles,
    revision: Revision,
}

impl AppliedFiles {
    /// The files of a round that began at the revision `begun`, and has committed its plan as `committed`.
    pub fn new(files: KnownFiles, begun: Revision, committed: Option<Revision>) -> Self {
        // The changes of the round itself need no second plan, but only those of the next entry are known to be its own.
        Self { files, revision: committed.filter(|it| it.0 == begun.0 + 1).unwrap_or(begun) }
    }

    /// The part of the present files of a source that its round needs; `None` for all.
    async fn reached(&self, files: &[RawSource], source: &str, store: &Store) -> Option<ReachedFiles> {
        store.read_index().await.ok()?;
        let changes = store.changes_among(self.revision, &is_read_by_plans).ok()??;
        self.files.reached(files, source, &changes.objects)
    }
}

/// What a load has found out beside the objects.
#[derive(Default)]
pub struct LoadExtent {
    /// Whether the objects are only a part of the set. A plan of them must not prune.
    pub is_part: bool,
    /// The files of the whole set; `None` if they were not outlined.
    pub files: Option<KnownFiles>,
}

/// Loads the files of a source without overlays. With `last`, it tries only those that have been reached since.
///
/// # Errors
/// Those of [`Loader::load`].
pub async fn load(
    (loader, recipe): (&Loader, Recipe),
    files: Vec<RawSource>,
    last: Option<&AppliedFiles>,
    (source, store): (&str, &Store),
) -> Result<(LoadedSet, LoadExtent), Unread> {
    if let Some(last) = last
        && let Some(ReachedFiles { files: reached, omitted }) = last.reached(&files, source, store).await
    {
        let (digests, count) = (FileDigests::of(&reached), reached.len());
        let part = loader.load_files(vec![reached], recipe.clone(), Some(omitted)).await?;
        if let Some(known) = last.files.after(digests, &part) {
            tracing::info!(source, "the change reaches {count} of {} files", files.len());
            return Ok((part.set, LoadExtent { is_part: true, files: Some(known) }));
        }
    }
    let digests = FileDigests::of(&files);
    let whole = loader.load_files(vec![files], recipe, Some(OmittedObjects::default())).await?;
    let files = Some(KnownFiles::new(digests, &whole));
    Ok((whole.set, LoadExtent { is_part: false, files }))
}
