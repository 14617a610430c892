//! Changes that one product or version refuses, and that no manifest shows by itself.

use serde_json::Value;

use super::listed::ListedKeys;
use crate::info::Info;
use crate::mapping::{SOURCE, image};
use seedbed_kinds::custom_volume::VolumeName;
use seedbed_kinds::device::products::{self, ID_MAP};
use seedbed_kinds::directives::IMAGE;
use seedbed_kinds::network::Network;
use seedbed_kinds::project::Project;
use seedbed_kinds::tables::dialect::{Product, gap_of_key};
use seedbed_kinds::tables::restricted::{DISK_PATHS, allowed_names};
use seedbed_kinds::{self as kinds, Resource as _};
use seedbed_model::{ClusterState, Code, Declared, Desired, FieldPath, Finding, Key, Severity, Spec};
use seedbed_plan::effective::is_instance;
use seedbed_plan::{Action, Plan, PlannedChange};

/// The errors of a plan for this server.
pub fn refused(plan: &Plan, desired: &Desired, state: &ClusterState, info: &Info, listed: &ListedKeys) -> Vec<Finding> {
    let server = PlannedServer { desired, state, info, listed };
    let of_change = |change: &PlannedChange| {
        let Some(declared) = desired.objects.get(&change.key) else { return Vec::new() };
        let devices = declared.spec.0.get("devices").and_then(Value::as_object).into_iter().flatten();
        let is_changed = |(name, _): &(&String, &Value)| {
            change.action == Action::Create
                || change.fields.iter().any(|field| field.path.device() == Some(name.as_str()))
        };
        let of_device = |(name, device): (&String, &Value)| {
            let (key, error) = server
                .of_network(&change.key, device)
                .or_else(|| server.of_interface(&change.key, device))
                .or_else(|| server.of_disk(&change.key, device))
                .or_else(|| server.of_volume(change, name, device))?;
            let message = format!("{}: device `{name}`: {}", change.key, error.message);
            Some(Finding { message, ..error }.at(declared.place(&["devices", name, key])))
        };
        let of_object = server.of_image(change, declared).into_iter().chain(of_id_map(change, declared));
        devices.filter(is_changed).filter_map(of_device).chain(of_object).collect()
    };
    plan.changes.iter().filter(|it| matches!(it.action, Action::Create | Action::Update)).flat_map(of_change).collect()
}

/// A server stores a malformed map in a profile, so that is only a warning.
fn of_id_map(change: &PlannedChange, declared: &Declared) -> Option<Finding> {
    change.fields.iter().find(|field| field.path.config_key() == Some(ID_MAP))?;
    let error = products::malformed_id_map(&declared.spec)?;
    let severity = if is_instance(&change.key) { Severity::Error } else { Severity::Warning };
    let message = format!("{}: {}", change.key, error.message);
    Some(Finding { message, severity, ..error }.at(declared.place(&["config", ID_MAP])))
}

struct PlannedServer<'a> {
    desired: &'a Desired,
    state: &'a ClusterState,
    info: &'a Info,
    listed: &'a ListedKeys,
}

