//! Carries the streams of a program over websockets, as LXD does: data in binary messages, and an empty text message
//! where a stream ends.

use std::pin::Pin;
use std::time::Duration;

use bytes::BytesMut;
use futures_util::{Sink, SinkExt as _, Stream, StreamExt as _};
use tokio::io::{AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio::time::timeout;

use seedbed_api::{Socket, SocketMessage};
use seedbed_host::ByteStream;

/// The most that is read before it is sent.
const CHUNK_BYTES: usize = 64 << 10;
/// A program that writes nothing for so long is still there: without traffic, others on the way forget the connection.
const PING_EVERY: Duration = Duration::from_secs(10);

/// How the talk on a websocket has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum End {
    /// Everything was said, and the client is still there.
    Finished,
    /// The client has gone.
    Gone,
}

/// Sends what a program writes until it ends, or the client has gone.
pub async fn send<S>(mut output: ByteStream, client: &mut S)
where
    S: Sink<SocketMessage> + Unpin,
{
    let mut chunk = BytesMut::with_capacity(CHUNK_BYTES);
    loop {
        let message = match timeout(PING_EVERY, output.read_buf(&mut chunk)).await {
            Err(_) => SocketMessage::Ping("keepalive".into()),
            Ok(Ok(count)) if count > 0 => SocketMessage::Binary(chunk.split().freeze()),
            Ok(_) => break,
        };
        if client.send(message).await.is_err() {
            return;
        }
        chunk.reserve(CHUNK_BYTES);
    }
    let _the_client_may_have_gone = client.send(SocketMessage::text("")).await;
    let _the_client_may_have_gone = client.close().await;
}

/// Sends what a program writes on a websocket of its own. The client says nothing on it, but answers to pings.
pub async fn send_all(output: ByteStream, client: Socket) -> End {
    let (mut sink, mut answers) = client.split();
    tokio::select! {
        () = send(output, &mut sink) => End::Finished,
        () = gone(&mut answers) => End::Gone,
    }
}

/// Passes on what a client sends until its stream ends. The program sees the end when the input is dropped.
pub async fn receive<S, E>(client: &mut S, mut input: Pin<Box<dyn AsyncWrite + Send>>) -> End
where
    S: Stream<Item = Result<SocketMessage, E>> + Unpin,
{
    loop {
        match client.next().await {
            Some(Ok(SocketMessage::Binary(bytes))) => {
                if input.write_all(&bytes).await.is_err() || input.flush().await.is_err() {
                    // The program does not read any more. What it writes still matters.
                    return End::Finished;
                }
            }
            Some(Ok(SocketMessage::Text(_))) => {
                let _it_may_have_ended = input.shutdown().await;
                return End::Finished;
            }
            Some(Ok(SocketMessage::Ping(_) | SocketMessage::Pong(_) | SocketMessage::Frame(_))) => {}
            Some(Ok(SocketMessage::Close(_)) | Err(_)) | None => return End::Gone,
        }
    }
}

/// Returns when a client has gone that has nothing to say on this websocket.
pub async fn gone<S, E>(client: &mut S)
where
    S: Stream<Item = Result<SocketMessage, E>> + Unpin,
{
    while let Some(Ok(message)) = client.next().await {
        if matches!(message, SocketMessage::Close(_)) {
            return;
        }
    }
}

#[cfg(test)]
mod tests {
    use std::io::Cursor;

    use futures_util::{sink, stream::iter};
    use tokio::io::duplex;
    use tokio::sync::mpsc;

    use super::*;

    #[tokio::test]
    async fn what_is_written_is_sent_and_an_empty_text_ends_it() {
        let (sender, mut receiver) = mpsc::unbounded_channel();
        let client = sink::unfold(sender, |sender, message| async move { sender.send(message).map(|()| sender) });
        let text = vec![7; 3 * CHUNK_BYTES + 1];
        send(Box::pin(Cursor::new(text.clone())), &mut Box::pin(client)).await;
        let mut sent = Vec::new();
        while let Some(message) = receiver.recv().await {
            sent.push(message);
        }
        assert_eq!(sent.pop(), Some(SocketMessage::text("")));
        assert_eq!(sent.into_iter().flat_map(SocketMessage::into_data).collect::<Vec<u8>>(), text);
    }

    #[tokio::test]
    async fn input_ends_with_an_empty_text_or_with_the_client() {
        for (last, end) in [(Some(SocketMessage::text("")), End::Finished), (None, End::Gone)] {
            let messages = [SocketMessage::binary("ab"), SocketMessage::Ping("x".into()), SocketMessage::binary("c")];
            let messages = messages.into_iter().chain(last).map(Ok::<_, !>);
            let (input, mut program) = duplex(64);
            assert_eq!(receive(&mut iter(messages), Box::pin(input)).await, end);
            let mut read = String::new();
            program.read_to_string(&mut read).await.expect("it ends");
            assert_eq!(read, "abc");
        }
    }
}
