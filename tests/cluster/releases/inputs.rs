//! The inputs on which a5b9871b and 47866fb4 disagree: those of both work, and each strict behaviour has an option.

use crate::lab::with_simulated;

const GIT: &str = "git -C repo -c user.name=test -c user.email=test@example.invalid";

#[test]
fn a_secret_stays_while_it_is_listed_and_its_removal_reads_as_one() {
    with_simulated(|lab| {
        let apply = |fields: &str, parts: &[&str]| {
            lab.write("a.yaml", &format!("profiles:\n- name: app\n  {fields}\n"));
            assert!(!lab.sh(0, "seedbed apply a.yaml", parts).contains("hunter2"));
            lab.sh(0, "seedbed profile get app environment.PASSWORD", &[]) == "hunter2\n"
        };
        assert!(apply("config: {environment.PASSWORD: hunter2}", &[]));
        assert!(apply("secrets: [environment.PASSWORD]", &[]));
        assert!(apply("# environment.PASSWORD is a secret and left out; it stays as it is", &[]));
        assert!(!apply("", &["config.environment.PASSWORD: (secret) -> (none)"]));
    });
}

#[test]
fn a_plan_names_what_a_reference_reads_and_an_unlisted_one_gets_both_spellings() {
    with_simulated(|lab| {
        lab.write("a.yaml", "profiles: [{name: app, config: {user.tag: 'env:prod'}}]");
        let reads = "reads the environment variable prod for `user.tag` of profile/app";
        lab.sh(2, "prod=1 seedbed plan a.yaml", &["warning[SB198]", "text:env:prod", "secrets: [user.tag]", reads]);
        lab.sh(0, "seedbed validate --strict a.yaml", &["SB198"]);
        lab.write("a.yaml", "profiles: [{name: app, secrets: [user.tag], config: {user.tag: 'env:prod'}}]");
        assert!(!lab.sh(2, "prod=1 seedbed plan a.yaml -f json", &[reads]).contains("SB198"));
    });
}

#[test]
fn what_a5b9871b_accepted_works_with_warnings() {
    with_simulated(|lab| {
        lab.sh(0, "mkdir site other; ln -s ../other site/more; echo 'profiles: [{name: b}]' >other/b.yaml", &[]);
        let variables = "{environment.TZ: UTC, environment.DB: 'pg://ann:hunter2@db', limits.cpu.priority: 1}";
        lab.write(
            "site/a.yaml",
            &format!("config: {{core.shutdown_timeout: 5}}\nprofiles: [{{name: a, config: {variables}}}]"),
        );
        lab.sh(0, "echo 'storage_pools: [{name: p, driver: ceph}]' | seedbed validate --strict -", &["SB050"]);
        lab.sh(0, "seedbed validate --strict site", &["SB199", "SB033", "SB032"]);
        assert!(!lab.sh(2, "seedbed plan site -f json -q", &["\"UTC\""]).contains("hunter2"));
        let add = "seedbed source add site --path site --heal off; seedbed source sync site";
        lab.sh(1, add, &["Stalled", "link to a directory"]);
        lab.sh(1, "seedbed apply site --source site --prune", &["link to a directory"]);
        lab.sh(0, "echo more >site/.seedbedignore; seedbed source sync site", &[]);
        let drift = "seedbed profile set a environment.TZ=CET; seedbed drift -f json";
        let history = "seedbed history show $(seedbed history -f csv | grep source:site | cut -d, -f1)";
        assert!(!lab.sh(2, drift, &["config.environment.TZ"]).contains("CET"));
        assert!(!lab.sh(0, history, &["environment.TZ: (none) -> UTC"]).contains("CET"));
        lab.sh(0, "seedbed storage create p dir size=10GiB", &["warning", "has no effect"]);
        lab.sh(0, "seedbed config set storage.images_volume=p/a", &["warning", "no effect"]);
        lab.sh(0, "seedbed storage set p size=11GiB", &["warning"]);

        lab.sh(0, "seedbed config set core.mask_environment=true core.strict_api=true", &[]);
        assert!(!lab.sh(0, history, &[]).contains("UTC"));
        lab.sh(0, "seedbed storage create q dir size=10GiB", &["has no effect"]);
    });
}

#[test]
fn a_name_that_is_a_branch_and_a_tag_stalls_a_source() {
    with_simulated(|lab| {
        let commit = |text: &str| {
            format!(
                "echo 'profiles: [{{name: p, config: {{user.of: {text}}}}}]' >repo/a.yaml; {GIT} add -A; {GIT} commit -qm a"
            )
        };
        lab.sh(
            0,
            &format!("git init -q repo; {}; {GIT} tag v1; {}; {GIT} branch v1", commit("TAG"), commit("BRANCH")),
            &[],
        );
        let synced = "seedbed source sync site; seedbed profile get p user.of";
        let both = ["refs/heads/v1", "refs/tags/v1"];
        lab.sh(0, "seedbed watch . --git file://$PWD/repo --ref v1 --once --dry-run || true", &both);
        lab.sh(1, "seedbed source add site --git file://$PWD/repo --ref v1; seedbed source sync site", &both);
        lab.sh(0, &format!("seedbed source set site --ref refs/tags/v1; {synced}"), &["TAG"]);
    });
}

#[test]
fn a_source_that_is_renamed_keeps_its_objects_and_takes_none_of_a_person() {
    with_simulated(|lab| {
        lab.sh(0, "mkdir a; echo 'profiles: [{name: p}]' >a/p.yaml; cp -r a b; seedbed profile create mine", &[]);
        for (name, dir) in [("first", "a"), ("second", "a"), ("third", "b")] {
            lab.write(
                "top.yaml",
                &format!("sources: [{{name: {name}, path: {}/{dir}, prune: true}}]", lab.dir.path().display()),
            );
            lab.sh(0, "seedbed source show top || seedbed source add top --path top.yaml --allow-raw --prune", &[]);
            lab.sh(0, &format!("seedbed source sync top; seedbed source sync {name}"), &[]);
            lab.sh(5, "seedbed apply a", &[&format!("belongs to the source `{name}`")]);
        }
        lab.sh(1, "echo 'profiles: [{name: mine}]' >b/q.yaml; seedbed source sync third", &["SB084"]);
    });
}
