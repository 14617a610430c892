//! SFTP for the files of real containers, with the clients that people use.

use std::io::{Read as _, Write as _};
use std::os::unix::net::UnixStream;
use std::time::Duration;

use super::{Remote, admin, with_projects_on};
use crate::instances::lacking;
use crate::lab::{Lab, wait_for};

/// `lxc file mount --listen` on the third member, which ends with its value.
struct Mount<'a>(&'a Lab, std::process::Child);

impl<'a> Mount<'a> {
    fn start(lab: &'a Lab, client: &Remote<'_>, instance: &str) -> Self {
        let log = lab.write("mount.log", "");
        let line = client.command(&format!("file mount {instance} --listen 127.0.0.1:2222 --no-auth"));
        let mount = Self(lab, lab.nodes[2].spawn_program(&["sh", "-c", &format!("exec {line} >{log} 2>&1")]));
        let listens = || std::fs::read_to_string(&log).is_ok_and(|text| text.contains("listening"));
        wait_for("the listener", Duration::from_secs(60), listens);
        mount
    }

    /// What OpenSSH's client says to these commands.
    fn sftp(&self, commands: &str) -> String {
        let (dir, batch) = (self.0.dir.path().display(), self.0.write("batch", &commands.replace("; ", "\n")));
        let options = "-F none -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null -o LogLevel=ERROR -P 2222";
        self.0.nodes[2].shell(&format!("cd {dir}; timeout 60 sftp {options} -b {batch} 127.0.0.1 2>&1; echo exit $?"))
    }
}

impl Drop for Mount<'_> {
    fn drop(&mut self) {
        let _ = self.1.kill();
        let _ = self.1.wait();
    }
}

fn with_container(test: impl FnOnce(&Lab)) {
    with_projects_on(Lab::start_all, "rootfs", |lab| {
        lab.nodes[0].shell(&format!("chmod 711 {}", lab.dir.path().display()));
        admin(lab, "launch busybox web --project shop --target node2");
        test(lab);
    });
}

#[test]
fn a_tenant_uses_the_files_of_its_container_through_another_member_and_no_others() {
    if lacking(&["sftp"]).is_some() {
        return seedbed_test_support::skip("sftp is needed (Debian package openssh-client)");
    }
    with_container(|lab| {
        let (shop, dir) = (Remote::tenant(lab, "shop"), lab.dir.path().display());
        let outside = lab.write("outside", "of the machine");
        lab.nodes[0].shell(&format!("cd {dir}; head -c 3000000 /dev/urandom > data; touch -d @1600000000 data"));
        admin(lab, &format!("config device add web host disk source={outside} path=/mnt/host --project shop"));
        admin(lab, "config device add web tree disk source=/usr/share path=/mnt/tree readonly=true --project shop");
        let inside = |script: &str| shop.ok(&format!("exec web -- sh -c '{script}'"));
        inside(&format!("ln -s {outside} /out; ln -s ../../../../../../../.. /up; busybox mkfifo /pipe"));
        inside("cd /var; for n in $(busybox seq 300); do echo > file$n; done");
        let mount = Mount::start(lab, &shop, "web");
        for state in ["running", "stopped"] {
            let said = mount.sftp(&format!(
                "mkdir /root/{state}; cd /root/{state}; put -p data a; rename a b; chown 7 b; chgrp 8 b; chmod 4750 b; \
                 ln -s b soft; ln b hard; get soft back; put data gone; rm gone; mkdir empty; rmdir empty; df; ls -l; ls /var; ls /up/"
            ));
            assert!(said.ends_with("exit 0\n") && said.contains("-rwsr-x---    2 7        8 "), "{state}: {said}");
            assert!(said.contains("/var/file300") && said.contains("/up/sbin"), "{state}: {said}");
            assert_eq!(lab.nodes[0].shell(&format!("cd {dir}; cmp data back; rm back")), "", "{state}");
            for refused in [
                "get /out",
                &format!("get /up{outside}"),
                "put data /out",
                "chmod 777 /out",
                "put data /pipe",
                "mkdir /root",
            ] {
                assert!(mount.sftp(refused).ends_with("exit 1\n"), "{state}: {refused}");
            }
            if state == "running" {
                for refused in ["put data /mnt/host", "chmod 777 /mnt/host", "chown 0 /mnt/host", "get /proc/version"] {
                    assert!(mount.sftp(refused).ends_with("exit 1\n"), "{refused}");
                }
            } else {
                for hidden in [
                    "put data /mnt/host",
                    "put data /mnt/tree/a",
                    "mkdir /mnt/tree/a",
                    "chmod 777 /mnt/tree",
                    "ln -s /root /mnt/tree/a",
                    "ln /var/file1 /mnt/tree/a",
                    "rename /var/file1 /mnt/tree/a",
                    "rename /mnt /old; rename /old /mnt",
                    "mkdir /mnt; ln -s /root /mnt/host",
                ] {
                    assert!(mount.sftp(hidden).ends_with("exit 1\n"), "{hidden}");
                }
                assert!(mount.sftp("cd /old/tree; cd /mnt").ends_with("exit 0\n"));
            }
            shop.ok(if state == "running" { "stop web --force" } else { "start web" });
            if state == "stopped" {
                let listed = inside(
                    "cd /root; busybox stat -c \"%u:%g %a %Y %h\" */b; busybox stat -c \"%u:%g %a\" *; ls stopped",
                );
                assert_eq!(listed, "7:8 4750 1600000000 2\n7:8 4750 1600000000 2\n0:0 755\n0:0 755\nb\nhard\nsoft\n");
            }
        }
        assert_eq!(lab.nodes[0].shell(&format!("cat {outside}; stat -c ' %u %a' {outside}")), "of the machine 0 644\n");
        shop.refused("query '/1.0/instances/web/sftp?project=shop'", "upgrade header");
        Remote::tenant(lab, "bank").refused("query '/1.0/instances/web/sftp?project=shop'", "no access to the project");
    });
}

