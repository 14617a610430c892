//! `seedbed config`: the configuration of the server and of instances, as in LXD's client.

use clap::{Args, Subcommand};
use hyper::Method;
use serde_json::{Map, Value, json};

use super::instance_config::{self, DeviceVerb, InstanceConfig};
use super::noun::pairs;
use super::trust::{self, TrustArgs};
use crate::instance::InProject;
use crate::session::Session;
use crate::without_effect;
use seedbed_api::paths;
use seedbed_kinds::tables::key_table;
use seedbed_model::{Key, suggest, text_file};
use seedbed_plan::hazards;
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;

/// The arguments of `seedbed config`.
#[derive(Args, Debug)]
pub struct ConfigArgs {
    #[command(subcommand)]
    verb: ConfigVerb,
}

/// The commands of `seedbed config`.
#[derive(Subcommand, Debug)]
enum ConfigVerb {
    /// Show all keys
    Show {
        /// An instance; the server without one
        #[arg(conflicts_with = "target")]
        name: Option<String>,
        /// With what the instance inherits from its profiles
        #[arg(short, long, requires = "name")]
        expanded: bool,
        #[command(flatten)]
        target: TargetArgs,
        #[command(flatten)]
        place: InProject,
    },
    /// Print the value of one key
    Get {
        /// The key, as in core.https_address; before it an instance, for one of its keys
        #[arg(required = true, num_args = 1..=2, value_name = "[INSTANCE] KEY")]
        words: Vec<String>,
        #[command(flatten)]
        target: TargetArgs,
        #[command(flatten)]
        place: InProject,
    },
    /// Set keys
    Set {
        /// KEY=VALUE, or one KEY and its VALUE; `-` reads the value from standard input, which keeps a password out of
        /// the list of processes
        #[arg(required = true, value_name = "[INSTANCE] KEY=VALUE")]
        pairs: Vec<String>,
        #[command(flatten)]
        target: TargetArgs,
        #[command(flatten)]
        place: InProject,
    },
    /// Remove keys
    Unset {
        /// The keys
        #[arg(required = true, value_name = "[INSTANCE] KEY")]
        keys: Vec<String>,
        #[command(flatten)]
        target: TargetArgs,
        #[command(flatten)]
        place: InProject,
    },
    /// Manage the devices of an instance
    Device {
        #[command(subcommand)]
        verb: DeviceVerb,
        /// The project of the instance
        #[arg(long, global = true, value_name = "PROJECT")]
        project: Option<String>,
    },
    /// Manage the certificates of trusted clients
    Trust(TrustArgs),
}

/// The member to configure.
#[derive(Args, Debug, Default)]
pub struct TargetArgs {
    /// The member whose own keys to show or change
    #[arg(long, value_name = "MEMBER")]
    pub target: Option<String>,
}

impl TargetArgs {
    fn path(&self) -> String {
        match &self.target {
            Some(member) => format!("{}?target={}", paths::SERVER, paths::escape(member)),
            None => paths::SERVER.to_owned(),
        }
    }
}

/// Runs it.
///
/// # Errors
/// An error of the daemon.
pub async fn run(args: &ConfigArgs, session: &Session) -> Result<Exit, Failure> {
    match &args.verb {
        ConfigVerb::Show { name: None, target, .. } => show(session, target).await?,
        ConfigVerb::Show { name: Some(name), expanded, place, .. } => {
            let read = InstanceConfig::fetch(name, place, session).await?;
            session.screen.write_value(&json!(if *expanded { read.expanded() } else { read.instance.put }))?;
        }
        ConfigVerb::Get { words, target, place } => {
            let value = match named_instance(words, target, place, session).await? {
                (Some(read), [key]) => read.instance.put.config.value(key).unwrap_or_default().to_owned(),
                (None, [key]) => text(fetch(session, target).await?.0.get(key)),
                _ => {
                    return Err(
                        Failure::usage("`get` prints one key").hint(format!("to see all: {}", suggest!("config show")))
                    );
                }
            };
            session.screen.write_one(&format!("{value}\n"))?;
        }
        ConfigVerb::Set { pairs: words, target, place } => match named_instance(words, target, place, session).await? {
            (Some(mut read), words) => {
                read.instance.put.config.extend(from_input(pairs(words)?)?);
                read.save(session).await?;
            }
            (None, words) => {
                let pairs = from_input(pairs(words)?)?;
                let changes = pairs.iter().map(|(key, value)| (key.clone(), json!(value)));
                change(session, target, |config| config.extend(changes)).await?;
                for warning in pairs.iter().filter_map(|(name, value)| hazards::lasting_tokens(name, value)) {
                    session.screen.say(&format!("warning: {}", warning.message));
                }
                without_effect::warn(&Key::server(), &Value::Null, pairs, session.screen);
            }
        },
        ConfigVerb::Unset { keys, target, place } => match named_instance(keys, target, place, session).await? {
            (Some(mut read), keys) => {
                instance_config::unset(&mut read.instance.put.config, keys)?;
                read.save(session).await?;
            }
            (None, keys) => {
                keys.iter().filter_map(|key| unknown_key(key)).for_each(|warning| session.screen.say(&warning));
                change(session, target, |config| config.retain(|key, _| !keys.contains(key))).await?;
            }
        },
        ConfigVerb::Device { verb, project } => {
            instance_config::device(verb, &InProject { project: project.clone() }, session).await?
        }
        ConfigVerb::Trust(args) => return trust::run(args, session).await,
    }
    Ok(Exit::Done)
}

