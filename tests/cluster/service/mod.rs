//! Files, health checks, order, counts and rollbacks. A simulated container answers on a port with its file `/ports/PORT`.

mod database;
mod drill;
mod files;
mod health;
mod judgments;
mod kept;
mod loading;
mod order;
mod rollback;
mod secrets;
mod tutorial;
mod verdict;

use crate::interplay::import_images;
use crate::lab::{Lab, with_simulated};

/// One simulated server with the image `box`.
fn with_image(test: impl FnOnce(&Lab)) {
    with_simulated(|lab| {
        import_images(lab, &["box", "crate"]);
        test(lab);
    });
}

/// The fields of an instance that answers its health check with this status.
fn answering(status: u16) -> String {
    format!(
        r#"image: box, state: running, files: {{/ports/80: {{content: "HTTP/1.1 {status} Status\r\n\r\n"}}}},
  health: {{http: {{path: /ready}}, interval: 1s, failures: 1, grace: 0s}}"#
    )
}

/// The text of a file, as `INSTANCE/PATH`.
#[track_caller]
fn pull(lab: &Lab, file: &str) -> String {
    lab.sh(0, &format!("seedbed file pull {file} -"), &[])
}
