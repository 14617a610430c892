//! The rules of the house as tests: which files may need each other, where the names of kinds may stand, and
//! where `unsafe` may. Which crate may use which is the business of their manifests, and so of the compiler.
//!
//! Files are read as Rust (`syn` and its tokens), because a grep lies about comments, strings, groups and tests.
//! Every rule has a planted violation, so that none of them can pass by checking nothing.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use proc_macro2::{Delimiter, Span, TokenStream, TokenTree};
use syn::spanned::Spanned;
use syn::visit::Visit;

#[path = "architecture/circles.rs"]
mod circles;
#[path = "architecture/commits.rs"]
mod commits;
#[path = "architecture/crates.rs"]
mod crates;
#[path = "architecture/decoders.rs"]
mod decoders;
#[path = "architecture/disposal.rs"]
mod disposal;
#[path = "architecture/hints.rs"]
mod hints;
#[path = "architecture/literals.rs"]
mod literals;
#[path = "architecture/seam.rs"]
mod seam;
#[path = "architecture/test_runner.rs"]
mod test_runner;
#[path = "architecture/tour.rs"]
mod tour;
#[path = "architecture/type_names.rs"]
mod type_names;
#[path = "architecture/typed_codes.rs"]
mod typed_codes;
#[path = "architecture/typed_facts.rs"]
mod typed_facts;

/// Files that need each other, each with the reason. The list may only shrink.
const CIRCLES: &[(&[&str], &str)] = &[(
    &["member-commands/arguments", "member-commands/command/completions", "member-commands/command/man"],
    "what describes the command line is a command of it",
)];

/// Texts outside of `kinds/` that are called like a kind and stand for something else, with what that is. The list may only
/// shrink: whoever asks for a kind by its name knows what its folder should say.
const KIND_LITERALS: &[(&str, usize, &str)] = &[
    ("src/commands/apply/invocation.rs", 1, "an option"),
    ("src/commands/command/adopt.rs", 1, "an option"),
    ("src/terminal/usage.rs", 2, "a command"),
    ("src/commands/command/against/lxd.rs", 1, "a word for people"),
    ("src/commands/command/against/mod.rs", 1, "a word for people"),
    ("src/target-lxd/product.rs", 2, "fields of preseed files"),
    ("src/target-lxd/product/changes.rs", 1, "a key of interfaces"),
    ("src/target-lxd/events.rs", 1, "a field"),
    ("src/target-lxd/mapping/image.rs", 4, "fields and values of LXD's API"),
    ("src/target-lxd/mapping/mod.rs", 3, "fields"),
    ("src/target-lxd/mapping/network.rs", 1, "a field"),
    ("src/commands/command/remotes.rs", 1, "an option"),
    ("src/commands/command/drift.rs", 2, "an option"),
    ("src/manifest/edit/fixes.rs", 1, "a field"),
    ("src/manifest/report/redact.rs", 1, "the ending of a key"),
    ("src/commands/help/texts.rs", 3, "options and commands"),
    ("src/member-commands/command/launch.rs", 1, "an option"),
    ("src/member-commands/sandbox/mod.rs", 1, "an option"),
    ("src/member-commands/command/noun/mod.rs", 2, "an option"),
    ("src/commands/command/source.rs", 1, "a field"),
    ("src/controller/webhook.rs", 1, "an option"),
    ("src/commands/site/mod.rs", 1, "an option"),
    ("src/commands/render/mod.rs", 3, "an option"),
    ("src/manifest/schema/rendered.rs", 1, "a field"),
    ("src/member-commands/sandbox/mod.rs", 1, "an option"),
    ("src/member-commands/sandbox/show.rs", 2, "a word for people"),
    ("src/linux/storage/mod.rs", 1, "a key of pools"),
    ("src/http/seedbed/metrics/figures.rs", 3, "labels"),
    ("src/member-commands/command/list.rs", 1, "a field"),
    ("src/plan/open_apply/earlier.rs", 2, "keys of devices"),
    ("src/manifest/lint/references.rs", 1, "a field"),
    ("src/manifest/set/collect.rs", 3, "a field"),
    ("src/manifest/yaml/diagnosis.rs", 1, "a field"),
    ("src/manifest/yaml/emit/mod.rs", 1, "a field"),
    ("src/model/hint/reader.rs", 2, "commands"),
    (
        "src/model/key.rs",
        12,
        "the records that the model itself speaks of, the kind with `@` in a name, and the closed list of kinds of format 0",
    ),
    ("src/plan/diff/fields.rs", 1, "a field"),
    ("src/plan/digest.rs", 1, "a word of the text that is hashed"),
    ("src/service/access/trust.rs", 3, "a field, and who acts as the audit trail has it"),
    ("src/membership/cluster/shared_certificate.rs", 1, "a word for people"),
    ("src/service/extensions.rs", 1, "an extension of LXD's API"),
    ("src/status/diagnosis.rs", 1, "a word for people"),
    ("src/store/log/mod.rs", 1, "a key of the log's own table"),
];

