//! What a program writes, until it has ended. What it leaves behind in the container may keep its pipe open for ever: once the
//! program has ended, the stream ends with what was in the pipe at that moment.

use std::pin::Pin;
use std::process::Stdio;
use std::task::{Context, Poll};

use rustix::io::{Errno, ioctl_fionread, read};
use tokio::io::{AsyncRead, ReadBuf};
use tokio::net::unix::pipe::Receiver;
use tokio::sync::watch;

/// The reading end of a program's pipe.
pub struct Tail {
    pipe: Receiver,
    ended: Pin<Box<dyn Future<Output = ()> + Send>>,
    /// Once the program has ended: how many bytes of it are still to come.
    left: Option<u64>,
}

impl Tail {
    /// A pipe for a program that has ended once there is an exit code, and the end that the program writes to.
    pub fn open(ended: &watch::Receiver<Option<i32>>) -> std::io::Result<(Self, Stdio)> {
        let (reader, writer) = std::io::pipe()?;
        let mut ended = ended.clone();
        let ended = Box::pin(async move {
            // Nobody is left who could say so: it has ended, too.
            let _code = ended.wait_for(Option::is_some).await.map(|code| *code);
        });
        Ok((Self { pipe: Receiver::from_owned_fd(reader.into())?, ended, left: None }, Stdio::from(writer)))
    }

    /// Reads what is in the pipe, whether or not the runtime has noticed yet.
    fn read_rest(&mut self, left: u64, into: &mut ReadBuf<'_>) -> std::io::Result<()> {
        let room = into.initialize_unfilled();
        let count = room.len().min(usize::try_from(left).unwrap_or(usize::MAX));
        let count = match read(&self.pipe, &mut room[..count]) {
            Err(Errno::AGAIN) => 0,
            other => other?,
        };
        into.advance(count);
        self.left = Some(if count == 0 { 0 } else { left - count as u64 });
        Ok(())
    }
}

impl AsyncRead for Tail {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        into: &mut ReadBuf<'_>,
    ) -> Poll<std::io::Result<()>> {
        if self.left.is_none() && self.ended.as_mut().poll(context).is_ready() {
            self.left = Some(ioctl_fionread(&self.pipe)?);
        }
        match self.left {
            Some(left) => Poll::Ready(self.read_rest(left, into)),
            None => Pin::new(&mut self.pipe).poll_read(context, into),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::process::Command;
    use std::time::Duration;

    use tokio::io::AsyncReadExt;

    use super::*;

    /// lxd#12381, lxd#772: a program in the background kept the pipe open, and whoever read it waited for ever, or stopped
    /// reading too early.
    #[tokio::test]
    async fn the_stream_ends_with_the_program_and_has_all_of_it() {
        let (sender, ended) = watch::channel(None);
        let (mut output, end) = Tail::open(&ended).expect("a pipe");
        let script = "sh -c 'sleep 0.2; while :; do echo late; done' & head -c 60000 /dev/zero";
        let mut child = Command::new("timeout").args(["5", "sh", "-c", script]).stdout(end).spawn().expect("it runs");
        let mut first = [1; 10_000];
        output.read_exact(&mut first).await.expect("read");
        child.wait().expect("it ends");
        sender.send_replace(Some(0));
        let mut rest = Vec::new();
        let reading = tokio::time::timeout(Duration::from_secs(90), output.read_to_end(&mut rest));
        reading.await.expect("it ends").expect("read");
        assert_eq!((first, rest.iter().take(50_000).all(|byte| *byte == 0)), ([0; 10_000], true));
        assert!((50_000..200_000).contains(&rest.len()), "{}", rest.len());
    }
}
