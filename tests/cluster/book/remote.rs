//! `--remote` beyond what its page shows.

use super::setup::{certificate, sh, with_container};

#[test]
fn a_remote_command_needs_trust_on_both_sides_and_never_falls_back_to_the_socket() {
    with_container(1, "fake", |lab| {
        let one = &lab.nodes[0];
        certificate(lab, "ci");
        certificate(lab, "other");
        sh(one, "seedbed config trust add ci.crt");
        let good = "seedbed --remote https://10.93.0.1:8443 --cluster-cert node1/cluster.crt --client-cert ci.crt --client-key ci.key";
        for (right, wrong, code, reason) in [
            ("ci.", "other.", 5, "error"),
            ("node1/cluster.crt", "other.crt", 1, "another certificate"),
            ("8443", "8444", 1, "cannot reach"),
            ("https://10.93.0.1:8443", "''", 64, "is not https://HOST:PORT"),
            ("https:", "http:", 64, "is not https://HOST:PORT"),
            ("ci.key", "none.key", 3, "none.key"),
            ("--client-cert ci.crt --client-key ci.key", "", 64, "config trust add"),
        ] {
            let said = sh(one, &format!("{} profile create web || echo exit $?", good.replace(right, wrong)));
            assert!(said.contains(reason) && said.ends_with(&format!("exit {code}\n")), "{wrong}: {said}");
        }
        assert!(sh(one, &format!("{good} shutdown || echo exit $?")).ends_with("exit 64\n"));
        assert!(one.get("/1.0/profiles/web").is_none());
        assert_eq!(sh(one, &format!("{good} --state-dir /nowhere exec c1 -- hostname")), "c1\n");
    });
}
