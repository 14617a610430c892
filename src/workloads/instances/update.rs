//! Changes of an instance's configuration.

use hyper::{HeaderMap, Method};
use serde::Deserialize;
use serde_json::{Value, json};

use super::view::{View, put_of, tagged, without_given};
use seedbed_api::{ApiError, InstancePut};
use seedbed_kinds::instance::InstanceSpec;
use seedbed_model::{Key, Object, Spec, decode};
use seedbed_service::access::caller::Caller;
use seedbed_service::objects::change;
use seedbed_service::objects::path::ObjectPath;
use seedbed_service::objects::records::{self, typed};
use seedbed_service::server::ServerCore;
use seedbed_service::wire::{check_match, merged, parse};

/// The snapshot that a request brings back, if it does that, and whether it restores only the files.
///
/// # Errors
/// When the request cannot be read, and when it asks for the memory of a container, which is not stored.
pub fn snapshot_to_restore(body: &[u8]) -> Result<Option<(String, bool)>, ApiError> {
    /// LXD's clients send these beside the fields of the instance, which are then empty.
    #[derive(Default, Deserialize)]
    #[serde(default)]
    struct Restore {
        restore: Option<String>,
        stateful: bool,
        disk_only: bool,
    }
    let Restore { restore, stateful, disk_only } = parse(body)?;
    let snapshot = restore.filter(|snapshot| !snapshot.is_empty());
    if snapshot.is_some() && stateful {
        return Err(ApiError::bad_request("the memory of containers cannot be stored: omit --stateful"));
    }
    Ok(snapshot.map(|name| (name, disk_only)))
}

/// Commits a `PUT`, which empties the fields that it leaves out, or a `PATCH`, which keeps them. Returns the instance's
/// key.
///
/// # Errors
/// 412 when the instance has changed since the client has read it, and everything that is wrong with the new values.
pub async fn update(
    server: &ServerCore,
    caller: &Caller,
    path: &ObjectPath,
    (method, headers): (&Method, &HeaderMap),
    body: &[u8],
) -> Result<Key, ApiError> {
    let requested = change::spec_of(parse(body)?);
    let revise = |object: &Object| {
        let spec: InstanceSpec = typed(object)?;
        let now = put_of(object, spec.clone());
        check_match(headers, &tagged(&now))?;
        let mut put = replaced(&now, &requested, *method == Method::PATCH)?;
        let derived = View::new(&server.replica)?.derived(object)?;
        put.config.retain(|key, value| derived.get(key) != Some(&*value));
        spec_of(InstancePut { config: without_given(put.config, object, &spec), ..put })
    };
    change::begin_update(server, caller, path, &requested, revise).await
}

fn replaced(now: &InstancePut, requested: &Spec, is_patch: bool) -> Result<InstancePut, ApiError> {
    let new = match json!(now) {
        Value::Object(now) if is_patch => merged(now, requested.0.clone()),
        _ => requested.0.clone(),
    };
    decode::value(&Value::Object(new))
        .map_err(|cause| ApiError::bad_request(format!("the body of the request cannot be read: {cause}")))
}

/// The fields that are stored. The architecture stays when nobody names one.
fn spec_of(put: InstancePut) -> Result<Spec, ApiError> {
    let InstancePut { architecture, config, devices, ephemeral, profiles, stateful: _, description } = put;
    let mut fields = json!({
        "config": config,
        "devices": devices,
        "ephemeral": ephemeral,
        "profiles": profiles,
        "description": description,
    });
    if !architecture.is_empty() {
        fields["architecture"] = json!(architecture);
    }
    records::spec_of(&fields)
}

#[cfg(test)]
mod tests {
    use super::*;
    use seedbed_model::Config;

    #[test]
    fn only_what_names_a_snapshot_brings_one_back() {
        let read = |body: Value| snapshot_to_restore(body.to_string().as_bytes());
        assert_eq!(read(json!({"config": null, "restore": "c1/s1"})), Ok(Some(("c1/s1".to_owned(), false))));
        assert_eq!((read(json!({"restore": "", "stateful": true})), read(json!({}))), (Ok(None), Ok(None)));
        assert_eq!(read(json!({"restore": "s1", "stateful": true})).expect_err("refused").status, 400);
    }

    #[test]
    fn a_put_empties_what_it_leaves_out_and_a_patch_keeps_it() {
        let now = InstancePut {
            config: Config::from([("limits.cpu", "2"), ("user.owner", "me")]),
            profiles: vec!["web".to_owned()],
            ..InstancePut::default()
        };
        let requested = json!({"config": {"limits.cpu": "4"}, "status": "Running"});
        let requested = change::spec_of(requested.as_object().cloned().expect("an object"));
        let put = replaced(&now, &requested, false).expect("a PUT");
        assert_eq!((put.config.len(), put.profiles.len()), (1, 0));
        let patch = replaced(&now, &requested, true).expect("a PATCH");
        assert_eq!(patch.config, Config::from([("limits.cpu", "4"), ("user.owner", "me")]));
        assert_eq!(patch.profiles, now.profiles);
    }
}
