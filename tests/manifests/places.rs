//! Every value keeps its file and line through overlays, variables and scalars of several lines.

use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::Index;
use seedbed_kinds::tables::dialect::Product;
use seedbed_manifest::locate_with_variables;
use seedbed_manifest::{Colour, Dialect, Layers, Loaded, Options, Source, Variables, load_layers, locate, render};
use seedbed_model::{Finding, Place};

/// A set with one file in each layer: `0.yaml`, `1.yaml` and so on.
struct Set {
    sources: Vec<Source>,
    variables: Option<Variables>,
}

impl Set {
    fn new(texts: &[impl AsRef<str>]) -> Self {
        let sources = texts.iter().enumerate().map(|(index, text)| Source::new(format!("{index}.yaml"), text.as_ref()));
        Self { sources: sources.collect(), variables: None }
    }

    fn with_variable(mut self, name: &str, value: &str) -> Self {
        self.variables.get_or_insert_default().insert(name.to_owned(), value.to_owned());
        self
    }

    fn load_for(&self, dialect: Dialect) -> Loaded {
        let layers: Vec<Vec<Source>> = self.sources.iter().map(|source| vec![source.clone()]).collect();
        let options = Options { dialect, ..Options::default() };
        load_layers(&Layers { layers: &layers, variables: self.variables.as_ref() }, &options)
    }

    fn load(&self) -> Loaded {
        self.load_for(Dialect::Auto)
    }

    /// The files and lines of all errors, without repetitions.
    fn error_lines(&self) -> Vec<String> {
        let errors = self.load().findings.into_iter().filter(Finding::is_error);
        let mut lines: Vec<String> = errors.map(|finding| file_and_line(&finding.place.expect("a place"))).collect();
        lines.dedup();
        lines
    }

    /// A finding about a part of an object, as a plan or a server makes it.
    fn finding_of_plan(&self, key: &str, path: &[&str]) -> Finding {
        let loaded = self.load();
        assert!(loaded.is_usable(), "{:#?}", loaded.findings);
        let mut objects = loaded.desired.objects.iter();
        let (_, declared) = objects.find(|(declared, _)| declared.to_string() == key).expect(key);
        Finding::error(seedbed_model::Code::ImpossibleChange, "refused").at(declared.place(path))
    }

    /// The file and line that such a finding gets afterwards.
    fn located(&self, key: &str, path: &[&str]) -> String {
        let mut findings = [self.finding_of_plan(key, path)];
        locate(&mut findings, &self.sources);
        let once = findings.clone();
        locate(&mut findings, &self.sources);
        assert_eq!(findings, once, "a finding that was located stays where it is");
        file_and_line(findings[0].place.as_ref().expect("a place"))
    }
}

fn file_and_line(place: &Place) -> String {
    format!("{}:{}", place.file, place.line)
}

/// An object of the drawn sets.
struct Object {
    key: &'static str,
    section: &'static str,
    /// The lines that identify it in every layer.
    identity: &'static [&'static str],
    /// The values that only the base has.
    required: &'static [Required],
    /// The values that any layer may have.
    slots: &'static [Slot],
}

struct Required {
    path: &'static str,
    value: &'static str,
}

struct Slot {
    /// The steps, separated by slashes. `0` is the only item of a list.
    path: &'static str,
    good: &'static str,
}

/// No slot accepts this.
const BAD: &str = "perhaps";

