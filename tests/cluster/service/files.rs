//! Declared files: when they are written, what a plan shows, and their commands.

use super::{pull, with_image};
use crate::chaos::SplitMix;
use crate::interplay::{apply, submit};

fn site(files: &str) -> String {
    format!("instances: [{{name: web, image: box, state: running, rebuild: allow, files: {{{files}}}}}]")
}

#[test]
fn a_file_is_written_shown_as_a_diff_and_comes_back_after_a_rebuild() {
    with_image(|lab| {
        lab.write("motd", "one\ntwo\n");
        let manifest = site("/etc/new/motd: {from: motd}, /etc/empty: {content: ''}");
        let back = apply(lab, &manifest, &[]);
        assert_eq!([pull(lab, "web/etc/new/motd"), pull(lab, "web/etc/empty")], ["one\ntwo\n", ""]);
        submit(lab, (0, "plan"), &manifest, &[]);

        lab.write("motd", "one\nthree\n");
        submit(lab, (2, "plan"), &manifest, &["files./etc/new/motd.content", "two", "three"]);
        apply(lab, &manifest.replace("box", "crate"), &[]);
        assert_eq!(pull(lab, "web/etc/new/motd"), "one\nthree\n");
        lab.sh(0, "seedbed export >export.yaml; seedbed plan export.yaml", &[]);
        lab.sh(0, &back, &[]);
        assert_eq!(pull(lab, "web/etc/new/motd"), "one\ntwo\n");
    });
}

#[test]
fn a_changed_file_is_drift_unless_it_is_written_once() {
    with_image(|lab| {
        apply(lab, &site("/kept: {content: a}, /once: {content: a, apply: if-not-present}"), &[]);
        lab.sh(0, "printf b >b; seedbed file push b web/once; seedbed drift; seedbed file push b web/kept", &[]);
        lab.until("seedbed restart web; test \"$(seedbed file pull web/kept -)\" = a");
        assert_eq!(pull(lab, "web/once"), "b");
    });
}

#[test]
fn only_a_file_that_allows_it_is_deleted() {
    with_image(|lab| {
        apply(lab, &site("/stays: {content: a}, /goes: {content: a, delete: allow}"), &[]);
        apply(lab, &site("/other: {content: b}"), &[]);
        assert_eq!(pull(lab, "web/stays"), "a");
        lab.sh(1, "seedbed file pull web/goes -", &[]);
    });
}

#[test]
fn a_failing_command_holds_back_the_later_waves_and_can_be_corrected() {
    with_image(|lab| {
        let site = |text: &str, command: &str| {
            site(&format!("/conf: {{content: {text}, on_change: ['{command}']}}")).replace("web,", "web, count: 2,")
        };
        apply(lab, &site("old", "false"), &[]);
        submit(lab, (4, "apply"), &site("new", "false"), &["web-1", "`on_change` of /conf", "`false` exited with 1"]);
        assert_eq!([pull(lab, "web-1/conf"), pull(lab, "web-2/conf")], ["new", "old"]);
        apply(lab, &site("new", "true"), &[]);
        assert_eq!(pull(lab, "web-2/conf"), "new");
    });
}

#[test]
fn a_manifest_reads_no_file_outside_of_its_directory() {
    with_image(|lab| {
        lab.sh(0, "mkdir set; echo private >outside; ln -s ../outside set/link; echo hidden >set/.env", &[]);
        for from in ["../outside", "link", ".env", "/etc/hostname", "missing"] {
            lab.write("set/a.yaml", &site(&format!("/a: {{from: {from}}}")));
            lab.sh(1, "seedbed validate set", &["missing, hidden, or outside"]);
        }
    });
}

