//! Images of simplestreams servers, their templates, and rebuilds.

mod debian;
mod downloads;
mod gitops;
mod hints;
mod hostile;
mod manifests;
mod package;
mod progress;
mod properties;
mod pulls;
pub mod server;
mod sharing;
mod templates;

use std::collections::BTreeSet;
use std::time::Duration;

use crate::instances::{FURNITURE, IMAGE, lacking};
use crate::lab::{self, Lab};
use server::ImageServer;

const TIMEOUT: Duration = Duration::from_secs(120);

/// Makes the first file of an image, with templates like those of public ones. `$1` tells one image from another.
const METADATA: &str = r##"set -e
mkdir -p meta/templates && cd meta
cat > metadata.yaml <<END
architecture: $(uname -m | sed s/x86_64/amd64/)
creation_date: 1700000000
properties: {description: "$1"}
templates:
  /etc/hostname: {when: [create, copy, rename], template: hostname.tpl}
  /etc/passwd: {when: [create], create_only: true, template: hostname.tpl}
  /etc/motd: {when: [start], template: motd.tpl, properties: {image: "$1"}}
  /var/lib/cloud/seed/nocloud-net/user-data:
    {when: [create, copy], template: user.tpl, mode: 600, properties: {default: "#cloud-config"}}
END
echo '{{ container.name }}' > templates/hostname.tpl
echo '{{ properties.image }} {{ config_get("user.motd", "hello") }}' > templates/motd.tpl
echo '{{ config_get("cloud-init.user-data", properties.default) }} # {{ trigger }}' > templates/user.tpl
tar -cf ../lxd.tar metadata.yaml templates
"##;

/// A cluster with all that instances need, and a server of images.
struct Site<'a> {
    lab: &'a mut Lab,
    server: ImageServer,
}

/// Runs a test on so many members, whose hosts are `fake` or `linux`.
fn with_site(n_members: usize, host: &str, test: impl FnOnce(&mut Site<'_>)) {
    if let Some(program) = lacking(&["lxc", "lxc-start", "busybox", "mksquashfs", "faketime"]) {
        return seedbed_test_support::skip(&format!("{program} is needed: make packages"));
    }
    lab::with(&["10.93.0.1", "10.93.0.2", "10.93.0.3"][..n_members], |lab| {
        let server = ImageServer::start(lab);
        lab.nodes.iter_mut().for_each(|node| node.start_as(&["sh", &server.trusting], &["--host", host]));
        let members = lab.list(&["node1", "node2", "node3"][..n_members]);
        let mut site = Site { lab, server };
        // The DHCP server is not root, and a scratch directory is closed to others.
        site.script("chmod 711 .", "");
        match host {
            "fake" => site.script("echo a root that nobody unpacks > root.squashfs", ""),
            _ => site.script(&format!("{IMAGE}mksquashfs rootfs ../root.squashfs -noD >/dev/null"), ""),
        }
        for node in &site.lab.nodes {
            node.wait_ready();
            node.run_ok(&["init", "--preseed", &members]);
        }
        site.lab.nodes[0].wait_members(n_members, "Online");
        site.lab.nodes[0].run_ok(&["apply", &site.lab.write("furniture.yaml", FURNITURE)]);
        test(&mut site);
    });
}

impl Site<'_> {
    /// Runs a script in the directory of the laboratory. It must say nothing.
    fn script(&self, text: &str, argument: &str) {
        let (dir, script) = (self.lab.dir.path().display(), self.lab.write("script.sh", text));
        assert_eq!(self.lab.nodes[0].shell(&format!("cd {dir} && sh {script} {argument}")), "");
    }

    /// Puts a version of an image on the server. Returns its fingerprint.
    fn publish(&self, alias: &str, serial: &str) -> String {
        self.script(METADATA, &format!("{alias}-{serial}"));
        self.server.list(self.lab, alias, serial)
    }

    /// Types a line with `lxc` or `seedbed` on a member. It must succeed, and say this.
    fn ok(&self, member: usize, line: &str, expected: &str) -> String {
        let said = self.run(member, line);
        assert!(said.ends_with("exit 0\n") && said.contains(expected), "{line}\nshould say: {expected}\n{said}");
        said
    }

    /// The same for a line that must fail.
    fn fails(&self, member: usize, line: &str, expected: &str) -> String {
        let said = self.run(member, line);
        assert!(!said.ends_with("exit 0\n") && said.contains(expected), "{line}\nshould fail: {expected}\n{said}");
        said
    }

    fn run(&self, member: usize, line: &str) -> String {
        let node = &self.lab.nodes[member];
        let (home, dir, trusting) = (self.lab.dir.path().display(), node.state_dir.display(), &self.server.trusting);
        let line = line.replace("seedbed ", &format!("{} --state-dir {dir} ", env!("CARGO_BIN_EXE_seedbed")));
        node.shell(&format!(
            "cd {home}; export LXD_CONF={home}/lxc LXD_DIR={dir}; sh {trusting} {line} 2>&1; echo exit $?"
        ))
    }

    /// Waits until the cluster has exactly these images.
    fn wait_images(&self, fingerprints: &[&str]) {
        let wanted: BTreeSet<String> = fingerprints.iter().map(|image| format!("/1.0/images/{image}")).collect();
        lab::wait_for(&format!("the images {wanted:?}"), TIMEOUT, || {
            let all = self.lab.nodes[0].get("/1.0/images").and_then(|all| serde_json::from_value(all).ok());
            all.as_ref() == Some(&wanted)
        });
    }
}