const OBJECTS: &[Object] = &[
    Object {
        key: "config/server",
        section: "",
        identity: &[],
        required: &[],
        slots: &[
            Slot { path: "config/images.auto_update_cached", good: "true" },
            Slot { path: "config/images.auto_update_interval", good: "6" },
        ],
    },
    Object {
        key: "profile/web",
        section: "profiles",
        identity: &["name: web"],
        required: &[
            Required { path: "devices/root/type", value: "disk" },
            Required { path: "devices/root/path", value: "/" },
            Required { path: "devices/root/pool", value: "data" },
            Required { path: "devices/eth0/type", value: "nic" },
            Required { path: "devices/eth0/nictype", value: "macvlan" },
            Required { path: "devices/eth0/parent", value: "eth0" },
        ],
        slots: &[
            Slot { path: "config/limits.memory", good: "1GiB" },
            Slot { path: "config/limits.processes", good: "100" },
            Slot { path: "devices/root/size", good: "5GiB" },
            Slot { path: "devices/eth0/mtu", good: "1500" },
        ],
    },
    Object {
        key: "profile/shop:web",
        section: "profiles",
        identity: &["name: web", "project: shop"],
        required: &[],
        slots: &[Slot { path: "config/limits.memory", good: "2GiB" }],
    },
    Object {
        key: "storage-pool/data",
        section: "storage_pools",
        identity: &["name: data"],
        required: &[Required { path: "driver", value: "zfs" }],
        slots: &[
            Slot { path: "config/volume.size", good: "5GiB" },
            Slot { path: "members/node1/size", good: "10GiB" },
            Slot { path: "members/node2/size", good: "20GiB" },
        ],
    },
    Object {
        key: "network/br0",
        section: "networks",
        identity: &["name: br0"],
        required: &[],
        slots: &[
            Slot { path: "config/ipv4.address", good: "10.0.0.1/24" },
            Slot { path: "config/ipv4.nat", good: "true" },
        ],
    },
    Object {
        key: "network-acl/web",
        section: "network_acls",
        identity: &["name: web"],
        required: &[],
        slots: &[Slot { path: "ingress/0/action", good: "allow" }],
    },
];

/// The comment at the line of the planted value.
const MARK: &str = "# planted";

/// How one layer is written.
#[derive(Clone, Debug)]
struct DrawnLayer {
    /// Whether it has each slot, counted over all objects.
    has_slot: Vec<bool>,
    /// Whether it names each object even without a value of it.
    names_object: Vec<bool>,
    first_object: Index,
    blank_lines: usize,
    has_crlf: bool,
}

/// A set in which one value is planted, and is not overridden.
#[derive(Clone, Debug)]
struct DrawnSet {
    layers: Vec<DrawnLayer>,
    layer: Index,
    object: Index,
    slot: Index,
}

fn drawn_sets() -> impl Strategy<Value = DrawnSet> {
    let slots: usize = OBJECTS.iter().map(|object| object.slots.len()).sum();
    let layer =
        (vec(any::<bool>(), slots), vec(any::<bool>(), OBJECTS.len()), any::<Index>(), 0..4_usize, any::<bool>());
    let layer = layer.prop_map(|(has_slot, names_object, first_object, blank_lines, has_crlf)| DrawnLayer {
        has_slot,
        names_object,
        first_object,
        blank_lines,
        has_crlf,
    });
    (vec(layer, 1..=4), any::<[Index; 3]>()).prop_map(|(layers, [layer, object, slot])| DrawnSet {
        layers,
        layer,
        object,
        slot,
    })
}

impl DrawnSet {
    fn object(&self) -> &'static Object {
        &OBJECTS[self.object.index(OBJECTS.len())]
    }

    fn slot(&self) -> &'static Slot {
        &self.object().slots[self.slot.index(self.object().slots.len())]
    }

    /// The set with this text for the planted value. Its later lines are indented below its key.
    fn with_planted(&self, planted: &str) -> Set {
        let texts: Vec<String> = (0..self.layers.len()).map(|layer| self.text_of(layer, planted)).collect();
        Set::new(&texts)
    }

    fn text_of(&self, number: usize, planted: &str) -> String {
        let layer = &self.layers[number];
        let planted_in = self.layer.index(self.layers.len());
        let mut has_slot = layer.has_slot.iter();
        let mut documents = Vec::new();
        for (object, is_named) in OBJECTS.iter().zip(&layer.names_object) {
            let mut values = Vec::new();
            if number == 0 {
                values.extend(object.required.iter().map(|required| (required.path, required.value)));
            }
            for slot in object.slots {
                let is_drawn = *has_slot.next().expect("a flag for each slot");
                let is_planted = object.key == self.object().key && slot.path == self.slot().path;
                if is_planted && number == planted_in {
                    values.push((slot.path, planted));
                } else if is_drawn && !(is_planted && number > planted_in) {
                    values.push((slot.path, slot.good));
                }
            }
            if !values.is_empty() || *is_named {
                documents.push(document(object, values));
            }
        }
        if !documents.is_empty() {
            let first = layer.first_object.index(documents.len());
            documents.rotate_left(first);
        }
        let text = "\n".repeat(layer.blank_lines) + &documents.join("---\n");
        if layer.has_crlf { text.replace('\n', "\r\n") } else { text }
    }
}

