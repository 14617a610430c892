//! `seedbed NOUN create`: one call defines and creates on all members, `--target` only defines on one member.

use clap::{Args, Command};
use hyper::Method;
use serde_json::{Value, json};

use super::shape::{driver_field, is_instance, type_field};
use super::{ScopeArgs, has_members, pairs};
use crate::session::Session;
use crate::without_effect;
use seedbed_kinds::Kind;
use seedbed_model::{CollectMap as _, Key, ShellWords, suggest};
use seedbed_terminal::failure::Failure;

/// The arguments of `create`.
#[derive(Args, Debug)]
pub struct CreateArgs {
    /// The name of the object
    name: String,
    /// Keys and values
    #[arg(value_name = "KEY=VALUE")]
    words: Vec<String>,
    /// The type of the network
    #[arg(short, long = "type", value_name = "TYPE")]
    type_name: Option<String>,
    /// Free text
    #[arg(long, default_value = "", value_name = "TEXT", hide_default_value = true)]
    description: String,
    /// The member and the project.
    #[command(flatten)]
    pub place: ScopeArgs,
}

/// Adapts the arguments to the kind.
pub fn grammar(kind: &dyn Kind, noun: Command) -> Command {
    noun.mut_subcommand("create", |create| {
        let create = create.mut_arg("type_name", |arg| arg.hide(type_field(kind).is_none()));
        let create = if has_members(kind) {
            create
        } else {
            create.about(format!("Create {}", seedbed_model::with_article(kind.words().spoken)))
        };
        let create = if is_instance(kind) { for_instance(create) } else { create };
        match driver_field(kind) {
            Some(field) => create.mut_arg("words", |arg| {
                arg.help(format!("The {field}, then keys and values")).value_name("DRIVER KEY=VALUE")
            }),
            None => create,
        }
    })
}

fn for_instance(create: Command) -> Command {
    create
        .about("Create a stopped instance with an empty root")
        .mut_arg("target", |arg| arg.help("The member that gets it; the cluster chooses one when it is left out"))
        .after_help(
            "The project's profile `default` needs a root disk. To use an image, run: seedbed launch IMAGE NAME",
        )
}

/// Creates an object, or defines it on one member.
pub async fn run(kind: &dyn Kind, args: &CreateArgs, session: &Session) -> Result<(), Failure> {
    let body = body(kind, args)?;
    session.change(Method::POST, &args.place.creation(kind), &body, None).await?;
    if let (Some(field), [_, words @ ..]) = (driver_field(kind), args.words.as_slice()) {
        without_effect::warn(&Key::new(kind.words().kind, &args.name), &body[field], pairs(words)?, session.screen);
    }
    let (spoken, name) = (capital(kind.words().spoken), &args.name);
    session.screen.say(&match &args.place.target {
        Some(member) if is_instance(kind) => format!("{spoken} {name} created on member {member}"),
        Some(member) => format!("{spoken} {name} pending on member {member}"),
        None => format!("{spoken} {name} created"),
    });
    Ok(())
}

fn body(kind: &dyn Kind, args: &CreateArgs) -> Result<Value, Failure> {
    let words = kind.words();
    // The daemon would invent a name for an instance.
    if args.name.is_empty() {
        let failure = Failure::usage(format!("the name of the {} is empty", words.spoken));
        return Err(failure.hint(format!("name it: {}", suggest!("{} create NAME", ShellWords::fixed(words.noun)))));
    }
    let mut rest = args.words.as_slice();
    let mut body = json!({ "name": args.name, "description": args.description });
    if is_instance(kind) {
        body["source"] = json!({ "type": "none" });
    }
    if let Some(field) = driver_field(kind) {
        let Some((driver, others)) = rest.split_first().filter(|(word, _)| !word.contains('=')) else {
            let message = format!("the {field} of {} `{}` is missing", words.spoken, args.name);
            let example = suggest!("{} create {} dir", ShellWords::fixed(words.noun), args.name).to_string();
            return Err(Failure::usage(message).hint(format!("name it after the {}: {example}", words.spoken)));
        };
        body[field] = json!(driver);
        rest = others;
    }
    match (type_field(kind), &args.type_name) {
        (Some(field), name) => body[field] = json!(name.as_deref().unwrap_or_default()),
        (None, Some(_)) => {
            return Err(Failure::usage(format!(
                "{} has no type: leave --type out",
                seedbed_model::with_article(words.spoken)
            )));
        }
        (None, None) => {}
    }
    if let Some(word) = rest.iter().find(|word| !word.contains('=')) {
        return Err(Failure::usage(format!("`{word}` is not KEY=VALUE")));
    }
    // Some kinds have no configuration keys.
    if !rest.is_empty() {
        body["config"] = json!(pairs(rest)?.into_iter().collect_map::<std::collections::BTreeMap<_, _>>());
    }
    Ok(body)
}

/// `Storage pool` for `storage pool`.
pub fn capital(text: &str) -> String {
    let mut letters = text.chars();
    letters.next().map(|first| first.to_uppercase().chain(letters).collect()).unwrap_or_default()
}
