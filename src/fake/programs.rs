//! The few programs that containers of a fake machine have: enough to try out whoever runs programs.

use std::collections::BTreeMap;
use std::sync::Arc;

use tokio::io::{AsyncWriteExt, DuplexStream, duplex};
use tokio::sync::watch;

use seedbed_host::{ByteStream, ExecRequest, Execution, ExecutionControl, HostError, HostFuture, TerminalSize, task};
use seedbed_model::ReasonCode;

/// What a program finds around it.
pub struct ProgramContext {
    /// The name of the container.
    pub hostname: String,
    /// Its variables.
    pub environment: BTreeMap<String, String>,
}

/// So much may be written before somebody reads.
const BUFFER: usize = 1 << 16;

/// Runs one of `true`, `false`, `echo`, `env`, `hostname`, `pwd`, `id`, `cat` and `sleep`, which waits for a signal. There are no
/// others.
pub fn run(desired: &ExecRequest, around: ProgramContext) -> Execution {
    let (input, stdin) = duplex(BUFFER);
    let (stdout, output) = duplex(BUFFER);
    let (stderr, errors) = duplex(BUFFER);
    let (sender, ended) = watch::channel(None);
    let has_terminal = desired.terminal.is_some();
    let control = Arc::new(Control { ended: sender.clone(), observed: ended });
    let program = Program { desired: desired.clone(), around, stdin, stdout, stderr };
    task::spawn(async move {
        let mut signalled = sender.subscribe();
        let code = tokio::select! {
            code = program.run() => code,
            _signal = signalled.wait_for(Option::is_some) => return,
        };
        sender.send_replace(Some(code));
    });
    let errors = (!has_terminal).then(|| Box::pin(errors) as ByteStream);
    Execution { input: Box::pin(input), output: Box::pin(output), errors, control }
}

struct Program {
    desired: ExecRequest,
    around: ProgramContext,
    stdin: DuplexStream,
    stdout: DuplexStream,
    stderr: DuplexStream,
}

impl Program {
    async fn run(mut self) -> i32 {
        let Some((name, arguments)) = self.desired.command.split_first() else { return 127 };
        let text = match name.rsplit('/').next().unwrap_or_default() {
            "true" => String::new(),
            "false" => return 1,
            "echo" => arguments.join(" ") + "\n",
            "env" => self.around.environment.iter().map(|(name, value)| format!("{name}={value}\n")).collect(),
            "hostname" => format!("{}\n", self.around.hostname),
            "pwd" => format!("{}\n", self.desired.directory.as_deref().unwrap_or("/root")),
            "id" => format!("uid={} gid={}\n", self.desired.user, self.desired.group),
            "sleep" => return std::future::pending().await,
            "cat" => {
                let copied = tokio::io::copy(&mut self.stdin, &mut self.stdout).await;
                return i32::from(copied.is_err());
            }
            _ => {
                let _nobody_reads = self.stderr.write_all(format!("{name}: not found\n").as_bytes()).await;
                return 127;
            }
        };
        i32::from(self.stdout.write_all(text.as_bytes()).await.is_err())
    }
}

struct Control {
    ended: watch::Sender<Option<i32>>,
    observed: watch::Receiver<Option<i32>>,
}

impl ExecutionControl for Control {
    fn ended(&self) -> HostFuture<'_, i32> {
        let mut observed = self.observed.clone();
        Box::pin(async move {
            let code = observed.wait_for(Option::is_some).await.map(|code| code.unwrap_or_default());
            code.map_err(|cause| HostError::transient("run a program", ReasonCode::Unknown, cause))
        })
    }

    fn signal(&self, number: i32) -> HostFuture<'_, ()> {
        self.ended.send_if_modified(|code| code.is_none() && code.replace(128 + number).is_none());
        Box::pin(std::future::ready(Ok(())))
    }

    fn resize(&self, _: TerminalSize) -> Result<(), HostError> {
        Ok(())
    }
}
