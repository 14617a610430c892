//! `seedbed cluster edit|set|get|unset|role|info`: the settings and the state of one member.

use clap::{Args, Subcommand};
use hyper::Method;
use serde_json::{Map, Value, json};

use super::{member_info, recovery};
use crate::command::noun::pairs;
use crate::editor::edited;
use crate::session::Session;
use seedbed_api::{ClusterMemberPut, paths};
use seedbed_kinds::member::roles::is_automatic;
use seedbed_model::{decode, suggest};
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;

/// Fields of a member that are set like the keys of its configuration, which all have a dot.
const PROPERTIES: [&str; 2] = ["description", "failure_domain"];

/// The commands for one member.
#[derive(Subcommand, Debug)]
pub enum MemberVerb {
    /// Show the health and the load of a member
    Info {
        /// The member
        member: String,
    },
    /// Edit the settings of a member as YAML, in an editor or from standard input
    ///
    /// Without a member, on one whose daemon is stopped: edit the addresses of all members.
    Edit {
        /// The member
        #[arg(id = "whose", value_name = "MEMBER")]
        member: Option<String>,
        /// Without a member: do not ask for confirmation
        #[arg(long, conflicts_with = "whose")]
        yes: bool,
    },
    /// Set description, failure_domain, scheduler.instance or user.* of a member
    Set {
        /// The member
        member: String,
        /// KEY=VALUE, or one KEY and its VALUE
        #[arg(required = true, value_name = "KEY=VALUE")]
        pairs: Vec<String>,
    },
    /// Print a key of a member
    Get(MemberKeyArgs),
    /// Remove a key of a member
    Unset(MemberKeyArgs),
    /// Manage the roles of a member
    #[command(subcommand)]
    Role(RoleVerb),
}

/// A member and one of its keys.
#[derive(Args, Debug)]
pub struct MemberKeyArgs {
    /// The member
    member: String,
    /// The key
    key: String,
}

/// The commands of `seedbed cluster role`.
#[derive(Subcommand, Debug)]
pub enum RoleVerb {
    /// Add roles to a member
    Add(RoleArgs),
    /// Remove roles from a member
    #[command(visible_alias = "rm")]
    Remove(RoleArgs),
}

/// A member and some roles.
#[derive(Args, Debug)]
pub struct RoleArgs {
    /// The member
    member: String,
    /// control-plane (gets a vote before the others) or database-client (gets none)
    #[arg(required = true, value_delimiter = ',', value_name = "ROLE")]
    roles: Vec<String>,
}

/// Runs it.
///
/// # Errors
/// An error of the daemon, or what is wrong with the input.
pub async fn run(verb: &MemberVerb, session: &Session) -> Result<Exit, Failure> {
    match verb {
        MemberVerb::Info { member } => return member_info::run(member, session).await,
        MemberVerb::Edit { member: None, yes } => recovery::edit(*yes, session)?,
        MemberVerb::Edit { member: Some(member), .. } => edit(member, session).await?,
        MemberVerb::Set { member, pairs: words } => set(member, pairs(words)?, session).await?,
        MemberVerb::Get(MemberKeyArgs { member, key }) => {
            let value = Settings::read(member, session).await?.get(key);
            session.screen.write_one(&format!("{}\n", value.unwrap_or_default()))?;
        }
        MemberVerb::Unset(MemberKeyArgs { member, key }) => unset(member, key, session).await?,
        MemberVerb::Role(verb) => change_roles(verb, session).await?,
    }
    Ok(Exit::Done)
}

/// Replaces the settings of a member, unless somebody else changes them while they are edited.
///
/// # Errors
/// An error of the daemon or of the editor, or what is wrong with the text.
pub async fn edit(member: &str, session: &Session) -> Result<(), Failure> {
    let before = Settings::read(member, session).await?;
    let mut offered = before.fields.clone();
    offered.roles.retain(|role| !is_automatic(role));
    let text =
        serde_saphyr::to_string(&offered).map_err(|cause| Failure::because("write the member as YAML", &cause))?;
    let mut fields = parsed(&edited(&text)?, &before.shown).map_err(|it| it.untouched("Nothing was changed."))?;
    // Votes may have moved while the editor was open.
    let now = Settings::read(member, session).await?;
    fields.roles.extend(now.fields.roles.into_iter().filter(|role| is_automatic(role)));
    Settings { fields, ..before }.write(session).await
}

