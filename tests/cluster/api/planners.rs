//! Certificates of the type `plan`. `src/daemon/tests/strangers.rs` walks all routes with one.

use serde_json::Value;

use crate::instances::lacking;
use crate::lab::{Lab, with};
use seedbed_test_support::skip;

/// Defines `pr`, the program with the certificate, and `get`, a request with it.
const CLIENT: &str = r#"pr() {
    SEEDBED_DIR=/nowhere seedbed --remote https://10.93.0.1:8443 --cluster-cert node1/cluster.crt \
        --client-cert pr.crt --client-key pr.key "$@"
}
get() { path=$1; shift; curl -sSk --noproxy '*' --cert pr.crt --key pr.key "$@" "https://10.93.0.1:8443$path"; }
"#;

/// Every secret begins with `hush-`.
const SITE: &str = r##"config: {core.trust_password: "env:SECRET"}
storage_pools: [{name: data, driver: dir}]
profiles:
- name: base
  secrets: [user.marked, limits.memory]
  config: {user.marked: "env:SECRET", limits.memory: 977MiB, user.plain: shown, environment.DB: "pg://app:hush-url@db"}
  devices: {root: {type: disk, path: /, pool: data}}
instances:
- name: web
  profiles: [base]
  state: stopped
  config:
    environment.API_TOKEN: hush-named
    cloud-init.user-data: "#cloud-config\npassword: hush-line\nlocale: C\n"
  files: {/key: {secret: "env:SECRET"}}
"##;

/// Runs a test on a cluster of one, beside the files `pr.crt` and `pr.key`. The test gets the certificate.
fn with_key(test: impl FnOnce(&Lab, &str)) {
    if let Some(program) = lacking(&["curl"]) {
        return skip(&format!("{program} is needed: make packages"));
    }
    with(&["10.93.0.1"], |lab| {
        lab.start_imagined();
        lab.nodes[0].run_ok(&["init", "--preseed", "--new-cluster", &lab.list(&["node1"])]);
        let made = rcgen::generate_simple_self_signed(["pr".to_owned()]).expect("a certificate");
        lab.write("pr.crt", &made.cert.pem());
        lab.write("pr.key", &made.signing_key.serialize_pem());
        test(lab, &made.cert.pem());
    });
}

/// The same with the certificate trusted, and the site applied.
fn with_site(test: impl FnOnce(&Lab)) {
    with_key(|lab, _| {
        lab.write("site.yaml", SITE);
        lab.sh(
            0,
            "seedbed config trust add pr.crt --type plan; SECRET=hush-of-the-variable seedbed apply site.yaml",
            &[],
        );
        test(lab);
    });
}

#[track_caller]
fn as_planner(lab: &Lab, code: i32, script: &str, parts: &[&str]) -> String {
    lab.sh(code, &format!("{CLIENT}{script}"), parts)
}

