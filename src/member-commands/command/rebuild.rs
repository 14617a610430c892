//! `seedbed rebuild`: a new root for a stopped instance.

use clap::Args;
use hyper::Method;
use serde_json::json;

use crate::instance::{InProject, image_source, naming_image, operate};
use crate::session::Session;
use seedbed_api::InstanceRebuildPost;
use seedbed_model::suggest;
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;

/// The arguments of `seedbed rebuild`.
#[derive(Args, Debug)]
pub struct RebuildArgs {
    /// The alias of an image, 12 digits of its fingerprint, or one of another server: images:debian/12
    image: String,
    /// The instance, which loses all files of its root
    name: String,
    #[command(flatten)]
    place: InProject,
}

/// Rebuilds it.
///
/// # Errors
/// When it runs or is protected, and why the image cannot be had.
pub async fn run(RebuildArgs { image, name, place }: &RebuildArgs, session: &Session) -> Result<Exit, Failure> {
    let body = json!(InstanceRebuildPost { source: image_source(image)? });
    operate(session, (Method::POST, &place.one(name, "/rebuild", &[])), &body, &format!("Rebuilding {name}"))
        .await
        .map_err(|failure| naming_image(failure, image, place))?;
    if session.screen.format.is_for_programs() {
        session.screen.write_value(&session.fetch(&place.one(name, "", &[])).await?.0)?;
    } else {
        session.screen.say(&format!(
            "{name} has a new root; to start it: {}",
            suggest!("start {} {}", name, place.option_words())
        ));
    }
    Ok(Exit::Done)
}
