//! Templates and rebuilds, seen from inside of real containers.

use super::with_site;

const USER_DATA: &str = "/var/lib/cloud/seed/nocloud-net/user-data";

#[test]
fn templates_are_rendered_when_they_are_due_and_changed_through_any_member() {
    with_site(3, "linux", |site| {
        site.publish("base", "20260101");
        site.lab.write("new.tpl", "{{ instance.name|upper }}!");
        for (member, line, expected) in [
            (0, "lxc init ubuntu:base c1 --target node3", ""),
            (1, "lxc config set c1 cloud-init.user-data='packages: [git]'", ""),
            (0, "lxc start c1", ""),
            (0, "lxc exec c1 -- cat /etc/hostname /etc/motd /etc/passwd", "c1\nbase-20260101 hello\nroot:x"),
            (1, &format!("lxc exec c1 -- cat {USER_DATA}"), "packages: [git] # create"),
            (1, &format!("lxc exec c1 -- busybox stat -c %u:%a {USER_DATA} /var/lib/cloud"), "0:600\n0:755"),
            (0, "lxc exec c1 -- sh -c 'echo mine > /etc/hostname'", ""),
            (0, "lxc config set c1 user.motd=again", ""),
            (0, "lxc restart c1 --force", ""),
            (0, "lxc exec c1 -- cat /etc/hostname /etc/motd", "mine\nbase-20260101 again"),
            (0, "lxc config template create c1 new.tpl", ""),
            (1, "lxc config template edit c1 new.tpl < new.tpl", ""),
            (0, "lxc config template show c1 new.tpl", "name|upper"),
            (0, "lxc config metadata show c1 | sed s/motd.tpl/new.tpl/ | lxc config metadata edit c1", ""),
            (1, "lxc config template delete c1 motd.tpl", ""),
            (1, "lxc config template list c1 --format csv", "hostname.tpl\nnew.tpl\nuser.tpl\n"),
            (0, "lxc stop c1 --force", ""),
            (0, "lxc copy c1 c2", ""),
            (0, "lxc rename c1 c3", ""),
            (0, "lxc start c2 c3", ""),
            (0, &format!("lxc exec c2 -- cat /etc/hostname /etc/motd {USER_DATA}"), "c2\nC2!packages: [git] # copy"),
            (0, &format!("lxc exec c3 -- cat /etc/hostname {USER_DATA}"), "c3\npackages: [git] # create"),
            (1, "seedbed template set c2 other.tpl new.tpl", "stored"),
            (1, "seedbed template show c2 other.tpl", "name|upper"),
            (1, "seedbed template list c2", "/etc/motd"),
            (1, "seedbed template delete c2 new.tpl", "deleted"),
        ] {
            site.ok(member, line, expected);
        }
        site.fails(0, "lxc restart c2 --force", "render the template `new.tpl`: it is missing");
    });
}

#[test]
fn a_rebuild_replaces_the_root_once_and_one_that_fails_leaves_it() {
    with_site(2, "linux", |site| {
        let (old, new) = (site.publish("old", "20260101"), site.publish("new", "20260101"));
        site.script("echo no file system > root.squashfs", "");
        site.publish("broken", "20260101");
        site.ok(0, "seedbed launch images:old c1 --target node2 -c user.motd=kept", "");
        site.ok(0, "lxc exec c1 -- sh -c 'echo first > /notes'", "");
        site.fails(0, "seedbed rebuild images:new c1", "must be stopped");
        site.ok(0, "lxc stop c1 --force", "");
        site.fails(0, "seedbed rebuild images:broken c1", "the instance keeps its root");
        site.ok(0, "lxc config set c1 security.protection.delete=true", "");
        site.fails(0, "seedbed rebuild images:new c1", "protected");
        for (line, expected) in [
            ("lxc config unset c1 security.protection.delete", ""),
            ("lxc snapshot c1 before", ""),
            ("seedbed rebuild images:new c1", "c1 has a new root"),
            ("lxc config get c1 volatile.base_image", &new),
            ("lxc start c1", ""),
            ("lxc exec c1 -- sh -c 'echo second >> /notes'", ""),
            ("lxc restart c1 --force", ""),
            ("lxc exec c1 -- cat /etc/hostname /etc/motd /notes", "c1\nnew-20260101 kept\nsecond\n"),
            ("lxc restore c1 before", ""),
            ("lxc exec c1 -- cat /notes", "first\n"),
            ("lxc config get c1 volatile.base_image", &old),
            ("lxc stop c1 --force", ""),
            (r#"lxc query --wait -X POST -d '{"source": {"type": "none"}}' /1.0/instances/c1/rebuild"#, "Success"),
        ] {
            site.ok(0, line, expected);
        }
        site.fails(0, "lxc file pull c1/notes -", "");
    });
}
