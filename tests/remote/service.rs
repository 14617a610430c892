//! Files, health checks, order and counts on a server.

use crate::server::{Server, assert_has, with};

fn site(text: &str, more: &str) -> String {
    format!(
        "storage_pools: [{{name: data, driver: dir}}]
profiles: [{{name: default, devices: {{root: {{type: disk, path: /, pool: data}}}}}}]
instances:
- {{name: svc-proxy, image: tiny, state: running, after: [svc-web]}}
- name: svc-web
  count: 2
  image: tiny
  state: running
  health: {{exec: [grep, good, /etc/app/conf], failures: 1, grace: 0s, timeout: 1m}}
  files:
    /etc/app/conf: {{content: {text}, on_change: [sh, -c, 'cat /etc/app/conf >>/reloads']}}
    /etc/app/key: {{secret: hush-key, uid: 7}}
    {more}"
    )
}

#[test]
fn files_are_written_repaired_and_deleted() {
    with(|server| {
        server.import_image("tiny");
        let (mut shown, inside) =
            (String::new(), |script: &str| server.sh(&format!("lxc exec svc-web-1 -- sh -c '{script}'")));
        shown += &server.apply(&site("good1", "/extra: {content: x, delete: allow}"), "");
        assert_eq!(inside("stat -c %u:%a /etc/app/key; cat /extra; ls /reloads 2>/dev/null; true"), "7:600\nx");
        assert!(
            !server
                .sh("seedbed --remote local export >all.yaml; seedbed --remote local plan all.yaml || true")
                .contains("to change")
        );
        shown += &server.apply(&site("good2", ""), "");
        assert_has(&shown, &["good1", "good2"]);
        assert_eq!(inside("cat /reloads /extra 2>/dev/null; true"), "good2");

        inside("echo hush-guest >/etc/app/conf; chmod 644 /etc/app/key");
        shown += &server.seedbed(2, "drift");
        assert_has(&shown, &["files./etc/app/conf"]);
        shown += &server.apply(&site("good2", ""), "");
        assert_eq!(inside("stat -c %a /etc/app/key; cat /etc/app/conf"), "600\ngood2");
        server.seedbed(0, "drift");
        inside("echo hush-guest >/etc/app/key");
        shown += &server.seedbed(2, "drift");
        assert_has(&shown, &["files./etc/app/key.secret"]);
        shown += &server.apply(&site("good2", ""), "");
        server.seedbed(0, "drift");
        server.write(
            "renamed.yaml",
            &site("good2", "").replace("svc-web\n  count: 2", "svc-web\n  renamed_from: svc-web-1"),
        );
        assert!(!server.seedbed(2, "plan renamed.yaml").contains("files./"));
        shown += &server.get("/1.0/profiles/seedbed-inventory").to_string();
        assert!(!shown.contains("hush-"), "{shown}");
    });
}

#[test]
fn a_plan_warns_of_a_file_that_a_mount_may_hide() {
    with(|server| {
        server.import_image("tiny");
        server.write("hidden.yaml", &site("good", "/tmp/setup.sh: {content: x}"));
        let plan = server.seedbed(2, "plan hidden.yaml");
        assert_has(&plan, &["! instance/svc-web-1: a mount on /tmp/ may hide /tmp/setup.sh"]);
        assert!(!plan.contains("may hide /etc"), "{plan}");
    });
}

#[test]
fn an_unhealthy_instance_holds_back_the_others_until_it_is_corrected() {
    with(|server| {
        server.import_image("tiny");
        server.write("bad.yaml", &site("bad", ""));
        assert_has(&server.seedbed(1, "apply bad.yaml"), &["the health check of instance/svc-web-1 fails"]);
        assert!(!server.has("/1.0/instances/svc-proxy"));
        server.apply(&site("good", ""), "");
        for _ in 0..2 {
            assert_has(&server.seedbed(1, "apply bad.yaml"), &["`grep` exited with 1"]);
            assert_eq!(server.sh("lxc exec svc-web-2 -- cat /etc/app/conf"), "good");
        }
        server.seedbed(4, "status");
        server.apply(&site("good", ""), "");
        server.seedbed(0, "status");
    });
}