/// The instance that the first word names, if it does, and the other words. Every key has a dot, and no instance has one.
async fn named_instance<'a>(
    words: &'a [String],
    target: &TargetArgs,
    place: &InProject,
    session: &Session,
) -> Result<(Option<InstanceConfig>, &'a [String]), Failure> {
    match words.split_first().filter(|(first, rest)| !rest.is_empty() && !first.contains(['.', '='])) {
        Some(_) if target.target.is_some() => Err(Failure::usage("--target is for keys of the server: leave it out")),
        Some((name, rest)) => Ok((Some(InstanceConfig::fetch(name, place, session).await?), rest)),
        None if place.project.is_some() => Err(Failure::usage("--project is for keys of an instance: name one")),
        None => Ok((None, words)),
    }
}

/// The warning about a key that no server has. Scripts rely on the exit code 0 when they unset one.
fn unknown_key(key: &str) -> Option<String> {
    const ENTITY: &str = "server";
    key_table::lookup(ENTITY, key).is_none().then(|| {
        let meant = key_table::suggest(&[ENTITY], key).map(|meant| format!("; did you mean `{meant}`?"));
        format!("warning: unknown key `{key}` for a server configuration{}", meant.unwrap_or_default())
    })
}

/// Replaces the value `-` by the text of standard input, without its last line break.
fn from_input(mut pairs: Vec<(String, String)>) -> Result<Vec<(String, String)>, Failure> {
    let mut piped = pairs.iter_mut().filter(|(_, value)| value == "-");
    let Some((key, value)) = piped.next() else { return Ok(pairs) };
    if piped.next().is_some() {
        return Err(Failure::usage("`-` can be the value of one key only: standard input is read once"));
    }
    let doing = format!("read the value of {key} from standard input");
    let text = text_file::read_from(std::io::stdin()).map_err(|cause| Failure::because(&doing, &cause))?;
    let text = text.strip_suffix('\n').unwrap_or(&text);
    *value = text.strip_suffix('\r').unwrap_or(text).to_owned();
    Ok(pairs)
}

/// Prints all keys of a member, the shared ones included.
///
/// # Errors
/// An error of the daemon.
pub async fn show(session: &Session, target: &TargetArgs) -> Result<(), Failure> {
    let (config, _) = fetch(session, target).await?;
    session.screen.write_value(&json!({ "config": config }))
}

async fn fetch(session: &Session, target: &TargetArgs) -> Result<(Map<String, Value>, Option<String>), Failure> {
    let (mut server, etag) = session.fetch(&target.path()).await?;
    match server.get_mut("config").map(Value::take) {
        Some(Value::Object(config)) => Ok((config, etag)),
        _ => Err(Failure::new(Exit::Refused, "the daemon does not trust this client: it shows no configuration")),
    }
}

async fn change(
    session: &Session,
    target: &TargetArgs,
    edit: impl FnOnce(&mut Map<String, Value>),
) -> Result<(), Failure> {
    let (mut config, etag) = fetch(session, target).await?;
    edit(&mut config);
    session.change(Method::PUT, &target.path(), &json!({ "config": config }), etag.as_deref()).await
}

fn text(value: Option<&Value>) -> String {
    match value {
        None => String::new(),
        Some(Value::String(text)) => text.clone(),
        Some(other) => other.to_string(),
    }
}
