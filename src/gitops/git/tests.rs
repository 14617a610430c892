//! Tests with real repositories and real signatures.

use std::fs;
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _, symlink};
use std::path::{Path, PathBuf};
use std::process::Command;

use super::super::program::RunAs;
use super::{Checkout, GitAccess, GitError, GitOrigin, GitRemote, fetch};

struct Fixture {
    // Kept because dropping it removes the directory.
    _dir: tempfile::TempDir,
    top: PathBuf,
}

impl Fixture {
    fn new() -> Self {
        let dir = tempfile::tempdir().expect("a directory");
        let top = dir.path().canonicalize().expect("a real path");
        let fixture = Self { _dir: dir, top };
        fs::create_dir_all(fixture.repo()).expect("a directory");
        fixture.git(&["init", "--quiet", "--initial-branch=main"]);
        fixture
    }

    fn repo(&self) -> PathBuf {
        self.top.join("repo")
    }

    fn home(&self) -> PathBuf {
        self.top.join("home")
    }

    fn run(&self, program: &str, args: &[&str], dir: &Path) -> String {
        let mut command = Command::new(program);
        for (name, value) in [("GIT_CONFIG_GLOBAL", "/dev/null"), ("GIT_CONFIG_NOSYSTEM", "1")] {
            command.env(name, value);
        }
        for who in ["AUTHOR", "COMMITTER"] {
            command.env(format!("GIT_{who}_NAME"), "me").env(format!("GIT_{who}_EMAIL"), "me@example.org");
        }
        let out = command.args(args).current_dir(dir).output().expect("it runs");
        assert!(out.status.success(), "{program} {args:?}: {}", String::from_utf8_lossy(&out.stderr));
        String::from_utf8_lossy(&out.stdout).trim().to_owned()
    }

    fn git(&self, args: &[&str]) -> String {
        self.run("git", args, &self.repo())
    }

    fn commit(&self, text: &str, more: &[&str]) -> String {
        fs::write(self.repo().join("a.yaml"), text).expect("a file");
        self.git(&["add", "--all"]);
        self.git(&[more, &["commit", "--quiet", "-m", "change"]].concat());
        self.git(&["rev-parse", "HEAD"])
    }

    fn key(&self, name: &str) -> String {
        let file = self.top.join(name).to_string_lossy().into_owned();
        self.run("ssh-keygen", &["-q", "-t", "ed25519", "-N", "", "-C", name, "-f", &file], &self.top);
        file
    }

    fn remote(&self) -> GitRemote {
        let url = format!("file://{}", self.repo().display());
        GitRemote { url, reference: "main".to_owned(), signers: String::new(), user: None }
    }

    async fn fetch(&self, remote: &GitRemote) -> Result<Checkout, GitError> {
        fetch(remote, &self.home()).await
    }
}

fn text(checkout: &Checkout) -> String {
    fs::read_to_string(checkout.dir.join("a.yaml")).expect("the file of the commit")
}

#[tokio::test]
async fn the_newest_commit_is_laid_out_and_the_one_before_it_goes() {
    let fixture = Fixture::new();
    let first = fixture.commit("one", &[]);
    let one = fixture.fetch(&fixture.remote()).await.expect("fetched");
    assert_eq!((one.commit.as_str(), text(&one).as_str()), (first.as_str(), "one"));
    assert_eq!(fixture.fetch(&fixture.remote()).await.expect("fetched"), one, "the same again is the same");
    fixture.commit("two", &[]);
    let two = fixture.fetch(&fixture.remote()).await.expect("fetched");
    assert_eq!(text(&two), "two");
    assert!(!one.dir.exists(), "the checkout of the previous commit is still there");
    // A rewritten history is accepted: only the current commit of the branch counts.
    fixture.git(&["commit", "--quiet", "--amend", "-m", "other"]);
    assert_ne!(fixture.fetch(&fixture.remote()).await.expect("fetched").commit, two.commit);
}

