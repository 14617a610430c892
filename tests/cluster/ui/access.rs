//! Who gets what of the page, asked with `curl`.

use std::time::Duration;

use serde_json::{Value, json};

use super::{screens, sh, with_site};
use crate::lab::{Lab, wait_for};

const SITE: &str = "https://10.93.0.1:8443";
const OWN: &str = "-H 'Origin: https://10.93.0.1:8443'";
const ADMIN: &str = "--cert admin.crt --key admin.key";
const TENANT: &str = "--cert tenant.crt --key tenant.key";

/// The head and the body of a response, which must have this status.
#[track_caller]
fn ask(lab: &Lab, options: &str, path: &str, status: u16) -> String {
    let mut said = String::new();
    wait_for("a member with a leader", Duration::from_secs(90), || {
        said = sh(lab, &format!("curl -sSik --noproxy '*' --max-time 90 {options} '{SITE}{path}'"));
        !said.starts_with("HTTP/1.1 503 ") && !said.contains("\"outdated\":{")
    });
    assert!(said.starts_with(&format!("HTTP/1.1 {status} ")), "{options} {path}\n{said}");
    said
}

fn body(response: &str) -> Value {
    serde_json::from_str(response.split_once("\r\n\r\n").expect("a body").1).expect("JSON")
}

/// Makes a certificate that the cluster trusts, and returns its fingerprint.
fn trust(lab: &Lab, name: &str, kind: &str, projects: &[&str]) -> String {
    let key = format!("-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout {name}.key");
    sh(lab, &format!("openssl req -x509 {key} -subj /CN={name} -out {name}.crt"));
    let der = format!("openssl x509 -in {name}.crt -outform der");
    let (certificate, restricted) = (sh(lab, &format!("{der} | base64 -w0")), !projects.is_empty());
    let entry =
        json!({"name": name, "type": kind, "certificate": certificate, "restricted": restricted, "projects": projects});
    let (status, said) = lab.nodes[0].request("POST", "/1.0/certificates", Some(&entry));
    assert!((200..300).contains(&status), "{said}");
    sh(lab, &format!("{der} | sha256sum"))[..64].to_owned()
}

/// Presses the button behind a link. The cookie is kept in the file `jar`.
#[track_caller]
fn sign_in(lab: &Lab, link: &str, status: u16) -> String {
    let (_, secret) = link.trim().split_once('?').expect("a secret");
    ask(lab, &format!("{OWN} -b jar -c jar -d {secret}"), "/ui/sign-in", status)
}

#[test]
fn everybody_gets_what_the_api_would_give_and_no_more() {
    with_site(|lab| {
        let admin = trust(lab, "admin", "client", &[]);
        trust(lab, "tenant", "client", &["shop"]);
        trust(lab, "scraper", "metrics", &[]);
        every_screen_has_a_twin_and_is_closed_to_others(lab);
        a_tenant_reads_its_project(lab);
        a_tenant_is_not_told_about_machines_and_sources(lab);
        only_the_page_itself_acts(lab, &admin);
        a_link_works_once_and_opens_only_the_page(lab);
        sessions_end(lab, &admin);
        sh(lab, &super::fixture("drift.sh"));
        sh(lab, "seedbed cluster evacuate node3 --force");
        sign_in(lab, &sh(lab, "seedbed ui"), 303);
        wait_for("the overview to name an evacuated member", Duration::from_secs(90), || {
            ask(lab, "-b jar", "/ui", 200).contains("node3 is evacuated")
        });
    });
}

fn every_screen_has_a_twin_and_is_closed_to_others(lab: &Lab) {
    for (name, path, _) in screens(lab) {
        let twin = ask(lab, ADMIN, &format!("{path}?format=json"), 200);
        assert!(twin.contains("content-security-policy: default-src 'none';") && !twin.contains("unsafe-"), "{twin}");
        assert!(body(&twin).as_object().expect("fields").len() > 2, "{twin}");
        assert!(!ask(lab, "", &path, 403).contains("node1"));
        let status = match name {
            "overview" | "hostile" | "instances" | "volumes" => 200,
            "object" | "edited" | "instance" => 404,
            _ => 403,
        };
        let page = ask(lab, TENANT, &path, status);
        for foreign in ["web-1", "uploads", "/srv/", "fleet", "limits.cpu", "10.93.", "method=\"post\"", "<script>"] {
            assert!(path.contains(foreign) || !page.contains(foreign), "{path} shows {foreign}: {page}");
        }
    }
    ask(lab, "", "/ui/events", 403);
    ask(lab, "--cert scraper.crt --key scraper.key", "/ui", 403);
    let server = ask(lab, ADMIN, "/ui/objects/config/server?format=json", 200);
    assert!(!server.contains("sekret") && !server.contains("argon2"), "{server}");
}

