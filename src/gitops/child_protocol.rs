//! Protocol between the daemon and the child process that parses a set.
//!
//! Request: the length of a header (8 bytes, little endian), the header as JSON, and the bytes of all files in its
//! order.
//! Reply: a line of JSON for each file that the child starts to parse, a line with the outlines if the header
//! requests them, and a last line with the loaded set. The reply to a [`ChildTask`] is one line.

use std::collections::HashMap;
use std::io::{self, BufWriter, Read, Write};

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use super::set::{Recipe, load_outlined, load_with_progress};
use super::tree::RawSource;
use seedbed_manifest::sites::{self, DeclaredSites};
use seedbed_manifest::{FileOutlines, Loaded, OmittedObjects, Source, decode, locate_with_variables};
use seedbed_model::{Desired, Finding};

/// Limit for the findings of a reply. A status shows fewer; the rest is only counted.
const FINDINGS_MAX: usize = 100;
/// Limit for the paths of all files together.
const HEADER_BYTES_MAX: u64 = 64 << 20;

/// The header of a request.
#[derive(Debug, Serialize, Deserialize)]
pub struct Header {
    recipe: Recipe,
    /// The path and the number of bytes of each file of each root.
    roots: Vec<Vec<(String, usize)>>,
    /// The objects of the set that are in none of these files. It also requests the outlines.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    omitted: Option<OmittedObjects>,
    /// What the child does with the files, if it does not load them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    task: Option<ChildTask>,
}

/// A request other than the load of a set.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ChildTask {
    /// The only file is one of sites.
    ParseSites,
    /// These findings of a plan are moved to the lines of their values.
    Locate(Vec<Finding>),
}

/// The only line of the reply to a [`ChildTask`].
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum TaskAnswer {
    /// What the file of sites declares.
    Sites(DeclaredSites),
    /// The findings with their new places.
    Located(Vec<Finding>),
}

impl ChildTask {
    /// Does it in this process.
    pub fn run(self, roots: Vec<Vec<RawSource>>, recipe: &Recipe) -> TaskAnswer {
        let mut files = roots.into_iter().flatten();
        match self {
            Self::ParseSites => {
                TaskAnswer::Sites(files.next().map(|file| sites::read(&file.path, file.bytes)).unwrap_or_default())
            }
            Self::Locate(mut findings) => {
                let text = |file: RawSource| Some(Source::new(&file.path, decode(&file.path, file.bytes).ok()?));
                let sources: Vec<Source> = files.filter_map(text).collect();
                locate_with_variables(&mut findings, &sources, recipe.variables.as_ref());
                TaskAnswer::Located(findings)
            }
        }
    }
}

/// The line of a reply with the outlines.
#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct OutlineLine {
    /// The outlines.
    pub outlines: FileOutlines,
}

/// A loaded set or part of a set, with the outlines of its files if they were requested.
#[derive(Debug)]
pub struct OutlinedSet {
    /// The objects and the findings.
    pub set: LoadedSet,
    /// The outlines.
    pub outlines: FileOutlines,
}

impl OutlinedSet {
    /// Loads files in this process. With `omitted`, they must have no overlays.
    pub fn load(
        roots: Vec<Vec<RawSource>>,
        recipe: &Recipe,
        omitted: Option<&OmittedObjects>,
        on_progress: &(dyn Fn(&str) + Sync),
    ) -> Self {
        let (mut loaded, outlines) = match omitted {
            Some(omitted) => load_outlined(roots.into_iter().flatten().collect(), recipe, omitted, on_progress),
            None => (load_with_progress(roots, recipe, on_progress), FileOutlines::new()),
        };
        loaded.findings.extend(super::set::unformed_cluster(&loaded));
        Self { set: loaded.into(), outlines }
    }
}

/// One line of a reply.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum ReplyLine {
    /// The child starts to parse the file with this number, counted through all roots; `null` means the rules for the
    /// whole set.
    Reading(Option<usize>),
    /// The loaded set, as the last line.
    Read(LoadedSet),
}

