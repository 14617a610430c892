//! The drift of secrets and of merged values. No record on the server lets a reader test a guess for a secret.

use serde_json::Value;

use crate::server::{Server, assert_has, eventually, with};

const RECORD: &str = "seedbed-inventory user.seedbed.record";

const BASE: &str = "storage_pools: [{name: data, driver: dir}]
profiles:
- {name: default, devices: {root: {type: disk, path: /, pool: data}}}";

/// A profile with one secret as text, and one that only its reference marks.
fn profile(server: &Server, token: &str) -> String {
    let reference = format!("'file:{}'", server.path("key").display());
    format!("{{name: web, config: {{environment.API_TOKEN: {token}, user.plain: {reference}}}}}")
}

/// Runs `seedbed` as a client with another configuration directory, as a colleague or a new job.
#[track_caller]
fn as_other_client(server: &Server, code: i32, arguments: &str) -> String {
    let (found, output) = server.try_on(1, &format!("SEEDBED_CONF=$PWD/other seedbed --remote local {arguments}"));
    assert_eq!(found, code, "seedbed {arguments}\n{output}");
    output
}

fn inventory(server: &Server) -> Value {
    serde_json::from_str(&server.sh(&format!("lxc profile get {RECORD}"))).expect("an inventory")
}

fn store_inventory(server: &Server, inventory: &Value) {
    server.write("record.json", &inventory.to_string());
    server.sh(&format!("lxc profile set {RECORD}=\"$(cat record.json)\""));
}

#[test]
fn a_secret_that_was_changed_by_hand_is_drift() {
    with(|server| {
        server.write("key", "hush-file");
        let manifest = |token: &str| format!("profiles: [{}]", profile(server, token));
        server.apply(&manifest("hush-first"), "");
        assert_eq!(server.seedbed(0, "drift").trim(), "No drift at revision 1");

        for name in ["environment.API_TOKEN", "user.plain"] {
            server.sh(&format!("lxc profile set web {name}=hush-manual"));
            for (code, arguments) in [(2, "drift -q"), (2, "drift site.yaml"), (2, "drift -f json"), (0, "status")] {
                let output = server.seedbed(code, arguments);
                assert!(output.contains(name) && !output.contains("hush"), "{output}");
            }
            assert_has(&server.seedbed(0, "status --problems"), &["Drifted"]);
            server.apply(&manifest("hush-first"), "");
            server.seedbed(0, "drift");
        }

        assert_has(&server.seedbed(0, "history -f json"), &["\"is_repair\": true"]);

        // A change in the files is no drift, and a rollback restores the digest with the value.
        server.write("site.yaml", &manifest("hush-second"));
        server.seedbed(0, "drift site.yaml");
        server.apply(&manifest("hush-second"), "");
        server.seedbed(0, "rollback");
        assert_eq!(server.sh("lxc profile get web environment.API_TOKEN").trim(), "hush-first");
        server.seedbed(0, "drift");

        // The files get the value that was set by hand, so the apply has nothing to write.
        server.sh("lxc profile set web environment.API_TOKEN=hush-third");
        server.seedbed(2, "drift");
        assert_has(&server.apply(&manifest("hush-third"), ""), &["nothing to change"]);
        server.seedbed(0, "drift");
        assert!(!inventory(server).to_string().contains("hush"));
    });
}