#[test]
fn the_client_rolls_back_a_failed_trial_with_its_files() {
    with(|server| {
        server.import_image("tiny");
        server.apply(&site("good", ""), "");
        server.sh("lxc exec svc-web-1 -- sh -c 'printf mine >/own'");
        server.write("bad.yaml", &site("bad", "/own: {content: declared}\n    /new: {content: new}"));
        assert_has(&server.seedbed(1, "apply bad.yaml --rollback"), &["the apply was rolled back"]);
        assert_eq!(server.sh("lxc exec svc-web-1 -- sh -c 'cat /reloads /own; test ! -e /new'"), "badgoodmine");
        server.seedbed(0, "status");

        server.write("bad.yaml", &site("good2", "").replace("cat /etc/app/conf >>/reloads", "exit 3"));
        assert_has(&server.seedbed(1, "apply bad.yaml --rollback"), &["the apply was rolled back"]);
        assert_eq!(server.sh("lxc exec svc-web-1 -- cat /reloads"), "badgoodgood");

        server.apply(&site("good", "/new: {content: new}"), "");
        assert_has(&server.seedbed(0, "rollback"), &["the rollback deletes /new"]);
        server.seedbed(0, "rollback");
        server.apply(&site("good", ""), "");
        assert_eq!(server.sh("lxc exec svc-web-1 -- cat /new"), "new");
    });
}

#[test]
fn a_pruned_instance_survives_a_check_that_fails_after_its_first_good_probes() {
    // The check passes twice after /late has appeared: when the trial begins, and once the database is stopped.
    const CLIENT: &str = "storage_pools: [{name: data, driver: dir}]
profiles: [{name: default, devices: {root: {type: disk, path: /, pool: data}}}]
instances:
- name: late-client
  image: tiny
  state: running
  health:
    exec: [sh, -c, 'test ! -e /late || { echo >>/late; test $(wc -l </late) -le 2; }']
    interval: 1s
    timeout: 1m
    failures: 1
";
    with(|server| {
        server.import_image("tiny");
        server.apply(&format!("{CLIENT}- {{name: late-db, image: tiny, delete: allow}}"), "--source site --prune");
        server.sh("echo orders | lxc file push - late-db/orders; lxc exec late-client -- touch /late");
        server.write("site.yaml", CLIENT);
        let said = server.seedbed(1, "apply site.yaml --source site --prune --rollback");
        assert_has(&said, &["the apply was rolled back", "the health check of instance/late-client fails"]);
        assert_eq!(server.sh("lxc file pull late-db/orders -"), "orders\n");
    });
}

#[test]
fn a_rollback_restores_a_file_that_is_no_longer_declared() {
    with(|server| {
        server.import_image("tiny");
        server.apply(&site("good", ""), "");
        server.sh("lxc exec svc-web-1 -- sh -c 'printf mine >/own'");
        server.apply(&site("good", "/own: {content: declared}\n    /new: {content: new}"), "");
        server.apply(&site("good", ""), "");
        server.seedbed(0, "rollback 1");
        assert_eq!(server.sh("lxc exec svc-web-1 -- sh -c 'cat /own; test ! -e /new'"), "mine");
    });
}

#[test]
fn all_instances_that_share_a_volume_run_the_command_of_its_file() {
    with(|server| {
        server.import_image("tiny");
        for text in ["one", "two"] {
            let shared = format!(
                "/srv/conf: {{content: {text}, on_change: [sh, -c, 'cat /srv/conf >/loaded']}}
  devices: {{v: {{type: disk, path: /srv, pool: data, source: v}}}}
storage_volumes: [{{name: v, pool: data}}]"
            );
            server.apply(&site("good", &shared), "");
        }
        assert_eq!(server.sh("for n in 1 2; do lxc exec svc-web-$n -- cat /loaded; done"), "twotwo");
    });
}

#[test]
fn a_rejected_set_shows_in_status_until_another_one_is_applied() {
    with(|server| {
        server.import_image("tiny");
        for (text, applied, status) in [("good", 0, 0), ("bad", 1, 4), ("good", 0, 0)] {
            server.write("set.yaml", &site(text, ""));
            server.seedbed(applied, "watch set.yaml --once --rollback");
            assert_eq!(server.seedbed(status, "status").contains("it was rolled back"), status == 4);
            assert!(!server.seedbed(0, "export").contains("sources:"));
        }
    });
}

#[test]
fn ports_are_probed_from_inside() {
    with(|server| {
        server.import_image("tiny");
        let with_check = |check: &str| {
            let init =
                r##"/sbin/init: {mode: "0755", content: "#!/bin/sh\nip link set lo up\nexec httpd -f -h /etc/app\n"}"##;
            site("good", init)
                .replace("exec: [grep, good, /etc/app/conf], failures: 1", &format!("{check}, failures: 5"))
        };
        server.apply(&with_check("http: {path: /conf}"), "");
        // The directory is redirected to `/sub/`, which has no index.
        server.sh("for n in 1 2; do lxc exec svc-web-$n -- mkdir /etc/app/sub; done");
        server.apply(&with_check("http: {path: /sub}"), "");
        server.apply(&with_check("tcp: 80"), "");
        for (check, cause) in [("http: {path: /missing}", "404"), ("tcp: 81", "port 81 accepts no connection")] {
            server.write("bad.yaml", &with_check(check));
            assert_has(&server.seedbed(1, "apply bad.yaml"), &[cause]);
        }
    });
}

