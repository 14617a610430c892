//! Loads sources into the desired state, with bounded memory.
//!
//! A small set is parsed once. A large set is parsed in batches and in two passes: the first one builds an index of all
//! declared objects, the second one checks each object. Only one batch of syntax trees is in memory at a time. Both
//! ways give the same findings.

use std::collections::{BTreeSet, HashMap};
use std::panic::resume_unwind;
use std::thread;

use super::lint::dialect::{self, DialectUse};
use super::lint::linter::{LintContext, LintResult, Linter, SetPart};
use super::lint::suppress::Suppressions;
use super::lint::{references, secret_variables, values};
use super::loaded::{Counts, Loaded, Options};
use super::outline::{self, DocumentRoles, FileOutlines, OmittedObjects};
use super::report::findings::Findings;
use super::schema::validate::{self, SchemaResult};
use super::set::formation;
use super::set::index::SetIndex;
use super::set::object_set::ObjectSet;
use super::set::{cluster, collect, count};
use super::source::{Layers, Source, batches};
use super::yaml::dom::Document;
use super::yaml::parse::{Parsed, parse};
use super::yaml::substitute::{Substitution, Variables};
use seedbed_model::{Code, Finding};

/// Sections that affect the whole set. They are kept over all batches.
const GLOBAL_SECTIONS: [&str; 2] = ["cluster", "config"];

/// Below this size in bytes, starting a second thread takes longer than parsing.
const SINGLE_THREAD_BYTES_MAX: usize = 256 << 10;

/// The maximum number of values in these sections over all files.
const GLOBAL_NODES_MAX: usize = 100_000;

/// Loads a set of sources as one desired state.
///
/// Loading never fails: the result contains all findings of all sources, and [`Loaded::is_usable`] tells whether there
/// is an error among them. The order of the sources only affects the order of the findings.
pub fn load(sources: &[Source], options: &Options) -> Loaded {
    Loader::new(sources, None, options, &|_| ()).load()
}

/// Loads the sources of a set that also has the `omitted` objects, and outlines them. The desired state lacks these objects.
pub fn load_outlined(
    sources: &[Source],
    variables: Option<&Variables>,
    omitted: &OmittedObjects,
    on_progress: &ProgressCallback<'_>,
) -> (Loaded, FileOutlines) {
    let (mut options, mut roles) = (Options::default(), DocumentRoles::new());
    options.limits.desired_bytes_max = options.limits.desired_bytes_max.saturating_sub(omitted.bytes);
    let mut loader = Loader { roles: Some(&mut roles), ..Loader::new(sources, variables, &options, on_progress) };
    loader.index.add_omitted(&omitted.keys);
    let loaded = loader.load();
    let outlines = outline::of(sources, &loaded, &roles, omitted);
    (loaded, outlines)
}

/// Loads sources in layers, with variables in their values.
pub fn load_layers(layers: &Layers<'_>, options: &Options) -> Loaded {
    load_layers_with_progress(layers, options, &|_| ())
}

/// Loads layers and reports its progress: `on_progress` gets the path of each source before it is parsed, possibly
/// several times and from several threads, and an empty path before the rules run on the whole set. When the process is
/// killed, the last path names the cause.
pub fn load_layers_with_progress(layers: &Layers<'_>, options: &Options, on_progress: &ProgressCallback<'_>) -> Loaded {
    let Layers { layers, variables } = layers;
    if let [only] = layers {
        return Loader::new(only, *variables, options, on_progress).load();
    }
    let sources: Vec<Source> = layers.iter().flatten().cloned().collect();
    let mut loader = Loader::new(&sources, *variables, options, on_progress);
    let (mut rest, mut documents) = (sources.as_slice(), Vec::new());
    for layer in *layers {
        let (own, below) = rest.split_at(layer.len());
        documents.push(loader.parse(own));
        rest = below;
    }
    loader.load_documents(&documents)
}

