//! One probe of a container: a command, a TCP connection or an HTTP request.

use std::time::Duration;

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::time::timeout;

use crate::{ByteSink, ByteStream, Containers, ExecRequest, Execution, HostError};

/// How much is kept of the end of each output stream, and read of a response.
const OUTPUT_BYTES_MAX: usize = 4 << 10;

/// What is tried.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum HealthProbe {
    /// The command exits with 0.
    Exec(Vec<String>),
    /// The port accepts a connection.
    Tcp(u16),
    /// A `GET` of the path gets a status from 200 to 399.
    Http(u16, String),
}

/// Why a probe or a command has failed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CheckFailure {
    /// The cause, as a clause.
    pub cause: String,
    /// The end of what the guest has written. It may contain secrets.
    pub output: String,
}

impl CheckFailure {
    /// A failure without output.
    pub fn new(cause: impl Into<String>) -> Self {
        Self { cause: cause.into(), output: String::new() }
    }
}

impl From<HostError> for CheckFailure {
    fn from(error: HostError) -> Self {
        Self::new(format!("cannot {}: {}", error.doing, error.cause))
    }
}

impl HealthProbe {
    pub(super) async fn run(
        &self,
        containers: &dyn Containers,
        name: &str,
        limit: Duration,
    ) -> Result<(), CheckFailure> {
        let (port, path) = match self {
            Self::Exec(command) => return run_command(containers, name, command, limit).await,
            Self::Tcp(port) => (*port, None),
            Self::Http(port, path) => (*port, Some(path)),
        };
        let exchange = async {
            let connection = containers.connect(name, port).await?;
            let Some(path) = path else { return Ok(()) };
            match status_of(connection, path).await {
                Ok(200..400) => Ok(()),
                Ok(status) => Err(CheckFailure::new(format!("GET {path} on port {port} got the status {status}"))),
                Err(cause) => Err(CheckFailure::new(format!("GET {path} on port {port} failed: {cause}"))),
            }
        };
        let late = |_| Err(CheckFailure::new(format!("port {port} did not answer within {limit:?}")));
        timeout(limit, exchange).await.unwrap_or_else(late)
    }
}

async fn status_of((from, mut to): (ByteStream, ByteSink), path: &str) -> std::io::Result<u16> {
    let request = format!("GET {path} HTTP/1.1\r\nHost: localhost\r\nUser-Agent: seedbed\r\nConnection: close\r\n\r\n");
    to.write_all(request.as_bytes()).await?;
    let (mut from, mut head) = (from.take(OUTPUT_BYTES_MAX as u64), Vec::with_capacity(OUTPUT_BYTES_MAX));
    while from.read_buf(&mut head).await? > 0 {
        // An interim response, such as 103, comes before the answer.
        while head.get(9) == Some(&b'1')
            && let Some(end) = head.windows(4).position(|it| it == b"\r\n\r\n")
        {
            head.drain(..end + 4);
        }
        let mut response = httparse::Response::new(&mut []);
        let parsed = response.parse(&head);
        // The headers are of no interest, and so there is no room for them.
        match (response.code, parsed) {
            (Some(100..200), _) | (None, Ok(_)) => {}
            (Some(status), _) => return Ok(status),
            (None, Err(_)) => break,
        }
    }
    Err(std::io::Error::other("the response is not HTTP"))
}

/// Runs a command as root of a container, and kills it after `limit`.
///
/// # Errors
/// When it does not exit with 0 in time.
pub async fn run_command(
    containers: &dyn Containers,
    name: &str,
    command: &[String],
    limit: Duration,
) -> Result<(), CheckFailure> {
    let request = ExecRequest { command: command.to_vec(), ..ExecRequest::default() };
    let Execution { input, output, errors, control } = containers.exec(name, &request).await?;
    drop(input);
    let (mut stdout, mut stderr) = (Vec::new(), Vec::new());
    let ended =
        async { tokio::join!(keep_end(Some(output), &mut stdout), keep_end(errors, &mut stderr), control.ended()).2 };
    let program = command.first().map_or("", String::as_str);
    let cause = match timeout(limit, ended).await {
        Ok(code) => match code? {
            0 => return Ok(()),
            code => format!("`{program}` exited with {code}"),
        },
        Err(_) => {
            control.kill_all().await?;
            format!("`{program}` did not exit within {limit:?}")
        }
    };
    Err(CheckFailure { cause, output: String::from_utf8_lossy(&[stdout, stderr].concat()).into_owned() })
}

async fn keep_end(stream: Option<ByteStream>, end: &mut Vec<u8>) {
    let Some(mut stream) = stream else { return };
    end.reserve(2 * OUTPUT_BYTES_MAX);
    while stream.read_buf(end).await.is_ok_and(|count| count > 0) {
        end.drain(..end.len().saturating_sub(OUTPUT_BYTES_MAX));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    async fn status(response: &'static [u8]) -> Option<u16> {
        // One byte arrives at a time.
        let (from, mut server) = tokio::io::duplex(1);
        tokio::spawn(async move { server.write_all(response).await });
        status_of((Box::pin(from), Box::pin(tokio::io::sink())), "/").await.ok()
    }

    #[tokio::test]
    async fn the_status_is_read_from_the_first_line_and_only_from_http() {
        assert_eq!(status(b"HTTP/1.1 503 Service Unavailable\r\nServer: x\r\n\r\n").await, Some(503));
        assert_eq!(status(b"HTTP/1.0 200 OK\n\n").await, Some(200));
        assert_eq!(status(b"SSH-2.0-OpenSSH_9.2\r\n").await, None);
        assert_eq!(status(b"HTTP/1.1 2").await, None);
        assert_eq!(status(b"").await, None);
    }
}
