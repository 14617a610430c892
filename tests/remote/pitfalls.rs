//! Where other tools for LXD and Incus have lost data or never converged. Those about instances are in `instances.rs`.

use serde_json::json;

use crate::server::{assert_has, with};

#[test]
fn an_empty_value_unsets_and_an_undeclared_one_stays() {
    with(|server| {
        server.sh("lxc profile create p; lxc profile set p user.theirs=1 user.cleared=1");
        server.apply(
            "profiles: [{name: p, description: '', config: {user.cleared: '', user.ours: '1'}, devices: {}}]",
            "",
        );
        assert_eq!(server.get("/1.0/profiles/p")["config"], json!({"user.theirs": "1", "user.ours": "1"}));
        server.apply("profiles: [{name: p}]", "");
        assert_eq!(server.get("/1.0/profiles/p")["config"], json!({"user.theirs": "1"}));
    });
}

#[test]
fn what_the_server_fills_in_is_no_change_and_survives_an_update() {
    with(|server| {
        let manifest = |note: &str| {
            format!(
                "projects: [{{name: shop, config: {{user.note: {note}}}}}]
storage_pools: [{{name: data, driver: dir, description: kept, config: {{user.note: {note}, volume.snapshots.expiry: 1d}}}}]
storage_volumes: [{{name: home, pool: data, config: {{user.note: {note}}}}}]
networks: [{{name: br0, description: kept, config: {{ipv4.address: auto, ipv6.address: none, user.note: {note}}}}}]"
            )
        };
        assert_has(&server.apply(&manifest("one"), ""), &["ipv4.address"]);
        let objects = ["projects/shop", "storage-pools/data", "storage-pools/data/volumes/custom/home", "networks/br0"];
        let read = || {
            objects
                .map(|path| server.get(&format!("/1.0/{path}")))
                .map(|it| json!([it["description"], it["config"]]).to_string())
        };
        let before = read();
        assert_has(&before.concat(), &["features.profiles", "\"snapshots.expiry\":\"1d\"", "/24", "kept"]);
        assert!(!server.apply(&manifest("two"), "").contains("DHCP"));
        assert_eq!(read(), before.map(|text| text.replace("\"one\"", "\"two\"")));
        assert_has(&server.seedbed(0, "drift"), &["No drift"]);
        server
            .write("site.yaml", &manifest("two").replace("ipv6.address: none", "ipv6.address: none, dns.domain: site"));
        assert_has(&server.seedbed(2, "plan site.yaml"), &["DHCP and DNS server"]);
    });
}

#[test]
fn values_that_the_server_rewrites_are_no_change() {
    with(|server| {
        let manifest = "\
networks: [{name: br0, config: {ipv4.address: 10.9.0.1/24, ipv6.address: 'FD42:0:0::1/64'}}]
network_acls: [{name: web, ingress: [{action: allow, protocol: tcp, destination_port: '80, 443'}], egress: []}]
network_zones: [{name: example.test}]
network_zone_records: [{zone: example.test, name: www, entries: [{type: A, value: 192.0.2.1, ttl: 300}]}]
network_forwards:
- {network: br0, name: 2001-db8--1, ports: [{protocol: tcp, listen_port: '80, 81', target_address: 'FD42:0::7'}]}
- {network: br0, name: 192.0.2.1, ports: [{protocol: udp, listen_port: 53, target_address: 10.9.0.7}]}
";
        server.apply(manifest, "");
        assert_has(&server.seedbed(0, "drift"), &["No drift"]);
        server.apply(&manifest.replace("name: web,", "name: web, config: {user.a: b},"), "");
        assert_eq!(server.get("/1.0/network-acls/web")["ingress"][0]["destination_port"], "80,443");
    });
}

#[test]
fn a_change_that_the_server_would_ignore_is_refused() {
    with(|server| {
        let manifest = "storage_pools: [{name: data, driver: dir, members: {'*': {source: /srv/bulk}}}]
networks: [{name: br0, type: bridge, config: {ipv4.address: none, ipv6.address: none}}]";
        server.apply(manifest, "");
        for (old, new, code) in [
            ("driver: dir", "driver: btrfs", "SB041"),
            ("/srv/bulk", "/srv/other", "SB061"),
            ("type: bridge", "type: physical", "SB049"),
        ] {
            server.write(
                "site.yaml",
                &manifest.replace(old, new).replace(
                    "physical, config: {ipv4.address: none, ipv6.address: none}",
                    "physical, members: {'*': {parent: spare}}",
                ),
            );
            assert_has(&server.seedbed(1, "apply site.yaml"), &[code]);
        }
        server.write("site.yaml", "networks: [{name: br0, config: {security.acls: missing}}]");
        assert_has(&server.seedbed(1, "apply site.yaml"), &["network-acl/missing", "neither exists nor is declared"]);
    });
}