/// A document with one object, which has these values at these paths.
fn document(object: &Object, mut values: Vec<(&str, &str)>) -> String {
    let mut lines = Vec::new();
    let mut margin = 0;
    if !object.section.is_empty() {
        lines.push(format!("{}:\n- {}", object.section, object.identity.join("\n  ")));
        margin = 2;
    }
    values.sort_unstable();
    let mut previous: Vec<&str> = Vec::new();
    for (path, value) in values {
        let steps: Vec<&str> = path.split('/').collect();
        let shared = steps.iter().zip(&previous).take_while(|(step, earlier)| step == earlier).count();
        for (depth, step) in steps.iter().enumerate().skip(shared) {
            let indentation = " ".repeat(margin + 2 * depth);
            lines.push(if *step == "0" {
                format!("{indentation}-")
            } else if depth + 1 < steps.len() {
                format!("{indentation}{step}:")
            } else {
                format!("{indentation}{step}: {}", value.replace('\n', &format!("\n{indentation}  ")))
            });
        }
        previous = steps;
    }
    lines.join("\n") + "\n"
}

/// The file and line of the only line with this text.
fn line_with(set: &Set, text: &str) -> String {
    for source in &set.sources {
        if let Some(index) = source.text.lines().position(|line| line.contains(text)) {
            return format!("{}:{}", source.path, index + 1);
        }
    }
    panic!("no line has {text}");
}

/// Scalars of several lines, in every style, with a variable that no set has.
const WITH_UNKNOWN_VARIABLE: [&str; 7] = [
    "|\none ${KNOWN}\ntwo $${ESCAPED}\n  three ${MISSING}\nfour",
    "|+ # a comment\n\n\n${MISSING}\n",
    ">-\none\ntwo é\n\nthree ${MISSING}",
    "\"one \\n \\u00e9\\\ntwo\n${MISSING} three\"",
    "'one ''${KNOWN}''\n\ntwo ${MISSING}'",
    "one\ntwo ${MISSING}\nthree",
    "\"one ${MISSING}\ntwo\"",
];

proptest! {
    #![proptest_config(ProptestConfig { cases: 256, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn a_bad_value_is_reported_at_its_line_in_its_layer(drawn in drawn_sets(), style in 0..3_usize) {
        let value = [BAD.to_owned(), format!("'{BAD}'"), "${VALUE}".to_owned()][style].clone();
        let set = drawn.with_planted(&format!("{value} {MARK}")).with_variable("VALUE", BAD);
        prop_assert_eq!(set.error_lines(), [line_with(&set, MARK)], "{:#?}", set.sources);
    }

    #[test]
    fn an_unknown_variable_is_marked_inside_its_scalar(drawn in drawn_sets(), style in any::<Index>()) {
        let scalar = WITH_UNKNOWN_VARIABLE[style.index(WITH_UNKNOWN_VARIABLE.len())];
        let set = drawn.with_planted(scalar).with_variable("KNOWN", "one\ntwo");
        let finding = set.load().findings.into_iter().find(|finding| finding.code == "SB190").expect("a finding");
        let place = finding.place.expect("a place");
        prop_assert_eq!(file_and_line(&place), line_with(&set, "${MISSING}"));
        let text = &set.sources[drawn.layer.index(drawn.layers.len())].text;
        prop_assert_eq!(&text[place.start..place.end], "${MISSING}");
        let before = text[..place.start].rsplit('\n').next().expect("a line");
        prop_assert_eq!(place.column as usize, before.chars().count() + 1);
    }

    #[test]
    fn a_finding_of_a_plan_is_located_at_the_value_in_force(drawn in drawn_sets()) {
        let set = drawn.with_planted(&format!("{} {MARK}", drawn.slot().good));
        let path: Vec<&str> = drawn.slot().path.split('/').collect();
        prop_assert_eq!(set.located(drawn.object().key, &path), line_with(&set, MARK), "{:#?}", set.sources);
    }
}

