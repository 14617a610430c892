//! The health check that an instance declares, and its translation for a host. Pure.

use std::ops::RangeInclusive;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::HEALTH;
use super::files::{NO_COMMAND, is_no_command};
use crate::registry::{Problem, lenient};
use seedbed_host::health::{HealthProbe, ProbePolicy};
use seedbed_model::{Code, Spec, read_duration};

const FAILURES: RangeInclusive<i64> = 1..=100;
/// The field for [`ProbePolicy::min_healthy`].
pub const MIN_HEALTHY: &str = "min_healthy";
/// The field that lets the name of a count resolve to the instance.
pub const ANNOUNCE: &str = "announce";
const PATH_BYTES_MAX: usize = 1024;
const TIME_MAX: Duration = Duration::from_secs(3600);

/// A health check. Without any field, the instance has none.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct HealthCheck {
    #[serde(deserialize_with = "lenient", skip_serializing_if = "Vec::is_empty")]
    exec: Vec<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    tcp: Option<i64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    http: Option<HttpCheck>,
    #[serde(deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    interval: String,
    #[serde(deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    timeout: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    failures: Option<i64>,
    #[serde(deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    grace: String,
    #[serde(deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    min_healthy: String,
    #[serde(deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    on_failure: String,
    #[serde(deserialize_with = "lenient", skip_serializing_if = "std::ops::Not::not")]
    announce: bool,
    #[serde(deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    drain: String,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
struct HttpCheck {
    #[serde(skip_serializing_if = "Option::is_none")]
    port: Option<i64>,
    #[serde(deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    path: String,
}

impl HealthCheck {
    /// The check of a spec; an empty one when it does not parse.
    pub fn of(spec: &Spec) -> Self {
        spec.0.get(HEALTH).and_then(|health| Self::deserialize(health).ok()).unwrap_or_default()
    }

    /// Whether there is no check.
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// See [`ANNOUNCE`].
    pub fn is_announced(&self) -> bool {
        self.announce
    }

    /// How the instance is checked, if at all.
    ///
    /// # Errors
    /// The first invalid field.
    pub fn policy(&self) -> Result<Option<ProbePolicy>, Box<Problem>> {
        if self.is_empty() {
            return Ok(None);
        }
        if !self.announce && !self.drain.is_empty() {
            return Err(invalid(&["drain"], "needs `announce: true`"));
        }
        let failures = Some(self.failures.unwrap_or(3)).filter(|count| FAILURES.contains(count));
        let wrong_count = || invalid(&["failures"], &format!("must be a number from 1 to {}", FAILURES.end()));
        Ok(Some(ProbePolicy {
            probe: self.probe()?,
            interval: time("interval", &self.interval, (1, 10))?,
            timeout: time("timeout", &self.timeout, (1, 5))?,
            failures: failures.and_then(|count| count.try_into().ok()).ok_or_else(wrong_count)?,
            grace: time("grace", &self.grace, (0, 60))?,
            min_healthy: time(MIN_HEALTHY, &self.min_healthy, (0, 0))?,
            restarts: self.on_failure == "restart",
            drain: self.announce.then_some(time("drain", &self.drain, (0, 5))?),
        }))
    }

    fn probe(&self) -> Result<HealthProbe, Box<Problem>> {
        match (self.exec.as_slice(), self.tcp, &self.http) {
            ([_, ..], None, None) if is_no_command(&self.exec) => Err(invalid(&["exec"], NO_COMMAND)),
            ([_, ..], None, None) => Ok(HealthProbe::Exec(self.exec.clone())),
            ([], Some(number), None) => port(&["tcp"], number).map(HealthProbe::Tcp),
            ([], None, Some(HttpCheck { port: number, path })) => {
                let path = if path.is_empty() { "/" } else { path };
                if !path.starts_with('/')
                    || path.len() > PATH_BYTES_MAX
                    || !path.bytes().all(|it| it.is_ascii_graphic())
                {
                    let text = format!(
                        "must begin with `/`, and have at most {PATH_BYTES_MAX} ASCII characters without spaces"
                    );
                    return Err(invalid(&["http", "path"], &text));
                }
                Ok(HealthProbe::Http(port(&["http", "port"], number.unwrap_or(80))?, path.to_owned()))
            }
            _ => Err(invalid(&[], "takes exactly one of `exec`, `tcp` and `http`")),
        }
    }
}

fn port(path: &[&str], number: i64) -> Result<u16, Box<Problem>> {
    u16::try_from(number).ok().filter(|port| *port > 0).ok_or_else(|| invalid(path, "must be a port from 1 to 65535"))
}

fn time(field: &str, text: &str, (shortest_s, usual_s): (u64, u64)) -> Result<Duration, Box<Problem>> {
    let read = if text.is_empty() { Some(Duration::from_secs(usual_s)) } else { read_duration(text) };
    let wrong =
        || invalid(&[field], &format!("must be a duration from {shortest_s}s to 1h, such as {}s", usual_s.max(5)));
    read.filter(|time| (Duration::from_secs(shortest_s)..=TIME_MAX).contains(time)).ok_or_else(wrong)
}

fn invalid(below: &[&str], text: &str) -> Box<Problem> {
    let path = [&[HEALTH], below].concat();
    Box::new(Problem::in_value(Code::InvalidHealthCheck, &path, format!("`{}` {text}", path.join("."))))
}
