//! Sources together with rollbacks, reverts, failures and each other.

use super::revision;
use crate::lab::{Lab, with_simulated};

fn follow(lab: &Lab, manifest: &str) {
    lab.write("site.yaml", manifest);
    lab.sh(0, "seedbed source add site --path site.yaml --prune; seedbed source sync site", &[]);
}

#[track_caller]
fn sync(lab: &Lab, code: i32, manifest: &str, parts: &[&str]) {
    lab.write("site.yaml", manifest);
    lab.sh(code, "seedbed source sync site", parts);
}

#[test]
fn a_rollback_suspends_the_source_until_it_is_resumed() {
    with_simulated(|lab| {
        follow(lab, "profiles: [{name: web, config: {user.v: one}}]\n");
        let first = revision(lab);
        sync(lab, 0, "profiles: [{name: web, config: {user.v: two}}]\n", &[]);
        lab.sh(0, &format!("seedbed apply --revision {first}"), &["seedbed source resume site"]);
        lab.until("seedbed source list -f csv | grep Suspended");
        lab.sh(0, "seedbed profile get web user.v; seedbed source resume site", &["one"]);
        lab.until("seedbed profile get web user.v | grep two");
    });
}

#[test]
fn the_revert_of_renames_is_recognised_by_any_earlier_name() {
    with_simulated(|lab| {
        let site = |fields: &str| format!("instances: [{{{fields}, delete: allow}}]\n");
        follow(lab, &site("name: a"));
        sync(lab, 0, &site("name: b, renamed_from: a"), &[]);
        sync(lab, 0, &site("name: c, renamed_from: b, devices: {d: {type: none}}"), &[]);
        for name in ["name: a", "name: b"] {
            sync(lab, 1, &site(name), &["SB078", "renamed_from: c"]);
        }
    });
}

#[test]
fn retries_of_a_failing_instance_add_nothing_to_the_history() {
    with_simulated(|lab| {
        follow(lab, "profiles: [{name: web}]\n");
        sync(lab, 4, "instances: [{name: a, image: missing}]\n", &[]);
        let before = revision(lab);
        lab.sh(4, "seedbed source sync site", &[]);
        lab.sh(4, "seedbed apply site.yaml --source site", &[]);
        assert_eq!(revision(lab), before);
    });
}

#[test]
fn a_volume_whose_file_moves_to_another_source_keeps_its_data() {
    with_simulated(|lab| {
        let git = "g() { git -C $1 add -A; git -C $1 -c user.name=t -c user.email=t@example.invalid commit -qm c; }";
        let run = |code, script: &str, parts: &[&str]| lab.sh(code, &format!("{git}\n{script}"), parts);
        for (repo, name) in [("one", "a"), ("one", "b"), ("two", "c")] {
            let files = format!(
                "git init -q {repo}; mkdir {repo}/{name}; echo 'profiles: [{{name: {name}}}]' >{repo}/{name}/p.yaml"
            );
            let add =
                format!("seedbed source add {name} --git file://$PWD/{repo} --layer {name} --prune --interval 1h");
            run(0, &format!("{files}; g {repo}; {add}; seedbed source sync {name}"), &[]);
        }
        lab.write("one/a/v.yaml", "storage_volumes: [{name: v, pool: data, delete: allow}]\n");
        run(0, "g one; seedbed source sync a; seedbed storage volume snapshot data v marker", &[]);
        run(1, "mv one/a/v.yaml one/b; echo '[' >one/b/x.yaml; g one; seedbed source sync a", &["cannot be read"]);
        lab.write("one/b/v.yaml", "storage_volumes: [{name: w, renamed_from: v, pool: data, delete: allow}]\n");
        run(0, "rm one/b/x.yaml; g one; seedbed source sync a; seedbed source sync b", &[]);
        run(1, "mv one/b/v.yaml two/c; g one; g two; seedbed source sync c", &["belongs to the source `b`"]);
        run(1, "mv two away; seedbed source sync b", &["the source `c`, whose manifests cannot be read"]);
        let refusal = run(1, "mv away two; seedbed source sync b", &[]);
        let hint = refusal.lines().find_map(|line| line.split_once("to hand it over: ")).expect(&refusal).1;
        run(
            0,
            &format!("{hint}; seedbed source sync b; seedbed source sync c; seedbed storage volume list data"),
            &["w/marker"],
        );
        run(
            4,
            "seedbed source set c --ref $(git -C two rev-parse --short=12 HEAD); seedbed source sync c",
            &["git rev-parse"],
        );
    });
}

#[test]
fn the_plan_for_a_source_names_the_manual_object_that_the_source_would_refuse() {
    with_simulated(|lab| {
        follow(lab, "profiles: [{name: web}]\n");
        lab.write("next.yaml", "profiles: [{name: new, renamed_from: manual}]\n");
        lab.sh(2, "seedbed profile create manual; seedbed plan next.yaml --source site", &["the source refuses it"]);
    });
}

#[test]
fn an_ignored_rename_or_move_does_not_prune_the_earlier_object() {
    with_simulated(|lab| {
        let site = |instance: &str, volume: &str| {
            format!("instances: [{{{instance}, delete: allow}}]\nstorage_volumes: [{{{volume}, delete: allow}}]\n")
        };
        lab.sh(0, "seedbed storage create fast dir", &[]);
        follow(lab, &site("name: a", "name: a, pool: data"));
        lab.write("site.yaml", &site("name: b, renamed_from: a, apply: ignore", "name: a, pool: fast, apply: ignore"));
        let script =
            "seedbed source sync site; seedbed source show site; seedbed info a; seedbed storage volume show data a";
        lab.sh(0, script, &["instance/b has `apply: ignore`"]);
    });
}

