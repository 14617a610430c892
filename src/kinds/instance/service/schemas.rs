//! The JSON Schemas of `files` and `health`. They use only the keywords of the fast check of manifests.

use schemars::{Schema, SchemaGenerator, json_schema};
use serde_json::{Value, json};

fn text(description: &str) -> Value {
    json!({ "type": "string", "description": description })
}

fn number(description: &str) -> Value {
    json!({ "type": ["integer", "null"], "description": description })
}

fn command(description: &str) -> Value {
    json!({ "type": "array", "items": { "type": "string" }, "description": description })
}

fn word(words: [&str; 2], description: &str) -> Value {
    json!({ "type": "string", "enum": words, "default": words[0], "description": description })
}

pub fn files(_: &mut SchemaGenerator) -> Schema {
    json_schema!({
        "type": "object",
        "additionalProperties": {
            "type": "object",
            "additionalProperties": false,
            "properties": {
                "content": text("The text of the file."),
                "from": text("The path of a text file to copy, relative to this manifest."),
                "secret": text("A reference to its secret text: file:/PATH, env:NAME, exec:PROGRAM or {sops: FILE, key: KEY}."),
                "mode": text("Its mode in octal. The default is 0644, and 0600 for a secret."),
                "uid": number("The user ID of its owner in the instance. The default is 0."),
                "gid": number("The ID of its group in the instance. The default is 0."),
                "on_change": command("A program and its arguments, run in the instance after the file has changed."),
                "apply": word(["override", "if-not-present"], "With if-not-present, an existing file is left as it is."),
                "delete": word(["deny", "allow"], "Whether the file is deleted once it is no longer declared."),
            },
        },
    })
}

pub fn health(_: &mut SchemaGenerator) -> Schema {
    json_schema!({
        "type": "object",
        "additionalProperties": false,
        "properties": {
            "exec": command("A program and its arguments. The probe passes when it exits with 0."),
            "tcp": number("A port of the instance. The probe passes when it accepts a connection."),
            "http": {
                "type": "object",
                "description": "A GET request to the instance. The probe passes with a status from 200 to 399.",
                "additionalProperties": false,
                "properties": { "port": number("The port. The default is 80."), "path": text("The path. The default is /.") },
            },
            "interval": text("The pause between two probes. The default is 10s."),
            "timeout": text("The time limit of one probe. The default is 5s."),
            "failures": number("This number of consecutive failures makes the instance unhealthy. The default is 3."),
            "grace": text("How long the first probe may take to pass after a start or a change. The default is 60s."),
            "min_healthy": text("How long all probes must pass before it counts as healthy. The default is 0s."),
            "on_failure": word(["report", "restart"], "Whether an unhealthy instance is restarted."),
            "announce": { "type": "boolean", "description": "Whether the DNS name of its count resolves to it while it is healthy." },
            "drain": text("How long it is withdrawn from that name before a stop or a change of its files. The default is 5s."),
        },
    })
}
