//! `set`, `get`, `unset` and `delete`.

use bytes::Bytes;
use clap::Args;
use hyper::Method;
use serde_json::{Map, Value};

use super::create::capital;
use super::shape::{driver_field, is_instance};
use super::{Named, ScopeArgs, pairs};
use crate::session::{Session, failure};
use crate::without_effect;
use seedbed_kinds::Kind;
use seedbed_model::{Key, ShellWords, suggest};
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;

/// The arguments of `set`.
#[derive(Args, Debug)]
pub struct SetArgs {
    /// The object's name
    name: String,
    /// KEY=VALUE, or one KEY and its VALUE
    #[arg(required = true, value_name = "KEY=VALUE")]
    pairs: Vec<String>,
    /// The member and the project.
    #[command(flatten)]
    pub place: ScopeArgs,
}

/// The arguments of `get`.
#[derive(Args, Debug)]
pub struct KeyArgs {
    /// The object's name
    name: String,
    /// The key
    key: String,
    /// The member and the project.
    #[command(flatten)]
    pub place: ScopeArgs,
}

/// The arguments of `unset`.
#[derive(Args, Debug)]
pub struct KeysArgs {
    /// The object's name
    name: String,
    /// The keys
    #[arg(required = true, value_name = "KEY")]
    keys: Vec<String>,
    /// The member and the project.
    #[command(flatten)]
    pub place: ScopeArgs,
}

/// Fields that the API shows and does not accept.
const SHOWN_ONLY: [&str; 7] = ["name", "driver", "type", "managed", "used_by", "status", "locations"];

/// Sets keys, unless somebody else changed the object in between.
pub async fn set(kind: &dyn Kind, args: &SetArgs, session: &Session) -> Result<(), Failure> {
    let (path, pairs) = (args.place.object(kind, &args.name), pairs(&args.pairs)?);
    change_config(&path, session, |config| {
        config.extend(pairs.iter().cloned().map(|(key, value)| (key, Value::String(value))));
        Ok(())
    })
    .await?;
    if let Some(field) = driver_field(kind)
        && let Ok((pool, _)) = session.fetch(&path).await
    {
        without_effect::warn(&Key::new(kind.words().kind, &args.name), &pool[field], pairs, session.screen);
    }
    Ok(())
}

/// Removes keys. A key that is not set may be misspelt, which is worth a warning; scripts rely on the exit code 0.
pub async fn unset(kind: &dyn Kind, args: &KeysArgs, session: &Session) -> Result<(), Failure> {
    change_config(&args.place.object(kind, &args.name), session, |config| {
        // The daemon does not show these, and keeps them unless they are set to an empty value.
        let absent = args.keys.iter().filter(|key| !config.contains_key(*key));
        let (hidden, unknown): (Vec<_>, Vec<_>) =
            absent.partition(|key| seedbed_kinds::is_secret(kind.words().kind, key));
        for key in unknown {
            let (spoken, noun, name) = (kind.words().spoken, ShellWords::fixed(kind.words().noun), &args.name);
            let text = format!(
                "warning: `{key}` is not set on the {spoken} `{name}`; see its keys: {}",
                suggest!("{} show {} {}", noun, name, args.place.option_words())
            );
            session.screen.say(&text);
        }
        config.retain(|key, _| !args.keys.contains(key));
        config.extend(hidden.into_iter().map(|key| (key.clone(), "".into())));
        Ok(())
    })
    .await
}

/// Prints the value of one key, and an empty line when it is not set.
pub async fn get(kind: &dyn Kind, args: &KeyArgs, session: &Session) -> Result<(), Failure> {
    let (object, _) = session.fetch(&args.place.object(kind, &args.name)).await?;
    let value = object.get("config").and_then(|config| config.get(&args.key)).and_then(Value::as_str);
    session.screen.write_one(&format!("{}\n", value.unwrap_or_default()))
}

/// Deletes an object everywhere.
pub async fn delete(kind: &dyn Kind, named: &Named, session: &Session) -> Result<(), Failure> {
    let words = kind.words();
    let answer = session.client.send(Method::DELETE, &named.place.object(kind, &named.name), Bytes::new()).await;
    let answer = answer.map_err(|error| {
        // The object may be in use or protected.
        let error_status = error.status();
        let is_refused = matches!(error_status, Some(400 | 403 | 409));
        let failed = failure(error);
        if !is_refused {
            return failed;
        }
        let failed = failed.exiting(Exit::Refused).untouched("Nothing was changed.");
        // The message on a protected object itself says what to do.
        if error_status == Some(403) {
            return failed;
        }
        if is_instance(kind) {
            return failed.hint(format!(
                "if it runs, stop it first: {}",
                suggest!("stop {} {}", named.name, named.place.option_words())
            ));
        }
        failed.hint(format!(
            "see what uses it: {}",
            suggest!("{} show {} {}", ShellWords::fixed(words.noun), named.name, named.place.option_words())
        ))
    })?;
    session.finish(&answer).await?;
    session.screen.say(&format!("{} {} deleted", capital(words.spoken), named.name));
    Ok(())
}

/// Changes the configuration of the object at this path, unless somebody else changes it in between.
///
/// # Errors
/// Those of `edit`, and an error of the daemon.
pub async fn change_config(
    path: &str,
    session: &Session,
    edit: impl FnOnce(&mut Map<String, Value>) -> Result<(), Failure>,
) -> Result<(), Failure> {
    let (mut object, etag) = session.fetch(path).await?;
    if let Value::Object(fields) = &mut object {
        fields.retain(|field, _| !SHOWN_ONLY.contains(&field.as_str()));
        if let Value::Object(config) = fields.entry("config").or_insert_with(|| Value::Object(Map::new())) {
            edit(config)?;
        }
    }
    session.change(Method::PUT, path, &object, etag.as_deref()).await
}