/// A loaded set.
#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct LoadedSet {
    /// The declared objects; empty when the set is unusable.
    pub desired: Desired,
    /// The first findings, errors before all others.
    pub findings: Vec<Finding>,
    /// The number of all errors.
    pub errors: usize,
}

impl Header {
    /// The header for these files.
    pub fn of(roots: &[Vec<RawSource>], recipe: &Recipe) -> Self {
        let entry = |file: &RawSource| (file.path.clone(), file.bytes.len());
        let roots = roots.iter().map(|root| root.iter().map(entry).collect()).collect();
        Self { recipe: recipe.clone(), roots, omitted: None, task: None }
    }

    /// The same header for another task.
    #[must_use]
    pub fn for_task(self, task: ChildTask) -> Self {
        Self { task: Some(task), ..self }
    }

    /// The same header for a set that also has the `omitted` objects.
    #[must_use]
    pub fn omitting(self, omitted: Option<OmittedObjects>) -> Self {
        Self { omitted, ..self }
    }

    /// Encodes the header, its length first.
    ///
    /// # Errors
    /// When it cannot be written as JSON.
    pub fn bytes(&self) -> io::Result<Vec<u8>> {
        let mut bytes = vec![0; 8];
        serde_json::to_writer(&mut bytes, self)?;
        let length = u64::try_from(bytes.len() - 8).unwrap_or(u64::MAX);
        bytes[..8].copy_from_slice(&length.to_le_bytes());
        Ok(bytes)
    }

    /// The path of each file, by its number.
    pub fn paths(&self) -> Vec<String> {
        self.roots.iter().flatten().map(|(path, _)| path.clone()).collect()
    }

    fn read(input: &mut impl Read) -> io::Result<Self> {
        let mut length = [0; 8];
        input.read_exact(&mut length)?;
        let length = u64::from_le_bytes(length);
        if length > HEADER_BYTES_MAX {
            return Err(io::Error::other("the paths of its files are too long"));
        }
        let mut bytes = Vec::new();
        input.take(length).read_to_end(&mut bytes)?;
        Ok(serde_json::from_slice(&bytes)?)
    }
}

impl From<Loaded> for LoadedSet {
    fn from(loaded: Loaded) -> Self {
        let is_usable = loaded.is_usable();
        let Loaded { desired, mut findings, .. } = loaded;
        let errors = findings.iter().filter(|finding| finding.is_error()).count();
        findings.sort_by_key(|finding| !finding.is_error());
        findings.truncate(FINDINGS_MAX);
        Self { desired: if is_usable { desired } else { Desired::default() }, findings, errors }
    }
}

/// Parses one set from `input` and writes the reply to `output`. This is all that the child process does.
///
/// # Errors
/// When the request is malformed or ends early, or the reply cannot be written.
pub fn serve(input: &mut impl Read, output: impl Write + Send) -> io::Result<()> {
    let Header { recipe, roots: names, omitted, task } = Header::read(input)?;
    let mut roots = Vec::with_capacity(names.len());
    let (mut numbers, mut number) = (HashMap::new(), 0);
    for root in names {
        let mut files = Vec::with_capacity(root.len());
        for (path, length) in root {
            let mut bytes = vec![0; length];
            input.read_exact(&mut bytes)?;
            numbers.entry(path.clone()).or_insert(number);
            number += 1;
            files.push(RawSource { path, bytes });
        }
        roots.push(files);
    }
    if let Some(task) = task {
        return send(&mut BufWriter::new(output), &task.run(roots, &recipe));
    }
    let output = Mutex::new(BufWriter::new(output));
    // An error here means that the daemon is gone; the last line reports it.
    let report = |path: &str| drop(send(&mut *output.lock(), &ReplyLine::Reading(numbers.get(path).copied())));
    let OutlinedSet { set, outlines } = OutlinedSet::load(roots, &recipe, omitted.as_ref(), &report);
    let mut output = output.into_inner();
    if omitted.is_some() {
        send(&mut output, &OutlineLine { outlines })?;
    }
    send(&mut output, &ReplyLine::Read(set))
}

