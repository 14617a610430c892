//! Requests to a real LXD or Incus that has only a loopback interface.

use seedbed_kinds::tables::dialect::Product;
use seedbed_test_support::lab::{self, Namespace, Process};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::wire;

/// A server that was started for a test.
pub struct Server {
    _daemon: Process,
    _namespace: Namespace,
    dir: TempDir,
}

impl Server {
    pub fn start(product: Product) -> Self {
        let product = lab::Product(if product == Product::Incus { "incus" } else { "lxd" });
        assert!(product.can_run(), "{} cannot be asked", product.0);
        let (dir, namespace) = (tempfile::tempdir().expect("a scratch directory"), Namespace::create());
        Self { _daemon: product.start(&namespace, &dir.path().join("state"), ""), _namespace: namespace, dir }
    }

    /// The answer to one request, waited for when the server answers with an operation.
    pub fn ask(&self, method: &str, path: &str, body: &Value) -> Value {
        let socket = self.dir.path().join("state/unix.socket");
        match wire::request(&socket, method, path, Some(body).filter(|body| !body.is_null())) {
            Ok((202, operation)) => {
                let wait = format!("/1.0/operations/{}/wait?timeout=60", operation["id"].as_str().expect("an id"));
                json!({"error": self.ask("GET", &wait, &Value::Null)["metadata"]["err"]})
            }
            Ok((..400, metadata)) => json!({"metadata": metadata}),
            Ok((_, error)) => json!({"error": error}),
            Err(_) => json!({"error": "no answer"}),
        }
    }
}
