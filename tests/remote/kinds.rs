//! Address sets, integrations, bucket keys, images from files, and the apex of a zone. `ovn` has peers.

use serde_json::json;

use crate::server::{assert_has, with};

const OWNED: &str = "--source site --prune";

#[test]
fn an_image_comes_from_one_file_or_from_two_and_its_alias_follows_them() {
    with(|server| {
        server.build_image("one");
        server.build_image("two");
        server.sh("tar -C image -czf metadata.tar.gz metadata.yaml; tar -C image/rootfs -czf root.tar.gz .");
        let target = |alias: &str| server.get(&format!("/1.0/images/aliases/{alias}"))["target"].clone();
        let fingerprint = |files: &str| json!(server.sh(&format!("cat {files} | sha256sum"))[..64]);
        let site = |file: &str| {
            format!(
                "storage_pools: [{{name: data, driver: dir}}]
images: [{{name: web, file: {file}}}, {{name: also, file: {file}}}, {{name: split, file: root.tar.gz, metadata_file: metadata.tar.gz}}]
instances: [{{name: filed, image: split, devices: {{root: {{type: disk, path: /, pool: data}}}}}}]"
            )
        };
        server.apply(&site("one.tar"), OWNED);
        assert_eq!([target("web"), target("also")], [fingerprint("one.tar"), fingerprint("one.tar")]);
        assert_eq!(target("split"), fingerprint("metadata.tar.gz root.tar.gz"));

        server.apply(&site("two.tar"), OWNED);
        assert_eq!(target("web"), fingerprint("two.tar"));
        server.seedbed(0, "apply --revision 1");
        assert_eq!(target("web"), fingerprint("one.tar"));
        server.seedbed(0, "drift");
        assert_has(
            &server.seedbed(0, "export --with-sources > all.yaml"),
            &["imported images are left out", "`split`"],
        );
        server.seedbed(0, "plan all.yaml --source site");

        server.write("site.yaml", &site("two.tar"));
        server.sh("cp one.tar two.tar; echo >>two.tar");
        server.seedbed(2, &format!("plan site.yaml {OWNED} --out saved.plan"));
        server.sh("echo >>two.tar");
        assert_has(&server.seedbed(1, "apply saved.plan"), &["two.tar has changed since the plan"]);
        server.write("site.yaml", &site("all.yaml"));
        assert_has(&server.seedbed(1, &format!("plan site.yaml {OWNED}")), &["`all.yaml`: it is no image"]);

        for file in ["missing.tar", "/etc/hostname"] {
            server.write("site.yaml", &site(file));
            assert_has(
                &server.seedbed(1, &format!("plan site.yaml {OWNED}")),
                &["cannot read", "outside of the directories"],
            );
        }
    });
}

#[test]
fn the_kinds_of_incus_are_applied_where_the_server_has_them_and_refused_elsewhere() {
    with(|server| {
        let extensions = server.get("/1.0")["api_extensions"].to_string();
        let apex = "network_zones: [{name: a.test}]
network_zone_records: [{zone: a.test, name: '@', entries: [{type: TXT, value: one}]}]";
        let sets =
            "network_address_sets: [{name: office, description: one, addresses: [198.51.100.0/24, '2001:db8::1']}]
network_acls: [{name: admin, ingress: [{action: allow, source: $office}]}]";
        let integrations = "network_integrations: [{name: region, config: {user.a: one, user.token: 'env:MEMBER'}}]";
        for (manifest, extension, path) in [
            (apex, "network_dns_records", "network-zones/a.test/records/@"),
            (sets, "network_address_set", "network-address-sets/office"),
            (integrations, "network_integrations", "network-integrations/region"),
        ] {
            if !extensions.contains(extension) {
                server.write("site.yaml", manifest);
                assert_has(&server.seedbed(1, "plan site.yaml"), &[extension]);
                continue;
            }
            let path = format!("/1.0/{path}");
            server.apply(manifest, OWNED);
            server.apply(&manifest.replace(": one", ": two"), OWNED);
            assert_has(&server.get(&path).to_string(), &["two"]);
            server.seedbed(0, "drift");
            server.seedbed(0, "export --with-sources > all.yaml");
            server.seedbed(0, "plan all.yaml --source site");
            server.apply("profiles: [{name: rest}]", OWNED);
            assert!(!server.has(&path));
        }
    });
}

#[test]
#[ignore = "needs the buckets of Incus 7: make test-remote"]
fn buckets_have_keys_whose_credentials_are_secrets() {
    with(|server| {
        let site = |role: &str| {
            format!(
                "storage_pools: [{{name: data, driver: dir}}]
storage_buckets: [{{name: photos, pool: data, delete: allow}}]
storage_bucket_keys:
- {{name: app, bucket: data/photos, role: {role}, config: {{access_key: hush-name, secret: 'file:{}'}}}}
- {{name: admin, bucket: data/photos, role: admin, description: declared}}",
                server.path("secret").display()
            )
        };
        let key = |name: &str| server.get(&format!("/1.0/storage-pools/data/buckets/photos/keys/{name}"));
        server.write("secret", "hush-first\n");
        let mut shown = server.apply(&site("read-only"), OWNED);
        assert_eq!(json!([key("app")["access-key"], key("app")["secret-key"]]), json!(["hush-name", "hush-first"]));
        assert_eq!(key("admin")["description"], "declared");

        server.write("secret", "hush-second\n");
        shown += &server.apply(&site("admin"), OWNED);
        assert_eq!(json!([key("app")["role"], key("app")["secret-key"]]), json!(["admin", "hush-second"]));
        for command in [
            "export --with-sources | tee all.yaml",
            "plan all.yaml --source site",
            "status --format json",
            "history show 2",
            "drift",
        ] {
            shown += &server.seedbed(0, command);
        }
        shown += &server.get("/1.0/profiles/seedbed-inventory").to_string();
        server.write("wrong.yaml", &site("admin").replace("access_key", "access-key"));
        shown += &server.seedbed(1, "plan wrong.yaml");
        assert!(!shown.contains("hush-"), "{shown}");

        server.apply("storage_buckets: [{name: later, pool: data}]", "");
        assert_has(&server.seedbed(0, "apply --revision 2"), &["buckets/later", "may contain data"]);
        server.write("wrong.yaml", "storage_buckets: [{name: b2, pool: data}]");
        assert_has(&server.seedbed(1, "plan wrong.yaml"), &["3 to 63"]);

        // A key that was made by hand does not keep its bucket from being pruned.
        server.sh("lxc storage bucket key create data photos own");
        server.apply("storage_pools: [{name: data, driver: dir}]", OWNED);
        assert!(!server.has("/1.0/storage-pools/data/buckets/photos"));
    });
}