#[test]
fn every_administrator_compares_the_secrets_that_have_a_digest() {
    with(|server| {
        server.write("key", "hush-file");
        server.apply(&format!("profiles: [{}]", profile(server, "hush-text")), "");
        assert_eq!(as_other_client(server, 0, "drift").trim(), "No drift at revision 1");
        server.sh("lxc profile set web user.plain=hush-manual");
        let output = as_other_client(server, 2, "drift");
        assert!(output.contains("user.plain") && !output.contains("hush"), "{output}");
        as_other_client(server, 0, "apply site.yaml");
        server.seedbed(0, "drift");
        server.sh("test ! -e other/history.key; test ! -e .config/seedbed/history.key");
        let key = server.sh("lxc config get user.seedbed.key");
        for command in ["export", "status -f json", "plan site.yaml -f json"] {
            assert!(key.len() > 64 && !server.seedbed(0, command).contains(key.trim()), "{command}");
        }

        // The digests are of a key that is gone.
        server.sh("lxc config unset user.seedbed.key");
        assert_has(&server.seedbed(0, "status -q"), &["warning: 2 secrets not compared", "another client's key"]);
        assert!(!server.seedbed(0, "status profile/default").contains("not compared"));
        assert_has(&server.seedbed(4, "drift -f json"), &["uncompared_secrets", "other-key"]);
        assert_has(&server.seedbed(0, "apply site.yaml"), &["nothing to change"]);
        as_other_client(server, 0, "drift");

        // Earlier releases record no digests of secrets.
        let mut record = inventory(server);
        record["objects"]["profile/web"].as_object_mut().expect("an entry").remove("secrets").expect("digests");
        store_inventory(server, &record);
        assert_has(&server.seedbed(4, "drift"), &["no digest yet", "seedbed apply PATH"]);
        assert_has(&server.seedbed(0, "apply site.yaml"), &["nothing to change"]);
        server.seedbed(0, "drift");
        assert_eq!(inventory(server)["revision"], record["revision"]);
    });
}

/// The digest without a key that release 0e951351 records for a value.
fn whole_digest(server: &Server, name: &str, value: &str) -> String {
    server.write("digested", &serde_json::json!([name, value]).to_string());
    server.sh("sha256sum digested")[..16].to_owned()
}

