//! A real cluster as a manifest: with what only single members have, changed by clients too, and put back unchanged.

use crate::lab::with_three;
use crate::sources::wait_state;

const SITE: &str = "storage_pools:
- name: data
  driver: dir
  description: '010'
  members:
    node2: {source: SOURCE}
- name: plain
  driver: dir
networks:
- name: br0
  type: bridge
  config: {ipv4.address: auto, ipv6.address: none}
projects:
- name: web
  storage: data
";

#[test]
fn what_a_cluster_exports_plans_no_change_and_is_adopted_by_an_apply() {
    with_three(|lab| {
        lab.form();
        let source = lab.dir.path().join("source").to_string_lossy().into_owned();
        std::fs::create_dir(&source).expect("a directory for node2's pool");
        let site = lab.write("site.yaml", &SITE.replace("SOURCE", &source));
        let node = &lab.nodes[0];
        node.run_ok(&["apply", "--yes", &site]);
        node.run_ok(&["profile", "create", "hand-made", "limits.cpu=2"]);
        node.run_ok(&["config", "set", "core.trust_password=sekret"]);
        let text = node.run_ok(&["export"]);
        let own = format!("node2:\n      source: {source}\n");
        for wanted in [own.as_str(), "- name: hand-made\n", "description: \"010\"", "core.trust_password is a secret"] {
            assert!(text.contains(wanted), "{wanted} is not in\n{text}");
        }
        // What members chose themselves says nothing: another cluster would choose anew.
        assert!(!text.contains("volatile.") && !text.contains("storage-pools/plain"), "{text}");
        assert_eq!(text, lab.nodes[2].run_ok(&["export"]), "members export the same");

        let file = lab.write("export.yaml", &text);
        let plan = lab.nodes[2].run_ok(&["plan", &file]);
        assert!(plan.contains("to adopt"), "{plan}");
        lab.nodes[2].run_ok(&["validate", "--strict", &file, "--against", &lab.nodes[2].state_dir.to_string_lossy()]);
        lab.nodes[2].run_ok(&["apply", "--yes", &file]);
        let again = node.run_ok(&["plan", &file]);
        assert!(again.contains("nothing to change"), "{again}");
        assert_eq!(text, node.run_ok(&["export"]), "applying an export changes nothing of it");
    });
}

#[test]
fn a_cluster_with_a_source_exports_what_can_be_applied_beside_it() {
    with_three(|lab| {
        lab.form();
        let site = lab.dir.path().join("site");
        std::fs::create_dir(&site).expect("a directory");
        std::fs::write(site.join("a.yaml"), "profiles: [{name: of-source}]\n").expect("a file");
        let node = &lab.nodes[0];
        node.run_ok(&["source", "add", "site", "--path", &site.to_string_lossy()]);
        wait_state(node, "site", "Ready");
        node.run_ok(&["profile", "create", "by-hand"]);
        let text = node.run_ok(&["export"]);
        let has = |name: &str| text.contains(&format!("- name: {name}\n"));
        assert!(has("site") && has("by-hand") && !has("of-source"), "{text}");
        assert!(text.contains("1 object of the source site left out"), "{text}");
        let file = lab.write("export.yaml", &text);
        node.run_ok(&["apply", "--yes", &file]);
        assert!(node.run_ok(&["plan", &file]).contains("nothing to change"));
        let whole = node.run_ok(&["export", "--with-sources"]);
        assert!(whole.contains("- name: of-source\n"), "{whole}");
    });
}
