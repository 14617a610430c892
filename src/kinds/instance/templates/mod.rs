//! Templates of images: files such as `/etc/hostname` that are written into a container before it starts.
//!
//! As in LXD, those for `create`, `copy` and `rename` wait for the next start, so that keys which are set in between count. The
//! root itself remembers which instance they were rendered for: after a crash they are rendered again, and otherwise never.
//!
//! The language is a part of pongo2. minijinja renders it, without a loader and with fuel. Fuel counts steps and not memory, so
//! `translate` lets nothing through that builds a value from other values.

mod budget;
mod render;
#[cfg(test)]
mod tests;
mod translate;

use std::io::Cursor;

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::InstanceSpec;
use super::expand::expand;
use crate::registry::Local;
use budget::Budget;
use seedbed_host::archive::shown;
use seedbed_host::{DesiredContainer, Host, HostError, ImageTemplate, MetadataFile, NewContent, NewFile, metadata_of};
use seedbed_model::{ReasonCode, Revision, suggest};

/// What each file costs of the budget, so that there are a few hundred at most.
const FILE_COST: usize = 32 << 10;
/// No file is in more directories than this.
const DIRECTORIES_MAX: usize = 32;

/// The instance that the templates of a root were last rendered for.
#[derive(Serialize, Deserialize)]
struct Rendered {
    uid: Revision,
    name: String,
}

impl Rendered {
    /// What has happened to the root since, in LXD's words.
    fn trigger(&self, before: Option<Self>) -> Option<&'static str> {
        match before {
            None => Some("create"),
            Some(before) if before.uid != self.uid => Some("copy"),
            Some(before) => (before.name != self.name).then_some("rename"),
        }
    }
}

/// Writes the files of the templates that are due into a container that is about to start. Returns whether the instance has been
/// started with this root before.
///
/// # Errors
/// A template that cannot be rendered or written, with its name.
pub async fn apply(host: &Host, local: &Local<InstanceSpec>, container: &DesiredContainer) -> Result<bool, HostError> {
    let (files, root, record) = (host.metadata.as_ref(), &container.root, MetadataFile::rendered());
    let Some(metadata) = metadata_of(files, root).await? else { return Ok(false) };
    let now = Rendered { uid: local.spec.first_uid(local.uid), name: local.key.name.clone() };
    let once = now.trigger(files.read(root, &record).await?.and_then(|bytes| serde_json::from_slice(&bytes).ok()));
    let mut writer = Writer { host, container, values: values(local, container), budget: Budget::default() };
    for trigger in once.into_iter().chain(["start"]) {
        for (path, template) in &metadata.templates {
            if template.when.iter().any(|when| when == trigger) {
                writer.write(trigger, path, template).await?;
            }
        }
    }
    if once.is_some() {
        files.write(root, &record, Some(json!(now).to_string().as_bytes())).await?;
    }
    Ok(matches!(once, None | Some("rename")))
}

/// What is malformed or not supported in the text of a template, if anything is.
pub fn template_fault(text: &str) -> Option<String> {
    render::render(text, &json!({}), &Budget::default()).err()
}

/// What all templates of an instance may use.
fn values(local: &Local<InstanceSpec>, container: &DesiredContainer) -> Value {
    let all = expand(&local.spec, &local.inputs);
    let instance = json!({
        "name": local.key.name,
        "type": "container",
        "architecture": container.architecture,
        "ephemeral": local.spec.ephemeral.to_string(),
        "privileged": container.is_privileged().to_string(),
    });
    json!({"instance": instance, "container": instance, "config": all.config, "devices": all.devices})
}

struct Writer<'a> {
    host: &'a Host,
    container: &'a DesiredContainer,
    values: Value,
    budget: Budget,
}

impl Writer<'_> {
    async fn write(&mut self, trigger: &str, path: &str, template: &ImageTemplate) -> Result<(), HostError> {
        let (containers, DesiredContainer { name, root, hostname, .. }) = (&self.host.containers, self.container);
        let refused = |cause: String| {
            let doing = format!("render the template `{}`", shown(template.template.as_bytes()));
            HostError::permanent(doing, ReasonCode::BadTemplate, cause)
                .hinting(format!("replace it: {}", suggest!("template set {} TEMPLATE FILE", hostname)))
        };
        self.budget.spend(FILE_COST).map_err(refused)?;
        let directories = directories(path).map_err(refused)?;
        let is_new = containers.read_file(name, path).await.is_err_and(|error| error.reason == ReasonCode::FileMissing);
        if template.create_only && !is_new {
            return Ok(());
        }
        let text = self.host.metadata.read(root, &MetadataFile::template(&template.template)?).await?;
        let text = text.and_then(|bytes| String::from_utf8(bytes).ok());
        let text = text.ok_or_else(|| refused("it is missing, or is not text".to_owned()))?;
        self.values["trigger"] = json!(trigger);
        self.values["path"] = json!(path);
        self.values["properties"] = json!(template.properties);
        let rendered = render::render(&text, &self.values, &self.budget);
        let file = rendered.and_then(|text| file_of(text, template)).map_err(refused)?;
        for directory in if is_new { directories } else { Vec::new() } {
            let new = NewFile { uid: None, gid: None, mode: None, content: NewContent::Directory };
            containers.write_file(name, directory, new).await?;
        }
        containers.write_file(name, path, file).await
    }
}

/// The directories on the way to a file, the outermost first.
fn directories(path: &str) -> Result<Vec<&str>, String> {
    let all: Vec<&str> = path.match_indices('/').map(|(at, _)| &path[..at]).filter(|it| !it.is_empty()).collect();
    if all.len() > DIRECTORIES_MAX || path.contains(char::is_control) || path.split('/').any(|step| step == "..") {
        return Err(format!("`{}` is not a plain path in the container", shown(path.as_bytes())));
    }
    Ok(all)
}

fn file_of(text: String, template: &ImageTemplate) -> Result<NewFile, String> {
    let number = |text: &str, radix| {
        let number = (!text.is_empty()).then(|| u32::from_str_radix(text, radix).ok().filter(|it| *it != u32::MAX));
        number
            .map(|number| number.ok_or_else(|| format!("`{}` is not a valid owner or mode", shown(text.as_bytes()))))
            .transpose()
    };
    let content = NewContent::File { bytes: Box::pin(Cursor::new(text.into_bytes())), append: false };
    Ok(NewFile {
        uid: number(&template.uid, 10)?,
        gid: number(&template.gid, 10)?,
        mode: number(&template.mode, 8)?,
        content,
    })
}
