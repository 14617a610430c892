//! Reads manifests from paths and directories. `walk` chooses the files of a directory.

use std::fs::{self, File};
use std::io::{self, Read};
use std::path::{Component, Path, PathBuf};

use super::left_out_files::near_misses;
use super::linked_dir::unread_directory;
use super::loaded::InputLimits;
use super::regular::{open_regular, open_regular_below, stray};
use super::source::Source;
use super::walk::{FaultSubject, IGNORE_FILE, WalkFault, WalkRequest, enclosing, walk};
use super::yaml::encoding::decode;
use seedbed_model::{Code, Finding, Place};

/// The texts that were read, and the findings about the others.
#[derive(Clone, Debug, Default)]
pub struct Sources {
    /// The texts, in the order of the paths; within a directory in the order of their names.
    pub sources: Vec<Source>,
    /// Paths that could not be read, and directories without a manifest.
    pub findings: Vec<Finding>,
    /// Whether an existing file could not be read.
    pub has_unreadable: bool,
    /// The total size of the texts in bytes.
    bytes: usize,
}

/// Reads paths: files, directories (recursively, every `.yaml` and `.yml`) and `-` for `stdin`.
///
/// [`walk`] chooses the files of a directory. A file that is given as a path is always read.
///
/// A link that leads out of its git checkout, or without one out of the named directory, gives a finding.
/// A committer could otherwise print any file of this machine.
pub fn read_paths(paths: &[String], stdin: Option<&[u8]>) -> Sources {
    let mut read = Sources::default();
    for path in paths {
        if read.is_too_large() {
            break;
        }
        if path == Source::STDIN {
            read.take(Source::STDIN, stdin.unwrap_or_default().to_vec());
        } else if Path::new(path).is_dir() {
            read_directory(path, &mut read);
        } else {
            read_file(Path::new(path), &mut read);
        }
    }
    read
}

fn read_directory(path: &str, into: &mut Sources) {
    if let Some(finding) = leaves_checkout(Path::new(path)) {
        into.unreadable(path, finding);
        return;
    }
    let root = match fs::canonicalize(path) {
        Ok(root) => root,
        Err(cause) => {
            into.unreadable(path, Code::UnreadableFile.error(format!("cannot read `{path}`: {cause}")));
            return;
        }
    };
    let dir = Path::new(path);
    let outer = match enclosing::ignore_files_above(&root) {
        Ok(files) => files,
        Err(file) => {
            into.has_unreadable = true;
            return into.findings.push(unusable(&file.dir.join(IGNORE_FILE), &file.cause));
        }
    };
    let bound = enclosing::bound_of(&root);
    let found = walk(WalkRequest { real: &root, written: &root, bound, outer });

    for (below, why) in &found.unread {
        into.findings.push(unread_directory(&dir.join(below).to_string_lossy(), why));
    }
    if found.files.is_empty() && found.faults.is_empty() {
        let finding = Code::NoManifest.error(format!("the directory `{path}` contains no manifest"));
        let help = if found.has_excluded {
            "a .seedbedignore names all of its .yaml files"
        } else {
            "a manifest is a file whose name ends in .yaml or .yml"
        };
        into.findings.push(finding.at(Place::of_file(path)).helping(help));
    }
    for fault in &found.faults {
        into.report(dir, fault);
    }
    into.findings.extend(near_misses(dir, &found.near_misses));
    for (below, real) in &found.files {
        if into.is_too_large() {
            break;
        }
        read_opened(&dir.join(below), open_regular_below(bound, real), into);
    }
}

/// A file or directory, without the working directory.
pub struct LocatedPath {
    /// The top of its git checkout.
    pub checkout: Option<PathBuf>,
    /// Its path below that, or else its absolute path.
    pub path: PathBuf,
}

