//! The server side of websocket upgrades (RFC 6455, section 4.2).

use axum::body::Body;
use axum::extract::Request;
use axum::http::header::{CONNECTION, SEC_WEBSOCKET_ACCEPT, SEC_WEBSOCKET_KEY, SEC_WEBSOCKET_VERSION, UPGRADE};
use axum::http::{HeaderMap, HeaderName, HeaderValue, StatusCode};
use axum::response::Response;

use seedbed_api::{ApiError, Socket, server_socket, websocket_accept};
use seedbed_host::task;

/// Accepts an upgrade request, and runs `talk` with the websocket once it is open.
///
/// # Errors
/// 400 when the request is no upgrade to a websocket.
pub fn accept<F>(mut request: Request, talk: impl FnOnce(Socket) -> F + Send + 'static) -> Result<Response, ApiError>
where
    F: Future<Output = ()> + Send + 'static,
{
    let headers = request.headers();
    let key = headers.get(SEC_WEBSOCKET_KEY).filter(|_| is_upgrade(headers));
    let key = key.ok_or_else(|| ApiError::bad_request("this path needs a websocket upgrade"))?;
    let accepted = websocket_accept(key.as_bytes());
    let upgrade = hyper::upgrade::on(&mut request);
    task::spawn(async move {
        match upgrade.await {
            Ok(connection) => talk(server_socket(connection).await).await,
            Err(error) => tracing::debug!(%error, "a client disconnected before its websocket was open"),
        }
    });
    let mut response = Response::new(Body::empty());
    *response.status_mut() = StatusCode::SWITCHING_PROTOCOLS;
    let headers = response.headers_mut();
    headers.insert(CONNECTION, HeaderValue::from_static("upgrade"));
    headers.insert(UPGRADE, HeaderValue::from_static("websocket"));
    let accepted = HeaderValue::from_str(&accepted).map_err(|cause| ApiError::failed(cause.to_string()))?;
    headers.insert(SEC_WEBSOCKET_ACCEPT, accepted);
    Ok(response)
}

fn is_upgrade(headers: &HeaderMap) -> bool {
    let names = |header: HeaderName, wanted: &str| {
        let values = headers.get_all(header).into_iter().filter_map(|value| value.to_str().ok());
        values.flat_map(|value| value.split(',')).any(|word| word.trim().eq_ignore_ascii_case(wanted))
    };
    names(CONNECTION, "upgrade") && names(UPGRADE, "websocket") && names(SEC_WEBSOCKET_VERSION, "13")
}
