//! What holds for `seedbed render` of every valid manifest of the repository.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::Value;

fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

/// The output; `None` for a file that is not valid by itself.
fn render(file: &Path, options: &[&str]) -> Option<String> {
    let mut command = Command::new(env!("CARGO_BIN_EXE_seedbed"));
    let output = command.arg("render").arg(file).arg("--show-secrets").args(options).output().expect("it runs");
    assert!(matches!(output.status.code(), Some(0 | 1 | 3)), "{file:?}: {output:?}");
    output.status.success().then(|| String::from_utf8(output.stdout).expect("text"))
}

fn document(file: &Path) -> Option<Value> {
    Some(serde_json::from_str(&render(file, &["--format", "json"])?).expect("JSON"))
}

fn manifests() -> Vec<PathBuf> {
    let entries = ["examples", "tests/manifests/valid"].map(|dir| fs::read_dir(root().join(dir)).expect(dir));
    let paths = entries.into_iter().flatten().map(|entry| entry.expect("an entry").path());
    paths.filter(|path| path.extension().is_some_and(|ending| ending == "yaml")).collect()
}

fn objects(document: &Value) -> &[Value] {
    document["objects"].as_array().expect("objects")
}

#[test]
fn the_json_fits_its_schema_and_the_yaml_declares_the_same_objects() {
    let schema = fs::read_to_string(root().join("schemas/render.schema.json")).expect("the schema");
    let schema = jsonschema::validator_for(&serde_json::from_str(&schema).expect("JSON")).expect("a schema");
    let scratch = tempfile::tempdir().expect("a directory");
    let copy = scratch.path().join("rendered.yaml");
    let mut compared = 0;
    for file in manifests() {
        let Some(original) = document(&file) else { continue };
        assert!(schema.validate(&original).is_ok(), "{file:?}: {:?}", schema.validate(&original));
        for object in objects(&original) {
            for key in object["effective"]["config"].as_object().into_iter().flat_map(|config| config.keys()) {
                let is_listed = object["effective"]["config"][key].is_null();
                assert!(is_listed || object["origins"][format!("config.{key}")].is_object(), "{file:?}: {key}");
            }
        }

        // The output has no comments, so it lacks those that allow an error.
        if fs::read_to_string(&file).expect("text").contains("seedbed: allow") {
            continue;
        }
        fs::write(&copy, render(&file, &["--origins"]).expect("a manifest")).expect("a file");
        let again = document(&copy).unwrap_or_else(|| panic!("the output for {file:?} is invalid"));
        let content = |object: &Value| (object["key"].clone(), object["effective"].clone());
        let contents = |document: &Value| objects(document).iter().map(content).collect::<Vec<_>>();
        assert_eq!(contents(&again), contents(&original), "{file:?}");
        compared += 1;
    }
    assert!(compared >= 20, "only {compared} files were rendered");
}
