//! Programs that clients run in an instance of this member, and its console.
//!
//! As in LXD, a program begins once the client has connected to all of its streams, its exit code is the `return` of
//! the operation's metadata, and it is ended when the client goes.

use std::collections::BTreeMap;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use futures_util::{Stream, StreamExt as _};
use serde_json::{Map, Value, json};
use tokio::io::{AsyncReadExt as _, AsyncWrite};
use tokio::sync::Notify;

use super::sockets::{End, gone, receive, send, send_all};
use seedbed_api::{ApiError, ControlMessage, InstanceExecPost, Operation, Socket, SocketMessage};
use seedbed_host::{ByteStream, ExecRequest, Execution, ExecutionControl, TerminalSize};
use seedbed_model::{CollectMap as _, Config};
use seedbed_service::machine::failed;
use seedbed_service::operations::Subject;
use seedbed_service::operations::connections::Connections;
use seedbed_service::operations::handle::{Cancel, OperationHandle, Outcome};
use seedbed_service::server::ServerCore;

/// Where programs are looked for, unless somebody says something else.
const PATH: &str = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
/// The signal that nothing can ignore.
const KILL: i32 = 9;
/// How long a program may take to end after that signal. Its operation is cancelled when its client is no longer trusted.
const KILLED_MAX: Duration = Duration::from_secs(10);
/// The size of a terminal whose client does not say how large it is.
const USUAL_SIZE: TerminalSize = TerminalSize { columns: 80, rows: 24 };

/// The request of a client as one for the machine. `expanded` are the keys of the instance and its profiles.
pub fn request_of(post: &InstanceExecPost, expanded: &Config) -> ExecRequest {
    ExecRequest {
        command: post.command.clone(),
        environment: environment(post, expanded),
        user: post.user,
        group: post.group,
        directory: Some(post.cwd.clone()).filter(|path| !path.is_empty()),
        terminal: post.interactive.then(|| size(post.width, post.height)),
    }
}

/// The variables of the request, and the usual ones where neither it nor the instance has them.
fn environment(post: &InstanceExecPost, expanded: &Config) -> BTreeMap<String, String> {
    let of_root = [("HOME", "/root"), ("USER", "root")].into_iter().filter(|_| post.user == 0);
    let usual = [("PATH", PATH), ("LANG", "C.UTF-8")].into_iter().chain(of_root);
    let missing = usual.filter(|(name, _)| !expanded.contains_key(&format!("environment.{name}")));
    let mut all: BTreeMap<String, String> =
        missing.map(|(name, value)| (name.to_owned(), value.to_owned())).collect_map();
    all.extend(post.environment.clone());
    all
}

/// The size of a terminal as a client says it.
pub fn size(width: u16, height: u16) -> TerminalSize {
    if width == 0 || height == 0 { USUAL_SIZE } else { TerminalSize { columns: width, rows: height } }
}

