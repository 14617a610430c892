//! Copies: a new instance that begins with the files of another one, or of a snapshot.

use serde_json::json;

use super::place;
use seedbed_api::{ApiError, InstanceSource, InstancesPost};
use seedbed_kinds::instance::InstanceSpec;
use seedbed_model::{Config, Key, MemberName, Object, PartialState, ProjectName, Spec};
use seedbed_plan::read_set;
use seedbed_plan::requests::{self, ApiRequest, CopiedPart};
use seedbed_service::access::caller::Caller;
use seedbed_service::objects::change;
use seedbed_service::objects::path::ObjectPath;
use seedbed_service::objects::records::{self, typed};
use seedbed_service::rng::SystemRng;
use seedbed_service::server::ServerCore;

/// A copy that is still to be committed.
pub struct NewCopy {
    /// The instance that has the files.
    pub of: Object,
    /// What is copied of it.
    pub part: CopiedPart,
    /// What a request could say of the copy.
    pub spec: Spec,
    /// Its other fields.
    pub carried: Spec,
    /// Its member; `None` for that of the instance.
    pub target: Option<MemberName>,
}

impl NewCopy {
    /// The copy of the instance or snapshot that a request to `project` names.
    ///
    /// # Errors
    /// When there is no such instance or snapshot.
    pub fn requested(
        server: &ServerCore,
        project: &ProjectName,
        target: Option<MemberName>,
        post: &InstancesPost,
    ) -> Result<Self, ApiError> {
        let InstanceSource { source, project: from, instance_only, .. } = &post.source;
        let from = if from.is_empty() { project.clone() } else { ProjectName::from(from.as_str()) };
        let (of, snapshot) = source.split_once('/').map_or((source.as_str(), None), |(of, name)| (of, Some(name)));
        let of = place::path(from, of).object(&server.replica.store())?;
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
        let mut carried = Spec::default();
        then.root_volume.write(&mut carried);
        Ok(Self { of, part, spec: spec_of(post, &then)?, carried, target })
    }

    /// Commits it, and returns its key. `replaced` is the instance whose place it is to take: nothing is copied unless it can.
    ///
    /// # Errors
    /// See [`requests::copy`] and [`requests::must_be_replaceable`].
    pub async fn commit(
        &self,
        server: &ServerCore,
        caller: &Caller,
        path: &ObjectPath,
        replaced: Option<&Object>,
    ) -> Result<Key, ApiError> {
        let extent = |key: &Key, known: &PartialState| {
            let mut reads = read_set::of_request(key, &self.spec, true, known);
            reads.extend(replaced.map(|old| read_set::of_rename(&old.key, &key.name, known)).unwrap_or_default());
            reads
        };
        change::begin(server, caller, path, &extent, |request| {
            if let Some(old) = replaced {
                requests::must_be_replaceable(&ApiRequest { key: &old.key, ..request.clone() }, old)?;
            }
            let copy =
                requests::copy(request, &self.spec, (&self.of, self.part), self.target.as_ref(), &mut SystemRng)?;
            Ok(requests::with_fields(copy, &self.carried))
        })
        .await
    }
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