#[test]
fn the_command_of_a_file_in_a_frozen_instance_runs_when_that_is_resumed() {
    with(|server| {
        server.import_image("tiny");
        let manifest = |state: &str, text: &str| {
            format!(
                "storage_pools: [{{name: data, driver: dir}}]
instances:
- name: svc-frozen
  image: tiny
  state: {state}
  devices: {{root: {{type: disk, path: /, pool: data}}}}
  files: {{/conf: {{content: {text}, on_change: [sh, -c, 'cat /conf >>/reloads']}}}}"
            )
        };
        server.apply(&manifest("frozen", "old"), "");
        server.apply(&manifest("frozen", "new"), "");
        server.seedbed(0, "plan site.yaml");
        server.apply(&manifest("running", "new"), "");
        assert_eq!(server.sh("lxc exec svc-frozen -- cat /reloads"), "new");
    });
}

#[test]
fn the_files_of_a_stopped_instance_reach_its_new_root() {
    let Some(server) = Server::start_as("incus-1") else { return };
    ["tiny", "newer"].into_iter().for_each(|alias| server.import_image(alias));
    let site = |image: &str| {
        format!(
            "storage_pools: [{{name: data, driver: dir}}]
profiles: [{{name: default, devices: {{root: {{type: disk, path: /, pool: data}}}}}}]
instances: [{{name: svc-idle, image: {image}, rebuild: allow, files: {{/etc/app/conf: {{content: good}}}}}}]"
        )
    };
    server.apply(&site("tiny"), "");
    server.apply(&site("newer"), "");
    assert_eq!(server.sh("lxc start svc-idle; lxc exec svc-idle -- cat /etc/alias /etc/app/conf"), "newer\ngood");
}

#[test]
#[ignore = "waits for the timers of the server: make test-remote"]
fn an_apply_outlasts_a_file_server_that_has_lost_its_socket() {
    let Some(server) = Server::start_as("incus-1") else { return };
    server.import_image("tiny");
    let site = |text: &str| {
        format!(
            "storage_pools: [{{name: data, driver: dir}}]
profiles: [{{name: default, devices: {{root: {{type: disk, path: /, pool: data}}}}}}]
instances: [{{name: svc-lost, image: tiny, state: running, files: {{/etc/app/conf: {{content: {text}}}}}}}]"
        )
    };
    server.apply(&site("one"), "");
    server.sh("lxc file pull svc-lost/etc/app/conf -; rm node1/run/svc-lost/forkfile.sock");
    assert_has(&server.seedbed(4, "drift"), &["cannot read its file /etc/app/conf", "Drift is unknown"]);
    assert_has(&server.apply(&site("two"), ""), &["the server cannot read /etc/app/conf", "to release the root"]);
    assert_eq!(server.sh("lxc exec svc-lost -- cat /etc/app/conf"), "two");
}

#[test]
fn a_new_hardware_address_restarts_the_instance_or_says_that_it_has_to() {
    with(|server| {
        server.import_image("tiny");
        let site = |last: u8, restart: &str| {
            format!(
                "storage_pools: [{{name: data, driver: dir}}]
instances:
- name: svc-mac
  image: tiny
  state: running
  config: {{volatile.eth0.hwaddr: '02:00:00:aa:bb:0{last}'}}
  devices: {{root: {{type: disk, path: /, pool: data}}, eth0: {{type: nic, nictype: p2p}}}}
  {restart}"
            )
        };
        server.apply(&site(1, "restart: allow"), "");
        server.apply(&site(2, "restart: allow"), "");
        assert_has(&server.sh("lxc exec svc-mac -- ip link show eth0"), &["bb:02"]);
        server.write("site.yaml", &site(3, ""));
        assert_has(&server.seedbed(2, "plan site.yaml --format json"), &["restart_needed"]);
    });
}

#[test]
fn a_plan_names_a_virtual_machine_and_the_form_of_an_image_of_a_registry() {
    with(|server| {
        server.import_image("tiny");
        server.apply("storage_pools: [{name: data, driver: dir}]", "");
        server.sh("lxc profile device add default root disk path=/ pool=data");
        server.write("site.yaml", "instances: [{name: vm, image: tiny, type: virtual-machine}]");
        let has_machines = server.get("/1.0")["environment"]["driver"] != "lxc";
        let is_refused = !has_machines && server.get("/1.0")["environment"]["server_clustered"] == false;
        let plan = server.seedbed(if is_refused { 1 } else { 2 }, "plan site.yaml");
        assert_has(&plan, &["virtual-machine"]);
        assert_eq!(plan.contains("cannot run virtual machines"), is_refused, "{plan}");
        server.write("site.yaml", "instances: [{name: db, image: 'docker:mysql'}]");
        assert_has(&server.seedbed(1, "plan site.yaml"), &["oci://"]);
    });
}

