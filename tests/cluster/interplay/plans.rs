//! Plans and exports of objects that were made by hand, or that inherit.

use super::{apply, import_images, submit};
use crate::lab::with_simulated;

#[test]
fn a_plan_names_inherited_host_power_another_image_and_data_that_is_read_at_boot() {
    with_simulated(|lab| {
        let disk = "devices: {etc: {type: disk, source: /etc, path: /mnt}}";
        apply(lab, &format!("profiles: [{{name: tools, config: {{security.privileged: true}}, {disk}}}]"), &[]);
        let instance =
            |more: &str| format!("instances: [{{name: a, profiles: [default, tools], state: running{more}}}]");
        apply(lab, &instance(""), &["! `security.privileged`", "! the device `etc`"]);
        let changed = instance(", config: {cloud-init.user-data: '#cloud-config'}");
        assert!(!submit(lab, (2, "plan"), &changed, &["restart needed: a"]).contains("! "));
        import_images(lab, &["one", "two"]);
        lab.sh(0, "seedbed launch one b", &[]);
        submit(lab, (0, "plan"), "instances: [{name: b, image: two}]", &["not from `two`"]);
        assert!(!submit(lab, (0, "plan"), "instances: [{name: b, image: one}]", &[]).contains("not from"));
    });
}

#[test]
fn nothing_changes_that_nobody_has_declared() {
    with_simulated(|lab| {
        lab.sh(0, "seedbed network create routed ipv4.address=10.8.0.1/24 ipv6.address=none", &[]);
        let site = "networks: [{name: routed, config: {dns.domain: lab}}]\n\
                    projects: [{name: default, config: {features.networks.zones: true, features.storage.buckets: true}}]\n\
                    instances: [{name: a, config: {volatile.eth0.hwaddr: '02:00:00:aa:bb:07'}}]";
        apply(lab, site, &[]);
        lab.sh(0, "seedbed plan a.yaml; seedbed export | seedbed plan -", &[]);
        assert_eq!(lab.sh(0, "seedbed network get routed ipv4.nat", &[]), "\n");
    });
}

#[test]
fn settings_that_do_not_do_what_they_seem_to_are_named() {
    with_simulated(|lab| {
        let acl = "networks: [{name: br7, config: {security.acls.default.egress.action: reject}}]";
        submit(lab, (0, "validate --strict"), acl, &["filters nothing without `security.acls`"]);
        submit(lab, (1, "validate"), "instances: [{name: a, devices: {eth0: {mtu: 1400}}}]", &["as a whole"]);
        let site = "networks: [{name: br7}]\n\
                    profiles: [{name: p, config: {user.runner_token: x}, devices: {eth0: {type: nic, network: br7, hwaddr: '02:00:00:00:00:01'}}}]\n\
                    instances: [{name: a, profiles: [default, p], state: running}, {name: b, profiles: [default, p], state: running}]";
        apply(lab, &site.replace(", hwaddr: '02:00:00:00:00:01'", ""), &[]);
        apply(lab, site, &[]);
        lab.sh(0, "seedbed status", &["another running instance has the MAC address 02:00:00:00:00:01"]);
        lab.sh(0, "seedbed config show a --expanded", &["runner_token"]);
        assert!(
            !lab.sh(0, "seedbed profile unset p user.runner_token; seedbed config show a --expanded", &[])
                .contains("runner_token")
        );
    });
}

#[test]
fn the_rename_of_a_profile_restarts_nothing() {
    with_simulated(|lab| {
        let site = |name: &str, more: &str| {
            let instance = format!("{{name: a, profiles: [default, {name}], state: running, restart: allow}}");
            format!("profiles: [{{name: {name}, config: {{environment.A: b}}{more}}}]\ninstances: [{instance}]")
        };
        apply(lab, &site("old", ""), &[]);
        assert!(!submit(lab, (2, "plan"), &site("new", ", renamed_from: old"), &[]).contains("restart"));
    });
}

