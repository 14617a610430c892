//! What a5b9871b stored without effect does not begin to act after an upgrade: see tests/fixtures/record-dormant.

use super::fixtures::{TIMEOUT, fixture, start_on, stored, unpack};
use crate::lab::{Lab, wait_for, with, with_simulated};
use crate::maintenance::wait_instances;

fn upgraded_from(release: &str, test: impl FnOnce(&Lab)) {
    with(&["10.93.0.1"], |lab| {
        let recorded = unpack(lab, &fixture(release, "dormant.tar.xz"));
        let is_open = release == "47866fb4";
        // The second start has only what the first one has stored.
        for is_first in [true, false] {
            start_on("fake", &mut lab.nodes[0], &recorded);
            lab.nodes[0].wait_ready();
            assert_eq!(public(lab), (is_open, false));
            if is_first {
                wait_for("the migration", TIMEOUT, || {
                    stored(&lab.nodes[0]).iter().all(|object| object["key"]["kind"] != "public-access")
                });
                if !is_open {
                    let named = ["image/shop:", "config set core.metrics_authentication=false", "source resume site"];
                    lab.until("grep -q 'source resume' node1.log");
                    lab.sh(0, "cat node1.log", &named);
                }
                lab.nodes[0].stop();
            }
        }
        test(lab);
    });
}

/// Whether a client without a certificate gets the image, and the metrics.
fn public(lab: &Lab) -> (bool, bool) {
    let get = |path: &str| lab.sh(0, &format!("curl -sk --noproxy '*' 'https://127.0.0.1:{path}'"), &[]);
    (
        get("8443/1.0/images?project=shop").contains("/1.0/images/"),
        get("8444/1.0/metrics").contains("seedbed_raft_term"),
    )
}

fn wait_withheld(lab: &Lab, instance: &str) {
    lab.until(&format!("seedbed status instance/{instance} | grep -q 'needs a grant that the source `site`'"));
}

#[test]
fn what_a5b9871b_has_stored_is_neither_opened_nor_started_until_a_person_decides() {
    for release in ["a5b9871b", "de69ab36"] {
        upgraded_from(release, |lab| {
            for instance in ["own", "borrowed", "modules"] {
                wait_withheld(lab, instance);
            }
            lab.sh(0, "seedbed list -f csv | grep RUNNING | cut -d, -f1 | xargs | grep -x modules", &[]);
            lab.sh(0, "seedbed source list || true", &["Suspended"]);
            lab.sh(5, "seedbed source remove site", &["seedbed adopt", "profile/root"]);
            if release == "a5b9871b" {
                lab.sh(0, "seedbed apply export.yaml; seedbed profile get app environment.DB_PASSWORD", &["hidden"]);
            }

            lab.sh(0, "seedbed source set site --allow-raw", &[]);
            wait_instances(&lab.nodes[0], "borrowed Running none, modules Running none, own Running none");
            assert_eq!(public(lab), (false, false));
            lab.sh(0, "seedbed source resume site; seedbed source sync site", &[]);
            assert_eq!(public(lab), (false, true));
        });
    }
}

#[test]
fn after_47866fb4_images_stay_open_and_ungranted_instances_do_not_start_again() {
    upgraded_from("47866fb4", |lab| {
        wait_withheld(lab, "own");
        lab.sh(0, "seedbed source suspend site --for 1h; seedbed stop own", &[]);
        lab.sh(1, "seedbed start own", &["--allow-raw"]);
        lab.sh(0, "seedbed adopt profile/root instance/own --release", &[]);
        lab.until("seedbed list -f csv | grep -q own,RUNNING");
    });
}

#[test]
fn a_revoked_grant_withholds_what_the_source_has_stored_and_not_what_a_person_has() {
    with_simulated(|lab| {
        let site = |merged: &str| {
            let instances = "{name: manual}, {name: disk, devices: {token: {type: disk, source: /etc, path: /mnt}}}";
            lab.write("site.yaml", &format!("instances: [{instances}, {{name: merged{merged}}}]"))
        };
        site(", apply: merge, config: {security.privileged: true}");
        lab.sh(0, "seedbed source add site --path site.yaml --allow-raw; seedbed source sync site", &[]);
        lab.sh(0, "seedbed source set site --allow-raw off; seedbed config set manual security.privileged=true", &[]);
        ["disk", "merged"].iter().for_each(|name| wait_withheld(lab, name));
        lab.sh(0, "seedbed start manual", &[]);
        // Undeclared, the merged key would pass for that of a person.
        site("");
        lab.sh(1, "seedbed source sync site", &["instance/merged: `security.privileged`"]);
        lab.write("site.yaml", "instances: [{name: disk}]");
        lab.sh(0, "seedbed delete merged; seedbed source sync site; seedbed start disk", &[]);
        lab.sh(1, "seedbed config show disk | grep token", &[]);
    });
}
