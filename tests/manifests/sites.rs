//! The reader of `.seedbed.yaml`, and its agreement with `schemas/sites.schema.json`.

use std::collections::BTreeSet;

use proptest::prelude::*;
use seedbed_kinds::tables::dialect::Product;
use seedbed_manifest::sites::{self, DeclaredSites, SITES_FILE, Site, SiteProduct};
use seedbed_manifest::{Colour, Dialect, Source, render};
use seedbed_model::Finding;
use serde_json::{Value, json};

const EXAMPLE: &str = "\
sites:
- name: staging
  description: Before production
  layers: [base, sites/staging]
  env_file: sites/staging.env
  variables: {CPUS: 4, NAT: true, ZONE: 010, EMPTY: ''}
  product: lxd
  version: 5.0
  remote: staging.example
  prune: true
  max_deletes: 3
  merge: true
- name: home
  layers: [.]
";

fn read(text: &str) -> DeclaredSites {
    sites::read(SITES_FILE, text.as_bytes().to_vec())
}

/// A file whose only site has these lines, from line 4 on.
fn site_with(lines: &str) -> String {
    format!("sites:\n- name: a\n  layers: [base]\n  {}\n", lines.replace('\n', "\n  "))
}

fn only_finding(text: &str) -> Finding {
    let mut declared = read(text);
    assert_eq!(declared.findings.len(), 1, "{text}\n{:#?}", declared.findings);
    assert!(declared.sites.is_empty(), "{text}");
    declared.findings.remove(0)
}

fn fits_schema(text: &str) -> bool {
    let validator = jsonschema::draft7::new(&sites::schema()).expect("it compiles");
    validator.is_valid(&serde_saphyr::from_str::<Value>(text).expect("YAML"))
}

#[test]
fn every_field_is_read_and_scalars_stay_as_they_are_written() {
    let DeclaredSites { sites, findings } = read(EXAMPLE);
    assert_eq!(findings, []);
    let variables = [("CPUS", "4"), ("NAT", "true"), ("ZONE", "010"), ("EMPTY", "")];
    let staging = Site {
        name: "staging".to_owned(),
        description: "Before production".to_owned(),
        layers: vec!["base".to_owned(), "sites/staging".to_owned()],
        env_file: Some("sites/staging.env".to_owned()),
        variables: Some(variables.map(|(name, value)| (name.to_owned(), value.to_owned())).into()),
        product: Some(SiteProduct::Lxd),
        version: Some("5.0".to_owned()),
        remote: Some("staging.example".to_owned()),
        prune: true,
        max_deletes: Some(3),
        merge: true,
        at: sites[0].at.clone(),
    };
    let home =
        Site { name: "home".to_owned(), layers: vec![".".to_owned()], at: sites[1].at.clone(), ..Site::default() };
    assert_eq!(sites, [staging, home]);
    assert_eq!(sites[0].at.to_string(), ".seedbed.yaml:2:9");
    assert_eq!(sites[1].at.to_string(), ".seedbed.yaml:13:9");
    assert!(fits_schema(EXAMPLE));
}

#[test]
fn the_example_has_exactly_the_fields_of_the_schema_and_of_the_help() {
    let keys = |map: &Value| map.as_object().expect("a mapping").keys().cloned().collect::<BTreeSet<String>>();
    let example: Value = serde_saphyr::from_str(EXAMPLE).expect("YAML");
    let of_example = keys(&example["sites"][0]);
    assert_eq!(keys(&sites::schema()["properties"]["sites"]["items"]["properties"]), of_example);
    let help = only_finding(&site_with("xyz: 1")).help.remove(0);
    let of_help = help.trim_start_matches("known keys: ").split(", ").map(str::to_owned);
    assert_eq!(of_help.collect::<BTreeSet<_>>(), of_example);
}