#[test]
fn a_plan_refuses_the_address_of_an_instance_that_it_does_not_declare() {
    with_simulated(|lab| {
        let instance = |name: &str, last: u8| {
            format!("{{name: {name}, devices: {{eth0: {{type: nic, network: br7, ipv4.address: 10.8.0.{last}}}}}}}")
        };
        let network = "networks: [{name: br7, config: {ipv4.address: 10.8.0.1/24}}]";
        apply(lab, &format!("{network}\ninstances: [{}]", instance("a", 5)), &[]);
        let refusal = ["instance/b cannot have 10.8.0.5 on `br7`: instance/a has it"];
        submit(lab, (1, "apply"), &format!("instances: [{}]", instance("b", 5)), &refusal);
        apply(lab, &format!("instances: [{}, {}]", instance("a", 6), instance("b", 5)), &[]);
        apply(lab, &format!("instances: [{}]", instance("c, renamed_from: b", 5)), &[]);
    });
}

#[test]
fn a_plan_names_an_interface_that_is_replaced_through_the_profiles() {
    with_simulated(|lab| {
        super::import_images(lab, &["one"]);
        let site = |more: &str| {
            format!(
                "networks: [{{name: br7, config: {{ipv4.address: 10.8.0.1/24}}}}]\n\
                 profiles: [{{name: p, devices: {{eth0: {{type: nic, network: br7, hwaddr: '02:00:00:00:00:07'}}}}}}]\n\
                 instances: [{{name: a, image: one, state: running, {more}}}]"
            )
        };
        let (own, replaced) =
            ("profiles: [default, p], devices: {eth0: {type: nic, network: br7", "the interface `eth0`");
        apply(lab, &site("profiles: [default, p]"), &[]);
        submit(lab, (2, "plan"), &site("profiles: [default]"), &[replaced]);
        submit(lab, (2, "plan"), &site(&format!("{own}}}}}")), &[replaced]);
        let same = site(&format!("{own}, hwaddr: '02:00:00:00:00:07'}}}}"));
        assert!(!submit(lab, (2, "plan"), &same, &[]).contains(replaced));
    });
}

#[test]
fn an_instance_finds_the_volume_of_a_project_that_the_same_apply_creates() {
    with_simulated(|lab| {
        let site = "projects: [{name: shop}]
storage_volumes: [{name: a, pool: data, project: shop}]
profiles: [{name: default, project: shop, devices: {root: {type: disk, path: /, pool: data}}}]
instances: [{name: a, project: shop, devices: {a: {type: disk, pool: data, source: a, path: /a}}}]";
        apply(lab, site, &["Converged"]);
        submit(lab, (0, "plan"), site, &[]);
    });
}

#[test]
fn a_selection_includes_a_missing_earlier_instance_and_suggests_only_keys_that_match() {
    with_simulated(|lab| {
        let site = "instances: [{name: db}, {name: web, after: [db]}]\nstorage_volumes: [{name: a, pool: data}]";
        submit(lab, (0, "apply --only instance/web"), site, &["+ instance/db"]);
        let shown =
            submit(lab, (2, "plan --only instance/web"), &site.replace("{name: ", "{description: x, name: "), &[]);
        assert!(!shown.contains("~ instance/db"), "{shown}");
        let counted = |count| format!("instances: [{{name: cache, count: {count}}}, {{name: app, after: [cache]}}]");
        apply(lab, &counted(1), &[]);
        submit(lab, (0, "plan --exclude instance/cache-2"), &counted(2), &[]);
        submit(lab, (0, "plan --only instance/app"), &counted(2), &[]);
        let hint = "did you mean `storage-volume/data/custom/a`?";
        submit(lab, (1, "plan --only storage-volume/data/custom/a@node1"), site, &[hint]);
    });
}

#[test]
fn a_refused_rename_offers_renamed_from_only_to_a_kind_that_has_it() {
    with_simulated(|lab| {
        apply(lab, "profiles: [{name: a}]\nnetwork_acls: [{name: a}]", &[]);
        lab.sh(1, "lxc network acl rename a b", &["declare the new name there"]);
        lab.sh(1, "lxc profile rename a b", &["`renamed_from`"]);
        apply(lab, "profiles: [{name: b, renamed_from: a}]", &["renamed from"]);
    });
}

#[test]
fn instance_create_makes_a_stopped_instance_with_the_given_name() {
    with_simulated(|lab| {
        lab.sh(64, "seedbed instance create ''", &["the name of the instance is empty"]);
        lab.sh(0, "seedbed instance create job user.role=batch; seedbed list", &["Instance job created", "STOPPED"]);
        assert_eq!(lab.sh(0, "seedbed instance get job user.role", &[]).trim(), "batch");
        lab.sh(0, "seedbed start job", &[]);
        lab.sh(5, "seedbed instance delete job", &["stop it first: seedbed stop job"]);
    });
}