fn a_tenant_reads_its_project(lab: &Lab) {
    let overview = body(&ask(lab, &format!("{TENANT} -H 'Accept: application/json'"), "/ui", 200));
    let keys: Value =
        overview["objects"]["items"].as_array().expect("rows").iter().map(|row| row["key"].clone()).collect();
    assert_eq!(keys, json!(["profile/shop:default", "profile/shop:till"]));
    let form = "-d 'name=database&key=profile/shop:till&generation=1&revision=1&digest=x&at=1&for=1h&reason=x'";
    for verb in
        "apply drop back keep roll-back adopt put-back hold-until release sync retry suspend resume stop snapshot"
            .split(' ')
    {
        assert!(ask(lab, &format!("{TENANT} {OWN} {form}"), &format!("/ui/do/{verb}"), 403).contains("is restricted"));
    }
    let form = "-d 'key=instance/web-1&program=cat&width=80&height=24'";
    for path in ["/ui/do/snapshot", "/ui/terminal-start"] {
        ask(lab, &format!("{TENANT} {OWN} {form}"), path, 403);
    }
    ask(lab, &format!("{TENANT} -X POST"), "/1.0/seedbed/ui-links", 403);
}

fn a_tenant_is_not_told_about_machines_and_sources(lab: &Lab) {
    trust(lab, "lodger", "client", &["default"]);
    for (key, hidden) in [("network/front", "10.77.0.1"), ("profile/batch", "fleet")] {
        for path in [format!("/ui/objects/{key}"), format!("/ui/objects/{key}?format=json")] {
            assert!(ask(lab, ADMIN, &path, 200).contains(hidden), "{path}");
            assert!(!ask(lab, "--cert lodger.crt --key lodger.key", &path, 200).contains(hidden), "{path}");
        }
    }
    ask(lab, "--cert lodger.crt --key lodger.key", "/ui/objects/storage-pool/data", 404);
}

fn only_the_page_itself_acts(lab: &Lab, admin: &str) {
    let form = format!("{ADMIN} -d 'name=fleet&for=1h'");
    for origin in ["", "null", "https://evil.example", "https://10.93.0.1:8444", "http://10.93.0.1:8443"] {
        ask(lab, &format!("{form} -H 'Origin: {origin}'"), "/ui/do/suspend", 403);
    }
    let handshake =
        "-H 'Connection: upgrade' -H 'Upgrade: websocket' -H 'Sec-WebSocket-Version: 13' -H 'Sec-WebSocket-Key: a2V5'";
    for (origin, status) in [("", 403), ("-H 'Origin: https://evil.example'", 403), (OWN, 404)] {
        ask(lab, &format!("{ADMIN} {handshake} {origin}"), "/ui/terminal-socket?operation=none&secret=none", status);
    }
    ask(lab, ADMIN, "/ui/terminal-start?key=instance/web-1&program=cat&width=80&height=24", 404);
    ask(lab, ADMIN, "/ui/do/suspend?name=fleet&for=1h", 404);
    ask(lab, &format!("{ADMIN} -H 'Sec-Fetch-Site: cross-site' -H 'Sec-Fetch-Dest: image'"), "/ui/drift", 403);
    for (verb, is_suspended) in [("sync", false), ("suspend", true), ("resume", false)] {
        ask(lab, &format!("{form} {OWN}"), &format!("/ui/do/{verb}"), 303);
        assert_eq!(ask(lab, ADMIN, "/ui/sources", 200).contains("Suspended until"), is_suspended, "{verb}");
    }
    assert!(ask(lab, ADMIN, "/ui/sources?done=resume", 200).contains("The source is resumed."));
    let audit = lab.nodes[0].get("/1.0/seedbed/audit?object=source/fleet&limit=1").expect("the audit log");
    assert_eq!(audit[0]["by"], admin);
    ask(lab, &format!("{ADMIN} {OWN} -d 'name=database&signature=another'"), "/ui/do/apply", 412);
    sh(lab, "seedbed apply --plan database --confirm 10m");
    let at = body(&ask(lab, ADMIN, "/ui/plans?format=json", 200))["pending"]["at"].to_string();
    ask(lab, &format!("{ADMIN} {OWN} -d at=1"), "/ui/do/keep", 412);
    ask(lab, &format!("{ADMIN} {OWN} -d at={at}"), "/ui/do/roll-back", 303);
    wait_for("the rollback", Duration::from_secs(90), || {
        lab.nodes[0].get("/1.0/seedbed/confirm").is_some_and(|state| state["taken_back"].is_u64())
    });
}

