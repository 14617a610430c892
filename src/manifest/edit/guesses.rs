//! Tells a misspelling from another key that only looks alike. A finding may suggest both, and a fix takes only the first.
//!
//! A key that this version does not know may be a real one of a newer server, such as `cluster.healing_delay`. Its value
//! must never reach a key with another meaning, so only a single slip of the fingers counts as a misspelling.

use seedbed_kinds::tables::key_table;

/// In a shorter word, one other letter often makes another word: `cpu` and `gpu`, `uid` and `gid`.
const REPLACEABLE_WORD_MIN: usize = 5;

/// Whether `written` can only be meant as the key or field `suggested`.
pub fn is_misspelling(written: &str, suggested: &str) -> bool {
    let is_rival = |known: &str| known != suggested && (known == written || is_slip(written, known));
    let is_key = suggested.contains('.');
    is_slip(written, suggested) && !(is_key && (known_keys().any(is_rival) || has_other_known_word(written, suggested)))
}

/// Whether the two differ only in case and separators, or by one slip in one word.
fn is_slip(written: &str, key: &str) -> bool {
    let written = written.to_ascii_lowercase();
    if words(&written).collect::<String>() == words(key).collect::<String>() {
        return true;
    }
    let mut differing = words(&written).zip(words(key)).filter(|(typed, word)| typed != word);
    let is_one_slip = match (differing.next(), differing.next()) {
        (Some((typed, word)), None) => is_slip_in_word(typed, word),
        _ => false,
    };
    is_one_slip && words(&written).count() == words(key).count()
}

/// One letter is missing, extra, replaced, or swapped with its neighbour. A digit is never a slip: `ipv4` is not `ipv6`.
fn is_slip_in_word(typed: &str, word: &str) -> bool {
    let has_same_digits = typed.chars().filter(char::is_ascii_digit).eq(word.chars().filter(char::is_ascii_digit));
    let is_replaced = strsim::hamming(typed, word) == Ok(1);
    has_same_digits
        && strsim::damerau_levenshtein(typed, word) == 1
        && (!is_replaced || word.len() >= REPLACEABLE_WORD_MIN)
}

/// Whether the word that differs has a meaning in other keys, as `http` has beside `https`.
fn has_other_known_word(written: &str, suggested: &str) -> bool {
    if words(written).count() != words(suggested).count() {
        return false;
    }
    let mut differing = words(written).zip(words(suggested)).filter(|(typed, word)| typed != word);
    differing.any(|(typed, _)| known_keys().flat_map(words).any(|known| known == typed))
}

fn known_keys() -> impl Iterator<Item = &'static str> {
    key_table::entities().flat_map(key_table::keys_of).map(|info| info.key)
}

fn words(key: &str) -> impl Iterator<Item = &str> {
    key.split(['.', '_', '-'])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_with_another_meaning_is_no_misspelling() {
        for (written, suggested) in [
            ("cluster.healing_delay", "cluster.healing_threshold"),
            ("security.unprivileged", "security.privileged"),
            ("security.unpriviledged", "security.privileged"),
            ("security.no_nesting", "security.nesting"),
            ("ipv4.nonat", "ipv4.nat"),
            ("ipv6.dhcp.gateway", "ipv4.dhcp.gateway"),
            ("ip.nat", "ipv4.nat"),
            ("limits.min", "limits.max"),
            ("limits.gpu", "limits.cpu"),
            ("boot.autostop", "boot.autostart"),
            ("boot.autostart.timeout", "boot.autostart"),
            ("core.http_address", "core.https_address"),
            ("core.proxy_httpp", "core.proxy_https"),
        ] {
            assert!(!is_misspelling(written, suggested), "{written}");
        }
    }

    #[test]
    fn one_slip_is_a_misspelling() {
        for (written, suggested) in [
            ("security.priviledged", "security.privileged"),
            ("limits.memroy", "limits.memory"),
            ("limits.dissk", "limits.disk"),
            ("limits.cpus", "limits.cpu"),
            ("core.trust_passwort", "core.trust_password"),
            ("ipv4_address", "ipv4.address"),
            ("storagePools", "storage_pools"),
            ("drivr", "driver"),
        ] {
            assert!(is_misspelling(written, suggested), "{written}");
        }
    }
}
