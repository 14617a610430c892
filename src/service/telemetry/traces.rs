//! Traces of applies for an OpenTelemetry collector. An apply never waits for it, and never fails by it.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::Semaphore;
use tokio::time::Instant;
use uuid::Uuid;

use super::otlp::{Trace, TraceSpan};
use super::rollout;
use crate::replica::Replica;
use seedbed_api::ApiError;
use seedbed_client::ExternalServer;
use seedbed_host::task;
use seedbed_model::{Key, Revision};

/// How many traces may be open. Further ones are dropped.
const OPEN_MAX: usize = 64;

/// How many objects of an apply get spans.
const OBJECTS_MAX: usize = 500;

/// The time limit of the collector.
const EXPORT_LIMIT: Duration = Duration::from_secs(10);

/// Sends traces to a collector.
#[derive(Clone)]
pub struct TraceExporter {
    collector: Arc<ExternalServer>,
    open: Arc<Semaphore>,
}

/// An apply that has just been committed or refused.
pub struct TracedApply<'a> {
    /// The caller in the audit log.
    pub by: &'a str,
    pub begun: Instant,
    /// When the plan was ready; `None` if there was none.
    pub planned: Option<Instant>,
    /// The entry and its objects.
    pub outcome: Result<(Revision, &'a [Key]), &'a ApiError>,
}

impl TraceExporter {
    /// An exporter to the collector with this base address for OTLP over HTTP.
    ///
    /// # Errors
    /// Why the address cannot be used. The text does not repeat it: it may hold a token.
    pub fn new(endpoint: &str) -> Result<Self, String> {
        if !(endpoint.starts_with("http://") || endpoint.starts_with("https://")) || endpoint.contains(['@', '?', '#'])
        {
            return Err("it must begin with http:// or https://, and have no user and no query".to_owned());
        }
        let url = format!("{}/v1/traces", endpoint.trim_end_matches('/'));
        let collector = ExternalServer::new(&url, "").map_err(|error| error.to_string())?;
        Ok(Self { collector: Arc::new(collector), open: Arc::new(Semaphore::new(OPEN_MAX)) })
    }

    /// Follows the rollout in the background, and then exports the trace.
    pub fn record(&self, replica: &Replica, apply: &TracedApply<'_>) {
        let Ok(permit) = Arc::clone(&self.open).try_acquire_owned() else {
            tracing::warn!("an apply is not traced: {OPEN_MAX} earlier traces are still open");
            return;
        };
        let now = Instant::now();
        let trace = Trace { id: Uuid::new_v4(), member: replica.node().name.clone(), anchor: (now, replica.now()) };
        let keys = apply.outcome.map_or(Vec::new(), |(_, keys)| keys.iter().take(OBJECTS_MAX).cloned().collect());
        let (mut root, store, collector) = (apply.span(now), replica.store(), Arc::clone(&self.collector));
        task::spawn(async move {
            for span in rollout::spans(store, keys, now).await {
                root.push(span);
            }
            let (headers, body) = ([("content-type", "application/json".to_owned())], trace.encode(&root).to_string());
            match collector.post(&headers, &body, EXPORT_LIMIT).await {
                Ok(()) => tracing::info!(trace_id = %trace.id.simple(), "the trace of an apply was exported"),
                Err(error) => tracing::warn!(%error, "the trace of an apply is lost"),
            }
            drop(permit);
        });
    }
}

impl fmt::Debug for TraceExporter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "TraceExporter({})", self.collector)
    }
}

impl TracedApply<'_> {
    fn span(&self, now: Instant) -> TraceSpan {
        let mut root = TraceSpan::new("apply", self.begun, now);
        root.attributes.push(("seedbed.by", self.by.to_owned()));
        if let Ok((revision, keys)) = self.outcome {
            root.attributes.extend([
                ("seedbed.revision", revision.to_string()),
                ("seedbed.objects", keys.len().to_string()),
                ("seedbed.objects_untraced", keys.len().saturating_sub(OBJECTS_MAX).to_string()),
            ]);
        }
        let last = match self.planned {
            Some(planned) => {
                root.push(TraceSpan::new("plan", self.begun, planned));
                TraceSpan::new("commit", planned, now)
            }
            None => TraceSpan::new("plan", self.begun, now),
        };
        root.push(TraceSpan { error: self.outcome.err().map(|error| error.message.clone()), ..last });
        root
    }
}
