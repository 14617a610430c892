//! `--webhook`: sends the events of `seedbed watch` to an HTTP endpoint, in order and signed as those of a cluster.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use clap::{Args, ValueEnum};
use serde_json::{Value, json};
use tokio::sync::{mpsc, watch};
use tokio::time::{sleep, timeout};

use seedbed_client::ExternalServer;
use seedbed_client::signature::webhook_headers;
use seedbed_commands::command::source::access::read_text;
use seedbed_commands::status_view::{DisplayTime, rfc3339};
use seedbed_gitops::round::retry_delay;
use seedbed_host::task;
use seedbed_kinds::Resource;
use seedbed_kinds::webhook::{EventKind, SECRET, Webhook, WebhookSpec};
use seedbed_model::{Code, Timestamp};
use seedbed_terminal::failure::Failure;
use seedbed_terminal::screen::Screen;

/// The most messages that wait. Further ones are dropped, and counted.
const WAITING_MAX: usize = 1_000;
/// The time limit for the response.
const ANSWER_LIMIT: Duration = Duration::from_secs(10);
/// The longest wait between two attempts.
const RETRY_MAX: Duration = Duration::from_secs(120);
/// How long a process that ends waits for its last messages.
const DRAIN_LIMIT: Duration = Duration::from_secs(5);

const URL_OPTION: &str = "webhook";

/// The options.
#[derive(Args, Debug)]
#[command(next_help_heading = "Webhook")]
pub struct WatchWebhookArgs {
    /// Post a message to this URL after each apply and repair, and when the source stalls or is ready again
    #[arg(long = URL_OPTION, id = URL_OPTION, value_name = "URL", conflicts_with = "dry_run")]
    url: Option<String>,
    /// The form of these messages
    #[arg(long, value_name = "FORMAT", default_value = "json", requires = URL_OPTION)]
    webhook_format: WebhookFormat,
    /// The file with the secret that signs these messages; a chat needs none
    #[arg(long, value_name = "FILE", requires = URL_OPTION)]
    webhook_secret_file: Option<PathBuf>,
    /// Trust these certificate authorities for the webhook, instead of the system's
    #[arg(long, value_name = "FILE", requires = URL_OPTION)]
    webhook_ca: Option<PathBuf>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum WebhookFormat {
    /// Signed events for programs
    Json,
    /// Plain text in the field `text`, as the incoming webhooks of Slack and Mattermost take it
    Chat,
}

struct QueuedEvent {
    kind: EventKind,
    at: Timestamp,
    data: Value,
    /// The same for people.
    text: String,
}

/// The queue of the messages. Clones share it.
#[derive(Clone)]
pub struct WebhookSender {
    queue: mpsc::Sender<QueuedEvent>,
    format: WebhookFormat,
    counts: Arc<QueueCounts>,
}

#[derive(Default)]
struct QueueCounts {
    dropped: AtomicU64,
    /// The messages that were queued, and are not delivered yet.
    open: watch::Sender<usize>,
}

struct WebhookReceiver {
    server: ExternalServer,
    format: WebhookFormat,
    /// `None` if the messages are not signed.
    key: Option<Vec<u8>>,
    /// The URL without its path, which may contain a token.
    shown: String,
    screen: Screen,
}

fn now() -> Timestamp {
    DisplayTime::here().after(Duration::ZERO)
}

impl WebhookSender {
    /// Starts the delivery; `None` without `--webhook`.
    pub fn start(args: &WatchWebhookArgs, screen: Screen) -> Result<Option<Self>, Failure> {
        let Some(url) = &args.url else { return Ok(None) };
        let format = args.webhook_format;
        let secret = args.webhook_secret_file.as_deref().map(read_text).transpose()?;
        if secret.is_none() && format == WebhookFormat::Json {
            return Err(
                Failure::usage("--webhook needs --webhook-secret-file").hint("for a chat, add: --webhook-format chat")
            );
        }
        let spec = WebhookSpec {
            url: url.clone(),
            config: [(SECRET, secret.as_deref().unwrap_or_default())].into(),
            ca: args.webhook_ca.as_deref().map(read_text).transpose()?.unwrap_or_default(),
            ..WebhookSpec::default()
        };
        let problems = Resource::check(&Webhook, &Webhook::key("watch"), &spec, &BTreeMap::new());
        if let Some(problem) = problems.iter().find(|problem| secret.is_some() || problem.code != Code::MissingField) {
            return Err(Failure::usage(format!("--webhook cannot be used: {}", problem.message)));
        }
        let server =
            ExternalServer::new(&spec.url, &spec.ca).map_err(|error| Failure::usage(format!("--webhook: {error}")))?;
        let receiver = WebhookReceiver { server, format, key: spec.key(), shown: spec.shown(), screen };
        let (queue, events) = mpsc::channel(WAITING_MAX);
        let counts = Arc::new(QueueCounts::default());
        task::spawn(receiver.deliver(events, Arc::clone(&counts)));
        Ok(Some(Self { queue, format, counts }))
    }

