//! Expansion: the keys and devices of an instance together with those of its profiles.

use std::collections::BTreeMap;

use serde::Deserialize;

use super::InstanceSpec;
use crate::registry::{Inputs, lenient};
use seedbed_model::{Config, Spec};

/// The keys and devices of an instance together with those of its profiles.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
pub struct Expanded {
    /// The configuration keys.
    #[serde(default, deserialize_with = "lenient")]
    pub config: Config,
    /// The devices by name.
    #[serde(default, deserialize_with = "lenient")]
    pub devices: BTreeMap<String, Config>,
}

/// Expands an instance. `inputs` has its profiles; one that is missing adds nothing.
pub fn expand(spec: &InstanceSpec, inputs: &Inputs) -> Expanded {
    // An instance has its profiles from one project.
    let profile = |name: &String| {
        let input = inputs.iter().find(|input| input.key.kind.as_str() == "profile" && input.key.name == *name)?;
        input.content.as_ref().map(|content| &content.spec)
    };
    expand_with(spec, spec.profiles.iter().filter_map(profile))
}

/// The same with the specs of its profiles, in their order. A device is inherited as a whole.
pub fn expand_with<'a>(spec: &InstanceSpec, profiles: impl Iterator<Item = &'a Spec>) -> Expanded {
    let mut all = Expanded::default();
    let own = Expanded { config: spec.config.clone(), devices: spec.devices.clone() };
    for Expanded { config, devices } in profiles.filter_map(|profile| profile.read().ok()).chain([own]) {
        all.config = all.config.overlaid(&config);
        all.devices.extend(devices);
    }
    all
}

impl Expanded {
    /// The disks with the path `/`. An instance has exactly one.
    pub fn roots(&self) -> impl Iterator<Item = &Config> {
        let is_root = |device: &&Config| device.value("type") == Some("disk") && device.value("path") == Some("/");
        self.devices.values().filter(is_root)
    }
}
