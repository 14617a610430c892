//! Responses in LXD's envelope.

use axum::body::Body;
use axum::http::header::{CONTENT_TYPE, ETAG, LOCATION};
use axum::http::{HeaderValue, StatusCode};
use axum::response::{IntoResponse, Response};
use serde::Serialize;
use serde_json::{Value, json};

use super::filter::ObjectFilter;
use super::query::RequestQuery;
use seedbed_api::{ApiError, Envelope, Operation, paths};
use seedbed_service::peers::connections::PeerResponse;
use seedbed_service::peers::headers;
use seedbed_service::wire::tag;

/// A successful response.
pub struct ApiResponse {
    status: StatusCode,
    location: Option<String>,
    etag: Option<String>,
    body: Vec<u8>,
}

/// The result of a handler.
pub type ApiResult = Result<ApiResponse, ApiError>;

impl ApiResponse {
    /// 200 with metadata.
    pub fn of(metadata: &impl Serialize) -> ApiResult {
        Self::sync_with(&|body| serde_json::to_writer(body, metadata))
    }

    /// 200 with the entries that pass the filter of the query: their paths, or with recursion the objects.
    pub fn list<T: Serialize>(query: &RequestQuery, entries: impl IntoIterator<Item = (Value, T)>) -> ApiResult {
        let filter = ObjectFilter::read(query.value("filter"))?;
        let passing = entries.into_iter().filter(|(_, object)| filter.is_empty() || filter.passes(&json!(object)));
        let (paths, objects): (Vec<Value>, Vec<T>) = passing.unzip();
        if query.wants_objects() { Self::of(&objects) } else { Self::of(&paths) }
    }

    /// 200 without metadata.
    pub fn done() -> ApiResult {
        Self::of(&json!({}))
    }

    /// 201 with the path of the new object.
    pub fn created(location: String) -> ApiResult {
        let mut answer = Self::encoded(StatusCode::CREATED, &Envelope::sync(Value::Null))?;
        answer.location = Some(location);
        Ok(answer)
    }

    /// 202 with the operation that continues.
    pub fn operation(operation: &Operation) -> ApiResult {
        let path = paths::operation(&operation.id);
        let mut answer = Self::encoded(StatusCode::ACCEPTED, &Envelope::operation(path.clone(), operation))?;
        answer.location = Some(path);
        Ok(answer)
    }

    /// Adds the ETag of the fields that a `PUT` replaces.
    pub fn tagged(mut self, editable: &impl Serialize) -> Self {
        self.etag = Some(tag(editable));
        self
    }

    fn encoded<T: Serialize>(status: StatusCode, envelope: &Envelope<T>) -> Result<Self, ApiError> {
        let body = serde_json::to_vec(envelope).map_err(unwritable)?;
        Ok(Self { status, location: None, etag: None, body })
    }

    /// Has `write` fill the last field of the envelope, which is then compiled once instead of for each type of metadata.
    fn sync_with(write: &dyn Fn(&mut Vec<u8>) -> serde_json::Result<()>) -> ApiResult {
        let mut answer = Self::encoded(StatusCode::OK, &Envelope::sync(Value::Null))?;
        answer.body.truncate(answer.body.len() - "null}".len());
        write(&mut answer.body).map_err(unwritable)?;
        answer.body.push(b'}');
        Ok(answer)
    }
}

fn unwritable(cause: serde_json::Error) -> ApiError {
    ApiError::failed(format!("cannot write the answer as JSON: {cause}"))
}

impl IntoResponse for ApiResponse {
    fn into_response(self) -> Response {
        let Self { status, location, etag, body } = self;
        let mut response = json_response(status, body);
        let headers = response.headers_mut();
        if let Some(value) = location.and_then(|text| HeaderValue::from_str(&text).ok()) {
            headers.insert(LOCATION, value);
        }
        if let Some(value) = etag.and_then(|text| HeaderValue::from_str(&text).ok()) {
            headers.insert(ETAG, value);
        }
        response
    }
}

/// Gives the envelope to the one refusal that the router words itself, in plain text: that of a path which it cannot read.
pub async fn enveloped(response: Response) -> Response {
    let is_plain = response.headers().get(CONTENT_TYPE).is_some_and(|kind| kind.as_bytes().starts_with(b"text/plain"));
    if is_plain && response.status() == StatusCode::BAD_REQUEST {
        return ApiError::bad_request("a part of the path cannot be read: it is not UTF-8, or not a number")
            .into_response();
    }
    response
}

/// The response of another member, as the response of this one.
pub fn relayed(mut answer: PeerResponse) -> Response {
    *answer.headers_mut() = headers::of_response(answer.headers());
    answer.map(Body::new)
}

fn json_response(status: StatusCode, body: Vec<u8>) -> Response {
    let mut response = Response::new(Body::from(body));
    *response.status_mut() = status;
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
    response
}

/// The path of an object in lists without recursion.
pub fn url(collection: &str, name: &str) -> Value {
    Value::String(format!("/1.0/{collection}/{}", paths::escape(name)))
}
