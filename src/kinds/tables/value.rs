//! Parses values in LXD's notation: booleans, sizes, addresses, names.

use std::net::IpAddr;

pub use seedbed_model::read_bool;
use seedbed_model::{ByteSize, Key, is_printable, is_wildcard, split_address};

/// Parses a number of bytes: `10GiB` (powers of 1024), `10GB` (powers of 1000), `4096`, and LXD's old `kB`.
///
/// As in LXD there are no spaces except in `4 bytes`, and the maximum is 63 bits.
pub fn read_size(text: &str) -> Option<u64> {
    let number = text.strip_suffix(" bytes").filter(|number| number.bytes().all(|byte| byte.is_ascii_digit()));
    let number = number.unwrap_or(text);
    let is_exact = !number.contains(char::is_whitespace) && !number.ends_with("bytes") && !number.ends_with("KB");
    let size = number.parse::<ByteSize>().ok().filter(|_| is_exact)?;
    (size.0 <= i64::MAX.unsigned_abs()).then_some(size.0)
}

/// A time in the form of LXD's expiries, in milliseconds: numbers that each have a unit, such as `1d 3H`.
pub fn read_expiry_ms(text: &str) -> Option<i64> {
    text.split_whitespace().try_fold(0_i64, |sum, part| sum.checked_add(expiry_part_ms(part)?))
}

fn expiry_part_ms(part: &str) -> Option<i64> {
    const HOUR_MS: i64 = 3_600_000;
    let (unit_at, unit) = part.char_indices().next_back()?;
    let ms_each = match unit {
        'S' => 1_000,
        'M' => 60_000,
        'H' => HOUR_MS,
        'd' => 24 * HOUR_MS,
        'w' => 7 * 24 * HOUR_MS,
        'm' => 30 * 24 * HOUR_MS,
        'y' => 365 * 24 * HOUR_MS,
        _ => return None,
    };
    i64::from(part[..unit_at].parse::<u32>().ok()?).checked_mul(ms_each)
}

/// The problem with a host name: only letters, digits and hyphens are valid.
pub fn hostname_fault(name: &str) -> Option<&'static str> {
    if name.is_empty() {
        return Some("it is empty");
    }
    if name.len() > 63 {
        return Some("it is longer than 63 characters");
    }
    if name.starts_with('-') || name.ends_with('-') {
        return Some("it starts or ends with a hyphen");
    }
    if name.bytes().all(|b| b.is_ascii_digit()) {
        return Some("it is only digits");
    }
    let fits = |c: char| c.is_ascii_alphanumeric() || c == '-';
    (!name.chars().all(fits)).then_some("only letters, digits and hyphens are allowed")
}

/// The problem with the name of a cluster member: it must be a host name, with or without its domain.
pub fn member_name_fault(name: &str) -> Option<&'static str> {
    if name.len() > 253 {
        return Some("it is longer than 253 characters");
    }
    let is_domain = name.contains('.');
    let fault = |label: &str| match hostname_fault(label) {
        Some("it is only digits") if is_domain => None,
        Some("it is empty") if is_domain => Some("it starts or ends with a dot, or has two in a row"),
        other => other,
    };
    name.split('.').find_map(fault)
}

/// The problem with an address for other hosts: `HOST:PORT`, with an optional port.
pub fn address_fault(address: &str) -> Option<&'static str> {
    match split_address(address) {
        None => Some("write HOST:PORT, with an IPv6 address in brackets"),
        Some((host, _)) if is_wildcard(host) => Some("other members cannot connect to a wildcard address"),
        Some(_) => None,
    }
}

/// Whether the address is a loopback address.
pub fn is_loopback(address: &str) -> bool {
    let Some((host, _)) = split_address(address) else { return false };
    let name = host.trim_end_matches('.').to_ascii_lowercase();
    let is_name = name == "localhost" || name.ends_with(".localhost");
    is_name || host.parse::<IpAddr>().is_ok_and(|host| host.is_loopback())
}

/// The problem with a name that is part of a path in the API.
pub fn path_name_fault(name: &str) -> Option<&'static str> {
    if name.is_empty() {
        return Some("it is empty");
    }
    if name == "." || name == ".." {
        return Some("a name cannot consist only of dots");
    }
    if name.contains('/') {
        return Some("it contains a slash");
    }
    if name.contains(char::is_whitespace) {
        return Some("it contains a space");
    }
    let reserved = |c: char| matches!(c, '\'' | '"' | '*' | '?' | '&' | '+' | '#' | '%' | '\\') || !is_printable(c);
    (name.contains(reserved) || name.contains(Key::SEPARATORS))
        .then_some("it contains a character that is not allowed in names")
}

/// Where the password of the first URL in a text is, as in `https://user:password@host`.
pub fn url_password(text: &str) -> Option<std::ops::Range<usize>> {
    let start = text.find("://")? + "://".len();
    let authority = text[start..].split(|it: char| it == '/' || it.is_whitespace()).next()?;
    let (user, _) = authority.rsplit_once('@')?;
    Some(start + user.find(':')? + 1..start + user.len())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_are_read_as_lxd_writes_them() {
        assert_eq!(read_size("10GiB"), Some(10 << 30));
        assert_eq!(read_size("10GB"), Some(10_000_000_000));
        assert_eq!(read_size("4096"), Some(4096));
        assert_eq!(read_size("4 bytes"), Some(4));
        for wrong in ["", "GiB", "10Gi", "-1", "99999EiB", "8EiB", "10 GB", " 1", "4bytes", "4KB", "4B bytes"] {
            assert_eq!(read_size(wrong), None, "{wrong}");
        }
    }

    #[test]
    fn expiries_are_read_as_lxd_writes_them() {
        let hour_ms = 3_600_000;
        for (text, expected) in [
            ("3H", Some(3 * hour_ms)),
            ("30M", Some(hour_ms / 2)),
            ("1d 3H", Some(27 * hour_ms)),
            ("soon", None),
            ("3", None),
            ("3HH", None),
        ] {
            assert_eq!(read_expiry_ms(text), expected, "{text}");
        }
    }

    #[test]
    fn the_machine_itself_is_known() {
        for own in ["127.0.1.1:8443", "[::1]:8443", "localhost", "a.localhost:1"] {
            assert!(is_loopback(own), "{own}");
        }
        assert!(!is_loopback("10.0.0.1:8443") && !is_loopback("localhost.example.org") && !is_loopback(":8443"));
    }

    #[test]
    fn names_hold_nothing_that_a_terminal_would_obey_or_not_show() {
        for good in ["web", "größer", "日本", "a-b_c.d"] {
            assert_eq!(path_name_fault(good), None, "{good}");
        }
        for bad in
            ["a\u{1b}[2K", "a\u{202e}b", "a\u{200b}b", "a\u{9b}b", "a\rb", "a\u{2066}b", "a\u{feff}", "a:b", "a@b"]
        {
            assert!(path_name_fault(bad).is_some(), "{bad:?}");
        }
    }

    #[test]
    fn a_member_is_named_like_a_host() {
        assert_eq!(hostname_fault("node-1"), None);
        for wrong in ["", "-a", "12", "a_b", "a/b"] {
            assert!(hostname_fault(wrong).is_some() && member_name_fault(wrong).is_some(), "{wrong}");
        }
        assert_eq!(member_name_fault("node-1.example.org"), None);
        for wrong in [".example", "a..b", "a.", "a.b_c"] {
            assert!(member_name_fault(wrong).is_some(), "{wrong}");
        }
    }
}