#[test]
fn each_object_is_written_to_its_own_project() {
    with(|server| {
        server.sh("lxc project create other; lxc project switch other");
        let manifest = "\
projects: [{name: shop}, {name: plain, config: {features.profiles: 'false'}}]
profiles:
- {name: web, config: {user.in: default}}
- {name: web, project: shop, config: {user.in: shop}}
- {name: default, project: shop, config: {user.in: shop}}
- {name: through, project: plain, config: {user.in: default}}
";
        server.apply(manifest, "");
        for (name, project) in [("web", "default"), ("web", "shop"), ("default", "shop"), ("through", "default")] {
            assert_eq!(server.get(&format!("/1.0/profiles/{name}?project={project}"))["config"]["user.in"], project);
        }
        assert!(!server.has("/1.0/profiles/web?project=other"));
        assert_eq!(server.seedbed(0, "export profile").matches("name: through").count(), 1);
    });
}

#[test]
fn a_key_that_names_a_later_object_is_written_after_it() {
    with(|server| {
        let own = if server.is_clustered() { "cluster: {members: {node1: {address: '10.86.0.1:8443'}}}\n" } else { "" };
        let manifest = "config: {storage.backups_volume: data/backups}
storage_pools: [{name: data, driver: dir}]
storage_volumes: [{name: backups, pool: data}]";
        server.apply(&format!("{own}{manifest}"), "");
        assert_eq!(server.get("/1.0")["config"]["storage.backups_volume"], "data/backups");
    });
}

#[test]
fn secrets_reach_no_plan_no_export_and_no_record() {
    with(|server| {
        let password = if server.is_incus { "" } else { "config: {core.trust_password: 'file:secret'}\n" };
        let profile = "profiles: [{name: p, secrets: [user.code], config: {user.code: 'file:secret', environment.API_TOKEN: 'file:secret'}}]";
        let manifest = format!("{password}{profile}").replace("file:", &format!("file:{}", server.path("").display()));
        server.write("secret", "sesame-one");
        let mut seen = server.apply(&manifest, "");
        server.write("secret", "sesame-two");
        seen += &server.seedbed(2, "plan site.yaml --out plan.json");
        seen += &server.seedbed(0, "apply plan.json");
        assert_eq!(server.get("/1.0/profiles/p")["config"]["user.code"], "sesame-two");
        server.seedbed(0, "plan site.yaml");
        for command in ["export", "status --format json", "drift site.yaml", "history show 2"] {
            seen += &server.seedbed(0, command);
        }
        seen += &(server.read("plan.json") + &server.sh("lxc profile show seedbed-inventory"));
        let drift = server.sh("lxc profile unset p user.code") + &server.seedbed(2, "drift");
        assert_has(&drift, &["config.user.code", "(secret)", "(none)"]);
        seen += &drift;
        assert!(!seen.contains("sesame"), "{seen}");
        server.write("plain.yaml", "profiles: [{name: p, config: {environment.API_TOKEN: sesame}}]");
        assert_has(&server.seedbed(5, "plan plain.yaml --out plain.json"), &["environment.API_TOKEN", "reference"]);
    });
}

#[test]
fn the_content_type_of_a_volume_cannot_be_changed() {
    with(|server| {
        let manifest =
            |volumes: &str| format!("storage_pools: [{{name: data, driver: dir}}]\nstorage_volumes: [{volumes}]");
        let block = "{name: disk, pool: data, content_type: block, config: {size: 8MiB}}";
        server.apply(&manifest(&format!("{block}, {{name: files, pool: data}}")), "");
        let refused = |volume: &str| {
            server.write("site.yaml", &manifest(volume));
            assert_eq!(
                server.seedbed(1, "apply site.yaml").matches("`content_type` cannot be changed").count(),
                1,
                "{volume}"
            );
        };
        refused("{name: files, pool: data, content_type: block}");
        refused("{name: disk, pool: data}");
        refused(&block.replace("block", "filesystem"));
        server.seedbed(0, "remote release");
        refused(&block.replace("block", "filesystem"));
    });
}

#[test]
fn a_pool_in_a_file_keeps_its_source_and_does_not_shrink() {
    with(|server| {
        let manifest =
            |size: &str| format!("storage_pools: [{{name: fast, driver: btrfs, members: {{'*': {{size: {size}}}}}}}]");
        server.apply(&manifest("300MiB"), "");
        assert_has(&server.seedbed(0, "drift"), &["No drift"]);
        assert!(!server.seedbed(0, "export | tee all.yaml").contains("fast.img"));
        server.seedbed(0, "plan all.yaml");
        server.write("site.yaml", &manifest("200MiB"));
        assert_has(&server.seedbed(1, "apply site.yaml"), &["storage-pool/fast", "size"]);
        server.write("site.yaml", &manifest("400MiB"));
        let (code, output) = server.try_on(1, "seedbed apply site.yaml --remote local");
        let mebibytes = std::fs::metadata(server.path("node1/disks/fast.img")).expect("a file").len() >> 20;
        assert_eq!((code, mebibytes), if server.is_incus { (0, 400) } else { (1, 300) }, "{output}");
    });
}