#[tokio::test]
async fn other_users_cannot_read_a_checkout() {
    let fixture = Fixture::new();
    fixture.commit("one", &[]);
    // Earlier versions left this directory readable for all users.
    fs::create_dir_all(fixture.home()).expect("a directory");
    fs::set_permissions(fixture.home(), fs::Permissions::from_mode(0o755)).expect("open");
    let checkout = fixture.fetch(&fixture.remote()).await.expect("fetched");
    for dir in [fixture.home(), fixture.home().join("commits"), checkout.dir] {
        let mode = fs::metadata(&dir).expect("there").permissions().mode() & 0o777;
        assert_eq!(mode, 0o700, "{}", dir.display());
    }
}

/// A user id without an account.
const OTHER_USER: RunAs = RunAs { uid: 54_321, gid: 54_322 };

#[tokio::test]
async fn git_runs_as_a_user_that_cannot_change_a_checkout() {
    if !rustix::process::geteuid().is_root() {
        return seedbed_test_support::skip("only root can run git as another user");
    }
    let fixture = Fixture::new();
    fs::set_permissions(&fixture.top, fs::Permissions::from_mode(0o711)).expect("open");
    assert!(super::is_open_to_all(&fixture.top));
    let first = fixture.commit("one", &[]);
    // The owner stands in for a remote server: git accepts a local repository only from its owner.
    fixture.run("chown", &["-R", "54321:54322", "repo"], &fixture.top);
    let remote = GitRemote { user: Some(OTHER_USER), ..fixture.remote() };
    let checkout = fixture.fetch(&remote).await.expect("fetched");
    assert_eq!((checkout.commit.as_str(), text(&checkout).as_str()), (first.as_str(), "one"));
    let seen = |path: PathBuf| {
        let metadata = fs::symlink_metadata(&path).expect("there");
        (metadata.uid(), metadata.gid(), metadata.permissions().mode() & 0o777)
    };
    let home = fixture.home();
    assert_eq!(seen(home.clone()), (0, 0, 0o711));
    assert_eq!(seen(home.join("commits")), (0, 0, 0o700), "the checkouts are closed to the user of git");
    assert_eq!(seen(home.join("repository")), (54_321, 54_322, 0o700));
    let (uid, gid, _) = seen(home.join("repository/FETCH_HEAD"));
    assert_eq!((uid, gid), (54_321, 54_322));
    assert_eq!(seen(checkout.dir.join("a.yaml")).0, 54_321);

    // A fetch as root replaces the repository of the other user.
    fixture.run("chown", &["-R", "0:0", "repo"], &fixture.top);
    let checkout = fixture.fetch(&fixture.remote()).await.expect("fetched");
    assert_eq!(text(&checkout), "one");
    assert_eq!(seen(home.join("repository")), (0, 0, 0o700));
    assert_eq!(seen(home), (0, 0, 0o700));
}

#[test]
fn only_https_is_fetched_as_another_user() {
    assert!(super::needs_no_files("https://git.example.org/ops/base.git"));
    for url in ["ssh://git@example.org/ops.git", "git@example.org:ops.git", "file:///srv/ops.git", "/srv/ops.git"] {
        assert!(!super::needs_no_files(url), "{url}");
    }
    let dir = tempfile::tempdir().expect("a directory");
    fs::create_dir(dir.path().join("below")).expect("a directory");
    fs::set_permissions(dir.path(), fs::Permissions::from_mode(0o700)).expect("closed");
    assert!(!super::is_open_to_all(&dir.path().join("below")));
}

/// Incompressible bytes.
fn noise(seed: u64) -> Vec<u8> {
    let mut state = seed;
    let mut next = || {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (state ^ state >> 32).to_le_bytes()
    };
    (0..3 << 20).map(|_| next()).collect::<Vec<[u8; 8]>>().into_flattened()
}

fn bytes_below(dir: &Path) -> u64 {
    let entries = fs::read_dir(dir).expect("a directory").map(|entry| entry.expect("an entry"));
    let of = |entry: fs::DirEntry| match entry.metadata() {
        Ok(metadata) if metadata.is_dir() => bytes_below(&entry.path()),
        Ok(metadata) => metadata.len(),
        Err(_) => 0,
    };
    entries.map(of).sum()
}