/// Comparisons with the constant of a kind outside of `kinds/`, with why a new kind need not be added there. The list may only
/// shrink.
const KIND_COMPARISONS: &[(&str, usize, &str)] = &[
    ("src/commands/command/drift/write/changes.rs", 1, "a source is not written into its own files"),
    ("src/target-lxd/checks/renames.rs", 1, "LXD renames few networks"),
    ("src/target-lxd/drift.rs", 1, "LXD shows the instances of an offline member as empty"),
    ("src/target-lxd/mapping/cluster.rs", 1, "the two sides of a membership"),
    ("src/target-lxd/formation/contents.rs", 2, "what a failed join of Incus leaves"),
    ("src/target-lxd/maintenance/postponed.rs", 4, "the writes for which LXD needs its members"),
    ("src/target-lxd/planned.rs", 1, "a feature of projects that LXD 5.0 lacks"),
    ("src/target-lxd/planning.rs", 2, "what LXD does with projects and bridges"),
    ("src/target-lxd/state/implied.rs", 2, "what LXD drops from pools, and creates with a bucket"),
    ("src/target-lxd/write/order/effects.rs", 1, "LXD renames a profile in its instances"),
    ("src/target-lxd/write/order/rules.rs", 4, "what LXD checks of bridges, forwards and records"),
    ("src/target-lxd/write/run/restore.rs", 2, "what a bridge and a forward give up for another write"),
    ("src/target-lxd/write/subnets.rs", 2, "the same, in the steps"),
    ("src/manifest/lint/semantic.rs", 1, "the disks of a pool on the declared members"),
    ("src/target-lxd/records/mod.rs", 1, "the records are profiles"),
    ("src/target-lxd/refusals.rs", 4, "what LXD refuses of single kinds"),
    ("src/target-lxd/snapshot/access.rs", 2, "Incus lists no pools for a restricted client"),
    ("src/target-lxd/snapshot.rs", 1, "LXD 5.0 lists profiles slowly"),
    ("src/target-lxd/write/calls.rs", 4, "LXD's own calls for instances, images and bucket keys"),
    ("src/membership/form/preflight.rs", 1, "the disks of a joiner's pools"),
    ("src/webhooks/outbox.rs", 1, "the record of an apply"),
    ("src/http/openapi/cluster.rs", 4, "LXD's types for four kinds; the others have a default"),
    ("src/manifest/schema/editor/keys.rs", 1, "the volatile keys of instances"),
    ("src/plan/rules/effective.rs", 1, "only instances inherit"),
    ("src/plan/projects/mod.rs", 2, "the rules of projects"),
    ("src/membership/cluster/removal.rs", 1, "declared images, which are pulled again"),
    ("src/workloads/instances/ephemeral.rs", 1, "a service of instances"),
    ("src/service/events/lifecycle.rs", 1, "the record of an apply"),
    ("src/recovery/present.rs", 2, "trust, which a restore does not take back"),
    ("src/recovery/rewrite.rs", 1, "tokens, which a recovery revokes"),
    ("src/backups/coverage.rs", 1, "only instances have profiles and attached volumes"),
    ("src/backups/leader_loop.rs", 1, "the notices about targets are those of the leader"),
    ("src/plan/impact/lost_files.rs", 1, "only instances and volumes have backups"),
    ("src/workloads/snapshots/mod.rs", 1, "only instances have profiles"),
    ("src/workloads/snapshots/schedule.rs", 1, "only instances have profiles"),
    ("src/status/notice.rs", 1, "the record of a webhook's deliveries"),
    ("src/gitops/round/reach.rs", 2, "a change of a new kind makes a round load the whole set"),
    ("src/ui/pages/hosts.rs", 3, "LXD's endpoints of runtime state; other kinds have none"),
    ("src/ui/pages/workloads.rs", 1, "the page of volumes"),
    ("src/ui/parts.rs", 2, "saved plans and sources have pages of their own"),
];

