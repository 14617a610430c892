//! The columns of a kind's list on the command line, as in LXD's client.

/// One column.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Column {
    /// The heading.
    pub header: &'static str,
    /// The value's place in the JSON of LXD's API, as a JSON pointer.
    pub pointer: &'static str,
    /// The format of the value.
    pub form: CellFormat,
}

/// The format of a value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CellFormat {
    /// Unchanged.
    Text,
    /// In upper case.
    Capitals,
    /// The length of a list.
    Count,
    /// A boolean.
    YesNo,
}

impl Column {
    /// The object's name.
    pub const NAME: Self = Self::new("NAME", "/name", CellFormat::Text);
    /// The description.
    pub const DESCRIPTION: Self = Self::new("DESCRIPTION", "/description", CellFormat::Text);
    /// The number of objects that use it.
    pub const USED_BY: Self = Self::new("USED BY", "/used_by", CellFormat::Count);
    /// The phase of the two-phase creation.
    pub const STATE: Self = Self::new("STATE", "/status", CellFormat::Capitals);

    /// The columns that every kind has.
    pub const USUAL: &'static [Self] = &[Self::NAME, Self::DESCRIPTION, Self::USED_BY, Self::STATE];

    /// A column of one kind.
    pub const fn new(header: &'static str, pointer: &'static str, form: CellFormat) -> Self {
        Self { header, pointer, form }
    }
}
