//! `seedbed publish`: an image of an instance or of a snapshot.

use clap::Args;
use hyper::Method;
use serde_json::json;

use crate::instance::{InProject, operate};
use crate::session::Session;
use seedbed_api::{ImageAlias, ImagePut, PublishPost, PublishSource, paths};
use seedbed_model::CollectMap as _;
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::layers::variable;

/// The arguments of `seedbed publish`.
#[derive(Args, Debug)]
pub struct PublishArgs {
    /// The instance, which must be stopped, or one of its snapshots: c1/before
    name: String,
    /// A name for the image; may be given several times
    #[arg(long = "alias", value_name = "ALIAS")]
    aliases: Vec<String>,
    /// A property, as in os=Debian; may be given several times
    #[arg(long = "property", value_name = "KEY=VALUE", value_parser = variable)]
    properties: Vec<(String, String)>,
    /// Let untrusted clients download the image
    #[arg(long)]
    public: bool,
    /// gzip, bzip2 or none
    #[arg(long, value_name = "NAME")]
    compression: Option<String>,
    #[command(flatten)]
    place: InProject,
}

/// Makes the image, and prints its fingerprint.
///
/// # Errors
/// When the instance runs, and when an alias is taken.
pub async fn run(args: &PublishArgs, session: &Session) -> Result<Exit, Failure> {
    let name = args.name.clone();
    let post = PublishPost {
        source: if name.contains('/') { PublishSource::Snapshot { name } } else { PublishSource::Instance { name } },
        put: ImagePut {
            public: args.public,
            properties: args.properties.iter().cloned().collect_map(),
            ..ImagePut::default()
        },
        aliases: args
            .aliases
            .iter()
            .map(|name| ImageAlias { name: name.clone(), description: String::new() })
            .collect(),
        filename: String::new(),
        compression_algorithm: args.compression.clone().unwrap_or_default(),
    };
    let path = args.place.with_query(paths::IMAGES.to_owned(), &[]);
    let ended = operate(session, (Method::POST, &path), &json!(post), &format!("Publishing {}", args.name)).await?;
    session.screen.say("Image published. Its fingerprint is:");
    session.screen.write_one(&format!("{}\n", json!(ended.metadata)["fingerprint"].as_str().unwrap_or_default()))?;
    Ok(Exit::Done)
}