#[test]
fn a_rollback_restores_what_each_path_held() {
    with_image(|lab| {
        let once = "{content: first, apply: if-not-present, delete: allow}";
        let good = site(&format!("/enforced: {once}, /pruned: {once}, /rewritten: {once}"));
        let back = apply(lab, &good, &[]);
        lab.sh(
            0,
            "printf mine >own; for to in enforced pruned replaced adopted; do seedbed file push own web/$to; done",
            &[],
        );
        let bad = "/enforced: {content: x}, /replaced: {secret: x}, /new: {content: x}";
        apply(lab, &site(&format!("{bad}, /adopted: {once}, /unused: {once}, /used: {once}")), &[]);
        lab.sh(
            1,
            "seedbed file push own web/used; seedbed file push own web/rewritten; seedbed file pull web/pruned -",
            &[],
        );
        lab.sh(0, &back, &[]);
        for path in ["enforced", "pruned", "replaced", "adopted", "used", "rewritten"] {
            assert_eq!(pull(lab, &format!("web/{path}")), "mine", "{path}");
        }
        lab.sh(1, "seedbed file pull web/new - || seedbed file pull web/unused -", &[]);
        submit(lab, (0, "plan"), &good, &[]);

        // An edit that removes the same declaration is no rollback.
        apply(lab, &site("/new: {content: y}"), &[]);
        apply(lab, &good, &[]);
        assert_eq!(pull(lab, "web/new"), "y");
    });
}

#[test]
fn a_rollback_to_any_revision_restores_the_files_of_that_revision() {
    const DECLARATIONS: [&str; 6] = [
        "content: a",
        "content: b",
        "secret: c",
        "content: b, delete: allow",
        "content: a, apply: if-not-present",
        "content: d, apply: if-not-present, delete: allow",
    ];
    with_image(|lab| {
        let all = "for n in $(seq 0 11); do echo $n=$(seedbed file pull web/$n - 2>/dev/null); done";
        let (mut rng, first) = (SplitMix(67), apply(lab, &site(""), &[]));
        lab.sh(
            0,
            "printf mine >0; printf a >1; for n in $(seq 0 7); do seedbed file push $((n % 2)) web/$n; done",
            &[],
        );
        let (mut revisions, mut story) = (vec![(first, lab.sh(0, all, &[]))], String::new());
        for round in 0..10 {
            let declare = |n| DECLARATIONS.get(rng.below(9)).map(|it| format!("/{n}: {{{it}}}"));
            let files = Vec::from_iter((0..12).filter_map(declare)).join(", ");
            let back = apply(lab, &site(&files), &[]);
            story += &format!("{files} ({back})\n");
            revisions.push((back, lab.sh(0, all, &[])));
            for _ in 0..round % 3 {
                let (back, held) = &revisions[rng.below(revisions.len())];
                story += &lab.sh(0, back, &[]);
                assert_eq!(lab.sh(0, all, &[]), *held, "{story}");
            }
        }
    });
}

#[test]
fn a_rollback_restores_a_file_that_is_no_longer_declared_unless_the_instance_has_changed_it() {
    with_image(|lab| {
        let back = apply(lab, &site(""), &[]);
        let push = |text: &str, paths: &str| {
            lab.sh(0, &format!("printf {text} >own; for to in {paths}; do seedbed file push own web/$to; done"), &[])
        };
        push("mine", "a b c");
        apply(lab, &site("/a: {content: x}, /b: {content: x}, /c: {content: x}"), &[]);
        apply(lab, &site(""), &[]);
        push("newer", "b c");
        apply(lab, &site("/c: {content: x}"), &[]);
        apply(lab, &site(""), &[]);
        lab.sh(0, &back, &["files./a", "earlier content"]);
        assert_eq!(["web/a", "web/b", "web/c"].map(|it| pull(lab, it)), ["mine", "newer", "newer"]);
        lab.sh(0, &back, &["nothing to change"]);
        lab.sh(0, "seedbed rollback", &[]);
        assert_eq!(["web/a", "web/b", "web/c"].map(|it| pull(lab, it)), ["x", "newer", "x"]);
    });
}

#[test]
fn a_rollback_keeps_a_text_of_the_instance_that_was_declared_later() {
    with_image(|lab| {
        let back = apply(lab, &site(""), &[]);
        apply(lab, &site("/a: {content: seed, apply: if-not-present}"), &[]);
        lab.sh(0, "printf mine >own; chmod 644 own; seedbed file push own web/a", &[]);
        apply(lab, &site("/a: {content: mine}"), &[]);
        apply(lab, &site("/a: {content: other}"), &[]);
        lab.sh(0, &back, &[]);
        assert_eq!(pull(lab, "web/a"), "mine");
    });
}