/// Finds the checkout of a path. All pipes have the same path.
pub fn locate_in_checkout(path: &str) -> LocatedPath {
    let is_lasting = path != Source::STDIN && !path.starts_with("/dev/") && !path.starts_with("/proc/");
    let Some(absolute) = std::path::absolute(path).ok().filter(|_| is_lasting) else {
        return LocatedPath { checkout: None, path: PathBuf::from(seedbed_model::ReadFiles::PIPE) };
    };
    let absolute = without_parent_steps(&absolute);
    let checkout = enclosing::checkout_of(&absolute);
    let below = checkout.and_then(|top| absolute.strip_prefix(top).ok());
    LocatedPath { checkout: checkout.map(Path::to_owned), path: below.unwrap_or(&absolute).to_owned() }
}

/// Resolves each `..` that follows a real directory: it is the user's own way out of a checkout, and no link.
fn without_parent_steps(path: &Path) -> PathBuf {
    let mut resolved = PathBuf::new();
    for step in path.components() {
        let is_plain = || resolved.file_name().is_some() && !resolved.is_symlink();
        if step == Component::ParentDir && is_plain() {
            resolved.pop();
        } else {
            resolved.push(step);
        }
    }
    resolved
}

/// The error for a path whose links lead out of its checkout. Committers control these; a link elsewhere belongs to the user.
pub fn leaves_checkout(path: &Path) -> Option<Finding> {
    let absolute = without_parent_steps(&std::path::absolute(path).ok()?);
    let checkout = absolute.ancestors().skip(1).find(|dir| dir.join(".git").exists())?;
    let (root, real) = (fs::canonicalize(checkout).ok()?, fs::canonicalize(&absolute).ok()?);
    if is_in_linked_worktree(&root, &real) {
        return None;
    }
    let why =
        stray(&root, &real).filter(|_| absolute.strip_prefix(checkout).is_ok_and(|below| root.join(below) != real))?;
    let finding = Code::UnreadableFile.error(format!("cannot read `{}`: {why}", path.display()));
    Some(finding.helping("give the path of the file"))
}

/// Whether `real` is a visible path of a worktree below `root`, as git-sync publishes it. No commit can contain its `.git` file.
fn is_in_linked_worktree(root: &Path, real: &Path) -> bool {
    let mut below_root = real.ancestors().take_while(|dir| dir.starts_with(root) && *dir != root);
    below_root.any(|dir| dir.join(".git").is_file() && stray(dir, real).is_none())
}

impl Sources {
    fn report(&mut self, dir: &Path, fault: &WalkFault) {
        let path = dir.join(&fault.below);
        let shown = path.to_string_lossy();
        let verb = match fault.subject {
            FaultSubject::IgnoreFile => {
                self.has_unreadable = true;
                return self.findings.push(unusable(&path, &fault.cause));
            }
            FaultSubject::Directory => "list",
            FaultSubject::Link => "read",
        };
        self.unreadable(&shown, Code::UnreadableFile.error(format!("cannot {verb} `{shown}`: {}", fault.cause)));
    }

    fn take(&mut self, path: &str, bytes: Vec<u8>) {
        match decode(path, bytes) {
            Ok(text) => self.push(Source::new(path, text)),
            Err(finding) => self.unreadable(path, *finding),
        }
    }

    fn unreadable(&mut self, path: &str, finding: Finding) {
        let place = finding.place.clone().unwrap_or_else(|| Place::of_file(path));
        self.findings.push(finding.at(place));
        self.has_unreadable = true;
    }

    fn push(&mut self, source: Source) {
        self.bytes += source.text.len();
        self.sources.push(source);
        if self.is_too_large() {
            let message = format!("these files contain more than {} MiB", InputLimits::default().set_bytes_max >> 20);
            let finding = Code::SetTooLarge.error(message);
            let help = "the rest was not read: split the set, or use --each when its files are sets of their own";
            self.findings.push(finding.helping(help));
        }
    }

    fn is_too_large(&self) -> bool {
        self.bytes > InputLimits::default().set_bytes_max
    }
}

