//! The programs that a set of manifests is written for.

use seedbed_kinds::tables::capability;
use seedbed_kinds::tables::dialect::Product;
use seedbed_model::Code;

/// For whom a set of manifests is written.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Dialect {
    /// Whoever takes all of it; a warning when nobody but Seedbed does.
    #[default]
    Auto,
    /// Seedbed alone.
    Seedbed,
    /// A product: what it refuses is an error, what it ignores a warning.
    Of(Product),
}

impl Dialect {
    /// Whether a rule says nothing to those for whom the set is written.
    pub fn leaves_out(self, code: Code) -> bool {
        matches!(self, Self::Of(_)) && Self::is_about_seedbed(code)
    }

    /// Whether a rule is about what Seedbed cannot host.
    pub fn is_about_seedbed(code: Code) -> bool {
        code.is_any(&[Code::UnsupportedSection, Code::RemoteOfMember]) || capability::is_about_seedbed(code)
    }
}