#[test]
fn the_dialect_follows_product_and_version() {
    for (lines, dialect) in [
        ("prune: false", Dialect::Seedbed),
        ("remote: edge", Dialect::Auto),
        ("product: seedbed", Dialect::Seedbed),
        ("product: lxd", Dialect::Of(Product::Lxd)),
        ("product: lxd\nversion: 5.0", Dialect::Of(Product::Lxd50)),
        ("product: lxd\nversion: 5.0.2", Dialect::Of(Product::Lxd50)),
        ("product: lxd\nversion: 5.21", Dialect::Of(Product::Lxd)),
        ("product: lxd\nversion: 6", Dialect::Of(Product::Lxd)),
        ("product: incus", Dialect::Of(Product::Incus)),
        ("product: incus\nversion: '6.0.4'", Dialect::Of(Product::Incus)),
    ] {
        let text = site_with(lines);
        assert_eq!(read(&text).sites.first().map(Site::dialect), Some(dialect), "{lines}");
        assert!(fits_schema(&text), "{lines}");
    }
}

/// A file with one mistake.
struct Mistake {
    text: String,
    /// The code, the line and a part of the rendered finding.
    code: &'static str,
    line: u32,
    says: &'static str,
}

impl Mistake {
    fn new(text: impl Into<String>, code: &'static str, line: u32, says: &'static str) -> Self {
        Self { text: text.into(), code, line, says }
    }

    fn assert_reported(&self) {
        let finding = only_finding(&self.text);
        let shown = render(std::slice::from_ref(&finding), &[], Colour::Never) + finding.note.as_deref().unwrap_or("");
        let place = finding.place.as_ref().expect("a place");
        assert_eq!((finding.code.as_str(), &*place.file, place.line), (self.code, SITES_FILE, self.line), "{shown}");
        assert!(shown.contains(self.says), "{}\n{shown}", self.text);
        assert!(!finding.help.is_empty(), "{shown}");
    }
}