const ROOT_DISK: &str =
    "profiles:\n- name: web\n  devices:\n    root:\n      type: disk\n      path: /\n      pool: data\n";

fn root_with(keys: &str) -> String {
    format!("profiles:\n- name: web\n  devices:\n    root: {keys}\n")
}

#[test]
fn an_unknown_key_is_reported_in_the_layer_that_has_it() {
    let with_key = |key: &str| format!("profiles:\n- name: web\n  config:\n    {key}: 1\n");
    let set = Set::new(&[with_key("limits.cpu"), with_key("limits.proceses"), with_key("limits.cpu")]);
    assert_eq!(set.error_lines(), ["1.yaml:4"]);
}

#[test]
fn a_missing_key_is_reported_where_the_device_is_declared_or_the_key_is_removed() {
    let resized = root_with("{size: 5GiB}");
    let incomplete = ROOT_DISK.replace("      pool: data\n", "");
    assert_eq!(Set::new(&[&incomplete, &resized]).error_lines(), ["0.yaml:4"]);
    assert_eq!(Set::new(&[ROOT_DISK, &root_with("{pool: null}"), &resized]).error_lines(), ["1.yaml:4"]);
    assert_eq!(Set::new(&[ROOT_DISK, &root_with("null"), &resized]).error_lines(), ["2.yaml:4"]);
}

#[test]
fn a_list_and_an_encrypted_value_belong_to_the_layer_that_replaces_them() {
    let acl = |rule: &str| format!("network_acls:\n- name: web\n  ingress:\n  - {rule}\n");
    let set = Set::new(&[acl("{action: allow, protocol: tcp}"), acl("{action: drop}")]);
    assert_eq!(set.located("network-acl/web", &["ingress", "0", "protocol"]), "1.yaml:4");
    let encrypted = "profiles:\n- name: web\n  config:\n    user.a: {sops: a.env}\n";
    assert_eq!(Set::new(&[encrypted, encrypted]).located("profile/web", &["config", "user.a"]), "1.yaml:4");
}

#[test]
fn the_key_of_a_member_is_located_where_all_members_get_it() {
    let base = "storage_pools:\n- name: data\n  driver: zfs\n  members:\n    node1: {source: /dev/sdb}\n";
    let overlay = "storage_pools:\n- name: data\n  members:\n    '*': {size: 5GiB}\n";
    let set = Set::new(&[&base.replace("source: /dev/sdb", "zfs.pool_name: tank"), overlay]);
    assert_eq!(set.located("storage-pool/data", &["members", "node1", "size"]), "1.yaml:4");
    assert_eq!(set.located("storage-pool/data", &["members", "node1", "zfs.pool_name"]), "0.yaml:5");
}

#[test]
fn an_overlay_is_found_through_a_variable_in_the_name() {
    let set = Set::new(&[ROOT_DISK.replace("web", "${NAME}"), root_with("{size: 5GiB}")]).with_variable("NAME", "web");
    let mut findings = [set.finding_of_plan("profile/web", &["devices", "root", "size"])];
    locate_with_variables(&mut findings, &set.sources, set.variables.as_ref());
    let place = findings[0].place.as_ref().expect("a place");
    assert_eq!(place.to_string(), "1.yaml:4:18");
    assert_eq!(place.pointer, "/profiles/0/devices/root/size");
}

