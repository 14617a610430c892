//! A site with real containers goes through everyday changes by commits alone, and keeps its data.

use std::collections::BTreeMap;

use super::{Site, with_site};

const SITE: &str = "
storage_pools:
- {name: data, driver: dir}
- {name: fast, driver: btrfs, members: {'*': {size: 1GiB}}}
networks:
- {name: front, type: bridge, config: {ipv4.address: 10.10.1.1/24, ipv4.nat: true, ipv6.address: none}}
- {name: back, type: bridge, config: {ipv4.address: 10.10.2.1/24, ipv6.address: none}}
projects:
- name: shop
  config: {features.profiles: true, features.images: true, features.storage.volumes: true, limits.instances: 6, limits.memory: 2GiB}
images:
- {name: base, project: shop, source: 'https://own.test/releases#debian/12'}
storage_volumes:
- {name: orders, project: shop, pool: fast, config: {size: 200MiB}, members: {node3: {}}}
- {name: uploads, project: shop, pool: data, delete: allow, members: {node1: {}}}
profiles:
- name: common
  project: shop
  config: {limits.memory: 128MiB}
  devices: {root: {type: disk, path: /, pool: data}, eth0: {type: nic, name: eth0, network: back}}
- name: web
  project: shop
  config: {environment.UPSTREAM: app}
  devices: {eth1: {type: nic, name: eth1, network: front}}
instances:
- {name: web1, project: shop, image: base, profiles: [common, web], state: running, delete: allow, members: {node1: {}}}
- {name: web2, project: shop, image: base, profiles: [common, web], state: running, delete: allow, members: {node2: {}}}
- name: app
  project: shop
  image: base
  profiles: [common]
  state: running
  config: {environment.DB_PASSWORD: not-real}
  devices: {uploads: {type: disk, pool: data, source: uploads, path: /srv}}
- name: db
  project: shop
  image: base
  profiles: [common]
  state: running
  config: {limits.memory: 512MiB}
  devices: {orders: {type: disk, pool: fast, source: orders, path: /srv}}
";

/// The repository of the site.
struct Repository<'a, 'b> {
    site: &'a Site<'b>,
    text: String,
}

impl Repository<'_, '_> {
    fn commit(&mut self, edits: &[(&str, &str)]) {
        for (from, to) in edits {
            assert!(self.text.contains(from), "{from}");
            self.text = self.text.replace(from, to);
        }
        self.site.lab.write("repo/site.yaml", &self.text);
        self.site.script("cd repo; git add .; git -c user.name=me -c user.email=me@example.org commit -qm change", "");
    }

    /// Commits edits and waits for them. Every instance that gets a new first process must be named by the plan.
    fn change(&mut self, edits: &[(&str, &str)], expected: &str) {
        let before = self.processes();
        self.site.ok(0, "seedbed source suspend site --for 1h", "");
        self.commit(edits);
        let plan = self.site.fails(0, "seedbed plan repo --source site --prune", expected);
        assert!(plan.ends_with("exit 2\n") && !plan.contains("not-real"), "{plan}");
        self.site.ok(0, "seedbed source resume site", "");
        self.site.ok(0, "seedbed source sync site --timeout 2m", "Ready");
        for (name, _) in self.processes().iter().filter(|(name, pid)| before.get(*name) != Some(pid)) {
            assert!(plan.contains(&format!("instance/shop:{name}")), "{name} was restarted:\n{plan}");
        }
        self.site.ok(1, "seedbed plan repo --source site --prune", "");
        self.site.ok(2, "seedbed status", "");
    }

    fn processes(&self) -> BTreeMap<String, u64> {
        let all = self.site.lab.nodes[0].get("/1.0/instances?project=shop&recursion=2").expect("the instances");
        let pid = |it: &serde_json::Value| it["state"]["pid"].as_u64().filter(|pid| *pid > 0).expect("it runs");
        all.as_array()
            .expect("a list")
            .iter()
            .map(|it| (it["name"].as_str().expect("a name").to_owned(), pid(it)))
            .collect()
    }

    fn sh(&self, name: &str, script: &str, expected: &str) {
        self.site.ok(0, &format!("lxc exec --project shop {name} -- sh -c '{script}'"), expected);
    }
}

#[test]
fn a_site_is_renamed_moved_rebuilt_and_restarted_by_commits_and_keeps_its_data() {
    with_site(3, "linux", |site| {
        site.publish("debian/12", "20260101");
        site.publish("debian/13", "20260101");
        site.script("git init -q repo", "");
        let mut repo = Repository { site, text: SITE.to_owned() };
        repo.commit(&[]);
        site.ok(0, "seedbed source add site --git file://$PWD/repo --prune", "");
        site.fails(0, "seedbed source sync site", "seedbed adopt storage-pool/data --source site");
        site.ok(0, "seedbed adopt storage-pool/data --source site", "");
        site.ok(0, "seedbed source sync site --timeout 2m", "Ready");
        for (name, file) in [("web1", "/root-file"), ("web2", "/root-file"), ("app", "/srv/file"), ("db", "/srv/file")]
        {
            repo.sh(name, &format!("echo of-{name} > {file}"), "");
        }

        repo.change(&[("name: web1,", "name: www, renamed_from: web1,")], "web1");
        repo.sh("www", "cat /root-file", "of-web1");

        repo.change(&[("members: {node2: {}}", "members: {node3: {}}")], "node3");
        site.ok(0, "lxc list --project shop --format csv --columns nL", "web2,node3");
        repo.sh("web2", "cat /root-file", "of-web2");

        repo.change(
            &[("pool: data, delete: allow", "pool: fast, delete: allow"), ("data, source: up", "fast, source: up")],
            "uploads@node1, with its files (",
        );
        repo.sh("app", "cat /srv/file", "of-app");
        repo.change(&[("200MiB}, members: {node3", "200MiB}, members: {node2")], "node2");
        site.ok(0, "lxc list --project shop --format csv --columns nL", "db,node2");
        repo.change(
            &[("{name: orders,", "{name: sales, renamed_from: orders,"), ("source: orders", "source: sales")],
            "orders",
        );
        repo.sh("db", "cat /srv/file", "of-db");

        let next = "images:\n- {name: next, project: shop, source: 'https://own.test/releases#debian/13'}\n";
        let db =
            ("name: db\n  project: shop\n  image: base", "name: db\n  project: shop\n  rebuild: allow\n  image: next");
        repo.change(&[("images:\n", next), db], "1 rebuilt");
        repo.sh("db", "cat /etc/motd /srv/file", "debian/13-20260101 hello\nof-db");

        repo.change(
            &[("UPSTREAM: app", "UPSTREAM: db"), ("[common, web],", "[common, web], restart: allow,")],
            "2 restarted",
        );
        repo.sh("web2", "cat /proc/1/environ", "UPSTREAM=db");

        repo.change(
            &[("{name: front,", "{name: edge, renamed_from: front,"), ("network: front", "network: edge")],
            "front",
        );
        assert!(site.lab.nodes[0].shell("ip -o link show master edge").contains("veth"));
        repo.change(
            &[("- name: common\n", "- name: shared\n  renamed_from: common\n"), ("[common", "[shared")],
            "common",
        );
        repo.sh("www", "cat /root-file", "of-web1");
        site.ok(1, "seedbed history", "commit ");
    });
}
