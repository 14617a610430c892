//! `seedbed cluster update-certificate`.

use std::fs;

use rcgen::{CertificateParams, KeyPair, date_time_ymd};

use super::{TIMEOUT, ok, says, start, wait_whole, with_cluster};
use crate::book::Page;
use crate::instances::lacking;
use crate::lab::{Lab, Node, wait_for};
use seedbed_test_support::skip;

const UPDATE: &str = "seedbed cluster update-certificate new.crt new.key";

/// Writes `new.crt` and `new.key`, which expire so many years from now, and returns the first.
fn write_pair(lab: &Lab, years: i32) -> String {
    let (mut parameters, key) = (CertificateParams::default(), KeyPair::generate().expect("a key"));
    parameters.not_after = date_time_ymd(i32::from(jiff::ZonedDateTime::now().year()) + years, 1, 1);
    let certificate = parameters.self_signed(&key).expect("a certificate").pem();
    lab.write("new.key", &key.serialize_pem());
    lab.write("new.crt", &certificate);
    certificate
}

fn certificate(node: &Node) -> String {
    fs::read_to_string(node.state_dir.join("cluster.crt")).unwrap_or_default()
}

fn wait_everywhere(lab: &Lab, wanted: &str) {
    wait_for("one certificate", TIMEOUT, || lab.nodes.iter().all(|node| certificate(node) == wanted));
}

#[test]
fn a_certificate_that_one_member_cannot_take_is_taken_back() {
    with_cluster(|lab| {
        let old = certificate(&lab.nodes[0]);
        wait_everywhere(lab, &old);
        write_pair(lab, -1);
        says(&lab.nodes[0], UPDATE, 1, "has expired");
        write_pair(lab, 2);
        ok(&lab.nodes[0], "mkdir node1/cluster.next.key.new");
        says(&lab.nodes[1], UPDATE, 5, "node1 does not answer with the new certificate");
        wait_everywhere(lab, &old);
    });
}

#[test]
fn a_certificate_reaches_an_offline_member_and_is_replaced_after_its_expiry() {
    if let Some(program) = lacking(&["faketime"]) {
        return skip(&format!("{program} is needed (Debian package faketime)"));
    }
    with_cluster(|lab| {
        let new = write_pair(lab, 2);
        lab.nodes[2].stop();
        Page::section("docs/operating/recovery.md", "A new certificate").run_rest(lab);
        start(&mut lab.nodes[2..]);
        wait_everywhere(lab, &new);
        lab.nodes.iter_mut().for_each(Node::kill9);
        lab.nodes.iter_mut().for_each(|node| node.start_as(&["faketime", "-f", "+3y"], &["--host", "fake"]));
        wait_whole(&lab.nodes, "expired");
        says(&lab.nodes[1], UPDATE, 1, "has expired");
        ok(&lab.nodes[1], "seedbed cluster update-certificate");
        assert_ne!(certificate(&lab.nodes[1]), new);
        wait_everywhere(lab, &certificate(&lab.nodes[1]));
    });
}