// Without its patterns, files would be read that should be excluded.
fn unusable(file: &Path, cause: &io::Error) -> Finding {
    let finding = Code::InvalidIgnoreFile.error(format!("an ignore file cannot be used: {}: {cause}", file.display()));
    finding.helping("its lines are patterns as in .gitignore")
}

/// Reads a file up to slightly more than the maximum size of a source, which is enough to refuse a larger one.
///
/// # Errors
/// When the file cannot be read.
pub fn read_bounded(from: impl Read) -> io::Result<Vec<u8>> {
    read_sized(from, 0)
}

// With a known size, the text is read without reallocations.
fn read_sized(from: impl Read, size: u64) -> io::Result<Vec<u8>> {
    let bytes_max = InputLimits::default().source_bytes_max;
    let mut bytes = Vec::with_capacity(usize::try_from(size).unwrap_or(bytes_max).min(bytes_max) + 1);
    from.take(bytes_max as u64 + 1).read_to_end(&mut bytes)?;
    Ok(bytes)
}

fn read_file(path: &Path, into: &mut Sources) {
    match leaves_checkout(path) {
        Some(finding) => into.unreadable(&path.to_string_lossy(), finding),
        None => read_opened(path, open_named(path), into),
    }
}

// A pipe is accepted, because shells pass the output of a program in this way.
fn open_named(path: &Path) -> io::Result<File> {
    use std::os::unix::fs::FileTypeExt as _;
    match fs::metadata(path)?.file_type().is_fifo() {
        true => File::open(path),
        false => open_regular(path),
    }
}

