//! The user and group ids that a container has on its source, and will have in the cluster. Pure.

use serde_json::Value;

use super::origin::SourceServer;
use super::refusals::FutureCluster;
use super::workload::MigratedWorkload;
use seedbed_host::archive::IdCounts;
use seedbed_kinds::Resource as _;
use seedbed_kinds::profile::Profile;
use seedbed_model::{Config, Key};

/// Those of a container; `None` when it loses none.
pub fn id_counts(container: &MigratedWorkload, origin: &SourceServer, cluster: FutureCluster<'_>) -> Option<IdCounts> {
    let (key, spec) = (&container.key, &container.declared.spec);
    let profiles = spec.0.get("profiles").unwrap_or(&origin.answer(&container.original)["profiles"]);
    let profile = |name| cluster.config(&origin.effective(&Key::in_project(Profile::KIND, &key.project, name)));
    let inherited = profiles.as_array().into_iter().flatten().filter_map(Value::as_str).map(profile);
    let config = inherited.chain([spec.config()]).fold(Config::default(), |all, next| all.overlaid(&next));
    IdCounts::new(origin.answer(&container.original)["config"]["volatile.idmap.next"].as_str(), &config)
}
