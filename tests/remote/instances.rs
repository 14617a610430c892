//! Instances: their power, their data, and the changes that interrupt them.

mod obstacles;

use serde_json::Value;

use crate::server::{Server, assert_has, with};

const BASE: &str = "\
storage_pools: [{name: data, driver: dir}]
profiles:
- {name: default, devices: {root: {type: disk, path: /, pool: data}}}
";

fn state(server: &Server, name: &str) -> Value {
    server.get(&format!("/1.0/instances/{name}/state"))
}

/// Whether `status` says so. It then exits with 4.
fn needs_restart(server: &Server, instance: &str) -> bool {
    let (code, said) = server.try_on(1, &format!("seedbed --remote local status instance/{instance}"));
    let is_needed = said.contains("need a restart");
    assert_eq!(code, if is_needed { 4 } else { 0 }, "{said}");
    is_needed
}

#[test]
fn an_instance_has_the_declared_power_and_keeps_its_identity() {
    with(|server| {
        server.import_image("tiny");
        let manifest = |fields: &str| format!("{BASE}instances: [{{name: power, image: tiny, {fields}}}]");
        server.apply(&manifest("state: running"), "");
        let (uuid, pid) = (
            server.get("/1.0/instances/power")["config"]["volatile.uuid"].clone(),
            state(server, "power")["pid"].clone(),
        );
        server.apply(&manifest("state: running, config: {user.a: b}"), "");
        assert_eq!(state(server, "power")["pid"], pid);
        for (word, status) in [("frozen", "Frozen"), ("stopped", "Stopped"), ("running", "Running")] {
            server.apply(&manifest(&format!("state: {word}")), "");
            assert_eq!(state(server, "power")["status"], status);
        }
        server.sh("lxc stop --force power");
        assert_has(&server.seedbed(2, "drift"), &["instance/power", "state", "stopped"]);
        assert_eq!(server.get("/1.0/instances/power")["config"]["volatile.uuid"], uuid);
    });
}

#[test]
fn a_plan_names_the_instances_that_a_profile_reaches_and_restarts_those_that_allow_it() {
    with(|server| {
        server.import_image("tiny");
        let manifest = |value: &str| {
            format!(
                "{BASE}- {{name: app, config: {{environment.MODE: {value}}}}}
instances:
- {{name: willing, image: tiny, profiles: [default, app], state: running, restart: allow}}
- {{name: steady, image: tiny, profiles: [default, app], state: running}}"
            )
        };
        server.apply(&manifest("one"), "");
        let pids = || ["willing", "steady"].map(|name| state(server, name)["pid"].clone());
        let before = pids();
        assert_has(&server.apply(&manifest("two"), ""), &["instance/steady", "instance/willing", "restart"]);
        assert!(pids()[0] != before[0] && pids()[1] == before[1]);
        assert_has(&server.sh("lxc exec willing -- cat /proc/1/environ"), &["MODE=two"]);

        let outdated = |name: &str| needs_restart(server, name);
        assert_eq!((outdated("willing"), outdated("steady")), (false, true));
        server.sh("lxc restart --force steady");
        assert!(!outdated("steady"));
        let (before, limited) = (pids(), manifest("two, limits.kernel.nofile: 999"));
        assert_has(&server.apply(&limited, ""), &["restart needed: steady"]);
        assert!(pids()[0] != before[0] && pids()[1] == before[1] && outdated("steady"));
        server.apply(&limited.replace("running}", "running, restart: allow}"), "");
        assert_has(&server.sh("lxc exec steady -- cat /proc/1/limits"), &["999"]);
        assert!(!outdated("steady"));
    });
}

#[test]
fn an_instance_needs_a_restart_when_its_other_profiles_give_it_another_environment() {
    with(|server| {
        server.import_image("tiny");
        let manifest = |profiles: &str| {
            format!(
                "{BASE}- {{name: app, config: {{environment.MODE: one}}}}
- {{name: label, config: {{user.team: web}}}}
instances: [{{name: heir, image: tiny, profiles: [default, {profiles}], state: running}}]"
            )
        };
        let is_outdated = || needs_restart(server, "heir");
        server.apply(&manifest("app, label"), "");
        assert!(!server.apply(&manifest("app"), "").contains("restart") && !is_outdated());
        for profiles in ["label", "app"] {
            assert_has(&server.apply(&manifest(profiles), ""), &["restart needed"]);
            assert!(is_outdated());
            server.sh("lxc restart --force heir");
            assert!(!is_outdated());
        }
    });
}

