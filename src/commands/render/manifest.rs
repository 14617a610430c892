//! A set as one manifest. Pure.

use serde_json::{Map, Value, json};

use super::masking::cluster_secret;
use super::set::RenderedSet;
use seedbed_kinds::tables::key_table::is_secret_key;
use seedbed_manifest::origins::ValueOrigin;
use seedbed_manifest::{EmitDetails, EmitOptions, emit_with};
use seedbed_model::{Key, MemberName, Secret, printable};

/// The text, with the origins that the set has.
pub fn text(set: &RenderedSet) -> String {
    let remark = |key: &Key, path: &str| set.origins_of(key)(path).map(described);
    let options =
        EmitOptions { enabled: set.cluster.as_ref().and_then(|cluster| cluster.enabled), ..EmitOptions::default() };
    let members = set.cluster.iter().flat_map(|cluster| &cluster.members).map(|member| member.name.clone()).collect();
    emit_with(&set.desired, &options, &EmitDetails { cluster: cluster_fields(set), members, remark: &remark })
}

fn described(origin: &ValueOrigin) -> String {
    let mut text = format!("{}:{}", printable(&origin.file), origin.line);
    for variable in &origin.variables {
        text.push_str(&format!(", ${{{variable}}}"));
    }
    text
}

/// The fields of the `cluster:` section that are not objects.
pub fn cluster_fields(set: &RenderedSet) -> Map<String, Value> {
    let mut fields = Map::new();
    let Some(cluster) = &set.cluster else { return fields };
    let hidden =
        |secret: &'_ Option<Secret>| secret.as_ref().map(|it| cluster_secret(it.reveal(), set.secrets).to_owned());
    let texts = [
        ("server_name", cluster.server_name.as_ref().map(MemberName::to_string)),
        ("server_address", cluster.server_address.clone()),
        ("cluster_address", cluster.cluster_address.clone()),
        ("cluster_certificate", cluster.cluster_certificate.clone()),
        ("cluster_certificate_path", cluster.cluster_certificate_path.clone()),
        ("cluster_token", hidden(&cluster.cluster_token)),
        ("cluster_password", hidden(&cluster.cluster_password)),
    ];
    for (field, text) in texts {
        fields.extend(text.map(|text| (field.to_owned(), Value::String(text))));
    }
    let mut entries = Vec::new();
    for entry in &cluster.member_config {
        let value = if is_secret_key(&entry.key) { cluster_secret(&entry.value, set.secrets) } else { &entry.value };
        entries.push(json!({ "entity": entry.entity, "name": entry.name, "key": entry.key, "value": value }));
    }
    if !entries.is_empty() {
        fields.insert("member_config".to_owned(), entries.into());
    }
    fields
}
