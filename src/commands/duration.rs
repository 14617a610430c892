//! Durations as people type them: `60s`, `2m`, `500ms`, and a bare number of seconds as in LXD's client.

use std::time::Duration;

use seedbed_model::read_duration;

/// Reads a duration.
///
/// # Errors
/// What is wrong with it.
pub fn parse(text: &str) -> Result<Duration, String> {
    let with_unit = match text.strip_suffix("min") {
        Some(minutes) => format!("{minutes}m"),
        None if text.bytes().all(|it| it.is_ascii_digit()) => format!("{text}s"),
        None => text.to_owned(),
    };
    read_duration(&with_unit).ok_or_else(|| format!("`{text}` is not a duration: write 500ms, 60s, 1h30m or 1d"))
}

/// `40 ms`, `0.4 s`.
pub fn show(duration: Duration) -> String {
    if duration < Duration::from_millis(100) {
        format!("{} ms", duration.as_millis())
    } else {
        format!("{:.1} s", duration.as_secs_f64())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_bare_number_is_seconds() {
        assert_eq!(parse("20"), Ok(Duration::from_secs(20)));
        assert_eq!(parse("60s"), Ok(Duration::from_secs(60)));
        assert_eq!(parse("500ms"), Ok(Duration::from_millis(500)));
        assert_eq!(parse("2m"), Ok(Duration::from_secs(120)));
    }

    #[test]
    fn short_times_are_told_in_milliseconds() {
        assert_eq!(show(Duration::from_millis(41)), "41 ms");
        assert_eq!(show(Duration::from_millis(440)), "0.4 s");
    }

    #[test]
    fn a_wrong_duration_says_how_to_write_one() {
        for text in ["", "s", "-1s", "1.5s", "5 weeks", "1h30", "99999999999999999999"] {
            assert_eq!(parse(text), Err(format!("`{text}` is not a duration: write 500ms, 60s, 1h30m or 1d")));
        }
    }
}
