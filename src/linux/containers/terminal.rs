//! A terminal of the machine that stands for one in a container. The engine makes another one there and copies between both:
//! nothing is to be changed on the way.
//!
//! Of its own accord the engine has this one throw away what was written before it was there, and put a carriage return
//! before each line end, as the one in the container has done already. So nothing is written before it is there, and one
//! carriage return before each line end is taken out again.

use std::io::ErrorKind;
use std::os::fd::{AsFd, OwnedFd};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use rustix::io::Errno;
use rustix::pty::{OpenptFlags, ioctl_tiocgptpeer, openpt, unlockpt};
use rustix::termios::{InputModes, OptionalActions, OutputModes, Winsize, tcgetattr, tcsetattr, tcsetwinsize};
use tokio::io::unix::AsyncFd;
use tokio::io::{AsyncRead, AsyncWrite, Interest, ReadBuf};
use tokio::time::sleep;

use crate::process::registered;
use seedbed_host::TerminalSize;

const STEP: Duration = Duration::from_millis(2);
/// An engine that does not say that it is there is written to after this many steps.
const STEPS_MAX: u32 = 2500;

/// The near end of a terminal.
pub struct Terminal(AsyncFd<OwnedFd>);

/// One of the streams of a terminal. The other end sees that it is closed when all of them are.
pub struct TerminalStream {
    terminal: Arc<Terminal>,
    /// Ends when the engine is there.
    engine: Option<Pin<Box<dyn Future<Output = ()> + Send>>>,
    /// A carriage return that was read last: the next byte tells whose it is.
    has_return: bool,
}

impl Terminal {
    /// A new terminal, and the end that a program gets.
    pub fn open(size: TerminalSize) -> std::io::Result<(Arc<Self>, OwnedFd)> {
        let near = openpt(OpenptFlags::RDWR | OpenptFlags::NOCTTY | OpenptFlags::CLOEXEC)?;
        unlockpt(&near)?;
        let far = ioctl_tiocgptpeer(&near, OpenptFlags::RDWR | OpenptFlags::NOCTTY | OpenptFlags::CLOEXEC)?;
        let mut settings = tcgetattr(&far)?;
        settings.make_raw();
        // The engine puts back what it has found when it ends, maybe before everything was read: line ends are the same then.
        settings.output_modes = OutputModes::OPOST | OutputModes::ONLCR;
        tcsetattr(&far, OptionalActions::Now, &settings)?;
        rustix::io::ioctl_fionbio(&near, true)?;
        let terminal = Self(registered(near, Interest::READABLE | Interest::WRITABLE)?);
        terminal.resize(size)?;
        Ok((Arc::new(terminal), far))
    }

    /// Gives it another size. The program is told by the kernel.
    pub fn resize(&self, size: TerminalSize) -> std::io::Result<()> {
        let size = Winsize { ws_row: size.rows, ws_col: size.columns, ws_xpixel: 0, ws_ypixel: 0 };
        Ok(tcsetwinsize(self.0.get_ref(), size)?)
    }

    /// Waits until the engine has set the terminal up: it has this mode then, which nobody else gives it.
    async fn is_taken_over(self: Arc<Self>) {
        let is_set = || tcgetattr(self.0.get_ref()).is_ok_and(|now| now.input_modes.contains(InputModes::IGNPAR));
        for _ in 0..STEPS_MAX {
            if is_set() {
                return;
            }
            sleep(STEP).await;
        }
    }

    fn poll_read(&self, context: &mut Context<'_>, into: &mut [u8]) -> Poll<std::io::Result<usize>> {
        loop {
            let mut guard = ready!(self.0.poll_read_ready(context))?;
            match guard.try_io(|near| Ok(rustix::io::read(near.as_fd(), &mut *into)?)) {
                // This is how a terminal ends: nobody has the other end open any more.
                Ok(Err(cause)) if cause.raw_os_error() == Some(Errno::IO.raw_os_error()) => return Poll::Ready(Ok(0)),
                Ok(Err(cause)) if cause.kind() == ErrorKind::Interrupted => {}
                Ok(read) => return Poll::Ready(read),
                Err(_) => {}
            }
        }
    }

