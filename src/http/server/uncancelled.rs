//! Middleware that completes writes even when the client closes its connection. Otherwise a handler could stop halfway,
//! for instance after a port was opened and before its address was stored.

use axum::extract::Request;
use axum::http::Method;
use axum::middleware::Next;
use axum::response::{IntoResponse as _, Response};

use seedbed_api::{ApiError, internal};
use seedbed_host::task;
use seedbed_model::HintReader;
use seedbed_service::peers::request_origin;

/// Runs a write in a task of its own, which survives the connection.
pub async fn run_to_end(request: Request, next: Next) -> Response {
    let reads = matches!(*request.method(), Method::GET | Method::HEAD);
    // Raft retries its calls itself.
    if reads || request.uri().path().starts_with(internal::RAFT) {
        return next.run(request).await;
    }
    let origin = request_origin::now().unwrap_or_default();
    let answer = HintReader::current().within(next.run(request));
    match task::spawn(request_origin::within(origin, answer)).await {
        Ok(response) => response,
        Err(_) => ApiError::unavailable("the daemon is shutting down").into_response(),
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use axum::Router;
    use axum::body::Body;
    use axum::middleware::from_fn;
    use axum::routing::get;
    use tokio::sync::mpsc;
    use tower::ServiceExt as _;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_change_is_made_although_its_caller_has_hung_up() {
        for (method, ends) in [(Method::POST, true), (Method::GET, false)] {
            let (sender, mut ended) = mpsc::unbounded_channel();
            let work = move || {
                let sender = sender.clone();
                async move {
                    tokio::time::sleep(Duration::from_millis(50)).await;
                    sender.send(()).expect("a receiver");
                }
            };
            let router = Router::new().route("/", get(work.clone()).post(work)).layer(from_fn(run_to_end));
            let request = Request::builder().method(&method).uri("/").body(Body::empty()).expect("a request");
            let answer = tokio::time::timeout(Duration::from_millis(10), router.oneshot(request)).await;
            assert!(answer.is_err(), "{method}: too fast");
            assert_eq!(ended.recv().await.is_some(), ends, "{method}");
        }
    }
}