/// One Rust file, read.
struct Source {
    /// From the top of the package: `src/kinds/registry/actuator/mod.rs`.
    path: String,
    text: String,
    syntax: syn::File,
    tokens: TokenStream,
    /// First and last line of everything that only tests see.
    test_lines: Vec<(usize, usize)>,
}

impl Source {
    fn new(path: &str, text: &str) -> Self {
        let syntax = syn::parse_file(text).unwrap_or_else(|cause| panic!("{path}: {cause}"));
        let mut tests = TestItems::default();
        tests.visit_file(&syntax);
        let tokens = text.parse().unwrap_or_else(|cause| panic!("{path}: {cause}"));
        Self { path: path.to_owned(), text: text.to_owned(), syntax, tokens, test_lines: tests.lines }
    }

    fn is_test_line(&self, line: usize) -> bool {
        self.test_lines.iter().any(|(first, last)| (*first..=*last).contains(&line))
    }

    fn fault(&self, at: Span, what: &str) -> String {
        format!("{}:{}: {what}", self.path, at.start().line)
    }

    /// The modules that the file stands for: `src/kinds/network/mod.rs` is `["kinds", "network"]`.
    fn module(&self) -> Vec<String> {
        let inner = self.path.strip_prefix("src/").unwrap_or(&self.path).trim_end_matches(".rs");
        let mut module: Vec<String> = inner.split('/').map(str::to_owned).collect();
        if matches!(module.last().map(String::as_str), Some("mod" | "lib")) {
            module.pop();
        }
        module
    }
}

#[derive(Default)]
struct TestItems {
    lines: Vec<(usize, usize)>,
    /// Names of `#[cfg(test)] mod name;`, whose files are tests as a whole.
    files: Vec<String>,
}

impl<'ast> Visit<'ast> for TestItems {
    fn visit_item(&mut self, item: &'ast syn::Item) {
        if attributes(item).iter().any(is_cfg_test) {
            self.lines.push((item.span().start().line, item.span().end().line));
            if let syn::Item::Mod(module) = item
                && module.content.is_none()
            {
                self.files.push(module.ident.to_string());
            }
        }
        syn::visit::visit_item(self, item);
    }
}

fn attributes(item: &syn::Item) -> &[syn::Attribute] {
    match item {
        syn::Item::Mod(it) => &it.attrs,
        syn::Item::Fn(it) => &it.attrs,
        syn::Item::Use(it) => &it.attrs,
        syn::Item::Impl(it) => &it.attrs,
        syn::Item::Struct(it) => &it.attrs,
        _ => &[],
    }
}

fn is_cfg_test(attribute: &syn::Attribute) -> bool {
    attribute.path().is_ident("cfg") && attribute.parse_args::<syn::Ident>().is_ok_and(|condition| condition == "test")
}

/// A path from the top of `src`: its segments as far as they are names, and where it stands.
struct Import {
    segments: Vec<String>,
    at: Span,
}

/// Finds every path that starts at a crate of the workspace or at `super`, also inside macros.
fn imports(source: &Source) -> Vec<Import> {
    let mut found = Vec::new();
    walk(&source.tokens.clone().into_iter().collect::<Vec<_>>(), &source.module(), &mut found);
    found
}

