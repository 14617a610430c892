//! Pruning, holds, adoption, the history and saved plans, all without a state file.

use crate::server::{assert_has, with};

const PRUNING: &str = "--source site --prune --max-deletes 20";

#[test]
fn pruning_deletes_only_what_the_inventory_lists_and_in_order() {
    with(|server| {
        server.import_image("tiny");
        let kept = "profiles:\n- {name: kept}\n";
        let manifest = format!(
            "{kept}- {{name: app, devices: {{root: {{type: disk, path: /, pool: data}}, eth0: {{type: nic, network: br0}}}}}}
projects: [{{name: shop}}]
storage_pools: [{{name: data, driver: dir, delete: allow}}]
storage_volumes: [{{name: home, pool: data, delete: allow}}]
network_acls: [{{name: web}}]
networks: [{{name: br0, config: {{ipv4.address: 10.9.0.1/24, ipv6.address: none, security.acls: web}}}}]
network_forwards: [{{network: br0, name: 192.0.2.1}}]
instances:
- {{name: pruned, image: tiny, profiles: [app], state: running, delete: allow, devices: {{home: {{type: disk, pool: data, source: home, path: /home}}}}}}
- {{name: replaced, image: tiny, profiles: [app], delete: allow}}"
        );
        server.apply(&manifest, PRUNING);
        server.sh(
            "lxc copy replaced copy; lxc delete replaced; lxc init tiny replaced -p app; lxc profile copy app mine",
        );
        assert_has(&server.apply(kept, PRUNING), &["profile/app is no longer declared, but stays"]);
        assert_eq!(server.live("lxc list --format csv --columns n"), "copy\nreplaced\n");
        server.sh("for id in $(seedbed --remote local kept list -f csv | cut -d, -f1); do seedbed --remote local kept delete $id --yes; done");
        server.sh("lxc delete copy replaced; lxc profile device remove mine root eth0");
        server.apply(kept, PRUNING);
        for path in ["profiles/app", "projects/shop", "storage-pools/data", "network-acls/web", "networks/br0"] {
            assert!(!server.has(&format!("/1.0/{path}")), "{path}");
        }
        assert!(server.has("/1.0/profiles/mine") && server.has("/1.0/profiles/default"));
    });
}

#[test]
fn data_protected_and_held_objects_are_not_pruned() {
    with(|server| {
        let manifest =
            "storage_pools: [{name: data, driver: dir}]\nprofiles: [{name: kept}, {name: safe}, {name: held}]";
        server.apply(manifest, PRUNING);
        server.sh("lxc profile create found");
        server.seedbed(0, "protect profile/safe");
        server.seedbed(0, "adopt profile/found --source site");
        server.seedbed(0, "hold profile/held --for 1h --reason testing");
        assert_has(&server.seedbed(0, "hold list"), &["profile/held", "testing"]);
        assert_has(&server.seedbed(0, "status"), &["profile/held is held", "testing"]);
        assert_has(&server.seedbed(1, "adopt profile/missing --source site"), &["there is no profile/missing"]);
        let output = server.apply("profiles: [{name: kept}]", PRUNING);
        assert_has(
            &output,
            &["it may contain data", "it is protected", "it is held (testing)", "1 to delete", "--off --remote local"],
        );
        assert!(!output.contains("seedbed storage delete"), "{output}");
        assert!(!server.has("/1.0/profiles/found"));
        server.seedbed(0, "hold release profile/held");
        server.apply("profiles: [{name: kept}]", PRUNING);
        assert!(
            !server.has("/1.0/profiles/held")
                && server.has("/1.0/profiles/safe")
                && server.has("/1.0/storage-pools/data")
        );
    });
}