/// The progress callback. It gets the path of the next source.
type ProgressCallback<'t> = dyn Fn(&str) + Sync + 't;

/// The data about all sources.
struct Loader<'s> {
    sources: &'s [Source],
    variables: Option<&'s Variables>,
    /// That of the running pass over the sources.
    substitution: Option<Substitution<'s>>,
    /// Whether the set may have variables that are not replaced, or ciphertext.
    checks_values: bool,
    options: &'s Options,
    on_progress: &'s ProgressCallback<'s>,
    index: SetIndex<'s>,
    suppressions: Suppressions,
    uses: Vec<DialectUse>,
    /// Gets the roles of the files, if they are to be outlined.
    roles: Option<&'s mut DocumentRoles>,
    /// Findings about the YAML syntax.
    yaml_findings: Findings,
    /// Sources with unreadable parts.
    partial: BTreeSet<&'s str>,
    documents: usize,
    /// The number of values in the kept sections.
    global_nodes: usize,
}

/// A document that is a manifest.
struct CheckedDocument<'d, 's> {
    document: &'d Document<'s>,
    validation: SchemaResult,
}

impl<'s> Loader<'s> {
    fn new(
        sources: &'s [Source],
        variables: Option<&'s Variables>,
        options: &'s Options,
        on_progress: &'s ProgressCallback<'s>,
    ) -> Self {
        Self {
            sources,
            variables,
            substitution: variables.map(Substitution::new),
            checks_values: sources.iter().any(values::may_be_in),
            options,
            on_progress,
            index: SetIndex::new(sources),
            suppressions: Suppressions::default(),
            uses: Vec::new(),
            roles: None,
            yaml_findings: Findings::default(),
            partial: BTreeSet::new(),
            documents: 0,
            global_nodes: 0,
        }
    }

    fn load(mut self) -> Loaded {
        let batches = batches(self.sources, self.options.limits.batch_bytes_max);
        if let [batch] = batches.as_slice() {
            let documents = [self.parse(batch)];
            return self.load_documents(&documents);
        }
        let mut kept = Vec::new();
        for (number, batch) in batches.iter().enumerate() {
            let documents = self.parse(batch);
            let (mut part, checked) = self.index_documents(&documents);
            count::expand(&mut part.set, self.options.limits.desired_bytes_max);
            self.index.absorb(&mut part.set, number);
            self.keep(&checked, &mut kept);
            if self.is_too_large() {
                break;
            }
        }
        self.substitution = self.variables.map(Substitution::new);
        let checked = self.checked(&kept);
        let mut linter = self.linter(vec![checked]);
        for (number, batch) in batches.iter().enumerate().take_while(|_| !self.is_too_large()) {
            let documents: Vec<Document<'_>> =
                self.read_all(batch).into_iter().flat_map(|read| read.documents).collect();
            let mut part = self.gather(&documents, |_, _| ());
            count::expand(&mut part.set, self.options.limits.desired_bytes_max);
            linter = linter.lint(part, number, &self.lint_context());
        }
        let result = linter.done(&self.lint_context());
        self.finish(result)
    }