    fn poll_write(&self, context: &mut Context<'_>, bytes: &[u8]) -> Poll<std::io::Result<usize>> {
        loop {
            let mut guard = ready!(self.0.poll_write_ready(context))?;
            match guard.try_io(|near| Ok(rustix::io::write(near.as_fd(), bytes)?)) {
                Ok(Err(cause)) if cause.kind() == ErrorKind::Interrupted => {}
                Ok(written) => return Poll::Ready(written),
                Err(_) => {}
            }
        }
    }
}

impl TerminalStream {
    /// A stream of a terminal.
    pub fn new(terminal: &Arc<Terminal>) -> Self {
        let engine = Box::pin(Arc::clone(terminal).is_taken_over());
        Self { terminal: Arc::clone(terminal), engine: Some(engine), has_return: false }
    }

    /// What was read without the carriage returns that this terminal has added.
    fn without_returns(&mut self, read: &[u8]) -> Vec<u8> {
        let mut bytes = Vec::with_capacity(read.len() + 1);
        for byte in read {
            if self.has_return && *byte != b'\n' {
                bytes.push(b'\r');
            }
            self.has_return = *byte == b'\r';
            bytes.extend((*byte != b'\r').then_some(*byte));
        }
        bytes
    }
}

impl AsyncRead for TerminalStream {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        into: &mut ReadBuf<'_>,
    ) -> Poll<std::io::Result<()>> {
        let mut block = [0; 4096];
        // One byte more may come out than was read: the carriage return of the last time.
        let room = into.remaining().saturating_sub(1).clamp(1, block.len());
        loop {
            let count = ready!(self.terminal.poll_read(context, &mut block[..room]))?;
            let bytes = match count {
                0 if std::mem::take(&mut self.has_return) => b"\r".to_vec(),
                0 => return Poll::Ready(Ok(())),
                count => self.without_returns(&block[..count]),
            };
            // Nothing at all would say that it has ended.
            if !bytes.is_empty() {
                into.put_slice(&bytes);
                return Poll::Ready(Ok(()));
            }
        }
    }
}

impl AsyncWrite for TerminalStream {
    fn poll_write(mut self: Pin<&mut Self>, context: &mut Context<'_>, bytes: &[u8]) -> Poll<std::io::Result<usize>> {
        if let Some(engine) = &mut self.engine {
            ready!(engine.as_mut().poll(context));
            self.engine = None;
        }
        self.terminal.poll_write(context, bytes)
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<std::io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<std::io::Result<()>> {
        Poll::Ready(Ok(()))
    }
}

#[cfg(test)]
mod tests {
    use std::io::{Read, Write};

    use tokio::io::{AsyncReadExt, AsyncWriteExt};

    use super::*;

    #[tokio::test]
    async fn nothing_is_changed_on_the_way_and_the_end_is_seen() {
        let (terminal, far) = Terminal::open(TerminalSize { columns: 80, rows: 24 }).expect("a terminal");
        let mut near = TerminalStream::new(&terminal);
        assert!(tokio::time::timeout(STEP * 3, near.write_all(b"early")).await.is_err(), "it would be thrown away");
        let mut settings = tcgetattr(&far).expect("settings");
        settings.input_modes |= InputModes::IGNPAR;
        tcsetattr(&far, OptionalActions::Flush, &settings).expect("as the engine does");
        near.write_all(b"\x03a\r\n").await.expect("written");
        let (mut far, mut observed) = (std::fs::File::from(far), [0; 4]);
        far.read_exact(&mut observed).expect("read");
        assert_eq!(&observed, b"\x03a\r\n");
        let text = b"one\r\ntwo\n\rthree\r\r\n50%\r";
        far.write_all(text).expect("written");
        drop(far);
        let (mut all, mut byte) = (Vec::new(), [0; 2]);
        while let count @ 1.. = near.read(&mut byte).await.expect("read") {
            all.extend_from_slice(&byte[..count]);
        }
        assert_eq!(all, text, "{:?}", String::from_utf8_lossy(&all));
    }
}
