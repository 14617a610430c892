//! The paths of objects in LXD's API, as lists of users and events name them.

use seedbed_api::paths;
use seedbed_kinds as kinds;
use seedbed_kinds::custom_volume::VolumeName;
use seedbed_kinds::network_forward::NetworkForward;
use seedbed_model::Key;

/// The path of an object; `None` for an unknown kind.
pub fn address(key: &Key) -> Option<String> {
    let collection = kinds::of(key)?.words().collection;
    let path = match (VolumeName::of(key), NetworkForward::split(key)) {
        (Some(volume), _) => paths::volume(volume.pool, volume.name),
        (None, Some((network, listen))) => paths::forward(network, listen),
        (None, None) => format!("{}/{collection}/{}", paths::SERVER, paths::escape(&key.name)),
    };
    let project = (!key.project.is_default()).then(|| format!("project={}", paths::escape(key.project.as_str())));
    let target = key.location.as_ref().map(|member| format!("target={}", paths::escape(member.as_str())));
    let query: Vec<String> = project.into_iter().chain(target).collect();
    Some(if query.is_empty() { path } else { format!("{path}?{}", query.join("&")) })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_object_has_the_path_of_lxd() {
        for (key, path) in [
            ("network/br 0", "/1.0/networks/br%200"),
            ("profile/shop:web", "/1.0/profiles/web?project=shop"),
            (
                "storage-volume/shop:data/custom/home@node1",
                "/1.0/storage-pools/data/volumes/custom/home?project=shop&target=node1",
            ),
        ] {
            assert_eq!(address(&key.parse().expect("a key")).as_deref(), Some(path));
        }
    }
}
