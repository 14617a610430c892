//! The names of kinds as text: whoever tests a literal kind outside of `kinds/` knows something that its folder should
//! say. What is left of that is counted, file by file, each with its reason, and may only shrink.
//!
//! Some kinds are called like fields of manifests and of the API: `config`, `network`, `source`. A text that stands where a
//! field is named is no kind: as an index, as a key of `json!`, or as what is asked of a map.

use proc_macro2::{Delimiter, TokenStream, TokenTree};

use super::{Source, every_token, is_punct, name_at};

/// The methods whose first argument is a field.
const OF_FIELDS: [&str; 13] = [
    "at",
    "contains_key",
    "entry",
    "get",
    "get_mut",
    "insert",
    "mut_arg",
    "place",
    "pointer",
    "remove",
    "text",
    "value",
    "with",
];

/// What takes the name of a kind. `config` is a field everywhere else.
const OF_KINDS: [&str; 8] = ["new", "in_project", "find", "list", "of_kind", "is_secret", "is_member_specific", "rank"];

/// The names of all kinds, as their folders say them: `kind: "network"`. That of members is the model's.
pub fn kinds(sources: &[Source]) -> Vec<String> {
    let mut names = vec!["member".to_owned()];
    for source in sources.iter().filter(|source| source.text.contains("Resource for ")) {
        every_token(&source.tokens, &mut |tokens, at| {
            if let [TokenTree::Ident(field), colon, TokenTree::Literal(name), ..] = &tokens[at..]
                && field == "kind"
                && is_punct(colon, ':')
                && let Ok(text) = syn::parse_str::<syn::LitStr>(&name.to_string())
            {
                names.push(text.value());
            }
        });
    }
    names
}

/// The names in a file that are names of kinds, tests left out.
pub fn kind_literals(source: &Source, kinds: &[String]) -> usize {
    let mut count = 0;
    each(&source.tokens, None, &mut |text, place| {
        let is_kind = if text == "config" { place.called.is_some_and(|name| OF_KINDS.contains(&name)) } else { true };
        if kinds.iter().any(|kind| kind == text) && is_kind && !place.is_field && !source.is_test_line(place.line) {
            count += 1;
        }
    });
    count
}

/// How often a file compares something with the constant of a kind, or matches on it, tests left out.
pub fn kind_comparisons(source: &Source) -> usize {
    let mut count = 0;
    every_token(&source.tokens, &mut |tokens, at| {
        if name_at(tokens, at).as_deref() != Some("KIND") || source.is_test_line(tokens[at].span().start().line) {
            return;
        }
        let is_of_path = |token: &&TokenTree| {
            matches!(token, TokenTree::Ident(_)) || [':', '<', '>'].iter().any(|it| is_punct(token, *it))
        };
        let start = at - tokens[..at].iter().rev().take_while(is_of_path).count();
        let has_operator_at = |at: usize| {
            let two = tokens.iter().skip(at).take(2).map(ToString::to_string).collect::<String>();
            ["==", "!=", "=>"].contains(&two.as_str())
        };
        count += usize::from(has_operator_at(at + 1) || start.checked_sub(2).is_some_and(has_operator_at));
    });
    count
}

struct Place<'a> {
    line: usize,
    /// Whether a field is named there.
    is_field: bool,
    /// The function or method that it is an argument of.
    called: Option<&'a str>,
}

/// Every text of these tokens, with where it stands. `called` is the function whose arguments they are.
fn each(tokens: &TokenStream, called: Option<&str>, visit: &mut dyn FnMut(&str, &Place<'_>)) {
    let tokens: Vec<TokenTree> = tokens.clone().into_iter().collect();
    for (at, token) in tokens.iter().enumerate() {
        match token {
            TokenTree::Group(group) => {
                let name = at.checked_sub(1).and_then(|before| name_at(&tokens, before));
                // `map["config"]`, and no list that begins with a text.
                let is_index = group.delimiter() == Delimiter::Bracket
                    && at > 0
                    && (name.is_some() || matches!(&tokens[at - 1], TokenTree::Group(_)))
                    && group.stream().into_iter().count() == 1;
                let called = match group.delimiter() {
                    _ if is_index => Some(INDEX.to_owned()),
                    Delimiter::Parenthesis => name,
                    _ => None,
                };
                each(&group.stream(), called.as_deref(), visit);
            }
            TokenTree::Literal(literal) => {
                let Ok(text) = syn::parse_str::<syn::LitStr>(&literal.to_string()) else { continue };
                let is_first = at == 0 || at == 1 && is_punct(&tokens[0], '&');
                let is_asked = is_first && called.is_some_and(|name| name == INDEX || OF_FIELDS.contains(&name));
                let is_key = tokens.get(at + 1).is_some_and(|next| is_punct(next, ':'));
                let line = literal.span().start().line;
                visit(&text.value(), &Place { line, is_field: is_asked || is_key, called });
            }
            TokenTree::Ident(_) | TokenTree::Punct(_) => {}
        }
    }
}

const INDEX: &str = "[]";
