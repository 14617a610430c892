//! The section `images` of manifests: an alias, and the image of another server that it stands for.
//!
//! It is a kind of its own because an image is named by its fingerprint, which no plan knows. One member pulls the image and
//! reports how that went; from then on it is an image like any other.

mod actuator;

use super::image_spec::{BY_FINGERPRINT, FILE, METADATA_FILE};
use std::collections::BTreeMap;

use super::image_spec::{DeclaredImageSpec, alias_fault};
use super::registry::{AnyActuator, CellFormat, Column, Handling, KindNames, Problem, Resource, Scope};
use super::unsupported::refused_field;
use seedbed_model::{Code, CollectMap as _, Config, Key, MemberName, PlacementPolicy, Spec, suggest};

/// The problems of an entry whose image comes from a file.
fn of_file(spec: &DeclaredImageSpec) -> Vec<Problem> {
    let text = "a Seedbed cluster reads no image from a file: that is for LXD and Incus, with --remote";
    let refusal = Problem::in_value(Code::UnsupportedKind, &["name"], text);
    let mut problems = vec![refusal.helping(format!("import it: {}", suggest!("image import FILE --alias NAME")))];
    for (field, is_set) in [
        ("source", !spec.source.is_empty() && !spec.source.starts_with(BY_FINGERPRINT)),
        ("certificate", !spec.certificate.is_empty()),
        ("auto_update", spec.auto_update),
    ] {
        if is_set {
            let text = format!("an image from a `file` has no `{field}`");
            problems.push(Problem::in_key(Code::InvalidObject, &[field], text));
        }
    }
    problems
}

/// The kind.
pub struct DeclaredImage;

impl Resource for DeclaredImage {
    type Spec = DeclaredImageSpec;

    const WORDS: KindNames = KindNames {
        kind: "remote-image",
        section: "images",
        collection: "remote-images",
        noun: "image remote",
        spoken: "remote image",
    };
    const PLACEMENT_POLICY: PlacementPolicy = PlacementPolicy::Replicas(1);
    const SCOPE: Scope = Scope::Project { feature: "features.images" };
    // A member that gave it up would take the alias back.
    const HANDLING: Handling = Handling { moves: false, in_lxd: false, ..Handling::USUAL };
    const COLUMNS: &'static [Column] =
        &[Column::NAME, Column::new("SOURCE", "/source", CellFormat::Text), Column::DESCRIPTION, Column::STATE];

    fn example(&self) -> Spec {
        Spec([("source".to_owned(), "images:debian/12".into())].into_iter().collect_map())
    }

    fn check(&self, key: &Key, spec: &DeclaredImageSpec, _: &BTreeMap<MemberName, Config>) -> Vec<Problem> {
        let name = |fault| {
            Problem::in_value(Code::InvalidName, &["name"], format!("`{}` cannot name an image: {fault}", key.name))
        };
        let mut problems: Vec<Problem> = alias_fault(&key.name).map(name).into_iter().collect();
        let has_file = spec.unknown.get(FILE).is_some();
        if has_file || spec.source.starts_with(BY_FINGERPRINT) {
            problems.extend(of_file(spec));
        } else if spec.unknown.get(METADATA_FILE).is_some() {
            problems.push(Problem::in_key(Code::MissingField, &[METADATA_FILE], "`metadata_file` needs a `file`"));
        } else if let Err(cause) = spec.declaration() {
            problems.push(Problem::in_value(Code::InvalidName, &["source"], cause.to_string()));
        }
        let image_type = spec.unknown.get("type").and_then(|it| it.as_str());
        problems.extend(image_type.and_then(|it| refused_field("image-field", "type", it)));
        if !spec.certificate.is_empty() && !pem::parse(&spec.certificate).is_ok_and(|it| it.tag() == "CERTIFICATE") {
            problems.push(Problem::in_value(
                Code::WrongValueType,
                &["certificate"],
                "this is not a certificate in PEM".to_owned(),
            ));
        }
        problems
    }

    fn actuator(&self) -> Option<&'static dyn AnyActuator> {
        Some(&actuator::DeclaredImageActuator)
    }
}