#[test]
fn many_profiles_are_read_and_changed() {
    with(|server| {
        let manifest = |cpu: u32| {
            let profiles = (0..320).map(|number| json!({"name": format!("p{number}"), "config": {"limits.cpu": if number == 7 { cpu } else { 1 }}}));
            json!({ "profiles": profiles.collect::<Vec<_>>() }).to_string()
        };
        server.apply(&manifest(1), "");
        assert_has(&server.apply(&manifest(2), ""), &["profile/p7", "319 objects unchanged"]);
        assert_eq!(server.get("/1.0/profiles/p7")["config"]["limits.cpu"], "2");
    });
}

#[test]
fn a_list_that_is_declared_empty_is_kept_empty() {
    with(|server| {
        let (manifest, add) = ("network_acls: [{name: closed, egress: []}]", "lxc network acl rule add closed");
        server.sh(&format!("lxc network acl create closed; {add} egress action=allow; {add} ingress action=drop"));
        for _ in 0..2 {
            assert_has(&server.apply(manifest, ""), &["- action=allow"]);
            let acl = server.get("/1.0/network-acls/closed");
            assert_eq!(json!([acl["egress"], acl["ingress"][0]["action"]]), json!([[], "drop"]));
            assert_has(&server.seedbed(0, "drift"), &["No drift"]);
            server.sh(&format!("{add} egress action=allow"));
            assert_has(&server.seedbed(2, "drift"), &["network-acl/closed", "egress"]);
        }
    });
}

#[test]
fn an_interface_on_a_physical_network_is_refused_where_the_server_refuses_it() {
    with(|server| {
        let network = "networks: [{name: uplink, type: physical, members: {'*': {parent: spare}}}]";
        let site = |keys: &str| format!("{network}\nprofiles: [{{name: p, devices: {{eth1: {{type: nic, {keys}}}}}}}]");
        server.apply(network, "");
        let by_hand = "lxc profile create q && lxc profile device add q eth1 nic network=uplink";
        if server.try_on(1, by_hand).0 == 0 {
            server.apply(&site("network: uplink"), "");
        } else {
            server.write("site.yaml", &site("network: uplink"));
            assert_has(&server.seedbed(1, "plan site.yaml"), &["SB085", "profile/p", "`nictype: physical`"]);
            server.apply(&site("nictype: physical, parent: spare"), "");
        }
    });
}

#[test]
fn a_network_is_renamed_only_after_its_forward_is_deleted() {
    with(|server| {
        let network = |names: &str| format!("networks: [{{{names}, config: {{ipv6.address: none}}}}]\n");
        let forward = |network: &str| format!("network_forwards: [{{name: 192.0.2.1, network: {network}}}]");
        let (old, new, options) = (network("name: old"), network("name: new, renamed_from: old"), "--source s --prune");
        server.apply(&(old.clone() + &forward("old")), options);
        let why = if server.is_clustered() { "in a cluster" } else { "delete its forwards" };
        for manifest in [new.clone(), new.clone() + &forward("new")] {
            server.write("site.yaml", &manifest);
            let shown = server.seedbed(1, &format!("apply site.yaml {options}"));
            assert_has(&shown, &["SB085", "renamed from network/old", why]);
            assert_eq!(shown.matches("error[").count(), 1, "{shown}");
        }
        if !server.is_clustered() {
            server.apply(&old, options);
            server.apply(&(new + &forward("new")), options);
            assert!(server.has("/1.0/networks/new/forwards/192.0.2.1") && !server.has("/1.0/networks/old"));
        }
    });
}

#[test]
fn a_mac_address_that_a_profile_would_give_to_two_instances_is_refused() {
    with(|server| {
        server.import_image("tiny");
        let rest = if server.is_clustered() { "image: tiny, members: {node1: {}}" } else { "image: tiny" };
        let site = |more: &str| {
            format!(
                "storage_pools: [{{name: data, driver: dir}}]
networks: [{{name: br7, config: {{ipv6.address: none}}}}]
profiles: [{{name: default, devices: {{root: {{type: disk, path: /, pool: data}}, eth0: {{type: nic, network: br7{more}}}}}}}]
instances: [{{name: a, {rest}}}, {{name: b, {rest}}}]"
            )
        };
        server.apply(&site(""), "");
        server.write("site.yaml", &site(", hwaddr: '02:00:00:00:08:ba'"));
        assert_has(&server.seedbed(1, "apply site.yaml"), &["SB081", "02:00:00:00:08:ba", "nothing was changed"]);
        let (_, refusal) = server.try_on(1, "lxc profile device set default eth0 hwaddr=02:00:00:00:08:ba");
        assert_has(&refusal, &["already defined"]);
    });
}
