//! The two versions of the description in a backup of LXD. Readers know the first, and convert the second. Pure.
//!
//! | what | version 1, also of Incus | version 2, the default since LXD 6.4 |
//! |---|---|---|
//! | the instance | `container` | `instance` |
//! | its root, or the custom volume | `volume` | one of `volumes`, which also lists the volumes that are attached |
//! | the snapshots of that volume | `volume_snapshots` | `snapshots` within the volume |

use serde_json::Value;

use super::ArchiveError;

/// The most snapshots in a backup: all snapshots of an object are in one entry of the log.
pub const BACKUP_SNAPSHOTS_MAX: usize = 1000;

/// Converts a description to version 1: the field `config` of `index.yaml`, or the whole of `backup.yaml`.
///
/// # Errors
/// For a later version, and when it is not clear which volume the files are of.
pub fn to_first_version(description: &mut Value) -> Result<(), ArchiveError> {
    let Some(fields) = description.as_object_mut() else { return Ok(()) };
    if let Some(version @ 3..) = fields.remove("version").and_then(|version| version.as_u64()) {
        return Err(ArchiveError::refused(format!(
            "its description has version {version}, and Seedbed reads 1 and 2: export it with --export-version 2"
        )));
    }
    let instance = fields.remove("instance").filter(|instance| !instance.is_null());
    let mut volumes = match fields.remove("volumes") {
        Some(Value::Array(volumes)) => volumes,
        _ => Vec::new(),
    };
    if let Some(instance) = instance {
        // A custom volume may have the name of the instance.
        volumes.retain(|volume| volume["name"] == instance["name"] && volume["type"] != "custom");
        fields.insert("container".to_owned(), instance);
    }
    if volumes.len() > 1 {
        return Err(ArchiveError::refused("it describes several volumes, and can have the files of only one"));
    }
    if let Some(Value::Object(mut volume)) = volumes.pop() {
        fields.insert("volume_snapshots".to_owned(), volume.remove("snapshots").unwrap_or(Value::Array(Vec::new())));
        fields.insert("volume".to_owned(), Value::Object(volume));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn converted(mut description: Value) -> Result<Value, String> {
        to_first_version(&mut description).map(|()| description).map_err(|error| error.to_string())
    }

    #[test]
    fn the_root_is_told_from_an_attached_volume_of_the_same_name() {
        let second = json!({"version": 2, "instance": {"name": "web"}, "snapshots": [{"name": "old"}], "volumes": [
            {"name": "web", "type": "custom", "snapshots": [{"name": "other"}]},
            {"name": "web", "type": "container", "snapshots": [{"name": "old"}]},
        ]});
        let first = json!({
            "container": {"name": "web"}, "snapshots": [{"name": "old"}],
            "volume": {"name": "web", "type": "container"}, "volume_snapshots": [{"name": "old"}],
        });
        assert_eq!(converted(second), Ok(first.clone()));
        assert_eq!(converted(first.clone()), Ok(first));
    }

    #[test]
    fn a_custom_volume_is_the_only_one_and_later_versions_are_refused() {
        let home = json!({"name": "home", "type": "custom"});
        let first = json!({"volume": home, "volume_snapshots": []});
        assert_eq!(converted(json!({"version": 2, "volumes": [home]})), Ok(first));
        assert!(converted(json!({"volumes": [home, home]})).expect_err("refused").contains("several volumes"));
        assert!(converted(json!({"version": 3})).expect_err("refused").contains("has version 3"));
        for odd in [json!(null), json!("text"), json!({"instance": 7, "volumes": [7]}), json!({"volumes": [null]})] {
            assert!(converted(odd).expect("nothing to convert")["volume"].is_null());
        }
    }
}
