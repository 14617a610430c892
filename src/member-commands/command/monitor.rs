//! `seedbed monitor`: the events of the whole cluster, as they happen.

use clap::Args;
use futures_util::StreamExt as _;
use serde_json::json;

use crate::instance::InProjects;
use crate::session::{Session, failure};
use seedbed_api::{Event, SocketMessage, paths};
use seedbed_model::{decode, printable_json, suggest};
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::screen::Format;

/// The arguments of `seedbed monitor`.
#[derive(Args, Debug)]
pub struct MonitorArgs {
    /// Only events of this type
    #[arg(long = "type", value_name = "TYPE", value_parser = [Event::LIFECYCLE, Event::OPERATION])]
    kind: Option<String>,
    /// Exit after this many events
    #[arg(long, value_name = "N")]
    count: Option<usize>,
    #[command(flatten)]
    place: InProjects,
}

/// Prints one line for each event, also as JSON, or one document of YAML.
///
/// # Errors
/// When the daemon ends the stream.
pub async fn run(args: &MonitorArgs, session: &Session) -> Result<Exit, Failure> {
    let path = args.place.path(paths::EVENTS, &format!("type={}", args.kind.as_deref().unwrap_or_default()));
    let mut socket = session.client.websocket(&path).await.map_err(failure)?;
    session.screen.say("Waiting for events; Ctrl-C ends it");
    let mut shown = 0;
    while args.count.is_none_or(|count| shown < count) {
        let Some(Ok(message)) = socket.next().await else {
            return Err(Failure::new(Exit::Failed, "the daemon has ended the stream of events")
                .hint(format!("to see what has changed since: {}", suggest!("audit"))));
        };
        let SocketMessage::Text(text) = message else { continue };
        let event: Event = decode::text(&text).map_err(|cause| Failure::because("read an event", &cause))?;
        match session.screen.format {
            Format::Json => session.screen.write_exactly(&format!("{}\n", printable_json(&text)))?,
            Format::Yaml => session.screen.write("---\n").and_then(|()| session.screen.write_value(&json!(event)))?,
            Format::Table | Format::Csv | Format::Compact => session.screen.write(&line(&event))?,
        }
        shown += 1;
    }
    Ok(Exit::Done)
}

fn line(event: &Event) -> String {
    let fields = ["/action", "/source", "/description", "/resources/instances/0", "/status", "/err"];
    let values = fields.iter().filter_map(|field| event.metadata.pointer(field)?.as_str()).filter(|it| !it.is_empty());
    format!("{}  {}  {}\n", event.timestamp, event.location, values.collect::<Vec<_>>().join("  "))
}
