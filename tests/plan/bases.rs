//! Plans against a base, beside the plans of a cluster that has applied that base.

use seedbed_model::SyncPolicy;
use seedbed_plan::Mode;
use seedbed_plan::{BaseComparison, Plan, RenderOptions};
use serde_json::json;

use crate::world::{World, manifest};

const SITE: &str = "
storage_pools: [{name: data, driver: dir}]
networks: [{name: br0, type: bridge, config: {ipv4.address: 10.1.0.1/24, ipv6.address: none, bridge.mtu: 1400}}]
projects: [{name: shop, storage: data}]
profiles:
- {name: web, config: {limits.cpu: 2, user.password: one}, devices: {root: {type: disk, path: /, pool: data}}}
";

/// Names a project, a pool, a network, a volume, an ACL, a profile, an instance, a group and a member that it does not declare.
const PART: &str = "
instances:
- name: web
  project: shop
  image: debian
  profiles: [default, extra]
  after: [db]
  config: {limits.cpu: 2, volatile.cluster.group: fast}
  devices:
    eth0: {type: nic, network: br0, ipv4.address: 10.1.0.5, security.acls: guard}
    files: {type: disk, pool: data, source: files, path: /srv}
- {name: cache, image: debian, members: {node7: {}}}
";

fn against(base: &str, desired: &str) -> Plan {
    let (base, desired, sync_policy) = (&manifest(base), &manifest(desired), &SyncPolicy::default());
    BaseComparison { base, desired, mode: Mode::Declarative, sync_policy, is_for_lxd: false }.plan().expect("a base")
}

#[test]
fn a_base_gives_the_changes_that_its_cluster_would() {
    let essence = |changes: serde_json::Value| -> Vec<_> {
        let all = changes.as_array().expect("a list").iter();
        all.map(|it| json!([it["key"], it["action"], it["fields"], it["restarts"]])).collect()
    };
    for (old, new) in
        [("1400", "1500"), ("limits.cpu: 2, ", ""), ("d: one", "d: two"), ("shop,", "shop, protect: true,")]
    {
        let (mut world, edited) = (World::with_members(1), SITE.replace(old, new));
        world.apply(&manifest(SITE), Mode::Declarative);
        world.settle();
        let real = world.plan(&manifest(&edited), Mode::Declarative).expect("a plan");
        assert!(!real.is_empty(), "{new}");
        assert_eq!(essence(json!(against(SITE, &edited).changes)), essence(json!(real.changes)), "{new}");
    }
}

#[test]
fn what_the_files_do_not_declare_is_assumed_and_named() {
    assert!(against(PART, PART).is_empty());
    let plan = against(PART, &PART.replace("10.1.0.5", "10.1.0.6").replace("extra", "extar"));
    let text = plan.render(&RenderOptions::plain("part"));
    assert!(plan.barred.is_empty() && plan.summary.update == 1, "{text}");
    let typo = "for the first time and not declared, so assumed to exist: profile/shop:extar";
    for part in [typo, "network/br0", "member/node7", "instance/shop:db", "not fully declared: instance/shop:web"] {
        assert!(text.contains(part), "{part}: {text}");
    }
}

#[test]
fn what_the_files_declare_in_full_is_checked() {
    let nic = "{type: nic, network: br0, ipv4.address: 10.1.0.5}";
    let base = format!("{SITE}instances: [{{name: a, image: debian, profiles: [web], devices: {{eth0: {nic}}}}}]");
    let refused = against(&base, &base.replace("profiles: [web]", "profiles: []")).barred;
    assert!(refused.iter().any(|it| it.message.contains("No root device")), "{refused:?}");
}

#[test]
fn the_member_of_an_instance_is_no_reason_for_a_refusal() {
    let base = "
storage_pools: [{name: data, driver: dir, config: {source: /srv/data}}]
profiles: [{name: default, devices: {root: {type: disk, path: /, pool: data}}}]
storage_volumes: [{name: one, pool: data, members: {node1: {}}}, {name: two, pool: data, members: {node2: {}}}]
instances: [{name: a}]";
    let with_volume = "{name: a, devices: {srv: {type: disk, path: /srv, pool: data, source: two}}}";
    let plan = against(base, &base.replace("{name: a}", with_volume));
    assert!(plan.barred.is_empty() && plan.summary.update == 1, "{plan:?}");
}

#[test]
fn a_change_that_only_a_cluster_can_judge_is_not_called_none() {
    let plan = against("instances: [{name: a}]", "instances: [{name: a, members: {node2: {}}}]");
    assert!(plan.has_undecided_changes() && !plan.headline().contains("nothing to change"), "{plan:?}");
}

#[test]
fn only_lines_that_may_hold_a_secret_are_masked() {
    let is_masked = |line: &str| seedbed_plan::masked_text::masked(&[line]) != [line];
    for line in [
        "location / { proxy_pass http://web; }",
        "  fastcgi_pass unix:/run/a.socket;",
        "ProxyPass /a http://b/",
        "#PasswordAuthentication no\r",
        "PermitRootLogin prohibit-password",
        "  \"lock_passwd\": false,",
        "ssl_certificate_key /etc/ssl/private/a.key;",
    ] {
        assert!(!is_masked(line), "{line}");
    }
    for line in [
        "PROXY_PASS=hunter2",
        "proxy_pass = hunter2;",
        "proxy_pass hunter2",
        "proxy_pass http://me:hunter2@web;",
        "proxy_pass http://web/?token=hunter2;",
        "requirepass hunter2",
        "password: no hunter2",
        "password=hunter2 verify=no",
        "PrivateKey = /9j4AAQSkZJRg",
        "pin_key: 1234",
    ] {
        assert!(is_masked(line), "{line}");
    }
}

#[test]
fn an_instance_keeps_an_architecture_that_is_no_longer_declared() {
    for (old, new) in [("image: box,", "image: box"), ("", "")] {
        let base = format!("instances: [{{name: a, {old} architecture: x86_64}}]");
        let plan = against(&base, &format!("instances: [{{name: a, {new}}}]"));
        assert!(plan.barred.is_empty(), "{new}: {:?}", plan.barred);
        assert!(plan.changes.iter().flat_map(|change| &change.fields).all(|field| field.path != "architecture"));
    }
    let with = |architecture: &str| format!("instances: [{{name: a, image: box, architecture: {architecture}}}]");
    let rebuilt = against(&with("x86_64"), "instances: [{name: a, image: crate, rebuild: allow}]");
    assert!(rebuilt.barred.is_empty(), "{rebuilt:?}");
    let plan = against(&with("x86_64"), &with("aarch64"));
    assert!(plan.barred[0].message.contains("`architecture` cannot be changed"), "{plan:?}");
}
