//! Compares a manifest with a running LXD or Incus: missing extensions, existing objects, and changes that it refuses.
//!
//! The answers of the server are converted to a state of Seedbed, and the manifest is planned against it. Only the
//! refusals of that plan count, and only those that LXD has too.

use serde_json::Value;

use super::{Comparison, merge_findings};
use seedbed_client::{Client, ClientError};
use seedbed_kinds::profile::Profile;
use seedbed_kinds::tables::capability;
use seedbed_kinds::tables::dialect::Product;
use seedbed_kinds::{self as kinds, Resource as _, Routes, SeededRng};
use seedbed_model::{ClusterState, Code, Desired, Finding, Key, Liveness, MemberName, ProjectName, Severity};
use seedbed_plan::{Context, Mode, plan};
use seedbed_target_lxd::extensions::{ServerExtensions, extensions_of_members, lacking};
use seedbed_target_lxd::info::Info;
use seedbed_target_lxd::product::keys;
use seedbed_target_lxd::product::listed::ListedKeys;
use seedbed_target_lxd::refusals::impossible;
use seedbed_target_lxd::snapshot::{ReadExtent, ServerSnapshot};
use seedbed_target_lxd::{product, state};
use seedbed_terminal::input::{Input, plural};

/// Queries the server, and compares the manifest with it.
pub async fn query(client: &Client, info: &Info, input: &mut Input) -> Result<Comparison, ClientError> {
    let product = product::of(info);
    let server = Info { product: product.map_or_else(String::new, named), ..info.clone() };
    if let Some(product) = product {
        product::apply_rules(input, &server, product);
    }
    let has_unknown_keys = info.is_trusted && input.loaded.findings.iter().any(keys::is_about_key);
    if has_unknown_keys {
        let listed = ListedKeys::read(client, info).await;
        keys::forget_listed(&mut input.loaded.findings, &input.loaded.desired, &listed);
    }
    compare_and_count(client, &server, input).await
}

/// The same for manifests that Seedbed applies, when the server shows no more than its extensions.
pub async fn query_untrusted(
    client: &Client,
    info: &Info,
    product: Product,
    input: &mut Input,
) -> Result<Comparison, ClientError> {
    product::apply_product_rules(input, product);
    compare_and_count(client, &Info { product: named(product), ..info.clone() }, input).await
}

async fn compare_and_count(client: &Client, server: &Info, input: &mut Input) -> Result<Comparison, ClientError> {
    let comparison = compare(client, server, input).await?;
    // Errors of the product concern single objects, so the valid ones are counted by the places of all errors.
    let findings = [&input.loaded.findings[..], &comparison.findings].concat();
    input.loaded.counts.valid = product::valid(input.loaded.counts.objects, &findings);
    Ok(comparison)
}

fn named(product: Product) -> String {
    if product == Product::Incus { "incus" } else { "lxd" }.to_owned()
}

async fn compare(client: &Client, info: &Info, input: &mut Input) -> Result<Comparison, ClientError> {
    let mut findings = Vec::new();
    let is_whole = is_readable(input);
    if info.hides_extensions() {
        let server =
            format!("{}, which shows an untrusted client nothing: only the rules of its product", info.display_name());
        return Ok(Comparison { server, is_whole, findings });
    }
    if !info.is_trusted {
        if is_whole {
            findings = missing(input, &[of_server(info)]);
        }
        let server = format!("{}, as an untrusted client: only its extensions", info.display_name());
        return Ok(Comparison { server, is_whole, findings });
    }
    let answers = ServerSnapshot::read(client, ReadExtent::Preseed).await?;
    let unknown =
        |list| Finding { severity: Severity::Note, ..Code::OtherVersion.warning(format!("{list}: they are unknown")) };
    findings.extend(answers.unread.iter().map(unknown));
    let state = state::of(&answers);
    if has_root(&state) {
        input.loaded.findings.retain(|finding| finding.code != Code::DefaultWithoutRoot);
    }
    let objects = answers.objects.keys().filter(|key| is_listed(key)).count();
    let server =
        format!("{}, {}, {}", info.display_name(), plural(answers.members.len(), "member"), plural(objects, "object"));
    if is_whole {
        let (known, unanswered) = if info.is_clustered {
            let members: Vec<_> = answers.members.iter().map(|name| (name.to_string(), String::new())).collect();
            extensions_of_members(client, info, &members).await
        } else {
            (vec![of_server(info)], Vec::new())
        };
        findings.extend(unanswered.iter().map(|name| unknown_keys(name)));
        findings.extend(missing(input, &known));
        // Taken, not cloned: it may be large, and is not used afterwards.
        let desired = std::mem::take(&mut input.loaded.desired);
        let known: Vec<_> = findings.iter().map(|finding: &Finding| finding.place.clone()).collect();
        findings.extend(impossible(&desired, &answers).into_iter().filter(|more| !known.contains(&more.place)));
        let refused = refusals(desired, &state, info);
        merge_findings(input, refused);
    }
    Ok(Comparison { server, is_whole, findings })
}

// The member's own keys are unknown too, which the plan takes for unset.
fn unknown_keys(member: &str) -> Finding {
    let text = format!("{member} does not answer: its supported keys and its own configuration are unknown");
    Finding { severity: Severity::Note, ..Code::OtherVersion.warning(text) }
        .helping(format!("validate again when {member} answers"))
}

// The server merges devices into a stored profile, so a manifest need not repeat the root disk of `default`.
fn has_root(state: &ClusterState) -> bool {
    let is_root = |device: &Value| device["type"] == "disk" && device["path"] == "/";
    let devices = state.get(&Profile::key(ProjectName::DEFAULT)).and_then(|it| it.spec.0.get("devices")?.as_object());
    devices.is_some_and(|devices| devices.values().any(is_root))
}

// A manifest that the product refuses is readable all the same.
fn is_readable(input: &Input) -> bool {
    let findings = &input.loaded.findings;
    !findings.iter().any(|finding| finding.is_error() && !product::is_product_rule(finding))
}

fn missing(input: &Input, servers: &[ServerExtensions]) -> Vec<Finding> {
    let mut findings = lacking(&input.loaded.desired, servers, Severity::Error);
    let refused = product::refused(&input.loaded.findings);
    findings.retain(|finding| product::at(finding).is_none_or(|place| !refused.contains(&place)));
    findings
}

fn of_server(info: &Info) -> ServerExtensions {
    ServerExtensions { name: info.display_name(), extensions: info.extensions.clone(), is_seedbed: false }
}

/// Whether the object is of a kind that the server lists.
fn is_listed(key: &Key) -> bool {
    kinds::of(key).is_some_and(|kind| {
        let handling = kind.handling();
        handling.in_lxd && handling.routes == Routes::Generic && !kind.words().collection.is_empty()
    })
}

fn refusals(mut desired: Desired, state: &ClusterState, info: &Info) -> Vec<Finding> {
    let here = MemberName(info.name.clone());
    let context = Context { here: &here, liveness: &Liveness::default(), mode: Mode::Merge, sync_policy: None };
    // Only the kinds that the server lists are planned: a manifest may make members, and the server configuration is
    // accepted as it is.
    desired.objects.retain(|key, _| is_listed(key));
    let findings = plan(&desired, state, &context, &mut SeededRng::new(0)).err().unwrap_or_default();
    findings
        .into_iter()
        .filter(|finding| !(finding.code == Code::KeyWithoutMember || capability::is_about_seedbed(finding.code)))
        .collect()
}

#[cfg(test)]
mod tests;
