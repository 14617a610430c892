//! What the plan of a move says about members, forwards and backups.

use super::{apply, back_up, submit};
use crate::lab::with_three;

#[test]
fn a_move_names_what_stays_behind_needs_its_target_and_does_not_hide_a_loss() {
    with_three(|lab| {
        lab.sh(0, "chmod 711 .", &[]);
        lab.form();
        let site = |a: &str, b: &str| {
            let nic = |last| format!("devices: {{eth0: {{type: nic, network: br7, ipv4.address: 10.8.0.{last}}}}}");
            format!(
                "storage_pools: [{{name: data, driver: dir}}]\nnetworks: [{{name: br7, config: {{ipv4.address: 10.8.0.1/24}}}}]\n\
                 profiles: [{{name: default, devices: {{root: {{type: disk, path: /, pool: data}}}}}}]\n\
                 network_forwards: [{{network: br7, name: 192.0.2.1, members: {{node2: {{}}}}, config: {{target_address: 10.8.0.5}}}}]\n\
                 instances: [{{name: a, members: {{{a}: {{}}}}, {}}}, {{name: b, members: {{{b}: {{}}}}, {}}}]",
                nic(5),
                nic(6)
            )
        };
        apply(lab, &site("node2", "node3"), &[]);
        let leases =
            |query: &str| lab.nodes[0].get(&format!("/1.0/networks/br7/leases{query}"))?.as_array().map(Vec::len);
        assert_eq!((leases(""), leases("?target=node2")), (Some(2), Some(1)));
        back_up(lab, "/1.0/instances/a");
        let left = ["192.0.2.1@node2 stays on node2", "the backups of instance/a (kept) stay on node2"];
        submit(lab, (2, "plan"), &site("node1", "node3"), &left);

        lab.nodes[2].kill9();
        lab.until("seedbed status | grep 'node3 has been silent'");
        submit(lab, (1, "apply"), &site("node3", "node3"), &["it stays on node2: node3 does not answer"]);
        lab.until("seedbed cluster remove node3 --force --yes");
        submit(lab, (2, "plan"), &site("node2", "node1"), &["1 made anew without data", "! is made anew"]);
    });
}

#[test]
fn an_instance_that_has_not_left_a_dead_member_yet_is_named_as_lost_with_it() {
    with_three(|lab| {
        lab.form();
        let site = "config: {cluster.offline_threshold: 11}\nstorage_pools: [{name: data, driver: dir}]\n\
                    instances: [{name: a, members: {node3: {}}, devices: {root: {type: disk, path: /, pool: data}}}]";
        apply(lab, site, &[]);
        lab.nodes[2].kill9();
        lab.until("seedbed cluster list | grep OFFLINE");
        submit(lab, (4, "apply --timeout 1s"), &site.replace("node3", "node2"), &[]);
        lab.sh(4, "seedbed status", &["which loses instance/a"]);
        lab.sh(0, "seedbed cluster replace node3 --yes", &["instance/a is on node3: its move is not finished"]);
    });
}
