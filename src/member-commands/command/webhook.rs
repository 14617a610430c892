//! `seedbed webhook`: manages addresses outside of the cluster that receive its events.

use std::path::{Path, PathBuf};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use clap::{Args, Subcommand};
use hyper::Method;
use seedbed_kinds::webhook::{EventKind, SECRET, SECRET_PREFIX, WebhookSpec, WebhookStatus, read_event};
use serde_json::{Map, Value, json};

use crate::session::Session;
use crate::status_view::{DisplayTime, rfc3339};
use seedbed_api::paths;
use seedbed_model::{ciphertext, decode, suggest, text_file};
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::screen::{Format, Table};

const WEBHOOKS: &str = "/1.0/webhooks";
/// The length of a new secret: the output size of HMAC-SHA256. A longer key would add no strength.
const KEY_BYTES: usize = 32;

/// The arguments of `seedbed webhook`.
#[derive(Args, Debug)]
pub struct WebhookArgs {
    #[command(subcommand)]
    verb: WebhookVerb,
}

/// The commands of `seedbed webhook`.
#[derive(Subcommand, Debug)]
enum WebhookVerb {
    /// List the webhooks with their status
    #[command(visible_alias = "ls")]
    List,
    /// Show a webhook; its secret is never shown
    Show {
        /// The name of the webhook
        name: String,
    },
    /// Add an address that receives events; without --secret-file, a secret is generated and printed once
    Add(AddArgs),
    /// Remove a webhook; messages that still wait are dropped
    #[command(visible_alias = "rm")]
    Remove {
        /// The name of the webhook
        name: String,
    },
    /// Send a message of type `test` now, and say whether it was accepted
    Test {
        /// The name of the webhook
        name: String,
    },
}

/// The arguments of `seedbed webhook add`.
#[derive(Args, Debug)]
struct AddArgs {
    /// The name of the webhook
    name: String,
    /// The address that receives the messages: http or https
    #[arg(long, value_name = "URL")]
    url: String,
    /// The events to send: apply, drift, heal, source, member (these five by default), failover, protection, backup, health
    #[arg(long, value_name = "EVENT,…", value_delimiter = ',', value_parser = read_event)]
    events: Vec<String>,
    /// A file with the secret that messages are signed with: at least 16 bytes, or whsec_ and base64
    #[arg(long, value_name = "FILE")]
    secret_file: Option<PathBuf>,
    /// The certificate authorities (PEM) of the address, instead of those of the machine
    #[arg(long, value_name = "FILE")]
    ca: Option<PathBuf>,
    /// Free text
    #[arg(long, value_name = "TEXT", default_value = "")]
    description: String,
}

/// Runs it.
///
/// # Errors
/// An error of the daemon.
pub async fn run(args: &WebhookArgs, session: &Session) -> Result<Exit, Failure> {
    let screen = session.screen;
    match &args.verb {
        WebhookVerb::List => list(session).await?,
        WebhookVerb::Show { name } => show(name, session).await?,
        WebhookVerb::Add(args) => add(args, session).await?,
        WebhookVerb::Remove { name } => {
            session.change(Method::DELETE, &path(name), &Value::Null, None).await?;
            screen.say(&format!("Webhook {name} removed"));
        }
        WebhookVerb::Test { name } => {
            session.change(Method::POST, &format!("{}/test", path(name)), &json!({}), None).await?;
            screen.say(&format!("Webhook {name} has accepted a message of type test"));
        }
    }
    Ok(Exit::Done)
}

fn path(name: &str) -> String {
    format!("{WEBHOOKS}/{}", paths::escape(name))
}

async fn add(args: &AddArgs, session: &Session) -> Result<(), Failure> {
    let given = args.secret_file.as_deref().map(|path| read("secret", path)).transpose()?;
    let secret = match &given {
        Some(text) if ciphertext::is_in(text) => {
            return Err(Failure::usage(format!("--secret-file: {}", ciphertext::REFUSAL)));
        }
        Some(text) => text.trim().to_owned(),
        None => made()?,
    };
    let ca = args.ca.as_deref().map(|path| read("authorities", path)).transpose()?;
    let body = json!({
        "name": args.name,
        "url": args.url,
        "events": args.events,
        "description": args.description,
        "ca": ca.unwrap_or_default(),
        "config": {SECRET: secret},
    });
    session.change(Method::POST, WEBHOOKS, &body, None).await?;
    if given.is_none() {
        session.screen.write(&format!("{secret}\n"))?;
        session.screen.say("This is the secret that messages are signed with: keep it, it is not shown again.");
    }
    session.screen.say(&format!("Webhook {} added. To try it: {}", args.name, suggest!("webhook test {}", args.name)));
    Ok(())
}