// The path for display may have lost characters, so the file is opened by its original path.
fn read_opened(path: &Path, opened: io::Result<File>, into: &mut Sources) {
    let shown = path.to_string_lossy();
    let read = |file: File| {
        let size = file.metadata().map_or(0, |metadata| metadata.len());
        read_sized(file, size)
    };
    match opened.and_then(read) {
        Ok(bytes) => into.take(&shown, bytes),
        Err(cause) => {
            let finding = Code::UnreadableFile.error(format!("cannot read `{shown}`: {cause}"));
            match cause.kind() {
                io::ErrorKind::NotFound => into.findings.push(finding.at(Place::of_file(shown))),
                _ => into.unreadable(&shown, finding),
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn directories_are_read_in_the_order_of_names_without_hidden_files() {
        let root = tempfile::tempdir().expect("a directory");
        fs::create_dir_all(root.path().join("b/.git")).expect("directories");
        for name in ["c.yml", "a.yaml", "b/z.yaml", "b/.git/x.yaml", ".swap.yaml", "readme.md"] {
            fs::write(root.path().join(name), name).expect("a file");
        }
        let read = read_paths(&[root.path().to_string_lossy().into_owned()], None);
        let texts: Vec<&str> = read.sources.iter().map(|source| source.text.as_str()).collect();
        assert_eq!(texts, ["a.yaml", "b/z.yaml", "c.yml"]);
        assert!(read.findings.is_empty());
    }

    #[test]
    fn a_path_may_leave_a_checkout_by_its_parent_but_not_by_a_link() {
        let top = tempfile::tempdir().expect("a directory");
        let checkout = top.path().join("checkout");
        fs::create_dir_all(checkout.join(".git")).expect("a checkout");
        fs::create_dir(top.path().join("other")).expect("a directory");
        fs::write(top.path().join("site.yaml"), "config: {}").expect("a file");
        std::os::unix::fs::symlink("../other", checkout.join("link")).expect("a link");
        assert_eq!(leaves_checkout(&checkout.join("../site.yaml")), None);
        assert!(leaves_checkout(&checkout.join("link/../site.yaml")).is_some());
    }

    #[test]
    fn what_cannot_be_read_is_a_finding_and_the_rest_is_read() {
        let root = tempfile::tempdir().expect("a directory");
        fs::write(root.path().join("latin1"), b"caf\xe9").expect("a file");
        let paths = ["nowhere.yaml", "-", "latin1", ""].map(|name| {
            if name == "-" { name.to_owned() } else { root.path().join(name).to_string_lossy().into_owned() }
        });
        let read = read_paths(&paths, Some(b"config: {}"));
        assert_eq!(read.sources, [Source::new("-", "config: {}")]);
        let codes: Vec<&str> = read.findings.iter().map(|finding| finding.code.as_str()).collect();
        assert_eq!(codes, ["SB002", "SB002", "SB003"]);
    }

    #[test]
    fn an_ignore_file_holds_for_its_directory_and_those_below() {
        let root = tempfile::tempdir().expect("a directory");
        fs::create_dir_all(root.path().join("a/b")).expect("directories");
        fs::create_dir_all(root.path().join("drafts")).expect("directories");
        let files =
            ["x.yaml", "k8s.yaml", "a/k8s.yaml", "a/keep.draft.yaml", "a/b/y.draft.yaml", "a/z.yml", "drafts/d.yaml"];
        for name in files {
            fs::write(root.path().join(name), name).expect("a file");
        }
        fs::write(root.path().join(".seedbedignore"), "# others\n/k8s.yaml\n*.draft.yaml\ndrafts/\n").expect("a file");
        fs::write(root.path().join("a/.seedbedignore"), "!keep.draft.yaml\n").expect("a file");
        let texts = |path: &Path| {
            let read = read_paths(&[path.to_string_lossy().into_owned()], None);
            let texts: Vec<String> = read.sources.into_iter().map(|source| source.text).collect();
            (texts.join(" "), read.findings)
        };
        assert_eq!(texts(root.path()), ("a/k8s.yaml a/keep.draft.yaml a/z.yml x.yaml".to_owned(), Vec::new()));
        // Files that are given as paths are not excluded; directories are searched.
        assert_eq!(texts(&root.path().join("k8s.yaml")).0, "k8s.yaml");
        assert_eq!(texts(&root.path().join("drafts")).0, "drafts/d.yaml");
        fs::write(root.path().join(".seedbedignore"), "*\n").expect("a file");
        let (read, findings) = texts(root.path());
        assert_eq!((read.as_str(), findings[0].code.as_str()), ("", "SB003"));
        assert_eq!(findings[0].help, ["a .seedbedignore names all of its .yaml files"]);
        fs::write(root.path().join(".seedbedignore"), "{a\n").expect("a file");
        assert_eq!(texts(root.path()).1[0].code, "SB013");
    }

    #[test]
    fn links_out_of_what_was_named_are_not_followed() {
        use std::os::unix::fs::symlink;
        let room = tempfile::tempdir().expect("a directory");
        let top = room.path().canonicalize().expect("a real path");
        fs::create_dir_all(top.join("repo/.git")).expect("directories");
        fs::create_dir_all(top.join("repo/site/..2026")).expect("directories");
        fs::write(top.join("repo/.git/config"), "token").expect("a file");
        fs::write(top.join("shadow"), "hash").expect("a file");
        fs::write(top.join("repo/site/..2026/a.yaml"), "mounted").expect("a file");
        symlink("..2026", top.join("repo/site/..data")).expect("a link");
        symlink("..data/a.yaml", top.join("repo/site/a.yaml")).expect("a link");
        let path = |name: &str| top.join(name).to_string_lossy().into_owned();
        for (target, named) in [
            ("../../shadow", ["repo/site", "repo/site/x.yaml"]),
            ("/proc/self/environ", ["repo/site", "repo/site/x.yaml"]),
            ("../../shadow", ["repo", "repo/site/x.yaml"]),
            ("../.git/config", ["repo", "repo/site/x.yaml"]),
        ] {
            let link = top.join("repo/site/x.yaml");
            let _absent = fs::remove_file(&link);
            symlink(target, &link).expect("a link");
            for named in named {
                let read = read_paths(&[path(named)], None);
                let texts: Vec<&str> = read.sources.iter().map(|source| source.text.as_str()).collect();
                assert!(texts.iter().all(|text| *text == "mounted"), "{target}: {texts:?}");
                assert_eq!(read.findings.len(), 1, "{target} {named}: {:?}", read.findings);
                assert!(read.findings[0].message.contains("it is a link that leads"), "{:?}", read.findings);
            }
        }
        fs::remove_file(top.join("repo/site/x.yaml")).expect("removed");
        symlink("../../shadow", top.join("repo/site/.seedbedignore")).expect("a link");
        let read = read_paths(&[path("repo/site")], None);
        assert_eq!((read.sources.len(), read.findings[0].code.as_str()), (0, "SB013"), "{:?}", read.findings);
    }

    #[test]
    fn an_ignore_file_above_holds_and_a_file_that_is_skipped_for_its_ending_gets_a_note() {
        let room = tempfile::tempdir().expect("a directory");
        let top = room.path().canonicalize().expect("a real path");
        let manifest = r#"{"profiles": [{"name": "db"}]}"#;
        let files = ["web.yaml", "drafts/idea.yaml", "old.tmp/a.yaml", "db.json", "b.YAML"];
        for name in files {
            let path = top.join("site").join(name);
            fs::create_dir_all(path.parent().expect("a parent")).expect("directories");
            fs::write(path, manifest).expect("a file");
        }
        fs::write(top.join("site/package.json"), r#"{"name": "other"}"#).expect("a file");
        fs::write(top.join(IGNORE_FILE), "\u{feff}site/drafts/\r\n").expect("a file");
        let read = read_paths(&[top.join("site").to_string_lossy().into_owned()], None);
        let below = |path: &str| path.rsplit_once("/site/").expect("below the site").1.to_owned();
        let chosen: Vec<String> = read.sources.iter().map(|source| below(&source.path)).collect();
        assert_eq!(chosen, ["web.yaml"]);
        let named: Vec<String> =
            read.findings.iter().map(|note| below(&note.place.as_ref().expect("a place").file)).collect();
        assert_eq!(named, ["b.YAML", "db.json"]);
        assert!(read.findings.iter().all(|note| note.severity == seedbed_model::Severity::Note));
    }

    #[test]
    fn the_link_to_a_worktree_of_a_checkout_is_followed() {
        let top = tempfile::tempdir().expect("a directory");
        for dir in [".git", ".worktrees/1a2b", ".hidden"] {
            fs::create_dir_all(top.path().join(dir)).expect("directories");
        }
        fs::write(top.path().join(".worktrees/1a2b/.git"), "gitdir: ../../.git/worktrees/1a2b").expect("a file");
        std::os::unix::fs::symlink(".worktrees/1a2b", top.path().join("current")).expect("a link");
        std::os::unix::fs::symlink(".hidden", top.path().join("other")).expect("a link");
        assert_eq!(leaves_checkout(&top.path().join("current")), None);
        assert!(leaves_checkout(&top.path().join("other")).is_some());
    }

    #[test]
    fn a_pipe_that_is_named_is_read_and_a_device_is_not() {
        let dir = tempfile::tempdir().expect("a directory");
        let fifo = dir.path().join("fifo");
        let path = fifo.to_string_lossy().into_owned();
        rustix::fs::mknodat(rustix::fs::CWD, &fifo, rustix::fs::FileType::Fifo, rustix::fs::Mode::RWXU, 0)
            .expect("a FIFO");
        let writer = std::thread::spawn(move || fs::write(&fifo, "config: {}"));
        let read = read_paths(&[path, "/dev/zero".to_owned()], None);
        writer.join().expect("it ended").expect("written");
        assert_eq!(read.sources[0].text, "config: {}");
        assert_eq!(read.findings[0].message, "cannot read `/dev/zero`: it is not a regular file");
    }
}
