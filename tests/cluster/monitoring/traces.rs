//! Traces of applies, as a collector gets them.

use std::io::{Read as _, Write as _};
use std::net::TcpListener;

use serde_json::Value;

use crate::images::server::{head, listen};
use crate::lab::{self, wait_for};
use crate::terminal::{TIMEOUT, apply_with_a_fault};

/// The spans of the next trace that names this object. None of them may be about `untraced`.
fn spans_about(collector: &TcpListener, object: &str) -> Vec<Value> {
    let mut body = String::new();
    wait_for(&format!("a trace of {object}"), TIMEOUT, || {
        let Ok((mut stream, _)) = collector.accept() else { return false };
        let request = head(&mut stream).expect("a request");
        assert!(request.starts_with("POST /v1/traces ") && request.contains("application/json"), "{request}");
        let length = request.lines().find_map(|line| line.strip_prefix("content-length: ")?.parse::<usize>().ok());
        let mut bytes = vec![0; length.expect("a length")];
        stream.read_exact(&mut bytes).expect("a body");
        let _it_may_have_given_up = stream.write_all(b"HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n");
        body = String::from_utf8(bytes).expect("text");
        assert!(!body.contains("profile/untraced") && !body.contains("sekret"), "{body}");
        body.contains(object)
    });
    let trace: Value = serde_json::from_str(&body).expect("JSON");
    trace["resourceSpans"][0]["scopeSpans"][0]["spans"].as_array().expect("spans").clone()
}

/// The names of a span and of all below it, with `!` for an error. Each must lie within its parent.
fn tree(span: &Value, all: &[Value]) -> String {
    let mut text =
        span["name"].as_str().expect("a name").to_owned() + if span["status"]["code"] == 2 { "!" } else { "" };
    assert_eq!([&span["traceId"], &span["spanId"]].map(|id| id.as_str().map(str::len)), [Some(32), Some(16)]);
    for child in all.iter().filter(|it| it["parentSpanId"] == span["spanId"] && it["traceId"] == span["traceId"]) {
        let (start, end) = ("startTimeUnixNano", "endTimeUnixNano");
        let times = [&span[start], &child[start], &child[end], &span[end]];
        assert!(times.map(|time| time.as_str().expect("nanoseconds")).is_sorted(), "{child} in {span}");
        text.push_str(&format!(" ({})", tree(child, all)));
    }
    text
}

#[test]
fn an_apply_is_traced_down_to_each_member_where_a_collector_is_named() {
    lab::with(&["10.93.0.1", "10.93.0.2"], |lab| {
        let collector = listen(&lab.nodes[0].space);
        lab.nodes[0].start_with(&["--otlp-endpoint", "http://10.93.0.1:443"]);
        lab.nodes[1].start();
        let members = lab.list(&["node1", "node2"]);
        lab.nodes.iter().for_each(lab::Node::wait_ready);
        for node in &lab.nodes {
            node.run_ok(&["init", "--preseed", &members]);
        }
        lab.nodes[0].wait_members(2, "Online");
        let profile = |name: &str| lab.write("profile.yaml", &format!("profiles: [{{name: {name}}}]"));
        lab.nodes[1].run_ok(&["apply", &profile("untraced")]);

        apply_with_a_fault(lab);
        let spans = spans_about(&collector, "network/br7");
        let expected = "apply! (plan) (commit) (converge network! (reconcile on node1) (reconcile on node2!)) \
            (converge storage-pool (reconcile on node1) (reconcile on node2))";
        assert_eq!(tree(&spans[0], &spans), expected);

        lab.nodes[0].run_exit(&["plan", &profile("saved"), "--save", "later"], 2);
        lab.nodes[0].run_ok(&["apply", "--plan", "later"]);
        let spans = spans_about(&collector, "profile/saved");
        assert_eq!(tree(&spans[0], &spans), "apply (plan) (commit) (converge profile)");

        drop(collector);
        lab.nodes[0].run_ok(&["apply", &profile("unheard")]);
        wait_for("a warning", TIMEOUT, || lab.nodes[0].log().contains("the trace of an apply is lost"));
    });
}