#[tokio::test]
async fn objects_of_a_rewritten_history_are_collected() {
    let fixture = Fixture::new();
    fixture.git(&["config", "core.compression", "0"]);
    fixture.commit("one", &[]);
    for seed in 1..=4 {
        fs::write(fixture.repo().join("blob"), noise(seed)).expect("a file");
        fixture.git(&["add", "--all"]);
        fixture.git(&["commit", "--quiet", "--amend", "-m", "blob"]);
        fixture.fetch(&fixture.remote()).await.expect("fetched");
    }
    // The limit is twice the commit and the spare bytes; four commits would exceed it.
    let bytes = bytes_below(&fixture.home().join("repository"));
    assert!(bytes <= (2 * 24 + 16) << 20, "{} MiB", bytes >> 20);
    fs::remove_file(fixture.repo().join("blob")).expect("removed");
    fixture.git(&["add", "--all"]);
    fixture.git(&["commit", "--quiet", "--amend", "-m", "small"]);
    fixture.fetch(&fixture.remote()).await.expect("fetched");
    let bytes = bytes_below(&fixture.home().join("repository"));
    assert!(bytes <= 17 << 20, "{} MiB are left of removed commits", bytes >> 20);
    fixture.fetch(&fixture.remote()).await.expect("and it is fetched again");
}

#[tokio::test]
async fn a_tag_and_the_default_branch_lead_to_their_commits() {
    let fixture = Fixture::new();
    let first = fixture.commit("one", &[]);
    fixture.git(&["tag", "-a", "v1", "-m", "release"]);
    let second = fixture.commit("two", &[]);
    let by = |reference: &str| GitRemote { reference: reference.to_owned(), ..fixture.remote() };
    assert_eq!(fixture.fetch(&by("v1")).await.expect("fetched").commit, first);
    assert_eq!(fixture.fetch(&by("")).await.expect("fetched").commit, second);
}

#[tokio::test]
async fn a_failed_fetch_leaves_the_last_commit_in_place() {
    let fixture = Fixture::new();
    fixture.commit("one", &[]);
    let one = fixture.fetch(&fixture.remote()).await.expect("fetched");
    let branch = GitRemote { reference: "nowhere".to_owned(), ..fixture.remote() };
    let error = fixture.fetch(&branch).await.expect_err("no such branch");
    assert!(error.to_string().contains("couldn't find remote ref nowhere"), "{error}");
    fs::rename(fixture.repo(), fixture.top.join("gone")).expect("renamed");
    let error = fixture.fetch(&fixture.remote()).await.expect_err("no such repository");
    assert!(matches!(error, GitError::Fetch { .. }), "{error}");
    assert_eq!(text(&one), "one");
}

#[tokio::test]
async fn other_protocols_are_refused_by_git_itself() {
    let fixture = Fixture::new();
    let mark = fixture.top.join("ran");
    let remote = GitRemote { url: format!("ext::touch {}", mark.display()), ..fixture.remote() };
    let error = fixture.fetch(&remote).await.expect_err("refused");
    assert!(error.to_string().contains("transport 'ext' not allowed"), "{error}");
    assert!(!mark.exists());
}

#[tokio::test]
async fn only_commits_of_allowed_signers_are_taken() {
    let fixture = Fixture::new();
    let (good, bad) = (fixture.key("good"), fixture.key("bad"));
    let public = fs::read_to_string(format!("{good}.pub")).expect("a public key");
    let signers = format!("me@example.org {public}");
    let remote = GitRemote { signers, ..fixture.remote() };
    let signed = |key: &str, text: &str| {
        let key = format!("user.signingkey={key}");
        fixture.commit(text, &["-c", "gpg.format=ssh", "-c", &key, "-c", "commit.gpgsign=true"])
    };
    fixture.commit("unsigned", &[]);
    let refused = fixture.fetch(&remote).await.expect_err("unsigned").to_string();
    assert!(refused.contains(" has no signature of an allowed signer (") && refused.contains("tag"), "{refused}");
    signed(&good, "good");
    assert_eq!(text(&fixture.fetch(&remote).await.expect("signed")), "good");
    signed(&bad, "bad");
    assert!(matches!(fixture.fetch(&remote).await, Err(GitError::Unsigned { .. })));
    assert!(
        !fixture.home().join("commits").read_dir().expect("a list").any(|it| {
            fs::read_to_string(it.expect("an entry").path().join("a.yaml")).is_ok_and(|text| text == "bad")
        })
    );
}

