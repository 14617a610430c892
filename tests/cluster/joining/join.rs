//! Joins with tokens: their uses, the keys of the new member, and the preflight check.

use serde_json::json;

use super::{FIRST, TIMEOUT, form, furnish, get, run, says, take_token, token, with_machines};
use crate::book::Page;
use crate::instances::FURNITURE;
use crate::lab::wait_for;
use crate::lxc::ok;

#[test]
fn a_server_that_becomes_a_cluster_keeps_its_running_container_its_volume_and_its_backup() {
    with_machines(2, |lab| {
        lab.start_all();
        furnish(lab);
        let (one, two) = (&lab.nodes[0], &lab.nodes[1]);
        run(one, "launch busybox c1");
        run(one, "storage volume create data home");
        let backups = "storage-pools/data/volumes/custom/home/backups";
        ok(lab, one, &format!("query --wait -X POST -d '{}' /1.0/{backups}", json!({"name": "b1"})));
        let pid = get(one, "instances/c1/state")["pid"].as_u64().expect("it runs");
        let mut page = Page::section("docs/operating/joining.md", "From a server to a cluster");
        take_token(&mut page, lab, "seedbed cluster add");
        page.run_rest(lab);
        two.wait_members(2, "Online");
        assert!(ok(lab, two, "list --format csv --columns nsL").contains("c1,RUNNING,node1"));
        assert_eq!(get(two, "instances/c1/state")["pid"], pid);
        assert_eq!(get(two, backups).as_array().map(Vec::len), Some(1));

        // The tests of upgrades have no real containers.
        run(one, "cluster upgrade node1 --no-evacuate --force");
        assert!(one.log().contains("restarting as the installed program"));
        assert_eq!(run(one, "exec c1 -- hostname"), "c1");
        assert_eq!(get(one, "instances/c1/state")["pid"], pid);
    });
}

#[test]
fn a_token_admits_the_names_of_its_pattern_until_it_is_used_up_revoked_or_expired() {
    with_machines(4, |lab| {
        lab.start_imagined();
        form(lab, 1);
        let mut page = Page::section("docs/operating/joining.md", "Tokens for several machines");
        take_token(&mut page, lab, "seedbed cluster add");
        page.run_rest(lab);
        let [one, two, three, four] = lab.nodes.as_slice() else { panic!("four machines") };
        says(one, "cluster add db --uses 2", 1, "needs a pattern");
        let expired = token(lab, "late --expiry 1ms");
        wait_for("its expiry", TIMEOUT, || !run(one, "cluster list-tokens").contains("late"));
        says(three, &format!("cluster join {expired}"), 5, "has expired");
        let twice = token(lab, "db-* --uses 2");
        says(three, &format!("cluster join {twice} --name web-3"), 5, "made for db-*");
        run(three, &format!("cluster join {twice} --name db-1"));
        assert!(run(one, "cluster list-tokens --format csv").contains("db-*,1,"));
        let file =
            format!("cluster: {{enabled: true, server_name: db-2, server_address: 10.93.0.4, cluster_token: {twice}}}");
        run(four, &format!("init --preseed {}", lab.write("db.yaml", &file)));
        assert!(!run(one, "cluster list-tokens").contains("db-"));
        two.wait_members(4, "Online");
        run(one, "config set cluster.join_token_expiry=1S");
        token(lab, "brief");
        wait_for("the configured expiry", TIMEOUT, || !run(one, "cluster list-tokens").contains("brief"));
    });
}

#[test]
fn a_rule_finds_the_disks_of_present_and_later_members() {
    with_machines(2, |lab| {
        lab.start_imagined();
        form(lab, 1);
        let mut page = Page::section("docs/operating/joining.md", "The keys of a member");
        let (rule, token) = (page.file("pools.yaml"), token(lab, "node2"));
        let file = lab.write("pools.yaml", &rule);
        page.replace("TOKEN", &token);
        page.run_until(lab, "seedbed cluster join");
        let (one, two) = (&lab.nodes[0], &lab.nodes[1]);
        says(
            two,
            &format!("cluster join {token} --set storage-pool/fast:source=find:size>1TiB"),
            1,
            "no empty disk matches",
        );
        says(two, &format!("cluster join {token} --set storage-pool/fast:source.wipe=true"), 1, "needs a named disk");
        run(one, &format!("apply {}", lab.write("named.yaml", "storage_pools: [{name: named, driver: btrfs}]")));
        let disk = run(one, "storage get fast volatile.initial_source --target node1");
        says(two, &format!("cluster join {token} --set storage-pool/named:source={disk}"), 1, "would take");
        run(one, "storage delete named");
        page.run_rest(lab);
        run(one, &format!("plan {file}"));
        run(one, &format!("apply {}", lab.write("second.yaml", &rule.replace("fast", "second"))));
        assert_eq!(run(one, "storage get second volatile.initial_source --target node1"), "/dev/vda");
        assert!(run(one, "export").contains("find:size > 10GiB"));
        says(one, &format!("validate {}", lab.write("typo.yaml", &rule.replace("size", "sise"))), 1, "no `sise`");
    });
}

#[test]
fn the_preflight_lists_all_that_is_missing_and_writes_nothing() {
    with_machines(2, |lab| {
        lab.start_all();
        form(lab, 1);
        let (one, two) = (&lab.nodes[0], &lab.nodes[1]);
        run(one, &format!("apply {}", lab.write("furniture.yaml", FURNITURE)));
        let (token, before) = (token(lab, "node2"), one.settled_entries());
        let mut page = Page::section("docs/operating/joining.md", "The preflight check");
        page.replace("TOKEN", &token);
        page.run_rest(lab);
        let file = format!(
            "cluster: {{enabled: true, server_name: node2, server_address: 10.93.0.9, cluster_token: {token}}}\n\
             networks: [{{name: br7, config: {{ipv4.address: 10.78.0.1/24, bridge.external_interfaces: eth9}}}}]"
        );
        let said = two.run_exit(&["init", "--preseed", &lab.write("node2.yaml", &file)], 1);
        for expected in ["file: 10.78.0.1/24", "no interface `eth9`", "cannot listen on 10.93.0.9"] {
            assert!(said.contains(expected), "{said}");
        }
        one.assert_not_written(before, "the checks");
        assert!(!two.shell("cat /proc/net/tcp").contains(":20FB 00000000:0000 0A"), "its port is closed again");
        assert!(two.run_with(&["cluster", "join", "-"], &token).status.success());
    });
}

#[test]
fn a_first_member_with_a_new_disk_forms_no_second_cluster_with_a_file_that_lists_nobody() {
    with_machines(3, |lab| {
        lab.start_imagined();
        form(lab, 3);
        let (file, first) = (lab.write("first.yaml", FIRST), &mut lab.nodes[0]);
        // A machine that is too busy may keep the others from calling in time.
        let is_refused = (0..3).any(|_| {
            first.kill9();
            std::fs::remove_dir_all(&first.state_dir).expect("replace the disk");
            first.start_with(&["--host", "fake"]);
            first.wait_ready();
            let out = first.run(&["init", "--preseed", &file]);
            String::from_utf8_lossy(&out.stderr).contains("seedbed cluster replace node1")
        });
        assert!(is_refused);
        assert_eq!(get(first, "cluster")["enabled"], false);
    });
}