fn walk(tokens: &[TokenTree], module: &[String], found: &mut Vec<Import>) {
    let mut at = 0;
    while at < tokens.len() {
        if let Some(base) = path_start(tokens, at, module) {
            expand(tokens, base.next, base.segments, tokens[at].span(), found);
            at = base.next;
        } else if let TokenTree::Group(group) = &tokens[at] {
            let inner: Vec<TokenTree> = group.stream().into_iter().collect();
            match module_name(tokens, at) {
                Some(name) => walk(&inner, &[module, &[name]].concat(), found),
                None => walk(&inner, module, found),
            }
            at += 1;
        } else {
            at += 1;
        }
    }
}

struct PathStart {
    segments: Vec<String>,
    /// The token after `crate::` or the last `super::`.
    next: usize,
}

fn path_start(tokens: &[TokenTree], at: usize, module: &[String]) -> Option<PathStart> {
    let first = name_at(tokens, at)?;
    let follows = is_separator(tokens, at + 1);
    match first.as_str() {
        "crate" if follows => Some(PathStart { segments: module.iter().take(1).cloned().collect(), next: at + 3 }),
        other if follows && other.starts_with("seedbed_") => {
            Some(PathStart { segments: vec![other["seedbed_".len()..].to_owned()], next: at + 3 })
        }
        "super" if follows => {
            let (mut base, mut next) = (module.to_vec(), at);
            while name_at(tokens, next).is_some_and(|name| name == "super") && is_separator(tokens, next + 1) {
                base.pop();
                next += 3;
            }
            Some(PathStart { segments: base, next })
        }
        _ => None,
    }
}

/// Follows names, and groups into each of their branches.
fn expand(tokens: &[TokenTree], at: usize, mut segments: Vec<String>, span: Span, found: &mut Vec<Import>) {
    match tokens.get(at) {
        Some(TokenTree::Ident(name)) => {
            segments.push(name.to_string());
            if is_separator(tokens, at + 1) {
                expand(tokens, at + 3, segments, span, found);
            } else {
                found.push(Import { segments, at: span });
            }
        }
        Some(TokenTree::Group(group)) if group.delimiter() == Delimiter::Brace => {
            segments.push("{".to_owned());
            let inner: Vec<TokenTree> = group.stream().into_iter().collect();
            for branch in inner.split(|token| is_punct(token, ',')).filter(|branch| !branch.is_empty()) {
                expand(branch, 0, segments.clone(), branch[0].span(), found);
            }
        }
        Some(_) | None => found.push(Import { segments: [segments, vec!["*".to_owned()]].concat(), at: span }),
    }
}

fn name_at(tokens: &[TokenTree], at: usize) -> Option<String> {
    match tokens.get(at) {
        Some(TokenTree::Ident(name)) => Some(name.to_string()),
        _ => None,
    }
}

fn is_punct(token: &TokenTree, wanted: char) -> bool {
    matches!(token, TokenTree::Punct(punct) if punct.as_char() == wanted)
}

fn is_separator(tokens: &[TokenTree], at: usize) -> bool {
    tokens.len() > at + 1 && is_punct(&tokens[at], ':') && is_punct(&tokens[at + 1], ':')
}

fn module_name(tokens: &[TokenTree], at: usize) -> Option<String> {
    let name = name_at(tokens, at.checked_sub(1)?)?;
    (name_at(tokens, at.checked_sub(2)?)? == "mod").then_some(name)
}

/// A rule reads one file and names every place that breaks it.
type Rule = fn(&Source) -> Vec<String>;

fn kinds_refer_to_each_other_by_key_only(source: &Source) -> Vec<String> {
    let module = source.module();
    let Some(own) = kind_folder(source) else { return Vec::new() };
    let names_a_kind = |segments: &[String]| {
        let mut names = segments.iter().filter(|segment| *segment != "{");
        let is_kinds = names.next() == module.first();
        names.next().filter(|name| is_kinds && **name != own && is_kind_folder(name)).cloned()
    };
    imports(source)
        .iter()
        .filter_map(|import| {
            let other = names_a_kind(&import.segments)?;
            Some(source.fault(import.at, &format!("the kind `{own}` names the kind `{other}`: use its `Key`")))
        })
        .collect()
}

