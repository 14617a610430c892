//! Where LXD and Incus differ from Seedbed: what they never supported or have removed, and what only Seedbed refuses.
//!
//! A manifest is validated twice more. For today's release of the product, this finds unsupported keys, fields and
//! sections with their places. For LXD 5.0, it finds the fields and sections that newer releases have added. The server
//! corrects both results: by its extensions, or by its version where no extension decides.

pub mod changes;
pub mod keys;
pub mod listed;
pub mod releases;
mod settings;

use std::collections::{BTreeSet, HashMap};

use crate::extensions::absent;
use crate::info::Info;
use crate::mapping::SOURCE;
use seedbed_kinds::data::KEEP_DELETED;
use seedbed_kinds::device::products::ID_MAP;
use seedbed_kinds::tables::dialect::Product;
use seedbed_manifest::{Dialect, Source};
use seedbed_model::{Code, Finding, Place, Severity};
use seedbed_terminal::input::Input;

/// What Seedbed ignores without harm, and its guesses at the product of the files.
const SEEDBED_RULES: [Code; 2] = [Code::OutputField, Code::TwoProducts];

/// Findings on what a product does not support.
const PRODUCT_RULES: [Code; 7] = [
    Code::OutputField,
    Code::ProductLacksSection,
    Code::ProductLacksField,
    Code::ProductLacksKey,
    Code::RemovedFromProduct,
    Code::SeedbedOnly,
    Code::DeviceMergeConflict,
];

/// Sections and fields that were added after LXD 5.0: the section above, their name, and their extension.
const PARTS: [(&str, &str, &str); 6] = [
    ("", "certificates", "init_preseed_certificates"),
    ("", "cluster_groups", "init_preseed_cluster_groups"),
    ("", "storage_volumes", "init_preseed_storage_volumes"),
    ("projects", "storage", "project_default_network_and_storage"),
    ("projects", "network", "project_default_network_and_storage"),
    ("profiles", "project", "init_preseed_profile_project"),
];

/// Keys that today's releases have removed, and that older ones in use still accept.
const REMOVED: [(Product, &str, Until); 19] = [
    (Product::Lxd, "core.trust_password", Until::Version(6, 1)),
    (Product::Lxd, "cluster_password", Until::Version(6, 3)),
    (Product::Lxd, "limits.network.priority", Until::Version(5, 21)),
    (Product::Lxd, "security.syscalls.", Until::Version(5, 21)),
    (Product::Lxd, "fan.type", Until::Version(6, 8)),
    (Product::Lxd, "nvidia.", Until::NotNamed("nvidia_runtime")),
    (Product::Lxd, "security.secureboot", Until::Named("instance_boot_mode")),
    (Product::Lxd, "security.csm", Until::Named("instance_boot_mode")),
    (Product::Lxd, "maas.", Until::NotNamed("maas_network")),
    (Product::Lxd, "candid.api.url", Until::NotNamed("candid_authentication")),
    (Product::Lxd, "candid.api.key", Until::NotNamed("candid_config_key")),
    (Product::Lxd, "candid.", Until::NotNamed("candid_config")),
    (Product::Lxd, "rbac.", Until::NotNamed("rbac")),
    (Product::Lxd, SOURCE, Until::Named("storage_remote_drop_source")),
    (Product::Lxd, "ceph.osd.force_reuse", Until::Version(6, 7)),
    (Product::Lxd, "powerflex.clone_copy", Until::Version(6, 6)),
    (Product::Lxd, "instances.placement.scriptlet", Until::Version(6, 6)),
    (Product::Lxd, "core.storage_buckets_address", Until::Version(6, 8)),
    (Product::Incus, "openfga.", Until::Named("authorization_config")),
];

