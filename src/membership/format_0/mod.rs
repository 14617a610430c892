//! Converts a state directory of format 0, which release bc97785 wrote, when it is opened.
//!
//! | directory | content | at the next start |
//! |---|---|---|
//! | `database.converting` | a conversion that is not complete | it is made again |
//! | `database.converted` | a complete conversion | it takes the place of `database` |
//! | `database.format-0` | the old files | nothing: it is the backup |
//!
//! Each step is one durable rename, or can be repeated.

#[cfg(test)]
mod tests;

use std::path::{Path, PathBuf};

use serde_json::{Value, json};

use super::durable;
use super::error::DaemonError;
use seedbed_client::fingerprint;
use seedbed_kinds::format_0::SpecConversion;
use seedbed_model::{CollectMap as _, MemberId, Spec, decode};
use seedbed_service::access::password;
use seedbed_service::cluster::listen::{CLUSTER_ADDRESS, HTTPS_ADDRESS};
use seedbed_service::{CLUSTER_CERTIFICATE, CLUSTER_ID};
use seedbed_store::format_0::{ContentConversion, convert};

const OWNER: &str = "member.json";
/// The journal of a join whose outcome is not known.
const PREPARED: &str = "prepared";

/// A directory with a database, which may have format 0.
pub struct OldDatabase<'a> {
    /// The state directory.
    pub state_dir: &'a Path,
    /// The name of the database in it.
    pub name: &'a str,
}

type ConversionStep = fn(&OldDatabase<'_>) -> Result<(), DaemonError>;

/// Each step does nothing when it was done before, or when the database has a later format.
const STEPS: [ConversionStep; 4] = [
    |database| database.write_converted(),
    |database| durable::rename_if_there(&database.path(".converting"), &database.path(".converted")),
    |database| database.keep_old(),
    |database| durable::rename_if_there(&database.path(".converted"), &database.path("")),
];

/// Moves the cluster's certificate out of a committed join of format 0, which kept it in its database.
pub fn take_joined_certificate(state_dir: &Path, joining: &Path) -> Result<(), DaemonError> {
    if !joining.join("committed").exists() {
        return Ok(());
    }
    let files = ["cluster.key", "cluster.crt"];
    files.iter().try_for_each(|file| durable::rename_if_there(&joining.join(file), &state_dir.join(file)))
}

impl OldDatabase<'_> {
    /// Converts the database if it has format 0, or finishes its conversion.
    pub fn convert(&self) -> Result<(), DaemonError> {
        STEPS.iter().try_for_each(|step| step(self))
    }

    fn path(&self, ending: &str) -> PathBuf {
        self.state_dir.join(format!("{}{ending}", self.name))
    }

    fn write_converted(&self) -> Result<(), DaemonError> {
        let (from, to) = (self.path(""), self.path(".converting"));
        durable::remove_tree(&to)?;
        // Every later format has `listen` there. The database itself may be empty after a power cut.
        let owner = read_json(&from.join(OWNER))?.filter(|owner| owner.is_object() && owner.get("listen").is_none());
        let Some(mut owner) = owner.filter(|_| !self.path(".converted").exists()) else { return Ok(()) };
        durable::make_dir(&to)?;
        let specs = self.spec_conversion()?;
        let content = ContentConversion { object: &|it| specs.object(it), command: &|it| specs.command(it) };
        let member = MemberId(owner["id"].as_u64().unwrap_or_default());
        // A member that has stored nothing but its identity has no log yet.
        if from.join("raft-log.db").exists() {
            convert(&from, &to, member, &content)?;
        }
        if let Some(mut contacts) = read_json(&from.join(PREPARED))?.filter(Value::is_object) {
            contacts["listen"] = address_config(HTTPS_ADDRESS, &contacts["listen"]);
            durable::write(&to.join(PREPARED), &contacts.to_string(), 0o600)?;
        }
        owner["listen"] = address_config(CLUSTER_ADDRESS, &owner["address"]);
        durable::write(&to.join(OWNER), &owner.to_string(), 0o600)
    }

    /// The id of a converted cluster is the fingerprint by which its webhooks have named it.
    fn spec_conversion(&self) -> Result<SpecConversion, DaemonError> {
        let places = [self.path("/cluster.crt"), self.state_dir.join("cluster.crt")];
        let file = places.into_iter().find(|file| file.exists()).unwrap_or_else(|| self.state_dir.join("server.crt"));
        let missing = || DaemonError::Unreadable { path: file.clone(), detail: "it is missing".to_owned() };
        let certificate = durable::read(&file)?.ok_or_else(missing)?;
        let standalone = Spec([(CLUSTER_ID.to_owned(), fingerprint(&certificate)?.into())].into_iter().collect_map());
        let mut clustered = standalone.clone();
        clustered.0.insert(CLUSTER_CERTIFICATE.to_owned(), certificate.into());
        Ok(SpecConversion { standalone, clustered, password: password::from_format_0 })
    }

    fn keep_old(&self) -> Result<(), DaemonError> {
        if !self.path(".converted").exists() || !self.path("").exists() {
            return Ok(());
        }
        let numbered = (2_u64..).map(|number| self.path(&format!(".format-0.{number}")));
        let backup = [self.path(".format-0")].into_iter().chain(numbered).find(|path| !path.exists());
        let backup = backup.unwrap_or_default();
        durable::rename(&self.path(""), &backup)?;
        tracing::info!(backup = %backup.display(), "converted the database from format 0; the old files are kept");
        Ok(())
    }
}

fn read_json(path: &Path) -> Result<Option<Value>, DaemonError> {
    let parsed = durable::read(path)?.map(|text| decode::text(&text)).transpose();
    parsed.map_err(|cause| DaemonError::Unreadable { path: path.to_owned(), detail: cause.to_string() })
}

/// A configuration with this address under `key`; an empty one without an address.
fn address_config(key: &str, address: &Value) -> Value {
    address.as_str().filter(|address| !address.is_empty()).map_or_else(|| json!({}), |address| json!({key: address}))
}
