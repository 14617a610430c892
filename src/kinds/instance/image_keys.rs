//! The keys `image.*` of an instance: the properties that its image had when the root was made, and what that image
//! requires. They are copied, because the image may be deleted or replaced afterwards. Pure.

use serde_json::Value;

use crate::data::{IMAGE_KEYS, without_image_keys};
use seedbed_host::HostError;
use seedbed_model::{CollectMap as _, Config, Key, Object, ReasonCode, read_bool, words};

/// The keys that an image gives to its instances.
pub fn keys_of_image(image: &Object) -> Config {
    let properties = image.spec.0.get("properties").and_then(Value::as_object).into_iter().flatten();
    let key = |(name, value): (&String, &Value)| {
        let value = value.as_str().filter(|value| !name.is_empty() && !value.is_empty())?;
        Some((format!("{IMAGE_KEYS}{name}"), value.to_owned()))
    };
    Config(properties.filter_map(key).collect_map())
}

/// The configuration of an instance whose root is replaced by that of another image, or by an empty one. Keys that its
/// manifest declares stay, so that a rebuild is no drift.
pub fn rebuilt_config(instance: &Object, image: Option<&Object>) -> Config {
    image.map(keys_of_image).unwrap_or_default().overlaid(&without_image_keys(instance))
}

/// Refuses to start an instance whose image cannot run with this expanded configuration, or on this machine.
///
/// # Errors
/// The requirement that is not met.
pub(super) fn check_requirements(instance: &Key, config: &Config, has_cgroup_v1: bool) -> Result<(), HostError> {
    let name = &instance.name;
    let unmet =
        |cause: &str| HostError::permanent(format!("start the instance `{name}`"), ReasonCode::ImageRequirement, cause);
    let project = instance.project.option_words();
    let flags = ["image.requirements.nesting", "security.nesting"].map(|key| config.value(key).and_then(read_bool));
    if matches!(flags, [Some(true), Some(false) | None]) {
        return Err(unmet("its image requires nesting").hinting(format!(
            "allow that: {}",
            words!("lxc config set {} security.nesting=true {}", name, project).line()
        )));
    }
    let flags =
        ["image.requirements.privileged", "security.privileged"].map(|key| config.value(key).and_then(read_bool));
    if flags == [Some(false), Some(true)] {
        return Err(unmet("its image does not run in a privileged container")
            .hinting(words!("lxc config set {} security.privileged=false {}", name, project).line()));
    }
    if config.value("image.requirements.cgroup") == Some("v1") && !has_cgroup_v1 {
        return Err(unmet("its image requires cgroup v1, and this member has only cgroup v2").hinting(format!(
            "use a newer image; to try it anyway: {}",
            words!("lxc config unset {} image.requirements.cgroup {}", name, project).line()
        )));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use seedbed_model::Spec;

    use super::*;

    fn object(fields: &Value) -> Object {
        Object { spec: Spec::of(fields).expect("a spec"), ..Object::blank(Key::new("instance", "c1")) }
    }

    #[test]
    fn a_rebuild_replaces_the_keys_of_the_image_but_for_declared_ones() {
        let image = object(&json!({"properties": {"os": "Alpine", "variant": "cloud", "": "nameless", "empty": ""}}));
        let mut instance = object(&json!({"config": {"image.os": "Mine", "image.release": "12", "user.a": "1"}}));
        let rebuilt = |instance: &Object, image| json!(rebuilt_config(instance, image));
        assert_eq!(rebuilt(&instance, None), json!({"user.a": "1"}));
        assert_eq!(
            rebuilt(&instance, Some(&image)),
            json!({"image.os": "Alpine", "image.variant": "cloud", "user.a": "1"})
        );
        instance.applied = Some(object(&json!({"config": {"image.os": "Mine"}})).spec);
        assert_eq!(
            rebuilt(&instance, Some(&image)),
            json!({"image.os": "Mine", "image.variant": "cloud", "user.a": "1"})
        );
    }

    #[test]
    fn an_image_starts_only_with_what_it_requires() {
        let checked = |config: Config, has_cgroup_v1| {
            check_requirements(&Key::new("instance", "c1"), &config, has_cgroup_v1).map_err(|error| error.cause)
        };
        let (nesting, cgroup) = (("image.requirements.nesting", "true"), ("image.requirements.cgroup", "v1"));
        assert!(checked([nesting].into(), true).expect_err("refused").contains("requires nesting"));
        assert!(checked([cgroup].into(), false).expect_err("refused").contains("requires cgroup v1"));
        assert_eq!(checked([nesting, cgroup, ("security.nesting", "true")].into(), true), Ok(()));
        let others = [(nesting.0, "false"), (cgroup.0, "v2"), ("image.requirements.privileged", "false")];
        assert_eq!(checked(others.into(), false), Ok(()));
    }
}
