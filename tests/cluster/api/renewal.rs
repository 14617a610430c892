//! A client replaces its certificate, and a certificate outlives its project.

use serde_json::json;

use super::{Remote, admin, query, with_projects};

#[test]
fn a_client_renews_its_own_certificate() {
    with_projects(|lab| {
        let (shop, bank, dir) = (Remote::tenant(lab, "shop"), Remote::tenant(lab, "bank"), lab.dir.path());
        let (own, pem) = (shop.certificate(), |name: &str| std::fs::read_to_string(dir.join(name)).expect(name));
        let new = rcgen::generate_simple_self_signed(["shop".to_owned()]).expect("a certificate");
        let renewal = json!({"certificate": new.cert.pem()});
        // `lxc query` would read the escapes.
        let patch = |path: &str, body: &serde_json::Value| {
            let (body, home) = (lab.write("body", &body.to_string()), dir.display());
            let identity = format!("--cert {home}/shop/client.crt --key {home}/shop/client.key");
            lab.nodes[2]
                .shell(&format!("curl -sk --noproxy '*' {identity} -X PATCH -d @{body} https://10.93.0.2:8443{path}"))
        };
        for (path, body, reason) in [
            (&bank.certificate(), &renewal, "Certificate not found"),
            (&own, &json!({"certificate": pem("bank/client.crt")}), "already in trust store"),
            (&own, &json!({"certificate": "nonsense"}), "not in PEM format"),
            (&own, &json!({"certificate": new.cert.pem(), "restricted": false}), "may only be renewed"),
            (&own, &renewal, "Success"),
        ] {
            let said = patch(path, body);
            assert!(said.contains(reason), "{reason}: {said}");
        }
        assert!(patch(&own, &json!({})).contains("not authorized"), "the old one is no longer trusted");
        lab.write("shop/client.crt", &new.cert.pem());
        lab.write("shop/client.key", &new.signing_key.serialize_pem());
        admin(lab, "config trust list");
        assert_eq!(shop.get("/1.0/projects"), json!(["/1.0/projects/shop"]));
        shop.refused(&query("PATCH", &shop.certificate(), &json!({"projects": ["bank"]})), "may only be renewed");
    });
}

#[test]
fn a_certificate_loses_a_deleted_project_and_does_not_get_the_next_one_of_the_name() {
    with_projects(|lab| {
        let bank = Remote::tenant(lab, "bank");
        admin(lab, "project delete bank");
        admin(lab, "project create bank");
        assert_eq!(bank.get("/1.0/projects"), json!([]));
        bank.refused("list --project bank", "no access to the project");
    });
}