#[tokio::test]
async fn no_link_leads_out_and_hooks_and_filters_do_not_run() {
    let fixture = Fixture::new();
    symlink("/etc/passwd", fixture.repo().join("secret.yaml")).expect("a link");
    fs::write(fixture.repo().join(".gitattributes"), "*.yaml filter=evil\n").expect("a file");
    fixture.commit("one", &[]);
    let mark = fixture.top.join("ran");
    fs::create_dir_all(fixture.home().join("repository/hooks")).expect("a directory");
    fixture.fetch(&fixture.remote()).await.expect("fetched");
    let hook = fixture.home().join("repository/hooks/post-checkout");
    fs::create_dir_all(hook.parent().expect("a parent")).expect("a directory");
    fs::write(&hook, format!("#!/bin/sh\ntouch {}\n", mark.display())).expect("a hook");
    fs::set_permissions(&hook, fs::Permissions::from_mode(0o755)).expect("executable");
    fixture.commit("two", &[]);
    let checkout = fixture.fetch(&fixture.remote()).await.expect("fetched");
    let link = checkout.dir.join("secret.yaml");
    assert!(link.canonicalize().expect("a target").starts_with(&checkout.dir), "the link leads out of the commit");
    assert_eq!(fs::read_to_string(link).expect("text"), "");
    assert!(!mark.exists(), "a hook has run");
}

#[tokio::test]
async fn the_locks_of_a_git_that_was_killed_block_no_later_commit() {
    let fixture = Fixture::new();
    fixture.commit("first", &[]);
    fixture.fetch(&fixture.remote()).await.expect("fetched");
    for lock in ["shallow.lock", "checkout.index.lock", "refs/seedbed/head.lock"] {
        fs::write(fixture.home().join("repository").join(lock), "").expect("a lock");
        fixture.commit(lock, &[]);
        assert_eq!(text(&fixture.fetch(&fixture.remote()).await.expect(lock)), lock);
    }
}

#[tokio::test]
async fn a_checkout_that_a_power_cut_has_emptied_is_made_again() {
    let fixture = Fixture::new();
    fixture.commit("one", &[]);
    let checkout = fixture.fetch(&fixture.remote()).await.expect("fetched");
    fs::write(checkout.dir.join("a.yaml"), "").expect("emptied");
    fs::write(fixture.home().join("boot-id"), "an earlier one").expect("written");
    assert_eq!(text(&fixture.fetch(&fixture.remote()).await.expect("fetched")), "one");
}

#[tokio::test]
async fn a_checkout_with_a_missing_changed_or_added_file_is_noticed_and_made_again() {
    let fixture = Fixture::new();
    fs::create_dir(fixture.repo().join("base")).expect("a directory");
    fs::write(fixture.repo().join("base/b.yaml"), "two").expect("a file");
    fixture.commit("one", &[]);
    let damages: [fn(&Path) -> std::io::Result<()>; 5] = [
        |dir| fs::remove_file(dir.join("base/b.yaml")),
        |dir| fs::remove_dir_all(dir.join("base")),
        |dir| fs::write(dir.join("base/b.yaml"), "TWO"),
        |dir| fs::write(dir.join("base/c.yaml"), "three"),
        |dir| {
            fs::remove_file(dir.join("a.yaml")).and_then(|()| fs::remove_dir_all(dir.join("../../repository/objects")))
        },
    ];
    for (number, damage) in damages.iter().enumerate() {
        let checkout = fixture.fetch(&fixture.remote()).await.expect("fetched");
        assert!(checkout.is_intact().await, "before damage {number}");
        // The times of files advance in ticks of up to 10 ms.
        tokio::time::sleep(std::time::Duration::from_millis(20)).await;
        damage(&checkout.dir).expect("damaged");
        assert!(!checkout.is_intact().await, "after damage {number}");
        let again = fixture.fetch(&fixture.remote()).await.expect("fetched");
        assert_eq!(text(&again), "one");
        assert_eq!(fs::read_to_string(again.dir.join("base/b.yaml")).expect("a file"), "two");
        assert!(!again.dir.join("base/c.yaml").exists());
    }
}

