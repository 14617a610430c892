//! What an image says of itself: the file `metadata.yaml` of its first archive.

use std::io::Read;
use std::path::Path;

use super::{ArchiveError, Entries, EntryKind};
use crate::ImageMetadata;

const FILE: &str = "metadata.yaml";
const SIZE_MAX: u64 = 1 << 20;

/// Finds and reads `metadata.yaml`.
///
/// # Errors
/// When it is missing or no file, and when it says what no image may say.
pub fn read_metadata(archive: &mut Entries<impl Read>) -> Result<ImageMetadata, ArchiveError> {
    while let Some(entry) = archive.next_entry()? {
        if entry.path != Path::new(FILE) {
            continue;
        }
        // A link would have files of this machine read in its place.
        let EntryKind::File { size, .. } = entry.kind else {
            return Err(ArchiveError::refused(format!("its `{FILE}` is not a file")));
        };
        if size > SIZE_MAX {
            return Err(ArchiveError::refused(format!(
                "its `{FILE}` has {size} bytes, more than the limit of {SIZE_MAX}"
            )));
        }
        let mut text = String::new();
        // A sparse file may say that it is small, and hold more.
        archive.by_ref().take(SIZE_MAX).read_to_string(&mut text)?;
        return parse(&text);
    }
    Err(ArchiveError::refused(format!("it has no `{FILE}`: it is not an image")))
}

/// Reads the text of `metadata.yaml`.
///
/// # Errors
/// When it says what no image may say.
pub fn parse(text: &str) -> Result<ImageMetadata, ArchiveError> {
    let metadata: ImageMetadata = serde_saphyr::from_str(text).map_err(|cause| {
        let first = cause.to_string().lines().next().unwrap_or_default().to_owned();
        ArchiveError::refused(format!("its `{FILE}` cannot be read: {first}"))
    })?;
    if metadata.architecture.is_empty() {
        return Err(ArchiveError::refused(format!("its `{FILE}` names no architecture")));
    }
    let mut templates = metadata.templates.values().map(|template| template.template.as_str());
    match templates.find(|name| name.is_empty() || name.contains('/') || name.starts_with('.')) {
        Some(name) => Err(ArchiveError::refused(format!("its template `{}` is a path", super::shown(name.as_bytes())))),
        None => Ok(metadata),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_image_says_what_it_is() {
        let text = "architecture: x86_64\ncreation_date: 1700000000\nproperties:\n  os: Debian\n  release: 12\n  \
                    serial: 20240101\ntemplates:\n  /etc/hostname:\n    when: [create, copy]\n    template: hostname.tpl\n\
                    more: ignored\n";
        let metadata = parse(text).expect("an image");
        assert_eq!((metadata.architecture.as_str(), metadata.properties["release"].as_str()), ("x86_64", "12"));
        assert_eq!(metadata.templates["/etc/hostname"].template, "hostname.tpl");
    }

    #[test]
    fn a_key_without_a_value_is_as_good_as_none() {
        let bare = parse("architecture: x86_64").expect("an image");
        let template =
            |more: &str| parse(&format!("architecture: x86_64\ntemplates:\n  /x:\n    template: x\n    {more}"));
        for null in ["", "null", "~", "Null"] {
            for key in [
                "creation_date:",
                "expiry_date:",
                "properties:",
                "templates:",
                "properties:\n  os:",
                "templates:\n  /x:",
            ] {
                assert_eq!(parse(&format!("architecture: x86_64\n{key} {null}\n")).expect(key), bare, "{key} {null}");
            }
            for key in ["when", "create_only", "uid", "gid", "mode", "properties"] {
                assert_eq!(template(&format!("{key}: {null}\n")).expect(key), template("").expect("an image"));
            }
            assert!(parse(&format!("architecture: {null}")).expect_err("refused").to_string().contains("names no"));
        }
        let texts = parse("architecture: x86_64\nproperties: {a: 'null', b: 22.10, c: no, d: ''}").expect("an image");
        assert_eq!(texts.properties.into_values().collect::<Vec<_>>(), ["null", "22.10", "no", ""]);
    }

    /// CVE-2026-23954 and CVE-2026-33897: a template by its path had files of the host read.
    #[test]
    fn a_template_is_a_name_and_never_a_path() {
        for template in ["../../../etc/shadow", "/etc/shadow", "..", ".x", "\"\""] {
            let text = format!("architecture: x86_64\ntemplates: {{/x: {{template: {template}}}}}");
            assert!(parse(&text).expect_err("refused").to_string().contains("is a path"), "{template}");
        }
        assert!(parse("architecture: ''").is_err() && parse("[").is_err() && parse("").is_err());
    }
}