#[test]
fn the_reader_and_the_schema_refuse_the_same_mistakes() {
    let layers = |list: &str| format!("sites:\n- name: a\n  layers: {list}\n");
    let named = |name: &str| format!("sites:\n- name: {name}\n  layers: [base]\n");
    for mistake in [
        Mistake::new("{}", "SB250", 1, "declares no sites"),
        Mistake::new("sites:\n", "SB250", 1, "declares no sites"),
        Mistake::new("sites: []\n", "SB250", 1, "declares no sites"),
        Mistake::new("- name: a\n", "SB102", 1, "must be a mapping, not a list"),
        Mistake::new("site: []\n", "SB101", 1, "did you mean `sites`?"),
        Mistake::new("profiles: []\n", "SB101", 1, "manifests belong into the layers"),
        Mistake::new("sites:\n  a: {layers: [base]}\n", "SB102", 1, "must be a list, not a mapping"),
        Mistake::new("sites:\n- staging\n", "SB102", 2, "a site must be a mapping"),
        Mistake::new("sites:\n- layers: [base]\n", "SB103", 2, "this site has no `name`"),
        Mistake::new("sites:\n- name: a\n", "SB103", 2, "the site `a` has no `layers`"),
        Mistake::new("sites:\n- name: a\n  layer: [base]\n", "SB101", 3, "did you mean `layers`?"),
        Mistake::new(named("a/b"), "SB250", 2, "cannot name a site"),
        Mistake::new(named("a b"), "SB250", 2, "cannot name a site"),
        Mistake::new(named("'..'"), "SB250", 2, "cannot name a site"),
        Mistake::new(named("-a"), "SB250", 2, "cannot name a site"),
        Mistake::new(named("zürich"), "SB250", 2, "cannot name a site"),
        Mistake::new(named(&"a".repeat(41)), "SB250", 2, "up to 40"),
        Mistake::new(layers("[]"), "SB250", 3, "`layers` is empty"),
        Mistake::new(layers("base"), "SB102", 3, "must be a list, not text"),
        Mistake::new(layers("[[base]]"), "SB102", 3, "a layer must be text"),
        Mistake::new(layers("['']"), "SB250", 3, "it is empty"),
        Mistake::new(layers("[/etc]"), "SB250", 3, "it is absolute"),
        Mistake::new(layers("[a/../../b]"), "SB250", 3, "it contains `..`"),
        Mistake::new(layers("['-']"), "SB250", 3, "standard input"),
        Mistake::new(site_with("env_file: ../a.env"), "SB250", 4, "it contains `..`"),
        Mistake::new(site_with("env_file: .git/config"), "SB250", 4, "part of no commit"),
        Mistake::new(site_with("env-file: a.env"), "SB101", 4, "did you mean `env_file`?"),
        Mistake::new(site_with("vars: {A: b}"), "SB101", 4, "did you mean `variables`?"),
        Mistake::new(site_with("variables: [A=b]"), "SB102", 4, "must be a mapping"),
        Mistake::new(site_with("variables:\n  1A: b"), "SB250", 5, "cannot name a variable"),
        Mistake::new(site_with("variables:\n  A: [b]"), "SB102", 5, "`A` must be text"),
        Mistake::new(site_with("variables:\n  A:"), "SB102", 5, "not nothing"),
        Mistake::new(site_with("product: Incus\nversion: 6"), "SB104", 4, "did you mean `incus`?"),
        Mistake::new(site_with("version: 6.0"), "SB250", 4, "without `product`"),
        Mistake::new(site_with("product: lxd\nversion: 4.0"), "SB250", 5, "write 5.0, 5.21"),
        Mistake::new(site_with("product: incus\nversion: latest"), "SB250", 5, "write 6.0"),
        Mistake::new(site_with("product: seedbed\nversion: 1"), "SB250", 5, "remove `version`"),
        Mistake::new(site_with("remote:"), "SB102", 4, "not nothing"),
        Mistake::new(site_with("remote: https://a.example:8443"), "SB250", 4, "never an address"),
        Mistake::new(site_with("remote: /var/lib/incus/unix.socket"), "SB250", 4, "never an address"),
        Mistake::new(site_with("prune: 'true'\nmax_deletes: 1"), "SB102", 4, "true or false"),
        Mistake::new(site_with("prune: true\nmax_deletes: -1"), "SB102", 5, "a whole number"),
        Mistake::new(site_with("max_deletes: 1"), "SB250", 4, "without `prune: true`"),
        Mistake::new(site_with("prune: false\nmax_deletes: 1"), "SB250", 5, "without `prune: true`"),
        Mistake::new(site_with("exec: true # seedbed: ignore"), "SB250", 4, "--allow-exec"),
    ] {
        mistake.assert_reported();
        assert!(!fits_schema(&mistake.text), "{}", mistake.text);
    }
}

#[test]
fn the_reader_finds_what_no_schema_can() {
    for mistake in [
        Mistake::new("", "SB250", 1, "declares no sites"),
        Mistake::new("# sites:\n", "SB250", 1, "declares no sites"),
        Mistake::new(site_with("layers: [other]"), "SB007", 4, "occurs twice"),
        Mistake::new(format!("{EXAMPLE}---\n{EXAMPLE}"), "SB250", 16, "a second one"),
        Mistake::new(format!("{EXAMPLE}- {{name: home, layers: [a]}}"), "SB250", 15, "declared twice"),
        Mistake::new(format!("{EXAMPLE}- {{name: Home, layers: [a]}}"), "SB250", 15, "differ only in case"),
        Mistake::new("sites:\n- name: a\n  layers:\n  - base\n  - ./base/\n", "SB250", 5, "listed twice"),
        Mistake::new(site_with("variables: {DB_PASSWORD: a}"), "SB250", 4, "by reference"),
        Mistake::new(site_with("product: lxd\nversion: 5.10"), "SB250", 5, "version `5.10`"),
    ] {
        mistake.assert_reported();
    }
    let syntax = only_finding("sites:\n- name: a\n  layers: [base\n");
    assert_eq!(syntax.code, "SB005");
}

