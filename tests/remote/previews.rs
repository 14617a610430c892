//! What the commands that change nothing say, beside what the server then does.

use crate::server::{Server, assert_has, with};

const POOLS: &str = "storage_pools: [{name: data, driver: dir}, {name: fast, driver: dir}]\n";

fn dialect(server: &Server) -> &'static str {
    if server.is_incus { "remote-incus" } else { "remote-lxd" }
}

#[test]
fn a_plan_against_a_base_refuses_the_root_disks_that_a_plan_for_the_server_refuses() {
    with(|server| {
        server.import_image("tiny");
        let manifest = |of_profile: &str, own: &str| {
            format!(
                "{POOLS}profiles: [{{name: default, devices: {{{of_profile}}}}}]
instances: [{{name: app, image: tiny, restart: allow, devices: {{{own}}}}}]"
            )
        };
        let [data, fast] = ["data", "fast"].map(|pool| format!("root: {{type: disk, path: /, pool: {pool}}}"));
        let inherited = manifest(&data, "");
        let own = manifest(&data, &data);
        for (base, changed, code) in [
            (&inherited, manifest(&fast, ""), 1),
            (&inherited, manifest("", ""), 1),
            (&inherited, manifest(&data, &fast), 1),
            (&inherited, manifest("", &data), 2),
            (&inherited, manifest(&fast, &data), 2),
            (&own, manifest(&data, &fast), 2),
        ] {
            server.apply(base, "");
            server.write("base.yaml", base);
            server.write("site.yaml", &changed);
            let on_server = server.seedbed(code, "plan site.yaml");
            let (found, offline) =
                server.try_on(1, &format!("seedbed plan site.yaml --base base.yaml --dialect {}", dialect(server)));
            assert_eq!(found, code, "{changed}\n{offline}");
            assert_eq!(offline.contains("SB080"), on_server.contains("SB080"), "{offline}\n{on_server}");
        }
    });
}

#[test]
fn against_takes_the_sections_of_seedbed_from_a_site_and_from_a_remote_dialect() {
    with(|server| {
        server.import_image("tiny");
        let product = if server.is_incus { "incus" } else { "lxd" };
        let manifest = |key: &str| {
            format!(
                "{POOLS}profiles: [{{name: default, devices: {{root: {{type: disk, path: /, pool: data}}}}}}]
instances: [{{name: app, image: tiny, config: {{{key}: 'true'}}}}]"
            )
        };
        server.sh("mkdir site");
        server.write(".seedbed.yaml", &format!("sites: [{{name: home, layers: [site], product: {product}}}]"));
        let validate =
            |arguments: &str| server.try_on(1, &format!("seedbed validate {arguments} --against $PWD/node1"));
        for arguments in ["--site home".to_owned(), format!("site --dialect {}", dialect(server))] {
            server.write("site/all.yaml", &manifest("boot.autostart"));
            let (code, output) = validate(&arguments);
            assert_eq!(code, 0, "{output}");
            // Only the current release of the other product has this key.
            let unknown = if server.is_incus { "security.devlxd" } else { "security.guestapi" };
            server.write("site/all.yaml", &manifest(unknown));
            let (code, output) = validate(&arguments);
            assert!(code == 1 && output.contains(unknown), "{output}");
        }
        server.write("site/all.yaml", &manifest("boot.autostart"));
        server.sh("rm .seedbed.yaml");
        assert_has(&validate("site").1, &["SB174"]);
    });
}

#[test]
fn no_number_in_a_plan_or_a_status_depends_on_the_value_of_a_secret() {
    with(|server| {
        server.write("key", "hush-file");
        let manifest = |cpus: u32| {
            let secrets =
                format!("environment.API_TOKEN: hush-text, user.plain: 'file:{}'", server.path("key").display());
            format!("profiles: [{{name: web, config: {{limits.cpu: '{cpus}', {secrets}}}}}]")
        };
        server.apply(&manifest(1), "");
        server.write("site.yaml", &manifest(2));
        let numbers_with = |settings: &str| {
            server.sh(&format!("lxc profile set web {settings}"));
            let read = |arguments: &str| -> serde_json::Value {
                let (_, output) = server.try_on(1, &format!("seedbed --remote local {arguments} -f json 2>/dev/null"));
                serde_json::from_str(&output).expect("a document")
            };
            let plan = read("plan site.yaml");
            let status = read("status profile/web");
            [&plan["digest"], &plan["changes"][0]["precondition"], &status["objects"][0]["generation"]].map(|number| {
                assert!(!number.is_null(), "{plan}\n{status}");
                number.clone()
            })
        };
        let first = numbers_with("environment.API_TOKEN=one user.plain=one");
        assert_eq!(numbers_with("environment.API_TOKEN=two user.plain=two"), first);
        let changed = numbers_with("user.other=three");
        assert!(changed.iter().zip(&first).all(|(after, before)| after != before), "{changed:?}");
    });
}

#[test]
fn an_export_leaves_out_the_values_that_may_have_a_password_and_its_apply_keeps_them() {
    with(|server| {
        assert!(!server.seedbed(0, "export").contains("--show-secrets"));
        server
            .sh("lxc profile set default user.database=postgres://app:hush@db/app environment.PW=hush user.note=plain");
        server.sh("printf '#cloud-config\\npassword: hush\\n' | lxc profile set default cloud-init.user-data -");
        server.sh("lxc project set default user.mirror=https://app:hush@mirror.example.org");
        let (code, said) = server.try_on(1, "seedbed --remote local export >all.yaml");
        assert_eq!(code, 0, "{said}");
        assert_has(&said, &["4 values", "`user.database` of profile/default", "`environment.PW`", "user-data"]);
        assert!(!said.contains("hush") && !said.contains("user.note"), "{said}");
        assert_has(&server.read("all.yaml"), &["user.note: plain"]);
        server.seedbed(0, "export --directory repository");
        server.sh("seedbed --remote local export --format json >all.json; ! grep -r hush all.yaml all.json repository");

        server.sh("seedbed --remote local export --show-secrets >whole.yaml");
        assert_eq!(server.read("whole.yaml").matches("hush").count(), 4);

        let stored = || server.sh("lxc profile show default; lxc project show default").matches("hush").count();
        for manifest in ["all.yaml", "all.yaml", "whole.yaml"] {
            server.seedbed(0, &format!("apply {manifest}"));
            assert_eq!(stored(), 4, "{manifest}");
        }
        server.sh("seedbed --remote local export >again.yaml; ! grep hush again.yaml");
        server.seedbed(0, "apply again.yaml");
        server.sh("seedbed --remote local export profiles >profiles.yaml; ! grep hush profiles.yaml");
        server.seedbed(0, "apply profiles.yaml");
        assert_eq!(stored(), 4);
    });
}

#[test]
fn an_instance_that_a_plan_stops_needs_no_restart() {
    with(|server| {
        server.import_image("tiny");
        let manifest = |state: &str, privileged: bool| {
            format!(
                "{POOLS}profiles: [{{name: default, devices: {{root: {{type: disk, path: /, pool: data}}}}}}]
instances: [{{name: app, image: tiny, state: {state}, config: {{security.privileged: '{privileged}'}}}}]"
            )
        };
        server.apply(&manifest("running", false), "");
        for (state, needs_restart) in [("running", true), ("stopped", false)] {
            server.write("site.yaml", &manifest(state, true));
            let plan = server.seedbed(2, "plan site.yaml");
            assert_eq!(plan.contains("restart needed"), needs_restart, "{plan}");
        }
    });
}
