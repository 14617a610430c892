//! Commits that have no valid order, and ones that fail halfway. `tests/laws/run-commits` draws those that have one.

use crate::server::{Server, assert_has, with};

const OWNED: &str = "--source site --prune";
const POOL: &str = "storage_pools: [{name: data, driver: dir}]";
const ROOT: &str = "root: {type: disk, path: /, pool: data}";

#[track_caller]
fn assert_refused(server: &Server, manifest: &str, parts: &[&str]) {
    let before = server.get("/1.0/profiles/seedbed-inventory");
    server.write("site.yaml", manifest);
    assert_has(&server.seedbed(1, &format!("apply site.yaml {OWNED}")), parts);
    assert_eq!(server.get("/1.0/profiles/seedbed-inventory"), before);
}

#[test]
fn data_is_not_deleted_to_make_way() {
    with(|server| {
        let site = |instances: &str| {
            format!(
                "{POOL}
config: {{storage.keep_deleted: '0'}}
projects: [{{name: shop, config: {{limits.instances: 1}}}}]
profiles: [{{name: default, project: shop, devices: {{{ROOT}}}}}]
instances: [{instances}]"
            )
        };
        let (old, new) = ("{name: old, project: shop, delete: allow}", "{name: new, project: shop, renamed_from: ''}");
        server.apply(&site(old), OWNED);
        assert_refused(server, &site(new), &["limits.instances", "remove instance/shop:old in the first"]);
        server.apply(&site(""), OWNED);
        server.apply(&site(new), OWNED);
    });
}

#[test]
fn a_bridge_keeps_its_subnet_while_an_undeclared_instance_has_an_address_there() {
    with(|server| {
        let site = |third: u8| {
            format!(
                "{POOL}
profiles: [{{name: default, devices: {{{ROOT}}}}}]
networks: [{{name: br0, config: {{ipv4.address: 10.5.{third}.1/24, ipv6.address: none}}}}]"
            )
        };
        server.apply(&site(1), OWNED);
        server.sh("lxc init --empty own; lxc config device add own eth0 nic network=br0 ipv4.address=10.5.1.9");
        assert_refused(server, &site(2), &["instance/own would have the address 10.5.1.9", "outside of its subnet"]);
        assert_refused(server, &site(1).replace("br0", "br1"), &["network/br1 cannot have the address 10.5.1.1"]);
    });
}

#[test]
fn a_bridge_gets_its_subnet_back_when_its_successor_fails() {
    with(|server| {
        let site = |name: &str, more: &str| {
            format!("networks: [{{name: {name}, config: {{ipv4.address: 10.5.0.1/24, ipv6.address: none{more}}}}}]")
        };
        server.apply(&site("old0", ""), OWNED);
        server.write("site.yaml", &site("new0", ", raw.dnsmasq: no-such-option"));
        let (code, shown) = server.try_on(1, &format!("seedbed apply site.yaml --remote local {OWNED}"));
        assert!(code == 1 && shown.contains("network/old0 has its earlier subnet again"), "{shown}");
        assert_eq!(server.get("/1.0/networks/old0")["config"]["ipv4.address"], "10.5.0.1/24");
    });
}

#[test]
fn a_restriction_that_the_contents_need_is_not_removed() {
    with(|server| {
        let site = |config: &str| {
            format!(
                "projects: [{{name: shop, config: {{{config}}}}}]
profiles: [{{name: default, project: shop, config: {{security.nesting: true}}}}]"
            )
        };
        server.apply(&site("restricted: true, restricted.containers.nesting: allow"), OWNED);
        assert_refused(server, &site(""), &["even without `restricted`", "restricted: false"]);
        let by_hand = "lxc query -X PUT /1.0/projects/shop -d '{\"config\": {\"features.profiles\": \"true\"}}'";
        assert_has(&server.try_on(1, by_hand).1, &["Conflict detected"]);
        server.apply(&site("restricted: false, restricted.containers.nesting: allow"), OWNED);
    });
}

#[test]
fn a_rollback_brings_a_forward_back_to_its_earlier_bridge() {
    with(|server| {
        let site = |network: &str| {
            format!(
                "networks: [{{name: one0, config: {{ipv6.address: none}}}}, {{name: two0, config: {{ipv6.address: none}}}}]
network_forwards: [{{network: {network}, name: 192.0.2.7}}]"
            )
        };
        server.apply(&site("one0"), OWNED);
        server.apply(&site("two0"), OWNED);
        server.seedbed(0, "apply --revision 1");
        let count = |network: &str| server.get(&format!("/1.0/networks/{network}/forwards")).as_array().map(Vec::len);
        assert_eq!([count("one0"), count("two0")], [Some(1), Some(0)]);
    });
}

#[test]
fn a_restriction_goes_in_the_commit_that_breaks_it() {
    with(|server| {
        let site = |project: &str, profile: &str| {
            format!(
                "projects: [{{name: shop, config: {{{project}}}}}]
profiles: [{{name: default, project: shop, config: {{{profile}}}}}]"
            )
        };
        server.apply(&site("restricted: true", ""), OWNED);
        server.apply(&site("", "security.nesting: true"), OWNED);
        assert_eq!(server.get("/1.0/profiles/default?project=shop")["config"]["security.nesting"], "true");
    });
}

#[test]
fn a_record_moves_to_another_zone_and_is_in_both_where_the_server_allows_that() {
    with(|server| {
        let site = |zones: &[&str]| {
            let records: Vec<String> = zones.iter().map(|zone| format!("{{zone: {zone}, name: www}}")).collect();
            format!(
                "network_zones: [{{name: a.test}}, {{name: b.test}}]\nnetwork_zone_records: [{}]",
                records.join(", ")
            )
        };
        server.apply(&site(&["a.test"]), OWNED);
        server.apply(&site(&["b.test"]), OWNED);
        if server.is_incus {
            server.apply(&site(&["a.test", "b.test"]), OWNED);
        } else {
            assert_refused(server, &site(&["a.test", "b.test"]), &["only one of its zones"]);
        }
    });
}

#[test]
fn a_rule_that_names_a_missing_acl_is_refused_and_acls_may_name_each_other() {
    with(|server| {
        let acl =
            |name: &str, subject: &str| format!("{{name: {name}, ingress: [{{action: allow, source: {subject}}}]}}");
        server.apply(&format!("network_acls: [{}, {}]", acl("db", "web"), acl("web", "db")), OWNED);
        let misspelt = format!("network_acls: [{}, {}]", acl("db", "wep"), acl("web", "db"));
        assert_refused(server, &misspelt, &["network-acl/db names network-acl/wep, which neither exists"]);
    });
}

#[test]
fn a_disk_without_a_volume_and_a_malformed_map_of_ids_are_refused() {
    with(|server| {
        server.import_image("tiny");
        server.apply(POOL, OWNED);
        let profile = "profiles: [{name: db, devices: {orders: {type: disk, pool: data, path: /srv}}}]";
        assert_refused(server, &format!("{POOL}\n{profile}"), &["device `orders`: `pool` needs `source`"]);
        let config = "config: {raw.idmap: both 1000}";
        let instance = format!("instances: [{{name: db, image: tiny, {config}, devices: {{{ROOT}}}}}]");
        assert_refused(server, &format!("{POOL}\n{instance}"), &["line 1 of `raw.idmap`"]);
    });
}
