//! Rules beyond the schema: valid manifests that will not work, and the comments that suppress findings.

pub mod addresses;
pub mod codes;
pub mod dialect;
pub mod foreign;
pub mod linter;
pub mod misplaced;
pub mod overlap;
pub mod placeholder;
pub mod references;
pub mod secret_variables;
pub mod semantic;
pub mod suppress;
pub mod values;
