//! The packaged unit of the controller, under a real systemd.

use seedbed_test_support::repository_file;

use crate::server::{assert_has, with};

#[test]
fn an_apply_of_the_packaged_unit_is_rolled_back() {
    with(|server| {
        let shown = server.sh(&repository_file("tests/remote/run-unit").display().to_string());
        assert_has(&shown, &["Result=success"]);
        assert!(!shown.contains("cannot be rolled back"), "{shown}");
        assert_eq!(server.get("/1.0/profiles/web")["config"]["limits.cpu"], "1", "{shown}");
    });
}
