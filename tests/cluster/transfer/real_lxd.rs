//! Backups that go to a real LXD and come back. `make interop` unpacks it, and runs this.

use seedbed_test_support::lab::{Namespace, Product};

use super::{ODD_FILES, described, pool, root, run, sh, with_cluster};

#[test]
#[ignore = "needs the daemon of LXD: make interop"]
fn lxd_reads_our_backups_and_images_and_we_read_its_backups() {
    with_cluster(|lab| {
        let (one, home, dir) = (&lab.nodes[0], lab.dir.path(), lab.dir.path().display());
        let namespace = Namespace::create();
        let _lxd = Product("lxd").start(&namespace, &home.join("lxd"), "");
        let there = |script: &str| sh(home, &format!("export LXD_CONF={dir}/lxc LXD_DIR={dir}/lxd; set -x; {script}"));

        let files = |name: &str| pool(one).join(format!("custom/default_{name}/files"));
        run(lab, &["storage volume create data home user.owner=me", "init busybox c1 --target node1 -c user.when=007"]);
        for at in [root(one, "c1"), files("home")] {
            sh(at, ODD_FILES);
        }
        let before = described(root(one, "c1"));
        run(lab, &["snapshot c1 early", "storage volume snapshot data home early", "publish c1 --alias ours"]);
        run(lab, &[&format!("export c1 {dir}/c1.tgz"), &format!("storage volume export data home {dir}/home.tgz")]);
        run(
            lab,
            &[&format!("image export ours {dir}/ours"), "init --empty empty", &format!("export empty {dir}/empty.tgz")],
        );

        there("lxc storage create its dir; lxc profile device add default root disk path=/ pool=its");
        there(
            "lxc import c1.tgz; lxc storage volume import its home.tgz; lxc image import ours.tar.gz --alias ours; lxc init ours c3",
        );
        there("lxc import empty.tgz");
        for at in [
            "containers/c1/rootfs",
            "containers-snapshots/c1/early/rootfs",
            "containers/c3/rootfs",
            "custom/default_home",
        ] {
            assert_eq!(described(home.join("lxd/storage-pools/its").join(at)), before, "{at}");
        }
        there(
            "lxc snapshot c1 theirs; lxc export c1 c2.tar.xz --compression xz; lxc storage volume export its home back.tgz",
        );

        run(lab, &[&format!("import {dir}/c2.tar.xz c2 --storage data")]);
        run(
            lab,
            &[&format!("storage volume import data {dir}/back.tgz back"), "storage volume restore data back early"],
        );
        assert_eq!((&described(root(one, "c2")), &described(files("back"))), (&before, &before));
        assert_eq!(run(lab, &["restore c2 early", "restore c2 theirs", "start c2", "config get c2 user.when"]), "007");
    });
}
