//! The origin of a request, for the audit log. It is a task-local value, so that it need not be passed through all
//! functions between the connection and the log. Work that outlives its request has none.

use hyper::HeaderMap;

use seedbed_model::{Command, Origin, decode};

/// The header with the origin of a forwarded request.
pub const HEADER: &str = "x-seedbed-origin";

tokio::task_local! {
    static ORIGIN: Origin;
}

/// Runs `work` with this origin.
pub async fn within<F: Future>(origin: Origin, work: F) -> F::Output {
    ORIGIN.scope(origin, work).await
}

/// The origin of the current request.
pub fn now() -> Option<Origin> {
    ORIGIN.try_with(Clone::clone).ok().filter(|origin| *origin != Origin::default())
}

/// Adds the origin of the current request to a command that has none.
pub fn with_origin(command: Command) -> Command {
    match command {
        Command::Write(mut write) => {
            write.origin = write.origin.or_else(now);
            Command::Write(write)
        }
        Command::Report(report) => Command::Report(report),
    }
}

/// The value of [`HEADER`] for forwarding the current request.
pub fn header() -> Option<String> {
    serde_json::to_string(&now()?).ok().filter(|text| text.is_ascii())
}

/// The origin in the headers of a forwarded request.
pub fn from_headers(headers: &HeaderMap) -> Option<Origin> {
    decode::text(headers.get(HEADER)?.to_str().ok()?).ok()
}