/// Reads edited settings. What `cluster show` prints besides them may stay in the text.
fn parsed(text: &str, shown: &Value) -> Result<ClusterMemberPut, Failure> {
    const DOING: &str = "read the settings of the member";
    let value: Value = serde_saphyr::from_str(text).map_err(|cause| Failure::because(DOING, &cause))?;
    let fields: &Map<String, Value> =
        value.as_object().ok_or_else(|| Failure::new(Exit::NoInput, "the text has no settings of a member"))?;
    if let Some(unknown) = fields.keys().find(|field| shown.get(field.as_str()).is_none()) {
        return Err(Failure::new(Exit::Failed, format!("a member has no field `{unknown}`"))
            .hint("its settings are description, failure_domain, roles, groups and config"));
    }
    decode::value(&value).map_err(|cause| Failure::because(DOING, &cause))
}

async fn set(member: &str, pairs: Vec<(String, String)>, session: &Session) -> Result<(), Failure> {
    let mut settings = Settings::read(member, session).await?;
    pairs.into_iter().for_each(|(key, value)| settings.set(&key, value));
    settings.write(session).await
}

async fn unset(member: &str, key: &str, session: &Session) -> Result<(), Failure> {
    let mut settings = Settings::read(member, session).await?;
    settings.get(key).ok_or_else(|| lacks(member, &format!("key `{key}`")))?;
    settings.set(key, String::new());
    settings.write(session).await
}

async fn change_roles(verb: &RoleVerb, session: &Session) -> Result<(), Failure> {
    let (RoleVerb::Add(args) | RoleVerb::Remove(args)) = verb;
    let mut settings = Settings::read(&args.member, session).await?;
    let roles = &mut settings.fields.roles;
    for role in &args.roles {
        match (verb, roles.contains(role)) {
            (RoleVerb::Add(_), true) => {}
            (RoleVerb::Add(_), false) => roles.push(role.clone()),
            (RoleVerb::Remove(_), true) => roles.retain(|other| other != role),
            (RoleVerb::Remove(_), false) => return Err(lacks(&args.member, &format!("role `{role}`"))),
        }
    }
    settings.write(session).await?;
    session.screen.say(&format!(
        "The roles of {} are set. To see where the votes go: {}",
        args.member,
        suggest!("cluster list")
    ));
    Ok(())
}

fn lacks(member: &str, what: &str) -> Failure {
    Failure::new(Exit::Failed, format!("{member} has no {what}"))
        .untouched("Nothing was changed.")
        .hint(format!("see what it has: {}", suggest!("cluster show {}", member)))
}

/// The settings of a member, between reading and writing them.
struct Settings {
    path: String,
    etag: Option<String>,
    shown: Value,
    fields: ClusterMemberPut,
}

impl Settings {
    async fn read(member: &str, session: &Session) -> Result<Self, Failure> {
        let path = paths::member(&member.into());
        let (shown, etag) = session.fetch(&path).await?;
        let fields = decode::value(&shown).map_err(|cause| Failure::because("read the member", &cause))?;
        Ok(Self { path, etag, shown, fields })
    }

    async fn write(self, session: &Session) -> Result<(), Failure> {
        session.change(Method::PUT, &self.path, &json!(self.fields), self.etag.as_deref()).await
    }

    fn get(&self, key: &str) -> Option<String> {
        let within = if PROPERTIES.contains(&key) { &self.shown } else { &self.shown["config"] };
        within[key].as_str().map(str::to_owned)
    }

    /// An empty value removes the key.
    fn set(&mut self, key: &str, value: String) {
        match key {
            "description" => self.fields.description = value,
            "failure_domain" => self.fields.failure_domain = value,
            _ if value.is_empty() => drop(self.fields.config.0.remove(key)),
            _ => drop(self.fields.config.0.insert(key.to_owned(), value)),
        }
    }
}
