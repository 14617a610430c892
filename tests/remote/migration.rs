//! `seedbed migrate` from the real server to a real daemon, which has a network of its own.

mod files;
mod setbacks;
mod waits;

use std::collections::BTreeSet;

use seedbed_test_support::lab::Namespace;
use serde_json::{Value, json};

use crate::server::{Process, Server, assert_has, eventually, with};

const SITE: &str = r#"
config: {user.site: old}
storage_pools: [{name: data, driver: dir}]
networks: [{name: br0, config: {ipv4.address: 10.88.0.1/24, ipv6.address: none, ipv4.firewall: false, ipv6.firewall: false}}]
network_zones: [{name: example.org}]
projects: [{name: shop, config: {features.images: false, features.profiles: false, features.storage.volumes: true}}]
profiles:
- name: default
  devices:
    root: {type: disk, path: /, pool: data}
    eth0: {type: nic, name: eth0, network: br0}
- {name: secure, devices: {chip: {type: tpm, path: /dev/tpm0, pathrm: /dev/tpmrm0}}}
"#;

/// Writes files with different owners and modes into the current directory.
const FILL: &str =
    "head -c 300000 /dev/urandom > data; echo own > own; chown 1234:4321 own; chmod 2750 own; ln -s own link";

/// Prints the checksum, the owner and the mode of each file below `/root` and `/srv`.
const DESCRIBE: &str = "find /root /srv -type f | sort | xargs sha256sum; find /root /srv -mindepth 1 | sort | xargs stat -c \"%N %u:%g %a\"";

const MIGRATE: &str = "seedbed --state-dir new migrate --from local";

/// Seedbed's daemon beside a server.
struct Destination<'a> {
    server: &'a Server,
    _daemon: Process,
    _namespace: Namespace,
}

impl<'a> Destination<'a> {
    fn start(server: &'a Server) -> Self {
        let namespace = Namespace::create();
        let mut command = namespace.isolated_command(&server.path(""), "ip address add 10.87.0.1/32 dev lo", "seedbed");
        command.arg("--state-dir").arg(server.path("new")).arg("daemon");
        let daemon = Process::start(&mut command, &server.path("new.log"));
        let new = Self { server, _daemon: daemon, _namespace: namespace };
        new.run("waitready --timeout 120");
        new
    }

    #[track_caller]
    fn run(&self, arguments: &str) -> String {
        self.server.sh(&format!("seedbed --state-dir new {arguments}"))
    }

    #[track_caller]
    fn get(&self, path: &str) -> Value {
        let answer = self.server.sh(&format!("curl -s --unix-socket new/unix.socket 'http://new{path}'"));
        serde_json::from_str::<Value>(&answer).expect("JSON")["metadata"].take()
    }

    #[track_caller]
    fn migrate(&self, code: i32, options: &str) -> String {
        let (found, output) = self.server.try_on(1, &format!("{MIGRATE} {options}"));
        assert_eq!(found, code, "migrate {options}\n{output}");
        output
    }
}

impl Drop for Destination<'_> {
    fn drop(&mut self) {
        self.server.try_on(1, "for it in web db; do timeout 60 seedbed --state-dir new stop --force $it || true; done");
    }
}

/// The option that puts an object on the first member.
fn on_first(server: &Server) -> &'static str {
    if server.is_clustered() { "--target node1" } else { "" }
}

fn furnish(server: &Server) {
    server.write("preseed.yaml", SITE);
    server.seedbed(0, "apply preseed.yaml");
    server.seedbed(0, "remote release local");
    server.import_image("busybox");
}

/// All that the server says of its objects and backups, and the files in its pools, except the descriptions that it
/// renews by itself.
fn state_of(server: &Server) -> (String, Vec<Value>) {
    let script = "seedbed --remote local export; lxc image list --format csv -c Fl
        find node*/backups -type f | sort; find node*/storage-pools/data/ -type f ! -name backup.yaml | sort | xargs sha256sum";
    let instances = server.get("/1.0/instances?recursion=2&all-projects=true");
    let lasting = |it: &Value| json!([it["name"], it["config"], it["snapshots"], it["backups"], it["status"]]);
    let mut instances: Vec<Value> = instances.as_array().expect("a list").iter().map(lasting).collect();
    instances.sort_by_key(ToString::to_string);
    (server.sh(script), instances)
}

/// The metrics of `web` that have LXD's names, each with the names of its labels.
fn series(metrics: &str) -> BTreeSet<String> {
    let of_web = metrics.lines().filter(|line| line.starts_with("lxd_") && line.contains("name=\"web\""));
    let shape = |(name, labels): (&str, &str)| {
        let names: BTreeSet<&str> = labels.split(',').filter_map(|label| Some(label.split_once('=')?.0)).collect();
        // LXD 5.0.2 leaves `type` out for file systems.
        format!("{name} {:?}", Vec::from_iter(names.into_iter().filter(|label| *label != "type")))
    };
    of_web.filter_map(|line| line.split_once('{')).map(shape).collect()
}

