//! The documents of a simplestreams server, and which of its images a name stands for. Pure.
//!
//! An index names streams. A stream has products, a product has versions, and a version has items, which are files. One
//! malformed entry must not hide the others, so it is skipped, and a malformed field counts as missing.

use std::collections::{BTreeMap, BTreeSet};

use serde::de::{DeserializeOwned, Error as _};
use serde::{Deserialize, Deserializer};
use serde_json::value::RawValue;

use seedbed_host::{Fingerprint, ImageFile, ImageFiles, kernel_architecture};
use seedbed_kinds::image::PREFIX_MIN;
use seedbed_model::{CollectMap as _, decode, text_file};

/// The path of the index below the address of a server.
pub const INDEX: &str = "streams/v1/index.json";

/// A property with a longer name or value is left out, and so are further requirements: every member stores them.
pub(super) const PROPERTY_BYTES_MAX: usize = 1024;
const REQUIREMENTS_MAX: usize = 32;

/// The index of a server.
#[derive(Deserialize)]
pub struct StreamIndex {
    #[serde(deserialize_with = "readable_entries")]
    index: BTreeMap<String, IndexEntry>,
}

#[derive(Deserialize)]
struct IndexEntry {
    datatype: String,
    path: String,
}

/// One stream.
#[derive(Deserialize)]
pub struct Stream {
    #[serde(deserialize_with = "readable_entries")]
    products: BTreeMap<String, Product>,
}

#[derive(Deserialize)]
struct Product {
    #[serde(default, deserialize_with = "text")]
    aliases: String,
    #[serde(default, deserialize_with = "text")]
    arch: String,
    #[serde(default, deserialize_with = "text")]
    os: String,
    #[serde(default, deserialize_with = "text")]
    release: String,
    #[serde(default, deserialize_with = "text")]
    release_title: String,
    #[serde(default, deserialize_with = "text")]
    version: String,
    #[serde(default, deserialize_with = "text")]
    variant: String,
    #[serde(default, deserialize_with = "readable_entries")]
    requirements: BTreeMap<String, Text>,
    /// The older name of the same.
    #[serde(default, deserialize_with = "readable_entries")]
    lxd_requirements: BTreeMap<String, Text>,
    #[serde(deserialize_with = "readable_entries")]
    versions: BTreeMap<String, Version>,
}

#[derive(Deserialize)]
struct Text(#[serde(deserialize_with = "text")] String);

#[derive(Deserialize)]
struct Version {
    #[serde(default, deserialize_with = "text")]
    label: String,
    #[serde(deserialize_with = "readable_entries")]
    items: BTreeMap<String, Item>,
}

#[derive(Deserialize)]
struct Item {
    ftype: String,
    path: String,
    #[serde(deserialize_with = "whole_number")]
    size: u64,
    sha256: Fingerprint,
    #[serde(default, deserialize_with = "readable")]
    combined_squashfs_sha256: Option<Fingerprint>,
    #[serde(default, deserialize_with = "readable")]
    combined_rootxz_sha256: Option<Fingerprint>,
    #[serde(default, deserialize_with = "readable")]
    combined_sha256: Option<Fingerprint>,
}

/// Reads a [`StreamIndex`] or a [`Stream`]. A byte order mark and bytes that are no UTF-8 do not matter.
///
/// # Errors
/// When it is no JSON, or lacks its `index` or `products`.
pub fn parse<D: DeserializeOwned>(document: &[u8]) -> serde_json::Result<D> {
    decode::text(text_file::without_mark(&String::from_utf8_lossy(document)))
}

/// A value of this type; `None` for any other.
fn readable<'de, D: Deserializer<'de>, T: Deserialize<'de>>(from: D) -> Result<Option<T>, D::Error> {
    Ok(decode::text(<&RawValue>::deserialize(from)?.get()).ok())
}

/// Those entries of a map that are of this type.
fn readable_entries<'de, D, T>(from: D) -> Result<BTreeMap<String, T>, D::Error>
where
    D: Deserializer<'de>,
    T: Deserialize<'de>,
{
    let entries: BTreeMap<String, &RawValue> = readable(from)?.unwrap_or_default();
    Ok(entries.into_iter().filter_map(|(name, raw)| Some((name, decode::text(raw.get()).ok()?))).collect_map())
}

/// A string, or a number or boolean as it is written; empty for anything else.
fn text<'de, D: Deserializer<'de>>(from: D) -> Result<String, D::Error> {
    let raw = <&RawValue>::deserialize(from)?.get();
    Ok(match raw.as_bytes().first() {
        Some(b'"') => decode::text(raw).unwrap_or_default(),
        Some(b'{' | b'[' | b'n') | None => String::new(),
        Some(_) => raw.to_owned(),
    })
}

