//! This terminal as the streams of a program elsewhere: what is typed goes there, and what comes back is printed.

use std::io::{self, IsTerminal as _, Read as _};

use bytes::Bytes;
use futures_util::{Sink, SinkExt as _, StreamExt as _};
use rustix::termios::{OptionalActions, Termios, tcgetattr, tcgetwinsize, tcsetattr};
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::sync::mpsc;

use super::session::{Session, failure};
use seedbed_api::{ControlMessage, Operation, Socket, SocketMessage, WindowSize, paths};
use seedbed_terminal::failure::Failure;

/// The most that is read at once.
const CHUNK_BYTES: usize = 32 << 10;

/// The keys that leave a console, as in LXD's client: Ctrl-A, then q.
const LEAVING: [u8; 2] = [1, b'q'];

/// Whether a program is to get a terminal, unless somebody says so: when a person sits at both ends.
pub fn is_interactive() -> bool {
    io::stdin().is_terminal() && io::stdout().is_terminal()
}

/// The size of this terminal in characters: columns and rows, both 0 when there is none.
pub fn size() -> (u16, u16) {
    tcgetwinsize(io::stdout()).map_or((0, 0), |size| (size.ws_col, size.ws_row))
}

/// A terminal that passes on every key. It is as before when this is dropped.
struct Raw(Option<Termios>);

impl Raw {
    /// Switches the terminal of standard input.
    fn enter() -> Self {
        let before = tcgetattr(io::stdin()).ok();
        if let Some(before) = &before {
            let mut raw = before.clone();
            raw.make_raw();
            // Without it keys are passed on line by line, which is better than nothing.
            let _the_terminal_may_refuse = tcsetattr(io::stdin(), OptionalActions::Now, &raw);
        }
        Self(before)
    }
}

impl Drop for Raw {
    fn drop(&mut self) {
        if let Some(before) = &self.0 {
            let _the_terminal_may_be_gone = tcsetattr(io::stdin(), OptionalActions::Now, before);
        }
    }
}

/// Connects this terminal to that of a program, until the program has ended. `may_leave` lets the user go before that.
/// Returns the control connection: the daemon kills a program that has not ended when it is closed.
///
/// # Errors
/// When the daemon does not let it connect.
pub async fn interact(session: &Session, operation: &Operation, may_leave: bool) -> Result<Socket, Failure> {
    let mut control = connect(session, operation, "control").await?;
    let (mut there, mut here) = connect(session, operation, "0").await?.split();
    let (mut typed, mut resized) = (typed(), on(SignalKind::window_change())?);
    let _raw = Raw::enter();
    let (mut was_first, mut is_open) = (false, true);
    loop {
        tokio::select! {
            keys = typed.recv(), if is_open => match keys {
                Some(keys) if may_leave && leaves(&keys, &mut was_first) => return Ok(control),
                Some(keys) => send(&mut there, SocketMessage::Binary(keys)).await,
                None => {
                    is_open = false;
                    send(&mut there, SocketMessage::text("")).await;
                }
            },
            message = here.next() => match message {
                Some(Ok(SocketMessage::Binary(bytes))) => print(&mut io::stdout(), &bytes),
                Some(Ok(SocketMessage::Text(_) | SocketMessage::Close(_)) | Err(_)) | None => return Ok(control),
                Some(Ok(_)) => {}
            },
            _ = resized.recv() => {
                let (width, height) = size();
                let args = WindowSize { width: width.to_string(), height: height.to_string() };
                send_control(&mut control, &ControlMessage::WindowResize { args }).await;
            }
        }
    }
}

/// Whether these keys, after those before them, leave the console.
fn leaves(keys: &[u8], was_first: &mut bool) -> bool {
    keys.iter().any(|key| {
        let leaves = *was_first && *key == LEAVING[1];
        *was_first = *key == LEAVING[0];
        leaves
    })
}

