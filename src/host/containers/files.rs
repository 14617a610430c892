//! Single files of a container, as clients pull and push them.

use crate::ByteStream;

/// What a file belongs to.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct FileAttributes {
    /// The number of its owner in the container.
    pub uid: u32,
    /// The number of its group in the container.
    pub gid: u32,
    /// Who may do what: the lower 12 bits of its mode.
    pub mode: u32,
    /// When it was changed, in seconds since 1970.
    pub modified: i64,
}

/// What is at a path of a container.
pub struct FoundFile {
    /// Whose it is.
    pub attributes: FileAttributes,
    /// What it is.
    pub content: FoundContent,
}

/// What a path leads to.
pub enum FoundContent {
    /// A file.
    File {
        /// Its size in bytes when it was opened.
        size: u64,
        /// What is in it.
        bytes: ByteStream,
    },
    /// A directory with these names, in order.
    Directory(Vec<String>),
    /// A link to this path.
    Symlink(String),
}

/// What is to be at a path of a container. Attributes that are `None` stay as they are; of what is new they are root's, and
/// `0644` or, for directories, `0755`.
pub struct NewFile {
    /// The number of its owner in the container.
    pub uid: Option<u32>,
    /// The number of its group in the container.
    pub gid: Option<u32>,
    /// Who may do what: the lower 12 bits of its mode.
    pub mode: Option<u32>,
    /// What it is.
    pub content: NewContent,
}

/// What is to be at a path.
pub enum NewContent {
    /// A file.
    File {
        /// What is in it.
        bytes: ByteStream,
        /// Whether that is added to what is there.
        append: bool,
    },
    /// A directory. One that is there stays.
    Directory,
    /// A link to this path.
    Symlink(String),
}
