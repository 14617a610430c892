//! Bodies that are read and written while they arrive, to another member or from and into a file: they may be larger than
//! the memory.

use std::sync::Arc;

use axum::body::Body;
use axum::extract::{FromRequest, Request};

use super::bodies::BodyControl;
use seedbed_client::{BodyReader, reader_body};
use seedbed_host::ByteStream;

/// A body that the handler does not keep. It may have any size, but it has to keep coming.
pub struct StreamedBody(pub Body);

impl<S: Send + Sync> FromRequest<S> for StreamedBody {
    type Rejection = !;

    async fn from_request(request: Request, _state: &S) -> Result<Self, !> {
        Ok(Self(streamed(request).into_body()))
    }
}

/// Lifts the limits for size and memory of the request's body.
pub fn streamed(request: Request) -> Request {
    if let Some(control) = request.extensions().get::<Arc<BodyControl>>() {
        control.stream();
    }
    request
}

/// The body of a request as a stream. It fails when the client disconnects before the end.
pub fn stream_of(StreamedBody(body): StreamedBody) -> ByteStream {
    Box::pin(BodyReader::new(body))
}

/// A stream as the body of a response.
pub fn body_of(bytes: ByteStream) -> Body {
    Body::new(reader_body(bytes))
}
