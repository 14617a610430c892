//! Two servers that are no cluster, and pull images of each other with LXD's protocol.

use serde_json::json;

use super::TIMEOUT;
use crate::instances::{FURNITURE, lacking};
use crate::lab::{self, Lab, wait_for};
use crate::lxc::{lxc, ok};

/// Makes an image of one file and a split one. `$1` tells them from others.
const IMAGES: &str = r#"mkdir -p rootfs; echo "$1" > rootfs/note
printf 'architecture: %s\ncreation_date: 1\nproperties: {os: %s}\n' "$(uname -m)" "$1" > metadata.yaml
tar -czf whole.tgz metadata.yaml rootfs; tar -cf meta.tar metadata.yaml; tar -C rootfs -cf root.tar ."#;

/// What `lxc` says on a server.
fn run(lab: &Lab, server: usize, line: &str) -> String {
    ok(lab, &lab.nodes[server], line).trim_end_matches("exit 0\n").trim().to_owned()
}

/// Imports an image on the second server, and returns its fingerprint.
fn import(lab: &Lab, note: &str, arguments: &str) -> String {
    let (dir, script) = (lab.dir.path().display(), lab.write("images.sh", IMAGES));
    lab.nodes[1].shell(&format!("cd {dir} && sh {script} {note}"));
    let said = run(lab, 1, &format!("image import {}", arguments.replace("./", &format!("{dir}/"))));
    said.rsplit(' ').next().expect("a fingerprint").to_owned()
}

/// What the second server answers to a stranger, and the status.
fn stranger(lab: &Lab, path: &str) -> String {
    lab.nodes[0].shell(&format!("curl -sk --noproxy '*' -w %{{http_code}} 'https://10.93.0.2:8443/1.0/images{path}'"))
}

#[test]
fn servers_pull_images_of_each_other() {
    if let Some(program) = lacking(&["lxc", "curl"]) {
        return seedbed_test_support::skip(&format!("{program} is needed: make packages"));
    }
    lab::with(&["10.93.0.1", "10.93.0.2"], |lab| {
        lab.start_all();
        for (number, node) in lab.nodes.iter().enumerate() {
            node.run_ok(&["apply", &lab.write("furniture.yaml", &FURNITURE.replace("network: br7", "nictype: p2p"))]);
            run(
                lab,
                number,
                &format!("config set core.https_address={}:8443 core.trust_password=sesame", node.address),
            );
        }
        run(lab, 0, "remote add far 10.93.0.2 --accept-certificate --password sesame");
        run(lab, 0, "remote add open 10.93.0.2 --accept-certificate --public");
        let public = import(lab, "first", "./whole.tgz --public --alias os/12");
        let private = import(lab, "hidden", "./meta.tar ./root.tar --alias hidden");
        strangers_see_only_what_is_public_or_theirs_by_a_secret(lab, &public, &private);

        run(lab, 0, "init open:os/12 c1");
        run(lab, 0, "init far:hidden c2");
        assert_eq!(["c1", "c2"].map(|name| run(lab, 0, &format!("file pull {name}/note -"))), ["first", "hidden"]);
        let source = &lab.nodes[0].get(&format!("/1.0/images/{public}")).expect("it is cached")["update_source"];
        assert_eq!([&source["protocol"], &source["server"]], ["lxd", "https://10.93.0.2:8443"]);
        let body = json!({"name": "c3", "source": {
            "type": "image", "protocol": "lxd", "server": source["server"], "certificate": source["certificate"], "alias": "hidden",
        }});
        let (_, begun) = lab.nodes[0].request("POST", "/1.0/instances", Some(&body));
        let ended = lab.nodes[0].get(&format!("/1.0/operations/{}/wait", begun["id"].as_str().expect("an operation")));
        assert!(ended.expect("its end")["err"].to_string().contains("has no public image hidden"));

        run(lab, 1, "project create shop");
        let of_shop = import(lab, "shop", "./whole.tgz --public --alias sold --project shop");
        run(lab, 0, "project switch far:shop");
        run(lab, 0, "image copy far:sold local:");
        assert_eq!(lab.nodes[0].get(&format!("/1.0/images/{of_shop}")).expect("a copy")["properties"]["os"], "shop");

        run(lab, 1, "image delete os/12");
        let newer = import(lab, "second", "./whole.tgz --public --alias os/12");
        lab.nodes[0].stop();
        lab.nodes[0].start();
        lab.nodes[0].wait_ready();
        let has = |image: &str| lxc(lab, &lab.nodes[0], &format!("image info {image}")).ends_with("exit 0\n");
        wait_for("the update at the start of the daemon", TIMEOUT, || has(&newer) && !has(&public));
    });
}

fn strangers_see_only_what_is_public_or_theirs_by_a_secret(lab: &Lab, public: &str, private: &str) {
    let listed = stranger(lab, "?recursion=1&all-projects=true");
    assert!(listed.contains(public) && !listed.contains(private), "{listed}");
    let (_, begun) = lab.nodes[1].request("POST", &format!("/1.0/images/{private}/secret"), None);
    let secret = begun["metadata"]["secret"].as_str().expect("a secret");
    assert!(!lab.nodes[1].get("/1.0/operations?recursion=1").expect("a list").to_string().contains(secret));
    for (path, status) in [
        (format!("/{public}/export"), "200"),
        (format!("/{private}"), "404"),
        (format!("/{private}/export"), "404"),
        (format!("/{private}/export?secret=wrong"), "404"),
        ("/aliases/hidden".to_owned(), "404"),
        ("/aliases".to_owned(), "403"),
        (format!("/{private}?secret={secret}"), "200"),
        (format!("/{private}/export?secret={secret}"), "200"),
        (format!("/{private}/export?secret={secret}"), "404"),
    ] {
        assert!(stranger(lab, &path).ends_with(status), "{path}: not {status}");
    }
}