/// Runs a program whose client connects to its streams. `name` is that of the container.
///
/// # Errors
/// When the system gives no random numbers for the secrets of the streams.
pub fn connect(
    server: &Arc<ServerCore>,
    subject: Subject,
    name: String,
    exec: ExecRequest,
) -> Result<Operation, ApiError> {
    let streams: &[&'static str] =
        if exec.terminal.is_some() { &["0", "control"] } else { &["0", "1", "2", "control"] };
    let (here, subject) = (Arc::clone(server), Subject { cancel: Cancel::Within(KILLED_MAX), ..subject });
    server.operations.connect(subject, streams, async move |handle, clients| {
        let containers = &here.host.containers;
        match exec.terminal {
            Some(_) => {
                let (data, control) = both(clients).await?;
                let program = containers.exec(&name, &exec).await.map_err(failed)?;
                ended(&handle, in_terminal(program, data, control, &handle).await?)
            }
            None => {
                let clients = Clients::connected(clients).await?;
                let program = containers.exec(&name, &exec).await.map_err(failed)?;
                ended(&handle, with_pipes(program, clients, &handle).await?)
            }
        }
    })
}

/// Attaches a client to the console of a container. It is left when the client goes.
///
/// # Errors
/// See [`connect`].
pub fn console(
    server: &Arc<ServerCore>,
    subject: Subject,
    name: String,
    size: TerminalSize,
) -> Result<Operation, ApiError> {
    let (here, subject) = (Arc::clone(server), Subject { cancel: Cancel::Within(KILLED_MAX), ..subject });
    server.operations.connect(subject, &["0", "control"], async move |handle, clients| {
        let (data, control) = both(clients).await?;
        let console = here.host.containers.console(&name, size).await.map_err(failed)?;
        in_terminal(console, data, control, &handle).await.map(|_| Map::new())
    })
}

/// What a program has written when nobody was connected to its streams.
pub struct RecordedOutput {
    /// Its exit code.
    pub code: i32,
    /// What it has written.
    pub output: Vec<u8>,
    /// What it has complained about.
    pub errors: Vec<u8>,
}

/// Runs a program without a client. Of each stream the first `bytes_max` bytes are kept.
///
/// # Errors
/// When it cannot be run.
pub async fn record(
    server: &ServerCore,
    name: &str,
    exec: &ExecRequest,
    bytes_max: u64,
) -> Result<RecordedOutput, ApiError> {
    let Execution { input, output, errors, control } = server.host.containers.exec(name, exec).await.map_err(failed)?;
    drop(input);
    let complaints = async {
        match errors {
            Some(errors) => beginning_of(errors, bytes_max).await,
            None => Vec::new(),
        }
    };
    let (output, errors) = tokio::join!(beginning_of(output, bytes_max), complaints);
    Ok(RecordedOutput { code: control.ended().await.map_err(failed)?, output, errors })
}

/// The exit code as the result of an operation. LXD has an error of its own for programs that cannot be run.
pub fn ended(handle: &OperationHandle, code: i32) -> Outcome {
    let refused = match code {
        127 => "Command not found",
        126 => "Command not executable",
        _ => return Ok(Map::from_iter([("return".to_owned(), json!(code))])),
    };
    handle.show("return", Value::from(code));
    Err(ApiError::bad_request(refused))
}

async fn beginning_of(mut stream: ByteStream, bytes_max: u64) -> Vec<u8> {
    let mut kept = Vec::new();
    let _what_has_arrived_counts = (&mut stream).take(bytes_max).read_to_end(&mut kept).await;
    // The program is not to stop because nobody reads.
    let _what_has_arrived_counts = tokio::io::copy(&mut stream, &mut tokio::io::sink()).await;
    kept
}

/// The websockets of a client without a terminal.
struct Clients {
    input: Socket,
    output: Socket,
    errors: Socket,
    /// The rest: old clients never connect to `control`.
    others: Connections,
}

impl Clients {
    async fn connected(mut others: Connections) -> Result<Self, ApiError> {
        let (input, output, errors) = (others.take("0").await?, others.take("1").await?, others.take("2").await?);
        Ok(Self { input, output, errors, others })
    }
}

/// The websockets of a client with a terminal: for data, and for control messages.
async fn both(mut clients: Connections) -> Result<(Socket, Socket), ApiError> {
    Ok((clients.take("0").await?, clients.take("control").await?))
}

async fn with_pipes(program: Execution, clients: Clients, operation: &OperationHandle) -> Result<i32, ApiError> {
    let Execution { input: stdin, output: stdout, errors: stderr, control } = program;
    let Clients { mut input, output, errors, mut others } = clients;
    let has_gone = Notify::new();
    let running = async {
        let complaints = async {
            match stderr {
                Some(stderr) => send_all(stderr, errors).await,
                None => End::Finished,
            }
        };
        let (end, _) = tokio::join!(send_all(stdout, output), complaints);
        if end == End::Gone {
            has_gone.notify_one();
        }
        control.ended().await.map_err(failed)
    };
    let steering = async {
        match others.take("control").await {
            Ok(client) => steer(client, control.as_ref()).await,
            Err(_) => has_gone.notified().await,
        }
    };
    until_ended(running, feed(&mut input, stdin), steering, (control.as_ref(), operation)).await
}

async fn in_terminal(
    program: Execution,
    data: Socket,
    steering: Socket,
    operation: &OperationHandle,
) -> Result<i32, ApiError> {
    let Execution { input, output, errors: _, control } = program;
    let (mut sink, mut stream) = data.split();
    let running = async {
        send(output, &mut sink).await;
        control.ended().await.map_err(failed)
    };
    let steering = steer(steering, control.as_ref());
    until_ended(running, feed(&mut stream, input), steering, (control.as_ref(), operation)).await
}

/// Runs a program to its end. It is killed when its client goes first, or when the operation is cancelled.
async fn until_ended(
    running: impl Future<Output = Result<i32, ApiError>>,
    feeding: impl Future<Output = !>,
    steering: impl Future<Output = ()>,
    (program, operation): (&dyn ExecutionControl, &OperationHandle),
) -> Result<i32, ApiError> {
    tokio::select! {
        code = running => return code,
        never = feeding => match never {},
        () = steering => {}
        () = operation.cancelled() => {}
    }
    program.signal(KILL).await.map_err(failed)?;
    program.ended().await.map_err(failed)
}

/// Passes on what a client types. It never ends: a client that says no more still listens, and one that has gone is
/// noticed by its control messages.
async fn feed<S, E>(client: &mut S, input: Pin<Box<dyn AsyncWrite + Send>>) -> !
where
    S: Stream<Item = Result<SocketMessage, E>> + Unpin,
{
    if receive(client, input).await == End::Finished {
        gone(client).await;
    }
    std::future::pending().await
}

/// Obeys the control messages of a client until it goes.
async fn steer(mut client: Socket, program: &dyn ExecutionControl) {
    while let Some(Ok(message)) = client.next().await {
        match message {
            SocketMessage::Close(_) => return,
            SocketMessage::Text(_) | SocketMessage::Binary(_) => obey(&message.into_data(), program).await,
            SocketMessage::Ping(_) | SocketMessage::Pong(_) | SocketMessage::Frame(_) => {}
        }
    }
}

async fn obey(message: &[u8], program: &dyn ExecutionControl) {
    let done = match serde_json::from_slice(message) {
        Ok(ControlMessage::Signal { signal }) => program.signal(signal).await,
        Ok(ControlMessage::WindowResize { args }) => match (args.width.parse(), args.height.parse()) {
            (Ok(width), Ok(height)) => program.resize(size(width, height)),
            _ => return,
        },
        Err(error) => return tracing::debug!(%error, "a control message cannot be read"),
    };
    if let Err(error) = done {
        tracing::debug!(%error, "a control message could not be carried out");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_program_has_the_usual_variables_unless_somebody_has_set_them() {
        let expanded = Config::from([("environment.LANG", "de_DE.UTF-8"), ("limits.cpu", "1")]);
        let environment = BTreeMap::from([("HOME".to_owned(), "/srv".to_owned())]);
        let post = InstanceExecPost { environment, ..InstanceExecPost::default() };
        let exec = request_of(&post, &expanded);
        let names: Vec<&str> = exec.environment.keys().map(String::as_str).collect();
        assert_eq!((names, exec.environment["HOME"].as_str()), (vec!["HOME", "PATH", "USER"], "/srv"));
        let other = request_of(&InstanceExecPost { user: 1000, interactive: true, ..post }, &expanded);
        assert!(!other.environment.contains_key("USER"));
        assert_eq!(other.terminal, Some(USUAL_SIZE));
    }
}
