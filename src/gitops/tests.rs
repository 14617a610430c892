//! Tests of the follower with real files, links and editors. Polling is off where notifications must be enough.

mod scans;

use std::fs;
use std::io::Write as _;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use tokio::time::timeout;

use super::tree::{GitLock, TreeRead};
use super::{Follower, FollowerEvent, IgnoreScope, ReadOutcome, Roots, SetLoader, Tree, Unfit, WatchTiming, load};
use seedbed_target::Verdict;

/// Time limit for a result that must come.
const TIMEOUT: Duration = Duration::from_secs(90);
/// The wait for a result that must not come: many times the quiet time.
const SILENCE: Duration = Duration::from_millis(600);

/// Notifications only: the first poll is an hour away.
fn by_hints() -> WatchTiming {
    WatchTiming { quiet: Duration::from_millis(60), poll: Duration::from_secs(3600), ..WatchTiming::default() }
}

fn roots(paths: &[PathBuf]) -> Roots {
    Roots { paths: paths.to_vec(), top: None }
}

fn scan(roots: &[PathBuf], top: Option<&Path>) -> TreeRead {
    TreeRead::of(super::tree::scan(
        &Roots { paths: roots.to_vec(), top: top.map(Path::to_owned) },
        IgnoreScope::Enclosing,
        GitLock::Respected,
    ))
}

struct Fixture {
    // Kept because dropping it removes the directory.
    _dir: tempfile::TempDir,
    top: PathBuf,
}

impl Fixture {
    fn new() -> Self {
        let dir = tempfile::tempdir().expect("a directory");
        let top = dir.path().canonicalize().expect("a real path");
        Self { _dir: dir, top }
    }

    fn path(&self, name: &str) -> PathBuf {
        self.top.join(name)
    }

    fn write(&self, name: &str, text: &str) {
        let path = self.path(name);
        fs::create_dir_all(path.parent().expect("a parent")).expect("directories");
        fs::write(path, text).expect("a file");
    }

    fn follow(&self, name: &str) -> Follower {
        Follower::new(roots(&[self.path(name)]), by_hints(), None)
    }
}

/// `name=text` for every file of a tree.
fn shown(tree: &Tree) -> String {
    let sources = tree.roots.iter().flatten();
    let pair =
        |path: &str, text: &str| format!("{}={text}", Path::new(path).file_name().expect("a name").to_string_lossy());
    sources.map(|source| pair(&source.path, &String::from_utf8_lossy(&source.bytes))).collect::<Vec<_>>().join(" ")
}

async fn next(follower: &mut Follower) -> FollowerEvent {
    timeout(TIMEOUT, follower.next()).await.expect("a result")
}

/// The next set, which is reported as good.
async fn loaded(follower: &mut Follower) -> String {
    match next(follower).await {
        FollowerEvent::Load(tree) => {
            follower.took(Verdict::Good);
            shown(&tree)
        }
        other => panic!("expected a set, got {other:?}"),
    }
}

async fn nothing_comes(follower: &mut Follower) {
    if let Ok(round) = timeout(SILENCE, follower.next()).await {
        panic!("expected no result, got {round:?}");
    }
}

#[tokio::test]
async fn the_swap_of_a_mounted_config_map_is_seen_as_one_change() {
    let fixture = Fixture::new();
    for (rev, text) in [("..2026_1", "one"), ("..2026_2", "two")] {
        fixture.write(&format!("site/{rev}/a.yaml"), text);
        fixture.write(&format!("site/{rev}/b.yaml"), text);
    }
    symlink("..2026_1", fixture.path("site/..data")).expect("a link");
    symlink("..data/a.yaml", fixture.path("site/a.yaml")).expect("a link");
    symlink("..data/b.yaml", fixture.path("site/b.yaml")).expect("a link");
    let mut follower = fixture.follow("site");
    assert_eq!(loaded(&mut follower).await, "a.yaml=one b.yaml=one");
    symlink("..2026_2", fixture.path("site/..data_tmp")).expect("a link");
    fs::rename(fixture.path("site/..data_tmp"), fixture.path("site/..data")).expect("renamed");
    fs::remove_dir_all(fixture.path("site/..2026_1")).expect("removed");
    assert_eq!(loaded(&mut follower).await, "a.yaml=two b.yaml=two");
}

