//! Copies images with their aliases and properties. The cluster checks each against its fingerprint.

use hyper::header::CONTENT_TYPE;
use hyper::{Method, Request};
use serde_json::{Value, json};

use super::meter::CopyMeter;
use super::origin::{SourceServer, call, find, finish};
use crate::session::{Session, failure};
use seedbed_api::paths::{IMAGES, escape};
use seedbed_kinds::Resource as _;
use seedbed_kinds::image::Image;
use seedbed_kinds::profile::Profile;
use seedbed_kinds::project::Project;
use seedbed_kinds::tables::capability::{self, Support};
use seedbed_model::{Desired, Key, suggest};
use seedbed_target_lxd::{below_object, of_collection};
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;

/// So many digits of a fingerprint name an image for people.
const SHOWN_DIGITS: usize = 12;

/// The images of the source, each with the reason if it cannot come along. What it has only cached is left out: no copied
/// container needs its image.
pub fn all<'a>(origin: &'a SourceServer, declared: &Desired) -> impl Iterator<Item = (&'a Key, Option<String>)> {
    let is_kept = |key: &&Key| origin.answer(key)["cached"] != true || aliases(origin.answer(key)).next().is_some();
    origin.keys(Image::KIND).filter(is_kept).map(move |key| {
        let kind = origin.answer(key)["type"].as_str().unwrap_or_default();
        let row = capability::of("instance-field", "type", kind).filter(|row| row.support == Support::Refused);
        let project = Project::key(key.project.as_str());
        let has_project = key.project.is_default() || declared.objects.contains_key(&project);
        let lack = (!has_project).then(|| format!("it needs {project}, which is not in the manifests"));
        let oci = (origin.answer(key)["properties"]["type"] == "oci").then(|| "Seedbed runs no OCI images".to_owned());
        (key, row.map(|row| row.message(row.key, kind)).or(oci).or(lack))
    })
}

/// The key of an image with a short fingerprint.
pub fn label(key: &Key) -> String {
    Key { name: key.name.chars().take(SHOWN_DIGITS).collect(), ..key.clone() }.to_string()
}

/// Sends the files of an image.
pub async fn send(key: &Key, origin: &SourceServer, session: &Session, meter: &CopyMeter) -> Result<(), Failure> {
    let client = &session.client;
    let send = async {
        let (bytes, kind) = meter.download(&origin.client, &origin.path(key, "/export")).await?;
        let request = Request::post(of_collection(key, None))
            .header(CONTENT_TYPE, kind.as_ref().map_or(&b"application/octet-stream"[..], |it| it.as_bytes()))
            .header("x-lxd-fingerprint", &key.name)
            .body(bytes)
            .map_err(|cause| Failure::because("send the image", &cause))?;
        finish(client, client.upload(request).await.map_err(failure)?.operation()).await.map_err(failure)
    };
    meter.step("sending", send).await
}

/// Gives an image its aliases, and if the migration has brought it, its other settings.
pub async fn describe((key, is_ours): (&Key, bool), origin: &SourceServer, session: &Session) -> Result<(), Failure> {
    let (client, image) = (&session.client, origin.answer(key));
    if is_ours {
        let mut profiles = Vec::new();
        for name in image["profiles"].as_array().into_iter().flatten().filter_map(Value::as_str) {
            let profile = below_object(&Key::in_project(Profile::KIND, &key.project, name), "", None);
            profiles.extend(find(client, &profile).await.map_err(failure)?.map(|_| name));
        }
        let fields = json!({"public": image["public"], "properties": image["properties"], "profiles": profiles});
        call(client, Method::PATCH, &below_object(key, "", None), &fields).await.map_err(failure)?;
    }
    for alias in aliases(image) {
        add_alias(key, alias, session).await?;
    }
    Ok(())
}

async fn add_alias(image: &Key, alias: &Value, session: &Session) -> Result<(), Failure> {
    let (name, project) = (alias["name"].as_str().unwrap_or_default(), escape(image.project.as_str()));
    let held = find(&session.client, &format!("{IMAGES}/aliases/{}?project={project}", escape(name))).await;
    match held.map_err(failure)? {
        Some(held) if held["target"] == image.name => Ok(()),
        Some(_) => Err(Failure::new(Exit::Refused, format!("its alias `{name}` names another image in this cluster"))
            .hint(format!(
                "rename or delete that alias: {}",
                suggest!("image alias list {}", image.project.option_words())
            ))),
        None => {
            let new = json!({"name": name, "description": alias["description"], "target": image.name});
            let path = format!("{IMAGES}/aliases?project={project}");
            call(&session.client, Method::POST, &path, &new).await.map_err(failure)
        }
    }
}

fn aliases(image: &Value) -> impl Iterator<Item = &Value> {
    image["aliases"].as_array().into_iter().flatten()
}
