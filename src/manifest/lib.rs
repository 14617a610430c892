//! Manifests: from YAML text to a validated desired state.
//!
//! [`load`] takes all sources at once and never fails. Every problem becomes a [`Finding`](seedbed_model::Finding) with
//! a place, and one broken file does not hide the findings in the others. The modules, in the order of processing:
//! - `walk`: the manifests of a directory
//! - `yaml`: from text to a tree with positions
//! - `schema`: validation against the JSON Schema, which is derived from the Rust types
//! - `set`: the objects of all documents, with layers and the `cluster:` section
//! - `lint`: rules beyond the schema, and comments that suppress findings
//! - `outline`: which files a later load may omit
//! - `origins`: the file and the line of each value
//! - `report`: the findings in the formats of people and programs
//! - `edit`: changes users' files, for `validate --fix` and `drift --write`
//!
//! [`sites`] reads `.seedbed.yaml`, which says what the sets of a repository are.

mod dialect;
pub mod edit;
pub mod env_file;
mod files;
mod image_files;
pub mod included;
pub mod left_out_files;
pub mod linked_dir;
mod lint;
mod load;
mod loaded;
pub mod origins;
mod outline;
mod regular;
pub mod report;
mod schema;
mod set;
pub mod sites;
mod sops_file;
mod source;
mod token;
pub mod walk;
mod yaml;

pub use dialect::Dialect;
pub use files::{LocatedPath, Sources, leaves_checkout, locate_in_checkout, read_bounded, read_paths};
pub use lint::codes;
pub use lint::dialect::as_in_preseed;
pub use lint::suppress::SuppressedFinding;
pub use load::{load, load_layers, load_layers_with_progress, load_outlined};
pub use loaded::{Counts, InputLimits, Loaded, Options};
pub use outline::{FileOutline, FileOutlines, FileRole, OmittedObjects};
pub use regular::{open_regular, open_regular_below, read_at_most, stray};
pub use report::locate::{locate, locate_with_variables};
pub use report::render::{Colour, render};
pub use schema::editor::{overlay_schema, schema, schema_draft_07};
pub use seedbed_model::SecretReference;
pub use set::cluster::{DeclaredCluster, MemberConfig, MemberSection};
pub use set::left_out::SECRET_LEFT_OUT;
pub use set::member_remotes::MEMBER_REMOTE;
pub use source::{Layers, Source};
pub use walk::IGNORE_FILE;
pub use yaml::emit::{EmitDetails, EmitOptions, emit, emit_with};
pub use yaml::encoding::decode;
pub use yaml::substitute::Variables;

/// The schemas of manifests and of reports, by file name; the schema of manifests comes first.
pub fn schemas() -> [(&'static str, serde_json::Value); 3] {
    [
        ("seedbed.schema.json", schema()),
        ("seedbed.draft-07.schema.json", schema_draft_07()),
        ("report.schema.json", report::report_schema()),
    ]
}

/// All published schemas by file name: those of [`schemas`], then those of overlays, of sites and of `render`.
pub fn all_schemas() -> Vec<(&'static str, serde_json::Value)> {
    let mut all = Vec::from(schemas());
    all.push(("overlay.schema.json", overlay_schema()));
    all.push(("sites.schema.json", sites::schema()));
    all.push(("render.schema.json", schema::rendered::schema()));
    all
}
