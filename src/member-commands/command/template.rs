//! `seedbed template`: the templates that an instance has from its image.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use hyper::{Method, Request};
use serde_json::{Value, json};
use tokio::io::AsyncReadExt as _;

use crate::instance::InProject;
use crate::session::{Session, failure};
use seedbed_api::paths;
use seedbed_client::{self as client, BodyReader};
use seedbed_host::ImageMetadata;
use seedbed_kinds::instance::template_fault;
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::screen::Table;

const BELOW: &str = "/metadata/templates";

/// The commands of `seedbed template`.
#[derive(Subcommand, Debug)]
pub enum TemplateVerb {
    /// List the templates, with the files that they render
    List {
        /// The instance
        instance: String,
        #[command(flatten)]
        place: InProject,
    },
    /// Print a template
    Show(NamedTemplate),
    /// Create or replace a template
    Set {
        #[command(flatten)]
        named: NamedTemplate,
        /// The file with its text
        file: PathBuf,
    },
    /// Delete a template
    Delete(NamedTemplate),
}

/// One template.
#[derive(Args, Debug)]
pub struct NamedTemplate {
    /// The instance
    instance: String,
    /// The name of the template
    template: String,
    #[command(flatten)]
    place: InProject,
}

impl NamedTemplate {
    fn path(&self) -> String {
        self.place.one(&self.instance, BELOW, &[format!("path={}", paths::escape(&self.template))])
    }
}

/// Runs it.
///
/// # Errors
/// An error of the daemon, or of the file.
pub async fn run(verb: &TemplateVerb, session: &Session) -> Result<Exit, Failure> {
    match verb {
        TemplateVerb::List { instance, place } => list(instance, place, session).await?,
        TemplateVerb::Show(named) => show(named, session).await?,
        TemplateVerb::Set { named, file } => {
            let text =
                std::fs::read(file).map_err(|cause| Failure::because(format!("read {}", file.display()), &cause))?;
            let fault = template_fault(&String::from_utf8_lossy(&text));
            session.client.send(Method::POST, &named.path(), text.into()).await.map_err(failure)?;
            session.screen.say(&format!("Template {} stored", named.template));
            if let Some(fault) = fault {
                session.screen.say(&format!("warning: a start that renders it will fail: {fault}"));
            }
        }
        TemplateVerb::Delete(named) => {
            session.change(Method::DELETE, &named.path(), &Value::Null, None).await?;
            session.screen.say(&format!("Template {} deleted", named.template));
        }
    }
    Ok(Exit::Done)
}

async fn list(instance: &str, place: &InProject, session: &Session) -> Result<(), Failure> {
    let names: Vec<String> = session.client.get(&place.one(instance, BELOW, &[])).await.map_err(failure)?;
    let metadata: ImageMetadata = session.client.get(&place.one(instance, "/metadata", &[])).await.map_err(failure)?;
    let mut table = Table::new(["NAME", "FILE", "WHEN"]);
    for name in &names {
        let uses = metadata.templates.iter().filter(|(_, it)| it.template == *name);
        let (files, when): (Vec<_>, Vec<_>) = uses.map(|(path, it)| (path.as_str(), it.when.join(", "))).unzip();
        table.push([name.clone(), files.join("\n"), when.join("\n")]);
    }
    session.screen.write_table(&table, &json!({ "templates": names, "metadata": metadata }))
}

async fn show(named: &NamedTemplate, session: &Session) -> Result<(), Failure> {
    let request = Request::get(named.path()).body(client::body(bytes::Bytes::new()));
    let request = request.map_err(|cause| Failure::because("ask for the template", &cause))?;
    let (response, mut text) = (session.client.download(request).await.map_err(failure)?, String::new());
    let read = BodyReader::new(response.into_body()).read_to_string(&mut text).await;
    read.map_err(|cause| Failure::because("read the template", &cause))?;
    session.screen.write(&text)
}