#[tokio::test]
async fn a_changed_link_in_the_path_is_seen_and_so_are_edits_behind_it() {
    let fixture = Fixture::new();
    fixture.write("rev-1/site/a.yaml", "one");
    fixture.write("rev-2/site/a.yaml", "two");
    symlink("rev-1", fixture.path("current")).expect("a link");
    let mut follower = fixture.follow("current/site");
    assert_eq!(loaded(&mut follower).await, "a.yaml=one");
    symlink("rev-2", fixture.path("next")).expect("a link");
    fs::rename(fixture.path("next"), fixture.path("current")).expect("renamed");
    assert_eq!(loaded(&mut follower).await, "a.yaml=two");
    fixture.write("rev-2/site/a.yaml", "three");
    assert_eq!(loaded(&mut follower).await, "a.yaml=three");
    fixture.write("rev-1/site/a.yaml", "not watched any more");
    nothing_comes(&mut follower).await;
}

#[tokio::test]
async fn saves_of_editors_are_seen_once_and_their_own_files_never() {
    let fixture = Fixture::new();
    fixture.write("site/a.yaml", "one");
    let mut follower = fixture.follow("site");
    assert_eq!(loaded(&mut follower).await, "a.yaml=one");

    // vim: a swap file, a probe, a backup by renaming, a new file.
    fixture.write("site/.a.yaml.swp", "swap");
    nothing_comes(&mut follower).await;
    fixture.write("site/4913", "");
    fs::remove_file(fixture.path("site/4913")).expect("removed");
    fs::rename(fixture.path("site/a.yaml"), fixture.path("site/a.yaml~")).expect("renamed");
    fixture.write("site/a.yaml", "vim");
    fs::remove_file(fixture.path("site/a.yaml~")).expect("removed");
    assert_eq!(loaded(&mut follower).await, "a.yaml=vim");

    // emacs: a lock that is a link to nowhere, an auto-save, a backup that stays.
    symlink("me@here.1:2", fixture.path("site/.#a.yaml")).expect("a link");
    fixture.write("site/#a.yaml#", "half");
    fixture.write("site/a.yaml~", "vim");
    nothing_comes(&mut follower).await;
    fixture.write("site/.a.yaml.new", "emacs");
    fs::rename(fixture.path("site/.a.yaml.new"), fixture.path("site/a.yaml")).expect("renamed");
    assert_eq!(loaded(&mut follower).await, "a.yaml=emacs");

    let sed = std::process::Command::new("sed").args(["-i", "s/emacs/sed/"]).arg(fixture.path("site/a.yaml")).status();
    assert!(sed.expect("sed runs").success());
    assert_eq!(loaded(&mut follower).await, "a.yaml=sed");
}

#[tokio::test]
async fn a_touch_is_counted_and_not_loaded() {
    let fixture = Fixture::new();
    fixture.write("site/a.yaml", "one");
    let mut follower = fixture.follow("site");
    loaded(&mut follower).await;
    let before = follower.counters();
    fixture.write("site/a.yaml", "one");
    nothing_comes(&mut follower).await;
    let after = follower.counters();
    assert_eq!(after.loads, before.loads);
    assert!(after.unchanged > before.unchanged, "{after:?}: the notification has led to no read");
}

#[tokio::test]
async fn a_tree_is_not_loaded_while_files_still_come_in() {
    // A busy machine makes pauses that look like the end of the writes. The test is repeated then.
    for _ in 0..20 {
        let (shown, pause_max) = written_slowly().await;
        if pause_max < WatchTiming::default().quiet / 2 {
            assert_eq!(shown.matches("=new").count(), 40, "{shown}");
            return;
        }
    }
    panic!("this machine is too busy to write 40 files without a pause");
}

/// What is loaded while 40 files are written, and the longest pause between two of them.
async fn written_slowly() -> (String, Duration) {
    let fixture = Fixture::new();
    fixture.write("site/00.yaml", "old");
    let timing = WatchTiming { quiet: WatchTiming::default().quiet, ..by_hints() };
    let mut follower = Follower::new(roots(&[fixture.path("site")]), timing, None);
    loaded(&mut follower).await;
    let site = fixture.path("site");
    let writer = tokio::spawn(async move {
        let (mut last, mut pause_max) = (Instant::now(), Duration::ZERO);
        for number in 0..40 {
            fs::create_dir_all(site.join(format!("d{}", number % 4))).expect("a directory");
            fs::write(site.join(format!("d{}/{number:02}.yaml", number % 4)), "new").expect("a file");
            pause_max = pause_max.max(last.elapsed());
            last = Instant::now();
            // Longer than the quiet time in all, and into directories that have no watch yet.
            tokio::time::sleep(Duration::from_millis(30)).await;
        }
        pause_max
    });
    let shown = loaded(&mut follower).await;
    (shown, writer.await.expect("written"))
}

