//! `seedbed image import`: sends the files of an image to the daemon, which never has to hold them in memory.

use std::io::Cursor;
use std::path::{Path, PathBuf};

use clap::Args;
use form_urlencoded::Serializer;
use hyper::Request;
use hyper::header::{CONTENT_TYPE, HeaderValue};
use tokio::fs::File;
use tokio::io::AsyncReadExt as _;

use crate::instance::InProject;
use crate::session::{Session, failure};
use seedbed_api::multipart::{FORM, PartHead, end_text};
use seedbed_api::paths;
use seedbed_client::{Body, reader_body};
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::layers::variable;

/// The arguments of `seedbed image import`.
#[derive(Args, Debug)]
pub struct ImportArgs {
    /// The file with the whole image, or with its metadata
    #[arg(value_name = "FILE")]
    metadata: PathBuf,
    /// The file with its root, when that is a file of its own
    root: Option<PathBuf>,
    /// A name for it; may be given several times
    #[arg(long = "alias", value_name = "ALIAS")]
    aliases: Vec<String>,
    /// A property, as in os=Debian; may be given several times
    #[arg(long = "property", value_name = "KEY=VALUE", value_parser = variable)]
    properties: Vec<(String, String)>,
    /// Let untrusted clients download the image
    #[arg(long)]
    public: bool,
    #[command(flatten)]
    place: InProject,
}

/// Imports it.
///
/// # Errors
/// A file that cannot be read, or an error of the daemon.
pub async fn run(args: &ImportArgs, session: &Session) -> Result<(), Failure> {
    let (content_type, body) = body_of(args).await?;
    let aliases = args.aliases.iter().map(|alias| ("alias", alias.as_str()));
    let properties = args.properties.iter().map(|(name, value)| (name.as_str(), value.as_str()));
    let filename = HeaderValue::from_bytes(file_name(&args.metadata).as_bytes());
    let request = Request::post(args.place.with_query(paths::IMAGES.to_owned(), &[]))
        .header(CONTENT_TYPE, content_type)
        .header("x-lxd-filename", filename.unwrap_or(HeaderValue::from_static("image.tar")))
        .header("x-lxd-public", args.public.to_string())
        .header("x-lxd-properties", encoded(properties))
        .header("x-lxd-aliases", encoded(aliases))
        .body(body)
        .map_err(|cause| Failure::because("send the image", &cause))?;
    let answer = session.client.upload(request).await.map_err(failure)?;
    let Some(operation) = answer.operation() else {
        return Err(Failure::new(Exit::Bug, "the daemon did not start an operation"));
    };
    let ended = session.client.wait(&operation).await.map_err(failure)?;
    let metadata = ended.metadata.unwrap_or_default();
    let image = metadata.get("fingerprint").and_then(|image| image.as_str()).unwrap_or_default();
    session.screen.say("Image imported. Its fingerprint is:");
    session.screen.write(&format!("{image}\n"))
}

/// The body with one file or both, which are read while they are sent.
async fn body_of(args: &ImportArgs) -> Result<(String, Body), Failure> {
    let first = open(&args.metadata).await?;
    let Some(root) = &args.root else { return Ok(("application/octet-stream".to_owned(), reader_body(first))) };
    let second = open(root).await?;
    let boundary = uuid::Uuid::new_v4().simple().to_string();
    let head = |name: &str, path: &Path, is_first| {
        let part = PartHead { name: name.to_owned(), filename: file_name(path) };
        Cursor::new(part.text(&boundary, is_first).into_bytes())
    };
    let (metadata, rootfs) = (head("metadata", &args.metadata, true), head("rootfs", root, false));
    let end = Cursor::new(end_text(&boundary).into_bytes());
    let body = reader_body(metadata.chain(first).chain(rootfs).chain(second).chain(end));
    Ok((format!("{FORM}; boundary={boundary}"), body))
}

async fn open(path: &Path) -> Result<File, Failure> {
    let opened = File::open(path).await;
    opened.map_err(|cause| Failure::because(format!("read the image {}", path.display()), &cause))
}

fn file_name(path: &Path) -> String {
    path.file_name().unwrap_or_default().to_string_lossy().into_owned()
}

fn encoded<'a>(pairs: impl Iterator<Item = (&'a str, &'a str)>) -> String {
    Serializer::new(String::new()).extend_pairs(pairs).finish()
}
