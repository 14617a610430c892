//! The rules and the dashboard of `examples/monitoring`, against the metrics that members serve.

use std::fs;

use regex::Regex;
use serde_json::Value;

use super::{figure, scrape};
use crate::book::Page;
use crate::lab::{Lab, with_three};
use crate::terminal::{apply_with_a_fault, wait_text};

fn read(path: &str) -> String {
    fs::read_to_string(format!("{}/{path}", env!("CARGO_MANIFEST_DIR"))).expect(path)
}

/// A cluster that has something for every panel, and the certificates of the page.
fn prepare(lab: &mut Lab) {
    lab.form();
    apply_with_a_fault(lab);
    lab.nodes[0].run_ok(&["source", "add", "site", "--path", &lab.write("source.yaml", "profiles: nonsense")]);
    lab.nodes[0].run_ok(&["backup", "target", "add", "offsite", "/nonexistent", "--password-file", "/nonexistent.key"]);
    let mut page = Page::read("docs/monitoring.md");
    page.replace("/var/lib/seedbed", &lab.nodes[0].state_dir.to_string_lossy());
    page.run_rest(lab);
    assert!(lab.nodes[0].run_ok(&["config", "trust", "list", "-f", "csv"]).contains("metrics,metrics.crt,"));
}

#[test]
fn the_examples_ask_only_for_metrics_that_are_served_and_the_page_has_them_all() {
    with_three(|lab| {
        prepare(lab);
        let samples = [
            r#"seedbed_cluster_member_status{member="node3",status="online"} 1.0"#,
            r#"seedbed_cluster_member_role{member="node3",role="database"} 1.0"#,
            r#"seedbed_source_status{name="site",status="stalled"} 1.0"#,
            r#"seedbed_backup_failing{object="backup-target/offsite",target="offsite",activity="backup"} 1.0"#,
            r#"seedbed_storage_pool_size_bytes{pool="data",driver="dir"}"#,
        ];
        let text =
            wait_text("the samples", || scrape(&lab.nodes[0]), |text| samples.iter().all(|it| text.contains(it)));
        let statuses = text.lines().filter(|line| line.starts_with("seedbed_cluster_member_status{"));
        assert_eq!(statuses.filter(|line| line.ends_with(" 1.0")).count(), 3, "one for each member");
        let space =
            |what: &str| figure(&text, &format!(r#"seedbed_storage_pool_{what}_bytes{{pool="data",driver="dir"}}"#));
        assert!(Some(0.0) < space("used") && space("used") <= space("size"));

        let asked = read("examples/monitoring/rules.yml") + &read("examples/monitoring/dashboard.json");
        for name in Regex::new("seedbed_[a-z_]+").expect("a pattern").find_iter(&asked).map(|found| found.as_str()) {
            // Simulated hosts have no replicas: tests/failover/manual.sh checks these.
            if name.starts_with("seedbed_replica_") {
                continue;
            }
            assert!(text.contains(&format!("TYPE {name} ")) || text.contains(&format!("\n{name}{{")), "{name}");
        }
        let page = read("docs/monitoring.md").replace("_total`", "`");
        for name in text.lines().filter_map(|line| line.strip_prefix("# TYPE ")?.split(' ').next()) {
            assert!(page.contains(&format!("`{name}`")), "docs/monitoring.md lacks {name}");
        }

        lab.nodes[1..].iter_mut().for_each(crate::lab::Node::kill9);
        let is_unknown = |text: &str| text.contains(r#"{member="node3",status="unknown"} 1.0"#);
        assert!(!wait_text("an unknown member", || scrape(&lab.nodes[0]), is_unknown).contains(samples[0]));
    });
}

#[test]
#[ignore = "needs Prometheus, whose package starts a service: make monitoring"]
fn prometheus_takes_the_examples_answers_every_panel_and_raises_alerts() {
    with_three(|lab| {
        prepare(lab);
        let [config, _, tests] = ["prometheus.yml", "rules.yml", "rules-test.yml"]
            .map(|name| lab.write(name, &read(&format!("examples/monitoring/{name}")).replace("15s", "2s")));
        let [_, controller_tests] = ["controller-rules.yml", "controller-rules-test.yml"]
            .map(|name| lab.write(name, &read(&format!("examples/monitoring/{name}"))));
        let node = &lab.nodes[0];
        let checks = format!("promtool check config {config} && promtool test rules {tests} {controller_tests}");
        let checked = node.shell(&format!("{checks} && echo valid!"));
        assert!(checked.contains("valid!"), "{checked}");
        let options = [format!("--config.file={config}"), format!("--storage.tsdb.path={config}.data")];
        let mut prometheus = node.spawn_program(&["prometheus", &options[0], &options[1]]);
        lab.nodes[2].kill9();

        let dashboard: Value = serde_json::from_str(&read("examples/monitoring/dashboard.json")).expect("JSON");
        let panels = dashboard["panels"].as_array().expect("panels").iter().map(|panel| {
            let query = panel["targets"][0]["expr"].as_str().expect("a query");
            query.replace("$job", "seedbed").replace("$__rate_interval", "1m")
        });
        let alerts = ["ScrapeFailing", "ObjectNotReady", "SourceStalled", "MemberUnavailable"];
        for query in panels.chain(alerts.map(|name| format!("ALERTS{{alertname=\"Seedbed{name}\"}}"))) {
            let ask = || lab.nodes[0].shell(&format!("promtool query instant http://127.0.0.1:9090 '{query}'"));
            wait_text(&query, ask, |answer| answer.contains(" => "));
        }
        prometheus.kill().expect("end Prometheus");
        prometheus.wait().expect("its end");
    });
}
