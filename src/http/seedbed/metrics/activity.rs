//! The metrics of operations, warnings and background loops.

use super::figures::{Figures, Labels, MetricFamily, gauge};
use seedbed_api::{ApiError, OperationClass, WarningStatus};
use seedbed_service::replica::Replica;
use seedbed_service::server::ServerCore;
use seedbed_service::warnings::Warnings;

/// The metrics.
///
/// # Errors
/// When the replica cannot be read.
pub fn families(server: &ServerCore) -> Result<Vec<MetricFamily>, ApiError> {
    let loops = server.replica.loops.all();
    let label = |name: &str| ("loop", name.to_owned());
    let rounds = loops.iter().flat_map(|(name, status)| {
        [("success", status.succeeded), ("error", status.failed)]
            .map(|(word, n)| (vec![label(name), ("result", word.to_owned())], n))
    });
    let failures = loops.iter().map(|(name, status)| (vec![label(name)], f64::from(status.failures_in_a_row)));
    Ok(vec![
        MetricFamily {
            name: "seedbed_loop_rounds",
            help: "The rounds of background loops.",
            figures: Figures::Counter(rounds.collect()),
        },
        gauge("seedbed_loop_failures", "The rounds that have failed since the last success.", failures.collect()),
        gauge("seedbed_operations", "The operations that run on this member.", operations(server)),
        gauge("seedbed_warnings", "The warnings that nobody has acknowledged.", warnings(&server.replica)?),
    ])
}

fn operations(server: &ServerCore) -> Vec<(Labels, f64)> {
    let all = server.operations.list(|_| true);
    let samples = [("task", OperationClass::Task), ("websocket", OperationClass::Websocket)].map(|(word, class)| {
        let running = all.iter().filter(|it| it.class == class && !it.status_code.is_final());
        (vec![("class", word.to_owned())], running.count() as f64)
    });
    samples.into()
}

fn warnings(replica: &Replica) -> Result<Vec<(Labels, f64)>, ApiError> {
    let new: Vec<_> = Warnings::read(replica)?.list().filter(|it| it.status == WarningStatus::New).collect();
    let samples = ["low", "moderate", "high"].map(|severity| {
        (vec![("severity", severity.to_owned())], new.iter().filter(|it| it.severity == severity).count() as f64)
    });
    Ok(samples.into())
}
