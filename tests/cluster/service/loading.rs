//! A source, `watch` and `plan --source` read the same set, and a source knows which one it has tried.

use super::{pull, with_image};
use crate::interplay::revision;
use crate::lab::{Lab, with_simulated};

const COMMIT: &str = "git -C site init -q; git -C site add -A
    git -C site -c user.name=test -c user.email=test@example.invalid commit -qm edit";
const SYNC: &str = "seedbed source sync site";

/// Declares an instance that answers its health check with this file.
fn declare(lab: &Lab, file: &str) {
    let health = "health: {http: {path: /}, interval: 1s, failures: 1, grace: 0s}";
    lab.sh(0, "mkdir -p site", &[]);
    lab.write(
        "site/a.yaml",
        &format!("instances: [{{name: web, image: box, state: running, {health}, files: {{/ports/80: {file}}}}}]"),
    );
}

fn answer(lab: &Lab, status: u16) {
    lab.write("site/answer", &format!("HTTP/1.1 {status} Status\r\n\r\n"));
}

#[test]
fn commands_use_the_variables_and_layers_of_their_source() {
    with_simulated(|lab| {
        lab.sh(0, "mkdir -p site/base site/prod site/test", &[]);
        lab.write("site/base/a.yaml", "profiles: [{name: web, config: {user.domain: '${DOMAIN}', limits.cpu: 1}}]");
        lab.write("site/prod/a.yaml", "profiles: [{name: web, config: {limits.cpu: '${CPUS}'}}]");
        lab.write("site/test/a.yaml", "profiles: [{name: web, config: {limits.cpu: 2}}]");
        lab.sh(
            0,
            "seedbed source add site --path site --overlay base --overlay prod --var DOMAIN=one.test --var CPUS=8",
            &[],
        );
        let digest = || lab.sh(0, &format!("{SYNC} 2>&1 | grep -oP 'set \\K[0-9a-f]{{12}}'"), &[]).trim().to_owned();
        let first = digest();
        for paths in ["site", "site/base", "site/base/ --overlay ./site/prod"] {
            lab.sh(0, &format!("seedbed plan {paths} --source site"), &["nothing to change"]);
        }
        lab.sh(0, "cd site; seedbed apply base --source site; seedbed plan . --source site", &[]);
        lab.sh(0, "seedbed watch site --source site --once", &[&format!("{first} nothing to change")]);
        lab.sh(2, "seedbed plan site --source site --var CPUS=4", &["8 -> 4", "another value for CPUS"]);
        lab.sh(1, "seedbed plan site/prod --source typo", &["there is no source `typo`"]);
        lab.sh(2, "seedbed plan site/base --overlay site/test --source site", &["SB233", "8 -> 2"]);
        lab.sh(0, "seedbed plan - --overlay site/prod --source site <site/base/a.yaml", &[]);
        lab.sh(1, "echo a.yaml >.seedbedignore; seedbed plan site --source site", &["contains no manifest"]);
        lab.sh(0, "rm .seedbedignore", &[]);
        lab.sh(0, "seedbed source set site --var DOMAIN=two.test", &[]);
        lab.until("seedbed profile get web user.domain | grep two.test");
        assert_ne!(digest(), first);
        lab.sh(0, "seedbed profile get web limits.cpu", &["8"]);
    });
}

