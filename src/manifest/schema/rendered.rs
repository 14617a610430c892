//! The JSON Schema of `seedbed render --format json`.

use serde_json::{Value, json};

/// The schema, as committed in `schemas/render.schema.json`. Later releases may add fields.
pub fn schema() -> Value {
    json!({
        "$schema": "https://json-schema.org/draft/2020-12/schema",
        "title": "Seedbed rendered sets",
        "description": "The objects of manifests as they will be applied, after overlays, variables and counts.",
        "type": "object",
        "required": ["format_version", "objects"],
        "properties": {
            "format_version": { "const": 1 },
            "objects": { "type": "array", "items": object() },
        },
    })
}

fn object() -> Value {
    let text = |description: &str| json!({ "type": "string", "description": description });
    let texts =
        |description: &str| json!({ "type": "array", "items": { "type": "string" }, "description": description });
    json!({
        "type": "object",
        "required": ["key", "kind", "name", "project", "declared", "effective", "origins", "unknown"],
        "properties": {
            "site": text("The site of .seedbed.yaml that has the object; absent for a set of paths."),
            "key": text("The object as plans name it, such as profile/web."),
            "kind": text("Its kind, such as instance or storage-pool."),
            "name": text("Its name."),
            "project": text("The project that it is declared in."),
            "declared": {
                "type": "object",
                "description": "Its fields as the layers declare them together. Configuration values are text, and secrets are masked.",
            },
            "effective": {
                "type": "object",
                "description": "The same with typed configuration values: booleans, numbers, sizes in bytes, and lists. \
                    An instance has the keys and devices of its profiles. Empty values are left out, and unknown ones are null.",
            },
            "origins": {
                "type": "object",
                "description": "Where each value of `effective` is written, by its path with dots, such as config.limits.cpu. \
                    `name` is the first declaration of the object.",
                "required": ["name"],
                "additionalProperties": {
                    "type": "object",
                    "required": ["file", "line"],
                    "properties": {
                        "file": text("The path of the file."),
                        "line": { "type": "integer", "minimum": 1 },
                        "variables": texts("The variables in the value."),
                    },
                },
            },
            "unknown": {
                "type": "object",
                "description": "What `effective` lacks. A rule should fail if it depends on any of it.",
                "required": ["profiles", "values"],
                "properties": {
                    "profiles": texts("The profiles of an instance whose content the set does not declare."),
                    "values": texts("The paths of references, and of values that are masked as a whole or in part."),
                },
            },
        },
    })
}
