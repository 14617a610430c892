//! The documents of a simplestreams server, and which of its images a name stands for. Pure.
//!
//! An index names streams. A stream has products, a product has versions, and a version has items, which are files.

use std::collections::{BTreeMap, BTreeSet};

use serde::Deserialize;

use crate::host::{Fingerprint, ImageFile, ImageFiles, kernel_architecture};
use crate::kinds::image::PREFIX_MIN;

/// The path of the index below the address of a server.
pub const INDEX: &str = "streams/v1/index.json";

/// The index of a server.
#[derive(Deserialize)]
pub struct StreamIndex {
    index: BTreeMap<String, IndexEntry>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct IndexEntry {
    datatype: String,
    path: String,
}

/// One stream.
#[derive(Deserialize)]
pub struct Stream {
    products: BTreeMap<String, Product>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Product {
    aliases: String,
    arch: String,
    versions: BTreeMap<String, Version>,
}

#[derive(Deserialize)]
struct Version {
    #[serde(default)]
    items: BTreeMap<String, Item>,
}

#[derive(Deserialize)]
struct Item {
    ftype: String,
    path: String,
    #[serde(default)]
    size: u64,
    sha256: Option<String>,
    combined_squashfs_sha256: Option<String>,
    combined_rootxz_sha256: Option<String>,
    combined_sha256: Option<String>,
}

/// An image for containers, as its server lists it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ListedImage {
    /// The name of its version, which begins with a date.
    pub serial: String,
    /// What its files must be.
    pub files: ImageFiles,
    /// Their paths below the address of the server, that of the metadata first.
    pub paths: Vec<String>,
}

impl StreamIndex {
    /// The paths of the streams with images to download.
    pub fn streams(&self) -> BTreeSet<&str> {
        let entries = self.index.values().filter(|entry| entry.datatype == "image-downloads");
        entries.map(|entry| entry.path.as_str()).filter(|path| is_below(path)).collect()
    }
}

impl Stream {
    /// The newest image with this alias for this processor, or the one whose fingerprint begins so. An alias may end with a
    /// processor of its own: `debian/12/arm64`.
    pub fn find(&self, name: &str, architecture: &str) -> Option<ListedImage> {
        let named = self.products.values().filter(|product| product.is_called(name, architecture));
        // Of equals the first is the one to prefer.
        let newest = named.flat_map(Product::images).min_by(|one, other| other.serial.cmp(&one.serial));
        let begins =
            |image: &ListedImage| name.len() >= PREFIX_MIN && image.files.fingerprint.as_str().starts_with(name);
        newest.or_else(|| self.products.values().flat_map(Product::images).find(begins))
    }
}

impl Product {
    fn is_called(&self, name: &str, architecture: &str) -> bool {
        let is = |name: &str, architecture: &str| {
            kernel_architecture(&self.arch) == kernel_architecture(architecture)
                && self.aliases.split(',').any(|alias| alias.trim() == name)
        };
        is(name, architecture) || name.rsplit_once('/').is_some_and(|(name, architecture)| is(name, architecture))
    }

    fn images(&self) -> impl Iterator<Item = ListedImage> {
        self.versions.iter().flat_map(|(serial, version)| version.images(serial))
    }
}

impl Version {
    /// Its images, squashfs first as in LXD. What lacks a digest, or is elsewhere than on the server, is none.
    fn images(&self, serial: &str) -> Vec<ListedImage> {
        let item = |ftype: &str| self.items.values().find(|item| item.ftype == ftype);
        let mut images = Vec::new();
        for first in ["lxd.tar.xz", "incus.tar.xz"].into_iter().filter_map(item) {
            let of_tar = first.combined_rootxz_sha256.as_ref().or(first.combined_sha256.as_ref());
            for (ftype, digest) in [("squashfs", first.combined_squashfs_sha256.as_ref()), ("root.tar.xz", of_tar)] {
                images.extend(item(ftype).and_then(|root| listed(serial, digest?, &[first, root])));
            }
        }
        let unified = ["lxd_combined.tar.gz", "incus_combined.tar.gz"].into_iter().filter_map(item);
        images.extend(unified.filter_map(|only| listed(serial, only.sha256.as_ref()?, &[only])));
        images
    }
}

fn listed(serial: &str, fingerprint: &str, items: &[&Item]) -> Option<ListedImage> {
    let file = |item: &&Item| {
        let sha256: Fingerprint = item.sha256.as_ref()?.parse().ok()?;
        is_below(&item.path).then_some(ImageFile { size: item.size, sha256 })
    };
    let mut files = items.iter().map(file).collect::<Option<Vec<_>>>()?.into_iter();
    let files = ImageFiles { fingerprint: fingerprint.parse().ok()?, metadata: files.next()?, root: files.next() };
    Some(ListedImage { serial: serial.to_owned(), files, paths: items.iter().map(|item| item.path.clone()).collect() })
}

/// Whether a path stays below the address of the server.
fn is_below(path: &str) -> bool {
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"/._-:+~,=".contains(&byte);
    let mut steps = path.strip_prefix('/').unwrap_or(path).split('/');
    path.len() <= 1024 && path.bytes().all(is_plain) && steps.all(|step| !matches!(step, "" | ".."))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn version(squashfs: &str, tar: &str) -> Value {
        let item = |ftype: &str| json!({"ftype": ftype, "path": format!("a/20:00/{ftype}"), "size": 7, "sha256": "0".repeat(64)});
        let mut first = item("lxd.tar.xz");
        first["combined_squashfs_sha256"] = json!(squashfs.repeat(64));
        first["combined_sha256"] = json!(tar.repeat(64));
        json!({"items": {"first": first, "root": item("root.tar.xz"), "squashfs": item("squashfs")}})
    }

    fn found(versions: &Value, name: &str) -> Option<char> {
        let stream = json!({"products": {
            "one": {"aliases": "24.04,noble", "arch": "amd64", "versions": versions},
            "other": {"aliases": "24.04", "arch": "arm64", "versions": {"20270101": version("e", "f")}},
        }});
        let stream: Stream = serde_json::from_value(stream).expect("a stream");
        stream.find(name, "x86_64")?.files.fingerprint.as_str().chars().next()
    }

    #[test]
    fn an_alias_is_the_newest_container_image_for_the_processor() {
        let machine = json!({"items": {"disk": {"ftype": "disk1.img", "path": "disk"}}});
        let versions = json!({"20260101": version("a", "b"), "20260101.1": version("c", "d"), "20260301": machine});
        let names = ["24.04", "noble/amd64", "24.04/arm64", "bbbbbbbbbbbb", "bbb", "noble/arm64"];
        assert_eq!(names.map(|name| found(&versions, name)), [Some('c'), Some('c'), Some('e'), Some('b'), None, None]);
    }

    #[test]
    fn cve_2026_48769_what_a_server_calls_a_digest_is_never_a_path() {
        assert_eq!(found(&json!({"20260101": version("../", "/")}), "noble"), None);
        for path in ["../secret", "https://other.example/a", "a?b", "a/%2e%2e/b", "a\r\nb"] {
            let mut version = version("a", "b");
            version["items"]["first"]["path"] = json!(path);
            assert_eq!(found(&json!({"20260101": version}), "noble"), None, "{path}");
        }
    }
}
