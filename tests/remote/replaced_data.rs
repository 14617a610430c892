//! Pruning deletes only the data for which `delete: allow` was declared.

use serde_json::{Value, json};

use crate::server::{assert_has, with};

const POOL: &str = "storage_pools: [{name: data, driver: dir}]\n";
const VOLUME: &str = "storage_volumes: [{name: v, pool: data, delete: allow}]\n";
const PRUNING: &str = "--source site --prune";
const RECREATE: &str = "lxc storage volume delete data v; lxc storage volume create data v";

#[test]
fn a_volume_that_was_replaced_by_hand_is_not_pruned() {
    with(|server| {
        let volumes =
            ["same", "recreated", "copied"].map(|it| format!("- {{name: {it}, pool: data, delete: allow}}\n"));
        server.apply(&format!("{POOL}storage_volumes:\n{}", volumes.concat()), PRUNING);
        assert!(!server.seedbed(0, "export --with-sources").contains("user.seedbed"));
        server.seedbed(0, "drift");
        server.sh("lxc storage volume delete data recreated; lxc storage volume create data recreated");
        server.sh("lxc storage volume delete data copied; lxc storage volume copy data/same data/copied");
        server.apply(POOL, PRUNING);
        let left = server.live("lxc storage volume list data");
        assert!(left.contains("recreated") && left.contains("copied") && !left.contains("same"), "{left}");
    });
}

#[test]
fn a_strict_volume_is_not_replaced() {
    with(|server| {
        let site = |fields: &str| {
            format!("storage_pools: [{{name: data, driver: dir}}]\nstorage_volumes: [{{pool: data, {fields}}}]")
        };
        server.apply(&site("name: v, delete: allow, prune: strict"), "--source site");
        server.write("next.yaml", &site("name: w, renamed_from: ''"));
        assert_has(&server.seedbed(5, "apply next.yaml --source site --prune"), &["has `prune: strict`"]);
        assert_has(&server.seedbed(0, "export --with-sources"), &["prune: strict"]);
    });
}

#[test]
fn a_rollback_does_not_allow_the_deletion_of_a_later_volume() {
    with(|server| {
        server.apply(&format!("{POOL}{VOLUME}"), PRUNING);
        server.apply(POOL, PRUNING);
        server.sh("lxc storage volume create data v");
        assert_has(&server.seedbed(0, "rollback"), &["another object has its name, and its data is kept"]);
        assert_has(&server.apply(POOL, PRUNING), &["nothing to change"]);
        server.sh("lxc storage volume show data v");
    });
}

#[test]
fn a_rollback_warns_that_a_renamed_volume_was_replaced() {
    with(|server| {
        let earlier = format!("{POOL}{}", VOLUME.replace("name: v", "name: old"));
        let renamed = format!("{POOL}{}", VOLUME.replace("name: v", "name: v, renamed_from: old"));
        for (meanwhile, warns) in [(":", false), (RECREATE, true)] {
            server.apply(&earlier, "");
            server.apply(&renamed, "");
            server.sh(meanwhile);
            let said = server.seedbed(0, "rollback");
            assert_eq!(said.contains("gets only its settings"), warns, "{said}");
        }
    });
}

#[test]
fn a_saved_plan_does_not_delete_a_later_volume() {
    with(|server| {
        server.apply(&format!("{POOL}{VOLUME}"), PRUNING);
        server.write("next.yaml", POOL);
        server.seedbed(2, &format!("plan next.yaml {PRUNING} --out saved"));
        server.sh(RECREATE);
        server.apply(&format!("{POOL}{VOLUME}"), PRUNING);
        assert_has(&server.seedbed(7, "apply saved"), &["has changed since"]);
        server.seedbed(2, &format!("plan next.yaml {PRUNING} --out saved"));
        server.seedbed(0, "apply saved");
    });
}

