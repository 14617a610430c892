//! Images of a simplestreams server, by alias.

use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};

use crate::server::{Server, assert_has, eventually, with};

const SERVE: &str = "import http.server, ssl
server = http.server.HTTPServer(('10.86.0.1', 443), http.server.SimpleHTTPRequestHandler)
context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
context.load_cert_chain('images.crt', 'images.key')
server.socket = context.wrap_socket(server.socket, server_side=True)
server.serve_forever()";

/// Lists an image for each alias, and returns their fingerprints.
fn publish(server: &Server, aliases: [&str; 2]) -> [String; 2] {
    let mut products = json!({});
    let fingerprints = aliases.map(|alias| {
        server.build_image(alias);
        let bytes = std::fs::read(server.path(&format!("{alias}.tar"))).expect("an image");
        let fingerprint = data_encoding::HEXLOWER.encode(&Sha256::digest(&bytes));
        let item = |ftype: &str| json!({"ftype": ftype, "path": format!("{alias}.tar"), "size": bytes.len(), "sha256": fingerprint});
        let items = json!({"lxd": item("lxd_combined.tar.gz"), "incus": item("incus_combined.tar.gz")});
        let architecture = std::env::consts::ARCH.replace("x86_64", "amd64").replace("aarch64", "arm64");
        products[alias] = json!({"aliases": alias, "arch": architecture, "os": alias, "versions": {"20240101": {"items": items}}});
        fingerprint
    });
    products["machine"] = machine(server, aliases[0], &products[aliases[0]]["arch"]);
    server.sh("mkdir -p streams/v1");
    let stream = json!({"datatype": "image-downloads", "path": "streams/v1/images.json", "products": [aliases[0], aliases[1], "machine"]});
    server.write("streams/v1/index.json", &json!({"index": {"images": stream}}).to_string());
    server.write("streams/v1/images.json", &json!({"datatype": "image-downloads", "products": products}).to_string());
    fingerprints
}

/// A product with an image for virtual machines, under the same alias as one for containers. No machine starts from its disk.
fn machine(server: &Server, alias: &str, architecture: &Value) -> Value {
    // A server knows the format of a disk by its first bytes.
    server.sh(
        "tar -C image -cJf metadata.tar.xz metadata.yaml; printf 'QFI\\373' >disk.qcow2; truncate -s 1K disk.qcow2",
    );
    let [metadata, disk] =
        ["metadata.tar.xz", "disk.qcow2"].map(|name| std::fs::read(server.path(name)).expect("a file"));
    let digest = |bytes: &[u8]| data_encoding::HEXLOWER.encode(&Sha256::digest(bytes));
    let item = |ftype: &str, path: &str, bytes: &[u8]| {
        let combined = digest(&[&metadata[..], &disk[..]].concat());
        json!({"ftype": ftype, "path": path, "size": bytes.len(), "sha256": digest(bytes), "combined_disk-kvm-img_sha256": combined})
    };
    let items = json!({
        "lxd": item("lxd.tar.xz", "metadata.tar.xz", &metadata), "incus": item("incus.tar.xz", "metadata.tar.xz", &metadata),
        "disk": item("disk-kvm.img", "disk.qcow2", &disk),
    });
    json!({"aliases": alias, "arch": architecture, "os": "machine", "versions": {"20240101": {"items": items}}})
}

#[test]
fn an_alias_is_pulled_once_for_all_its_instances_and_follows_its_declaration() {
    with(|server| {
        let [old, new] = publish(server, ["old", "new"]);
        server.sh("openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj /CN=images \
            -addext subjectAltName=IP:10.86.0.1 -keyout images.key -out images.crt");
        server.write("serve.py", SERVE);
        let images = server.spawn_program("images.log", "python3 serve.py");
        eventually("the image server", || server.try_on(1, "curl -sk https://10.86.0.1/serve.py").0 == 0);
        let manifest = |alias: &str| {
            format!(
                "storage_pools: [{{name: data, driver: dir}}]
profiles: [{{name: default, devices: {{root: {{type: disk, path: /, pool: data}}}}}}]
images: [{{name: base/os, source: 'https://10.86.0.1#{alias}', certificate: {}}}]
instances: [{{name: one, image: base/os}}, {{name: two, image: base/os}}]",
                json!(server.read("images.crt"))
            )
        };
        server.apply(&manifest("old"), "");
        assert_eq!(server.read("images.log").matches("GET /old.tar").count(), 1);
        server.apply(&manifest("new"), "");
        assert_eq!(server.get("/1.0/images/aliases/base/os")["target"], new);
        assert_eq!(server.get("/1.0/instances/two")["config"]["volatile.base_image"], old);
        assert_has(&server.seedbed(0, "drift"), &["No drift"]);
        assert_has(&server.seedbed(0, "export | tee all.yaml"), &["https://10.86.0.1#new", "image: base/os"]);
        server.seedbed(0, "plan all.yaml");

        let machines = |more: &str| {
            let certificate = json!(server.read("images.crt"));
            format!("images: [{{name: vm, source: 'https://10.86.0.1#old', certificate: {certificate}, {more}}}]")
        };
        server.apply(&machines("type: virtual-machine"), "");
        assert_has(&server.seedbed(0, "export images"), &["type: virtual-machine"]);
        // A new description needs no image server.
        drop(images);
        server.apply(&machines("type: virtual-machine, description: for machines"), "");
        let alias = server.get("/1.0/images/aliases/vm");
        assert_eq!([&alias["type"], &alias["description"]], ["virtual-machine", "for machines"]);
    });
}
