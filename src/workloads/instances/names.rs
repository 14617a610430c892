//! Names for instances that nobody has named: two words, as LXD chooses them.

use std::collections::BTreeSet;

use seedbed_kinds::Rng;

const HOW: [&str; 32] = [
    "able", "bold", "brave", "bright", "calm", "clever", "eager", "fair", "fond", "gentle", "glad", "happy", "honest",
    "keen", "kind", "light", "lively", "lucky", "merry", "neat", "noble", "open", "polite", "proud", "quick", "quiet",
    "ready", "sharp", "steady", "sunny", "warm", "wise",
];
const WHO: [&str; 32] = [
    "ant", "badger", "bear", "bee", "bison", "crane", "crow", "deer", "dove", "eagle", "falcon", "finch", "fox",
    "goose", "hare", "heron", "ibex", "jay", "lark", "lion", "lynx", "mole", "moose", "newt", "otter", "owl", "panda",
    "robin", "seal", "swan", "toad", "wolf",
];

/// A name that is not taken: `quiet-otter`, with a number once the words are used up.
pub fn choose(taken: &BTreeSet<String>, rng: &mut dyn Rng) -> String {
    let mut word = |words: &[&'static str]| {
        let place = usize::try_from(rng.below(words.len() as u64)).unwrap_or_default();
        words.get(place).copied().unwrap_or_default()
    };
    let name = format!("{}-{}", word(&HOW), word(&WHO));
    let numbered = (2_u32..).map(|number| format!("{name}-{number}"));
    std::iter::once(name.clone()).chain(numbered).find(|name| !taken.contains(name)).unwrap_or(name)
}

#[cfg(test)]
mod tests {
    use super::*;
    use seedbed_kinds::SeededRng;

    #[test]
    fn no_name_is_given_twice_and_all_are_host_names() {
        let (mut taken, mut rng) = (BTreeSet::new(), SeededRng::new(7));
        for _ in 0..2_000 {
            let name = choose(&taken, &mut rng);
            assert!(name.len() < 64 && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-'), "{name}");
            assert!(taken.insert(name));
        }
    }
}