#[test]
fn a_changed_check_is_planned_and_tried() {
    with(|server| {
        server.import_image("tiny");
        server.apply(&site("good", ""), "");
        server.write("wrong.yaml", &site("good", "").replace("grep, good", "grep, typo"));
        assert_has(&server.seedbed(2, "plan wrong.yaml"), &["health", "typo"]);
        assert_has(&server.seedbed(1, "apply wrong.yaml --rollback"), &["rolled back"]);
        server.write("good.yaml", &site("good", ""));
        server.seedbed(0, "plan good.yaml");
    });
}

#[test]
fn no_rollback_confuses_the_file_of_a_new_disk_with_that_of_the_root() {
    with(|server| {
        server.import_image("tiny");
        let app = |more: &str, disk: &str| {
            format!(
                "storage_pools: [{{name: data, driver: dir}}]
storage_volumes: [{{name: v, pool: data}}]
instances: [{{name: svc-disks, image: tiny, state: running, devices: {{root: {{type: disk, path: /, pool: data}}, {disk}}}, {more}}}]"
            )
        };
        let (file, disk) = ("files: {/srv/own: {content: new}}", "v: {type: disk, path: /srv, pool: data, source: v}");
        let inside = |script: &str| server.sh(&format!("lxc exec svc-disks -- sh -c '{script}'"));
        for (disk, text) in [(disk, "volume"), ("", "root")] {
            server.apply(&app("", disk), "");
            inside(&format!("mkdir -p /srv; echo -n {text} >/srv/own"));
        }
        server.write("both.yaml", &app(file, disk));
        assert_has(&server.seedbed(2, "plan both.yaml"), &["is kept as /srv/.own.replaced-"]);
        assert_has(&server.seedbed(1, "apply both.yaml --rollback"), &["the same apply attaches its disk"]);
        server.apply(&app("", disk), "");
        assert_eq!(inside("cat /srv/own"), "volume");
        server.apply(&app(file, disk), "");
        server.seedbed(0, "rollback 4");
        assert_eq!(inside("cat /srv/own"), "root");

        server.apply(&app(file, disk), "");
        server.sh("lxc config device remove svc-disks v");
        inside("echo -n later >/srv/own");
        assert_has(&server.seedbed(0, "rollback"), &["/srv/own is not rolled back"]);
        assert_eq!(inside("cat /srv/own"), "later");

        server.apply(&app("", disk), "");
        inside("echo -n precious >/srv/own; rm -f /srv/.own.*");
        server.apply(&app("", ""), "");
        server.apply(&app(file, disk), "");
        assert_eq!(inside("cat /srv/own /srv/.own.replaced-*"), "newprecious");

        inside("echo -n dear >/srv/own; rm /srv/.own.*");
        server.sh("lxc delete --force svc-disks");
        server.apply(&app(file, disk), "");
        assert_eq!(inside("cat /srv/own /srv/.own.replaced-*"), "newdear");
    });
}

#[test]
fn the_rollback_of_a_rebuild_deletes_its_new_file_from_a_volume() {
    let Some(server) = Server::start_as("incus-1") else { return };
    ["tiny", "newer"].into_iter().for_each(|alias| server.import_image(alias));
    for (image, files) in [("tiny", ""), ("newer", "/srv/new: {content: x}")] {
        let site = format!(
            "storage_pools: [{{name: data, driver: dir}}]
storage_volumes: [{{name: v, pool: data}}]
instances:
- {{name: svc-rebuilt, image: {image}, rebuild: allow, state: running, files: {{{files}}},
   devices: {{root: {{type: disk, path: /, pool: data}}, v: {{type: disk, path: /srv, pool: data, source: v}}}}}}"
        );
        server.apply(&site, "");
    }
    server.seedbed(0, "rollback");
    assert_eq!(server.sh("lxc exec svc-rebuilt -- sh -c 'test ! -e /srv/new && cat /etc/alias'"), "tiny\n");
}

#[test]
fn the_inventory_has_a_command_encrypted_and_another_client_runs_it() {
    with(|server| {
        server.import_image("tiny");
        server.apply(&site("good", "/own: {content: x, delete: allow, on_change: [sh, -c, 'echo hush >>/ran']}"), "");
        assert!(!server.get("/1.0/profiles/seedbed-inventory").to_string().contains("hush"));
        server.write("site.yaml", &site("good", ""));
        server.sh("SEEDBED_CONF=$PWD/other seedbed --remote local apply site.yaml");
        assert_eq!(server.sh("lxc exec svc-web-1 -- sh -c 'test ! -e /own && cat /ran'"), "hush\n");
    });
}