#[test]
fn a_volume_that_is_recreated_during_an_apply_is_not_deleted() {
    with(|server| {
        server.import_image("tiny");
        server.apply(&format!("{POOL}{VOLUME}"), PRUNING);
        let instance = "instances:
- name: replaced-wait
  image: tiny
  state: running
  devices: {root: {type: disk, path: /, pool: data}}
  health: {interval: 1s, grace: 2m, exec: [cat, /ok]}";
        server.write("next.yaml", &format!("{POOL}{instance}"));
        let shown = server.sh(&format!(
            "seedbed --remote local apply next.yaml {PRUNING} 2>&1 &
            until lxc exec replaced-wait -- sh -c : 2>/dev/null; do kill -0 $! || exit 1; sleep 0.2; done
            {RECREATE}; lxc exec replaced-wait -- sh -c ': >/ok'; wait $! || echo exit $?"
        ));
        assert_has(&shown, &["was replaced during the apply", "exit 1"]);
        server.seedbed(0, &format!("apply next.yaml {PRUNING}"));
        server.sh("lxc storage volume show data v");
    });
}

#[test]
fn an_instance_that_was_replaced_before_any_start_is_not_pruned() {
    with(|server| {
        server.import_image("tiny");
        let fields = "image: tiny, state: stopped, delete: allow, devices: {root: {type: disk, path: /, pool: data}}";
        server.apply(&format!("{POOL}instances: [{{name: same, {fields}}}, {{name: other, {fields}}}]"), PRUNING);
        server.sh("lxc delete other; lxc init tiny other --storage data");
        server.apply(POOL, PRUNING);
        assert_eq!(server.live("lxc list --format csv --columns n"), "other\n");
    });
}

#[test]
fn a_creation_whose_result_no_apply_has_seen_is_pruned_only_after_another_declaration() {
    with(|server| {
        server.apply(&format!("{POOL}{VOLUME}"), PRUNING);
        // The inventory of an apply that was killed during its request.
        let mut record: Value =
            serde_json::from_str(&server.sh("lxc profile get seedbed-inventory user.seedbed.record")).expect("JSON");
        let objects = record["objects"].as_object_mut().expect("entries");
        let key = objects.keys().find(|key| key.contains("volume")).expect("the volume").clone();
        let intent = json!({"management": objects.remove(&key).expect("its entry")["management"], "identity": {}});
        record["journal"] = json!({"apply": record["history"][0], "intents": {key: intent}});
        server.write("record", &record.to_string());
        server.sh("lxc profile set seedbed-inventory user.seedbed.record - <record");
        assert_has(&server.apply(POOL, PRUNING), &["it may contain data"]);
        server.apply(&format!("{POOL}{VOLUME}"), PRUNING);
        server.apply(POOL, PRUNING);
        assert_eq!(server.live("lxc storage volume list data --format csv"), "");
    });
}

#[test]
fn an_adoption_that_fails_its_check_allows_the_deletion_of_its_own_instance_only() {
    with(|server| {
        server.import_image("tiny");
        server.apply(POOL, PRUNING);
        let instance = "instances:
- {name: adoptee, delete: allow, config: {user.seen: 'yes'}, health: {interval: 1s, grace: 3s, exec: [cat, /ok]}}";
        server.write("next.yaml", &format!("{POOL}{instance}"));
        let replace = "lxc delete --force adoptee; lxc init tiny adoptee --storage data";
        for (meanwhile, left) in [(":", ""), (replace, "adoptee\n")] {
            server.sh(&format!(
                "lxc launch tiny adoptee --storage data </dev/null
                seedbed --remote local apply next.yaml {PRUNING} 2>&1 &
                until lxc config get adoptee user.seen | grep yes; do kill -0 $! || exit 1; sleep 0.2; done
                {meanwhile}; ! wait $!"
            ));
            server.apply(POOL, PRUNING);
            assert_eq!(server.live("lxc list --format csv --columns n"), left);
        }
    });
}
