//! The pages of `docs/reference`, from what the program itself says. `SEEDBED_BLESS=1 cargo test --test cli reference` writes them.

use std::fmt::Write as _;
use std::process::Command;

use serde_json::Value;

use super::Room;
use seedbed_manifest::codes::RULES;

fn assert_current(name: &str, title: &str, body: &str) {
    let path = format!("{}/docs/reference/{name}.md", env!("CARGO_MANIFEST_DIR"));
    let bless = "SEEDBED_BLESS=1 cargo test --test cli reference";
    let page = format!("# {title}\n\n<!-- Generated: {bless} -->\n\n{}\n", body.trim_end());
    if std::env::var_os("SEEDBED_BLESS").is_some() {
        std::fs::write(&path, &page).expect("written");
    }
    assert!(std::fs::read_to_string(&path).is_ok_and(|text| text == page), "{path} is stale: {bless}");
}

fn cell(text: &str) -> String {
    text.replace('|', "\\|").replace('\n', " ")
}

fn program(words: &[&str]) -> String {
    let output = Command::new(env!("CARGO_BIN_EXE_seedbed")).args(words).env_clear().env("COLUMNS", "110").output();
    String::from_utf8(output.expect("it runs").stdout).expect("text")
}

#[test]
fn the_reference_of_findings_is_current() {
    let mut body = "`validate`, `plan` and `apply` name these codes, and `seedbed explain CODE` prints the same text.\n\
                    A comment can [allow a finding](../manifests.md#findings-that-are-intended) unless it is mandatory.\n\n\
                    | Code | Finding | Explanation | Mandatory |\n|---|---|---|---|\n"
        .to_owned();
    for rule in RULES {
        let mandatory = if rule.is_mandatory { "yes" } else { "" };
        writeln!(body, "| {} | {} | {} | {mandatory} |", rule.code, cell(rule.title), cell(rule.explanation)).unwrap();
    }
    assert_current("findings", "Finding codes", &body);
}

/// A table of the variants of an enum in a source file, with their comments.
fn variants(file: &str, name: &str, is_lower_case: bool) -> String {
    let source = std::fs::read_to_string(format!("{}/src/{file}", env!("CARGO_MANIFEST_DIR"))).expect("the source");
    let (_, rest) = source.split_once(&format!("pub enum {name} {{\n")).expect("the enum");
    let (mut table, mut meaning) = ("| Name | Meaning |\n|---|---|\n".to_owned(), Vec::new());
    for line in rest.lines().map(str::trim).take_while(|line| *line != "}").filter(|line| !line.starts_with('#')) {
        if let Some(text) = line.strip_prefix("/// ") {
            meaning.push(text);
            continue;
        }
        let word = line.strip_suffix(',').expect("a variant without fields");
        let word = if is_lower_case { word.to_lowercase() } else { word.to_owned() };
        table.extend(["| `", &word, "` | ", &std::mem::take(&mut meaning).join(" "), " |\n"]);
    }
    table
}

#[test]
fn the_reference_of_states_is_current() {
    let sections = [
        (
            "Objects",
            "The column STATUS of `seedbed status` has one state for each object. An object that exists on its members has a \
            *verdict*, or is `Drifted` if it has converged and somebody has changed it since its last apply. \
            `Restart needed`, `Rebuild needed` and `Not pruned` wait for a person or another commit, and have not converged; JSON has them in `shortfall`. \
            `Left over` has left the files of a source that does not prune. A source has [its own state](#sources).",
            variants("status/verdict.rs", "ObjectVerdict", false).replace("HeldBack", "Held back"),
        ),
        (
            "Phases",
            "Until an object is created, and while it is deleted, the column has its phase. JSON, CSV and the options of lists \
            always show the phase, or `Degraded` for a created object that fails.",
            variants("model/object.rs", "Phase", false),
        ),
        (
            "An object on a member",
            "The columns of the members in `seedbed status`. A state other than `ready` comes with a reason, such as \
            `MissingTool` or `InterfaceUnfit`, and with a message that says what to do. These reasons are not a closed list: \
            [Troubleshooting](../errors.md) has the common causes.",
            variants("status/cell.rs", "State", true).replace("`stopped`", "`held back`, in JSON `stopped`"),
        ),
        (
            "Conditions of members",
            "[Member health](../operating/health.md) has the states of members, and what to do about a condition.",
            variants("model/health/condition.rs", "MemberConditionReason", false),
        ),
        ("Sources", "The states in `seedbed source list`.", variants("kinds/source/status.rs", "SourceState", false)),
        (
            "Reasons of sources",
            "The list is closed, so alerts can rely on it.",
            variants("kinds/source/status.rs", "Reason", false),
        ),
    ];
    let body = sections.map(|(title, text, table)| format!("## {title}\n\n{text}\n\n{table}"));
    assert_current("states", "States and reasons", &body.join("\n"));
}

/// The help of a command and of all below it. The options of every command are shown once, at the top.
fn commands(words: &[&str], body: &mut String) {
    let help = program(&[words, &["--help"]].concat());
    let mut is_shared = false;
    let mut parts: Vec<&str> = Vec::new();
    for part in help.trim_end().split("\n\n") {
        // An indented part continues the section before it.
        if !part.starts_with(' ') {
            is_shared = part.starts_with("Options of every command") || part.starts_with("Exit codes");
        }
        if words.is_empty() || !is_shared {
            parts.push(part);
        }
    }
    let (level, name) = ("#".repeat(words.len().clamp(1, 2) + 1), [&["seedbed"], words].concat().join(" "));
    writeln!(body, "{level} {name}\n\n```text\n{}\n```\n", parts.join("\n\n")).expect("a string takes any text");
    let is_list =
        |part: &&&str| !["Options", "Arguments", "Example", "Exit", "Usage"].iter().any(|it| part.starts_with(it));
    let lines = parts.iter().skip(1).filter(is_list).flat_map(|part| part.lines().skip(1));
    let below = lines.filter_map(|line| line.strip_prefix("  ")?.split(' ').next());
    for word in
        below.filter(|word| word.starts_with(char::is_lowercase) && *word != "help" && words.last() != Some(word))
    {
        commands(&[words, &[word]].concat(), body);
    }
}

