//! Copies what the process logs into a buffer.

use std::fmt::Debug;
use std::sync::LazyLock;

use parking_lot::Mutex;
use tracing::field::Field;
use tracing::{Event, Level, Subscriber};
use tracing_subscriber::layer::{Context, Layer};

use super::log_buffer::LogBuffer;
use seedbed_api::{LogLevel, LogRecord};
use seedbed_model::Timestamp;

/// Longer messages are cut, so that the buffer has a bound in bytes.
const MESSAGE_CHARS_MAX: usize = 1_000;

/// The log of this process, with the times of its machine. It is global, as the subscriber of `tracing` is.
pub(super) static LOG: LazyLock<Mutex<LogBuffer>> =
    LazyLock::new(|| Mutex::new(LogBuffer::new(jiff::Timestamp::now().as_microsecond().unsigned_abs())));

/// The layer of the subscriber that fills the buffer.
pub struct LogCapture;

impl<S: Subscriber> Layer<S> for LogCapture {
    fn on_event(&self, event: &Event<'_>, _context: Context<'_, S>) {
        let level = match *event.metadata().level() {
            Level::ERROR => LogLevel::Error,
            Level::WARN => LogLevel::Warn,
            Level::INFO => LogLevel::Info,
            _ => LogLevel::Debug,
        };
        let (target, message) = (event.metadata().target().to_owned(), message(event));
        LOG.lock().push(LogRecord { at: Timestamp(jiff::Timestamp::now().as_millisecond()), level, target, message });
    }
}

fn message(event: &Event<'_>) -> String {
    let mut text = String::new();
    event.record(&mut |field: &Field, value: &dyn Debug| match field.name() {
        "message" => text.insert_str(0, &format!("{value:?}")),
        name => text.push_str(&format!(" {name}={value:?}")),
    });
    let end = text.char_indices().nth(MESSAGE_CHARS_MAX).map(|(end, _)| end);
    match end {
        Some(end) => format!("{}…", &text[..end]),
        None => text,
    }
}
