//! What the pages take for granted.

use std::os::unix::fs::symlink;

use super::markdown::root;
use crate::instances::{equip, lacking};
use crate::lab::{Lab, Node, with};
use seedbed_test_support::skip;

/// Runs a test on so many daemons with `fake` or `linux` hosts, in a directory that has the examples.
pub fn with_daemons(count: usize, host: &str, test: impl FnOnce(&mut Lab)) {
    if let Some(program) = lacking(&["lxc", "lxc-start", "busybox", "openssl", "ssh-keygen", "curl"]) {
        return skip(&format!("{program} is needed: make packages"));
    }
    with(&["10.93.0.1", "10.93.0.2", "10.93.0.3"][..count], |lab| {
        symlink(root().join("examples"), lab.dir.path().join("examples")).expect("a link");
        // The DHCP server is not root, and a scratch directory is closed to others.
        sh(&lab.nodes[0], "chmod 711 .");
        lab.nodes.iter_mut().for_each(|node| node.start_with(&["--host", host]));
        lab.nodes.iter().for_each(Node::wait_ready);
        test(lab);
    });
}

/// The same as one cluster.
pub fn with_cluster(count: usize, host: &str, test: impl FnOnce(&mut Lab)) {
    with_daemons(count, host, |lab| {
        let file = lab.list(&["node1", "node2", "node3"][..count]);
        for node in &lab.nodes {
            node.run_ok(&["init", "--preseed", &file]);
        }
        lab.nodes[0].wait_members(count, "Online");
        test(lab);
    });
}

/// The same with the pool `data`, a bridge, and the container `c1` on the first member.
pub fn with_container(count: usize, host: &str, test: impl FnOnce(&mut Lab)) {
    with_cluster(count, host, |lab| {
        lab.nodes[0].run_ok(&["image", "import", &equip(lab), "--alias", "busybox"]);
        lab.nodes[0].run_ok(&["launch", "busybox", "c1", "--target", "node1"]);
        test(lab);
    });
}

/// Runs a script in the directory of the laboratory. Each of its commands must succeed.
pub fn sh(node: &Node, script: &str) -> String {
    let out = node.type_in(node.state_dir.parent().expect("a directory"), &format!("exec 2>&1; set -e\n{script}"));
    let said = String::from_utf8_lossy(&out.stdout).into_owned();
    assert!(out.status.success(), "{script}\n{said}");
    said
}

/// Makes a repository of a directory, signed by a key of the file `allowed_signers`; returns its URL.
pub fn repository(lab: &Lab, of: &str) -> String {
    let script = r#"ssh-keygen -q -t ed25519 -N '' -f key
        echo "ops@example.org $(cat key.pub)" > allowed_signers
        export GIT_CONFIG_GLOBAL=/dev/null
        cd repository; git init -q -b main; git add .
        git -c user.name=ops -c user.email=ops@example.org -c gpg.format=ssh -c user.signingkey=../key commit -qS -m first"#;
    sh(&lab.nodes[0], &format!("cp -r {of} repository\n{script}"));
    format!("file://{}/repository", lab.dir.path().display())
}

/// Makes the certificate `NAME.crt` with its key.
pub fn certificate(lab: &Lab, name: &str) {
    let made = rcgen::generate_simple_self_signed(vec![name.to_owned()]).expect("a certificate");
    lab.write(&format!("{name}.crt"), &made.cert.pem());
    lab.write(&format!("{name}.key"), &made.signing_key.serialize_pem());
}