#[test]
fn the_reference_of_commands_is_current() {
    let mut body = "This is the output of `--help`. `seedbed man` writes the same as manual pages.\n\n".to_owned();
    commands(&[], &mut body);
    assert!(body.contains("### seedbed storage volume create"), "it descends into all commands");
    assert_current("commands", "Commands", &body);
}

fn type_of(field: &Value) -> String {
    if let Some(words) = field["enum"].as_array().or(field["anyOf"][0]["enum"].as_array()) {
        let words = words.iter().filter_map(Value::as_str).filter(|word| !word.is_empty());
        return words.map(|word| format!("`{word}`")).collect::<Vec<_>>().join(", ");
    }
    match field["type"].as_str().or(field["type"][0].as_str()) {
        Some("array") => "list",
        Some("string") => "text",
        Some("boolean") => "true or false",
        Some("integer" | "number") => "number",
        Some("object") => "map",
        _ if field["$ref"].is_string() => "map",
        _ => "",
    }
    .to_owned()
}

/// A table for the fields of an object, and one for each field that has fields itself.
fn fields(path: &str, object: &Value, body: &mut String) {
    let Some(all) = object["properties"].as_object().or(object["items"]["properties"].as_object()) else { return };
    let title = if path.is_empty() { "Sections".to_owned() } else { format!("`{path}`") };
    writeln!(body, "## {title}\n\n| Field | Value | Meaning |\n|---|---|---|").expect("a string takes any text");
    for (name, field) in all {
        let meaning = field["description"].as_str().or(field["items"]["description"].as_str()).unwrap_or_default();
        writeln!(body, "| `{name}` | {} | {} |", type_of(field), cell(meaning)).expect("a string takes any text");
    }
    body.push('\n');
    for (name, field) in all.iter().filter(|(name, _)| *name != "config") {
        fields(format!("{path}.{name}").trim_start_matches('.'), field, body);
    }
}

#[test]
fn the_reference_of_manifests_is_current() {
    let mut body = "[Manifests](../manifests.md) explains the format, and [Capabilities](../capabilities.md) lists the keys of `config` \
                    and of devices.\n\n"
        .to_owned();
    fields("", &serde_json::from_str(&program(&["schema"])).expect("the schema"), &mut body);
    assert!(body.contains("## `network_acls.ingress`"), "it descends into lists");
    assert_current("manifests", "Manifest fields", &body);
}

/// What the reference of sites says before its table.
const SITES_INTRODUCTION: &str = r"`.seedbed.yaml` declares the sites of a repository. It has one field, `sites`, and is not a manifest.
Its paths are relative to its directory, and cannot be absolute or contain `..`. A field without a value is an error.
`seedbed schema --write` writes its schema as `sites.schema.json`, and [Limits](../limits.md) has its limits.

```text
sites:
- name: staging
  layers: [base, sites/staging]
  env_file: sites/staging.env
  product: incus
  remote: staging
  prune: true
```

";

/// What it says after the table.
const SITES_EXCLUSIONS: &str = r"## What never comes from this file

Whoever can commit can change the file. So these fields of `sources` are errors (SB250), and the finding names the option to use instead:

| What | Fields |
|---|---|
| the location of the repository | `git`, `ref`, `path`, `member` |
| signers | `verify` |
| grants | `raw`, `exec`, `env`, `secrets_dir` |
| credentials | `config` |
| gates | `windows`, `canary`, `max_failures`, `suspended_until` |
| settings of the running loop | `interval`, `heal` |
";

#[test]
fn the_reference_of_sites_is_current() {
    let mut body = SITES_INTRODUCTION.to_owned();
    fields("sites", &seedbed_manifest::sites::schema()["properties"]["sites"], &mut body);
    assert!(body.contains("| `max_deletes` | number |"), "it lists the fields of a site");
    body.push_str(SITES_EXCLUSIONS);
    assert_current("sites", "Site fields", &body);
}

#[test]
fn the_reference_of_routes_is_current() {
    let mut room = Room::new();
    room.start_daemon();
    let text = room.run("curl -sS --unix-socket state/unix.socket http://seedbed/1.0/openapi.json");
    let document: Value = serde_json::from_str(&text).expect(&text);
    let mut body = "Every member serves the schemas of requests and responses at `/1.0/openapi.json`. \
                    [The API and its clients](../api.md) explains access.\n"
        .to_owned();
    for (title, is_own) in [("Seedbed's own routes", true), ("LXD's routes", false)] {
        writeln!(body, "\n## {title}\n\n| Request | Purpose | Query |\n|---|---|---|").unwrap();
        let paths = document["paths"].as_object().expect("paths").iter();
        for (path, methods) in paths.filter(|(path, _)| path.starts_with("/1.0/seedbed") == is_own) {
            for (method, route) in methods.as_object().expect("methods") {
                let query = route["parameters"].as_array().expect("a list").iter().filter(|it| it["in"] == "query");
                let query: Vec<String> =
                    query.map(|it| format!("`{}`", it["name"].as_str().expect("a name"))).collect();
                let summary = cell(route["summary"].as_str().expect("a summary"));
                writeln!(body, "| `{} {path}` | {summary} | {} |", method.to_uppercase(), query.join(", ")).unwrap();
            }
        }
    }
    assert_current("api", "API routes", &body);
}