#[tokio::test]
async fn a_checkout_is_not_loaded_while_git_holds_its_lock() {
    let fixture = Fixture::new();
    fixture.write("repo/.git/HEAD", "ref: refs/heads/main");
    fixture.write("repo/site/a.yaml", "one");
    let mut follower = fixture.follow("repo/site");
    assert_eq!(loaded(&mut follower).await, "a.yaml=one");
    fixture.write("repo/.git/index.lock", "");
    fixture.write("repo/site/a.yaml", "half");
    nothing_comes(&mut follower).await;
    fixture.write("repo/site/a.yaml", "whole");
    fs::remove_file(fixture.path("repo/.git/index.lock")).expect("removed");
    assert_eq!(loaded(&mut follower).await, "a.yaml=whole");
}

#[tokio::test]
async fn a_checkout_is_not_loaded_while_an_operation_of_git_is_open_and_stalls_after_the_limit() {
    for marker in
        ["rebase-merge", "rebase-apply", "MERGE_HEAD", "CHERRY_PICK_HEAD", "REVERT_HEAD", "sequencer", "BISECT_START"]
    {
        let fixture = Fixture::new();
        fixture.write("repo/site/a.yaml", "half");
        let marker = format!("repo/.git/{marker}");
        fixture.write(&marker, "");
        let mut follower = fixture.follow("repo/site");
        nothing_comes(&mut follower).await;

        let file = fs::File::open(fixture.path(&marker)).expect("the marker");
        file.set_modified(std::time::UNIX_EPOCH).expect("a time");
        let FollowerEvent::Nothing(why) = next(&mut follower).await else { panic!("{marker} does not stall") };
        assert!(why.contains("has been open for more than 60 s") && follower.is_unsettled(), "{why}");

        fs::remove_file(fixture.path(&marker)).expect("removed");
        fixture.write("repo/site/a.yaml", "whole");
        assert_eq!(loaded(&mut follower).await, "a.yaml=whole");
    }
}

#[tokio::test]
async fn a_file_is_not_loaded_while_it_is_open_for_writing() {
    let fixture = Fixture::new();
    fixture.write("site/a.yaml", "");
    let mut follower = fixture.follow("site");
    // The first is opened before the directory is watched, and the second afterwards.
    for text in ["first", "second"] {
        let mut file = fs::File::create(fixture.path("site/a.yaml")).expect("a file");
        file.write_all(text.as_bytes()).expect("written");
        nothing_comes(&mut follower).await;
        file.write_all(b" whole").expect("written");
        drop(file);
        assert_eq!(loaded(&mut follower).await, format!("a.yaml={text} whole"));
    }
}

#[tokio::test]
async fn a_directory_that_vanishes_or_empties_is_reported_once_and_never_loaded() {
    let fixture = Fixture::new();
    fixture.write("site/a.yaml", "one");
    let mut follower = fixture.follow("site");
    loaded(&mut follower).await;
    fs::rename(fixture.path("site"), fixture.path("elsewhere")).expect("renamed");
    let FollowerEvent::Nothing(why) = next(&mut follower).await else { panic!("nothing is there to load") };
    assert_eq!(why, format!("`{}` is not there", fixture.path("site").display()));
    nothing_comes(&mut follower).await;
    fs::rename(fixture.path("elsewhere"), fixture.path("site")).expect("renamed");
    assert!(matches!(next(&mut follower).await, FollowerEvent::Unchanged(_)));
    fs::remove_file(fixture.path("site/a.yaml")).expect("removed");
    let FollowerEvent::Nothing(why) = next(&mut follower).await else { panic!("an empty set must not be loaded") };
    assert!(why.contains("contains no manifest"), "{why}");
}

#[tokio::test]
async fn a_directory_that_is_replaced_by_another_of_its_name_is_watched_anew() {
    let fixture = Fixture::new();
    fixture.write("site/conf/a.yaml", "one");
    let mut follower = fixture.follow("site");
    loaded(&mut follower).await;
    for text in ["two", "three"] {
        fs::remove_dir_all(fixture.path("site/conf")).expect("removed");
        fixture.write("site/conf/a.yaml", text);
        assert_eq!(loaded(&mut follower).await, format!("a.yaml={text}"));
    }
    fixture.write("site/conf/a.yaml", "four");
    assert_eq!(loaded(&mut follower).await, "a.yaml=four");
}

#[tokio::test]
async fn a_single_file_and_its_replacement_are_followed() {
    let fixture = Fixture::new();
    fixture.write("a.yaml", "one");
    let mut follower = fixture.follow("a.yaml");
    assert_eq!(loaded(&mut follower).await, "a.yaml=one");
    fixture.write("new", "two");
    fs::rename(fixture.path("new"), fixture.path("a.yaml")).expect("renamed");
    assert_eq!(loaded(&mut follower).await, "a.yaml=two");
}

