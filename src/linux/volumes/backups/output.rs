//! Reads what restic prints: its progress, its warnings and its errors.

use seedbed_host::StepContext;
use seedbed_model::decode;
use serde_json::Value;
use tokio::io::{AsyncBufReadExt as _, AsyncRead, BufReader};

/// How much of restic's error output a message keeps.
const COMPLAINT_LINES_MAX: usize = 3;
const COMPLAINT_LINE_CHARS_MAX: usize = 300;
/// restic 0.14 would ask for each missing file for about a minute.
const MISSES_MAX: usize = 4;

/// The error output of one call.
#[derive(Default)]
pub struct Complaints {
    pub lines: Vec<String>,
    retries: usize,
    /// The retries for data that the store does not have.
    misses: usize,
    pub lacks_file: bool,
}

/// The next line, in which a file name may be no UTF-8.
async fn next_line(from: &mut Option<BufReader<impl AsyncRead + Unpin>>) -> Option<String> {
    let mut line = Vec::new();
    from.as_mut()?.read_until(b'\n', &mut line).await.ok().filter(|count| *count > 0)?;
    Some(String::from_utf8_lossy(&line).into_owned())
}

/// Reports the lines of progress, and keeps the others.
pub async fn read_output(from: Option<impl AsyncRead + Unpin>, output: &mut String, text: &str, context: &StepContext) {
    let mut from = from.map(BufReader::new);
    while let Some(line) = next_line(&mut from).await {
        let message: Value = line.starts_with('{').then(|| decode::text(&line).ok()).flatten().unwrap_or_default();
        if message["message_type"] == "status" {
            let done = message["bytes_done"].as_u64().or(message["bytes_restored"].as_u64());
            context.report(text, done.unwrap_or_default(), message["total_bytes"].as_u64());
        } else {
            output.push_str(&line);
        }
    }
}

impl Complaints {
    /// Reads to the end. Fails as soon as restic has skipped a file, so that it is stopped before it saves the backup.
    pub async fn read(&mut self, from: Option<impl AsyncRead + Unpin>, retries_max: usize) -> Result<(), ()> {
        let mut from = from.map(BufReader::new);
        while let Some(line) = next_line(&mut from).await {
            self.add(line.trim());
            if self.lacks_file || self.retries >= retries_max || self.misses >= MISSES_MAX {
                return Err(());
            }
        }
        Ok(())
    }

    fn add(&mut self, line: &str) {
        let message: Value = decode::text(line).unwrap_or_default();
        let text = match message["message_type"].as_str() {
            Some("error") => {
                self.lacks_file = true;
                let cause = message["error"]["message"].as_str().unwrap_or("it cannot be read");
                format!("restic has skipped `{}`: {cause}", message["item"].as_str().unwrap_or_default())
            }
            _ => message["message"].as_str().unwrap_or(line).to_owned(),
        };
        self.lacks_file |= line.starts_with("ignoring error for");
        self.retries += usize::from(line.contains("retrying after"));
        self.misses += usize::from(
            line.starts_with("Load(<data/") && ["no such file", "does not exist"].iter().any(|it| line.contains(it)),
        );
        // In restic 0.14, a stack trace follows the message. Its lines have no blanks.
        for line in text.lines().map(str::trim).filter(|line| line.contains(' ')) {
            // The first lines have the cause, unless they are about attempts that were repeated.
            self.lines.retain(|earlier| !earlier.contains("retrying after"));
            if self.lines.len() < COMPLAINT_LINES_MAX {
                self.lines.push(line.trim_start_matches("Fatal: ").chars().take(COMPLAINT_LINE_CHARS_MAX).collect());
            }
        }
    }
}
