//! `seedbed image export`: writes the files of an image, and checks that they are those of its fingerprint.

use std::io;
use std::path::{Path, PathBuf};

use clap::Args;
use hyper::Request;
use hyper::header::{CONTENT_DISPOSITION, CONTENT_TYPE, HeaderMap, HeaderName};
use sha2::{Digest as _, Sha256};
use tokio::fs::File;
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWriteExt as _};

use super::{fingerprint, path_of};
use crate::instance::InProject;
use crate::session::{Session, failure};
use seedbed_api::multipart::{FORM, Multipart, parameter};
use seedbed_client::{BodyReader, body};
use seedbed_host::Fingerprint;
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;

const CHUNK_BYTES: usize = 256 << 10;

/// The arguments of `seedbed image export`.
#[derive(Args, Debug)]
pub struct ImageExportArgs {
    /// Its alias, or the first digits of its fingerprint
    #[arg(value_name = "IMAGE")]
    name: String,
    /// The directory that gets its files
    #[arg(default_value = ".", value_name = "DIR")]
    dir: PathBuf,
    #[command(flatten)]
    place: InProject,
}

/// Exports it.
///
/// # Errors
/// An error of the daemon, a file that cannot be written, or files that are damaged.
pub async fn run(args: &ImageExportArgs, session: &Session) -> Result<(), Failure> {
    let image = fingerprint(&args.name, &args.place, session).await?;
    let request = Request::get(path_of(&image, "/export", &args.place)).body(body(bytes::Bytes::new()));
    let request = request.map_err(|cause| Failure::because("ask for the image", &cause))?;
    let response = session.client.download(request).await.map_err(failure)?;
    let (head, content) = response.into_parts();
    let mut files = Files { dir: &args.dir, digest: Sha256::new(), written: Vec::new() };
    let written = files.write(&head.headers, BodyReader::new(content)).await;
    let found = Fingerprint::of_digest(&files.digest.clone().finalize());
    if written.is_ok() && found.as_str().starts_with(&image) {
        let shown: String = files.written.iter().map(|path| format!("{}\n", path.display())).collect();
        return session.screen.write(&shown);
    }
    for path in &files.written {
        let _gone_or_left = std::fs::remove_file(path);
    }
    let doing = format!("export the image to {}", args.dir.display());
    Err(match written {
        Err(cause) => Failure::because(doing, &cause),
        Ok(()) => Failure::new(Exit::Failed, format!("{doing}: its files have the fingerprint {found}, not {image}"))
            .hint("they were damaged in transit, or on a member: try again"),
    })
}

/// The files of an image on their way to a directory.
struct Files<'a> {
    dir: &'a Path,
    digest: Sha256,
    written: Vec<PathBuf>,
}

impl Files<'_> {
    /// Writes one file, or those of a form.
    async fn write(&mut self, headers: &HeaderMap, mut content: impl AsyncRead + Unpin) -> io::Result<()> {
        let text = |name: HeaderName| headers.get(name).and_then(|value| value.to_str().ok()).unwrap_or_default();
        if text(CONTENT_TYPE).starts_with(FORM) {
            let mut form = Multipart::new(text(CONTENT_TYPE), content)?;
            while let Some(part) = form.next_part().await? {
                let mut file = self.create(&part.filename).await?;
                while let Some(chunk) = form.chunk().await? {
                    self.digest.update(&chunk);
                    file.write_all(&chunk).await?;
                }
                file.flush().await?;
            }
            return Ok(());
        }
        let name = parameter(text(CONTENT_DISPOSITION), "filename").unwrap_or_default();
        let mut file = self.create(&name).await?;
        let mut chunk = vec![0; CHUNK_BYTES];
        while let count @ 1.. = content.read(&mut chunk).await? {
            self.digest.update(&chunk[..count]);
            file.write_all(&chunk[..count]).await?;
        }
        file.flush().await
    }

    /// A new file. Only the last step of the name counts: a server does not choose directories here.
    async fn create(&mut self, name: &str) -> io::Result<File> {
        let name = Path::new(name).file_name().unwrap_or("image.tar".as_ref());
        let path = self.dir.join(name);
        let file = File::create_new(&path)
            .await
            .map_err(|cause| io::Error::new(cause.kind(), format!("cannot make {}: {cause}", path.display())))?;
        self.written.push(path);
        Ok(file)
    }
}

#[cfg(test)]
mod tests {
    use hyper::header::HeaderValue;

    use super::*;
    use seedbed_api::multipart::{PartHead, end_text};

    #[tokio::test]
    async fn files_are_written_into_the_directory_and_nowhere_else() {
        let dir = tempfile::tempdir().expect("a directory");
        let mut files = Files { dir: dir.path(), digest: Sha256::new(), written: Vec::new() };
        let head =
            |name: &str, is_first| PartHead { name: String::new(), filename: name.to_owned() }.text("b", is_first);
        let (one, two) = (head("../../one", true), head("two", false));
        let form = [one.as_str(), "1", &two, "2", &end_text("b")].concat();
        let mut headers = HeaderMap::new();
        headers.insert(CONTENT_TYPE, HeaderValue::from_static("multipart/form-data; boundary=b"));
        files.write(&headers, form.as_bytes()).await.expect("written");
        assert_eq!(files.written, [dir.path().join("one"), dir.path().join("two")]);
        assert_eq!(std::fs::read_to_string(dir.path().join("two")).expect("a file"), "2");
        assert_eq!(files.digest.clone().finalize(), Sha256::digest("12"));
        let mut headers = HeaderMap::new();
        headers.insert(CONTENT_DISPOSITION, HeaderValue::from_static("inline;filename=one"));
        let taken = files.write(&headers, b"3".as_slice()).await.expect_err("it is there already");
        assert_eq!((taken.kind(), files.written.len()), (io::ErrorKind::AlreadyExists, 2));
    }
}
