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
            refused(lab, &format!("file {line}"), "may not do that");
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
