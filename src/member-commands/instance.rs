//! What the commands for instances share: paths, and operations whose progress is shown.

use clap::Args;
use hyper::Method;
use serde_json::Value;

use super::session::{Session, failure};
use seedbed_api::{InstanceSource, Operation, OperationStatus, SourceType, paths};
use seedbed_client::BufferedResponse;
use seedbed_host::RemoteImage;
use seedbed_kinds::Resource as _;
use seedbed_kinds::instance::Instance;
use seedbed_kinds::project::Project;
use seedbed_model::{Key, ProjectName, ShellWords, suggest};
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;

/// The project of an instance.
#[derive(Args, Clone, Debug, Default)]
pub struct InProject {
    /// The project
    #[arg(long, value_name = "PROJECT")]
    pub project: Option<String>,
}

impl InProject {
    /// The same option for the end of a hint.
    pub fn option_words(&self) -> ShellWords {
        self.project.as_deref().map(|project| ProjectName::from(project).option_words()).unwrap_or_default()
    }

    /// The key of the instance with this name.
    pub fn key(&self, name: &str) -> Key {
        Key::in_project(Instance::KIND, &self.project.as_deref().unwrap_or(ProjectName::DEFAULT).into(), name)
    }

    /// The path of all instances, with further parts of the query.
    pub fn all(&self, query: &[String]) -> String {
        self.with_query(paths::INSTANCES.to_owned(), query)
    }

    /// The path of an instance, or of what is below it: `/exec`.
    pub fn one(&self, name: &str, below: &str, query: &[String]) -> String {
        self.with_query(format!("{}{below}", paths::instance(name)), query)
    }

    /// A path in the project, with further parts of the query.
    pub fn with_query(&self, path: String, query: &[String]) -> String {
        let project = self.project.as_ref().map(|project| format!("project={}", paths::escape(project)));
        let parts: Vec<String> = project.into_iter().chain(query.iter().cloned()).collect();
        if parts.is_empty() { path } else { format!("{path}?{}", parts.join("&")) }
    }
}

/// One project, or all of them.
#[derive(Args, Clone, Debug, Default)]
pub struct InProjects {
    /// Include all projects
    #[arg(long, conflicts_with = Project::WORDS.noun)]
    all_projects: bool,
    #[command(flatten)]
    one: InProject,
}

impl InProjects {
    /// The path of a collection, with one more parameter.
    pub fn path(&self, collection: &str, parameter: &str) -> String {
        self.one
            .with_query(collection.to_owned(), &[parameter.to_owned(), format!("all-projects={}", self.all_projects)])
    }
}

/// The image that a user names: one of the cluster, or one of another server.
///
/// # Errors
/// See [`remote_source`].
pub fn image_source(name: &str) -> Result<InstanceSource, Failure> {
    if RemoteImage::is_meant_by(name) {
        return remote_source(name);
    }
    Ok(InstanceSource { kind: SourceType::Image, alias: name.to_owned(), ..InstanceSource::default() })
}

/// Adds the name of the image to the failure of a request that has not found it.
pub fn naming_image(mut failure: Failure, name: &str, place: &InProject) -> Failure {
    if failure.message != "Image not found" {
        return failure;
    }
    failure.message = format!("{}: `{name}`", failure.message);
    failure.hint(format!("to see the images: {}", suggest!("image list {}", place.option_words())))
}

/// An image of another server: `images:debian/12`.
///
/// # Errors
/// When the text names none.
pub fn remote_source(name: &str) -> Result<InstanceSource, Failure> {
    let remote = name.parse::<RemoteImage>().map_err(|cause| Failure::usage(cause.to_string()))?;
    let (kind, protocol) = (SourceType::Image, "simplestreams".to_owned());
    Ok(InstanceSource { kind, protocol, server: remote.server, alias: remote.alias, ..InstanceSource::default() })
}

/// Sends a request that begins an operation, and waits for its end. On a terminal its progress is shown after `doing`.
///
/// # Errors
/// Why it was refused, or has failed.
pub async fn operate(
    session: &Session,
    (method, path): (Method, &str),
    body: &Value,
    doing: &str,
) -> Result<Operation, Failure> {
    let body = if body.is_null() { bytes::Bytes::new() } else { bytes::Bytes::from(body.to_string()) };
    let answer = session.client.send(method, path, body).await.map_err(failure)?;
    follow_operation(session, &answer, doing).await
}

/// The same for a request that has been answered.
///
/// # Errors
/// Why the operation has failed.
pub async fn follow_operation(session: &Session, answer: &BufferedResponse, doing: &str) -> Result<Operation, Failure> {
    let Some(operation) = answer.operation() else {
        return Err(Failure::new(Exit::Failed, "the daemon did not start an operation").exiting(Exit::Bug));
    };
    let is_live = session.screen.is_live && !session.screen.is_quiet;
    let ended = loop {
        let now: Operation = session.client.get(&format!("{operation}/wait?timeout=1")).await.map_err(failure)?;
        if now.status_code.is_final() {
            break now;
        }
        if is_live {
            session.screen.print_over(&format!("{doing}{}", progress(&now)));
        }
    };
    if is_live {
        session.screen.print_over("");
    }
    say_warnings(session, &ended);
    outcome(ended)
}

/// Shows the warnings in the result of an operation.
pub fn say_warnings(session: &Session, ended: &Operation) {
    let warnings = ended.metadata.as_ref().and_then(|result| result.get("warnings")?.as_array());
    for warning in warnings.into_iter().flatten().filter_map(Value::as_str) {
        session.screen.say(&format!("warning: {warning}"));
    }
}

/// The operation, unless it has failed.
///
/// # Errors
/// Why it has failed.
pub fn outcome(ended: Operation) -> Result<Operation, Failure> {
    match ended.status_code {
        OperationStatus::Failure | OperationStatus::Cancelled => Err(Failure::new(Exit::Failed, ended.err)),
        OperationStatus::Success | OperationStatus::Running | OperationStatus::Cancelling => Ok(ended),
    }
}

fn progress(operation: &Operation) -> String {
    let metadata = operation.metadata.iter().flatten();
    let text = metadata.filter(|(name, _)| name.ends_with("_progress")).find_map(|(_, value)| value.as_str());
    text.map(|text| format!(" ({text})")).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_and_projects_are_escaped() {
        let shop = InProject { project: Some("a b".to_owned()) };
        assert_eq!(shop.one("c1", "/exec", &[]), "/1.0/instances/c1/exec?project=a%20b");
        assert_eq!(InProject::default().all(&["recursion=2".to_owned()]), "/1.0/instances?recursion=2");
    }
}
