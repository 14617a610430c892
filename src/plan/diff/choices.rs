//! Values that a declaration leaves open, and that the system chooses.

use std::collections::BTreeMap;

use seedbed_model::{Config, FieldPath, Spec};

/// The completed spec, with the paths where it differs from the merged one.
pub fn with_paths(merged: &Spec, chosen: Spec) -> (Spec, Vec<FieldPath>) {
    if merged.config_entries().eq(chosen.config_entries()) {
        return (chosen, Vec::new());
    }
    let requested = merged.config();
    let computed = chosen.config();
    let differs = |(name, value): &(&String, &String)| requested.get(*name) != Some(*value);
    let paths = computed.iter().filter(differs).map(|(name, _)| FieldPath::of_config(name)).collect();
    (chosen, paths)
}

/// The choices for an object that is only merged: only requested keys of the configuration, and no new choice for one that
/// exists. Other fields are as they were chosen.
pub fn with_requested_choices(merged: &Spec, chosen: Spec, old: &Spec) -> Spec {
    let (requested, held) = (merged.config(), old.config());
    let mut config = Config(BTreeMap::new());
    for (name, value) in chosen.config().iter() {
        let Some(word) = requested.get(name) else { continue };
        let value = match held.value(name) {
            Some(held) if word != value && held != "none" => held,
            _ => value,
        };
        config.insert(name.clone(), value.to_owned());
    }
    let mut spec = chosen;
    if merged.0.contains_key("config") || !config.is_empty() {
        spec.set_config(&config);
    } else {
        spec.0.remove("config");
    }
    spec
}