#[test]
fn a_comment_at_a_key_allows_a_finding_in_any_line_of_its_value() {
    let profile = |lines: &str| format!("profiles:\n- name: web\n  config:\n    {}\n", lines.replace('\n', "\n    "));
    for value in ["|\n  one\n  $${A}", "\"one\n  ${A}\"", "\n  one\n  ${A}"] {
        let set = Set::new(&[profile(&format!("user.a: {value}"))]);
        let lines: Vec<String> = set.load().findings.iter().flat_map(|found| &found.place).map(file_and_line).collect();
        assert_eq!(lines, [line_with(&set, "${A}")]);
        let allowed = format!("# seedbed: allow SB196 intended\nuser.a: {value}\nuser.b: ${{B}}");
        let loaded = Set::new(&[profile(&allowed)]).load();
        assert_eq!((loaded.allowed.len(), loaded.findings.len()), (1, 1), "{:#?}", loaded.findings);
        assert!(loaded.findings[0].message.contains("${B}"));
    }
}

#[test]
fn a_line_inside_a_secret_is_masked() {
    for (key, is_shown) in [("user.db_password", false), ("user.listed", false), ("user.motd", true)] {
        for value in ["|\n      one\n        hunter2 ${A}", "'one\n      hunter2 ${A}'"] {
            let text = format!("profiles:\n- name: web\n  secrets: [user.listed]\n  config:\n    {key}: {value}\n");
            let set = Set::new(&[text]).with_variable("B", "");
            let shown = render(&set.load().findings, &set.sources, Colour::Never);
            assert!(shown.contains("SB190"), "{shown}");
            assert_eq!(shown.contains("hunter2"), is_shown, "{shown}");
        }
    }
}

#[test]
fn a_key_that_an_overlay_removes_is_not_refused_for_the_product() {
    let base = "config: {core.trust_password: a}\nprofiles:\n- name: web\n  config: {security.devlxd: false}\n\
                ---\nprofiles:\n- name: db\n  config: {security.devlxd: false}\n";
    let overlay = "config: {core.trust_password: null}\nprofiles:\n- name: web\n  config: {security.devlxd: null}\n";
    let refused = |set: Set| -> Vec<String> {
        let findings = set.load_for(Dialect::Of(Product::Incus)).findings;
        findings.iter().filter(|found| found.is_error()).flat_map(|found| &found.place).map(file_and_line).collect()
    };
    assert_eq!(refused(Set::new(&[base])), ["0.yaml:1", "0.yaml:4", "0.yaml:8"]);
    assert_eq!(refused(Set::new(&[base, overlay])), ["0.yaml:8"]);
}

#[test]
fn the_keys_of_an_overlay_and_of_members_are_checked_for_the_product() {
    let base = format!("{ROOT_DISK}storage_pools:\n- {{name: data, driver: lvm}}\n");
    let pool = |keys: &str| format!("storage_pools:\n- name: data\n  description: a\n  {keys}\n");
    for overlay in [
        root_with("{io.threads: 2}"),
        pool("config: {source.recover: true}"),
        pool("members: {a: {source.recover: true}}"),
    ] {
        let refused = |product| -> Vec<String> {
            let findings = Set::new(&[&base, &overlay]).load_for(Dialect::Of(product)).findings;
            findings
                .iter()
                .filter(|found| found.code == "SB172")
                .flat_map(|found| &found.place)
                .map(file_and_line)
                .collect()
        };
        assert_eq!(refused(Product::Incus), ["1.yaml:4"], "{overlay}");
        assert_eq!(refused(Product::Lxd), [""; 0], "{overlay}");
    }
}
