//! Secret files, and values that are encrypted with SOPS.

use super::{pull, with_image};
use crate::interplay::{apply, submit};

const ENCRYPTED: &str = "instances:
- name: web
  image: box
  state: running
  config: {environment.TOKEN: {sops: secrets.env, key: db}}
  files: {/key: {secret: {sops: secrets.env, key: db}}}";

#[test]
fn a_secret_file_is_in_no_plan_export_history_or_status() {
    with_image(|lab| {
        let site = |secret: &str| {
            let check = format!("health: {{exec: [echo, fine]}}, files: {{/key: {{secret: '{secret}'}}}}");
            format!("instances: [{{name: web, image: box, state: running, {check}}}]")
        };
        lab.write("key", "hush-second\n");
        let mut shown = submit(lab, (0, "apply"), &site("hush-first"), &["files./key.secret"]);
        shown += &submit(lab, (0, "apply"), &site(&format!("file:{}/key", lab.dir.path().display())), &[]);
        assert_eq!(pull(lab, "web/key"), "hush-second\n");
        shown += &lab.sh(
            0,
            "seedbed export | tee export.yaml; seedbed plan export.yaml; seedbed status -f json; seedbed get instances -f json
            for revision in $(seedbed history -f csv | grep -o '^[0-9]*'); do seedbed history show $revision; done",
            &[],
        );
        assert!(!shown.contains("hush-"), "{shown}");
        apply(lab, &lab.sh(0, "cat export.yaml", &[]), &[]);
        assert_eq!(pull(lab, "web/key"), "hush-second\n");
    });
}

#[test]
fn validating_needs_no_key_and_a_source_needs_a_grant() {
    with_image(|lab| {
        let example = seedbed_test_support::repository_file("examples/service/secrets.env");
        lab.sh(0, &format!("mkdir site; cp {} site", example.display()), &[]);
        lab.write("site/a.yaml", ENCRYPTED);
        lab.sh(0, "seedbed validate site; seedbed source add site --path site", &[]);
        lab.sh(1, "seedbed source sync site", &["--age-key"]);
    });
}

#[test]
#[ignore = "needs sops and age: make service"]
fn a_rotated_value_is_applied_without_a_change_of_the_manifest() {
    with_image(|lab| {
        let encrypt = |value: &str| {
            let script = format!(
                "echo db={value} >plain.env; sops -e --age $(age-keygen -y key) plain.env >new; mv new site/secrets.env"
            );
            lab.sh(0, &script, &[]);
        };
        lab.sh(0, "mkdir site; age-keygen -o key; age-keygen -o other", &[]);
        lab.write("site/a.yaml", ENCRYPTED);
        encrypt("hush-first");
        lab.sh(1, "SOPS_AGE_KEY_FILE=$PWD/other seedbed apply site", &["secrets.env", "cannot decrypt"]);
        let mut shown = lab.sh(0, "SOPS_AGE_KEY_FILE=$PWD/key seedbed apply site", &[]);
        assert_eq!(pull(lab, "web/key"), "hush-first");
        shown += &lab.sh(0, "seedbed source add site --path site --age-key $PWD/key; seedbed adopt instance/web --source site; seedbed source sync site", &[]);
        encrypt("hush-second");
        lab.until("seedbed file pull web/key - | grep hush-second");
        shown += &lab.sh(0, "seedbed export; seedbed source show site", &[]);
        encrypt("\"'hush-quoted'\"");
        shown += &lab.sh(0, "seedbed source sync site", &["has quotes"]);
        assert!(!(shown + &lab.nodes[0].log()).contains("hush-"));
    });
}

#[test]
fn a_snapshot_keeps_the_marks_of_its_values() {
    with_image(|lab| {
        apply(
            lab,
            "instances: [{name: web, image: box, secrets: [user.licence], config: {user.licence: hush-old}}]",
            &[],
        );
        lab.sh(0, "seedbed snapshot web early", &[]);
        apply(lab, "instances: [{name: web, image: box}]", &[]);
        let mut shown = lab.sh(0, "seedbed copy web/early copy; seedbed restore web early; seedbed export", &[]);
        apply(lab, "instances: [{name: web, description: later}, {name: copy}]", &[]);
        shown += &lab.sh(0, "seedbed export", &["user.licence"]);
        assert!(!shown.contains("hush-"), "{shown}");
        lab.sh(0, "seedbed config get web user.licence", &["hush-old"]);
    });
}

#[test]
fn a_copy_that_a_client_makes_keeps_the_marks() {
    with_image(|lab| {
        lab.sh(0, "seedbed profile create early user.licence=open-1", &[]);
        apply(lab, "profiles: [{name: app, secrets: [user.licence], config: {user.licence: hush-1}}]", &[]);
        lab.sh(
            0,
            "seedbed profile create twin user.licence=hush-1; seedbed profile create other user.licence=open-2",
            &[],
        );
        lab.sh(
            0,
            "seedbed profile set twin user.licence=hush-2; seedbed profile create third user.licence=hush-2",
            &[],
        );
        lab.sh(0, "seedbed profile set default user.licence=hush-1", &[]);
        let shown = lab.sh(0, "seedbed export", &["open-1", "open-2", "twin", "third"]);
        assert!(!shown.contains("hush-"), "{shown}");
    });
}

#[test]
fn a_value_that_outlasts_a_rollback_keeps_its_mark() {
    with_image(|lab| {
        for (name, command, config, back) in [
            ("merged", "apply --merge", "", "profile set merged user.y=1; seedbed rollback"),
            ("marked", "apply", "", "rollback"),
            (
                "edited",
                "apply --confirm 10m",
                "user.x: hush-2",
                "profile set edited user.x=hush-3; ! seedbed confirm --revert",
            ),
        ] {
            let plain = format!("profiles: [{{name: {name}}}]");
            apply(lab, &plain, &[]);
            if config.is_empty() {
                lab.sh(0, &format!("seedbed profile set {name} user.x=hush-4"), &[]);
            }
            submit(
                lab,
                (0, command),
                &format!("profiles: [{{name: {name}, secrets: [user.x], config: {{{config}}}}}]"),
                &[],
            );
            lab.sh(0, &format!("seedbed {back}; seedbed profile get {name} user.x"), &["hush-"]);
            apply(lab, &plain, &[]);
            let shown = lab.sh(0, &format!("seedbed export profile/{name}"), &["user.x"]);
            assert!(!shown.contains("hush-"), "{shown}");
        }
    });
}

#[test]
fn an_export_keeps_the_marks_when_its_instance_is_gone() {
    with_image(|lab| {
        apply(
            lab,
            "instances: [{name: web, image: box, secrets: [user.licence], config: {user.licence: hush-1}}]",
            &[],
        );
        let script =
            "seedbed backup export web web.tgz; seedbed delete web; seedbed backup import web.tgz; seedbed export";
        assert!(!lab.sh(0, script, &["user.licence"]).contains("hush-"));
    });
}

#[test]
fn an_error_hides_a_value_that_another_file_marks() {
    with_image(|lab| {
        lab.write("marks.yaml", "profiles: [{name: a, secrets: [user.licence]}]");
        lab.write("value.yaml", "profiles: [{name: b, wrong: 1, config: {user.licence: hush-1}}]");
        assert!(!lab.sh(1, "seedbed validate marks.yaml value.yaml", &["user.licence: ***"]).contains("hush-"));
    });
}
