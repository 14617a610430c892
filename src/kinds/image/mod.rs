//! Images: what instances are made from. The name of an object is the fingerprint of its files, which a few members keep.
//!
//! An image is found by one of its aliases, by its fingerprint, or by the first digits of that: [`find`]. The files stay
//! on a member as long as any project has the image: two projects may have the same one, and an instance fetches what its
//! member does not have. So this kind only brings files to members. They are removed, with what was unpacked of them, by
//! whoever sees all projects: `service/images/files.rs`.

mod actuator;

use std::collections::BTreeMap;

use super::image_spec::alias_fault;
use super::registry::{AnyActuator, Export, Handling, KindNames, Problem, Prune, Resource, Routes, Scope};
use seedbed_host::Fingerprint;
use seedbed_model::{Code, Config, Key, MemberName, PlacementPolicy, Spec};

pub use super::image_spec::{ImageSpec, NoImage, PREFIX_MIN, by_fingerprint, expected, find};

/// The kind.
pub struct Image;

/// How many members keep an image, unless `cluster.images_minimal_replica` says something else.
const COPIES: u32 = 3;

impl Resource for Image {
    type Spec = ImageSpec;

    const WORDS: KindNames = KindNames {
        kind: "image",
        // A manifest has no bytes: its `images` are another kind.
        section: "",
        collection: "images",
        noun: "image",
        spoken: "image",
    };
    const PLACEMENT_POLICY: PlacementPolicy = PlacementPolicy::Replicas(COPIES);
    const SCOPE: Scope = Scope::Project { feature: "features.images" };
    const HANDLING: Handling =
        Handling { prune: Prune::Never, export: Export::Never, routes: Routes::Own, ..Handling::USUAL };

    fn example(&self) -> Spec {
        Spec(super::image_spec::example().as_object().cloned().unwrap_or_default())
    }

    fn check(&self, key: &Key, spec: &ImageSpec, _: &BTreeMap<MemberName, Config>) -> Vec<Problem> {
        let mut problems = Vec::new();
        if let Err(cause) = key.name.parse::<Fingerprint>() {
            problems.push(Problem::in_value(Code::InvalidName, &["name"], cause.to_string()));
        }
        let faulty = spec.aliases.keys().filter_map(|alias| Some((alias, alias_fault(alias)?)));
        problems.extend(faulty.map(|(alias, fault)| {
            Problem::in_key(Code::InvalidName, &["aliases", alias], format!("`{alias}` cannot name an image: {fault}"))
        }));
        problems
    }

    fn actuator(&self) -> Option<&'static dyn AnyActuator> {
        Some(&actuator::ImageActuator)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_image_is_named_by_its_fingerprint_and_has_names_that_can_be_typed() {
        let mut spec: ImageSpec = Resource::example(&Image).read().expect("a spec");
        let codes = |name: &str, spec: &ImageSpec| {
            let found = Resource::check(&Image, &Image::key(name), spec, &BTreeMap::new());
            found.into_iter().map(|problem| problem.path.join(" ")).collect::<Vec<_>>()
        };
        let print = "0123456789abcdef".repeat(4);
        spec.aliases =
            ["busybox", "debian/12", "a/b/", "Ubuntu_22.04-lts"].map(|name| (name.to_owned(), String::new())).into();
        assert_eq!(codes(&print, &spec), [""; 0]);
        assert_eq!(codes("busybox", &spec), ["name"]);
        for alias in ["", "a b", "a:b", "a//b", "../a", "/a", "a//", "/", &print] {
            spec.aliases = [(alias.to_owned(), String::new())].into();
            assert_eq!(codes(&print, &spec), [format!("aliases {alias}")], "{alias}");
        }
    }
}