    fn parse(&mut self, batch: &'s [Source]) -> Vec<Document<'s>> {
        let mut documents = Vec::new();
        for (source, parsed) in batch.iter().zip(self.read_all(batch)) {
            self.yaml_findings.extend(parsed.findings);
            self.suppressions.extend(parsed.suppressions);
            if parsed.is_partial {
                self.partial.insert(source.path.as_str());
            }
            documents.extend(parsed.documents);
        }
        self.documents += documents.len();
        documents
    }

    // Parsing takes most of the time, so files are parsed in parallel.
    fn read_all(&self, batch: &'s [Source]) -> Vec<Parsed<'s>> {
        let bytes: usize = batch.iter().map(|source| source.text.len()).sum();
        let processors =
            if bytes < SINGLE_THREAD_BYTES_MAX { 1 } else { thread::available_parallelism().map_or(1, usize::from) };
        let workers = processors.min(batch.len());
        if workers <= 1 {
            return batch.iter().map(|source| self.read(source)).collect();
        }
        thread::scope(|scope| {
            let read = move |part: &'s [Source]| part.iter().map(|source| self.read(source)).collect::<Vec<_>>();
            // If the system refuses another thread, the current one parses this part.
            let start = |part| (part, thread::Builder::new().spawn_scoped(scope, move || read(part)));
            let parts: Vec<_> = batch.chunks(batch.len().div_ceil(workers)).map(start).collect();
            let end = |(part, started): (&'s [Source], std::io::Result<thread::ScopedJoinHandle<'_, _>>)| match started
            {
                Ok(thread) => thread.join().unwrap_or_else(|panic| resume_unwind(panic)),
                Err(_) => read(part),
            };
            parts.into_iter().flat_map(end).collect()
        })
    }

    fn read(&self, source: &'s Source) -> Parsed<'s> {
        (self.on_progress)(&source.path);
        let mut parsed = parse(source, &self.options.limits);
        if let Some(substitution) = &self.substitution {
            parsed.findings.extend(parsed.documents.iter_mut().flat_map(|document| substitution.apply(document)));
        }
        parsed
    }

    // All documents stay in memory until the end. They are in layers, from the base to the last overlay.
    fn load_documents(mut self, layers: &[Vec<Document<'s>>]) -> Loaded {
        let mut whole = SetPart { set: ObjectSet::default(), schema_findings: Findings::default() };
        let mut checked = Vec::new();
        for documents in layers {
            let (part, own) = self.index_documents(documents);
            whole.set = whole.set.overlaid_with(part.set);
            whole.schema_findings.absorb(part.schema_findings);
            checked.push(own);
        }
        dialect::forget_removed(&mut self.uses, &whole.set);
        count::expand(&mut whole.set, self.options.limits.desired_bytes_max);
        self.index.absorb(&mut whole.set, 0);
        let result = self.linter(checked).lint(whole, 0, &self.lint_context()).done(&self.lint_context());
        self.finish(result)
    }

    fn gather<'d>(
        &self,
        documents: &'d [Document<'s>],
        mut also: impl FnMut(&'d Document<'s>, SchemaResult),
    ) -> SetPart<'d> {
        let mut part = SetPart { set: ObjectSet::default(), schema_findings: Findings::default() };
        for document in documents {
            if part.schema_findings.is_full() {
                break;
            }
            let mut validation = validate::check(document, &self.suppressions);
            let is_new = |finding: &Finding| !self.yaml_findings.kept().iter().any(|known| is_cause_of(known, finding));
            let findings = std::mem::take(&mut validation.findings).into_vec();
            part.schema_findings.extend(findings.into_iter().filter(is_new));
            if !validation.is_foreign {
                collect::gather(document, &validation, self.options.dialect, &mut part.set);
                part.schema_findings
                    .extend(self.checks_values.then(|| values::check(document, self.variables)).into_iter().flatten());
                also(document, validation);
            }
        }
        part
    }

    fn index_documents<'d>(&mut self, documents: &'d [Document<'s>]) -> (SetPart<'d>, Vec<CheckedDocument<'d, 's>>) {
        let mut checked = Vec::new();
        let part =
            self.gather(documents, |document, validation| checked.push(CheckedDocument { document, validation }));
        for CheckedDocument { document, .. } in &checked {
            let uses = dialect::uses(document);
            if let Some(roles) = &mut self.roles {
                outline::note(roles, document, &uses);
            }
            let room = dialect::USES_MAX - self.uses.len();
            self.uses.extend(uses.into_iter().take(room));
        }
        (part, checked)
    }

    fn keep(&mut self, checked: &[CheckedDocument<'_, 's>], kept: &mut Vec<Document<'s>>) {
        for head in checked.iter().filter_map(|head| head.document.with_only(&GLOBAL_SECTIONS)) {
            self.global_nodes += head.root.size();
            kept.push(head);
        }
    }

    fn checked<'d>(&self, kept: &'d [Document<'s>]) -> Vec<CheckedDocument<'d, 's>> {
        kept.iter()
            .map(|document| CheckedDocument { document, validation: validate::check(document, &self.suppressions) })
            .collect()
    }

    fn is_too_large(&self) -> bool {
        self.index.size() > self.options.limits.set_objects_max || self.global_nodes > GLOBAL_NODES_MAX
    }

    fn linter<'d>(&mut self, layers: Vec<Vec<CheckedDocument<'d, 's>>>) -> Linter<'d> {
        (self.on_progress)("");
        let mut head = ObjectSet::default();
        let mut sections = Vec::new();
        for checked in layers {
            let mut own = ObjectSet::default();
            for CheckedDocument { document, validation } in checked {
                collect::server(document, &validation, &mut own);
                sections.extend(cluster::read(document, &validation, &mut own.findings));
            }
            head = head.overlaid_with(own);
        }
        dialect::forget_removed(&mut self.uses, &head);
        let formation = formation::form(sections, &mut head, &self.index, self.options.now);
        self.index.absorb(&mut head, usize::MAX);
        Linter::new(formation, head, dialect::check(&self.uses, self.options.dialect))
    }

    fn lint_context(&self) -> LintContext<'_, 's> {
        LintContext {
            index: &self.index,
            suppressions: &self.suppressions,
            options: self.options,
            variables: self.variables,
            is_partial: !self.partial.is_empty(),
        }
    }

    fn too_large(&self) -> Option<Finding> {
        let message = format!("this set declares more than {} objects", self.options.limits.set_objects_max);
        let finding = Code::SetTooLarge.error(message);
        let help = "nothing was checked: split the set, or use --each when its files are sets of their own";
        self.is_too_large().then(|| finding.helping(help))
    }

    fn finish(self, result: LintResult) -> Loaded {
        let LintResult { schema_findings, cluster, findings: of_objects, mut desired, valid, server_keys } = result;
        crate::set::left_out::mark(&mut desired, self.sources);
        let mut findings = schema_findings;
        findings.extend(self.too_large());
        findings.extend(self.suppressions.too_many());
        findings.absorb(self.yaml_findings);
        let mut findings = findings.into_vec();
        findings.extend(of_objects.into_vec());
        let mut findings = in_order(dialect::adapt(findings, self.options.dialect), self.sources);
        // The instances of one `count` have the same findings.
        findings.dedup();
        self.variables.into_iter().for_each(|variables| secret_variables::mask(&mut findings, variables, self.sources));
        let allowed = self.suppressions.apply(&mut findings, &self.partial);
        references::remove_repeated(&mut findings, self.sources);
        let counts =
            Counts { files: self.sources.len(), documents: self.documents, objects: self.index.objects.len(), valid };
        Loaded { desired, cluster, findings: in_order(findings, self.sources), allowed, counts, server_keys }
    }
}

// A syntax error leaves a value that the schema refuses as well.
fn is_cause_of(known: &Finding, finding: &Finding) -> bool {
    let (Some(known), Some(place)) = (&known.place, &finding.place) else { return false };
    known.file == place.file && (place.start..place.end).contains(&known.start) && known.pointer.is_empty()
}

// Ordered by source and line, so that users can work through a file from top to bottom.
fn in_order(mut findings: Vec<Finding>, sources: &[Source]) -> Vec<Finding> {
    let places: HashMap<&str, usize> =
        sources.iter().enumerate().map(|(index, source)| (source.path.as_str(), index)).collect();
    let rank = |finding: &Finding| {
        let place = finding.place.as_ref()?;
        Some((*places.get(place.file.as_str())?, place.start, finding.code))
    };
    findings.sort_by_cached_key(rank);
    findings
}
