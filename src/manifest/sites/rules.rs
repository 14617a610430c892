//! The rules for the single values of a site.

use super::SiteProduct;
use crate::dialect::Dialect;
use crate::source::Source;
use seedbed_kinds::tables::dialect::Product;

/// The maximum length of the name of a site. With a prefix, it has to fit into the 64 characters of a profile's name.
pub(super) const NAME_LENGTH_MAX: usize = 40;

/// The maximum length of the name of a remote, as for `seedbed remote add`.
pub(super) const REMOTE_LENGTH_MAX: usize = 64;

fn is_name_character(character: char) -> bool {
    character.is_ascii_alphanumeric() || matches!(character, '-' | '_' | '.')
}

fn is_letter_or_digit(character: char) -> bool {
    character.is_ascii_alphanumeric()
}

/// Whether a text can name a source, and be the end of the name of a profile on LXD and Incus.
pub fn is_site_name(name: &str) -> bool {
    name.len() <= NAME_LENGTH_MAX
        && name.starts_with(is_letter_or_digit)
        && name.ends_with(is_letter_or_digit)
        && name.chars().all(is_name_character)
}

/// Whether a text is the name of a remote, and so neither an address nor the path of a socket.
pub fn is_remote_name(name: &str) -> bool {
    name.len() <= REMOTE_LENGTH_MAX && name.starts_with(is_letter_or_digit) && name.chars().all(is_name_character)
}

/// Why a text is no path in the repository, below the directory of the file.
pub(super) fn path_fault(path: &str) -> Option<&'static str> {
    if path.trim().is_empty() {
        Some("it is empty")
    } else if path.starts_with('/') {
        Some("it is absolute")
    } else if path.split('/').any(|step| step == "..") {
        Some("it contains `..`")
    } else if path.split('/').any(|step| step == ".git") {
        Some("`.git` is part of no commit")
    } else if path == Source::STDIN {
        Some("it stands for standard input")
    } else if path.contains(char::is_control) {
        Some("it contains a control character")
    } else {
        None
    }
}

/// The steps of a path. They are equal for all spellings of it, such as `base`, `./base` and `base/`.
pub(super) fn path_steps(path: &str) -> Vec<&str> {
    path.split('/').filter(|step| !matches!(*step, "" | ".")).collect()
}

/// The dialect of a product whose version is not given.
pub(super) fn current_dialect(product: SiteProduct) -> Dialect {
    match product {
        SiteProduct::Seedbed => Dialect::Seedbed,
        SiteProduct::Lxd => Dialect::Of(Product::Lxd),
        SiteProduct::Incus => Dialect::Of(Product::Incus),
    }
}

/// The dialect of a release; `None` if the key table does not describe it.
pub fn dialect_of_version(product: SiteProduct, version: &str) -> Option<Dialect> {
    let numbers: Vec<u16> = version.split('.').map(version_number).collect::<Option<_>>()?;
    if numbers.len() > 3 {
        return None;
    }
    match (product, numbers.as_slice()) {
        (SiteProduct::Lxd, [5, 0, ..]) => Some(Dialect::Of(Product::Lxd50)),
        (SiteProduct::Lxd, [5, 21, ..] | [6..=99, ..]) => Some(Dialect::Of(Product::Lxd)),
        (SiteProduct::Incus, [6..=99, ..]) => Some(Dialect::Of(Product::Incus)),
        _ => None,
    }
}

// One to three digits, without a sign or a leading zero.
fn version_number(text: &str) -> Option<u16> {
    let number: u16 = text.parse().ok()?;
    (number < 1_000 && number.to_string() == text).then_some(number)
}

/// What to write in place of a version that has no dialect.
pub(super) fn version_help(product: SiteProduct) -> &'static str {
    match product {
        SiteProduct::Seedbed => "remove `version`: manifests for Seedbed are checked with the keys of this program",
        SiteProduct::Lxd => "write 5.0, 5.21, 6 or a later release, in at most three numbers; or remove `version`",
        SiteProduct::Incus => "write 6.0 or a later release, in at most three numbers; or remove `version`",
    }
}