    pub fn is_chat(&self) -> bool {
        self.format == WebhookFormat::Chat
    }

    /// Queues a message. It never waits.
    pub fn send(&self, kind: EventKind, data: Value, text: String) {
        self.counts.open.send_modify(|open| *open += 1);
        if self.queue.try_send(QueuedEvent { kind, at: now(), data, text }).is_err() {
            self.counts.open.send_modify(|open| *open -= 1);
            self.counts.dropped.fetch_add(1, Ordering::Relaxed);
        }
    }

    /// Gives the queued messages some seconds to be delivered.
    pub async fn drain(&self) {
        let mut open = self.counts.open.subscribe();
        drop(timeout(DRAIN_LIMIT, open.wait_for(|open| *open == 0)).await);
    }
}

impl WebhookReceiver {
    async fn deliver(self, mut events: mpsc::Receiver<QueuedEvent>, counts: Arc<QueueCounts>) {
        let process = format!("watch-{}-{}", now().0, std::process::id());
        let mut number = 0_u64;
        while let Some(QueuedEvent { kind, at, data, text }) = events.recv().await {
            number += 1;
            let id = format!("{process}-{number}");
            let mut message =
                json!({ "version": 1, "id": id, "type": kind.word(), "timestamp": rfc3339(at), "data": data });
            let dropped = counts.dropped.load(Ordering::Relaxed);
            if dropped > 0 {
                message["dropped"] = json!(dropped);
            }
            if self.format == WebhookFormat::Chat {
                message = json!({ "text": as_code_block(&text) });
            }
            self.post(&id, &message.to_string()).await;
            counts.open.send_modify(|open| *open -= 1);
        }
    }

    /// Repeats a message until it is accepted.
    async fn post(&self, id: &str, text: &str) {
        for failures in 1.. {
            let headers = match &self.key {
                Some(key) => webhook_headers(id, now().0 / 1000, key, text).to_vec(),
                None => vec![("content-type", "application/json".to_owned())],
            };
            let Err(error) = self.server.post(&headers, text, ANSWER_LIMIT).await else { return };
            if failures == 1 {
                let clock = DisplayTime::here().clock();
                self.screen.say(&format!(
                    "{clock}  the webhook {} has not accepted a message: {error}; trying again",
                    self.shown
                ));
            }
            sleep(retry_delay(failures, RETRY_MAX)).await;
        }
    }
}

/// The subject of a commit must not become a mention, a link or other markup of the chat.
fn as_code_block(text: &str) -> String {
    let plain = text.replace('`', "'").replace('<', "‹").replace('>', "›");
    format!("```\n{plain}\n```")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_subject_stays_text_in_a_chat() {
        assert_eq!(as_code_block("``` <!channel> <https://a|b>"), "```\n''' ‹!channel› ‹https://a|b›\n```");
    }
}
