//! `seedbed image`: what instances are made from, as in LXD's client.

mod alias;
mod export;
mod import;
mod pull;
mod remote;

use clap::{Args, Subcommand};
use hyper::Method;
use indicatif::DecimalBytes;
use serde_json::Value;

use super::status;
use crate::instance::InProject;
use crate::session::{Session, failure};
use crate::status_view::DisplayTime;
use seedbed_api::{Image, ImageAliasEntry, paths};
use seedbed_kinds::Resource as _;
use seedbed_kinds::image::Image as Kind;
use seedbed_model::{Key, ProjectName, Timestamp, decode, suggest};
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::screen::Table;

/// Fingerprints in tables are cut to this many digits, which are enough everywhere.
const DIGITS: usize = 12;

/// The arguments of `seedbed image`.
#[derive(Args, Debug)]
pub struct ImageArgs {
    #[command(subcommand)]
    verb: ImageVerb,
}

/// The commands of `seedbed image`.
#[derive(Subcommand, Debug)]
enum ImageVerb {
    /// Import an image from its file, or from two when its root is in a file of its own
    Import(import::ImportArgs),
    /// Copy an image of a simplestreams server into the cluster
    Copy(pull::ImageCopyArgs),
    /// Replace an image with the newest one on its server
    Refresh(Named),
    /// List the images
    #[command(visible_alias = "ls")]
    List(InProject),
    /// Show an image with all its properties
    Show(Named),
    /// Show a summary of an image, and which members have it
    Info(Named),
    /// Write the files of an image to a directory
    Export(export::ImageExportArgs),
    /// Delete images; instances that were created from them stay
    #[command(visible_alias = "rm")]
    Delete {
        /// Their aliases, or 12 digits of their fingerprints
        #[arg(required = true, value_name = "IMAGE")]
        names: Vec<String>,
        #[command(flatten)]
        place: InProject,
    },
    /// Manage the images of other servers that manifests declare
    #[command(subcommand)]
    Remote(remote::RemoteVerb),
    /// Manage the aliases of images
    Alias(alias::AliasArgs),
}

/// One image.
#[derive(Args, Debug)]
struct Named {
    /// Its alias, or the first digits of its fingerprint
    #[arg(value_name = "IMAGE")]
    name: String,
    #[command(flatten)]
    place: InProject,
}

/// Runs it.
///
/// # Errors
/// An error of the daemon, or of a file.
pub async fn run(args: &ImageArgs, session: &Session) -> Result<Exit, Failure> {
    match &args.verb {
        ImageVerb::Import(args) => import::run(args, session).await?,
        ImageVerb::Copy(args) => pull::copy(args, session).await?,
        ImageVerb::Refresh(Named { name, place }) => {
            pull::refresh(&path_of(&fingerprint(name, place, session).await?, "/refresh", place), session).await?;
        }
        ImageVerb::List(place) => list(place, session).await?,
        ImageVerb::Show(Named { name, place }) => show(name, place, session).await?,
        ImageVerb::Info(named) => return info(named, session).await,
        ImageVerb::Export(args) => export::run(args, session).await?,
        ImageVerb::Delete { names, place } => {
            for name in names {
                delete(name, place, session).await?;
            }
        }
        ImageVerb::Remote(verb) => remote::run(verb, session).await?,
        ImageVerb::Alias(args) => alias::run(args, session).await?,
    }
    Ok(Exit::Done)
}

/// Lists all images.
///
/// # Errors
/// An error of the daemon.
pub async fn list(place: &InProject, session: &Session) -> Result<(), Failure> {
    let path = place.with_query(paths::IMAGES.to_owned(), &["recursion=1".to_owned()]);
    let (all, _) = session.fetch(&path).await?;
    let images: Vec<Image> =
        decode::value(&all).map_err(|cause| Failure::because("read the list of images", &cause))?;
    session.screen.write_table(&table(&images, &DisplayTime::here()), &all)
}

fn table(images: &[Image], display_time: &DisplayTime) -> Table {
    let headers = ["ALIAS", "FINGERPRINT", "PUBLIC", "DESCRIPTION", "ARCHITECTURE", "TYPE", "SIZE", "UPLOADED"];
    let mut table = Table::new(headers);
    for image in images {
        let aliases: Vec<&str> = image.aliases.iter().map(|alias| alias.name.as_str()).collect();
        table.push([
            aliases.join("\n"),
            image.fingerprint.chars().take(DIGITS).collect(),
            if image.put.public { "yes" } else { "no" }.to_owned(),
            image.put.properties.get("description").cloned().unwrap_or_default(),
            image.architecture.clone(),
            image.kind.to_uppercase(),
            DecimalBytes(image.size).to_string(),
            when(&image.uploaded_at, display_time),
        ]);
    }
    table
}

/// A time of the API for people; nothing for one that never was.
fn when(text: &str, display_time: &DisplayTime) -> String {
    let at = text.parse::<jiff::Timestamp>().map(|at| Timestamp(at.as_millisecond()));
    at.ok().filter(|at| *at > Timestamp(0)).map(|at| display_time.when(at)).unwrap_or_default()
}

