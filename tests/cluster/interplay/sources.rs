//! Sources together with rollbacks, reverts, failures and each other.

use super::revision;
use crate::lab::{Lab, with_simulated, with_three};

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
        lab.sh(0, "seedbed source show site", &["in force: nothing that it has read"]);
        lab.sh(0, "seedbed profile get web user.v; seedbed source resume site", &["one"]);
        lab.until("seedbed profile get web user.v | grep two");
        lab.until("seedbed source show site | grep -E 'in force: [0-9a-f]{12} at'");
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
                format!("seedbed source add {name} --git file://$PWD/{repo} --overlay {name} --prune --interval 1h");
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
            lab.sh(0, &format!("{file}; seedbed source add {name} --path site --overlay {name} --prune"), &[]);
        }
        let volume = "echo 'storage_volumes: [{name: v, pool: data, delete: allow}]' >site/a/v.yaml";
        lab.sh(0, &format!("{volume}; seedbed source sync a; seedbed storage volume snapshot data v marker"), &[]);
        let moved = "touch outside; ln -s $PWD/outside site/b/x.yaml; mv site/a/v.yaml site/b";
        lab.sh(1, &format!("{moved}; seedbed source sync a"), &["the source `b`, whose manifests cannot be read"]);
        let sync = "rm site/b/x.yaml; seedbed source sync a; seedbed source sync b";
        lab.sh(0, &format!("{sync}; seedbed storage volume list data"), &["v/marker"]);
    });
}

const VOLUME: &str = "storage_volumes: [{name: v, pool: data, delete: allow}]\n";
const WAITS: &str = "nothing is pruned until the source `other` can be read";
const IS_PRUNED: &str = "seedbed storage volume show data v 2>&1 | grep 'not found'";

#[test]
fn pruning_waits_for_an_unreadable_source_while_the_other_changes_are_applied() {
    with_simulated(|lab| {
        follow(lab, VOLUME);
        lab.write("other.yaml", "profiles: [{name: other, misspelt: true}]\n");
        lab.sh(1, "seedbed source add other --path other.yaml; seedbed source sync other", &["misspelt"]);
        sync(lab, 1, &VOLUME.replace("name: v", "name: w"), &["SB078"]);
        sync(lab, 0, "profiles: [{name: web}]\n", &[WAITS]);
        lab.sh(0, "rm other.yaml; seedbed source sync site; seedbed profile delete web", &[WAITS]);
        // The repair of the profile is a round that nobody has requested.
        lab.until("seedbed profile show web");
        lab.sh(0, "seedbed storage volume show data v; seedbed source show site", &[WAITS]);
        lab.write("other.yaml", "profiles: [{name: other}]\n");
        lab.until(IS_PRUNED);
    });
}

#[test]
fn pruning_reads_a_source_that_the_same_set_adds() {
    with_simulated(|lab| {
        follow(lab, VOLUME);
        let parent = format!("sources: [{{name: other, path: {}}}]\n", lab.write("other.yaml", VOLUME));
        lab.sh(0, "seedbed storage volume snapshot data v marker; seedbed source set site --allow-raw", &[]);
        lab.write("site.yaml", &parent);
        lab.until("seedbed source show site | grep 'the source `other` declares it'");
        lab.sh(0, "seedbed storage volume list data; rm other.yaml", &["v/marker"]);
        // A first round names `other`, and a later one `renamed`.
        sync(lab, 0, &parent.replace("name: other", "name: renamed"), &["nothing is pruned until the source"]);
        sync(lab, 0, "profiles: [{name: web}]\n", &[]);
        lab.until(IS_PRUNED);
    });
}

#[test]
fn pruning_waits_for_a_source_that_a_third_one_adds_or_redirects() {
    with_simulated(|lab| {
        follow(lab, VOLUME);
        let declare = |file: &str| {
            let path = lab.write(file, "profiles: [{name: other}]\n");
            lab.write("root.yaml", &format!("sources: [{{name: other, path: {path}}}]\n"));
        };
        lab.write("root.yaml", "profiles: [{name: root}]\n");
        lab.sh(0, "seedbed source add root --path root.yaml --allow-raw", &[]);
        for file in ["first.yaml", "second.yaml"] {
            sync(lab, 0, VOLUME, &[]);
            lab.sh(0, "seedbed source suspend root --for 1h", &[]);
            lab.until("seedbed source list -f csv | grep Suspended");
            declare(file);
            sync(lab, 0, "profiles: [{name: web}]\n", &[WAITS]);
            lab.sh(0, "seedbed storage volume show data v; seedbed source resume root", &[]);
            lab.until(IS_PRUNED);
        }
    });
}

#[test]
fn a_set_that_needs_its_deletion_is_applied_once_a_half_written_source_is_whole() {
    with_simulated(|lab| {
        let nic = "devices: {eth0: {type: nic, network: br7, ipv4.address: 10.7.0.5}}";
        let site = |name: &str| format!("instances: [{{name: {name}, renamed_from: '', delete: allow, {nic}}}]\n");
        lab.sh(0, "seedbed network create br7 ipv4.address=10.7.0.1/24; mkdir other; touch other/b.yaml", &[]);
        follow(lab, &site("old"));
        lab.write("other/a.yaml", "profiles: [{name: other}]\n");
        lab.sh(0, "seedbed source add other --path other --prune", &[]);
        sync(lab, 1, &site("new"), &["SB081", WAITS]);
        lab.sh(0, "seedbed info old; rm other/b.yaml", &[]);
        lab.until("seedbed info new");
    });
}

#[test]
fn pruning_asks_the_member_that_has_the_directory_of_another_source() {
    with_three(|lab| {
        lab.form();
        lab.sh(0, "echo 'storage_pools: [{name: data, driver: dir}]' | seedbed apply -", &[]);
        let volume = VOLUME.replace("allow", "allow, members: {node1: {}}");
        follow(lab, &volume);
        let other = lab.write("other.yaml", "profiles: [{name: other}]\n");
        lab.nodes[2].run_ok(&["source", "add", "other", "--path", &other]);
        lab.sh(
            0,
            "seedbed source sync other; seedbed source suspend other --for 1h; seedbed source show other",
            &["node3"],
        );
        lab.write("other.yaml", &volume);
        sync(lab, 1, "profiles: [{name: web}]\n", &["the source `other` declares it"]);
        lab.nodes[2].stop();
        lab.write("other.yaml", "profiles: [{name: other}]\n");
        lab.sh(0, "seedbed source sync site; seedbed storage volume show data v", &[WAITS]);
        lab.nodes[2].start();
        lab.until(IS_PRUNED);
    });
}

#[test]
fn an_adopted_instance_in_the_place_of_a_pruned_one_gets_a_warning() {
    with_simulated(|lab| {
        follow(lab, "instances: [{name: a, delete: allow}]\n");
        let next = "instances: [{name: b}]\n";
        super::submit(lab, (0, "apply"), next, &[]);
        let warning = "instance/b does not get the data of instance/a, which is pruned; it has data of its own";
        super::submit(lab, (2, "plan --source site --prune"), next, &[warning]);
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

#[test]
fn a_rollback_shows_that_it_allows_a_deletion_again() {
    with_simulated(|lab| {
        super::submit(lab, (0, "apply"), VOLUME, &[]);
        super::submit(lab, (0, "apply"), &VOLUME.replace("allow", "deny"), &[]);
        lab.sh(0, "seedbed rollback", &["delete: (none) -> allow"]);
    });
}
