//! Evacuations: Seedbed works neither against them nor against the restore.

use serde_json::json;

use crate::server::{Server, assert_has, eventually, with};

fn site(more: &str) -> String {
    format!(
        "storage_pools: [{{name: data, driver: dir}}]
profiles: [{{name: default, devices: {{root: {{type: disk, path: /, pool: data}}}}}}]
instances:
- {{name: evacuee, image: tiny, state: running, members: {{node2: {{}}}}}}
- {{name: sleeper, image: tiny, state: running, config: {{cluster.evacuate: stop}}, members: {{node2: {{}}}}}}
{more}"
    )
}

fn place(server: &Server, name: &str) -> serde_json::Value {
    let instance = server.get(&format!("/1.0/instances/{name}"));
    json!([instance["location"] == "node2", instance["status"]])
}

#[test]
#[ignore = "needs a cluster: make test-remote"]
fn members_are_evacuated_and_restored_beside_a_controller() {
    with(|server| {
        server.import_image("tiny");
        server.sh("mkdir site");
        server.write("site/all.yaml", &site(""));
        let _controller = server.spawn("watch.log", "watch site --source site --interval 1s");
        eventually("it is applied", || server.read("watch.log").contains("converged in"));

        server.sh("lxc cluster evacuate node2 --force");
        server.seedbed(0, "drift site");
        server.seedbed(0, "export --with-sources > all.yaml");
        server.write(
            "site/all.yaml",
            &site("- {name: anywhere, image: tiny}\n- {name: there, image: tiny, members: {node2: {}}}"),
        );
        eventually("the rest is applied", || {
            server.read("watch.log").contains("1 part of the manifests is not in force")
        });
        assert_has(&server.read("watch.log"), &["instance/there is left out", "node2, which is evacuated"]);
        assert_eq!(place(server, "anywhere"), json!([false, "Stopped"]));
        assert_eq!(
            [place(server, "evacuee"), place(server, "sleeper")],
            [json!([false, "Running"]), json!([true, "Stopped"])]
        );
        server.seedbed(4, "apply site --source site");

        server.sh("lxc cluster restore node2 --force");
        eventually("the postponed instance is created", || server.has("/1.0/instances/there"));
        assert_eq!(
            [place(server, "evacuee"), place(server, "sleeper")],
            [json!([true, "Running"]), json!([true, "Running"])]
        );
        assert!(!server.read("watch.log").contains("repaired instance/evacuee"), "{}", server.read("watch.log"));
        let plan = server.try_on(1, "seedbed plan all.yaml --source site --remote local").1;
        assert!(!plan.contains("~ instance"), "{plan}");
    });
}