/// A number, also when it is written as `"7"` or `7.0`.
fn whole_number<'de, D: Deserializer<'de>>(from: D) -> Result<u64, D::Error> {
    let text = text(from)?;
    text.strip_suffix(".0").unwrap_or(&text).parse().map_err(D::Error::custom)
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
    /// What the stream states about it, under LXD's names: `os`, `serial`, `requirements.nesting`.
    pub properties: BTreeMap<String, String>,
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
        let newest = named.flat_map(Product::images).min_by(|one, other| other.serial.cmp(one.serial));
        let begins = |image: &Candidate<'_>| name.len() >= PREFIX_MIN && image.fingerprint.as_str().starts_with(name);
        newest.or_else(|| self.products.values().flat_map(Product::images).find(begins)).map(Candidate::listed)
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

    fn images(&self) -> impl Iterator<Item = Candidate<'_>> {
        self.versions.iter().flat_map(move |(serial, version)| {
            let candidate = move |(fingerprint, first, root)| Candidate {
                product: self,
                serial,
                version,
                fingerprint,
                first,
                root,
            };
            version.images().into_iter().map(candidate)
        })
    }
}

impl Version {
    /// The fingerprint, the first file and the root of each of its images, squashfs first as in LXD. What lacks a digest,
    /// or is elsewhere than on the server, is none.
    fn images(&self) -> Vec<(&Fingerprint, &Item, Option<&Item>)> {
        let item = |ftype: &str| self.items.values().find(|item| item.ftype == ftype && is_below(&item.path));
        let mut images = Vec::new();
        for first in ["lxd.tar.xz", "incus.tar.xz"].into_iter().filter_map(item) {
            let of_tar = first.combined_rootxz_sha256.as_ref().or(first.combined_sha256.as_ref());
            for (ftype, digest) in [("squashfs", first.combined_squashfs_sha256.as_ref()), ("root.tar.xz", of_tar)] {
                images.extend(digest.zip(item(ftype)).map(|(digest, root)| (digest, first, Some(root))));
            }
        }
        let unified = ["lxd_combined.tar.gz", "incus_combined.tar.gz"].into_iter().filter_map(item);
        images.extend(unified.map(|only| (&only.sha256, only, None)));
        images
    }
}

/// One image of a stream.
struct Candidate<'a> {
    product: &'a Product,
    serial: &'a String,
    version: &'a Version,
    fingerprint: &'a Fingerprint,
    first: &'a Item,
    root: Option<&'a Item>,
}

impl Candidate<'_> {
    fn listed(self) -> ListedImage {
        let file = |item: &Item| ImageFile { size: item.size, sha256: item.sha256.clone() };
        let (fingerprint, metadata, root) = (self.fingerprint.clone(), file(self.first), self.root.map(file));
        ListedImage {
            serial: self.serial.clone(),
            files: ImageFiles { fingerprint, metadata, root },
            paths: [self.first].into_iter().chain(self.root).map(|item| item.path.clone()).collect(),
            properties: self.properties(),
        }
    }

    fn properties(&self) -> BTreeMap<String, String> {
        let (product, description) = (self.product, self.description());
        let plain = [
            ("architecture", product.arch.as_str()),
            ("description", &description),
            ("label", &self.version.label),
            ("os", &product.os),
            ("release", &product.release),
            ("serial", self.serial),
            ("type", self.root.map_or("tar.gz", |root| &root.ftype)),
            ("variant", &product.variant),
            ("version", &product.version),
        ];
        let required = product.requirements.iter().chain(&product.lxd_requirements).take(REQUIREMENTS_MAX);
        let required = required.map(|(name, Text(value))| (format!("requirements.{name}"), value.as_str()));
        let all = plain.into_iter().map(|(name, value)| (name.to_owned(), value)).chain(required);
        let kept = all.filter(|(name, value)| name.len().max(value.len()) <= PROPERTY_BYTES_MAX);
        // Clients print them to terminals.
        let printable = |text: &str| text.replace(char::is_control, "");
        kept.map(|(name, value)| (printable(&name), printable(value)))
            .filter(|(_, value)| !value.is_empty())
            .collect_map()
    }

    /// As LXD 5.0 words it: `ubuntu 24.04 LTS amd64 (release) (20260101)`. Empty when the stream names no system.
    fn description(&self) -> String {
        let Product { os, release_title, arch, .. } = self.product;
        if os.is_empty() {
            return String::new();
        }
        let notes = [&self.version.label, self.serial].into_iter().filter(|note| !note.is_empty());
        let names = [os, release_title, arch].into_iter().filter(|name| !name.is_empty()).cloned();
        names.chain(notes.map(|note| format!("({note})"))).collect::<Vec<_>>().join(" ")
    }
}

/// Whether a path stays below the address of the server.
fn is_below(path: &str) -> bool {
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"/._-:+~,=".contains(&byte);
    let mut steps = path.strip_prefix('/').unwrap_or(path).split('/');
    path.len() <= 1024 && path.bytes().all(is_plain) && steps.all(|step| !matches!(step, "" | ".."))
}

