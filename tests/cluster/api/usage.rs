//! The metrics of real containers, and who gets which.

use super::{Remote, admin, token, with_projects_on};
use crate::lab::Lab;

/// The sum of the samples of a metric that have this text among their labels.
#[track_caller]
fn sum(metrics: &str, name: &str, label: &str) -> f64 {
    let samples = metrics.lines().filter(|line| line.starts_with(&format!("{name}{{")) && line.contains(label));
    let values: Vec<f64> =
        samples.map(|line| line.rsplit(' ').next().and_then(|it| it.parse().ok()).expect(line)).collect();
    assert!(!values.is_empty(), "no {name} with {label}:\n{metrics}");
    values.iter().sum()
}

#[test]
fn running_containers_are_measured_and_a_restricted_certificate_sees_only_its_own() {
    with_projects_on(Lab::start_all, "rootfs", |lab| {
        lab.nodes[0].shell(&format!("chmod 711 {}", lab.dir.path().display()));
        admin(lab, "launch busybox vault --project bank --target node1 -c limits.memory=64MiB");
        admin(lab, "launch busybox web --project shop --target node1");
        admin(lab, "launch busybox far --target node2");
        admin(lab, "init busybox off --target node1");
        let (vault, scrape) = ("name=\"vault\"", || admin(lab, "query /1.0/metrics"));
        let before = scrape();
        let work = "busybox ip link set lo up; busybox ping -c 3 -i 0.01 127.0.0.1; busybox mount -t tmpfs none /tmp
            busybox head -c 8000000 /dev/urandom > /tmp/fill; busybox gzip -c /tmp/fill > /dev/null
            busybox ip link set eth0 down; busybox ip link set eth0 name \"a\\\"b\\\\\"";
        admin(lab, &format!("exec vault --project bank -- sh -ec '{work}'"));
        let after = scrape();
        let grown = |name: &str, label: &str| sum(&after, name, label) - sum(&before, name, label);
        assert!((0.02..120.0).contains(&grown("lxd_cpu_seconds_total", vault)), "{after}");
        assert!((7e6..9e6).contains(&grown("lxd_memory_Shmem_bytes", vault)), "{after}");
        assert!(grown("lxd_memory_MemFree_bytes", vault) < -6e6, "{after}");
        let exact = [
            sum(&after, "lxd_memory_MemTotal_bytes", vault),
            sum(&after, "lxd_procs_total", "name=\"web\",project=\"shop\",type=\"container\""),
            grown("lxd_network_transmit_packets_total", "project=\"bank\",type=\"container\",device=\"lo\""),
            sum(&after, "lxd_network_receive_errs_total", r#"device="a\"b\\"}"#),
        ];
        assert_eq!(exact.map(|value| value.to_string()), ["67108864", "2", "6", "0"]);
        let size =
            lab.nodes[0].shell(&format!("df -B1 --output=size {} | tail -n 1", lab.nodes[0].state_dir.display()));
        assert_eq!(sum(&after, "lxd_filesystem_size_bytes", vault).to_string(), size.trim());
        assert!(!after.contains("name=\"far\"") && !after.contains("name=\"off\""), "{after}");
        let of_shop = admin(lab, "query '/1.0/metrics?project=shop'");
        assert!(of_shop.contains("name=\"web\"") && !of_shop.contains(vault), "{of_shop}");

        let ann = Remote { lab, name: "ann" };
        let address = lab.nodes[0].get("/1.0").expect("the server")["config"]["core.https_address"].take();
        ann.ok(&format!("remote add cloud {}", token(lab, "--name ann --restricted --projects default,shop")));
        ann.ok(&format!("remote add first {} --accept-certificate", address.as_str().expect("an address")));
        let sees_its_own = || {
            for query in ["", "?project=shop"] {
                let seen = ann.ok(&format!("query 'first:/1.0/metrics{query}'"));
                assert!(seen.contains("name=\"web\"") && !seen.contains(vault) && !seen.contains("seedbed_"), "{seen}");
            }
            ann.refused("query 'first:/1.0/metrics?project=bank'", "no access to the project");
        };
        sees_its_own();
        admin(lab, &format!("query -X DELETE {}", ann.get("first:/1.0/certificates")[0].as_str().expect("a path")));
        let certificate = format!("{}/ann/client.crt", lab.dir.path().display());
        admin(lab, &format!("config trust add {certificate} --type metrics --restricted --projects default,shop"));
        sees_its_own();
        ann.refused("query 'first:/1.0/instances?project=shop'", "not authorized");
    });
}
