//! Tells a misspelling from another key that only looks alike. A finding may suggest both, and a fix takes only the first.

/// Beginnings that turn a word into its opposite.
const NEGATIONS: [&str; 5] = ["un", "no", "non", "not", "dis"];
/// Words that are spelt alike, and mean opposites.
const OPPOSITES: [[&str; 2]; 7] = [
    ["enable", "disable"],
    ["allow", "deny"],
    ["white", "black"],
    ["min", "max"],
    ["ingress", "egress"],
    ["read", "write"],
    ["start", "stop"],
];

/// Whether the value of `written` can mean the same for the key `suggested`.
pub fn may_be_misspelling(written: &str, suggested: &str) -> bool {
    let numbers = [digits(written), digits(suggested)];
    // `ipv6.dhcp.gateway` does not exist, and its value is none for `ipv4.dhcp.gateway`.
    let has_other_number = numbers.iter().all(|number| !number.is_empty()) && numbers[0] != numbers[1];
    !has_other_number && !is_opposite(written, suggested) && !is_opposite(suggested, written)
}

fn digits(key: &str) -> String {
    key.chars().filter(char::is_ascii_digit).collect()
}

fn is_opposite(one: &str, other: &str) -> bool {
    let other_words: Vec<&str> = words(other).collect();
    let negates = |word: &str| {
        let mut rests = NEGATIONS.iter().filter_map(|negation| word.strip_prefix(negation));
        rests.any(|rest| rest.is_empty() || other_words.iter().any(|known| begin_alike(known, rest)))
    };
    let has_negation = words(one).filter(|word| !other_words.contains(word)).any(negates);
    let has_only = |key: &str, word: &str, opposite: &str| key.contains(word) && !key.contains(opposite);
    has_negation
        || OPPOSITES.iter().any(|[word, opposite]| has_only(one, word, opposite) && has_only(other, opposite, word))
}

fn begin_alike(one: &str, other: &str) -> bool {
    one == other || one.get(..4).is_some_and(|beginning| other.starts_with(beginning))
}

fn words(key: &str) -> impl Iterator<Item = &str> {
    key.split(['.', '_', '-'])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_opposite_or_another_family_is_no_misspelling() {
        for (written, suggested) in [
            ("security.unprivileged", "security.privileged"),
            ("security.unpriviledged", "security.privileged"),
            ("security.no_nesting", "security.nesting"),
            ("ipv4.nonat", "ipv4.nat"),
            ("ipv6.dhcp.gateway", "ipv4.dhcp.gateway"),
            ("limits.min", "limits.max"),
            ("boot.autostop", "boot.autostart"),
        ] {
            assert!(!may_be_misspelling(written, suggested), "{written}");
        }
        for (written, suggested) in [
            ("security.priviledged", "security.privileged"),
            ("ip.nat", "ipv4.nat"),
            ("limits.dissk", "limits.disk"),
            ("limits.cpu.node", "limits.cpu.nodes"),
        ] {
            assert!(may_be_misspelling(written, suggested), "{written}");
        }
    }
}