/// Connects the streams of this command to those of a program, until `ended` has its result. A program may close its
/// outputs before it ends, and the daemon would kill it if this command disconnected then.
///
/// # Errors
/// When the daemon does not let it connect.
pub async fn pipe(
    session: &Session,
    operation: &Operation,
    ended: impl Future<Output = Result<Operation, Failure>>,
) -> Result<Operation, Failure> {
    let stream = |name| connect(session, operation, name);
    // This one comes first: the program begins with the other three, and may end at once.
    let mut control = stream("control").await?;
    let (mut input, mut output, mut errors) = tokio::try_join!(stream("0"), stream("1"), stream("2"))?;
    let feeding = async {
        let mut typed = typed();
        while let Some(bytes) = typed.recv().await {
            send(&mut input, SocketMessage::Binary(bytes)).await;
        }
        send(&mut input, SocketMessage::text("")).await;
        std::future::pending::<!>().await
    };
    let (mut stdout, mut stderr) = (io::stdout(), io::stderr());
    let printing = async {
        tokio::join!(copy(&mut output, &mut stdout), copy(&mut errors, &mut stderr));
        ended.await
    };
    tokio::select! {
        ended = printing => ended,
        never = feeding => match never {},
        failed = pass_signals_on(&mut control) => match failed? {},
    }
}

/// Passes the signals on that usually end a command: the program decides what they mean.
async fn pass_signals_on(control: &mut Socket) -> Result<!, Failure> {
    let (mut interrupt, mut terminate) = (on(SignalKind::interrupt())?, on(SignalKind::terminate())?);
    let mut hangup = on(SignalKind::hangup())?;
    loop {
        let signal = tokio::select! {
            _ = interrupt.recv() => SignalKind::interrupt(),
            _ = terminate.recv() => SignalKind::terminate(),
            _ = hangup.recv() => SignalKind::hangup(),
        };
        send_control(control, &ControlMessage::Signal { signal: signal.as_raw_value() }).await;
    }
}

async fn connect(session: &Session, operation: &Operation, stream: &str) -> Result<Socket, Failure> {
    let streams = operation.metadata.as_ref().and_then(|metadata| metadata.get("fds"));
    let secret = streams.and_then(|streams| streams.get(stream)?.as_str()).unwrap_or_default();
    let path = format!("{}/websocket?secret={secret}", paths::operation(&operation.id));
    session.client.websocket(&path).await.map_err(failure)
}

/// What comes from standard input. The thread that reads it ends with the program: nothing can wake it before.
fn typed() -> mpsc::Receiver<Bytes> {
    let (sender, receiver) = mpsc::channel(4);
    std::thread::spawn(move || {
        let mut chunk = vec![0; CHUNK_BYTES];
        while let Ok(count @ 1..) = io::stdin().read(&mut chunk) {
            if sender.blocking_send(Bytes::copy_from_slice(&chunk[..count])).is_err() {
                return;
            }
        }
    });
    receiver
}

async fn copy(from: &mut Socket, to: &mut impl io::Write) {
    while let Some(Ok(message)) = from.next().await {
        match message {
            SocketMessage::Binary(bytes) => print(to, &bytes),
            SocketMessage::Text(_) | SocketMessage::Close(_) => return,
            SocketMessage::Ping(_) | SocketMessage::Pong(_) | SocketMessage::Frame(_) => {}
        }
    }
}

/// Prints what a program has written, as it is. Whoever reads it may have gone: the program is told by nobody else.
fn print(to: &mut impl io::Write, bytes: &[u8]) {
    let _nobody_may_read_it = to.write_all(bytes).and_then(|()| to.flush());
}

async fn send<S>(to: &mut S, message: SocketMessage)
where
    S: Sink<SocketMessage> + Unpin,
{
    // When the program has ended, that is heard from its output.
    let _it_may_have_ended = to.send(message).await;
}

async fn send_control(control: &mut Socket, message: &ControlMessage) {
    if let Ok(text) = serde_json::to_string(message) {
        send(control, SocketMessage::text(text)).await;
    }
}

/// Listens for a signal.
///
/// # Errors
/// When the system refuses.
pub fn on(kind: SignalKind) -> Result<Signal, Failure> {
    signal(kind).map_err(|cause| Failure::because("wait for signals", &cause))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_console_is_left_with_two_keys_one_after_the_other() {
        let mut was_first = false;
        assert!(!leaves(b"q\x01", &mut was_first) && leaves(b"q", &mut was_first));
        let mut was_first = false;
        assert!(!leaves(b"\x01 q", &mut was_first) && leaves(b"a\x01qb", &mut was_first));
    }
}
