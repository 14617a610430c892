//! The everyday commands for one member, ours and those of `lxc`.

use std::path::Path;

use serde_json::json;

use super::members::{shown, wait_role, with_members};
use crate::book::Page;
use crate::lxc::{lxc, ok};
use seedbed_test_support::skip;

#[test]
fn a_member_is_shown_and_changed_through_any_other() {
    if !Path::new("/usr/bin/lxc").exists() {
        return skip("LXD's client is needed (Debian package lxd-client)");
    }
    with_members(3, |lab| {
        Page::section("docs/operating/roles.md", "The settings of a member").run_rest(lab);
        let node = &lab.nodes[2];
        let typed = |line: &str| node.type_in(lab.dir.path(), line);
        let edit =
            |editor: &str| typed(&format!("VISUAL='{editor}' script -qec 'seedbed cluster edit node2' /dev/null"));
        assert!(edit("sed -i s/cellar/attic/").status.success() && !edit("false").status.success());
        let meddler = lab.write("meddler", "seedbed cluster set node2 user.late=yes\n");
        assert_eq!(edit(&format!("sh {meddler}")).status.code(), Some(7), "it was changed meanwhile");
        for (line, reason) in [
            ("echo 'descripton: x' | seedbed cluster edit node2", "no field `descripton`"),
            ("seedbed cluster edit node2", "settings"),
            ("seedbed cluster set node2 scheduler.instance=some", "one of"),
            ("seedbed cluster set node2 colour=red", "colour"),
            ("seedbed cluster unset node2 user.none", "no key `user.none`"),
            ("seedbed cluster role add node2 boss", "no role `boss`"),
            ("seedbed cluster role add node2 control-plane,database-client", "exclude each other"),
            ("seedbed cluster role add node2 database-standby", "cannot be added"),
            ("seedbed cluster info node9", "not found"),
        ] {
            let out = typed(line);
            assert!(!out.status.success() && String::from_utf8_lossy(&out.stderr).contains(reason), "{line}: {out:?}");
        }
        let member = shown(node, "node2");
        assert_eq!((&member["description"], &member["config"]), (&json!("In the attic"), &json!({"user.late": "yes"})));

        assert!(lxc(lab, node, "cluster role remove node2 database").contains("cannot be dropped"));
        ok(lab, node, "cluster role add node2 control-plane");
        wait_role(node, "control-plane", &["node2"]);
    });
}
