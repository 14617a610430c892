//! The JSON Schema of the file, for editors. It accepts every file that the reader accepts.

use serde_json::{Value, json};

use super::rules::{NAME_LENGTH_MAX, REMOTE_LENGTH_MAX};
use super::{SITES_MAX, SiteProduct};

/// YAML takes `4` and `true` for a number and a boolean. The reader takes both as text.
const TEXT: [&str; 3] = ["string", "number", "boolean"];

/// One number of a version.
const NUMBER: &str = "(0|[1-9][0-9]{0,2})";

/// The first number of a version from 6 on.
const FROM_SIX: &str = "([6-9]|[1-9][0-9])";

/// The JSON Schema (draft-07) of `.seedbed.yaml`, as committed in `schemas/sites.schema.json`.
pub fn schema() -> Value {
    json!({
        "$schema": "http://json-schema.org/draft-07/schema#",
        "title": "Seedbed sites",
        "description": "The sites of a repository: the files, variables, product and server of each.",
        "type": "object",
        "additionalProperties": false,
        "required": ["sites"],
        "properties": {
            "sites": {
                "description": "The sites. Their names must differ in more than case.",
                "type": "array",
                "minItems": 1,
                "maxItems": SITES_MAX,
                "items": site(),
            },
        },
    })
}

fn site() -> Value {
    let later_lxd = format!(r"^(5\.(0|21)(\.{NUMBER})?|{FROM_SIX}(\.{NUMBER}){{0,2}})$");
    let later_incus = format!(r"^{FROM_SIX}(\.{NUMBER}){{0,2}}$");
    json!({
        "type": "object",
        "additionalProperties": false,
        "required": ["name", "layers"],
        "properties": fields(),
        "dependencies": {
            "max_deletes": { "required": ["prune"], "properties": { "prune": { "const": true } } },
            "version": { "required": ["product"] },
        },
        "allOf": [
            version_of(SiteProduct::Seedbed, &json!(false)),
            version_of(SiteProduct::Lxd, &json!({ "type": ["string", "number"], "pattern": later_lxd, "minimum": 5 })),
            version_of(SiteProduct::Incus, &json!({ "type": ["string", "number"], "pattern": later_incus, "minimum": 6 })),
        ],
    })
}

fn version_of(product: SiteProduct, version: &Value) -> Value {
    json!({
        "if": { "required": ["product"], "properties": { "product": { "const": product.word() } } },
        "then": { "properties": { "version": version } },
    })
}

fn fields() -> Value {
    let characters = "letters, digits, `-`, `_` and `.`";
    json!({
        "name": {
            "description": format!(
                "Required. The name of the site, and of the source that owns its objects: up to {NAME_LENGTH_MAX} \
                 {characters}, with a letter or digit at both ends."
            ),
            "type": TEXT,
            "maxLength": NAME_LENGTH_MAX,
            "pattern": "^[A-Za-z0-9]([A-Za-z0-9._-]*[A-Za-z0-9])?$",
        },
        "description": { "description": "Free text.", "type": TEXT },
        "layers": {
            "description": "Required. The directories with its manifests, from the base to the last overlay. \
                            A later one changes objects of the earlier ones.",
            "type": "array",
            "minItems": 1,
            "items": path("A path below the directory of this file."),
        },
        "env_file": path("A file with the values of `${NAME}`, in the dotenv format."),
        "variables": {
            "description": "The values of `${NAME}`, which have priority over those of `env_file`. Numbers and booleans \
                            are taken as they are written. Names of secrets, such as `DB_PASSWORD`, are refused.",
            "type": "object",
            "propertyNames": { "pattern": "^[A-Za-z_][A-Za-z0-9_]*$" },
            "additionalProperties": { "type": TEXT },
        },
        "product": {
            "description": "The program that the server runs. It decides which keys the manifests may use.",
            "enum": SiteProduct::ALL.map(SiteProduct::word),
        },
        "version": {
            "description": "The release of `product`: 5.0, 5.21, 6 or later for LXD, and 6 or later for Incus. \
                            LXD 5.0 has its own keys; all others are checked with those of the current release.",
            "type": TEXT,
        },
        "remote": {
            "description": "The server, by its name in `seedbed remote list`; never an address or a socket. \
                            Without it, the daemon of this machine.",
            "type": TEXT,
            "maxLength": REMOTE_LENGTH_MAX,
            "pattern": "^[A-Za-z0-9][A-Za-z0-9._-]*$",
        },
        "prune": {
            "description": "Deletes objects that the site has applied and no longer declares. Default: false.",
            "type": "boolean",
        },
        "max_deletes": {
            "description": "With `prune`: refuses a revision that would delete more objects than this. Default: 10.",
            "type": "integer",
            "minimum": 0,
            "maximum": u32::MAX,
        },
        "merge": {
            "description": "Leaves keys unchanged that an earlier revision declared and this one does not. Default: false.",
            "type": "boolean",
        },
    })
}

fn path(description: &str) -> Value {
    json!({
        "description": description,
        "type": TEXT,
        "not": { "type": "string", "pattern": r"^ *$|^/|^-$|(^|/)\.(\.|git)(/|$)" },
        "errorMessage": "write a path below the directory of this file, without `..`",
    })
}
