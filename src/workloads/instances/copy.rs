//! Copies: a new instance that begins with the files of another one, or of a snapshot.

use serde_json::json;

use super::place;
use seedbed_api::{ApiError, InstanceSource, InstancesPost};
use seedbed_kinds::instance::InstanceSpec;
use seedbed_model::{Config, Key, MemberName, PartialState, ProjectName, Spec};
use seedbed_plan::lxd::{self, CopiedPart};
use seedbed_plan::read_set;
use seedbed_service::access::caller::Caller;
use seedbed_service::objects::change;
use seedbed_service::objects::records::{self, typed};
use seedbed_service::rng::SystemRng;
use seedbed_service::server::ServerCore;

/// Commits a copy of the instance or snapshot that a request names. Returns its key.
///
/// # Errors
/// When there is no such instance or snapshot, and when the copy is to be in another project.
pub async fn copy(
    server: &ServerCore,
    caller: &Caller,
    project: ProjectName,
    target: Option<MemberName>,
    (name, post): (&str, &InstancesPost),
) -> Result<Key, ApiError> {
    let InstanceSource { source, project: from, instance_only, refresh, .. } = &post.source;
    if *refresh || (!from.is_empty() && *from != project.0) {
        return Err(ApiError::new(501, "copies are made anew, and in the project of their instance only"));
    }
    let (of, snapshot) = source.split_once('/').map_or((source.as_str(), None), |(of, name)| (of, Some(name)));
    let of = place::path(project.clone(), of).object(&server.replica.store())?;
    let now: InstanceSpec = typed(&of)?;
    let (then, part) = match snapshot {
        None if *instance_only => (now, CopiedPart::Alone),
        None => (now, CopiedPart::WithSnapshots),
        Some(name) => {
            let found = now.snapshots.get(name).cloned();
            let found = found.ok_or_else(|| ApiError::not_found("Instance snapshot not found"))?;
            (found.instance, CopiedPart::Snapshot(found.request))
        }
    };
    let spec = spec_of(post, &then)?;
    let path = place::path(project, name);
    let extent = |key: &Key, known: &PartialState| read_set::of_request(key, &spec, true, known);
    change::begin(server, caller, &path, &extent, |request| {
        lxd::copy(request, &spec, (&of, part), target.as_ref(), &mut SystemRng)
    })
    .await
}

/// What the copy has: keys and devices of the request win over those of the instance, as in LXD. What a member has chosen for
/// one instance is not for another one.
fn spec_of(post: &InstancesPost, of: &InstanceSpec) -> Result<Spec, ApiError> {
    let mut config: Config = of.config.overlaid(&post.config);
    config.retain(|key, _| !key.starts_with("volatile."));
    let mut devices = of.devices.clone();
    devices.extend(post.devices.clone());
    records::spec_of(&json!({
        "description": post.description,
        "architecture": of.architecture,
        "image": of.image,
        "profiles": post.profiles.as_ref().unwrap_or(&of.profiles),
        "config": config,
        "devices": devices,
        "ephemeral": post.ephemeral,
    }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_copy_has_what_its_instance_has_unless_the_request_says_otherwise() {
        let of = json!({
            "image": "ab", "profiles": ["web"], "state": "running",
            "config": {"limits.cpu": "1", "user.a": "1", "volatile.eth0.hwaddr": "00:16:3e:00:00:01"},
        });
        let of: InstanceSpec = serde_json::from_value(of).expect("an instance");
        let post = InstancesPost { config: Config::from([("limits.cpu", "2")]), ..InstancesPost::default() };
        let copy: InstanceSpec = spec_of(&post, &of).expect("a spec").read().expect("an instance");
        assert_eq!(copy.config, Config::from([("limits.cpu", "2"), ("user.a", "1")]));
        assert_eq!((copy.image.as_str(), copy.profiles, copy.state), ("ab", of.profiles, None));
    }
}