fn a_link_works_once_and_opens_only_the_page(lab: &Lab) {
    let link = sh(lab, "seedbed ui");
    ask(lab, "", link.trim().strip_prefix(SITE).expect("the address of the member"), 200);
    assert!(sign_in(lab, &link, 303).contains("Secure; HttpOnly; SameSite=Strict"));
    sign_in(lab, &link, 403);
    ask(lab, "-b jar", "/ui", 200);
    ask(lab, "-b jar", "/1.0/profiles", 403);
    ask(lab, "-b jar --interface 127.0.0.1", "/ui", 403);
    assert!(!lab.nodes[0].log().contains(link.trim().split_once('=').expect("a secret").1));
}

fn sessions_end(lab: &Lab, admin: &str) {
    ask(lab, &format!("{OWN} -b jar -X POST"), "/ui/sign-out", 303);
    ask(lab, "-b jar", "/ui", 403);
    sign_in(lab, &sh(lab, "seedbed ui"), 303);
    sh(lab, "seedbed ui --revoke");
    ask(lab, "-b jar", "/ui", 403);
    let issued = body(&ask(lab, &format!("{ADMIN} -X POST"), "/1.0/seedbed/ui-links", 200));
    sign_in(lab, issued["metadata"]["url"].as_str().expect("a link"), 303);
    ask(lab, "-b jar", "/ui", 200);
    assert_eq!(lab.nodes[0].request("DELETE", &format!("/1.0/certificates/{admin}"), None).0, 200);
    ask(lab, "-b jar", "/ui", 403);
}

#[test]
fn a_commit_that_was_rolled_back_can_be_read_and_retried() {
    with_site(|lab| {
        trust(lab, "admin", "client", &[]);
        sh(lab, &super::fixture("rolled_back.sh"));
        let history = || body(&ask(lab, ADMIN, "/ui/sources/wiki?format=json", 200))["history"].clone();
        let before = history();
        assert_eq!(before["total"], 4, "three commits and a rollback: {before}");
        let link = format!("/ui/history/{}", before["items"][1]["revision"]);
        shows(lab, "/ui/sources/wiki", &[link.as_str(), "<td>Move to port 8080</td>", "<td>rolled back, because"]);
        let diff = shows(lab, &link, &[r#""bad">  - port = 80"#, r#""good">  + port = 8080"#, "password: (secret)"]);
        assert!(!diff.contains("hunter"), "{diff}");
        kept_data_is_shown_to_administrators(lab);

        assert!(!shows(lab, "/ui/sources/fleet", &["Sync now"]).contains("/ui/do/retry"));
        assert!(!shows(lab, "/ui/sources/wiki", &["/ui/do/retry"]).contains("Sync now"));
        ask(lab, &format!("{ADMIN} {OWN} -d name=fleet"), "/ui/do/retry", 409);
        ask(lab, &format!("{ADMIN} {OWN} -d name=wiki"), "/ui/do/retry", 303);
        wait_for("another trial and its rollback", Duration::from_secs(90), || history()["total"] == 6);
    });
}

/// A page for an administrator, which must have these parts.
#[track_caller]
fn shows(lab: &Lab, path: &str, parts: &[&str]) -> String {
    let page = ask(lab, ADMIN, path, 200);
    for part in parts {
        assert!(page.contains(*part), "{path} lacks {part}: {page}");
    }
    page
}

fn kept_data_is_shown_to_administrators(lab: &Lab) {
    shows(lab, "/ui", &["<h2>Kept data</h2>", "<code>drafts-", "pruned at ", "<code>notes-"]);
    assert!(!shows(lab, "/ui/objects/instance/notes", &["<code>notes-", "rebuilt at "]).contains("drafts"));
    trust(lab, "tenant", "client", &["default"]);
    for path in ["/ui", "/ui/objects/instance/notes"] {
        assert!(!ask(lab, TENANT, path, 200).contains("Kept data"), "{path}");
    }
}
