//! An SFTP server for the files of a container: version 3 of the protocol, with the extensions of OpenSSH that sshfs uses.
//!
//! Each request is done by [`Inside`], like one of the file API. A session holds nothing of the container but its open files,
//! so the container may start and stop meanwhile.

mod files;
mod packet;
mod session;

use std::io::{self, ErrorKind};

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

use super::Inside;
use crate::containers::record::Folder;
use crate::containers::volume_users::copies;
use crate::io_failure;
use packet::{PACKET_BYTES_MAX, RequestFields, SftpReply};
use seedbed_host::{ByteSink, ByteStream, HostError};
use session::OpenFiles;

/// Answers requests one after the other, until the client has gone. `open` gives the files as they are at that moment.
pub async fn serve(
    folder: &Folder,
    open: impl Fn() -> Result<Inside, HostError>,
    (mut requests, mut replies): (ByteStream, ByteSink),
    doing: &str,
) -> Result<(), HostError> {
    let broken = |cause: io::Error| io_failure(doing, &cause);
    let mut files = OpenFiles::default();
    while let Some(request) = next(&mut requests).await.map_err(broken)? {
        copies::until_copied(folder).await;
        let (kind, id) = (request[0], RequestFields(&request[1..]).number().unwrap_or_default());
        let inside = || files.opened_in(&request).map_or_else(&open, |inside| inside.map_err(broken));
        let reply = match (kind != packet::INIT).then(inside) {
            None => SftpReply::version(&session::EXTENSIONS),
            Some(Err(error)) => SftpReply::failure(id, &error.to_string()),
            Some(Ok(inside)) => {
                let answer = move |inside: &Inside| {
                    let reply = files.answer(inside, (kind, id), &request);
                    Ok((files, reply.unwrap_or_else(|cause| SftpReply::error(id, cause))))
                };
                let reply;
                (files, reply) = inside.with(doing.to_owned(), answer).await?;
                reply
            }
        };
        replies.write_all(&reply.finish()).await.map_err(broken)?;
        replies.flush().await.map_err(broken)?;
    }
    Ok(())
}

/// The next packet, which has at least a type and a number.
async fn next(requests: &mut ByteStream) -> io::Result<Option<Vec<u8>>> {
    let length = match requests.read_u32().await {
        Err(cause) if cause.kind() == ErrorKind::UnexpectedEof => return Ok(None),
        length => length? as usize,
    };
    if !(5..=PACKET_BYTES_MAX).contains(&length) {
        return Err(io::Error::other(format!("a packet has {length} bytes, and 5 to {PACKET_BYTES_MAX} are allowed")));
    }
    let mut packet = vec![0; length];
    requests.read_exact(&mut packet).await?;
    Ok(Some(packet))
}
