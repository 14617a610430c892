//! One module gives up the files of roots and volumes, so that no feature destroys data that the cluster keeps.

use super::{Source, every_token, is_separator, name_at, planted};

/// That module, the hosts that execute its steps, and the cache of unpacked images.
const ALLOWED: [&str; 4] = ["src/kinds/data/", "src/linux/volumes/", "src/fake/", "src/workloads/images/files.rs"];

/// The collector, and the rounds that have just received newer pieces.
const DROP_PIECES: [&str; 2] = ["src/replication/collector/sweep.rs", "src/replication/standby/rounds.rs"];

pub fn only_one_module_destroys_data(source: &Source) -> Vec<String> {
    if source.path.contains("/tests") || ALLOWED.iter().any(|path| source.path.starts_with(path)) {
        return Vec::new();
    }
    let mut faults = Vec::new();
    every_token(&source.tokens, &mut |tokens, at| {
        let is_named = |at, name: &str| name_at(tokens, at).is_some_and(|it| it == name);
        let removes = is_named(at, "VolumeStep") && is_separator(tokens, at + 1) && is_named(at + 3, "Remove");
        let overwrites = is_named(at, "volumes") && is_named(at + 2, "overwrite");
        let drops_pieces = is_named(at, "host")
            && is_named(at + 2, "replicas")
            && is_named(at + 4, "retain")
            && !DROP_PIECES.contains(&&*source.path);
        if (removes || overwrites || drops_pieces) && !source.is_test_line(tokens[at].span().start().line) {
            faults.push(source.fault(tokens[at].span(), "this may destroy kept data: use `kinds::data::disposal`"));
        }
    });
    faults
}

#[test]
fn a_feature_that_removes_a_volume_is_caught() {
    let text = "fn f() { host.volumes.act(a, &VolumeStep::Remove); host.volumes.overwrite(a); VolumeStep::Resize; }";
    assert_eq!(planted(only_one_module_destroys_data, "src/backups/planted.rs", text), 2);
    assert_eq!(
        planted(only_one_module_destroys_data, "src/backups/planted.rs", "fn f() { host.replicas.retain(a) }"),
        1
    );
    assert_eq!(planted(only_one_module_destroys_data, "src/kinds/data/disposal.rs", text), 0);
}
