//! Tests of one read of a tree: its digest, the files that it leaves out, and its links.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::Path;

use super::{Fixture, scan, shown};
use crate::{ReadOutcome, Recipe, load};
use seedbed_manifest::walk::is_temporary;

#[test]
fn names_and_contents_make_the_digest_and_times_do_not() {
    let fixture = Fixture::new();
    let digest = |name: &str| match scan(&[fixture.path(name)], None).outcome {
        ReadOutcome::Whole(tree) => tree.digest,
        other => panic!("{other:?}"),
    };
    fixture.write("one/ab.yaml", "c");
    fixture.write("two/ab.yaml", "c");
    fixture.write("two/notes.txt", "not a manifest");
    fixture.write("three/a.yaml", "bc");
    fixture.write("four/x/ab.yaml", "c");
    assert_eq!(digest("one"), digest("two"));
    assert_ne!(digest("one"), digest("three"));
    assert_ne!(digest("one"), digest("four"));
}

#[test]
fn a_file_that_is_no_text_is_a_finding_and_keeps_its_place_in_the_digest() {
    let fixture = Fixture::new();
    fs::create_dir_all(fixture.path("site")).expect("a directory");
    fs::write(fixture.path("site/a.yaml"), b"caf\xe9").expect("a file");
    let ReadOutcome::Whole(tree) = scan(&[fixture.path("site")], None).outcome else { panic!("no tree") };
    let findings = load(tree, &Recipe::default()).findings;
    let reported: Vec<_> = findings.iter().map(|it| (it.code.as_str(), it.is_error())).collect();
    assert_eq!(reported.first(), Some(&("SB002", true)), "{reported:?}");
}

#[test]
fn temporary_names_are_known() {
    for name in [".a.yaml.swp", "a.yaml~", ".#a.yaml", "4913", ".git", "a.tmp", "..data", "..2026_1", "#a.yaml#"] {
        assert!(is_temporary(name), "{name}");
    }
    for name in ["a.yaml", "site", "49131", "a.git"] {
        assert!(!is_temporary(name), "{name}");
    }
}

#[test]
fn files_in_a_seedbedignore_are_not_read() {
    let fixture = Fixture::new();
    for name in ["site/a.yaml", "site/k8s.yaml", "site/drafts/d.yaml", "site/sub/b.yaml", "site/sub/keep.yaml"] {
        fixture.write(name, "x");
    }
    fixture.write("site/.seedbedignore", "k8s.yaml\ndrafts/\nsub/*\n");
    fixture.write("site/sub/.seedbedignore", "!keep.yaml\n");
    let read = || match scan(&[fixture.path("site")], None).outcome {
        ReadOutcome::Whole(tree) => tree
            .roots
            .iter()
            .flatten()
            .map(|source| source.path.replace(&format!("{}/", fixture.top.display()), ""))
            .collect::<Vec<_>>()
            .join(" "),
        other => format!("{other:?}"),
    };
    assert_eq!(read(), "site/a.yaml site/sub/keep.yaml");
    fixture.write("site/.seedbedignore", "{a\n");
    assert!(read().starts_with("Nothing"), "a pattern that cannot be read lets nothing in");
}

#[test]
fn links_are_followed_below_the_root_and_nowhere_else() {
    let fixture = Fixture::new();
    fixture.write("site/a.yaml", "inside");
    fixture.write("site/.git/config", "token");
    fixture.write("shadow", "root:$6$hash");
    fixture.write("base/b.yaml", "base");
    let read = |top: Option<&Path>| match scan(&[fixture.path("site")], top).outcome {
        ReadOutcome::Whole(tree) => shown(&tree),
        ReadOutcome::Moving(why) | ReadOutcome::Nothing(why) => why,
    };
    let link = |target: &str| {
        let _absent = fs::remove_file(fixture.path("site/x.yaml"));
        symlink(target, fixture.path("site/x.yaml")).expect("a link");
    };
    for (target, why) in [
        ("/dev/zero", "leads out of"),
        ("../shadow", "leads out of"),
        ("/proc/self/environ", "leads out of"),
        (".git/config", "`.git`, which is not read"),
    ] {
        link(target);
        let result = read(None);
        assert!(result.contains(why) && result.contains("x.yaml"), "{target}: {result}");
        assert!(!result.contains("hash") && !result.contains("token"), "{result}");
    }
    link("a.yaml");
    assert_eq!(read(None), "a.yaml=inside x.yaml=inside");
    link("../base/b.yaml");
    assert_eq!(read(Some(&fixture.top)), "a.yaml=inside x.yaml=base", "links may lead anywhere below the top");
    fs::remove_file(fixture.path("site/x.yaml")).expect("removed");
    symlink("../shadow", fixture.path("site/.seedbedignore")).expect("a link");
    let result = read(None);
    assert!(result.contains("leads out of") && !result.contains("hash"), "{result}");
}

#[test]
fn a_root_of_a_source_does_not_lead_out_of_it() {
    let fixture = Fixture::new();
    fixture.write("other/a.yaml", "secret");
    fixture.write("site/base/a.yaml", "x");
    symlink(fixture.path("other"), fixture.path("site/prod")).expect("a link");
    symlink(fixture.path("other/a.yaml"), fixture.path("site/b.yaml")).expect("a link");
    for name in ["prod", "b.yaml"] {
        let seen = scan(&[fixture.path("site/base"), fixture.path("site").join(name)], Some(&fixture.path("site")));
        let ReadOutcome::Nothing(why) = seen.outcome else { panic!("{name} was read") };
        assert!(why.contains("leads out of"), "{why}");
    }
    let own = scan(&[fixture.path("site/b.yaml")], Some(&fixture.path("site/b.yaml")));
    assert!(matches!(own.outcome, ReadOutcome::Nothing(_)), "a link must not widen what a source may read");
}

#[test]
fn a_file_without_end_is_not_read_to_its_end() {
    let fixture = Fixture::new();
    let path = fixture.path("site/a.yaml");
    fs::create_dir_all(fixture.path("site")).expect("a directory");
    fs::File::create(&path).expect("a file").set_len(300 << 20).expect("a sparse file");
    let ReadOutcome::Nothing(why) = scan(&[fixture.path("site")], None).outcome else { panic!("it was read") };
    assert_eq!(why, "the manifests are larger than 64 MiB together");
}
