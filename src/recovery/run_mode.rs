//! Dry runs.

/// Whether a request is carried out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RunMode {
    /// It is checked, and nothing changes.
    Dry,
    /// It is.
    Real,
}
