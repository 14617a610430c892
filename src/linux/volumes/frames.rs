//! The stream of a tool such as `zfs send` within a longer one. Each frame begins with its length in four bytes, and an empty
//! frame is the last.

use std::io;
use std::process::Stdio;

use serde::{Deserialize, Serialize};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::process::Child;

use super::pipe::{CHUNK_BYTES, PipeWriter, in_time};
use crate::failure::tool_failure;
use crate::run::{program, start_failure};
use seedbed_host::{ByteStream, HostError};
use seedbed_model::ReasonCode;

/// The stream of one piece of a replica.
#[derive(Serialize, Deserialize)]
pub struct Increment {
    pub id: String,
    /// The piece that it is the difference to; `None` for a full stream.
    pub base: Option<String>,
    /// Whether ZFS can receive it only as a clone of its base.
    pub is_clone: bool,
    /// The arguments of the tool that writes it.
    #[serde(skip)]
    pub args: Vec<String>,
}

/// Starts a tool that writes or reads a stream.
pub fn spawn(tool: &str, args: Vec<String>, (stdin, stdout): (Stdio, Stdio)) -> Result<Child, HostError> {
    let mut command = program(tool);
    command.args(&args).stdin(stdin).stdout(stdout).stderr(Stdio::piped()).kill_on_drop(true);
    command.spawn().map_err(|cause| start_failure(format!("run `{tool} {}`", args.join(" ")), tool, &cause))
}

/// Waits for the end of a tool, which must succeed.
pub async fn finish(child: Child, command: &str) -> Result<(), HostError> {
    let doing = format!("run `{command}`");
    let output =
        child.wait_with_output().await.map_err(|cause| HostError::transient(&doing, ReasonCode::ToolFailed, cause))?;
    match output.status.success() {
        true => Ok(()),
        false => Err(tool_failure(doing, String::from_utf8_lossy(&output.stderr).trim())),
    }
}

/// Passes on the output of a tool.
pub async fn write_frames(child: &mut Child, into: &PipeWriter) -> io::Result<()> {
    let mut output = child.stdout.take().ok_or(io::ErrorKind::BrokenPipe)?;
    let mut frame = vec![0; CHUNK_BYTES];
    loop {
        let (header, body) = frame.split_at_mut(4);
        let length = output.read(body).await?;
        header.copy_from_slice(&u32::try_from(length).map_err(io::Error::other)?.to_be_bytes());
        into.send(&frame[..4 + length]).await?;
        if length == 0 {
            return Ok(());
        }
    }
}

/// Feeds a tool, and closes its input after the last frame.
pub async fn read_frames(from: &mut ByteStream, child: &mut Child, mut progress: impl FnMut(u64)) -> io::Result<()> {
    let mut input = child.stdin.take().ok_or(io::ErrorKind::BrokenPipe)?;
    let mut buffer = vec![0; CHUNK_BYTES];
    loop {
        let length = in_time(from.read_u32()).await?;
        let frame = buffer.get_mut(..length as usize).ok_or(io::ErrorKind::InvalidData)?;
        if frame.is_empty() {
            return Ok(());
        }
        in_time(from.read_exact(frame)).await?;
        input.write_all(frame).await?;
        progress(length.into());
    }
}

/// Discards the frames of one tool.
pub async fn skip_frames(from: &mut ByteStream) -> io::Result<()> {
    while let length @ 1.. = in_time(from.read_u32()).await? {
        in_time(tokio::io::copy(&mut from.take(length.into()), &mut tokio::io::sink())).await?;
    }
    Ok(())
}

/// The error of a stream that has broken off.
pub fn broken(cause: &io::Error) -> HostError {
    HostError::transient("transfer the volume", ReasonCode::TransferBroken, cause)
        .hinting("the log of the other member may say why")
}
