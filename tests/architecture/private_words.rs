//! Names are the field's standard terms: words that only this project used do not come back.

use super::{Source, every_token, name_at, planted};

/// Private words, and the terms that have replaced them.
const REPLACED: &[(&[&str], &str)] = &[
    (&["agenda"], "work queue"),
    (&["asked"], "requested or desired"),
    (&["barrier"], "read index"),
    (&["carry"], "apply or commit"),
    (&["courier", "parcel", "parcels"], "delivery or proposal"),
    (&["dice"], "rng"),
    (&["everyone"], "fanout"),
    (&["former", "hub", "lonely", "sense", "survey", "trouble"], "a name that says what it does"),
    (&["learned"], "computed"),
    (&["look", "looks"], "observe, poll or reconcile"),
    (&["news"], "changes"),
    (&["pace", "patience"], "interval or timeout"),
    (&["realised"], "applied"),
    (&["roster"], "member set"),
    (&["said", "says", "tell", "told"], "report, publish or announce"),
    (&["seal"], "signature"),
];

/// Tests are exempt: their names are sentences.
pub fn names_are_standard_terms(source: &Source) -> Vec<String> {
    if ["tests/", "/real/", "/real.rs"].iter().any(|part| source.path.contains(part)) {
        return Vec::new();
    }
    let mut faults = Vec::new();
    every_token(&source.tokens, &mut |tokens, at| {
        let Some(name) = name_at(tokens, at) else { return };
        let replaced = |word: &str| REPLACED.iter().find(|(private, _)| private.contains(&word));
        if let Some((_, term)) = snake_case(&name).split('_').find_map(replaced)
            && name != "seal_in_place_append_tag" // The method is ring's.
            && source.path != "src/public/old_names.rs"
            && !source.is_test_line(tokens[at].span().start().line)
        {
            faults.push(source.fault(tokens[at].span(), &format!("`{name}` has a private word: use {term}")));
        }
    });
    faults
}

fn snake_case(name: &str) -> String {
    let mut snake = String::new();
    let mut follows_lowercase = false;
    for character in name.chars() {
        if follows_lowercase && character.is_ascii_uppercase() {
            snake.push('_');
        }
        follows_lowercase = character.is_ascii_lowercase();
        snake.push(character.to_ascii_lowercase());
    }
    snake
}

#[test]
fn a_private_word_is_caught_in_every_style_of_name() {
    for (text, faults) in [
        ("fn look_now() {} const LOOK_EVERY: u8 = 1; struct NextLook;", 3),
        ("fn lookup(space: u8) { log(\"look\") } // look", 0),
        ("#[cfg(test)]\nmod tests { fn it_is_told() {} }", 0),
    ] {
        assert_eq!(planted(names_are_standard_terms, "src/model/planted.rs", text), faults, "{text}");
    }
}
