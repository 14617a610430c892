//! Bodies as streams of bytes, for what may be larger than the memory.

use std::error::Error;
use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use bytes::Bytes;
use hyper::body::Body;
use tokio::io::{AsyncRead, ReadBuf};

/// Reads a body. It fails when the other end goes before the end of it.
pub struct BodyReader<B> {
    body: B,
    /// What has arrived and was not read yet.
    rest: Bytes,
}

impl<B> BodyReader<B> {
    /// A reader from the start of a body.
    pub fn new(body: B) -> Self {
        Self { body, rest: Bytes::new() }
    }
}

impl<B> AsyncRead for BodyReader<B>
where
    B: Body<Data = Bytes> + Unpin,
    B::Error: Into<Box<dyn Error + Send + Sync>>,
{
    fn poll_read(mut self: Pin<&mut Self>, context: &mut Context<'_>, into: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        while self.rest.is_empty() {
            match ready!(Pin::new(&mut self.body).poll_frame(context)) {
                None => return Poll::Ready(Ok(())),
                // Trailers are no content.
                Some(Ok(frame)) => self.rest = frame.into_data().unwrap_or_default(),
                Some(Err(cause)) => return Poll::Ready(Err(io::Error::other(cause))),
            }
        }
        let count = self.rest.len().min(into.remaining());
        into.put_slice(&self.rest.split_to(count));
        Poll::Ready(Ok(()))
    }
}

#[cfg(test)]
mod tests {
    use http_body_util::{BodyExt as _, StreamBody};
    use hyper::body::Frame;
    use tokio::io::AsyncReadExt as _;

    use super::*;
    use crate::reader_body;

    #[tokio::test]
    async fn what_is_sent_is_read_and_a_body_that_breaks_off_is_an_error() {
        let text: Vec<u8> = (0..600_000_u32).map(|number| number.to_le_bytes()[0]).collect();
        let mut read = Vec::new();
        let mut whole = BodyReader::new(reader_body(io::Cursor::new(text.clone())));
        whole.read_to_end(&mut read).await.expect("whole");
        assert!(read == text);
        let pieces = [Ok(Frame::data(Bytes::from_static(b"half"))), Err(io::Error::other("gone"))];
        let mut broken = BodyReader::new(StreamBody::new(futures_util::stream::iter(pieces)).boxed_unsync());
        read.clear();
        assert!(broken.read_to_end(&mut read).await.is_err());
        assert_eq!(read, b"half");
    }
}
