//! The server of a site, and the source that owns the site's objects there.

use std::path::Path;

use hyper::Method;
use serde_json::json;

use crate::session::{Session, failure};
use seedbed_kinds::source::{CLIENT_READER, READER, Reason, SourceLayers, SourceSpec};
use seedbed_manifest::sites::{SITES_FILE, Site};
use seedbed_model::suggest;
use seedbed_target::{Capability, SOURCES_PATH, source_path};
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;

/// The session for a site. `--remote` wins over the site's own. Nothing is sent yet.
///
/// # Errors
/// When this machine has no remote of that name.
pub fn session_for(site: &Site, session: &Session) -> Result<Session, Failure> {
    let Some(remote) = site.remote.as_ref().filter(|_| session.remote.remote_url.is_none()) else {
        return Ok(session.clone());
    };
    let remote = session.remote.clone().or_named(Some(remote.clone()));
    Session::open(&session.state_dir, remote, session.screen)
        .map_err(|failure| failure.detail(format!("{SITES_FILE} names it for the site {}", site.name)))
}

/// Why a site must not be applied to this server, if that is another product than the site declares.
pub fn other_product(site: &Site, session: &Session) -> Option<String> {
    let declared = site.product?;
    let server = session.name_unless(declared)?;
    Some(format!("the site {} has `product: {}`, and its server is {server}", site.name, declared.word()))
}

/// The same as the failure of a command.
pub fn check_product(site: &Site, session: &Session) -> Result<(), Failure> {
    let Some(why) = other_product(site, session) else { return Ok(()) };
    Err(Failure::new(Exit::Failed, why)
        .untouched("Nothing was changed.")
        .hint(format!("name its server with `remote` in {SITES_FILE}, or with --remote")))
}

/// The settings of the source of a name.
pub async fn stored_source(name: &str, session: &Session) -> Result<Option<SourceSpec>, Failure> {
    session.target().source_settings(name).await.map_err(failure)
}

/// Refuses an apply on behalf of a source whose controller is at work. Older files would undo its commits, past its gate.
pub async fn check_no_controller(name: &str, session: &Session) -> Result<(), Failure> {
    let Some(spec) = stored_source(name, session).await? else { return Ok(()) };
    if session.can(Capability::StoresSources) && !spec.is_read_by_client() {
        return Ok(());
    }
    let source = session.target().source(name).await.map_err(failure)?;
    let now = session.target().time().await.map_err(failure)?;
    if source.status.reason == Reason::ReaderLost || source.spec.suspension(now).is_some() {
        return Ok(());
    }
    Err(Failure::new(Exit::Refused, format!("a controller ({}) follows the source {name}", source.status.reader))
        .untouched("Nothing was changed.")
        .hint("give the change to that controller, as a commit or in its directory")
        .hint(format!(
            "to apply these files by hand, suspend it first: {}",
            suggest!("source suspend {} --for 1h", name)
        )))
}

/// Whether a plan can name the site's source. An LXD or Incus needs no record of an owner.
pub async fn has_owner(name: &str, session: &Session) -> Result<bool, Failure> {
    Ok(!session.can(Capability::StoresSources) || stored_source(name, session).await?.is_some())
}

/// Adds the source for a site that is declared in `dir`, unless the server has it or needs none.
pub async fn provide_owner(name: &str, dir: &Path, session: &Session) -> Result<(), Failure> {
    if has_owner(name, session).await? {
        return Ok(());
    }
    let path = Path::new(".")
        .join(dir)
        .canonicalize()
        .map_err(|cause| Failure::because("find the directory of the site", &cause))?;
    let origin =
        SourceSpec { path: path.to_string_lossy().into_owned(), layers: SourceLayers::Site, ..SourceSpec::default() };
    add_owner(name, &origin, session).await
}

/// Gives a Seedbed cluster a source that no member reads, for a site or a `watch` of paths. `origin` has its `path` or its `git`.
pub async fn add_owner(name: &str, origin: &SourceSpec, session: &Session) -> Result<(), Failure> {
    let mut source = shown_fields(origin);
    source["name"] = json!(name);
    if origin.follows_site() {
        source["layers"] = json!(SourceLayers::Site);
    } else {
        // Paths are applied with the rights of whoever names them, as by `apply`.
        source["raw"] = json!(true);
    }
    source["config"] = json!({ READER: CLIENT_READER });
    session.change(Method::POST, SOURCES_PATH, &source, None).await?;
    let subject = if origin.follows_site() { "the site" } else { "these paths" };
    session.screen.say(&format!("Source {name} added: it owns the objects of {subject}, and no member reads it"));
    Ok(())
}

/// Makes the source of a site show what its controller follows.
pub async fn update_owner(
    name: &str,
    stored: &SourceSpec,
    origin: &SourceSpec,
    session: &Session,
) -> Result<(), Failure> {
    let fields = shown_fields(origin);
    if fields == shown_fields(stored) {
        return Ok(());
    }
    session.change(Method::PATCH, &source_path(name), &fields, None).await
}

fn shown_fields(spec: &SourceSpec) -> serde_json::Value {
    json!({ "path": spec.path, "git": spec.git, "ref": spec.reference, "interval": spec.interval, "windows": spec.windows })
}
