//! `seedbed image remote`: the images of other servers that manifests have declared.

use clap::Subcommand;
use hyper::Method;
use serde_json::Value;

use crate::command::noun::{self, ScopeArgs};
use crate::instance::InProject;
use crate::session::Session;
use seedbed_api::paths;
use seedbed_kinds::Resource as _;
use seedbed_kinds::remote_image::DeclaredImage;
use seedbed_terminal::failure::Failure;

/// The commands of `seedbed image remote`.
#[derive(Subcommand, Debug)]
pub enum RemoteVerb {
    /// List the declared images, each with its source
    List(InProject),
    /// Remove a declaration, and its image unless something else needs it
    Delete {
        /// The name of the image server
        name: String,
        #[command(flatten)]
        place: InProject,
    },
}

/// Runs it.
///
/// # Errors
/// An error of the daemon.
pub async fn run(verb: &RemoteVerb, session: &Session) -> Result<(), Failure> {
    match verb {
        RemoteVerb::List(place) => {
            noun::list(&DeclaredImage, &ScopeArgs { project: place.project.clone(), target: None }, session).await
        }
        RemoteVerb::Delete { name, place } => {
            let path = format!("/1.0/{}/{}", DeclaredImage::WORDS.collection, paths::escape(name));
            session.change(Method::DELETE, &place.with_query(path, &[]), &Value::Null, None).await?;
            session.screen.say(&format!("Remote image {name} deleted"));
            Ok(())
        }
    }
}