#[test]
fn a_new_address_restarts_an_instance_that_allows_it_and_is_named_for_the_others() {
    with(|server| {
        server.import_image("tiny");
        let manifest = |subnet: u8, host: u8| {
            format!(
                "{BASE}- {{name: lan, devices: {{eth0: {{type: nic, network: br0}}}}}}
networks: [{{name: br0, config: {{ipv4.address: 10.5.{subnet}.1/24, ipv6.address: none}}}}]
instances:
- {{name: leasing, image: tiny, profiles: [default, lan], state: running}}
- {{name: resting, image: tiny, profiles: [default, lan], state: stopped}}
- name: fixed
  image: tiny
  state: running
  restart: allow
  devices: {{eth0: {{type: nic, network: br0, ipv4.address: 10.5.{subnet}.{host}}}}}"
            )
        };
        let pids = || ["fixed", "leasing"].map(|name| state(server, name)["pid"].clone());
        let is_outdated = |name: &str| needs_restart(server, name);
        server.apply(&manifest(1, 9), "");
        let first = pids();
        let output = server.apply(&manifest(1, 10), "");
        assert!(!output.contains("restart needed"), "{output}");
        let second = pids();
        assert!(second[0] != first[0] && second[1] == first[1]);
        assert_has(&server.apply(&manifest(2, 10), ""), &["restart needed: leasing"]);
        assert!(pids()[0] != second[0] && pids()[1] == second[1]);
        assert_eq!(["fixed", "leasing", "resting"].map(is_outdated), [false, true, false]);
    });
}

#[test]
fn a_pruning_source_refuses_the_revert_of_renames_until_it_says_where_the_data_is() {
    with(|server| {
        server.import_image("tiny");
        let site = |name: &str, instance: &str, volume: &str| {
            format!(
                "{BASE}storage_volumes: [{{name: {name}, pool: data, delete: allow, {volume}}}]
instances: [{{name: {name}, image: tiny, delete: allow, {instance}}}]"
            )
        };
        let options = "--source site --prune";
        server.apply(&site("first", "", ""), options);
        server.sh("lxc config set first user.kept=yes; lxc storage volume set data first user.kept=yes");
        server.apply(&site("second", "renamed_from: first", "renamed_from: first"), options);
        // With the device, the instance no longer resembles its first declaration.
        let instance = "renamed_from: second, devices: {hidden: {type: none}}";
        server.apply(&site("third", instance, "renamed_from: second"), options);
        assert_has(&server.seedbed(0, "drift"), &["No drift"]);
        assert!(!server.seedbed(0, "export").contains("first"));

        server.write("site.yaml", &site("first", "", ""));
        let shown = server.seedbed(5, &format!("apply site.yaml {options}"));
        assert_has(&shown, &["instance/first looks like instance/third", "renamed_from: data/third"]);
        server.apply(&site("first", "renamed_from: third", "renamed_from: third"), options);
        server.sh("lxc config show first | grep user.kept; lxc storage volume show data first | grep user.kept");
    });
}

#[test]
fn what_a_renamed_instance_no_longer_uses_is_pruned_in_the_same_apply() {
    with(|server| {
        server.import_image("tiny");
        let options = "--source site --prune";
        let instance = "instances: [{name: first, image: tiny, profiles: [default, app]}]";
        server.apply(&format!("{BASE}- {{name: app}}\n{instance}"), options);
        let renamed = "instances: [{name: second, renamed_from: first, image: tiny, profiles: [default]}]";
        server.apply(&format!("{BASE}{renamed}"), options);
        assert!(!server.has("/1.0/profiles/app"));
    });
}

#[test]
fn a_rename_keeps_the_data_and_another_image_needs_permission() {
    with(|server| {
        ["tiny", "newer"].into_iter().for_each(|alias| server.import_image(alias));
        let manifest = format!(
            "{BASE}- {{name: app}}
storage_volumes: [{{name: home, pool: data}}]
instances: [{{name: first, image: tiny, state: running, profiles: [default, app]}}]"
        );
        server.apply(&manifest, "");
        server.sh("lxc exec first -- touch /root/kept; lxc storage volume set data home user.kept=yes");
        let renamed = manifest
            .replace("name: app}", "name: role, renamed_from: app}")
            .replace("default, app]", "default, role]")
            .replace("name: home,", "name: files, renamed_from: home,")
            .replace("name: first,", "name: second, renamed_from: first,");
        server.apply(&renamed, "");
        server.sh("lxc exec second -- ls /root/kept; lxc storage volume show data files | grep user.kept");
        assert!(!server.has("/1.0/profiles/app") && !server.has("/1.0/instances/first"));
        assert_has(&server.seedbed(0, "drift"), &["No drift"]);

        server.write("site.yaml", &renamed.replace("image: tiny", "image: newer"));
        assert_has(&server.seedbed(1, "apply site.yaml"), &["SB061", "rebuild: allow"]);
        let rebuilt = renamed.replace("image: tiny", "image: newer, rebuild: allow");
        server.apply(&rebuilt, "");
        assert_eq!(server.sh("lxc exec second -- cat /etc/alias"), "newer\n");
    });
}

