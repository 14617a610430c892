//! `seedbed file`: copies files into instances and out of them, running or not.

mod pull;
mod push;

use clap::{Args, Subcommand};
use hyper::Method;
use serde_json::Value;

use crate::instance::InProject;
use crate::session::Session;
use seedbed_api::paths;
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;

/// The arguments of `seedbed file`.
#[derive(Args, Debug)]
pub struct FileArgs {
    #[command(subcommand)]
    verb: FileVerb,
}

/// The commands of `seedbed file`.
#[derive(Subcommand, Debug)]
enum FileVerb {
    /// Copy files out of an instance
    Pull(pull::PullArgs),
    /// Copy files into an instance
    Push(push::PushArgs),
    /// Delete files in instances
    #[command(visible_alias = "rm")]
    Delete {
        /// Files, links and empty directories, as in c1/etc/motd
        #[arg(required = true, value_name = "NAME/PATH")]
        paths: Vec<String>,
        #[command(flatten)]
        place: InProject,
    },
}

/// Copies or deletes.
///
/// # Errors
/// Why a file cannot be read or written, here or there.
pub async fn run(args: &FileArgs, session: &Session) -> Result<Exit, Failure> {
    match &args.verb {
        FileVerb::Pull(args) => pull::run(args, session).await?,
        FileVerb::Push(args) => push::run(args, session).await?,
        FileVerb::Delete { paths, place } => {
            for path in paths {
                let path = Inside::read(path)?.url(place);
                session.change(Method::DELETE, &path, &Value::Null, None).await?;
            }
        }
    }
    Ok(Exit::Done)
}

/// A path in an instance: `c1/etc/hosts`.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Inside {
    instance: String,
    /// From the root of the instance, with its slash.
    path: String,
}

impl Inside {
    fn read(text: &str) -> Result<Self, Failure> {
        match text.split_once('/') {
            Some((instance, path)) if !instance.is_empty() => {
                Ok(Self { instance: instance.to_owned(), path: format!("/{path}") })
            }
            _ => Err(Failure::usage(format!("`{text}` is not a path in an instance"))
                .hint("write the name of the instance before it: c1/etc/hosts")),
        }
    }

    /// The same with another name below it.
    fn join(&self, name: &str) -> Self {
        Self { instance: self.instance.clone(), path: format!("{}/{name}", self.path.trim_end_matches('/')) }
    }

    fn url(&self, place: &InProject) -> String {
        place.one(&self.instance, "/files", &[format!("path={}", paths::escape(&self.path))])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_path_begins_with_its_instance() {
        let hosts = Inside::read("c1/etc/hosts").expect("a path");
        assert_eq!((hosts.instance.as_str(), hosts.path.as_str()), ("c1", "/etc/hosts"));
        assert_eq!(Inside::read("c1/").expect("the root").join("etc").path, "/etc");
        assert_eq!(hosts.url(&InProject::default()), "/1.0/instances/c1/files?path=%2Fetc%2Fhosts");
        for text in ["c1", "/etc/hosts"] {
            assert!(Inside::read(text).is_err(), "{text}");
        }
    }
}
