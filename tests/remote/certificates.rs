//! The trust store: the section `certificates`.

use serde_json::{Value, json};

use crate::server::{Server, assert_has, with};

/// Makes `NAME.crt` and `NAME.key`, and returns the certificate as a YAML value.
fn identity(server: &Server, name: &str) -> Value {
    server.sh(&format!(
        "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-384 -sha384 -nodes -days 2 -subj /CN={name} \
        -keyout {name}.key -out {name}.crt"
    ));
    json!(server.read(&format!("{name}.crt")))
}

fn access(server: &Server, name: &str) -> String {
    let answer = server.sh(&format!("curl -sk --cert {name}.crt --key {name}.key https://10.86.0.1:8443/1.0"));
    serde_json::from_str::<Value>(&answer).expect("JSON")["metadata"]["auth"].as_str().expect("a word").to_owned()
}

#[test]
fn a_declared_certificate_is_trusted_until_it_is_pruned() {
    with(|server| {
        server.sh("lxc config set core.https_address=10.86.0.1:8443");
        let (laptop, owned) = (identity(server, "laptop"), "--source site --prune");
        let projects = "projects: [{name: shop}, {name: blog}]";
        let manifest = |fields: &str| format!("{projects}\ncertificates: [{{certificate: {laptop}, {fields}}}]");
        assert_eq!(access(server, "laptop"), "untrusted");
        server.apply(&manifest("name: laptop, restricted: true, projects: [shop, blog]"), owned);
        assert_eq!(access(server, "laptop"), "trusted");
        assert_has(&server.seedbed(0, "drift"), &["No drift"]);
        let stored = || {
            let all = server.get("/1.0/certificates?recursion=1");
            all.as_array().expect("a list").iter().find(|it| it["type"] == "client").expect("a client").clone()
        };
        assert_eq!(stored()["restricted"], true);
        server.apply(&manifest("name: notebook"), owned);
        assert_eq!(
            json!([stored()["name"], stored()["restricted"], stored()["projects"]]),
            json!(["notebook", false, []])
        );

        server.sh(&format!(
            "lxc query -X PATCH /1.0/certificates/{} -d '{{\"restricted\": true}}'",
            stored()["fingerprint"]
        ));
        assert_has(&server.seedbed(2, "drift"), &["restricted"]);
        server.apply(&manifest("name: notebook"), owned);
        assert_eq!(stored()["restricted"], false);
        server.write("site.yaml", &manifest("name: notebook, type: metrics"));
        assert_has(
            &server.seedbed(1, "apply site.yaml --source site"),
            &["`type` cannot be changed from client to metrics"],
        );

        assert!(!server.seedbed(0, "export --with-sources").contains("CERTIFICATE"));
        let exported = server.seedbed(0, "export certificate --with-sources | tee trust.yaml");
        assert_eq!(exported.matches("BEGIN CERTIFICATE").count(), 1, "{exported}");
        server.seedbed(0, "plan trust.yaml --source site");

        server.apply(projects, owned);
        assert_eq!(access(server, "laptop"), "untrusted");
        for (entry, text) in [
            (format!("type: server, certificate: {laptop}"), "SB085"),
            (format!("type: admin, certificate: {laptop}"), "admin"),
            ("certificate: MIIB".to_owned(), "SB121"),
        ] {
            server.write("site.yaml", &format!("certificates: [{{name: a, {entry}}}]"));
            assert_has(&server.seedbed(1, "apply site.yaml"), &[text]);
        }
    });
}

#[test]
fn a_client_does_not_lock_itself_out() {
    with(|server| {
        server.sh("lxc config set core.https_address=10.86.0.1:8443");
        let (ci, owned) = (identity(server, "ci"), "--source site --prune");
        let manifest = |fields: &str| format!("certificates: [{{name: ci, certificate: {ci}, {fields}}}]");
        server.apply(&manifest(""), owned);
        let fingerprint = server.get("/1.0")["environment"]["certificate_fingerprint"].clone();
        server.sh(&format!(
            "seedbed remote add prod 10.86.0.1 --fingerprint {fingerprint} --client-cert ci.crt --client-key ci.key"
        ));
        let apply = |manifest: &str| {
            server.write("site.yaml", manifest);
            server.try_on(1, &format!("seedbed apply site.yaml --remote prod {owned}")).1
        };
        assert_has(&apply(&manifest("restricted: true")), &["would lose its own access"]);
        assert_has(&apply("profiles: [{name: web}]"), &["stays: this client uses it", "1 object is not pruned"]);
        assert_eq!(access(server, "ci"), "trusted");
    });
}