#[cfg(test)]
#[path = "../../../tests/fuzz/streams.rs"]
mod fuzzed;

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
        listed(&stream, name)?.files.fingerprint.as_str().chars().next()
    }

    fn listed(stream: &Value, name: &str) -> Option<ListedImage> {
        parse::<Stream>(stream.to_string().as_bytes()).expect("a stream").find(name, "x86_64")
    }

    /// The JSON pointers of everything below `at`.
    fn pointers(value: &Value, at: &str) -> Vec<String> {
        let below = value.as_object().into_iter().flatten();
        below.flat_map(|(key, inner)| pointers(inner, &format!("{at}/{key}"))).chain([at.to_owned()]).collect()
    }

    fn product(aliases: &str) -> Value {
        let mut version = version("a", "b");
        version["label"] = json!("release");
        json!({
            "aliases": aliases, "arch": "amd64", "os": "ubuntu", "release": "noble", "release_title": "24.04 LTS",
            "version": "24.04", "requirements": {"nesting": "true"}, "versions": {"20260101": version},
        })
    }

    #[test]
    fn an_odd_value_anywhere_in_another_entry_hides_no_image() {
        let mut stream = json!({"products": {"one": product("noble"), "other": product("jammy")}});
        stream["products"]["one"]["versions"]["20250101"] = version("c", "d");
        let wanted = listed(&stream, "noble").expect("an image");
        let others =
            ["/products/other", "/products/one/versions/20250101", "/products/one/versions/20260101/items/root"];
        for pointer in others.iter().flat_map(|at| pointers(stream.pointer(at).expect("an entry"), at)) {
            for odd in [json!(null), json!(-1.5), json!("text"), json!([]), json!({}), json!([{"a": null}])] {
                let mut stream = stream.clone();
                *stream.pointer_mut(&pointer).expect("a value") = odd.clone();
                assert_eq!(listed(&stream, "noble").as_ref(), Some(&wanted), "{pointer}: {odd}");
            }
        }
        let index = b"\xef\xbb\xbf{\"index\": {\"a\": null, \"b\": {\"path\": 7, \"note\": \"\xe9\"},
            \"c\": {\"datatype\": \"image-downloads\", \"path\": \"c.json\", \"products\": null}}}";
        assert_eq!(parse::<StreamIndex>(index).expect("an index").streams(), ["c.json"].into());
        assert!(parse::<Stream>(b"{}").is_err() && parse::<Stream>(b"{\"products\": {").is_err());
    }

    #[test]
    fn what_a_stream_states_about_an_image_are_its_properties() {
        let properties = |product: &Value| {
            json!(listed(&json!({"products": {"one": product}}), "noble").expect("an image").properties)
        };
        let mut product = product("noble");
        let expected = json!({
            "architecture": "amd64", "description": "ubuntu 24.04 LTS amd64 (release) (20260101)", "label": "release",
            "os": "ubuntu", "release": "noble", "requirements.nesting": "true", "serial": "20260101",
            "type": "squashfs", "version": "24.04",
        });
        assert_eq!(properties(&product), expected);
        product["requirements"] = json!({"nesting": true, "other": null});
        product["lxd_requirements"] = json!({"cgroup": "v1"});
        product["release"] = json!(12);
        product["variant"] = json!("\u{1b}cloud\0");
        product["versions"]["20260101"]["items"]["first"]["size"] = json!("7");
        product["versions"]["20260101"]["items"]["squashfs"]["size"] = json!(7.0);
        product["os"] = json!("x".repeat(PROPERTY_BYTES_MAX + 1));
        let odd = properties(&product);
        assert_eq!([&odd["requirements.nesting"], &odd["requirements.cgroup"], &odd["release"]], ["true", "v1", "12"]);
        assert_eq!([&odd["variant"], &odd["type"]], ["cloud", "squashfs"]);
        assert_eq!([odd.get("os"), odd.get("description"), odd.get("requirements.other")], [None; 3]);
    }

    #[test]
    fn an_alias_is_the_newest_container_image_for_the_processor() {
        let machine = json!({"items": {"disk": {"ftype": "disk1.img", "path": "disk"}}});
        let versions = json!({"20260101": version("a", "b"), "20260101.1": version("c", "d"), "20260301": machine});
        let names = ["24.04", "noble/amd64", "24.04/arm64", "bbbbbbbbbbbb", "bbb", "noble/arm64"];
        assert_eq!(names.map(|name| found(&versions, name)), [Some('c'), Some('c'), Some('e'), Some('b'), None, None]);
    }

    #[test]
    fn every_document_of_the_fuzzers_corpus_can_be_read() {
        let corpus = std::fs::read_dir(seedbed_test_support::repository_file("tests/fuzz/corpus/stream"));
        let read = |path| fuzzed::read(&std::fs::read(path).expect("a file of the corpus"));
        let found = corpus.expect("the corpus").map(|entry| read(entry.expect("an entry").path()));
        assert!(found.filter(|count| *count > 0).count() >= 3, "the index, the split and the unified image");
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
