//! Edits of users' files. All of them go through one editor, which changes only the bytes of the edited values.
//!
//! - [`fixes`]: the edits that correct findings
//! - [`write_back`]: the edits that put [`wanted`] values into a set
//! - [`file`]: replaces a file on the disk

pub mod file;
pub mod fixes;
mod guesses;
mod layer_edits;
pub mod wanted;
pub mod write_back;

pub use crate::yaml::edit::{
    EditRefusal, EditedText, YamlChange, YamlEdit, edit, foreseen_refusals, value_at, values_of,
};