/// The rooms of `kinds` that belong to no kind.
const SHARED_BY_KINDS: [&str; 5] = ["data", "holders", "records", "registry", "tables"];

/// The folder of the kind that a file belongs to.
fn kind_folder(source: &Source) -> Option<String> {
    let (folder, _) = source.path.strip_prefix("src/kinds/")?.split_once('/')?;
    (!SHARED_BY_KINDS.contains(&folder)).then(|| folder.to_owned())
}

/// Whether a module of `kinds` is a kind: a folder that declares a resource.
fn is_kind_folder(name: &str) -> bool {
    let declares = |file: &Path| fs::read_to_string(file).is_ok_and(|text| text.contains("Resource for"));
    files_under(&root().join("src/kinds").join(name)).iter().any(|file| declares(file))
}

fn files_say_why_they_exist(source: &Source) -> Vec<String> {
    match source.text.starts_with("//! ") {
        true => Vec::new(),
        false => vec![format!("{}: start with `//!` and why the file exists", source.path)],
    }
}

fn nothing_unwraps_outside_tests(source: &Source) -> Vec<String> {
    let mut faults = Vec::new();
    every_token(&source.tokens, &mut |tokens, at| {
        let calls =
            name_at(tokens, at).is_some_and(|name| name == "unwrap") && at > 0 && is_punct(&tokens[at - 1], '.');
        if calls && !source.is_test_line(tokens[at].span().start().line) {
            faults.push(source.fault(tokens[at].span(), "`unwrap()`: handle it, or `expect(\"why it cannot fail\")`"));
        }
    });
    faults
}

fn unsafe_code_stays_in_the_linux_host(source: &Source) -> Vec<String> {
    let mut faults = Vec::new();
    every_token(&source.tokens, &mut |tokens, at| {
        if name_at(tokens, at).is_some_and(|name| name == "unsafe") && !source.path.starts_with("src/linux/") {
            faults.push(source.fault(tokens[at].span(), "`unsafe` outside of src/linux"));
        }
    });
    faults
}

fn lints_are_expected_never_allowed(source: &Source) -> Vec<String> {
    let mut faults = Vec::new();
    every_token(&source.tokens, &mut |tokens, at| {
        if let TokenTree::Group(group) = &tokens[at]
            && group.delimiter() == Delimiter::Bracket
            && at > 0
            && (is_punct(&tokens[at - 1], '#') || is_punct(&tokens[at - 1], '!'))
            && matches!(group.stream().into_iter().next(), Some(TokenTree::Ident(name)) if name == "allow")
        {
            faults.push(source.fault(group.span(), "`#[allow]` outlives its cause: use `#[expect(lint, reason)]`"));
        }
    });
    faults
}

/// A test that does nothing says so through `skip`, which fails where everything is to run. What nobody's CI has to have
/// is left out: the recorded answers of other products, and a collection of files that is not part of the project.
fn tests_skip_in_one_place(source: &Source) -> Vec<String> {
    const EXCEPT: [&str; 4] =
        ["tests/support/lib.rs", "tests/architecture.rs", "tests/oracle/main.rs", "tests/manifests/corpus.rs"];
    let says_so = |(_, line): &(usize, &str)| line.contains("println!(\"skipped");
    let lines = source.text.lines().enumerate().filter(says_so);
    let lines = lines.filter(|_| !EXCEPT.contains(&source.path.as_str()));
    lines.map(|(at, _)| format!("{}:{}: a test that cannot run calls `skip`", source.path, at + 1)).collect()
}

fn every_token(tokens: &TokenStream, visit: &mut dyn FnMut(&[TokenTree], usize)) {
    let tokens: Vec<TokenTree> = tokens.clone().into_iter().collect();
    for at in 0..tokens.len() {
        visit(&tokens, at);
        if let TokenTree::Group(group) = &tokens[at] {
            every_token(&group.stream(), visit);
        }
    }
}

fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

fn files_under(folder: &Path) -> Vec<PathBuf> {
    let Ok(entries) = fs::read_dir(folder) else { return Vec::new() };
    let mut files = Vec::new();
    for entry in entries.map(|entry| entry.expect("a readable folder").path()) {
        match entry.is_dir() {
            true => files.extend(files_under(&entry)),
            false if entry.extension().is_some_and(|extension| extension == "rs") => files.push(entry),
            false => {}
        }
    }
    files
}

fn sources(folder: &str) -> Vec<Source> {
    let name = |file: &Path| file.strip_prefix(root()).expect("a file of the package").display().to_string();
    let read = |file: &PathBuf| Source::new(&name(file), &fs::read_to_string(file).expect("a readable file"));
    files_under(&root().join(folder)).iter().map(read).collect()
}

/// The files of `#[cfg(test)] mod tests;`, which only tests see.
fn test_files(sources: &[Source]) -> BTreeSet<String> {
    let mut paths = BTreeSet::new();
    for source in sources {
        let mut tests = TestItems::default();
        tests.visit_file(&source.syntax);
        let folder = source.module().join("/");
        paths.extend(tests.files.iter().map(|name| format!("src/{folder}/{name}.rs").replace("//", "/")));
    }
    paths
}

/// Whether a file is one of the `test_files`, or in a folder of tests.
fn is_test(test_files: &BTreeSet<String>, path: &str) -> bool {
    path.contains("/tests/") || test_files.contains(path)
}

/// Every place of every source that breaks one of the rules.
fn faults(rules: &[Rule], sources: &[&Source]) -> Vec<String> {
    rules.iter().flat_map(|rule| sources.iter().flat_map(|source| rule(source))).collect()
}

fn assert_none(faults: &[String]) {
    assert!(faults.is_empty(), "{} places break the rules:\n{}", faults.len(), faults.join("\n"));
}

/// Rules for everything below `src`.
const OF_SOURCES: &[Rule] =
    &[commits::http_commits_nothing, kinds_refer_to_each_other_by_key_only, unsafe_code_stays_in_the_linux_host];

/// Rules for what is shipped: `src` without its tests.
const OF_PRODUCT: &[Rule] = &[
    decoders::json_has_two_decoders,
    disposal::every_entry_passes_the_check_of_losses,
    disposal::only_one_module_destroys_data,
    seam::commands_do_not_ask_for_the_product,
    disposal::the_state_of_data_has_one_home,
    nothing_unwraps_outside_tests,
    typed_codes::codes_and_reasons_are_typed,
    typed_facts::no_decision_reads_a_message,
];

/// Rules for all Rust code, tests included.
const OF_ALL: &[Rule] = &[files_say_why_they_exist, lints_are_expected_never_allowed, tests_skip_in_one_place];

#[test]
fn the_sources_keep_the_rules() {
    let sources = sources("src");
    assert!(sources.len() > 10, "found only {} files: the rules would hold for nothing", sources.len());
    let tests = test_files(&sources);
    let all: Vec<&Source> = sources.iter().collect();
    let product: Vec<&Source> = sources.iter().filter(|source| !tests.contains(&source.path)).collect();
    assert_none(&[faults(OF_SOURCES, &all), faults(OF_ALL, &all), faults(OF_PRODUCT, &product)].concat());
}

#[test]
fn the_tests_keep_the_rules() {
    let (tests, vendored) = (sources("tests"), sources("vendor"));
    let all: Vec<&Source> = tests.iter().chain(&vendored).collect();
    assert_none(&faults(OF_ALL, &all));
}

