//! `seedbed file pull`.

use std::fs;
use std::io::{self, Write as _};
use std::os::unix::fs::{PermissionsExt as _, symlink};
use std::path::{Path, PathBuf};

use bytes::Bytes;
use clap::Args;
use hyper::body::Incoming;
use hyper::{Method, Request, Response};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

use super::Inside;
use crate::instance::InProject;
use crate::session::{Session, failure};
use seedbed_api::Envelope;
use seedbed_client::{BodyReader, body};
use seedbed_model::decode;
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;

/// How many links are followed, one after the other.
const LINKS_MAX: usize = 40;
/// The most of a file that is in memory at once.
const CHUNK_BYTES: usize = 64 << 10;

/// The arguments of `seedbed file pull`.
#[derive(Args, Debug)]
pub struct PullArgs {
    /// Files in instances, as in c1/etc/hosts, and where to put them here: a file, a directory, or - for standard output
    #[arg(required = true, num_args = 2.., value_names = ["NAME/PATH", "TARGET"])]
    paths: Vec<String>,
    /// Copy directories recursively
    #[arg(short, long)]
    recursive: bool,
    #[command(flatten)]
    place: InProject,
}

/// Copies files out of instances.
///
/// # Errors
/// Why a file cannot be read there, or written here.
pub async fn run(args: &PullArgs, session: &Session) -> Result<(), Failure> {
    let Some((target, sources)) = args.paths.split_last() else { return Ok(()) };
    let target = Path::new(target);
    let is_directory = target.is_dir();
    if sources.len() > 1 && !is_directory {
        return Err(Failure::usage(format!("{} is not a directory, and there are several files", target.display())));
    }
    for source in sources {
        let source = Inside::read(source)?;
        let name = source.path.rsplit('/').next().unwrap_or_default();
        let to = if is_directory { target.join(name) } else { target.to_owned() };
        pull(args, session, source, to).await?;
    }
    Ok(())
}

/// Copies one file or directory. A link is followed, as long as it is the file that was asked for.
async fn pull(args: &PullArgs, session: &Session, mut from: Inside, to: PathBuf) -> Result<(), Failure> {
    for _ in 0..LINKS_MAX {
        let found = open(args, session, &from).await?;
        match kind_of(&found) {
            "symlink" => from.path = followed(&from.path, &text_of(found).await?),
            "directory" if !args.recursive => {
                return Err(Failure::new(Exit::Failed, format!("{}{} is a directory", from.instance, from.path))
                    .hint("copy it with everything in it: --recursive"));
            }
            "directory" => return tree(args, session, (from, found), to).await,
            _ => return write(found, &to).await,
        }
    }
    Err(Failure::new(Exit::Failed, format!("{}{}: its symbolic links are broken", from.instance, from.path)))
}

/// Copies a directory with everything in it. Links stay links.
async fn tree(
    args: &PullArgs,
    session: &Session,
    first: (Inside, Response<Incoming>),
    to: PathBuf,
) -> Result<(), Failure> {
    let mut open_ones = vec![(first.0, Some(first.1), to)];
    while let Some((from, found, to)) = open_ones.pop() {
        let found = match found {
            Some(found) => found,
            None => open(args, session, &from).await?,
        };
        // Nothing is written through a link that an earlier copy has left here.
        if to.is_symlink() {
            fs::remove_file(&to).map_err(|cause| here("remove", &to, &cause))?;
        }
        match kind_of(&found) {
            "directory" => {
                fs::create_dir_all(&to).map_err(|cause| here("make", &to, &cause))?;
                let names = names_of(&text_of(found).await?)?;
                let inner = names.into_iter().filter(|name| !name.contains('/') && name != "..");
                open_ones.extend(inner.map(|name| (from.join(&name), None, to.join(&name))));
            }
            "symlink" => symlink(text_of(found).await?, &to).map_err(|cause| here("make", &to, &cause))?,
            _ => write(found, &to).await?,
        }
    }
    Ok(())
}

async fn open(args: &PullArgs, session: &Session, from: &Inside) -> Result<Response<Incoming>, Failure> {
    let request = Request::builder().method(Method::GET).uri(from.url(&args.place)).body(body(Bytes::new()));
    let request = request.map_err(|cause| Failure::because("write a request", &cause))?;
    session.client.download(request).await.map_err(failure)
}

fn kind_of(found: &Response<Incoming>) -> &str {
    found.headers().get("x-lxd-type").and_then(|kind| kind.to_str().ok()).unwrap_or("file")
}

async fn write(found: Response<Incoming>, to: &Path) -> Result<(), Failure> {
    let mode = found.headers().get("x-lxd-mode").and_then(|mode| u32::from_str_radix(mode.to_str().ok()?, 8).ok());
    let mut content = BodyReader::new(found.into_body());
    if to == Path::new("-") {
        return print(content).await.map_err(|cause| Failure::because("copy a file to standard output", &cause));
    }
    let mut file = tokio::fs::File::create(to).await.map_err(|cause| here("write", to, &cause))?;
    tokio::io::copy(&mut content, &mut file).await.map_err(|cause| here("write", to, &cause))?;
    file.flush().await.map_err(|cause| here("write", to, &cause))?;
    // Whoever runs this command owns the file: no program is to run with other rights here.
    let mode = fs::Permissions::from_mode(mode.unwrap_or(0o644) & 0o777);
    fs::set_permissions(to, mode).map_err(|cause| here("protect", to, &cause))
}

async fn print(mut content: BodyReader<Incoming>) -> io::Result<()> {
    let mut chunk = vec![0; CHUNK_BYTES];
    while let count @ 1.. = content.read(&mut chunk).await? {
        io::stdout().write_all(&chunk[..count])?;
    }
    io::stdout().flush()
}

async fn text_of(found: Response<Incoming>) -> Result<String, Failure> {
    let mut text = String::new();
    let read = BodyReader::new(found.into_body()).read_to_string(&mut text).await;
    read.map_err(|cause| Failure::because("read what the daemon answers", &cause))?;
    Ok(text)
}

fn names_of(answer: &str) -> Result<Vec<String>, Failure> {
    let envelope: Envelope<Vec<String>> =
        decode::text(answer).map_err(|cause| Failure::because("read the names in a directory", &cause))?;
    Ok(envelope.metadata.unwrap_or_default())
}

/// Where a link leads that stands at `path`.
fn followed(path: &str, to: &str) -> String {
    if to.starts_with('/') {
        return to.to_owned();
    }
    let directory = path.rsplit_once('/').map_or("", |(directory, _)| directory);
    format!("{directory}/{to}")
}

fn here(doing: &str, path: &Path, cause: &std::io::Error) -> Failure {
    Failure::because(format!("{doing} {}", path.display()), cause)
}
