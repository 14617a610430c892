//! `seedbed file push`.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};

use bytes::Bytes;
use clap::Args;
use hyper::{Method, Request};

use super::Inside;
use crate::instance::InProject;
use crate::session::{Session, failure};
use seedbed_client::{Body, body, reader_body};
use seedbed_terminal::failure::Failure;

/// The arguments of `seedbed file push`.
#[derive(Args, Debug)]
pub struct PushArgs {
    /// Local files, and their destination: a file or, with a trailing slash, a directory of an instance
    #[arg(required = true, num_args = 2.., value_names = ["FILE", "NAME/PATH"])]
    paths: Vec<String>,
    /// Copy directories recursively
    #[arg(short, long)]
    recursive: bool,
    /// Create missing parent directories
    #[arg(short = 'p', long)]
    create_dirs: bool,
    /// The user ID of new files; root by default
    #[arg(long)]
    uid: Option<u32>,
    /// The group ID of new files
    #[arg(long)]
    gid: Option<u32>,
    /// The mode of new files, as in 0644; that of the local file by default
    #[arg(long, value_parser = mode)]
    mode: Option<u32>,
    #[command(flatten)]
    place: InProject,
}

fn mode(text: &str) -> Result<u32, String> {
    u32::from_str_radix(text, 8).ok().filter(|mode| *mode <= 0o7777).ok_or_else(|| format!("`{text}` is not a mode"))
}

/// Copies files into an instance.
///
/// # Errors
/// Why a file cannot be read here, or written there.
pub async fn run(args: &PushArgs, session: &Session) -> Result<(), Failure> {
    let Some((target, sources)) = args.paths.split_last() else { return Ok(()) };
    let (to, is_directory) = (Inside::read(target)?, target.ends_with('/') || args.recursive);
    if sources.len() > 1 && !is_directory {
        return Err(Failure::usage("there are several files: end the target with a slash"));
    }
    if args.create_dirs {
        make_directories(args, session, &to, is_directory).await?;
    }
    for source in sources {
        let source = PathBuf::from(source);
        let to = if is_directory { to.join(&name_of(&source)) } else { to.clone() };
        push(args, session, source, to).await?;
    }
    Ok(())
}

/// The name that a source gets in a directory. A symlink keeps its own; only `.` and `..` are resolved.
fn name_of(source: &Path) -> String {
    let last = |path: &Path| path.file_name().map(|name| name.to_string_lossy().into_owned());
    last(source).or_else(|| last(&source.canonicalize().ok()?)).unwrap_or_default()
}

async fn make_directories(args: &PushArgs, session: &Session, to: &Inside, is_whole: bool) -> Result<(), Failure> {
    let mut parts: Vec<&str> = to.path.split('/').filter(|part| !part.is_empty()).collect();
    if !is_whole {
        parts.pop();
    }
    let mut directory = Inside { path: "/".to_owned(), ..to.clone() };
    for part in parts {
        directory = directory.join(part);
        send(args, session, &directory, ("directory", 0o755), body(Bytes::new())).await?;
    }
    Ok(())
}

/// Copies a file, or a directory with everything in it. Links in a directory stay links.
async fn push(args: &PushArgs, session: &Session, source: PathBuf, to: Inside) -> Result<(), Failure> {
    let mut open_ones = vec![(source, to, true)];
    while let Some((from, to, is_first)) = open_ones.pop() {
        let found = if is_first { fs::metadata(&from) } else { fs::symlink_metadata(&from) };
        let found = found.map_err(|cause| here(&from, &cause))?;
        let mode = found.permissions().mode() & 0o7777;
        if found.is_symlink() {
            let target = fs::read_link(&from).map_err(|cause| here(&from, &cause))?;
            let target = Bytes::from(target.to_string_lossy().into_owned());
            send(args, session, &to, ("symlink", mode), body(target)).await?;
        } else if found.is_dir() {
            if !args.recursive {
                let failure = Failure::usage(format!("{} is a directory", from.display()));
                return Err(failure.hint("copy it with everything in it: --recursive"));
            }
            send(args, session, &to, ("directory", mode), body(Bytes::new())).await?;
            for entry in fs::read_dir(&from).map_err(|cause| here(&from, &cause))? {
                let entry = entry.map_err(|cause| here(&from, &cause))?;
                open_ones.push((entry.path(), to.join(&entry.file_name().to_string_lossy()), false));
            }
        } else {
            let file = tokio::fs::File::open(&from).await.map_err(|cause| here(&from, &cause))?;
            send(args, session, &to, ("file", mode), reader_body(file)).await?;
        }
    }
    Ok(())
}

async fn send(
    args: &PushArgs,
    session: &Session,
    to: &Inside,
    (kind, mode): (&str, u32),
    content: Body,
) -> Result<(), Failure> {
    let mode = args.mode.filter(|_| kind == "file").unwrap_or(mode);
    let mut request = Request::builder().method(Method::POST).uri(to.url(&args.place));
    request = request.header("x-lxd-type", kind).header("x-lxd-mode", format!("0{mode:03o}"));
    for (name, id) in [("x-lxd-uid", args.uid), ("x-lxd-gid", args.gid)] {
        if let Some(id) = id {
            request = request.header(name, id.to_string());
        }
    }
    let request = request.body(content).map_err(|cause| Failure::because("write a request", &cause))?;
    session.client.upload(request).await.map_err(failure)?;
    Ok(())
}

fn here(path: &Path, cause: &std::io::Error) -> Failure {
    Failure::because(format!("read {}", path.display()), cause)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_symlink_is_pushed_under_its_own_name() {
        let dir = tempfile::tempdir().expect("a directory");
        fs::create_dir_all(dir.path().join("v3/below")).expect("directories");
        std::os::unix::fs::symlink("v3", dir.path().join("current")).expect("a link");
        assert_eq!(name_of(&dir.path().join("current")), "current");
        assert_eq!(name_of(&dir.path().join("v3/below/..")), "v3");
    }
}
