//! The time of a server. Holds, suspensions and kept data end by it, whichever client looks at them.

use std::ops::RangeInclusive;

use bytes::Bytes;
use hyper::Method;

use seedbed_client::{BufferedResponse, Client, ClientError};
use seedbed_model::Timestamp;

/// The milliseconds by which a good local clock is ahead of a `Date`, which has whole seconds and has travelled.
const AGREEMENT: RangeInclusive<i64> = -1000..=2000;

/// The `Date` of an answer.
pub fn date(answer: &BufferedResponse) -> Option<jiff::Timestamp> {
    Some(jiff::fmt::rfc2822::parse(answer.header("date")?).ok()?.timestamp())
}

/// The time of an answer that has just arrived. The local clock is finer, and is taken where both agree.
pub fn time_of(answer: &BufferedResponse) -> Timestamp {
    let local = jiff::Timestamp::now().as_millisecond();
    let of_server = date(answer).map(jiff::Timestamp::as_millisecond);
    Timestamp(of_server.filter(|of_server| !AGREEMENT.contains(&(local - of_server))).unwrap_or(local))
}

/// Asks for the shortest answer that a server has.
pub async fn read(client: &Client) -> Result<Timestamp, ClientError> {
    Ok(time_of(&client.send(Method::GET, "/", Bytes::new()).await?))
}