fn read(what: &str, path: &Path) -> Result<String, Failure> {
    text_file::read(path).map_err(|cause| Failure::because(format!("read the {what} {}", path.display()), &cause))
}

fn made() -> Result<String, Failure> {
    let mut key = [0; KEY_BYTES];
    getrandom::fill(&mut key).map_err(|cause| Failure::because("make a secret", &cause))?;
    Ok(format!("{SECRET_PREFIX}{}", STANDARD.encode(key)))
}

/// A webhook with its status.
struct Shown {
    object: Value,
    spec: WebhookSpec,
    status: WebhookStatus,
}

impl Shown {
    async fn of(object: Value, session: &Session) -> Result<Self, Failure> {
        let path = format!("{}/status", path(object["name"].as_str().unwrap_or_default()));
        let (status, _) = session.fetch(&path).await?;
        let status =
            decode::value(&status).map_err(|cause| Failure::because("read the status of the webhook", &cause))?;
        let mut fields: Map<String, Value> = object.as_object().cloned().unwrap_or_default();
        fields.retain(|field, _| !matches!(field.as_str(), "name" | "used_by"));
        let spec = decode::value(&Value::Object(fields)).unwrap_or_default();
        Ok(Self { object, spec, status })
    }

    /// The events that it gets. CSV has `all` for the default ones, as it was released.
    fn events(&self, format: Format) -> String {
        if !self.spec.events.is_empty() {
            return self.spec.events.join(",");
        }
        if format == Format::Csv { "all".to_owned() } else { EventKind::ALL.map(EventKind::word).join(",") }
    }

    fn state(&self, session: &Session) -> String {
        let (word, data) = (self.status.word(), session.screen.data);
        if self.status.failing_since.is_some() { data.error(word) } else { data.good(word) }
    }

    fn json(&self) -> Value {
        let mut value = self.object.clone();
        value["status"] = json!({
            "state": self.status.word(),
            "last_delivery": self.status.last_delivery.map(rfc3339),
            "failing_since": self.status.failing_since.map(rfc3339),
            "error": self.status.error,
            "dropped": self.status.dropped,
        });
        value
    }
}

/// Lists all with their status.
///
/// # Errors
/// An error of the daemon.
pub async fn list(session: &Session) -> Result<(), Failure> {
    let (objects, _) = session.fetch(&format!("{WEBHOOKS}?recursion=1")).await?;
    let display_time = DisplayTime::here();
    let mut table = Table::new(["NAME", "TO", "EVENTS", "STATE", "LAST DELIVERY", "MESSAGE"]);
    let mut values = Vec::new();
    for object in objects.as_array().cloned().unwrap_or_default() {
        let shown = Shown::of(object, session).await?;
        let name = shown.object["name"].as_str().unwrap_or_default();
        let last = shown.status.last_delivery.map(|at| display_time.when(at)).unwrap_or_default();
        let message = match shown.status.failing_since {
            Some(since) => format!("for {}: {}", display_time.since(since), shown.status.error),
            None => String::new(),
        };
        table.push([
            name,
            &shown.spec.shown(),
            &shown.events(session.screen.format),
            &shown.state(session),
            &last,
            &message,
        ]);
        values.push(shown.json());
    }
    session.screen.write_table(&table, &Value::Array(values))
}

/// Shows one with its status.
///
/// # Errors
/// An error of the daemon.
pub async fn show(name: &str, session: &Session) -> Result<(), Failure> {
    let (object, _) = session.fetch(&path(name)).await?;
    let shown = Shown::of(object, session).await?;
    if session.screen.format != Format::Table {
        return session.screen.write_value(&shown.json());
    }
    let display_time = DisplayTime::here();
    let Shown { spec, status, .. } = &shown;
    let mut lines = vec![format!("{name}  {}", spec.url)];
    if !spec.description.is_empty() {
        lines.push(format!("  {}", spec.description));
    }
    lines.push(format!("  events: {}", shown.events(session.screen.format)));
    if !spec.ca.is_empty() {
        lines.push("  verified by certificate authorities of its own".to_owned());
    }
    lines.push(format!("  {}", shown.state(session)));
    if let Some(since) = status.failing_since {
        lines.push(format!("  has accepted no messages for {}: {}", display_time.since(since), status.error));
    }
    if let Some(at) = status.last_delivery {
        lines.push(format!("  last message accepted: {}", display_time.when(at)));
    }
    if status.dropped > 0 {
        lines.push(format!("  {} messages were dropped, because too many waited", status.dropped));
    }
    session.screen.write(&(lines.join("\n") + "\n"))
}