#[test]
fn an_instance_that_does_not_start_has_its_owner_and_is_started_by_the_next_apply() {
    with(|server| {
        server.import_image("tiny");
        let manifest = format!(
            "{BASE}instances: [{{name: late, image: tiny, state: running, devices: {{eth0: {{type: nic, nictype: macvlan, parent: lan9}}}}}}]"
        );
        server.write("site.yaml", &manifest);
        assert_has(
            &server.seedbed(1, "apply site.yaml --source site"),
            &["cannot start instance/late", "lan9", "not done: instance/late"],
        );
        assert_has(
            &server.seedbed(5, "apply site.yaml"),
            &["instance/late belongs to the source `site`", "--release --remote local"],
        );
        for member in 1..=server.members() {
            server.sh_on(member, "ip link add lan9 up type veth peer name lan9-far");
        }
        server.apply(&manifest, "--source site");
        assert_eq!(state(server, "late")["status"], "Running");
    });
}

#[test]
fn an_ephemeral_instance_is_never_stopped_and_so_deleted() {
    with(|server| {
        server.import_image("tiny");
        let manifest = |fields: &str| format!("{BASE}instances: [{{image: tiny, {fields}}}]");
        server.apply(&manifest("name: brief, ephemeral: true, state: running"), "");
        for fields in [
            "name: other, renamed_from: brief, ephemeral: true",
            "name: brief, ephemeral: true, state: stopped",
            "name: brief, state: stopped",
        ] {
            server.write("site.yaml", &manifest(fields));
            assert_has(&server.seedbed(1, "apply site.yaml"), &["SB085", "deletes an ephemeral instance"]);
            assert_eq!(state(server, "brief")["status"], "Running");
        }
        server.apply(&manifest("name: brief, state: running"), "");
        server.apply(&manifest("name: brief, state: stopped"), "");
        assert_eq!(state(server, "brief")["status"], "Stopped");
    });
}

#[test]
fn an_instance_whose_restart_has_failed_runs_again_with_the_last_good_manifest() {
    with(|server| {
        server.import_image("tiny");
        for (name, power) in [("declared", "state: running,"), ("free", "")] {
            let manifest = |config: &str| {
                format!(
                    "{BASE}instances: [{{name: {name}, image: tiny, {power} restart: allow, config: {{{config}}}}}]"
                )
            };
            server.apply(&manifest(""), "");
            server.sh(&format!("lxc start {name} || true"));
            server.write("site.yaml", &manifest("raw.lxc: lxc.hook.pre-start=/bin/false"));
            assert_has(
                &server.seedbed(1, "apply site.yaml"),
                &["cannot restart", &format!("changed in part: instance/{name}")],
            );
            assert_has(&server.seedbed(4, "status"), &["could not start it again"]);
            assert_has(&server.seedbed(1, "apply site.yaml"), &["cannot start"]);
            server.apply(&manifest(""), "");
            assert_eq!(state(server, name)["status"], "Running");
            assert_eq!(server.get(&format!("/1.0/instances/{name}"))["config"]["raw.lxc"], Value::Null);
            server.seedbed(0, "status");
        }
    });
}

#[test]
fn an_instance_has_its_earlier_power_after_a_failed_rebuild() {
    with(|server| {
        server.import_image("tiny");
        let manifest = |image: &str| format!("{BASE}instances: [{{name: idle, image: '{image}', rebuild: allow}}]");
        server.apply(&manifest("tiny"), "");
        server.write("site.yaml", &manifest("https://10.86.0.1:9#none"));
        assert_has(&server.seedbed(1, "apply site.yaml"), &["cannot rebuild"]);
        server.apply(&manifest("tiny"), "");
        assert_eq!(state(server, "idle")["status"], "Stopped");
        if server.is_incus {
            server.sh("lxc start idle");
            server.write(
                "site.yaml",
                &manifest("https://10.86.0.1:9#none").replace("rebuild:", "config: {user.a: b}, rebuild:"),
            );
            assert_has(&server.seedbed(1, "apply site.yaml"), &["cannot rebuild", "has been started again"]);
            assert_eq!(state(server, "idle")["status"], "Running");
            assert_has(&server.seedbed(2, "plan site.yaml"), &["is rebuilt"]);
        }
    });
}