#[test]
fn an_adopted_secret_returns_after_a_rotation() {
    with_image(|lab| {
        let back = apply(lab, &site(""), &[]);
        lab.sh(0, "printf hush-1 >own; chmod 600 own; for to in a b; do seedbed file push own web/$to; done", &[]);
        apply(lab, &site("/a: {secret: hush-1}"), &[]);
        lab.sh(0, &back, &[]);
        apply(lab, &site("/b: {secret: hush-1}"), &[]);
        apply(lab, &site("/b: {secret: hush-2}"), &[]);
        lab.sh(0, &back, &[]);
        assert_eq!([pull(lab, "web/a"), pull(lab, "web/b")], ["hush-1"; 2]);
    });
}

#[test]
fn a_rollback_over_too_many_saved_versions_names_the_limit() {
    with_image(|lab| {
        let mut ways_back = Vec::new();
        for text in 0..=17 {
            ways_back.push(apply(lab, &site(""), &[]));
            apply(lab, &site(&format!("/a: {{content: '{text}'}}")), &[]);
        }
        lab.sh(4, &ways_back[1], &["roll back /a", "16 versions"]);
        lab.sh(0, &ways_back[2], &[]);
        assert_eq!(pull(lab, "web/a"), "1");
    });
}

#[test]
fn the_first_file_of_a_renamed_instance_runs_its_command() {
    with_image(|lab| {
        apply(lab, &site(""), &[]);
        let renamed = site("/a: {content: a, on_change: ['false']}").replace("web,", "www, renamed_from: web,");
        submit(lab, (1, "apply --rollback 3s"), &renamed, &["was rolled back"]);
        lab.until("seedbed status instance/web && ! seedbed file pull web/a -");
    });
}

#[test]
fn a_rollback_says_that_the_saved_files_were_deleted_with_their_instance() {
    with_image(|lab| {
        let back = apply(lab, &site(""), &[]);
        for files in ["/a: {content: a}", ""] {
            apply(lab, &site(files), &[]);
        }
        lab.sh(0, &format!("seedbed delete web --force; {back} --yes"), &["replaced on volumes is not restored"]);
    });
}

#[test]
fn a_rollback_over_too_many_ended_declarations_names_the_limit() {
    with_image(|lab| {
        let back = apply(lab, &site(""), &[]);
        let many = Vec::from_iter((0..100).map(|n| format!("/{n}: {{content: x}}"))).join(", ");
        for files in ["/oldest: {content: x}", &many, ""] {
            apply(lab, &site(files), &[]);
        }
        lab.sh(0, &back, &["only the latest 100 are restored"]);
        lab.sh(1, "seedbed file pull web/0 - || seedbed file pull web/99 -", &[]);
    });
}

#[test]
fn a_file_that_was_too_large_to_save_is_not_called_rolled_back() {
    with_image(|lab| {
        let back = apply(lab, &site("/a: {content: a}"), &[]);
        lab.sh(0, "head -c 513K /dev/zero >large; seedbed file push large web/large", &[]);
        submit(lab, (1, "apply --rollback"), &site("/large: {content: b}"), &["was rolled back", "replace /large"]);
        lab.sh(0, "seedbed file pull web/large - | cmp large", &[]);
        apply(lab, &site("/a: {content: b}, /large: {content: b}"), &[]);
        lab.sh(4, &back, &["roll back /large", "512 KiB"]);
        assert_eq!(pull(lab, "web/a"), "a");
        apply(lab, &site("/large: {content: '', apply: if-not-present}"), &[]);
    });
}

#[test]
fn a_trial_that_is_shorter_than_min_healthy_gets_a_warning() {
    with_image(|lab| {
        let site = "instances: [{name: web, image: box, state: running, health: {tcp: 80, min_healthy: 1m30s}}]";
        submit(lab, (1, "apply --rollback 1s"), site, &["cannot pass the trial", "takes 90 s"]);
    });
}

