//! Parses the text of a canary, such as `node1,25%`, into waves of members or of instances.

use crate::context::PlanInput;
use crate::report::OfflineMember;
use seedbed_kinds as kinds;
use seedbed_model::{Canary, Code, Finding, MemberName};

/// The waves that a canary describes. Offline members come last unless they are named.
///
/// # Errors
/// A word that is neither a member, a number nor a percentage, with valid examples.
pub fn waves_of(
    canary: &Canary,
    members: &[MemberName],
    offline: &[OfflineMember],
) -> Result<Vec<Vec<MemberName>>, Box<Finding>> {
    let is_silent = |member: &MemberName| offline.iter().any(|silent| silent.member == *member);
    let mut left: Vec<MemberName> = members.to_vec();
    left.sort_by_key(|member| (is_silent(member), member.clone()));
    divide(&canary.waves, left, |member| member, members)
}

/// The waves of instances that are on these members, by their places in the list. Without a canary they go one by one.
///
/// # Errors
/// See [`waves_of`].
pub fn instance_waves(
    canary: Option<&Canary>,
    on: &[&MemberName],
    input: &PlanInput<'_>,
) -> Result<Vec<Vec<usize>>, Box<Finding>> {
    let mut places: Vec<usize> = (0..on.len()).collect();
    places.sort_by_key(|place| input.offline.iter().any(|silent| silent.member == *on[*place]));
    let words = canary.filter(|_| !on.is_empty()).map_or("1", |canary| &canary.waves);
    divide(words, places.into_iter().map(|place| (place, on[place])).collect(), |(_, member)| member, &input.members)
        .map(|waves| waves.into_iter().map(|wave| wave.into_iter().map(|(place, _)| place).collect()).collect())
}

/// Divides items into waves. The name of a member stands for the items on it.
fn divide<T>(
    words: &str,
    mut left: Vec<T>,
    member_of: impl Fn(&T) -> &MemberName,
    members: &[MemberName],
) -> Result<Vec<Vec<T>>, Box<Finding>> {
    let (mut waves, all) = (Vec::<Vec<T>>::new(), left.len());
    let mut repeated = all;
    for word in words.split(',').map(str::trim) {
        let named: Vec<MemberName> = word.split('+').map(MemberName::from).collect();
        if named.iter().all(|member| members.contains(member)) {
            // A member that is named twice belongs to the first of the two waves.
            let on = |member: &MemberName| left.extract_if(.., |item| member_of(item) == member).collect::<Vec<_>>();
            waves.push(named.iter().flat_map(on).collect());
            repeated = left.len();
            continue;
        }
        let count = size(word, all).ok_or_else(|| Box::new(no_wave(word, members)))?;
        repeated = count;
        waves.push(left.drain(..count.min(left.len())).collect());
    }
    while !left.is_empty() {
        waves.push(left.drain(..repeated.clamp(1, left.len())).collect());
    }
    waves.retain(|wave| !wave.is_empty());
    Ok(waves)
}

/// The size of a wave: `3` members, or `25%` of all, at least one.
fn size(word: &str, all: usize) -> Option<usize> {
    match word.strip_suffix('%') {
        Some(share) => share
            .parse::<usize>()
            .ok()
            .filter(|share| (1..=100).contains(share))
            .map(|share| (all * share / 100).max(1)),
        None => word.parse().ok().filter(|count| *count > 0),
    }
}

fn no_wave(word: &str, members: &[MemberName]) -> Finding {
    let finding = Code::InvalidWave.error(format!("`{word}` is neither a member nor a number or share of members"));
    match kinds::tables::key_table::nearest(word, members.iter().map(MemberName::as_str)) {
        Some(meant) => finding.suggesting(meant),
        None => finding.helping("write members, numbers or shares, as in node1,2,50% or node1+node2"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn waves(text: &str, offline: &[&str]) -> Result<Vec<String>, String> {
        let members = ["a", "b", "c", "d", "e"].map(MemberName::from);
        let silent = |member: &&str| OfflineMember { member: (*member).into(), silent_ms: None };
        let offline: Vec<OfflineMember> = offline.iter().map(silent).collect();
        let canary = Canary { waves: text.to_owned(), max_failures: 0 };
        let joined = |wave: &Vec<MemberName>| wave.iter().map(MemberName::as_str).collect::<Vec<_>>().join("+");
        match waves_of(&canary, &members, &offline) {
            Ok(waves) => Ok(waves.iter().map(joined).collect()),
            Err(finding) => Err(finding.message),
        }
    }

    #[test]
    fn waves_are_members_numbers_and_shares() {
        for (text, expected) in [
            ("1", "a b c d e"),
            ("2", "a+b c+d e"),
            ("40%", "a+b c+d e"),
            ("1%", "a b c d e"),
            ("100%", "a+b+c+d+e"),
            ("9", "a+b+c+d+e"),
            ("c", "c a+b+d+e"),
            ("c,1", "c a b d e"),
            ("c,1,2", "c a b+d e"),
            ("c+a,b", "c+a b d+e"),
            ("1,a", "a b+c+d+e"),
            ("c,c", "c a+b+d+e"),
        ] {
            assert_eq!(waves(text, &[]).map(|waves| waves.join(" ")), Ok(expected.to_owned()), "{text}");
        }
        assert_eq!(waves("1", &["a", "d"]).map(|waves| waves.join(" ")), Ok("b c e a d".to_owned()));
        assert_eq!(waves("a,1", &["a", "d"]).map(|waves| waves.join(" ")), Ok("a b c e d".to_owned()));
        for bad in ["", "0", "0%", "101%", "node9", "a+node9", "1,,2"] {
            assert!(waves(bad, &[]).is_err(), "{bad}");
        }
    }
}