#[test]
fn a_plan_certificate_plans_without_the_secrets_and_cannot_apply() {
    with_site(|lab| {
        lab.sh(0, "seedbed config trust list -f csv", &["plan,pr.crt"]);
        as_planner(lab, 0, "pr plan site.yaml", &["nothing to change", "secrets are not compared", "`user.marked`"]);
        lab.write("new.yaml", &SITE.replace("user.plain: shown", r#"user.plain: "@all ```""#));
        as_planner(lab, 2, "pr plan new.yaml --summary plan.md", &["config.user.plain"]);
        let comment = lab.sh(0, "cat plan.md", &["### seedbed plan: changes", "Secrets were not compared", "@all"]);
        assert_eq!(comment.lines().filter(|line| line.starts_with("```")).count(), 2, "{comment}");
        lab.write("invalid.yaml", "profiles: 7\n");
        as_planner(lab, 0, "pr plan invalid.yaml --summary failed.md || cat failed.md", &["### seedbed plan: failed"]);
        lab.sh(0, "cat failed.md", &["the manifest has 1 error", "error[SB", "(invalid.yaml:1:"]);
        lab.sh(0, "! seedbed plan new.yaml --out kept --summary absent/plan.md && ! test -e kept", &["absent/plan.md"]);
        as_planner(lab, 0, "if pr plan new.yaml --summary -; then exit 1; fi", &["name a file"]);
        for command in ["apply new.yaml", "plan new.yaml --out saved", "config trust add pr.crt", "ui", "export"] {
            as_planner(lab, 0, &format!("if pr {command}; then exit 1; fi"), &["may only read and plan"]);
        }
        as_planner(lab, 0, "if pr apply --revision 1; then exit 1; fi", &["the plan of a rollback"]);
        assert_eq!(lab.nodes[0].get("/1.0/profiles/base").expect("a profile")["config"]["user.plain"], "shown");
    });
}

#[test]
fn a_changed_line_is_shown_or_reported_as_not_compared() {
    with_site(|lab| {
        let text = r"proxy_pass http://web;\nPasswordAuthentication no\nrequirepass hush-1\n";
        let site = format!(r#"instances: [{{name: a, profiles: [base], files: {{/a: {{content: "{text}"}}}}}}]"#);
        lab.nodes[0].run_ok(&["apply", &lab.write("a.yaml", &site)]);
        for (old, new, code, shown) in [
            ("//web", "//other", 2, "+ proxy_pass http://other;"),
            (" no", " yes", 2, "+ PasswordAuthentication yes"),
            ("hush-1", "hush-2", 0, "secrets not compared, otherwise nothing to change"),
        ] {
            lab.write("a.yaml", &site.replace(old, new));
            assert!(!as_planner(lab, code, "rm -f a.md; pr plan a.yaml --summary a.md", &[shown]).contains("hush"));
        }
        lab.sh(0, "head -1 a.md", &["secrets not compared"]);
        // This key takes no placeholder, so neither side of the comparison has it.
        lab.write("b.yaml", "profiles: [{name: b, secrets: [limits.memory], config: {limits.memory: 1GiB}}]");
        lab.sh(0, "seedbed apply b.yaml; echo 'profiles: [{name: b}]' >b.yaml", &[]);
        as_planner(lab, 0, "pr plan b.yaml", &["secrets not compared", "`limits.memory` of profile/b"]);
    });
}

#[test]
fn no_answer_to_a_plan_certificate_has_a_secret() {
    with_site(|lab| {
        lab.write("hook", "hush-of-the-two-hooks");
        let more = "seedbed snapshot web s1; seedbed cluster add node2
            seedbed webhook add chat --url http://10.93.0.1:9/hush-path --secret-file hook --events member
            seedbed source add site --git file://$PWD/none --interval 1h --hook-secret-file hook";
        lab.sh(0, more, &[]);
        // A declaration without the secrets and their marks unsets them, and a new name takes them along.
        lab.write(
            "bare.yaml",
            "profiles: [{name: base, devices: {root: {type: disk, path: /, pool: data}}}]\ninstances: [{name: web}]",
        );
        lab.write("renamed.yaml", "instances: [{name: other, renamed_from: web, profiles: [base]}]");
        let script = "for path in /1.0 /1.0/seedbed/objects '/1.0/seedbed/objects?after=1' /1.0/seedbed/problems; do get $path; done
            pr status -f json || true
            for file in bare renamed; do pr plan $file.yaml --show-secrets -f json || true; done";
        let shown = as_planner(lab, 0, script, &["user.plain", "locale: C", "http://10.93.0.1:9/", "\"digest\""]);
        for secret in ["hush-", "977MiB", "argon2", "\"inputs\"", "\"kind\":\"token\""] {
            assert!(!shown.contains(secret), "`{secret}` is in:\n{shown}");
        }
    });
}

#[test]
fn a_right_guess_and_a_wrong_one_get_the_same_plan() {
    with_site(|lab| {
        let right = SITE.replace("env:SECRET", "hush-of-the-variable");
        let unmarked = right.replace("  secrets: [user.marked, limits.memory]\n", "");
        for manifest in [right, unmarked] {
            let plan = |manifest: &str| {
                lab.write("guess.yaml", manifest);
                let script = "pr plan guess.yaml --show-secrets -f json 2>/dev/null || [ $? = 2 ]";
                let plan: Value = serde_json::from_str(&as_planner(lab, 0, script, &[])).expect("a plan");
                [&plan["changes"], &plan["unchanged"], &plan["digest"]].map(Value::to_string)
            };
            assert_eq!(plan(&manifest), plan(&manifest.replace("hush-", "miss-")));
        }
    });
}

#[test]
fn a_manifest_declares_a_plan_certificate_and_a_source_needs_the_grant() {
    with_key(|lab, pem| {
        lab.sh(1, "seedbed config trust add pr.crt --type plan --projects default", &["cannot be restricted"]);
        lab.sh(0, "mkdir site", &[]);
        lab.write("site/a.yaml", &format!("certificates: [{{name: pr, type: plan, certificate: {pem:?}}}]"));
        lab.sh(0, "seedbed validate --strict site; seedbed source add site --path $PWD/site", &[]);
        lab.sh(1, "seedbed source sync site", &["--allow-raw"]);
        as_planner(lab, 0, "get /1.0", &["\"untrusted\""]);
        lab.sh(0, "seedbed source set site --allow-raw; seedbed source sync site", &[]);
        lab.sh(0, "seedbed config trust list -f csv", &["plan,pr,"]);
        as_planner(lab, 0, "pr plan site --source site", &["nothing to change"]);
        lab.sh(1, "seedbed validate site --dialect incus", &["the type `plan` is Seedbed's own"]);
        lab.write("site/a.yaml", "profiles: [{name: web}]");
        lab.sh(0, "seedbed source set site --prune; seedbed source sync site", &[]);
        assert!(!lab.sh(0, "seedbed config trust list -f csv", &[]).contains("plan,pr,"));
        as_planner(lab, 0, "get /1.0", &["\"untrusted\""]);
    });
}

#[test]
fn a_rollback_revokes_the_plan_certificate_of_its_apply() {
    with_key(|lab, pem| {
        lab.write("a.yaml", "profiles: [{name: web}]");
        lab.write("b.yaml", &format!("certificates: [{{name: pr, type: plan, certificate: {pem:?}}}]"));
        lab.sh(0, "seedbed apply a.yaml; seedbed apply a.yaml b.yaml", &[]);
        as_planner(lab, 0, "pr plan a.yaml", &["nothing to change"]);
        lab.sh(0, "seedbed rollback", &["- certificate/"]);
        as_planner(lab, 0, "get /1.0", &["\"untrusted\""]);
    });
}

#[test]
fn a_plan_certificate_gets_only_the_variables_that_the_objects_of_a_source_show() {
    with_key(|lab, _| {
        let config = "limits.memory: '${GIB}GiB', user.licence: '${LICENCE}', user.mirror: '${MIRROR}', environment.DB: 'pg://a:${DB}@db'";
        lab.write("a.yaml", &format!("profiles: [{{name: web, secrets: [user.licence], config: {{{config}}}}}]"));
        let script = "seedbed config trust add pr.crt --type plan
            seedbed source add site --path a.yaml --var GIB=2 --var LICENCE=hush-1 --var DB=hush-2 \
                --var MIRROR=https://hush-3@mirror --var UNUSED=hush-4
            seedbed source sync site
            echo \"sources: [{name: site, path: $PWD/a.yaml, variables: {LICENCE: guess}}]\" >source.yaml";
        lab.sh(0, script, &[]);
        let mut shown = as_planner(lab, 0, "pr plan a.yaml --source site", &["LICENCE of the source is not shown"]);
        shown +=
            &as_planner(lab, 0, "get /1.0/seedbed/objects; pr plan source.yaml -f json || true", &["\"GIB\":\"2\""]);
        shown += &as_planner(
            lab,
            2,
            "sed 's/name: web/&, description: \"${DB}\"/' a.yaml >b.yaml; pr plan b.yaml --source site",
            &[],
        );
        assert!(!shown.contains("hush-"), "{shown}");
    });
}