impl PlannedServer<'_> {
    fn stored(&self, key: &Key) -> Option<&Spec> {
        self.state.get(key).map(|object| &object.spec)
    }

    fn declared(&self, key: &Key) -> Option<&Spec> {
        self.desired.objects.get(key).map(|declared| &declared.spec)
    }

    /// Incus reads only its own items of a simplestreams server, and Ubuntu's servers have those of LXD.
    fn of_image(&self, change: &PlannedChange, declared: &Declared) -> Option<Finding> {
        let field = [IMAGE, SOURCE].into_iter().find(|field| image::is_of_ubuntu(declared.spec.text(field)))?;
        let is_pulled =
            change.action == Action::Create || change.is_rebuild() || change.fields.iter().any(|it| it.path == SOURCE);
        (is_pulled && self.info.product == "incus").then(|| {
            let (name, server) = (declared.spec.text(field), self.info.display_name());
            let text = format!("{}: {server} cannot pull `{name}`: that server has images for LXD only", change.key);
            Code::ServerCannotCreate.error(text).at(declared.place(&[field])).helping("use `images:ubuntu/RELEASE`")
        })
    }

    /// The `nictype` that an interface gets from its network.
    fn nic_type(&self, user: &Key, device: &Value) -> Option<&str> {
        let features = |project: &seedbed_model::ProjectName| {
            let key = Project::key(project.as_str());
            self.stored(&key).or_else(|| self.declared(&key)).map(Spec::config)
        };
        let key = Key::in_project(Network::KIND, &user.project, device["network"].as_str()?);
        let key = kinds::effective_key(&key, features);
        Some(match self.stored(&key).or_else(|| self.declared(&key))?.text("type") {
            "" | "bridge" => "bridged",
            other => other,
        })
    }

    /// Before LXD 5.11, a physical network is only an uplink. No extension announces the change.
    fn of_network(&self, user: &Key, device: &Value) -> Option<(&'static str, Finding)> {
        let is_old = self.info.product == "lxd" && self.info.release().is_some_and(|release| release < (5, 11));
        (is_old && self.nic_type(user, device)? == "physical").then(|| {
            let text = format!("{} cannot connect an interface to a physical network", self.info.display_name());
            let help = "replace `network` with `nictype: physical` and the `parent` of that network";
            ("network", Code::NotAppliedToLxd.error(text).helping(help))
        })
    }

    /// The keys of an interface depend on the type of its network.
    fn of_interface<'d>(&self, user: &Key, device: &'d Value) -> Option<(&'d str, Finding)> {
        let variant = self.nic_type(user, device)?;
        let product = if self.info.product == "incus" { Product::Incus } else { Product::Lxd };
        let entity = format!("device-nic-{variant}");
        let is_lacking = |name: &&String| {
            gap_of_key(&entity, name).is_some_and(|gap| gap.is_in(product)) && !self.listed.has(&[&entity], name)
        };
        let (name, _) = device.as_object()?.iter().find(|(name, value)| *value != "" && is_lacking(name))?;
        let text = format!("{} does not know the key `{name}` of {variant} interfaces", self.info.display_name());
        (!self.info.is_newer()).then(|| (name.as_str(), Code::ProductLacksKey.error(text)))
    }

    /// A declaration may leave the volume of a disk to the stored device.
    fn of_volume(&self, change: &PlannedChange, name: &str, device: &Value) -> Option<(&'static str, Finding)> {
        let error = products::unnamed_volume(device)?;
        let stored = self.stored(&change.stored_key()).and_then(|spec| spec.0.get("devices")?.get(name)?.get("source"));
        let path = FieldPath::new(&["devices", name, SOURCE]);
        let is_kept = stored.is_some() && change.fields.iter().all(|field| field.path != path);
        (!is_kept).then_some(("pool", error))
    }

    /// LXD 5.0 compares the name of a volume with the paths that a project allows.
    fn of_disk(&self, user: &Key, device: &Value) -> Option<(&'static str, Finding)> {
        VolumeName::attached(|key| device[key].as_str())?;
        let key = Project::key(user.project.as_str());
        let [stored, declared] =
            [self.stored(&key), self.declared(&key)].map(|it| it.map(Spec::config).unwrap_or_default());
        let project = stored.overlaid(&declared);
        let has_paths =
            project.value("restricted.devices.disk") == Some("allow") && allowed_names(&project, DISK_PATHS).is_some();
        let text = format!("{} attaches no volume in a project with `{DISK_PATHS}`", self.info.display_name());
        let is_old = self.info.product == "lxd" && self.info.release() == Some((5, 0));
        (has_paths && is_old).then(|| ("pool", Code::ProjectRestriction.error(text)))
    }
}
