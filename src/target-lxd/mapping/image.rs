//! Images, and the aliases that stand for an image of a simplestreams server.

use serde_json::{Map, Value, json};

use seedbed_host::RemoteImage;
use seedbed_kinds::image_spec::{BY_FINGERPRINT, FILE, METADATA_FILE};
use seedbed_kinds::instance::{OciImage, is_fingerprint};
use seedbed_model::{CollectMap as _, Desired, Spec};

const SIMPLESTREAMS: &str = "simplestreams";
const OCI: &str = "oci";

/// How a name of the remote `images` begins, and what that stands for to the client of LXD.
const IMAGES: [&str; 2] = ["images:", "https://images.lxd.canonical.com#"];

pub fn read_aliases(image: &Value, spec: &mut Spec) {
    let entry = |alias: &Value| Some((alias["name"].as_str()?.to_owned(), alias["description"].clone()));
    spec.0.insert("aliases".to_owned(), Value::Object(aliases(image).filter_map(entry).collect_map::<Map<_, _>>()));
}

/// The fields of an entry with paths on this machine, in the order of an upload. No server stores them.
pub const FILE_FIELDS: [&str; 2] = [METADATA_FILE, FILE];

/// The fingerprint in the `source` of an entry whose image comes from no server.
pub fn fingerprint_of(entry: &Spec) -> Option<&str> {
    entry.text("source").strip_prefix(BY_FINGERPRINT)
}

/// The aliases of an image, each in the form of an entry of the section `images`.
pub fn declarations(image: &Value) -> Vec<Value> {
    let by_fingerprint = || format!("{BY_FINGERPRINT}{}", image["fingerprint"].as_str().unwrap_or_default());
    let source = source_of(image).map_or_else(by_fingerprint, |source| source.to_string());
    let entry = |alias: &Value| {
        json!({
            "name": alias["name"], "description": alias["description"], "source": source,
            "type": image["type"], "target": image["fingerprint"],
            "certificate": image["update_source"]["certificate"], "auto_update": image["auto_update"],
        })
    };
    aliases(image).map(entry).collect()
}

/// A name for an image that may mean something on another server too.
pub fn portable_name(image: &Value) -> Option<String> {
    let alias = aliases(image).filter_map(|alias| alias["name"].as_str()).min();
    alias
        .map(str::to_owned)
        .or_else(|| Some(source_of(image)?.to_string()))
        .or_else(|| Some(oci_source_of(image)?.to_string()))
}

pub fn respell(spec: &mut Spec) {
    if let Ok(source) = spec.text("source").parse::<RemoteImage>() {
        spec.0.insert("source".to_owned(), source.to_string().into());
    }
    if let Some(Value::String(certificate)) = spec.0.get_mut("certificate").filter(|it| *it != "") {
        *certificate = format!("{}\n", certificate.trim());
    }
}

/// The address that LXD's client means by a name with `images:`.
pub fn for_lxd(name: &str) -> Option<String> {
    let image: RemoteImage = name.starts_with(IMAGES[0]).then(|| name.parse().ok())??;
    Some(format!("{}{}", IMAGES[1], image.alias))
}

/// The reverse of [`for_lxd`].
pub fn for_others(name: &str) -> Option<String> {
    Some(format!("{}{}", IMAGES[0], name.strip_prefix(IMAGES[1])?))
}

/// Whether a name means an image of Ubuntu's own servers.
pub fn is_of_ubuntu(name: &str) -> bool {
    name.parse::<RemoteImage>().is_ok_and(|image| image.authority() == "cloud-images.ubuntu.com")
}

/// The `source` of a request that makes a root or an image from the image of this name.
pub fn request_source(name: &str) -> Value {
    if let Some(OciImage { server, reference }) = OciImage::parse(name) {
        return json!({ "type": "image", "mode": "pull", "protocol": OCI, "server": server, "alias": reference });
    }
    match name.parse::<RemoteImage>() {
        _ if name.is_empty() => json!({ "type": "none" }),
        _ if is_fingerprint(name) => json!({ "type": "image", "fingerprint": name }),
        Ok(RemoteImage { server, alias, .. }) => {
            json!({ "type": "image", "mode": "pull", "protocol": SIMPLESTREAMS, "server": server, "alias": alias })
        }
        Err(_) => json!({ "type": "image", "alias": name }),
    }
}

fn aliases(image: &Value) -> impl Iterator<Item = &Value> {
    image["aliases"].as_array().into_iter().flatten()
}

fn source_of(image: &Value) -> Option<RemoteImage> {
    let source = Some(&image["update_source"]).filter(|source| source["protocol"] == SIMPLESTREAMS)?;
    RemoteImage::new(source["server"].as_str()?, source["alias"].as_str()?).ok()
}

fn oci_source_of(image: &Value) -> Option<OciImage> {
    let source = Some(&image["update_source"]).filter(|source| source["protocol"] == OCI)?;
    Some(OciImage { server: source["server"].as_str()?.to_owned(), reference: source["alias"].as_str()?.to_owned() })
}

/// The files of an image on this machine.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DeclaredImageFiles {
    /// The whole image, or its metadata and its root. Empty if no declaration has them, as in a rollback.
    pub paths: Vec<String>,
    pub is_virtual_machine: bool,
}

impl DeclaredImageFiles {
    /// The files that a set declares with this fingerprint.
    pub fn of(fingerprint: &str, desired: &Desired) -> Self {
        let entries = desired.objects.values().map(|declared| &declared.spec);
        let files = entries.filter(|entry| fingerprint_of(entry) == Some(fingerprint)).map(|entry| {
            let paths = FILE_FIELDS.iter().map(|field| entry.text(field)).filter(|path| !path.is_empty());
            Self {
                paths: paths.map(str::to_owned).collect(),
                is_virtual_machine: entry.text("type") == "virtual-machine",
            }
        });
        files.max_by_key(|files| files.paths.len()).unwrap_or_default()
    }
}