#[test]
fn files_need_each_other_only_where_the_list_says_why() {
    let sources = sources("src");
    let tests = test_files(&sources);
    let product: Vec<&Source> = sources.iter().filter(|source| !is_test(&tests, &source.path)).collect();
    let found: BTreeSet<BTreeSet<String>> = circles::circles(&product).into_iter().collect();
    let listed: BTreeSet<BTreeSet<String>> =
        CIRCLES.iter().map(|(files, _)| files.iter().map(|file| format!("src/{file}.rs")).collect()).collect();
    let new: Vec<_> = found.difference(&listed).collect();
    let gone: Vec<_> = listed.difference(&found).collect();
    assert!(new.is_empty() && gone.is_empty(), "new circles: {new:#?}\nlisted and gone (take them out): {gone:#?}");
}

#[test]
fn containers_are_built_on_volumes_and_volumes_on_pools() {
    const LAYERS: [&str; 3] = ["storage", "volumes", "containers"];
    let layer = |folder: &str| LAYERS.iter().position(|layer| *layer == folder);
    let sources = sources("src/linux");
    let layered = sources.iter().filter_map(|source| Some((source, layer(source.module().get(1)?)?)));
    let mut directions = BTreeSet::new();
    for (source, own) in layered {
        for import in imports(source) {
            let used = import.segments.iter().filter(|segment| *segment != "{").nth(1).and_then(|it| layer(it));
            let used = used.filter(|used| import.segments[0] == "linux" && *used != own);
            directions.extend(used.map(|used| (LAYERS[own], LAYERS[used])));
        }
    }
    assert_eq!(Vec::from_iter(directions), [("containers", "volumes"), ("volumes", "storage")]);
}

#[test]
fn instances_build_on_data_and_data_knows_no_instance() {
    let sources = sources("src/kinds/data");
    assert!(!sources.is_empty());
    for source in &sources {
        let mut used = imports(source).into_iter().flat_map(|import| import.segments);
        let upper = used.find(|segment| segment == "instance" || segment == "holders");
        assert_eq!(upper, None, "{}", source.path);
    }
}

#[test]
fn circles_are_found_through_what_modules_pass_on() {
    let files = [
        Source::new("src/plan/lib.rs", "//! M.\nmod a;\nmod b;\npub use b::B;"),
        Source::new("src/plan/a.rs", "//! A.\nuse super::B;\npub struct A;"),
        Source::new("src/plan/b.rs", "//! B.\npub struct B;\nfn f() -> super::a::A { super::a::A }"),
        Source::new("src/plan/c.rs", "//! C.\nuse super::B;"),
    ];
    let names = |circle: &BTreeSet<String>| circle.iter().cloned().collect::<Vec<_>>().join(" ");
    let found: Vec<_> = circles::circles(&files.iter().collect::<Vec<_>>()).iter().map(names).collect();
    assert_eq!(found, ["src/plan/a.rs src/plan/b.rs"]);
}

#[test]
fn the_names_of_kinds_stand_in_their_folders() {
    let sources = sources("src");
    let kinds = literals::kinds(&sources);
    assert!(kinds.len() > 10, "found only {kinds:?}");
    assert_only_listed(&sources, KIND_LITERALS, |source| literals::kind_literals(source, &kinds));
    assert_only_listed(&sources, KIND_COMPARISONS, literals::kind_comparisons);
}

/// Fails unless `count` finds exactly what is listed in the files outside of `kinds/`.
fn assert_only_listed(sources: &[Source], listed: &[(&str, usize, &str)], count: impl Fn(&Source) -> usize) {
    let tests = test_files(sources);
    let outside = sources.iter().filter(|it| !it.path.starts_with("src/kinds/") && !is_test(&tests, &it.path));
    let found: BTreeMap<&str, usize> =
        outside.map(|source| (source.path.as_str(), count(source))).filter(|(_, count)| *count > 0).collect();
    let listed: BTreeMap<&str, usize> = listed.iter().map(|(path, count, _)| (*path, *count)).collect();
    let wrong: Vec<_> = found
        .keys()
        .chain(listed.keys())
        .collect::<BTreeSet<_>>()
        .into_iter()
        .map(|path| (*path, found.get(path).copied().unwrap_or(0), listed.get(path).copied().unwrap_or(0)))
        .filter(|(_, found, listed)| found != listed)
        .collect();
    assert!(
        wrong.is_empty(),
        "(file, names of kinds in it, allowed): let the trait of kinds say it instead: {wrong:#?}"
    );
}

