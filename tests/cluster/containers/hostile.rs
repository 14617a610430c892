//! What the owner of a container might try against the machine and against other projects.

use super::{lease, refused, run, sh, with_members};

#[test]
fn files_are_pushed_and_pulled_with_no_more_rights_than_the_root_of_the_container_has() {
    with_members(1, |lab| {
        let (notes, disk) = (lab.write("notes", "mine"), lab.dir.path().join("disk").display().to_string());
        let files =
            "mkdir -m 700 closed; echo all | tee open secret closed/open; chmod 644 open closed/open; chmod 640 secret";
        lab.nodes[0].shell(&format!("mkdir -m 755 {disk} && cd {disk} && {{ {files}; }}"));
        run(lab, "launch busybox c1");
        run(lab, &format!("config device add c1 disk disk source={disk} path=/mnt"));
        for line in [
            "pull c1/mnt/secret -",
            "pull c1/mnt/closed/open -",
            "delete c1/mnt/open",
            &format!("push {notes} c1/mnt/open"),
            &format!("push {notes} c1/mnt/new"),
        ] {
            refused(lab, &format!("file {line}"), "permission denied");
        }
        refused(lab, "file pull c1/proc/version -", "neither a file");
        assert_eq!(run(lab, "file pull c1/mnt/open -"), "all");
        sh(lab, "c1", "busybox mkdir -m 700 /home; busybox chown 7:7 /home; busybox ln -s /run/new /link");
        for path in ["home/notes", "home/notes", "link"] {
            run(lab, &format!("file push {notes} c1/{path} --uid 7 --mode 600"));
        }
        assert_eq!(run(lab, "file pull c1/home/notes -") + &sh(lab, "c1", "cat /run/new"), "minemine");
        run(lab, "file delete c1/home/notes");
    });
}

#[test]
fn devices_of_a_restricted_project_take_nothing_of_the_machine_or_of_other_projects() {
    with_members(1, |lab| {
        run(lab, "launch busybox victim --config volatile.eth0.hwaddr=02:00:00:00:00:07");
        let address = lease(lab, "victim", "eth0");
        run(lab, "project create shop -c features.images=false -c restricted=true -c restricted.devices.proxy=allow");
        run(lab, "init busybox c1 --storage data --project shop");
        let add = |keys: &str| format!("config device add c1 d {keys} --project shop");
        for keys in [
            "nic network=br7 host_name=br8",
            "proxy bind=instance listen=tcp:127.0.0.1:80 connect=unix:/run/daemon",
            "proxy listen=unix:/run/daemon connect=tcp:127.0.0.1:80",
        ] {
            refused(lab, &add(keys), "low-level option");
        }
        for key in [format!("ipv4.address={address}"), "hwaddr=02:00:00:00:00:07".to_owned()] {
            refused(lab, &add(&format!("nic network=br7 {key}")), "a container of another project");
            run(lab, "config device remove c1 d --project shop");
        }
        run(lab, &add("proxy listen=tcp:127.0.0.1:80 connect=tcp:127.0.0.1:80"));
    });
}

/// Also CVE-2026-63125 and CVE-2026-63343: files that a daemon writes beside a root were links of the image.
#[test]
fn cve_2026_48750_nothing_is_written_through_links_beside_a_root() {
    with_members(1, |lab| {
        let (node, victim) = (&lab.nodes[0], lab.dir.path().join("victim").display().to_string());
        run(lab, "init busybox c1");
        let volume = node.state_dir.join("storage-pools/data/containers/c1");
        let links = format!("ln -s {victim} exec-output && ln -sf {victim}/backup.yaml {victim}/metadata.yaml .");
        run(lab, "start c1");
        assert_eq!(node.shell(&format!("mkdir {victim} && cd {} && {links}", volume.display())), "");
        let exec = r#"{"command": ["echo", "x"], "record-output": true}"#;
        assert!(run(lab, &format!("query --wait -X POST -d '{exec}' /1.0/instances/c1/exec")).contains(".stdout"));
        run(lab, "config set c1 user.note=x");
        run(lab, "snapshot c1");
        assert_eq!(node.shell(&format!("ls -A {victim}")), "");
    });
}

#[test]
fn no_link_leads_out_of_the_paths_that_a_project_allows() {
    with_members(1, |lab| {
        let shared = lab.dir.path().join("shared").display().to_string();
        lab.nodes[0].shell(&format!("mkdir -p {shared}/own && cd {shared} && echo mine > own/note && ln -s / out"));
        let rules = format!("-c restricted.devices.disk=allow -c restricted.devices.disk.paths={shared}");
        run(lab, &format!("project create shop -c features.images=false -c restricted=true {rules}"));
        run(lab, "init busybox c1 --storage data --project shop");
        let add = |name: &str, path: &str| {
            format!("config device add c1 {name} disk source={shared}/{path} path=/{name} --project shop")
        };
        run(lab, &add("early", "own"));
        run(lab, "start c1 --project shop");
        run(lab, &add("late", "own"));
        assert_eq!(run(lab, "exec c1 --project shop -- cat /early/note /late/note"), "mine\nmine");
        for path in ["out", "out/etc"] {
            refused(lab, &add("loot", path), "symbolic link");
            run(lab, "config device remove c1 loot --project shop");
        }
        refused(lab, &format!("{} shift=true", add("loot", "own")), "set-user-ID");
        run(lab, "config device remove c1 loot --project shop");
        lab.nodes[0].shell(&format!("cd {shared} && ln -s note own/same && ln -s ../.. own/up"));
        refused(lab, &add("loot", "own/up"), "symbolic link");
        run(lab, "config device remove c1 loot --project shop");
        run(lab, &add("same", "own/same"));
        assert_eq!(run(lab, "exec c1 --project shop -- cat /same"), "mine");
        run(lab, "stop c1 --force --project shop");
        lab.nodes[0].shell(&format!("cd {shared} && mv own old && ln -s /etc own"));
        refused(lab, "start c1 --project shop", "symbolic link");
    });
}

#[test]
fn a_project_that_allows_low_level_keys_of_containers_may_use_them() {
    with_members(1, |lab| {
        run(lab, "project create shop -c features.images=false -c restricted=true");
        run(lab, "init busybox c1 --storage data --project shop");
        let set = "config set c1 linux.kernel_modules=loop --project shop";
        refused(lab, set, "low-level");
        run(lab, "project set shop restricted.containers.lowlevel=allow");
        run(lab, set);
        refused(lab, "project unset shop restricted.containers.lowlevel", "low-level");
    });
}

#[test]
fn a_container_with_nesting_mounts_what_containers_of_its_own_need() {
    with_members(1, |lab| {
        run(lab, "launch busybox c1 --config security.nesting=true");
        let inner = "busybox unshare --map-root-user --pid --net --fork --mount-proc busybox readlink /proc/self";
        assert_eq!(sh(lab, "c1", inner), "1");
        assert_eq!(sh(lab, "c1", "busybox grep -c /dev/.lxc/ /proc/mounts"), "2");
    });
}
