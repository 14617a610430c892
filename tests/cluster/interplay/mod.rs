//! Two features at a time. `tests/laws` searches for more such cases.

mod moves;
mod plans;
mod rollbacks;
mod snapshots;
mod sources;

use crate::lab::Lab;

/// Applies a manifest, and returns the command that rolls back to the state after it.
#[track_caller]
pub fn apply(lab: &Lab, manifest: &str, parts: &[&str]) -> String {
    submit(lab, (0, "apply"), manifest, parts);
    format!("seedbed apply --revision {}", revision(lab))
}

/// Runs a command on a manifest, and returns its output.
#[track_caller]
pub fn submit(lab: &Lab, (code, command): (i32, &str), manifest: &str, parts: &[&str]) -> String {
    lab.write("a.yaml", manifest);
    lab.sh(code, &format!("seedbed {command} a.yaml"), parts)
}

/// The revision of the last apply.
pub fn revision(lab: &Lab) -> String {
    lab.sh(0, "seedbed history -f csv | cut -d, -f1 | sort -n | tail -1", &[]).trim().to_owned()
}

/// Imports an empty image for each alias.
pub fn import_images(lab: &Lab, aliases: &[&str]) {
    for (date, alias) in aliases.iter().enumerate() {
        lab.write("metadata.yaml", &format!("architecture: {}\ncreation_date: 1{date}\n", std::env::consts::ARCH));
        let pack = "mkdir -p rootfs; tar -cf image.tar metadata.yaml rootfs";
        lab.sh(0, &format!("{pack}; seedbed image import image.tar --alias {alias}"), &[]);
    }
}

/// Stores the backup `kept` of the object at a path of the API.
fn back_up(lab: &Lab, path: &str) {
    let (status, _) =
        lab.nodes[0].request("POST", &format!("{path}/backups"), Some(&serde_json::json!({"name": "kept"})));
    assert_eq!(status, 202);
    crate::lab::wait_for("the backup", std::time::Duration::from_secs(60), || has_backup(lab, path));
}

fn has_backup(lab: &Lab, path: &str) -> bool {
    lab.nodes[0].get(&format!("{path}/backups")).is_some_and(|all| all.to_string().contains("kept"))
}
