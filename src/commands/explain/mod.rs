//! `seedbed explain`: explains a finding's code, a configuration key, all keys of a driver, or a field of manifests.

mod fields;
mod keys;

use clap::Args;
use serde_json::json;

use seedbed_kinds::tables::key_table;
use seedbed_manifest::codes::{self, RULES, Rule};
use seedbed_model::suggest;
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::screen::{Screen, Table};

/// The arguments of `seedbed explain`.
#[derive(Args, Debug)]
pub struct ExplainArgs {
    /// A code, as in SB014; a key, as in storage-zfs.source or core.https_address; an owner of keys, as in storage-zfs;
    /// or a field, as in prune or instances.health. Without it, all codes
    #[arg(value_name = "CODE|KEY|FIELD")]
    word: Option<String>,
}

/// Explains.
///
/// # Errors
/// When no code or key has that name.
pub fn run(args: &ExplainArgs, screen: Screen) -> Result<Exit, Failure> {
    let Some(word) = &args.word else { return all(screen).map(|()| Exit::Done) };
    if let Some(rule) = codes::find(&word.to_uppercase()) {
        return explain_rule(rule, screen).map(|()| Exit::Done);
    }
    // Profiles have the keys of instances.
    let of_instance = word.strip_prefix("profile.").map(|key| format!("instance.{key}"));
    let word = of_instance.as_ref().unwrap_or(word);
    let found = keys::named(word);
    if let Some(entity) = keys::entity(word).filter(|entity| entity == word || found.is_empty()) {
        return keys::list(entity, screen).map(|()| Exit::Done);
    }
    if !found.is_empty() {
        return keys::explain(&found, screen).map(|()| Exit::Done);
    }
    let all_fields = fields::all();
    let named = fields::named(&all_fields, word);
    if named.is_empty() {
        return Err(unknown(word, &all_fields));
    }
    fields::explain(&named, &all_fields, screen).map(|()| Exit::Done)
}

fn all(screen: Screen) -> Result<(), Failure> {
    let mut table = Table::new(["CODE", "WHAT IT FINDS"]);
    for rule in RULES {
        table.push([rule.code.as_str(), rule.title]);
    }
    screen.write_table(&table, &json!(RULES.iter().map(rule_json).collect::<Vec<_>>()))
}

fn explain_rule(rule: &Rule, screen: Screen) -> Result<(), Failure> {
    if screen.format.is_for_programs() {
        return screen.write_value(&rule_json(rule));
    }
    let head = format!("{}: {}", screen.data.strong(rule.code.as_str()), rule.title);
    let allow = match rule.is_mandatory {
        true => "No comment can allow this.".to_owned(),
        false => format!("To allow it: # seedbed: allow {} REASON", rule.code),
    };
    screen.write(&format!("{head}\n\n{}\n{allow}\n", rule.explanation))
}

fn rule_json(rule: &Rule) -> serde_json::Value {
    json!({ "code": rule.code, "title": rule.title, "explanation": rule.explanation, "allowable": !rule.is_mandatory })
}

fn unknown(word: &str, all_fields: &[fields::SchemaField]) -> Failure {
    let failure = Failure::new(Exit::Failed, format!("`{word}` is no finding code, configuration key or field"));
    let entities: Vec<&str> = key_table::entities().collect();
    // The word names an entity, so only its keys can be meant.
    if let Some((entity, key)) = word.split_once('.').filter(|(entity, _)| entities.contains(entity)) {
        let list = format!("all keys of {entity}: {}", suggest!("explain {}", entity).without_remote());
        return match key_table::suggest(&[entity], key) {
            Some(near) => failure
                .hint(format!("did you mean `{near}`? {}", suggest!("explain {}.{}", entity, near).without_remote())),
            None => failure.hint(list),
        };
    }
    let codes = RULES.iter().map(|rule| rule.code.as_str());
    let is_code = word.len() == 5 && word.to_uppercase().starts_with("SB");
    let near = match is_code {
        true => key_table::nearest(&word.to_uppercase(), codes),
        false => key_table::nearest(word, entities.iter().copied()).or_else(|| key_table::suggest(&entities, word)),
    };
    let near = key_table::nearest(word, fields::nearest(all_fields, word).into_iter().chain(near)).or(near);
    match near {
        Some(near) => failure.hint(format!("did you mean `{near}`? {}", suggest!("explain {}", near).without_remote())),
        None => failure
            .hint(format!("list the codes: {}", suggest!("explain").without_remote()))
            .hint(format!(
                "the keys of one kind or driver: {}, {}",
                suggest!("explain instance").without_remote(),
                suggest!("explain zfs").without_remote()
            ))
            .hint(format!("the fields of one section: {}", suggest!("explain profiles").without_remote())),
    }
}
