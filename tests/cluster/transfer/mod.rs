//! Instances and volumes on their way: between members, through backups, and into images.

mod advisories;
mod backups;
mod moves;
mod places;
mod real_lxd;
mod soak;

use std::path::PathBuf;

use crate::instances::{furnish, lacking};
use crate::lab::{Lab, Node, with_three};
use crate::lxc::{lxc, ok};
use seedbed_test_support::skip;

/// Makes the directory `odd` with everything that is easily lost on the way.
const ODD_FILES: &str = r#"mkdir odd; cd odd
echo one > plain; ln plain second-name; chown 1234:4321 plain; setfattr -n user.note -v 0x000aff plain
cp plain setuid; chown 7:7 setuid; chmod 6750 setuid
cp plain capable; setfattr -n security.capability -v 0x0100000200200000000000000000000000000000 capable
ln -s /etc/shadow outside; chown -h 5:6 outside; mkfifo fifo; : > empty; mkdir -m 1777 sticky
long=$(printf %0120d 0); mkdir $long; echo deep > $long/$long; ln -s $long/$long far; ln $long/$long near
echo odd > "$(printf 'new\nline\377')"
for at in $(seq 1 30); do echo data | dd of=holes bs=64k seek=$at conv=notrunc status=none; done; truncate -s 3M holes
find . -exec touch -h -d @1600000000 {} +"#;

/// Runs a test with three real members, which have the image `busybox`.
fn with_cluster(test: impl FnOnce(&mut Lab)) {
    if let Some(program) = lacking(&["lxc", "lxc-start", "busybox", "setfattr"]) {
        return skip(&format!("{program} is needed (Debian packages lxd-client, lxc, busybox-static and attr)"));
    }
    with_three(|lab| {
        lab.start_all();
        let image = furnish(lab);
        run(lab, &[&format!("image import {image} --alias busybox")]);
        test(lab);
    });
}

/// Runs commands of LXD's client, each through another member. Returns what the last one has said.
fn run(lab: &Lab, lines: &[&str]) -> String {
    let nodes = lab.nodes.iter().filter(|node| node.is_running()).cycle();
    let said = lines.iter().zip(nodes).fold(String::new(), |_, (line, node)| ok(lab, node, line));
    said.trim_end_matches("exit 0\n").trim().to_owned()
}

#[track_caller]
fn refused(lab: &Lab, line: &str, reason: &str) {
    let node = lab.nodes.iter().find(|node| node.is_running()).expect("a member");
    let said = lxc(lab, node, line);
    assert!(said.contains(reason) && !said.ends_with("exit 0\n"), "lxc {line}\n{said}");
}

/// Runs a script in a directory. It must succeed.
#[track_caller]
fn sh(dir: impl Into<PathBuf>, script: &str) -> String {
    let out = std::process::Command::new("sh").args(["-ec", script]).current_dir(dir.into()).output().expect(script);
    assert!(out.status.success(), "{script}\n{}", String::from_utf8_lossy(&out.stderr));
    String::from_utf8_lossy(&out.stdout).into_owned()
}

fn pool(node: &Node) -> PathBuf {
    node.state_dir.join("storage-pools/data")
}

fn root(node: &Node, name: &str) -> PathBuf {
    pool(node).join("containers").join(name).join("rootfs")
}

/// Everything that can be said of the [`ODD_FILES`] in a directory.
fn described(dir: PathBuf) -> String {
    let script = r"export LC_ALL=C; cd odd; find . -printf '%p %y %m %U:%G %Ts %l' ! -type d -printf ' %n %s\n' -o -printf '\n' | sort
        find . -type f -exec md5sum {} + | sort; getfattr -d -m - -e hex plain capable";
    sh(dir, script)
}

/// What a member has of instances and volumes in the pool `data`, whole or not.
fn stored(node: &Node) -> String {
    sh(pool(node), "find containers* custom* -mindepth 1 -maxdepth 1 | LC_ALL=C sort | xargs").trim().to_owned()
}
