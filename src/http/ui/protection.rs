//! Keeps other sites away from the page. Browsers send a client certificate with any request, whoever caused it, so the
//! attributes of the cookie are not enough.

use axum::http::header::UPGRADE;
use axum::http::request::Parts;
use axum::http::{HeaderValue, Method, StatusCode};
use axum::response::Response;

use seedbed_api::ApiError;

const POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; \
                      form-action 'self'; base-uri 'none'; frame-ancestors 'none'";

const HEADERS: [(&str, &str); 6] = [
    ("content-security-policy", POLICY),
    ("x-content-type-options", "nosniff"),
    // With `no-referrer` browsers would hide the origin of forms, too.
    ("referrer-policy", "same-origin"),
    ("cross-origin-opener-policy", "same-origin"),
    ("cross-origin-resource-policy", "same-origin"),
    ("cache-control", "no-store"),
];

/// Refuses all that another site can cause, except following a link.
///
/// # Errors
/// 403, also for a form that does not say where it comes from, and for methods that no page uses.
pub fn check(head: &Parts) -> Result<(), ApiError> {
    let is_own = header(head, "origin").eq_ignore_ascii_case(&format!("https://{}", header(head, "host")));
    let is_allowed = match head.method {
        // Any site can open a websocket, and read from it.
        _ if head.headers.contains_key(UPGRADE) && !is_own => false,
        Method::GET | Method::HEAD => {
            !matches!(header(head, "sec-fetch-site"), "cross-site" | "same-site")
                || header(head, "sec-fetch-dest") == "document"
        }
        Method::POST => is_own,
        _ => false,
    };
    if is_allowed { Ok(()) } else { Err(ApiError::forbidden_because("the request does not come from this page")) }
}

fn header<'a>(head: &'a Parts, name: &str) -> &'a str {
    head.headers.get(name).and_then(|value| value.to_str().ok()).unwrap_or_default()
}

/// Adds the headers of every response.
pub fn protected(mut response: Response) -> Response {
    for (name, value) in HEADERS {
        response.headers_mut().insert(name, HeaderValue::from_static(value));
    }
    // A confirmation shows that the cluster is still reached only if its connection is newer than the apply.
    if ![StatusCode::FORBIDDEN, StatusCode::SWITCHING_PROTOCOLS].contains(&response.status()) {
        response.headers_mut().insert("connection", HeaderValue::from_static("close"));
    }
    response
}
