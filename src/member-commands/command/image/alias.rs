//! `seedbed image alias`: the other names of images.

use clap::{Args, Subcommand};
use hyper::Method;
use serde_json::{Value, json};

use super::{DIGITS, fingerprint};
use crate::instance::InProject;
use crate::session::Session;
use seedbed_api::{ImageAliasEntry, paths};
use seedbed_model::decode;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::screen::Table;

/// The arguments of `seedbed image alias`.
#[derive(Args, Debug)]
pub struct AliasArgs {
    #[command(subcommand)]
    verb: AliasVerb,
}

/// The commands of `seedbed image alias`.
#[derive(Subcommand, Debug)]
enum AliasVerb {
    /// List the aliases
    #[command(visible_alias = "ls")]
    List(InProject),
    /// Add an alias to an image
    Create {
        /// The new name
        name: String,
        /// An alias that the image has already, or the first digits of its fingerprint
        image: String,
        /// Free text
        #[arg(long, value_name = "TEXT", default_value = "")]
        description: String,
        #[command(flatten)]
        place: InProject,
    },
    /// Rename an alias
    Rename {
        /// The alias
        name: String,
        /// The new name
        new: String,
        #[command(flatten)]
        place: InProject,
    },
    /// Remove an alias; its image stays
    #[command(visible_alias = "rm")]
    Delete {
        /// The alias
        name: String,
        #[command(flatten)]
        place: InProject,
    },
}

/// Runs it.
///
/// # Errors
/// An error of the daemon.
pub async fn run(args: &AliasArgs, session: &Session) -> Result<(), Failure> {
    match &args.verb {
        AliasVerb::List(place) => list(place, session).await,
        AliasVerb::Create { name, image, description, place } => {
            let target = fingerprint(image, place, session).await?;
            let body = json!({"name": name, "target": target, "description": description});
            let path = place.with_query(format!("{}/aliases", paths::IMAGES), &[]);
            session.change(Method::POST, &path, &body, None).await
        }
        AliasVerb::Rename { name, new, place } => {
            session.change(Method::POST, &path_of(name, place), &json!({ "name": new }), None).await
        }
        AliasVerb::Delete { name, place } => {
            session.change(Method::DELETE, &path_of(name, place), &Value::Null, None).await
        }
    }
}

async fn list(place: &InProject, session: &Session) -> Result<(), Failure> {
    let path = place.with_query(format!("{}/aliases", paths::IMAGES), &["recursion=1".to_owned()]);
    let (all, _) = session.fetch(&path).await?;
    let aliases: Vec<ImageAliasEntry> =
        decode::value(&all).map_err(|cause| Failure::because("read the list of aliases", &cause))?;
    let mut table = Table::new(["ALIAS", "FINGERPRINT", "DESCRIPTION"]);
    for ImageAliasEntry { name, target, description, .. } in aliases {
        table.push([name, target.chars().take(DIGITS).collect(), description]);
    }
    session.screen.write_table(&table, &all)
}

/// The path of an alias.
pub fn path_of(name: &str, place: &InProject) -> String {
    place.with_query(format!("{}/aliases/{}", paths::IMAGES, paths::escape(name)), &[])
}