/// The end of the support for a key.
#[derive(Clone, Copy, Debug)]
enum Until {
    /// Removed in this version. A server of unknown version may still support it.
    Version(u32, u32),
    /// Removed with the extension that replaces it.
    Named(&'static str),
    /// Removed together with its own extension.
    NotNamed(&'static str),
}

/// The product of a server. Untrusted clients see its extensions, but not its name. `devlxd_events` is in LXD since 4.0
/// at least, and was never in Incus.
pub fn of(info: &Info) -> Option<Product> {
    let has = |name: &str| info.extensions.contains(name);
    match info.product.as_str() {
        "lxd" => Some(Product::Lxd),
        "incus" => Some(Product::Incus),
        "" if has("devlxd_events") => Some(Product::Lxd),
        // Incus has it since its first long-term release.
        "" if has("metadata_configuration") || info.hides_extensions() => Some(Product::Incus),
        _ => None,
    }
}

/// Replaces the findings that only Seedbed has by those of the product.
pub fn apply_rules(input: &mut Input, info: &Info, product: Product) {
    let findings = input.written_for(Dialect::Of(product)).findings;
    let of_oldest = input.written_for(Dialect::Of(Product::Lxd50)).findings;
    replace_rules(input, findings, &of_oldest, info, product);
}

/// `of_oldest` are the findings for a preseed of LXD 5.0, which name the sections and fields that need an extension.
fn replace_rules(input: &mut Input, mut refusals: Vec<Finding>, of_oldest: &[Finding], info: &Info, product: Product) {
    // A comment that allows a finding of the product is needed, although the default dialect has no such finding.
    input.loaded.findings.retain(|finding| finding.code != Code::UnusedSuppression || refusals.contains(finding));
    // The products take other types of certificates than Seedbed does.
    let is_of_certificate = |finding: &Finding| at(finding).is_some_and(|(_, it)| it.starts_with("/certificates/"));
    let is_rule = |finding: &Finding| Code::is_any(&finding.code, &PRODUCT_RULES) || is_of_certificate(finding);
    refusals.retain(|finding| {
        is_rule(finding) && !(finding.code == Code::RemovedFromProduct && is_still_supported(finding, info, product))
    });
    let known = refused(&refusals);
    let is_new = |finding: &&Finding| at(finding).is_some_and(|place| !known.contains(&place));
    let parts: Vec<Finding> = of_oldest.iter().filter(is_new).filter_map(|finding| part(finding, info)).collect();
    refusals.extend(parts);
    let findings = &mut input.loaded.findings;
    let is_own = |code: Code| code.is_any(&SEEDBED_RULES) || Dialect::is_about_seedbed(code);
    findings.retain(|finding| !is_own(finding.code) && !is_of_certificate(finding) && !refusals.contains(finding));
    for finding in findings.iter_mut().filter(|finding| is_size_of_dir(finding)) {
        finding.severity = Severity::Error;
        finding.help.push(format!("{} refuses it: leave it out", info.display_name()));
    }
    findings.extend(refusals);
}

/// The same for manifests that Seedbed applies through the API. They may have all of its sections and fields, which a preseed
/// file may not.
pub fn apply_api_rules(input: &mut Input, info: &Info, product: Product) {
    let findings = input.read_as(Dialect::Of(product));
    replace_rules(input, findings, &[], info, product);
    input.loaded.findings.retain(|finding| !is_about_preseed_files(finding));
    keys::leave_to_plan(&mut input.loaded.findings, info);
}

/// The same without a server, for an input that was loaded with the default dialect. What only a server decides is missing:
/// its extensions, and whether it has stored a key that the key table lacks. Such a key stays an error.
pub fn apply_product_rules(input: &mut Input, product: Product) {
    let mut findings = input.read_as(Dialect::Of(product));
    let older_releases = take_version_dependent(&mut findings, product);
    let is_new = |finding: &Finding| !input.loaded.findings.contains(finding);
    let of_values: Vec<Finding> =
        findings.extract_if(.., |finding| is_left_to_plan(finding) && is_new(finding)).collect();
    replace_rules(input, findings, &[], &unqueried_server(product), product);
    let loaded = &mut input.loaded;
    loaded.findings.extend(older_releases);
    loaded.findings.extend(of_values);
    loaded.findings.retain(|finding| !is_about_preseed_files(finding));
    loaded.counts.valid = valid(loaded.counts.objects, &loaded.findings);
    sort_by_place(&mut loaded.findings, &input.sources);
}

/// Whether a finding is about a disk or a map of IDs. With a server, the plan reports those, because it knows the stored keys.
fn is_left_to_plan(finding: &Finding) -> bool {
    let step = last_step(finding);
    finding.code == Code::InvalidDevice && step == "pool" || finding.code == Code::ProductRefusesValue && step == ID_MAP
}

/// A server of which only the product is known. Like one that does not trust the client, it hides its extensions.
fn unqueried_server(product: Product) -> Info {
    let name = if product == Product::Incus { "incus" } else { "lxd" };
    Info { product: name.to_owned(), ..Info::default() }
}

/// Removes the errors about keys that releases in use still accept, and returns them as warnings.
fn take_version_dependent(findings: &mut Vec<Finding>, product: Product) -> Vec<Finding> {
    let depends_on_version =
        |finding: &mut Finding| finding.code == Code::RemovedFromProduct && support_of(finding, product).is_some();
    let mut warnings = Vec::new();
    for finding in findings.extract_if(.., depends_on_version) {
        let warning = Finding { severity: Severity::Warning, ..finding };
        warnings.push(warning.helping("older releases accept it: a plan with --remote asks the server"));
    }
    warnings
}

/// Orders findings by file and line. Those about files that were not loaded come first.
fn sort_by_place(findings: &mut [Finding], sources: &[Source]) {
    let mut ranks = HashMap::new();
    for (rank, source) in sources.iter().enumerate() {
        ranks.insert(source.path.as_str(), rank);
    }
    findings.sort_by_key(|finding| {
        let place = finding.place.as_ref()?;
        Some((*ranks.get(place.file.as_str())?, place.start))
    });
}

fn is_about_preseed_files(finding: &Finding) -> bool {
    // A client stores the time of kept data under a key that the server takes.
    let is_field = |pointer: &str| {
        pointer.matches('/').count() <= 3 && pointer.strip_prefix("/config/").is_none_or(|key| key == KEEP_DELETED)
    };
    finding.code == Code::DeviceMergeConflict
        || Code::is_any(
            &finding.code,
            &[Code::MissingExtension, Code::ProductLacksSection, Code::ProductLacksField, Code::SeedbedOnly],
        ) && at(finding).is_some_and(|(_, pointer)| is_field(pointer))
}

/// Whether a finding is a rule of the product, and not about the meaning of the file.
pub fn is_product_rule(finding: &Finding) -> bool {
    finding.code == Code::MissingExtension || is_size_of_dir(finding) || Code::is_any(&finding.code, &PRODUCT_RULES)
}

/// The places, as file and pointer, that the product refuses whatever its extensions are.
pub fn refused(findings: &[Finding]) -> BTreeSet<(&str, &str)> {
    let is_there = |finding: &&Finding| finding.is_error() && Code::is_any(&finding.code, &PRODUCT_RULES);
    findings.iter().filter(is_there).filter_map(at).collect()
}

/// Where a finding is: file and pointer.
pub fn at(finding: &Finding) -> Option<(&str, &str)> {
    finding.place.as_ref().map(|place| (place.file.as_str(), place.pointer.as_str()))
}

/// How many objects have no error.
pub fn valid(objects: usize, findings: &[Finding]) -> usize {
    let is_list = |name: &str| seedbed_kinds::all().iter().any(|kind| kind.words().section == name);
    let object = |place: &'_ Place| {
        let mut steps = place.pointer.split('/').skip(1);
        let (section, index) = (steps.next()?.to_owned(), steps.next().unwrap_or_default().to_owned());
        let object = match section.as_str() {
            "config" => (section, String::new()),
            name if is_list(name) => (section, index),
            _ => return None,
        };
        Some((place.file.clone(), object))
    };
    let errors = findings.iter().filter(|finding| finding.is_error());
    let refused: BTreeSet<_> = errors.filter_map(|finding| finding.place.as_ref().and_then(object)).collect();
    objects.saturating_sub(refused.len())
}

// For other drivers, SB027 means that a size is too small, and its note has the minimum.
fn is_size_of_dir(finding: &Finding) -> bool {
    finding.code == Code::InvalidSize && finding.note.is_none()
}

fn last_step(finding: &Finding) -> &str {
    finding.place.as_ref().and_then(|place| place.pointer.rsplit('/').next()).unwrap_or_default()
}

/// Until when the product supports the removed key of a finding; `None` if no release in use does.
fn support_of(finding: &Finding, product: Product) -> Option<&'static Until> {
    let name = last_step(finding);
    let row = REMOVED.iter().find(|(of, start, _)| *of == product && name.starts_with(start));
    row.map(|(_, _, until)| until)
}

fn is_still_supported(finding: &Finding, info: &Info, product: Product) -> bool {
    support_of(finding, product).is_some_and(|until| match until {
        Until::Version(major, minor) => info.release().is_none_or(|version| version < (*major, *minor)),
        Until::Named(extension) => !info.extensions.contains(*extension),
        Until::NotNamed(extension) => info.extensions.contains(*extension),
    })
}

// The finding for a section or field that LXD 5.0 does not have, if this server does not have it either.
fn part(finding: &Finding, info: &Info) -> Option<Finding> {
    let place = finding.place.as_ref()?;
    let name = last_step(finding);
    let above = place.pointer.trim_start_matches('/').split('/').next().filter(|top| *top != name).unwrap_or_default();
    let (_, _, extension) = PARTS.iter().find(|(section, part, _)| *section == above && *part == name)?;
    let is_part = Code::is_any(&finding.code, &[Code::ProductLacksSection, Code::ProductLacksField]);
    (is_part && !info.hides_extensions() && !info.extensions.contains(*extension))
        .then(|| absent(&format!("`{name}`"), extension, &[info.display_name()], Severity::Error).at(place.clone()))
}
