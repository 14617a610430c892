//! Spans in the JSON encoding of OTLP, the protocol of OpenTelemetry.

use serde_json::{Value, json};
use tokio::time::Instant;
use uuid::Uuid;

use seedbed_model::{MemberName, Timestamp};

const KIND_INTERNAL: u8 = 1;
const STATUS_ERROR: u8 = 2;

/// A piece of work with its parts.
pub struct TraceSpan {
    pub name: String,
    pub start: Instant,
    pub end: Instant,
    pub attributes: Vec<(&'static str, String)>,
    /// Why it has failed.
    pub error: Option<String>,
    pub children: Vec<TraceSpan>,
}

impl TraceSpan {
    /// Work that has succeeded.
    pub fn new(name: &str, start: Instant, end: Instant) -> Self {
        Self { name: name.to_owned(), start, end, attributes: Vec::new(), error: None, children: Vec::new() }
    }

    /// Adds a part. The whole lasts as long, and fails with it.
    pub fn push(&mut self, child: Self) {
        self.end = self.end.max(child.end);
        self.error = self.error.take().or_else(|| child.error.clone());
        self.children.push(child);
    }
}

/// What the spans of one trace share.
pub struct Trace {
    pub id: Uuid,
    /// The member that has measured them.
    pub member: MemberName,
    /// One moment by both clocks. Spans are measured by the one that never jumps.
    pub anchor: (Instant, Timestamp),
}

impl Trace {
    /// The body of an export request.
    pub fn encode(&self, root: &TraceSpan) -> Value {
        let mut spans = Vec::new();
        self.flatten(root, "", &mut spans);
        let resource = attributes(&[
            ("service.name", "seedbed".to_owned()),
            ("service.version", env!("CARGO_PKG_VERSION").to_owned()),
            ("service.instance.id", self.member.to_string()),
        ]);
        let scope = json!({"scope": {"name": "seedbed"}, "spans": spans});
        json!({"resourceSpans": [{"resource": {"attributes": resource}, "scopeSpans": [scope]}]})
    }

    fn flatten(&self, span: &TraceSpan, parent: &str, spans: &mut Vec<Value>) {
        let id = format!("{:016x}", Uuid::new_v4().as_u64_pair().1);
        let status = span.error.as_ref().map_or_else(|| json!({}), |why| json!({"code": STATUS_ERROR, "message": why}));
        spans.push(json!({
            "traceId": self.id.simple().to_string(),
            "spanId": id,
            "parentSpanId": parent,
            "name": span.name,
            "kind": KIND_INTERNAL,
            "startTimeUnixNano": self.unix_ns(span.start).to_string(),
            "endTimeUnixNano": self.unix_ns(span.end).to_string(),
            "attributes": attributes(&span.attributes),
            "status": status,
        }));
        span.children.iter().for_each(|child| self.flatten(child, &id, spans));
    }

    fn unix_ns(&self, at: Instant) -> u128 {
        let (instant, time) = self.anchor;
        let (after, before) = (at.saturating_duration_since(instant), instant.saturating_duration_since(at));
        (u128::from(time.0.unsigned_abs()) * 1_000_000 + after.as_nanos()).saturating_sub(before.as_nanos())
    }
}

fn attributes(pairs: &[(&'static str, String)]) -> Value {
    pairs.iter().map(|(key, value)| json!({"key": key, "value": {"stringValue": value}})).collect()
}
