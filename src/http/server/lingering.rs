//! A request body that is read on for a moment after its handler has given up. Otherwise the connection closes at once, and a
//! client that is still sending may see a broken pipe instead of the error.

use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

use axum::body::{Body, Bytes};
use http_body_util::BodyExt as _;
use hyper::body::{Body as _, Frame, SizeHint};

/// The time that a client has to read the response.
const LINGER: Duration = Duration::from_secs(1);

/// The body.
pub struct Lingering(pub Body);

impl hyper::body::Body for Lingering {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        Pin::new(&mut self.0).poll_frame(context)
    }

    fn is_end_stream(&self) -> bool {
        self.0.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.0.size_hint()
    }
}

impl Drop for Lingering {
    fn drop(&mut self) {
        let mut rest = std::mem::take(&mut self.0);
        if let Some(runtime) = tokio::runtime::Handle::try_current().ok().filter(|_| !rest.is_end_stream()) {
            let discard = async move { while let Some(Ok(_)) = rest.frame().await {} };
            runtime.spawn(async { tokio::time::timeout(LINGER, discard).await });
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_dropped_body_is_read_on_for_a_moment() {
        let (sender, mut receiver) = tokio::sync::mpsc::channel::<std::io::Result<Bytes>>(1);
        drop(Lingering(Body::from_stream(futures_util::stream::poll_fn(move |context| receiver.poll_recv(context)))));
        for _ in 0..3 {
            sender.send(Ok(Bytes::from("more"))).await.expect("it is read");
        }
        tokio::time::sleep(LINGER * 2).await;
        assert!(sender.is_closed());
    }
}
