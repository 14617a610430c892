//! Routes read requests and write responses. Other code decides and commits.

use super::{Source, imports, planted};

/// What routes may use of `service::commit`: checks and waits, which write nothing.
const READ_ONLY: [&str; 4] = ["host_check", "level_check", "removal_check", "settle"];

pub(super) fn http_commits_nothing(source: &Source) -> Vec<String> {
    if !source.path.starts_with("src/http/") && !source.path.contains("/routes") {
        return Vec::new();
    }
    let committing = imports(source).into_iter().filter(|import| can_commit(&import.segments));
    committing.map(|import| source.fault(import.at, "a route commits: move the decision out of it")).collect()
}

fn can_commit(path: &[String]) -> bool {
    let has = |name: &str| path.iter().any(|segment| segment == name);
    has("service") && (has("commit") || has("commit_once")) && !READ_ONLY.into_iter().any(has)
}

#[test]
fn a_route_that_commits_is_caught() {
    for (text, count) in [
        ("use seedbed_service::commit::{commit_changes, submit};", 2),
        ("use seedbed_service::commit;", 1),
        ("fn f() { seedbed_service::commit_once(); }", 1),
        ("use seedbed_service::commit::host_check::check_here;", 0),
    ] {
        for route in ["src/http/lxd/root.rs", "src/gitops-member/routes.rs"] {
            assert_eq!(planted(http_commits_nothing, route, text), count, "{text}");
        }
        assert_eq!(planted(http_commits_nothing, "src/gitops-member/requests.rs", text), 0, "{text}");
    }
}
