//! New names for members.

use super::{form, furnish, get, run, says, wait_said, with_machines};
use crate::book::Page;
use crate::lxc::ok;

#[test]
fn a_renamed_member_keeps_its_running_container_and_all_that_names_it() {
    with_machines(3, |lab| {
        lab.start_all();
        form(lab, 3);
        furnish(lab);
        let (one, two) = (&lab.nodes[0], &lab.nodes[1]);
        std::fs::create_dir(lab.dir.path().join("site")).expect("a directory");
        lab.write("site/groups.yaml", "profiles: [{name: web}]");
        run(two, &format!("source add site --path {}/site", lab.dir.path().display()));
        run(one, &format!("apply {}", lab.write("groups.yaml", "cluster_groups: [{name: ssd, members: [node2]}]")));
        run(one, "launch busybox c1 --target node2");
        run(one, "storage volume create data home --target node2");
        ok(lab, one, "storage volume attach data home c1 /srv");
        ok(lab, one, "exec c1 -- sh -c 'echo kept > /srv/file'");
        let pid = get(one, "instances/c1/state")["pid"].as_u64().expect("it runs");
        says(one, "cluster rename node2 node3", 5, "already has a member");
        says(one, "cluster rename node2 a_b", 1, "cannot name a member");
        Page::section("docs/operating/joining.md", "Renaming a member").run_rest(lab);
        ok(lab, two, "cluster rename node1 paris");
        assert_eq!(get(one, "cluster")["server_name"], "paris");
        assert!(ok(lab, one, "list --format csv --columns nsL").contains("c1,RUNNING,berlin"));
        assert_eq!(get(one, "cluster/groups/ssd")["members"][0], "berlin");
        assert_eq!(get(one, "sources/site")["member"], "berlin");
        run(one, "storage create more dir");
        lab.nodes[1].kill9();
        lab.nodes[1].start();
        let (one, two) = (&lab.nodes[0], &lab.nodes[1]);
        two.wait_members(3, "Online");
        wait_said(one, "exec c1 -- cat /srv/file", "kept");
        assert_eq!(get(two, "cluster")["server_name"], "berlin");
        assert_eq!(get(two, "instances/c1/state")["pid"], pid);
        assert_eq!(get(two, "storage-pools/data/volumes/custom/home")["location"], "berlin");
    });
}
