//! Loads a tree as one desired state: the whole set or nothing.

use serde::{Deserialize, Serialize};

use super::tree::{RawSource, Tree};
use seedbed_manifest::{self as manifest, FileOutlines, Layers, Loaded, OmittedObjects, Options, Source, Variables};
use seedbed_model::{Code, Finding, Severity};

/// How the roots of a tree are combined into one set.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Recipe {
    /// The number of overlays: the last roots, each of which is laid over those before it. The other roots are the base
    /// together.
    pub overlays: usize,
    /// The values for `${NAME}`; `None` leaves `${` as it is written.
    pub variables: Option<Variables>,
}

impl Recipe {
    /// The layers of the texts of each root, the base first.
    pub fn layers(&self, mut roots: Vec<Vec<Source>>) -> Vec<Vec<Source>> {
        let overlays = roots.split_off(roots.len().saturating_sub(self.overlays));
        std::iter::once(roots.into_iter().flatten().collect()).chain(overlays).collect()
    }
}

/// Validates a tree as one set. It may be applied only if [`Loaded::is_usable`].
///
/// An empty set is an error, because a failed checkout looks like one.
pub fn load(tree: Tree, recipe: &Recipe) -> Loaded {
    load_with_progress(tree.roots, recipe, &|_| ())
}

/// [`load`] for the files of each root, with progress: `on_progress` gets the path of each file before it is parsed, perhaps
/// more than once and from several threads, and an empty path before the rules for the whole set.
pub fn load_with_progress(roots: Vec<Vec<RawSource>>, recipe: &Recipe, on_progress: &(dyn Fn(&str) + Sync)) -> Loaded {
    let mut findings = Vec::new();
    let layers = recipe.layers(roots.into_iter().map(|root| decoded(root, &mut findings, on_progress)).collect());
    let layers = Layers { layers: &layers, variables: recipe.variables.as_ref() };
    completed(manifest::load_layers_with_progress(&layers, &Options::default(), on_progress), findings)
}

/// The same for a set without overlays that also has the `omitted` objects, with the outlines of its files.
pub fn load_outlined(
    files: Vec<RawSource>,
    recipe: &Recipe,
    omitted: &OmittedObjects,
    on_progress: &(dyn Fn(&str) + Sync),
) -> (Loaded, FileOutlines) {
    let mut findings = Vec::new();
    let sources = decoded(files, &mut findings, on_progress);
    let (loaded, outlines) = manifest::load_outlined(&sources, recipe.variables.as_ref(), omitted, on_progress);
    (completed(loaded, findings), outlines)
}

/// The note for a source whose `cluster:` section forms or joins a cluster. The plan itself reports on `cluster.members`.
pub fn unformed_cluster(loaded: &Loaded) -> Option<Finding> {
    let section = loaded.cluster.as_ref().filter(|it| it.members.is_empty())?;
    let finding = Code::NotInForce.warning("a source does not apply the `cluster:` section").at(section.at.clone());
    let finding = finding.helping("to form or join a cluster, run there: seedbed init --preseed FILE");
    (section.enabled == Some(true) || section.cluster_token.is_some())
        .then_some(Finding { severity: Severity::Note, ..finding })
}

fn completed(mut loaded: Loaded, of_decoding: Vec<Finding>) -> Loaded {
    loaded.findings.splice(0..0, of_decoding);
    if loaded.is_usable() && loaded.desired.objects.is_empty() {
        let finding = Code::NoManifest.error("the manifests declare nothing at all");
        loaded.findings.push(finding.helping("an empty set never deletes everything"));
    }
    loaded
}

fn decoded(root: Vec<RawSource>, findings: &mut Vec<Finding>, on_progress: &dyn Fn(&str)) -> Vec<Source> {
    findings.extend(root.iter().filter_map(RawSource::unread_directory));
    let text = |RawSource { path, bytes }| {
        on_progress(&path);
        match manifest::decode(&path, bytes) {
            Ok(text) => Some(Source::new(path, text)),
            Err(finding) => {
                findings.push(*finding);
                None
            }
        }
    };
    root.into_iter().filter(|file| file.unread_directory().is_none()).filter_map(text).collect()
}

#[cfg(test)]
mod tests {
    use super::super::tree::Digest;
    use super::*;

    fn tree(texts: &[&str]) -> Tree {
        let file = |(at, text): (usize, &&str)| RawSource { path: format!("{at}.yaml"), bytes: text.as_bytes().into() };
        let sources = texts.iter().enumerate().map(file).collect();
        Tree { digest: Digest::of_bytes(b""), roots: vec![sources] }
    }

    #[test]
    fn one_bad_file_makes_the_whole_set_unusable() {
        let good = "profiles:\n- name: web\n";
        assert!(load(tree(&[good]), &Recipe::default()).is_usable());
        assert!(!load(tree(&[good, "profiles:\n- nam: db\n"]), &Recipe::default()).is_usable());
        let mut torn = tree(&[good]);
        torn.roots[0].push(RawSource { path: "torn.yaml".to_owned(), bytes: vec![b'a', 0xff] });
        assert!(!load(torn, &Recipe::default()).is_usable());
    }

    #[test]
    fn a_set_that_declares_nothing_is_an_error() {
        for texts in [&[""][..], &["# only a comment\n", "profiles: []\n"]] {
            let loaded = load(tree(texts), &Recipe::default());
            assert!(!loaded.is_usable(), "{texts:?}");
        }
    }
}