#[test]
fn a_comparison_with_a_kind_is_counted() {
    let count = |text: &str| literals::kind_comparisons(&Source::new("src/plan/planted.rs", text));
    assert_eq!(count("fn f(k: &str) -> bool { k == Network::KIND || <Pool as Resource>::KIND != k }"), 2);
    assert_eq!(count("fn f(k: &str) { match k { Network::KIND => g(), _ => () } }"), 1);
    assert_eq!(count("fn f() { let all = store.list(Network::KIND); let kind = Pool::KIND; }"), 0);
}

#[test]
fn a_literal_kind_is_counted() {
    let kinds = ["network", "profile"].map(str::to_owned);
    let count = |text: &str| literals::kind_literals(&Source::new("src/plan/planted.rs", text), &kinds);
    assert_eq!(count("fn f(k: &str) -> bool { matches!(k, \"network\" | \"profile\") }"), 2);
    assert_eq!(
        count("fn f() { log(\"the network is up\") }\n#[cfg(test)]\nmod tests { const K: &str = \"network\"; }"),
        0
    );
    assert_eq!(count("fn f() { g(x[\"network\"], json!({\"profile\": 1}), map.get(\"network\")) }"), 0, "fields");
    assert_eq!(count("fn f() { Key::new(\"network\", x); [\"network\", \"profile\"].contains(&kind) }"), 3);
}

/// A file that breaks one rule once, or keeps it: path, text, number of faults.
fn planted(rule: Rule, path: &str, text: &str) -> usize {
    rule(&Source::new(path, text)).len()
}

#[test]
fn a_kind_that_names_another_is_caught() {
    let rule: Rule = kinds_refer_to_each_other_by_key_only;
    let kind = "storage_pool";
    assert!(is_kind_folder(kind) && !is_kind_folder("kind"), "kinds are not told from their helpers");
    for (text, faults) in [
        (format!("use super::super::{kind}::Spec;"), 1),
        (format!("use crate::{{Resource, {kind}}};"), 1),
        (format!("use crate::{kind}::Spec;"), 1),
        ("use super::super::kind::Resource;\nuse super::Spec;".to_owned(), 0),
    ] {
        assert_eq!(planted(rule, "src/kinds/planted/node.rs", &text), faults, "{text}");
    }
    assert_eq!(planted(rule, &format!("src/kinds/{kind}/node.rs"), &format!("use crate::{kind}::Spec;")), 0);
}

#[test]
fn other_violations_are_caught() {
    let cases: &[(Rule, &str, usize)] = &[
        (files_say_why_they_exist, "use std::fmt;", 1),
        (files_say_why_they_exist, "//! Because.", 0),
        (tests_skip_in_one_place, "fn f() { println!(\"skipped: no root\"); }", 1),
        (nothing_unwraps_outside_tests, "fn f() { g().unwrap(); }", 1),
        (nothing_unwraps_outside_tests, "fn f() { m!(g().unwrap()); }", 1),
        (nothing_unwraps_outside_tests, "fn f() { g().unwrap_or(1); } // .unwrap()", 0),
        (nothing_unwraps_outside_tests, "#[cfg(test)]\nmod tests { fn f() { g().unwrap(); } }", 0),
        (unsafe_code_stays_in_the_linux_host, "fn f() { unsafe { g() } }", 1),
        (lints_are_expected_never_allowed, "#[allow(dead_code)]\nfn f() {}", 1),
        (lints_are_expected_never_allowed, "#![allow(dead_code)]", 1),
        (lints_are_expected_never_allowed, "#[expect(dead_code, reason = \"planted\")]\nfn f() {}", 0),
    ];
    for (rule, text, faults) in cases {
        assert_eq!(planted(*rule, "src/model/planted.rs", text), *faults, "{text}");
    }
    assert_eq!(planted(unsafe_code_stays_in_the_linux_host, "src/linux/mount.rs", "unsafe fn f() {}"), 0);
}
