//! `seedbed image copy` and `refresh`: images of other servers.

use std::path::PathBuf;

use clap::Args;
use hyper::Method;
use serde_json::{Value, json};

use crate::instance::{InProject, operate, remote_source};
use crate::session::Session;
use seedbed_api::{Operation, paths};
use seedbed_model::text_file;
use seedbed_terminal::failure::Failure;

/// The arguments of `seedbed image copy`.
#[derive(Args, Debug)]
pub struct ImageCopyArgs {
    #[arg(help = "images:ALIAS, ubuntu:ALIAS, ubuntu-daily:ALIAS, ubuntu-minimal:ALIAS or https://SERVER/PATH#ALIAS")]
    image: String,
    /// A name for it; may be given several times
    #[arg(long = "alias", value_name = "ALIAS")]
    aliases: Vec<String>,
    /// Replace it whenever its server has a newer one
    #[arg(long)]
    auto_update: bool,
    /// The certificate of a server that no certificate authority has signed
    #[arg(long, value_name = "FILE")]
    server_certificate: Option<PathBuf>,
    #[command(flatten)]
    place: InProject,
}

/// Has the daemon pull it.
///
/// # Errors
/// Why the image cannot be had.
pub async fn copy(args: &ImageCopyArgs, session: &Session) -> Result<(), Failure> {
    let mut source = remote_source(&args.image)?;
    if let Some(path) = &args.server_certificate {
        let read = text_file::read(path);
        source.certificate = read.map_err(|cause| Failure::because(format!("read {}", path.display()), &cause))?;
    }
    let aliases: Vec<Value> = args.aliases.iter().map(|name| json!({ "name": name })).collect();
    let body = json!({ "source": source, "aliases": aliases, "auto_update": args.auto_update });
    let path = args.place.with_query(paths::IMAGES.to_owned(), &[]);
    show_result(operate(session, (Method::POST, &path), &body, &format!("Copying {}", args.image)).await?, session)
}

/// Has the daemon refresh the image with this path.
///
/// # Errors
/// When it came from no server, and why the newest one cannot be had.
pub async fn refresh(path: &str, session: &Session) -> Result<(), Failure> {
    show_result(operate(session, (Method::POST, path), &Value::Null, "Refreshing the image").await?, session)
}

fn show_result(ended: Operation, session: &Session) -> Result<(), Failure> {
    let mut result = ended.metadata.unwrap_or_default();
    result.retain(|name, _| !name.ends_with("_progress"));
    let result = json!(result);
    if session.screen.format.is_for_programs() {
        return session.screen.write_value(&result);
    }
    session.screen.say(match result["refreshed"].as_bool() {
        None => "Image copied. Its fingerprint is:",
        Some(true) => "Image refreshed. Its fingerprint is now:",
        Some(false) => "The server has no newer image. Its fingerprint stays:",
    });
    session.screen.write(&format!("{}\n", result["fingerprint"].as_str().unwrap_or_default()))
}