#[tokio::test]
async fn a_name_of_both_a_branch_and_a_tag_is_refused_and_a_whole_name_is_found() {
    let fixture = Fixture::new();
    fixture.commit("tagged", &[]);
    fixture.git(&["tag", "main"]);
    fixture.git(&["tag", "v1"]);
    fixture.commit("reviewed", &[]);
    let refused = fixture.fetch(&fixture.remote()).await;
    assert!(matches!(refused, Err(GitError::Ambiguous { .. })), "{refused:?}");
    for (reference, wanted) in
        [("refs/heads/main", "reviewed"), ("", "reviewed"), ("v1", "tagged"), ("refs/tags/main", "tagged")]
    {
        let remote = GitRemote { reference: reference.to_owned(), ..fixture.remote() };
        assert_eq!(text(&fixture.fetch(&remote).await.expect("fetched")), wanted, "{reference}");
    }
}

#[tokio::test]
async fn a_remote_may_have_either_hash_function_and_may_change_it() {
    let fixture = Fixture::new();
    for (format, digits) in [("sha256", 64), ("sha1", 40)] {
        fs::remove_dir_all(fixture.repo().join(".git")).expect("removed");
        fixture.git(&["init", "--quiet", "--initial-branch=main", &format!("--object-format={format}")]);
        let commit = fixture.commit(format, &[]);
        let checkout = fixture.fetch(&fixture.remote()).await.expect("fetched");
        assert_eq!((checkout.commit.len(), &checkout.commit, text(&checkout).as_str()), (digits, &commit, format));
    }
}

#[tokio::test]
async fn a_submodule_or_a_linked_directory_is_never_read_as_empty() {
    for (is_submodule, why) in [(true, "is a git submodule"), (false, "is a link to a directory")] {
        let fixture = Fixture::new();
        for dir in ["site", "moved"] {
            fs::create_dir(fixture.repo().join(dir)).expect("a directory");
            fs::write(fixture.repo().join(dir).join("b.yaml"), "profiles: []").expect("a file");
        }
        let first = fixture.commit("one", &[]);
        if is_submodule {
            fs::create_dir(fixture.repo().join("site/common")).expect("a directory");
            fixture.git(&["update-index", "--add", "--cacheinfo", &format!("160000,{first},site/common")]);
        } else {
            symlink("../moved", fixture.repo().join("site/common")).expect("a link");
        }
        let refusal = async |root: &str| {
            let dir = fixture.fetch(&fixture.remote()).await.expect("fetched").dir;
            let roots = crate::Roots { paths: vec![dir.join(root)], top: Some(dir) };
            match roots.scan().await.expect("scanned").outcome {
                crate::ReadOutcome::Whole(tree) => tree.incomplete().unwrap_or_default(),
                crate::ReadOutcome::Nothing(why) | crate::ReadOutcome::Moving(why) => why,
            }
        };
        fixture.commit("two", &[]);
        let text = refusal("site").await;
        assert!(text.contains("site/common") && text.contains(why), "{text}");
        assert_eq!(refusal("moved").await, "", "it is outside of what the source reads");
        fs::write(fixture.repo().join("site/.seedbedignore"), "common\n").expect("a file");
        fixture.commit("three", &[]);
        assert_eq!(refusal("site").await, "");
    }
}

#[tokio::test]
async fn a_summary_has_the_author_and_a_printable_first_line() {
    let fixture = Fixture::new();
    fixture.commit("a: 1", &[]);
    let message = format!("Größe \u{1b}[2J{}\n\nThe body", "x".repeat(300));
    fixture.git(&["commit", "--quiet", "--amend", "--author=Renée <r@example.org>", "-m", &message]);
    let url = format!("file://{}", fixture.repo().display());
    let remote = GitRemote { url, reference: String::new(), signers: String::new(), user: None };
    let commit = fetch(&remote, &fixture.home()).await.expect("fetched").commit;
    let origin = GitOrigin { remote, access: GitAccess::default(), home: fixture.home() };
    let summary = origin.summary(&commit).await.expect("a summary");
    assert_eq!((summary.author.as_str(), summary.subject.chars().count()), ("Renée", 200));
    assert!(summary.subject.starts_with("Größe \\u{1b}[2Jx"), "{}", summary.subject);
    assert_eq!((summary.at.0 / 1000).to_string(), fixture.git(&["log", "-1", "--format=%ct"]));
    assert_eq!(origin.summary(&"0".repeat(40)).await, None);
}
