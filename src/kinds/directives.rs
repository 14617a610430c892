//! Directives: fields of a declaration that tell an apply how to treat an object. They are no part of its stored spec, and are
//! remembered with its last declaration.

use serde_json::{Value, json};

use super::custom_volume;
use seedbed_model::{Key, Spec};

/// The earlier name of the object.
pub const RENAMED_FROM: &str = "renamed_from";
/// Whether another `image` replaces the root of an instance.
pub const REBUILD: &str = "rebuild";
/// The keys whose change replaces that root too.
pub const REBUILD_ON: &str = "rebuild_on";
/// Whether an apply restarts an instance that needs it.
pub const RESTART: &str = "restart";
/// Whether pruning is refused while another declaration may be meant to get the data.
pub const PRUNE: &str = "prune";
/// Whether keys and devices that the declaration lacks are removed.
pub const OWNERSHIP: &str = "ownership";
/// The keys whose values are secret.
pub const SECRETS: &str = "secrets";

/// In the last declaration of the server: the keys that each file of a command has declared. No manifest has it.
pub const DECLARED_IN: &str = "declared_in";
/// In a last declaration: the paths of the values that only a merge has set. No manifest has it.
pub const MERGED: &str = "merged";

/// What new instances of one name are spread over: members or failure domains.
pub const SPREAD: &str = "spread";
/// The value of `spread` for failure domains.
pub const FAILURE_DOMAIN: &str = "failure_domain";
/// How many instances a declaration stands for. It is expanded when the manifest is read, so no object has it.
pub const COUNT: &str = "count";

/// The field of an instance that `rebuild` is about.
pub const IMAGE: &str = "image";

/// The value of `ownership` with which nobody else may add to an object.
pub const EXCLUSIVE: &str = "exclusive";

const ALLOW: &str = "allow";
const STRICT: &str = "strict";

/// The directives of a kind.
pub fn of(kind: &str) -> &'static [&'static str] {
    match kind {
        "instance" => &[RENAMED_FROM, REBUILD, REBUILD_ON, RESTART, SECRETS, SPREAD, PRUNE, OWNERSHIP],
        "profile" => &[RENAMED_FROM, SECRETS, OWNERSHIP],
        custom_volume::KIND => &[RENAMED_FROM, PRUNE, OWNERSHIP],
        "network" => &[RENAMED_FROM, OWNERSHIP],
        "project" | "storage-pool" | "storage-bucket" => &[OWNERSHIP],
        "storage-bucket-key" => &[SECRETS],
        "network-integration" => &[SECRETS, OWNERSHIP],
        _ if kind.starts_with("network-") => &[OWNERSHIP],
        _ => &[],
    }
}

/// Whether the kind of an object has a directive.
pub fn has(key: &Key, directive: &str) -> bool {
    of(key.kind.as_str()).contains(&directive)
}

/// Whether a field of a last declaration says where its values have come from.
pub fn is_provenance(field: &str) -> bool {
    [DECLARED_IN, MERGED].contains(&field)
}

/// A spec without the directives of its kind.
pub fn without(key: &Key, mut spec: Spec) -> Spec {
    spec.0.retain(|field, _| !has(key, field) && !is_provenance(field));
    spec
}

/// Whether a declaration says `allow`.
pub fn allows(declared: &Spec, directive: &str) -> bool {
    declared.text(directive) == ALLOW
}

/// The keys under `rebuild_on` of a declaration.
pub fn rebuild_keys(declared: &Spec) -> Vec<&str> {
    let listed = declared.0.get(REBUILD_ON).and_then(Value::as_array);
    listed.into_iter().flatten().filter_map(Value::as_str).collect()
}

/// Whether a declaration says `prune: strict`.
pub fn prunes_strictly(declared: Option<&Spec>) -> bool {
    declared.is_some_and(|it| it.text(PRUNE) == STRICT)
}

/// The JSON Schema of a directive.
pub fn schema(kind: &str, directive: &str) -> Value {
    let permission = |description: &str| json!({ "type": "string", "enum": ["deny", ALLOW], "default": "deny", "description": description });
    let text = |description: &str| json!({ "type": "string", "description": description });
    match directive {
        REBUILD => permission(
            "Whether another image replaces the root. The old one is kept for storage.keep_deleted; volumes and MAC addresses stay.",
        ),
        REBUILD_ON => json!({
            "type": "array", "items": { "type": "string" },
            "description": "The keys whose change replaces the root too, such as cloud-init.user-data, also in a profile. It needs rebuild: allow.",
        }),
        RESTART => permission("Whether an apply restarts the instance when a change of it or of a profile needs that."),
        PRUNE => json!({
            "type": "string", "enum": ["normal", STRICT], "default": "normal",
            "description": "`strict` limits `delete: allow`: pruning is refused if the same apply creates, adopts or restores an object of this kind.",
        }),
        OWNERSHIP => json!({
            "type": "string", "enum": ["shared", EXCLUSIVE], "default": "shared",
            "description": "With `exclusive`, keys, devices and rules that the manifests do not declare are drift, and are removed. Those that the server sets itself stay.",
        }),
        SPREAD => json!({
            "type": "string", "enum": [Key::MEMBER, FAILURE_DOMAIN],
            "description": "Places a new instance on the member, or in the failure domain, with the fewest instances of its `count`.",
        }),
        COUNT => json!({
            "type": ["integer", "null"],
            "description": "Declares this number of instances, from 0 to 100, with the names NAME-1, NAME-2 and so on.",
        }),
        SECRETS => json!({
            "type": "array", "items": { "type": "string" },
            "description": "The keys whose values are masked and not exported: KEY, or devices.DEVICE.KEY. A listed key without a value keeps the stored one.",
        }),
        _ if kind == custom_volume::KIND => text(
            "Its earlier name: NAME or POOL/NAME, with @MEMBER where several members have one. That volume is renamed or moved, with its data. Empty for a new volume.",
        ),
        _ => {
            text("Its earlier name in the same project. That object is renamed, with its data. Empty for a new object.")
        }
    }
}
