//! The API as tenants and administrators meet it: who may do what, how much, and what they are told.

mod advisories;
mod commands;
mod limits;
mod planners;
mod renewal;
mod sftp;
mod tenants;
mod usage;

use serde_json::Value;

use crate::instances::{furnish, lacking};
use crate::lab::{Lab, with_three};
use crate::lxc::{lxc, ok};
use seedbed_test_support::skip;

/// Two projects that use the images of `default`. One of them also uses its profiles.
const PROJECTS: &str = "
projects:
- {name: shop, storage: data, config: {features.images: false}}
- {name: bank, config: {features.images: false, features.profiles: false}}
";

/// Runs a test on three members with imagined machines, an image and the two projects.
fn with_projects(test: impl FnOnce(&mut Lab)) {
    // They run no programs, and an image without any is there much sooner.
    with_projects_on(Lab::start_imagined, "rootfs/etc", test);
}

/// The same on machines that `start` starts, with these files of the image.
fn with_projects_on(start: fn(&mut Lab), files: &str, test: impl FnOnce(&mut Lab)) {
    if let Some(program) = lacking(&["lxc", "lxc-start", "busybox"]) {
        return skip(&format!("{program} is needed (Debian packages lxd-client, lxc and busybox-static)"));
    }
    with_three(|lab| {
        start(lab);
        furnish(lab);
        let (dir, image) = (lab.dir.path().display(), lab.write("image.tar", ""));
        lab.nodes[0].shell(&format!("tar -cf {image} -C {dir}/image metadata.yaml {files}"));
        admin(lab, &format!("image import {image} --alias busybox"));
        lab.nodes[0].run_ok(&["apply", &lab.write("projects.yaml", PROJECTS)]);
        test(lab);
    });
}

/// Runs `lxc` over the socket of the first member; it must succeed.
fn admin(lab: &Lab, line: &str) -> String {
    ok(lab, &lab.nodes[0], line)
}

/// The same for what must be refused with this reason.
#[track_caller]
fn refused(lab: &Lab, line: &str, reason: &str) {
    let said = lxc(lab, &lab.nodes[0], line);
    assert!(said.ends_with("exit 1\n") && said.contains(reason), "lxc {line}\n{said}");
}

/// Makes a token with these options of `lxc config trust add`.
fn token(lab: &Lab, options: &str) -> String {
    let said = ok(lab, &lab.nodes[1], &format!("config trust add {options}"));
    said.lines().nth(1).expect("a token").to_owned()
}

/// LXD's client with a certificate of its own, which reaches the cluster over HTTPS only.
struct Remote<'a> {
    lab: &'a Lab,
    name: &'a str,
}

impl<'a> Remote<'a> {
    /// A client that is restricted to one project.
    fn tenant(lab: &'a Lab, project: &'a str) -> Self {
        let token = token(lab, &format!("--name {project} --restricted --projects {project}"));
        let remote = Self { lab, name: project };
        remote.ok(&format!("remote add cloud {token}"));
        remote.ok("remote switch cloud");
        remote
    }

    fn command(&self, line: &str) -> String {
        format!("env LXD_DIR=/nonexistent LXD_CONF={}/{} lxc {line}", self.lab.dir.path().display(), self.name)
    }

    fn run(&self, line: &str) -> String {
        self.lab.nodes[2].shell(&format!("{} </dev/null 2>&1; echo exit $?", self.command(line)))
    }

    #[track_caller]
    fn ok(&self, line: &str) -> String {
        let said = self.run(line);
        assert!(said.ends_with("exit 0\n"), "{}: lxc {line}\n{said}", self.name);
        said.trim_end_matches("exit 0\n").to_owned()
    }

    #[track_caller]
    fn refused(&self, line: &str, reason: &str) {
        let said = self.run(line);
        assert!(said.ends_with("exit 1\n") && said.contains(reason), "{}: lxc {line}\n{said}", self.name);
    }

    fn get(&self, path: &str) -> Value {
        serde_json::from_str(&self.ok(&format!("query '{path}'"))).expect("JSON")
    }

    /// The path of its own certificate.
    fn certificate(&self) -> String {
        self.get("/1.0/certificates")[0].as_str().expect("a path").to_owned()
    }
}

/// The arguments of `lxc` for one request.
fn query(method: &str, path: &str, body: &Value) -> String {
    format!("query --wait -X {method} '{path}' -d '{body}'")
}
