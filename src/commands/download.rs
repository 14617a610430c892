//! Saves the answer of a daemon in a new file, or prints it.

use std::io::Write as _;
use std::path::Path;

use hyper::Request;
use tokio::io::{AsyncRead, AsyncReadExt as _};

use crate::session::{Session, failure};
use seedbed_client::{BodyReader, body};
use seedbed_model::with_causes;
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;

/// Writes the body of a response to a new file, or to standard output.
pub async fn download(path: &str, file: Option<&Path>, session: &Session) -> Result<(), Failure> {
    let request =
        Request::get(path).body(body(bytes::Bytes::new())).map_err(|it| Failure::because("request the file", &it))?;
    let mut bytes = BodyReader::new(session.client.download(request).await.map_err(failure)?.into_body());
    let broken =
        |cause: std::io::Error| Failure::new(Exit::Failed, format!("cannot copy the file: {}", with_causes(&cause)));
    let Some(path) = file else { return print(bytes).await.map_err(broken) };
    let opened = tokio::fs::OpenOptions::new().write(true).create_new(true).mode(0o600).open(path).await;
    let mut file = opened.map_err(|cause| Failure::because(format!("create {}", path.display()), &cause))?;
    let copied = tokio::io::copy(&mut bytes, &mut file).await.and(file.sync_all().await);
    copied.inspect_err(|_| drop(std::fs::remove_file(path))).map_err(broken)
}

async fn print(mut bytes: impl AsyncRead + Unpin) -> std::io::Result<()> {
    let (mut chunk, mut stdout) = (vec![0; 64 << 10], std::io::stdout());
    while let count @ 1.. = bytes.read(&mut chunk).await? {
        stdout.write_all(&chunk[..count])?;
    }
    stdout.flush()
}