#[test]
fn malformed_requests_are_answered_and_an_oversized_one_ends_the_session() {
    with_container(|lab| {
        let mut socket = UnixStream::connect(lab.nodes[0].state_dir.join("unix.socket")).expect("a connection");
        socket.set_read_timeout(Some(Duration::from_secs(60))).expect("a time limit");
        let request = "GET /1.0/instances/web/sftp?project=shop HTTP/1.1\r\nHost: a\r\nUpgrade: sftp\r\nConnection: Upgrade\r\n\r\n";
        socket.write_all(request.as_bytes()).expect("sent");
        let mut head = Vec::new();
        while !head.ends_with(b"\r\n\r\n") {
            let mut byte = [0];
            socket.read_exact(&mut byte).expect("a head");
            head.extend(byte);
        }
        assert!(head.starts_with(b"HTTP/1.1 101"), "{}", String::from_utf8_lossy(&head));
        let mut exchange = |kind: u8, fields: &[u8]| {
            let length = u32::try_from(fields.len() + 5).expect("a length");
            socket.write_all(&[&length.to_be_bytes()[..], &[kind, 0, 0, 0, 3], fields].concat()).expect("sent");
            let mut length = [0; 4];
            socket.read_exact(&mut length).expect("a reply");
            let mut reply = vec![0; u32::from_be_bytes(length) as usize];
            socket.read_exact(&mut reply).expect("a reply");
            reply
        };
        assert_eq!(exchange(1, &[])[..5], [2, 0, 0, 0, 3]);
        // An unknown type, a path that breaks off, and a handle that was never opened.
        for (kind, fields, code) in [(99, &[][..], 8), (17, &[0, 0, 0, 9, b'/'], 5), (4, &[0, 0, 0, 1, b'1'], 4)] {
            assert_eq!(exchange(kind, fields)[..9], [101, 0, 0, 0, 3, 0, 0, 0, code], "{kind}");
        }
        let opened: Vec<Vec<u8>> = (0..257).map(|_| exchange(11, &[0, 0, 0, 1, b'/'])).collect();
        assert_eq!(opened.iter().filter(|reply| reply[0] == 102).count(), 256);
        assert!(String::from_utf8_lossy(&opened[256]).contains("256 in a session"));
        socket.write_all(&[0xff; 4]).expect("sent");
        assert_eq!(socket.read(&mut [0]).expect("its end"), 0);
    });
}

#[test]
#[ignore = "needs the client of Incus: make test-remote"]
fn the_client_of_incus_pushes_and_pulls_through_any_member() {
    with_container(|lab| {
        let (dir, state) = (lab.dir.path().display(), lab.nodes[0].state_dir.display());
        let said = lab.nodes[0].shell(&format!(
            "set -e; cd {dir}; export INCUS_DIR={state} INCUS_CONF={dir}/incus INCUS_PROJECT=shop; exec </dev/null
            mkdir -p tree/below back; head -c 3000000 /dev/urandom > tree/below/data; ln -s below/data tree/link
            incus file push -r tree web/root/; incus file pull -r web/root/tree back/; diff -r --no-dereference tree back/tree
            incus file push -p --uid 7 --gid 8 --mode 640 tree/below/data web/srv/new/data
            incus file create web/srv/made --type directory; incus file create web/srv/link made --type symlink
            echo edited | incus file edit web/srv/new/data; incus file delete web/root/tree/link
            incus exec web -- sh -c 'busybox stat -c \"%u:%g %a\" /srv/new/data; ls /srv /root/tree' > seen
            incus file pull web/srv/new/data - >> seen; cat seen"
        ));
        assert!(said.contains("7:8 640\n/root/tree:\nbelow\n\n/srv:\nlink\nmade\nnew\nedited\n"), "{said}");
        // It sends back all that it has read of the configuration, in which the trust password is hidden.
        admin(lab, "config set core.trust_password=sesame");
        let set = format!("INCUS_DIR={state} INCUS_CONF={dir}/incus incus config set user.owner=me </dev/null");
        lab.nodes[0].shell(&set);
        assert_eq!(admin(lab, "config get user.owner"), "me\nexit 0\n");
        Remote { lab, name: "ann" }.ok("remote add cloud 10.93.0.2 --accept-certificate --password sesame");
    });
}