/// Shows one image in the form of LXD's API.
///
/// # Errors
/// An error of the daemon.
pub async fn show(name: &str, place: &InProject, session: &Session) -> Result<(), Failure> {
    let (image, _) = session.fetch(&path_of(&fingerprint(name, place, session).await?, "", place)).await?;
    session.screen.write_value(&image)
}

async fn info(Named { name, place }: &Named, session: &Session) -> Result<Exit, Failure> {
    let (shown, _) = session.fetch(&path_of(&fingerprint(name, place, session).await?, "", place)).await?;
    let image: Image = decode::value(&shown).map_err(|cause| Failure::because("read the image", &cause))?;
    if !session.screen.format.is_for_programs() {
        session.screen.write(&text_of(&image, &DisplayTime::here()))?;
    }
    let key = Key::in_project(Kind::KIND, &ProjectName::from(image.project.as_str()), &image.fingerprint);
    status::once(&[key], session).await
}

fn text_of(image: &Image, display_time: &DisplayTime) -> String {
    let mut lines = vec![image.fingerprint.clone()];
    let aliases: Vec<&str> = image.aliases.iter().map(|alias| alias.name.as_str()).collect();
    let facts = [
        ("aliases", aliases.join(", ")),
        ("size", DecimalBytes(image.size).to_string()),
        ("architecture", image.architecture.clone()),
        ("made", when(&image.created_at, display_time)),
        ("imported", when(&image.uploaded_at, display_time)),
        ("expires", when(&image.put.expires_at, display_time)),
        ("public", if image.put.public { "yes".to_owned() } else { String::new() }),
    ];
    let properties = image.put.properties.iter().map(|(name, value)| (name.as_str(), value.clone()));
    let rows = facts.into_iter().chain(properties).filter(|(_, value)| !value.is_empty());
    lines.extend(rows.map(|(name, value)| format!("  {name}: {value}")));
    lines.join("\n") + "\n"
}

async fn delete(name: &str, place: &InProject, session: &Session) -> Result<(), Failure> {
    let path = path_of(&fingerprint(name, place, session).await?, "", place);
    session.change(Method::DELETE, &path, &Value::Null, None).await?;
    session.screen.say(&format!("Image {name} deleted"));
    Ok(())
}

/// The fingerprint of the image with this alias; the name itself when it is no alias.
async fn fingerprint(name: &str, place: &InProject, session: &Session) -> Result<String, Failure> {
    match session.client.get::<ImageAliasEntry>(&alias::path_of(name, place)).await {
        Ok(alias) => Ok(alias.target),
        Err(error) if error.status() == Some(404) && name.bytes().all(|it| it.is_ascii_hexdigit()) => {
            Ok(name.to_owned())
        }
        Err(error) if error.status() == Some(404) => {
            // The images of a missing project cannot be listed either, and that error names the project.
            session.fetch(&place.with_query(paths::IMAGES.to_owned(), &[])).await?;
            let failure = Failure { message: format!("Image not found: `{name}`"), ..failure(error) };
            Err(failure.hint(format!("to see all: {}", suggest!("image list {}", place.option_words()))))
        }
        Err(error) => Err(failure(error)),
    }
}

/// The path of an image, or of what is below it.
fn path_of(fingerprint: &str, below: &str, place: &InProject) -> String {
    place.with_query(format!("{}/{}{below}", paths::IMAGES, paths::escape(fingerprint)), &[])
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn images_are_listed_and_told() {
        let image: Image = serde_json::from_value(json!({
            "fingerprint": "0123456789abcdef", "aliases": [{"name": "busybox"}, {"name": "small"}], "size": 812_000,
            "architecture": "x86_64", "type": "container", "created_at": "1970-01-01T00:00:00Z", "public": false,
            "properties": {"description": "a small one", "os": "Busybox"},
        }))
        .expect("an image");
        let display_time = DisplayTime::utc(Timestamp(0));
        insta::assert_snapshot!(table(std::slice::from_ref(&image), &display_time).boxed(), @r"
        +---------+--------------+--------+-------------+--------------+-----------+-----------+----------+
        |  ALIAS  | FINGERPRINT  | PUBLIC | DESCRIPTION | ARCHITECTURE |   TYPE    |   SIZE    | UPLOADED |
        +---------+--------------+--------+-------------+--------------+-----------+-----------+----------+
        | busybox | 0123456789ab | no     | a small one | x86_64       | CONTAINER | 812.00 kB |          |
        | small   |              |        |             |              |           |           |          |
        +---------+--------------+--------+-------------+--------------+-----------+-----------+----------+
        ");
        insta::assert_snapshot!(text_of(&image, &display_time), @r"
        0123456789abcdef
          aliases: busybox, small
          size: 812.00 kB
          architecture: x86_64
          description: a small one
          os: Busybox
        ");
    }
}