#[test]
fn no_comment_allows_a_field_that_is_not_read() {
    let declared = read(&site_with("remot: production # seedbed: allow SB101 it is intended"));
    assert!(declared.sites.is_empty());
    assert!(declared.findings.iter().any(|finding| finding.code == "SB101"));
}

#[test]
fn every_other_field_of_a_source_names_its_option() {
    let of_sites = sites::schema()["properties"]["sites"]["items"]["properties"].clone();
    let of_sources = serde_json::to_value(schemars::schema_for!(seedbed_kinds::source::SourceSpec)).expect("JSON");
    let fields = of_sources["properties"].as_object().expect("the fields").keys();
    let others: Vec<&String> = fields.filter(|field| of_sites.get(field).is_none()).collect();
    assert!(others.len() >= 15, "{others:?}");
    for field in others {
        let finding = only_finding(&site_with(&format!("{field}: a")));
        assert!(finding.message.ends_with("never comes from this file"), "{finding}");
        assert!(finding.help[0].contains("seedbed source "), "{finding}");
    }
}

#[test]
fn no_finding_shows_a_secret() {
    for lines in [
        "variables: {DB_PASSWORD: hunter2}",
        "variables:\n  API_TOKEN: |\n    hunter2",
        "variables:\n- DB_PASSWORD=hunter2",
        "remote: https://me:hunter2@a.example",
        "git: https://me:hunter2@a.example/site.git",
        "token: hunter2",
        "config: {auth.token: hunter2}",
    ] {
        let text = site_with(lines);
        let finding = only_finding(&text);
        let shown = render(std::slice::from_ref(&finding), &[Source::new(SITES_FILE, text)], Colour::Never);
        assert!(!format!("{shown}{finding:?}").contains("hunter2"), "{shown}");
    }
}

#[test]
fn sites_can_share_fields_and_the_file_is_decoded_like_a_manifest() {
    let text = "sites:\r\n- &a {name: a, layers: [base], product: incus}\r\n- {<<: *a, name: b}\r\n";
    let utf16: Vec<u8> = "\u{feff}".encode_utf16().chain(text.encode_utf16()).flat_map(u16::to_le_bytes).collect();
    let declared = sites::read(SITES_FILE, utf16);
    let products: Vec<_> = declared.sites.iter().map(|site| (site.name.as_str(), site.product)).collect();
    assert_eq!(products, [("a", Some(SiteProduct::Incus)), ("b", Some(SiteProduct::Incus))]);
    assert_eq!(sites::read(SITES_FILE, b"sites: caf\xe9".to_vec()).findings[0].code, "SB002");
}

#[test]
fn the_limits_are_exact_and_named() {
    let with_sites = |count: usize| {
        let sites: Vec<Value> = (0..count).map(|index| json!({ "name": index, "layers": ["base"] })).collect();
        json!({ "sites": sites }).to_string()
    };
    assert_eq!(read(&with_sites(1_000)).sites.len(), 1_000);
    assert!(only_finding(&with_sites(1_001)).message.ends_with("the limit is 1000"));
    let with_bytes = |bytes: usize| format!("{EXAMPLE}{}", "#".repeat(bytes - EXAMPLE.len()));
    assert_eq!(read(&with_bytes(1 << 20)).sites.len(), 2);
    assert!(only_finding(&with_bytes((1 << 20) + 1)).message.ends_with("larger than 1 MiB"));
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 512, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn a_damaged_file_gives_either_sites_or_an_error(at in 0..EXAMPLE.len(), removed in 0..12_usize, inserted in "[ -~\n]{0,3}") {
        let end = (at + removed).min(EXAMPLE.len());
        let declared = read(&format!("{}{inserted}{}", &EXAMPLE[..at], &EXAMPLE[end..]));
        prop_assert_eq!(declared.sites.is_empty(), declared.findings.iter().any(Finding::is_error));
        prop_assert!(declared.sites.iter().all(|site| !site.name.is_empty() && !site.layers.is_empty()));
    }
}