#[test]
fn a_password_within_a_value_has_only_a_keyed_digest() {
    with(|server| {
        server.import_image("tiny");
        let url = |password: &str| format!("postgres://app:{password}@db/app");
        let manifest = |password: &str| {
            let data = format!(r##""#cloud-config\nlocale: C\npassword: {password}\n""##);
            let config = format!("{{user.db: '{}', cloud-init.user-data: {data}}}", url(password));
            let files = format!(r#"{{/etc/app.conf: {{content: "port=80\npassword={password}\n"}}}}"#);
            format!(
                "{BASE}\n- {{name: web, config: {config}}}\ninstances: [{{name: app, image: tiny, files: {files}}}]"
            )
        };
        let digests = || {
            let objects = &inventory(server)["objects"];
            [objects["profile/web"]["digests"].clone(), objects["instance/app"]["digests"].clone()]
        };
        let generation = || {
            let status: Value = serde_json::from_str(&server.seedbed(0, "status profile/web -f json")).expect("JSON");
            status["objects"][0]["generation"].as_u64().expect("a generation")
        };
        server.apply(&manifest("hush-1"), "");
        let (first_digests, first_generation) = (digests(), generation());
        server.apply(&manifest("hush-2"), "");
        assert_eq!((digests(), generation()), (first_digests, first_generation));
        server.seedbed(0, "drift");
        // The new password was no repair, so it can be rolled back.
        server.seedbed(0, "rollback");
        assert_eq!(server.sh("lxc profile get web user.db").trim(), url("hush-1"));
        server.seedbed(0, "drift");
        server.write("site.yaml", &manifest("hush-1"));

        server.sh(&format!("lxc profile set web user.db={}", url("hush-manual")));
        server.sh(r"printf 'port=80\npassword=hush-manual\n' | lxc file push - app/etc/app.conf");
        for output in [server.seedbed(2, "drift"), as_other_client(server, 2, "drift site.yaml")] {
            assert_has(&output, &["config.user.db", "files./etc/app.conf"]);
            assert!(!output.contains("hush") && !output.contains("user-data"), "{output}");
        }
        assert!(!server.apply(&manifest("hush-1"), "").contains("hush"));

        // The digest without a key shows every change outside of the secret parts.
        server.sh("lxc profile set web user.db=postgres://app:hush-1@other/app");
        assert_has(&as_other_client(server, 2, "drift"), &["config.user.db"]);
        server.apply(&manifest("hush-1"), "");

        // The digest of an earlier release is compared whole, until an apply replaces it.
        let released = whole_digest(server, "user.db", &url("hush-1"));
        let mut record = inventory(server);
        record["objects"]["profile/web"]["digests"]["config"]["user.db"] = released.as_str().into();
        store_inventory(server, &record);
        as_other_client(server, 0, "drift");
        assert_has(&server.apply(&manifest("hush-1"), ""), &["nothing to change"]);
        assert!(!inventory(server).to_string().contains(&released));
        server.seedbed(0, "drift");
    });
}

#[test]
fn a_check_runs_again_when_only_its_secret_has_changed() {
    with(|server| {
        server.import_image("tiny");
        let manifest = |token: &str| {
            let health = format!("{{exec: [sh, -c, 'token={token}; echo $token >/used']}}");
            format!("{BASE}\ninstances: [{{name: checked, image: tiny, state: running, health: {health}}}]")
        };
        for token in ["hush-1", "hush-2"] {
            assert!(!server.apply(&manifest(token), "").contains("hush"));
            assert_eq!(server.sh("lxc exec checked -- cat /used").trim(), token);
        }
        as_other_client(server, 0, "plan site.yaml");
    });
}

#[test]
fn an_apply_accepts_the_stored_value_of_a_secret_that_is_listed_without_one() {
    with(|server| {
        let manifest = "profiles: [{name: web, secrets: [user.licence]}, {name: other}]";
        server.sh("lxc profile create web; lxc profile set web user.licence=hush-first");
        server.apply(manifest, "");
        server.sh("lxc profile set web user.licence=hush-manual");
        server.seedbed(0, "apply site.yaml --only profile/other");
        server.seedbed(2, "drift");
        server.apply(manifest, "");
        server.seedbed(0, "drift");
    });
}

#[test]
fn drift_is_compared_with_merged_values() {
    with(|server| {
        let manifest = |policy: &str, config: &str, disk: &str| {
            format!("profiles: [{{name: web, {policy} config: {{{config}}}, devices: {{d: {{type: disk, {disk}}}}}}}]")
        };
        server.write("other.yaml", "profiles: [{name: other}]");
        for (policy, option) in [("", "--merge"), ("apply: merge,", "")] {
            server
                .sh("lxc profile create web; lxc profile device add web own disk source=/srv path=/own readonly=true");
            let first = "user.a: one, user.b: one, user.password: hush-1";
            server.apply(&manifest("", first, "source: /srv, path: /srv"), "");
            let merged =
                manifest(policy, "user.a: two, user.token: hush-2, user.password: hush-2", "source: /srv, path: /mnt")
                    .replace("devices: {", "devices: {own: {type: disk, source: /srv, path: /own}, ");
            server.apply(&merged, option);
            server.seedbed(0, "drift");
            for name in ["user.a", "user.token", "user.password"] {
                server.sh(&format!("lxc profile set web {name}=one"));
                server.seedbed(0, &format!("apply site.yaml other.yaml {option} --exclude profile/web"));
                for arguments in ["drift", "drift site.yaml"] {
                    let output = server.seedbed(2, arguments);
                    assert!(output.contains(name) && !output.contains("hush"), "{output}");
                }
                server.apply(&merged, option);
                server.seedbed(0, "drift");
            }
            server.sh("lxc profile set web user.b=two");
            assert_has(&server.seedbed(2, "drift"), &["user.b"]);

            // A declaration ends the merge, and leaves its other keys to whoever changes them.
            server.apply(&manifest("apply: override,", first, "source: /srv, path: /srv"), "");
            server.sh("lxc profile set web user.token=hush-manual");
            server.seedbed(0, "drift");
            server.sh("lxc profile delete web");
            server.seedbed(0, "remote release");
        }
    });
}

#[test]
fn merged_values_add_up_and_return_with_a_rollback() {
    with(|server| {
        let manifest = |config: &str| format!("profiles: [{{name: web, config: {{{config}}}}}]");
        let assert_compares = |name: &str, value: &str| {
            server.seedbed(0, "drift");
            server.sh(&format!("lxc profile set web {name}=manual"));
            assert_has(&server.seedbed(2, "drift"), &[name]);
            server.sh(&format!("lxc profile set web {name}={value}"));
        };
        server.apply(&manifest("user.a: one"), "");
        server.apply(&manifest("user.a: two, user.token: hush, user.unset: ''"), "--merge");
        server.apply(&manifest("user.b: one"), "--merge");
        for (name, value) in [("user.a", "two"), ("user.token", "hush"), ("user.unset", ""), ("user.b", "one")] {
            assert_compares(name, value);
        }
        for option in ["--merge", ""] {
            server.apply(&manifest("user.a: three"), option);
            server.seedbed(0, "rollback");
            assert_compares("user.a", "two");
            assert_compares("user.token", "hush");
        }

        // The manifests of a source are all that it has, so a key that leaves them is no longer compared.
        server.apply(&manifest("user.b: one"), "--merge --source site --take-over");
        server.sh("lxc profile set web user.a=manual user.token=manual");
        assert_compares("user.b", "one");
    });
}

#[test]
fn the_record_of_a_failure_does_not_depend_on_the_value_of_a_secret() {
    with(|server| {
        server.import_image("tiny");
        server.write("key", "hush-file");
        let manifest = |devices: &str| {
            let config = format!("{{user.token: hush-text, user.plain: 'file:{}'}}", server.path("key").display());
            format!("{BASE}\ninstances: [{{name: app, image: tiny, config: {config}, devices: {{{devices}}}}}]")
        };
        server.apply(&manifest(""), "");
        server.write("site.yaml", &manifest("lost: {type: disk, source: /no/such/place, path: /srv}"));
        let generation_with = |settings: &str| {
            server.sh(&format!("lxc config set app {settings}"));
            server.seedbed(1, "apply site.yaml");
            inventory(server)["failures"]["instance/app"]["generation"].as_u64().expect("a generation")
        };
        let first = generation_with("user.token=one user.plain=one");
        assert_eq!(generation_with("user.token=two user.plain=two"), first);
        assert_ne!(generation_with("user.other=three"), first);

        assert_has(&server.seedbed(4, "status"), &["the last apply has failed"]);
        assert_has(&as_other_client(server, 4, "status"), &["the last apply has failed"]);
        server.sh("lxc config set app user.other=four");
        server.seedbed(0, "status");
        as_other_client(server, 0, "status");
    });
}

#[test]
fn a_killed_apply_that_changes_only_a_secret_is_settled_with_its_key_and_without() {
    with(|server| {
        server.import_image("tiny");
        server.write("key", "hush-file");
        let wait = "touch reached; while [ -e hold ]; do sleep 0.1; done";
        server.write("gate", &format!("#!/bin/sh\ncd {}; {wait}\n", server.path("").display()));
        server.sh("chmod +x gate; touch hold");
        let manifest = |token: &str, state: &str| {
            let config = format!("{{raw.lxc: lxc.hook.pre-start={}}}", server.path("gate").display());
            let instance = format!("{{name: gated, image: tiny, state: {state}, config: {config}}}");
            format!("{BASE}\n- {}\ninstances: [{instance}]", profile(server, token))
        };
        server.apply(&manifest("hush-first", "stopped"), "");
        let status: Value = serde_json::from_str(&server.seedbed(0, "status profile/web -f json")).expect("a status");

        server.write("site.yaml", &manifest("hush-second", "running"));
        let mut apply = server.spawn("apply.log", "apply site.yaml");
        eventually("the start of the instance", || server.path("reached").exists());
        let killed = inventory(server);
        server.sh("rm hold");
        assert!(apply.0.wait().expect("its end").success(), "{}", server.read("apply.log"));
        server.sh("lxc stop --force gated");
        store_inventory(server, &killed);
        let generation = &killed["journal"]["intents"]["profile/web"]["generation"];
        assert!(generation.is_u64() && *generation == status["objects"][0]["generation"], "{killed}\n{status}");

        // The server has taken the secret.
        assert_has(&server.seedbed(0, "history"), &["unfinished: 1 "]);
        server.seedbed(0, "drift");
        // A client without the key allows for both values.
        server.sh("lxc config get user.seedbed.key >saved; lxc config unset user.seedbed.key");
        assert_has(&server.seedbed(0, "history"), &["unfinished: 1 "]);
        server.seedbed(4, "drift");
        server.sh("lxc config set user.seedbed.key=$(cat saved)");

        // The server has not taken it.
        server.sh("lxc profile set web environment.API_TOKEN=hush-first");
        assert!(!server.seedbed(0, "history").contains("unfinished"));
        server.seedbed(0, "drift");
        for status in [server.seedbed(4, "status"), as_other_client(server, 4, "status")] {
            assert!(status.lines().any(|line| line.contains("profile/web") && line.contains("killed")), "{status}");
        }

        as_other_client(server, 0, "apply site.yaml");
        as_other_client(server, 0, "drift");
        assert_eq!(server.sh("lxc profile get web environment.API_TOKEN").trim(), "hush-second");
    });
}
