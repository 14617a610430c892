//! `seedbed export --directory`: an export as a repository with one site.

use std::collections::BTreeMap;
use std::fs;
use std::io::Write as _;
use std::path::Path;

use crate::editing::secrets::SecretCheck;
use crate::session::Session;
use seedbed_kinds::tables::dialect::Product;
use seedbed_kinds::{self as kinds, Scope};
use seedbed_manifest::edit::wanted::tree_of;
use seedbed_manifest::sites::{self, SITES_FILE, SiteProduct};
use seedbed_manifest::{EmitOptions, emit};
use seedbed_model::{Desired, Key, plural, suggest};
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;

/// The only layer of the site.
const LAYER: &str = "base";
/// The file for the members and the configuration of the server, which share the section `cluster`.
const SERVER_FILE: &str = "server.yaml";
const SCHEMAS: &str = "schemas";
const MANIFEST_SCHEMA: &str = "seedbed.schema.json";
const SITES_SCHEMA: &str = "sites.schema.json";
/// The name of a site whose server has none.
const UNNAMED_SITE: &str = "main";

/// Refuses a directory that has anything but a `.git`.
pub fn check_empty(directory: &Path) -> Result<(), Failure> {
    let entries = match fs::read_dir(directory) {
        Ok(entries) => entries,
        Err(cause) if cause.kind() == std::io::ErrorKind::NotFound => return Ok(()),
        Err(cause) => return Err(Failure::because(format!("read the directory {}", directory.display()), &cause)),
    };
    if entries.flatten().all(|entry| entry.file_name() == ".git") {
        return Ok(());
    }
    Err(Failure::new(Exit::Refused, format!("{} is not empty", directory.display()))
        .untouched("No file was written.")
        .hint(format!(
            "name a new directory; to update existing files: {}",
            suggest!("drift PATH --write --undeclared")
        )))
}

/// Writes the repository. `heading` has the comments on what the export leaves out.
pub fn write(
    directory: &Path,
    desired: &Desired,
    frame: &EmitOptions,
    heading: &str,
    session: &Session,
) -> Result<(), Failure> {
    let remote = session.remote.remote_url.as_deref().filter(|remote| sites::is_remote_name(remote));
    let site = remote.filter(|name| sites::is_site_name(name)).unwrap_or(UNNAMED_SITE);
    let mut files = manifests(desired, frame);
    let count = files.len();
    files.insert(SITES_FILE.to_owned(), sites_file(site, remote, heading, session));
    for (name, schema) in seedbed_manifest::all_schemas() {
        if [MANIFEST_SCHEMA, SITES_SCHEMA, "overlay.schema.json"].contains(&name) {
            files.insert(format!("{SCHEMAS}/{name}"), format!("{schema:#}\n"));
        }
    }
    for (name, text) in &files {
        let path = directory.join(name);
        create(&path, text).map_err(|cause| {
            Failure::because(format!("write {}", path.display()), &cause).hint("empty the directory, and export again")
        })?;
    }
    for (key, declared) in &desired.objects {
        let check = SecretCheck { key, declarations: [&declared.spec; 2] };
        let fields = check.remove_secrets(&mut tree_of(declared)).join(", ");
        if !fields.is_empty() {
            session.screen.say(&format!("warning: check for secrets before you commit: {fields} of {key}"));
        }
    }
    let (objects, shown) = (plural(desired.objects.len(), "object"), directory.display());
    session.screen.say(&format!("{objects} written to {} in {shown}, as the site {site}.", plural(count, "manifest")));
    session.screen.say(&format!("Check it: {}", suggest!("plan {} --site {}", shown, site)));
    Ok(())
}

fn create(path: &Path, text: &str) -> std::io::Result<()> {
    path.parent().map_or(Ok(()), fs::create_dir_all)?;
    fs::File::create_new(path)?.write_all(text.as_bytes())
}

/// The texts by their paths: one for each project and kind.
fn manifests(desired: &Desired, frame: &EmitOptions) -> BTreeMap<String, String> {
    let server_file = format!("{LAYER}/{SERVER_FILE}");
    let mut parts = BTreeMap::from([(server_file.clone(), Desired::default())]);
    for (key, declared) in &desired.objects {
        parts.entry(format!("{LAYER}/{}", file_of(key))).or_default().objects.insert(key.clone(), declared.clone());
    }
    let mut texts = BTreeMap::new();
    let without_cluster = EmitOptions { enabled: None, ..frame.clone() };
    for (path, part) in parts {
        let text = emit(&part, if path == server_file { frame } else { &without_cluster });
        let top = "../".repeat(path.matches('/').count());
        if !text.is_empty() {
            texts.insert(path, format!("# yaml-language-server: $schema={top}{SCHEMAS}/{MANIFEST_SCHEMA}\n{text}"));
        }
    }
    texts
}

fn file_of(key: &Key) -> String {
    let Some(kind) = kinds::of(key).filter(|_| *key != Key::server() && key.kind.as_str() != Key::MEMBER) else {
        return SERVER_FILE.to_owned();
    };
    if !matches!(kind.scope(), Scope::Project { .. }) {
        return format!("{}.yaml", kind.words().section);
    }
    // A directory must not get a name that loops skip, such as one that ends with `.tmp`.
    let is_plain = |character: char| character.is_alphanumeric() || character == '-';
    let project = key.project.as_str().replace(|character| !is_plain(character), "_");
    format!("project-{project}/{}.yaml", kind.words().section)
}

fn sites_file(site: &str, remote: Option<&str>, heading: &str, session: &Session) -> String {
    let product = match session.lxd().map(|lxd| lxd.product) {
        None => SiteProduct::Seedbed,
        Some(Product::Incus) => SiteProduct::Incus,
        Some(Product::Lxd | Product::Lxd50) => SiteProduct::Lxd,
    };
    let mut text = format!("# yaml-language-server: $schema={SCHEMAS}/{SITES_SCHEMA}\n{heading}sites:\n");
    text += &format!("- name: \"{site}\"\n  layers: [{LAYER}]\n  product: {}\n", product.word());
    let version = session.lxd().map(|lxd| lxd.info.version.split('.').take(2).collect::<Vec<_>>().join("."));
    if let Some(version) = version.filter(|version| sites::dialect_of_version(product, version).is_some()) {
        text += &format!("  version: \"{version}\"\n");
    }
    match (remote, &session.remote.remote_url) {
        (Some(remote), _) => text += &format!("  remote: \"{remote}\"\n"),
        (None, Some(_)) => {
            text += "  # Give its server a name with `seedbed remote add`, and write it here as `remote: NAME`.\n"
        }
        (None, None) => {}
    }
    text
}