#[test]
fn watch_applies_a_changed_file_of_variables() {
    with_simulated(|lab| {
        lab.write("a.yaml", "profiles: [{name: web, config: {user.a: '${A}'}}]");
        let script = "echo A=one >a.env; seedbed watch a.yaml --env-file a.env --interval 1s & trap \"kill $!\" EXIT
            shows() { timeout 60 sh -c \"until seedbed profile get web user.a | grep $1; do sleep 0.2; done\"; }
            shows one; echo A=two >a.env; shows two";
        lab.sh(0, script, &[]);
    });
}

#[test]
fn a_link_within_a_commit_is_followed_and_no_other() {
    with_image(|lab| {
        declare(lab, "{from: conf/link}");
        answer(lab, 200);
        lab.sh(0, "cd site; mkdir real; ln -s real conf; ln -s ../answer real/link; mv a.yaml a; ln -s a a.yaml", &[]);
        lab.sh(0, &format!("{COMMIT}; seedbed source add site --git file://$PWD/site; {SYNC}"), &[]);
        assert!(pull(lab, "web/ports/80").contains("200"));
        lab.sh(
            0,
            "seedbed plan site --source site; seedbed watch . --git file://$PWD/site --source site --once --dry-run",
            &[],
        );
        lab.write("outside", "private");
        for target in ["$PWD/outside", "../../outside", "missing", "link"] {
            lab.sh(1, &format!("ln -sfn {target} site/real/link; {COMMIT}; {SYNC}"), &["missing, hidden, or outside"]);
            lab.sh(1, "seedbed plan site --source site", &["missing, hidden, or outside"]);
        }
        lab.sh(1, "git clone -q site site/module; seedbed plan site --source site", &["is a git submodule"]);
    });
}

#[test]
fn a_stale_lock_stalls_a_source_and_drift_is_still_repaired() {
    with_simulated(|lab| {
        lab.sh(0, "mkdir -p site/.git; echo 'profiles: [{name: web, config: {user.a: old}}]' >site/a.yaml", &[]);
        lab.sh(0, &format!("seedbed source add site --path site --interval 1s; {SYNC}"), &[]);
        lab.sh(0, "touch -d '2 days ago' site/.git/index.lock; sed -i s/old/new/ site/a.yaml", &[]);
        lab.sh(1, &format!("seedbed profile set web user.a=drift; {SYNC}"), &["Stalled", "older than 60 s"]);
        lab.sh(4, "seedbed status", &["index.lock"]);
        lab.until("seedbed profile get web user.a | grep old");
        lab.sh(3, "seedbed watch site --once", &["index.lock"]);
        lab.sh(2, "seedbed plan site --source site", &["old -> new"]);
        lab.sh(0, &format!("rm site/.git/index.lock; {SYNC}; seedbed profile get web user.a"), &["new"]);
    });
}

#[test]
fn a_file_that_is_corrected_during_a_suspension_is_tried() {
    for file in ["{from: answer}", "{secret: 'file:LAB/site/answer'}"] {
        with_image(|lab| {
            declare(lab, &file.replace("LAB", &lab.dir.path().to_string_lossy()));
            answer(lab, 200);
            lab.sh(0, &format!("seedbed source add site --path site --rollback --interval 1s; {SYNC}"), &[]);
            answer(lab, 500);
            lab.sh(1, SYNC, &["was rolled back"]);
            let resume_with = |status| {
                lab.sh(0, "seedbed source suspend site --for 1h", &[]);
                lab.until("seedbed source list | grep Suspended");
                answer(lab, status);
                lab.sh(i32::from(status == 500), &format!("seedbed source resume site; {SYNC}"), &[]);
                revision(lab)
            };
            assert_eq!(revision(lab), resume_with(500), "the same text was tried again");
            resume_with(204);
            assert!(pull(lab, "web/ports/80").contains("204"));
        });
    }
}

#[test]
fn a_commit_that_was_rolled_back_is_tried_with_a_corrected_variable() {
    with_image(|lab| {
        declare(lab, r#"{content: "HTTP/1.1 ${STATUS} Status\r\n\r\n"}"#);
        lab.sh(
            0,
            &format!("{COMMIT}; seedbed source add site --git file://$PWD/site --rollback --var STATUS=500"),
            &[],
        );
        lab.sh(1, SYNC, &["was rolled back"]);
        lab.sh(0, &format!("seedbed source set site --var STATUS=204; {SYNC}"), &[]);
        assert!(pull(lab, "web/ports/80").contains("204"));
    });
}

#[test]
fn a_source_says_that_it_forms_no_cluster() {
    with_simulated(|lab| {
        lab.sh(0, "mkdir site", &[]);
        lab.write(
            "site/a.yaml",
            "profiles: [{name: web}]\ncluster: {enabled: true, server_name: node1, server_address: 10.93.0.1}",
        );
        lab.sh(0, &format!("seedbed source add site --path site; {SYNC}"), &[]);
        lab.sh(0, "seedbed source show site", &["does not apply the `cluster:` section"]);
    });
}

#[test]
fn a_source_does_not_call_its_set_in_force_after_a_person_has_applied_another_in_its_name() {
    with_simulated(|lab| {
        lab.sh(0, "mkdir site", &[]);
        lab.write("site/a.yaml", "profiles: [{name: web, config: {user.size: '${SIZE}'}}]");
        lab.sh(
            0,
            &format!("seedbed source add site --path site --var SIZE=small --heal off --interval 1s; {SYNC}"),
            &[],
        );
        let repair = "seedbed profile set web user.size=drift; seedbed apply site --source site";
        lab.sh(0, &format!("{repair}; seedbed source list"), &["Ready"]);
        for apply in [
            "seedbed apply site --source site --var SIZE=large",
            "seedbed plan site --source site --var SIZE=large --out a.plan || seedbed apply a.plan",
        ] {
            lab.sh(0, apply, &[]);
            lab.sh(4, "seedbed status", &["`apply --source`", "seedbed source sync site"]);
            lab.sh(0, "seedbed source show site", &["in force: nothing that it has read"]);
            // The end of another failure restores the status from before the apply.
            lab.sh(0, "mv site away", &[]);
            lab.until("seedbed source show site | grep 'is not there'");
            lab.sh(0, "seedbed source show site; mv away site", &["in force: nothing that it has read"]);
            lab.until("seedbed source list | grep 'apply --source'");
            lab.sh(0, "seedbed profile get web user.size", &["large"]);
            lab.sh(0, &format!("{SYNC}; seedbed status; seedbed profile get web user.size"), &["small"]);
        }
    });
}

#[test]
fn the_api_takes_no_ciphertext_as_a_secret_of_the_cluster() {
    with_simulated(|lab| {
        let text = "ENC[AES256_GCM,data:c2VjcmV0,iv:YQ==,tag:YQ==,type:str]";
        let source = format!(r#"{{"name": "site", "path": "/nowhere", "config": {{"hook.secret": "{text}"}}}}"#);
        for command in [
            format!("seedbed config set core.trust_password '{text}'"),
            format!("seedbed config set loki.auth.password '{text}'"),
            format!("lxc query -X POST /1.0/sources -d '{source}'"),
        ] {
            assert!(!lab.sh(1, &command, &["encrypted with SOPS"]).contains("c2VjcmV0"));
        }
        lab.sh(0, &format!("seedbed profile set default 'environment.PASSWORD={text}'"), &[]);
    });
}

#[test]
fn a_stalled_source_repairs_with_the_secret_that_it_has_tried() {
    with_image(|lab| {
        declare(lab, &format!("{{secret: 'file:{}/site/answer'}}", lab.dir.path().display()));
        answer(lab, 200);
        lab.write("site/b.yaml", "profiles: [{name: web, config: {user.a: declared}}]");
        lab.sh(0, &format!("seedbed source add site --path site --rollback --interval 1s; {SYNC}"), &[]);
        lab.sh(1, &format!("echo 'profiles: [' >site/b.yaml; {SYNC}"), &[]);
        answer(lab, 500);
        lab.sh(0, "seedbed profile delete web", &[]);
        lab.until("seedbed profile get web user.a | grep declared; seedbed status instance/web");
        assert!(pull(lab, "web/ports/80").contains("200"));
    });
}