#[test]
fn containers_come_over_with_their_files_snapshots_volumes_and_addresses() {
    with(|server| {
        furnish(server);
        let target = on_first(server);
        let lease = "ip link set eth0 up; udhcpc -i eth0 -n -q -s /bin/true -r 10.88.0.77";
        server.sh(&format!(
            "lxc storage volume create data home user.owner=me {target}; lxc init busybox web -c user.when=007 {target}
            lxc storage volume attach data home web home /srv; lxc start web; lxc exec web -- sh -ec '{lease}'
            lxc exec web -- sh -ec 'cd /root; {FILL}; cd /srv; {FILL}'; lxc init busybox vault -p default -p secure"
        ));
        let early = server.sh(&format!("lxc exec web -- sh -c '{DESCRIBE}'"));
        server.sh("lxc query -X POST --wait -d '{\"name\": \"early\"}' /1.0/instances/web/snapshots
            lxc query -X POST --wait -d '{\"name\": \"early\"}' /1.0/storage-pools/data/volumes/custom/home/snapshots
            lxc exec web -- sh -ec 'echo late > /root/data; echo later > /srv/more'");
        let late = server.sh(&format!("lxc exec web -- sh -c '{DESCRIBE}'"));
        let measured = series(&server.sh("lxc query /1.0/metrics"));
        let (old, new) = (server.get("/1.0/instances/web"), Destination::start(server));

        let ahead = new.migrate(0, "--dry-run");
        let (left, copied) = ahead.split_once("To be copied:").expect("two parts");
        assert_has(left, &["Cannot come along:", "network-zone/example.org: ", "instance/vault: ", "tpm"]);
        assert_has(copied, &["instance/web: not yet: instance/web is running", "+ storage-pool/data"]);
        assert_eq!(new.get("/1.0/storage-pools"), json!([]));
        assert_has(&new.migrate(4, ""), &["add --stop"]);
        assert_eq!(
            (new.get("/1.0/instances"), &server.get("/1.0/instances/web")["status"]),
            (json!([]), &json!("Running"))
        );

        assert_has(&new.migrate(0, "--stop --start"), &["instance/web: copied", "2 objects copied, 1 here already"]);
        assert_eq!(server.get("/1.0/instances/web")["status"], "Stopped");
        assert_eq!(new.run(&format!("exec web -- sh -c '{DESCRIBE}'")), late);
        assert!(late.contains("/srv/own 1234:4321 2750") && late != early, "{late}");
        let hwaddr = old["config"]["volatile.eth0.hwaddr"].as_str().expect("an address");
        assert_eq!(new.run("exec web -- cat /sys/class/net/eth0/address").trim(), hwaddr);
        assert_has(&new.run("exec web -- udhcpc -i eth0 -n -q -s /bin/true"), &["lease of 10.88.0.77 obtained"]);
        let config = new.get("/1.0/instances/web")["config"].take();
        for key in ["user.when", "image.os", "volatile.cloud-init.instance-id"] {
            assert!(config[key].is_string() && config[key] == old["config"][key], "{key}: {config}");
        }
        assert_eq!(new.get("/1.0/images/aliases/busybox")["target"], old["config"]["volatile.base_image"]);
        assert_eq!(new.get("/1.0")["config"]["user.site"], "old");
        new.run("plan migration");
        // Incus has other names. Which block devices a container has touched is left to chance.
        let ours = series(&server.sh("curl -s --unix-socket new/unix.socket http://new/1.0/metrics"));
        let lacking: Vec<_> = measured.difference(&ours).filter(|it| !it.starts_with("lxd_disk_")).collect();
        assert!(lacking.is_empty() && (server.is_incus || measured.len() > 20), "{lacking:?} of {measured:?}");

        for line in ["stop web", "restore web early", "storage volume restore data home early", "start web"] {
            new.run(line);
        }
        assert_eq!(new.run(&format!("exec web -- sh -c '{DESCRIBE}'")), early);
        assert_eq!(new.run("exec web -- cat /sys/class/net/eth0/address").trim(), hwaddr);
    });
}

#[test]
fn a_migration_that_is_killed_resumes_and_leaves_the_source_as_it_was() {
    with(|server| {
        furnish(server);
        server.build_image("split");
        server.sh("tar -C image -cf meta.tar metadata.yaml; tar -C image/rootfs -cf root.tar .
            lxc image import meta.tar root.tar --alias split --public release=9
            head -c 20000000 /dev/urandom > large; lxc init busybox a; lxc init busybox big; lxc file push large big/root/large
            lxc init busybox c --project shop; lxc init busybox vault -p default -p secure
            lxc storage volume create data spare --project shop $(test -d node2 && echo --target node2)");
        let (before, new) = (state_of(server), Destination::start(server));
        server.write(
            "one.yaml",
            "{config: {core.https_address: '10.87.0.1:8443'}, cluster: {server_name: one, enabled: true}}",
        );
        new.run("init --preseed one.yaml");
        assert_has(&new.migrate(64, "--member nobody=one"), &["the source has no member `nobody`"]);

        for (signal, step) in [("INT", "packing"), ("KILL", "sending"), ("KILL", "unpacking")] {
            let log = format!("{step}.out");
            let mut run = server.spawn_program(&log, MIGRATE);
            let watch =
                format!("until grep -qs 'big: {step}' {log}; do sleep 0.005; done; kill -{signal} {}", run.0.id());
            server.sh(&watch);
            assert!(!run.0.wait().expect("its end").success(), "{}", server.read(&log));
        }
        assert_has(&server.read("packing.out"), &["instance/a: copied", "the migration was interrupted"]);
        assert_has(&new.migrate(0, ""), &["instance/a: is here already", "instance/shop:c: "]);
        new.run("file pull big/root/large copy");
        server.sh("cmp large copy");
        let image = new.get(&format!(
            "/1.0/images/{}",
            server.get("/1.0/images/aliases/split")["target"].as_str().expect("an image")
        ));
        assert_eq!((&image["public"], &image["properties"]["release"]), (&json!(true), &json!("9")));
        assert_eq!(new.get("/1.0/storage-pools/data/volumes/custom/spare?project=shop")["location"], "one");

        // What stayed behind comes along once its declaration is corrected.
        assert_has(&server.read("migration/left-behind.txt"), &["name: vault"]);
        server.write("migration/more.yaml", "instances: [{name: vault, profiles: [default]}]");
        let report: Value = serde_json::from_str(&new.migrate(0, "--format json 2>/dev/null")).expect("JSON");
        assert_eq!(report["copied"], json!(["instance/vault"]), "{report}");
        assert_eq!(new.run("file pull vault/etc/alias -"), "busybox\n");
        eventually("the source has ended its work", || {
            !server.sh("lxc operation list -f csv").lines().any(|it| it.contains("TASK") && it.contains("RUNNING"))
        });
        assert_eq!(state_of(server), before);
    });
}

#[test]
fn nothing_is_overwritten_here_and_no_ephemeral_container_is_stopped_there() {
    with(|server| {
        furnish(server);
        server.sh("lxc init busybox taken; lxc init busybox later; lxc launch busybox brief --ephemeral; mkdir full; touch full/file");
        let new = Destination::start(server);
        server.write(
            "own.yaml",
            "{storage_pools: [{name: data, driver: dir, description: ours}], instances: [
            {name: taken, description: ours, devices: {root: {type: disk, path: /, pool: data}}}]}",
        );
        new.run("apply own.yaml");
        assert_has(&new.migrate(5, "full"), &["full is not empty"]);
        assert_has(
            &new.migrate(0, "--dry-run"),
            &["instance/taken: this cluster has one", "storage-pool/data: this cluster has one"],
        );
        server.sh("sed -i s/taken/later/ own.yaml");
        new.run("apply own.yaml");
        assert_has(&new.migrate(1, "--stop"), &["instance/later: failed: this cluster has one", "it is ephemeral"]);
        assert_has(&new.migrate(1, "--stop --live"), &["instance/brief: copied"]);
        assert_eq!(server.get("/1.0/instances/brief")["status"], "Running");
        assert_eq!(new.run("file pull brief/etc/alias -"), "busybox\n");
        for path in ["storage-pools/data", "instances/taken", "instances/later"] {
            assert_eq!(new.get(&format!("/1.0/{path}"))["description"], "ours", "{path}");
        }
    });
}

#[test]
fn a_container_that_has_run_since_its_volume_was_copied_waits_for_a_new_copy() {
    with(|server| {
        furnish(server);
        let target = on_first(server);
        server.sh(&format!(
            "lxc storage volume create data home {target}; lxc init busybox web {target}
            lxc storage volume attach data home web home /srv"
        ));
        let new = Destination::start(server);
        new.migrate(0, "");
        new.run("delete web");
        server.sh("lxc start web; lxc exec web -- sh -c 'echo new > /srv/file'");
        assert_has(&new.migrate(4, "--stop"), &["it has run since storage-volume/data/custom/home was copied"]);
        new.run("storage volume delete data home");
        new.migrate(0, "--stop --start");
        assert_eq!(new.run("exec web -- cat /srv/file"), "new\n");
    });
}