#[test]
fn one_apply_prunes_a_project_and_what_only_its_default_profile_has_used() {
    with_simulated(|lab| {
        lab.sh(0, "mkdir site; seedbed source add site --path $PWD/site; seedbed source suspend site --for 1h", &[]);
        let site = "networks: [{name: br7}]\nprojects: [{name: shop}]
profiles: [{name: default, project: shop, devices: {eth0: {type: nic, network: br7}}}]";
        let command = (0, "apply --source site --prune");
        super::submit(lab, command, site, &[]);
        super::submit(lab, command, "profiles: [{name: kept}]", &["- network/br7", "- project/shop", "Converged"]);
        lab.sh(1, "seedbed network show br7", &["not found"]);
    });
}

#[test]
fn a_volume_is_not_pruned_while_the_files_of_a_source_beside_it_cannot_be_listed() {
    with_simulated(|lab| {
        for name in ["a", "b"] {
            let file = format!("mkdir -p site/{name}; echo 'profiles: [{{name: {name}}}]' >site/{name}/p.yaml");
            lab.sh(0, &format!("{file}; seedbed source add {name} --path site --layer {name} --prune"), &[]);
        }
        let volume = "echo 'storage_volumes: [{name: v, pool: data, delete: allow}]' >site/a/v.yaml";
        lab.sh(0, &format!("{volume}; seedbed source sync a; seedbed storage volume snapshot data v marker"), &[]);
        let moved = "touch outside; ln -s $PWD/outside site/b/x.yaml; mv site/a/v.yaml site/b";
        lab.sh(1, &format!("{moved}; seedbed source sync a"), &["the source `b`, whose manifests cannot be read"]);
        let sync = "rm site/b/x.yaml; seedbed source sync a; seedbed source sync b";
        lab.sh(0, &format!("{sync}; seedbed storage volume list data"), &["v/marker"]);
    });
}

#[test]
fn a_strict_volume_is_not_pruned_while_any_other_source_cannot_be_read() {
    with_simulated(|lab| {
        let volume =
            |name: &str, prune: &str| format!("- {{name: {name}, pool: data, delete: allow, prune: {prune}}}\n");
        let rest = "profiles: [{name: web}]\n";
        let strict = format!("{rest}storage_volumes:\n{}", volume("v", "strict"));
        follow(lab, &format!("{strict}{}", volume("w", "normal")));
        lab.write("other.yaml", "profiles: [{name: other, misspelt: true}]\n");
        lab.sh(1, "seedbed source add other --path other.yaml; seedbed source sync other", &["misspelt"]);
        sync(lab, 0, &strict, &[]);
        lab.until("seedbed storage volume show data w 2>&1 | grep 'not found'");
        sync(lab, 1, rest, &["may have moved to the source `other`"]);
        lab.sh(1, "rm other.yaml; seedbed source sync site", &["may have moved to the source `other`"]);
        lab.sh(0, "seedbed storage volume show data v", &[]);
        lab.write("other.yaml", "profiles: [{name: other}]\n");
        lab.sh(0, "seedbed source sync other; seedbed source sync site", &[]);
        lab.until("seedbed storage volume show data v 2>&1 | grep 'not found'");
    });
}

#[test]
fn a_strict_instance_gives_way_to_no_returning_or_adopted_one() {
    with_simulated(|lab| {
        let site = |fields: &str| format!("instances: [{{{fields}, delete: allow}}]\n");
        lab.sh(0, "seedbed config set storage.keep_deleted=7d", &[]);
        follow(lab, &site("name: a"));
        sync(lab, 0, &site("name: b, renamed_from: '', prune: strict"), &[]);
        lab.until("seedbed kept list | grep -w Kept");
        sync(lab, 1, &site("name: a"), &["instance/b has `prune: strict`"]);
        super::submit(lab, (0, "apply"), &site("name: c"), &[]);
        super::submit(lab, (5, "apply --source site --prune"), &site("name: c"), &["instance/b has `prune: strict`"]);
    });
}

#[test]
fn the_permission_to_delete_does_not_outlast_strict_pruning_unnoticed() {
    with_simulated(|lab| {
        let site = |fields: &str| format!("instances: [{{name: a, delete: allow, {fields}}}]\n");
        super::submit(lab, (0, "apply"), &site("prune: strict"), &[]);
        super::submit(lab, (0, "plan"), &site("prune: normal"), &["prune: strict -> (none)"]);
        assert!(!lab.sh(0, "seedbed rename a b; seedbed export", &["name: b"]).contains("delete: allow"));
    });
}

#[test]
fn a_rollback_restores_strict_pruning_and_a_new_owner_cannot_prune_at_once() {
    with_simulated(|lab| {
        let site = |prune| format!("instances: [{{name: a, apply: if-not-present, delete: allow, prune: {prune}}}]\n");
        follow(lab, &site("strict"));
        sync(lab, 0, &site("normal"), &[]);
        lab.sh(0, "seedbed rollback; seedbed export --with-sources", &["prune: strict"]);
        lab.write("other.yaml", "profiles: [{name: other}]\n");
        lab.sh(0, "seedbed source add other --path other.yaml --prune; seedbed adopt instance/a --source other", &[]);
        lab.sh(0, "seedbed source sync other; seedbed source show other; seedbed info a", &["it may contain data"]);
    });
}