#[test]
fn a_saved_plan_is_applied_once_and_only_as_it_was_shown() {
    with(|server| {
        server.write("site.yaml", "profiles: [{name: web, config: {limits.cpu: 2}}]");
        server.seedbed(2, "plan site.yaml --out plan.json");
        server.write("edited.json", &server.read("plan.json").replace("\"2\"", "\"9\""));
        server.seedbed(7, "apply edited.json");
        server.seedbed(0, "apply plan.json --reason 'ticket 42'");
        assert_eq!(server.get("/1.0/profiles/web")["config"]["limits.cpu"], "2");
        server.seedbed(7, "apply plan.json");
        assert_has(&server.seedbed(0, "history"), &["1 created", "profile/web", "ticket 42"]);
        assert_has(&server.seedbed(0, "history show 1"), &["+ profile/web", "config.limits.cpu"]);

        server.write("site.yaml", "profiles: [{name: web, config: {limits.cpu: 3}}]");
        server.seedbed(2, "plan site.yaml --out plan.json");
        server.sh("lxc profile set web user.theirs=1");
        assert_has(&server.seedbed(7, "apply plan.json"), &["has changed since the plan was made"]);
        for option in ["apply site.yaml --confirm 1m", "plan site.yaml --save name", "drift --put-back profile/web"] {
            assert_has(&server.seedbed(64, option), &["needs a Seedbed cluster"]);
        }
    });
}

#[test]
fn exclusive_ownership_removes_what_was_added_by_hand_and_nothing_of_the_server() {
    with(|server| {
        server.import_image("tiny");
        let manifest = "\
storage_pools: [{name: data, driver: dir, ownership: exclusive, config: {volume.snapshots.expiry: 1d}}]
storage_volumes: [{name: files, pool: data, ownership: exclusive}]
projects: [{name: shop, ownership: exclusive}]
networks: [{name: br0, ownership: exclusive, config: {ipv4.address: 10.5.0.1/24, ipv6.address: none}}]
network_acls: [{name: web, ownership: exclusive}]
profiles: [{name: default, ownership: exclusive, devices: {root: {type: disk, path: /, pool: data}}}]
instances: [{name: exclusive, image: tiny, state: running, ownership: exclusive}]";
        server.apply(manifest, "");
        server.seedbed(0, "drift");
        let before = server.get("/1.0/instances/exclusive");
        server.sh("lxc profile set default security.nesting=true; lxc network set br0 dns.domain=own
            lxc profile create own; lxc profile add exclusive own; lxc config set exclusive environment.TOKEN=hush
            lxc config device add exclusive host disk source=/usr path=/host; lxc network acl rule add web ingress action=allow");
        let drift = server.seedbed(2, "drift");
        assert_has(
            &drift,
            &["config.security.nesting", "config.dns.domain", "profiles", "devices.host.source", "ingress"],
        );
        assert!(!drift.contains("hush"), "{drift}");
        server.apply(manifest, "");
        server.seedbed(0, "drift");
        let after = server.get("/1.0/instances/exclusive");
        for field in ["expanded_config", "expanded_devices", "profiles"] {
            assert_eq!(after[field], before[field]);
        }
        assert_eq!(server.get("/1.0/network-acls/web")["ingress"], serde_json::json!([]));
        assert_has(&server.seedbed(1, "rollback"), &["it only repaired drift"]);
    });
}

#[test]
fn drift_and_plan_mask_the_passwords_that_were_added_by_hand() {
    with(|server| {
        server.apply("profiles: [{name: locked, ownership: exclusive}]", "");
        server.sh("lxc profile set locked cloud-init.user-data='password: hush' user.api_token=hush");
        server.sh("lxc profile set locked user.url=postgres://app:hush@db/shop");
        server.sh("lxc profile set locked 'user.hook=https://example.org/?token=hush' 'user.db=host=db password=hush'");
        for command in ["drift", "plan site.yaml"] {
            let shown = server.seedbed(2, command);
            assert_has(&shown, &["password: (secret)", "config.user.url", "config.user.hook", "config.user.db"]);
            assert!(!shown.contains("hush"), "{shown}");
        }
    });
}

#[test]
fn taking_an_object_from_its_source_warns_of_the_controller() {
    with(|server| {
        server.apply("profiles: [{name: web}]", PRUNING);
        let said = server.seedbed(0, "apply site.yaml --take-over");
        assert_has(&said, &["a controller of the source `site` takes back"]);
    });
}