#[tokio::test]
async fn polling_goes_on_without_notifications() {
    let fixture = Fixture::new();
    fixture.write("site/a.yaml", "one");
    let timing = WatchTiming { poll: Duration::from_millis(100), ..by_hints() };
    let mut follower = Follower::new(roots(&[fixture.path("site")]), timing, None);
    loaded(&mut follower).await;
    // No content changes and no event comes: only the number of reads shows the polls.
    let before = follower.counters().reads;
    nothing_comes(&mut follower).await;
    assert!(follower.counters().reads >= before + 3, "{:?}", follower.counters());
}

#[tokio::test]
async fn an_edit_reads_only_its_file_and_every_other_change_reads_all() {
    let fixture = Fixture::new();
    fixture.write("site/a.yaml", "1");
    fixture.write("outside/b", "1");
    // A write through this link raises no notification in the watched directory.
    fs::hard_link(fixture.path("outside/b"), fixture.path("site/b.yaml")).expect("a link");
    let (mut edits, mut whole) = (fixture.follow("site").reading_only_edits(true), fixture.follow("site"));
    assert_eq!([loaded(&mut edits).await, loaded(&mut whole).await], ["a.yaml=1 b.yaml=1"; 2]);
    fixture.write("site/a.yaml", "longer");
    let [FollowerEvent::Load(one), FollowerEvent::Load(other)] = [next(&mut edits).await, next(&mut whole).await]
    else {
        panic!("no set");
    };
    assert_eq!((one.digest, one.roots), (other.digest, other.roots));
    [&mut edits, &mut whole].into_iter().for_each(|it| it.took(Verdict::Good));

    fixture.write("outside/b", "2");
    fixture.write("site/a.yaml", "2");
    assert_eq!(loaded(&mut whole).await, "a.yaml=2 b.yaml=2");
    assert_eq!(loaded(&mut edits).await, "a.yaml=2 b.yaml=1");
    edits.request_round();
    assert_eq!(loaded(&mut edits).await, "a.yaml=2 b.yaml=2");
    fixture.write("outside/b", "3");
    fixture.write("site/c.yaml", "3");
    assert_eq!(loaded(&mut edits).await, "a.yaml=2 b.yaml=3 c.yaml=3");
    fs::remove_file(fixture.path("site/a.yaml")).expect("removed");
    assert_eq!(loaded(&mut edits).await, "b.yaml=3 c.yaml=3");
}

#[tokio::test]
async fn constant_edits_do_not_postpone_the_read_of_all_files() {
    let fixture = Fixture::new();
    fixture.write("site/a.yaml", "0");
    fixture.write("outside/b", "old");
    fs::hard_link(fixture.path("outside/b"), fixture.path("site/b.yaml")).expect("a link");
    let timing = WatchTiming { poll: Duration::from_secs(1), ..by_hints() };
    let mut follower = Follower::new(roots(&[fixture.path("site")]), timing, None).reading_only_edits(true);
    let mut edits = 0;
    while loaded(&mut follower).await.ends_with("b.yaml=old") {
        edits += 1;
        assert!(timing.quiet * edits < 3 * timing.poll, "the unreported write was not found");
        fixture.write("outside/b", "new");
        fixture.write("site/a.yaml", &edits.to_string());
    }
}

#[test]
fn a_file_system_that_hangs_ends_each_read_with_the_limit() {
    let fixture = Fixture::new();
    fixture.write("site/a.yaml", "profiles: [{name: web}]");
    let ReadOutcome::Whole(tree) = scan(&[fixture.path("site")], None).outcome else { panic!("no tree") };
    let loader = SetLoader::of_source(&Default::default(), &fixture.path("site"));
    let mut builder = tokio::runtime::Builder::new_current_thread();
    let runtime = builder.enable_time().start_paused(true).max_blocking_threads(1).build().expect("a runtime");
    // The only thread for file operations does not return.
    let (_release, held) = std::sync::mpsc::channel::<()>();
    runtime.spawn_blocking(move || held.recv());
    runtime.spawn(async {
        loop {
            tokio::time::advance(Duration::from_secs(1)).await;
        }
    });
    runtime.block_on(async {
        let why = loader.read(GitLock::Respected).await.expect_err("a limit").to_string();
        assert_eq!(why, "its file system did not answer within 60 s");
        assert!(matches!(fixture.follow("site").next().await, FollowerEvent::Nothing(same) if same == why));
        let digest = tree.digest.clone();
        let set = loader.complete(load(tree, &loader.recipe).into(), digest, &mut Default::default()).await;
        assert!(matches!(set, Err(Unfit::Incomplete(why)) if why.ends_with("were not read within 60 s")));
    });
}