fn send(output: &mut impl Write, line: &impl Serialize) -> io::Result<()> {
    serde_json::to_writer(&mut *output, line)?;
    output.write_all(b"\n")?;
    output.flush()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn file(path: &str, text: &str) -> RawSource {
        RawSource { path: path.to_owned(), bytes: text.as_bytes().to_vec() }
    }

    fn reply(roots: &[Vec<RawSource>], recipe: &Recipe) -> Vec<ReplyLine> {
        let mut input = Header::of(roots, recipe).bytes().expect("a header");
        input.extend(roots.iter().flatten().flat_map(|file| file.bytes.clone()));
        let mut output = Vec::new();
        serve(&mut input.as_slice(), &mut output).expect("read");
        let lines = output.split(|byte| *byte == b'\n').filter(|line| !line.is_empty());
        lines.map(|line| serde_json::from_slice(line).expect("a line")).collect()
    }

    fn answer(roots: &[Vec<RawSource>], recipe: &Recipe) -> LoadedSet {
        match reply(roots, recipe).pop() {
            Some(ReplyLine::Read(answer)) => answer,
            other => panic!("no answer but {other:?}"),
        }
    }

    #[test]
    fn the_child_gives_the_same_result_as_loading_here() {
        let base = vec![
            file("a.yaml", "profiles:\n- {name: web, config: {limits.cpu: \"${CPUS}\"}}\n"),
            file("b.yaml", "profiles:\n- name: db\n"),
        ];
        let prod = vec![file("c.yaml", "profiles:\n- {name: web, description: \"a \u{e9}\"}\n")];
        let variables = Some([("CPUS".to_owned(), "3".to_owned())].into());
        let (roots, recipe) = ([base, prod], Recipe { overlays: 1, variables });
        let here = load_with_progress(roots.to_vec(), &recipe, &|_| ());
        let there = answer(&roots, &recipe);
        assert!(here.is_usable() && here.desired.objects.len() == 2, "{:?}", here.findings);
        assert_eq!((there.desired, there.findings, there.errors), (here.desired, here.findings, 0));
    }

    #[test]
    fn each_file_is_reported_before_it_is_parsed() {
        let roots = [vec![file("a.yaml", "profiles:\n- name: web\n"), file("b.yaml", "- x\n")]];
        let reported: Vec<Option<usize>> = reply(&roots, &Recipe::default())
            .into_iter()
            .filter_map(|message| match message {
                ReplyLine::Reading(number) => Some(number),
                ReplyLine::Read(_) => None,
            })
            .collect();
        assert_eq!(reported.first(), Some(&Some(0)));
        assert!(reported.contains(&Some(1)));
        assert_eq!(reported.last(), Some(&None), "{reported:?}");
    }

    #[test]
    fn a_bad_set_gives_only_some_findings_and_their_number() {
        let text: String = (0..300).map(|n| format!("- {{name: p{n}, colour: red}}\n")).collect();
        let answer = answer(&[vec![file("a.yaml", &format!("profiles:\n{text}"))]], &Recipe::default());
        assert!(answer.desired.objects.is_empty());
        assert_eq!(answer.findings.len(), FINDINGS_MAX);
        assert!(answer.errors > FINDINGS_MAX, "{}", answer.errors);
    }

    #[test]
    fn a_truncated_or_malformed_request_is_an_error() {
        let whole =
            Header::of(&[vec![file("a.yaml", "profiles: []\n")]], &Recipe::default()).bytes().expect("a header");
        for input in [&whole[..], &whole[..20], &[0xff; 8], b""] {
            assert!(serve(&mut &*input, Vec::new()).is_err(), "{} bytes", input.len());
        }
    }
}
