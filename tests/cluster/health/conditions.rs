//! A wrong clock, a full disk and an old certificate are named on their members, and no longer once they are mended.

use std::fs;

use jiff::SignedDuration;
use serde_json::Value;

use super::members::{FAKE, TIMEOUT, form, shown};
use crate::book::Page;
use crate::chaos::clock;
use crate::chaos::disk::{self, Disk};
use crate::lab::{Lab, Node, wait_for, with_three};

/// A certificate and its key that expire in ten days, as `PATH.crt` and `PATH.key`.
fn write_short_lived(path: &str) {
    let day =
        (jiff::Timestamp::now() + SignedDuration::from_hours(240)).to_zoned_datetime(jiff::tz::TimeZone::UTC).date();
    let mut parameters = rcgen::CertificateParams::new(vec!["localhost".to_owned()]).expect("parameters");
    parameters.not_after =
        rcgen::date_time_ymd(day.year().into(), day.month().unsigned_abs(), day.day().unsigned_abs());
    let key = rcgen::KeyPair::generate().expect("a key");
    fs::write(format!("{path}.crt"), parameters.self_signed(&key).expect("a certificate").pem()).expect("a file");
    fs::write(format!("{path}.key"), key.serialize_pem()).expect("a file");
}

fn reasons(node: &Node, name: &str) -> Vec<Value> {
    let member = shown(node, name);
    member["conditions"].as_array().into_iter().flatten().map(|condition| condition["reason"].clone()).collect()
}

/// Waits until all members show exactly these reasons for each.
fn wait_reasons(lab: &Lab, wanted: [&[&str]; 3]) {
    for node in &lab.nodes {
        wait_for(&format!("{wanted:?} on {}", node.name), TIMEOUT, || {
            lab.nodes.iter().zip(wanted).all(|(member, wanted)| reasons(node, &member.name) == wanted)
        });
    }
}

#[test]
fn clocks_disks_and_certificates_are_conditions_of_their_members() {
    const SHARED: &str = "ClusterCertificateExpiry";
    const OWN: &str = "MemberCertificateExpiry";
    if !disk::can_run() {
        return;
    }
    with_three(|lab| {
        let _disk = Disk::mounted(lab.dir.path().join("node2.img"), &lab.nodes[1].state_dir);
        let dir = lab.dir.path().display().to_string();
        fs::create_dir(&lab.nodes[2].state_dir).expect("a directory");
        write_short_lived(&format!("{dir}/node3/server"));
        write_short_lived(&format!("{dir}/shared"));
        clock::start(&mut lab.nodes[0], FAKE);
        lab.nodes[1].start();
        lab.nodes[2].start_with(FAKE);
        form(lab, 3);

        // It is the leader whose clock is wrong, and the others are not blamed for it.
        clock::jump(&lab.nodes[0], 3600);
        let fill = format!("cd {dir}/node2; fallocate -l $(($(df -k --output=avail . | tail -1) - 6000))K filler");
        assert_eq!(lab.nodes[1].shell(&fill), "");
        let (certificate, key) = (format!("{dir}/shared.crt"), format!("{dir}/shared.key"));
        lab.nodes[0].run_ok(&["cluster", "update-certificate", &certificate, &key]);
        wait_reasons(lab, [&["ClockSkew", SHARED], &["DiskPressure", SHARED], &[OWN, SHARED]]);
        assert!(lab.nodes[2].run_ok(&["status", "--format", "json"]).contains("DiskPressure"));
        Page::section("docs/operating/health.md", "Conditions").run_rest(lab);

        clock::jump(&lab.nodes[0], 0);
        fs::remove_file(format!("{dir}/node2/filler")).expect("it goes");
        wait_reasons(lab, [&[], &[], &[OWN]]);
        lab.nodes[1].kill9();
    });
}