#[test]
fn a_rollback_removes_what_a_merge_has_added() {
    with_image(|lab| {
        let more = "instances: [{name: web, description: merged, config: {user.merged: x}, devices: {merged: {type: none}}, files: {/merged: {content: x}}}]";
        for (policy, option) in [("merge", ""), ("if-not-present", ""), ("override", "--merge")] {
            apply(lab, &format!("instances: [{{name: web, image: box, apply: {policy}}}]"), &[]);
            submit(lab, (0, &format!("apply --confirm 10m {option}")), more, &[]);
            lab.sh(0, &format!("seedbed config set web user.{policy}=own-{policy}; seedbed confirm --revert"), &[]);
            let shown = lab.sh(0, "seedbed export", &[&format!("own-{policy}")]);
            assert!(!shown.contains("merged"), "{policy}: {shown}");
        }
        submit(lab, (0, "apply --merge"), more, &[]);
        let shown = lab.sh(0, "seedbed rollback >/dev/null 2>&1; seedbed export", &["own-merge"]);
        assert!(!shown.contains("merged"), "{shown}");
        submit(lab, (0, "apply --merge"), more, &[]);
        let edited = "seedbed config set web user.z=1; seedbed rollback >/dev/null 2>&1; seedbed export";
        assert!(!lab.sh(0, edited, &["user.z"]).contains("merged"));
        lab.sh(1, "seedbed file pull web/merged -", &[]);

        apply(lab, "profiles: [{name: p, config: {user.a: a}}]", &[]);
        apply(lab, "profiles: [{name: p, apply: merge}]", &[]);
        assert!(
            !lab.sh(0, "seedbed rollback >/dev/null 2>&1; seedbed export profile/p", &["user.a"]).contains("merge")
        );
    });
}

#[test]
fn a_restart_repairs_no_file_of_a_held_instance() {
    with_image(|lab| {
        apply(lab, &site("/conf: {content: declared}"), &[]);
        lab.sh(
            0,
            "seedbed hold instance/web --for 1h --reason hotfix; printf hotfix >own; seedbed file push own web/conf",
            &[],
        );
        lab.sh(0, "seedbed restart web", &[]);
        assert_eq!(pull(lab, "web/conf"), "hotfix");
    });
}

#[test]
fn a_copy_keeps_the_marks_of_its_secrets() {
    with_image(|lab| {
        apply(lab, "instances: [{name: web, image: box, secrets: [user.a], config: {user.a: witness}}]", &[]);
        assert!(!lab.sh(0, "seedbed copy web twin; seedbed export", &["twin"]).contains("witness"));
    });
}

#[test]
fn the_latest_saved_file_displaces_older_ones() {
    with_image(|lab| {
        apply(lab, &site("/a: {content: a}"), &[]);
        lab.sh(0, "head -c 300K /dev/urandom >own; seedbed file push own web/b; seedbed file push own web/c", &[]);
        let back = apply(lab, &site("/b: {content: b}"), &[]);
        apply(lab, &site("/b: {content: b}, /c: {content: c}"), &[]);
        lab.sh(0, &format!("{back}; seedbed file pull web/c - | cmp own"), &[]);
    });
}

#[test]
fn a_rollback_names_a_new_file_on_a_volume_that_it_detaches_from_a_stopped_instance() {
    with_image(|lab| {
        lab.sh(0, "seedbed storage volume create data home", &[]);
        let back = apply(lab, &site("/a: {content: a}"), &[]);
        let disk = "devices: {home: {type: disk, pool: data, source: home, path: /srv}}, files:";
        apply(lab, &site("/srv/b: {content: b}").replace("files:", disk), &[]);
        lab.sh(0, "seedbed hold instance/web --for 1h --reason repair", &[]);
        lab.sh(0, &format!("seedbed stop web; {back}"), &["may keep the declared text at /srv/b until"]);
    });
}

#[test]
fn a_rollback_removes_what_was_added_before_a_rename_by_hand() {
    with_image(|lab| {
        apply(lab, &site("/conf: {content: a}"), &[]);
        let more = "config: {user.added: x}, devices: {added: {type: none}}, files:";
        apply(lab, &site("/conf: {content: b}, /added: {content: x}").replace("files:", more), &[]);
        lab.sh(0, "seedbed stop web; seedbed rename web shop; seedbed config set shop user.own=1", &[]);
        lab.sh(0, "seedbed start shop; seedbed rollback", &[]);
        let shown = lab.sh(0, "seedbed export instance/shop", &["user.own"]);
        assert!(!shown.contains("added"), "{shown}");
        assert_eq!(pull(lab, "shop/conf"), "a");
        lab.sh(1, "seedbed file pull shop/added -", &[]);
    });
}
