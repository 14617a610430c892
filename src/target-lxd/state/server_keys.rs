//! The keys of the server itself, as LXD and Incus store them: a boolean as `true` or `false`, and a default value not at all.

use crate::info::Info;
use seedbed_kinds::tables::form::Base;
use seedbed_kinds::tables::{key_table, spelling};
use seedbed_model::{ClusterState, Config, Declared, Desired, Key, read_bool};

const SERVER: &str = "server";

/// The value that a key has on this server while the server does not show it.
pub fn default_of(name: &str, info: &Info) -> Option<&'static str> {
    let (row, is_lxd) = (key_table::lookup(SERVER, name)?, info.product == "lxd");
    let is_since = |release| info.release().is_some_and(|it| it >= release);
    let has_backport = info.version.strip_prefix("5.21.").and_then(|it| it.parse::<u32>().ok()) >= Some(5);
    // The key table has the defaults of the newest LXD.
    let value = match row.key {
        "core.remote_token_expiry" if !(is_lxd && (is_since((6, 7)) || has_backport)) => "",
        "network.ovn.northbound_connection" if !is_lxd => "unix:/run/ovn/ovnnb_db.sock",
        "network.ovn.northbound_connection" if !is_since((6, 8)) => "unix:/var/run/ovn/ovnnb_db.sock",
        "acme.ca_url" if is_lxd => "",
        "instances.nic.host_name" => "",
        "oidc.scopes" if !is_lxd => "openid, offline_access",
        "candid.expiry" | "rbac.expiry" => "3600",
        "logging.NAME.target.facility" => "daemon",
        "logging.NAME.target.retry" => "3",
        _ => row.default,
    };
    Some(value).filter(|value| !value.is_empty())
}

/// Writes the booleans of the server's declaration as the server will.
pub fn respell(server: &mut Declared) {
    let mut shared = server.spec.config();
    let all = [&mut shared, &mut server.here].into_iter().chain(server.members.values_mut());
    for (name, value) in all.flat_map(|config| config.iter_mut()) {
        let is_boolean = key_table::lookup(SERVER, name).is_some_and(|row| row.form.base == Base::Bool);
        if let Some(flag) = read_bool(value).filter(|_| is_boolean) {
            *value = flag.to_string();
        }
    }
    if !shared.is_empty() {
        server.spec.set_config(&shared);
    }
}

/// Adds to the state each default that is declared and in force.
pub fn add_defaults(state: &mut ClusterState, desired: &Desired, info: &Info) {
    let Some((stored, declared)) = state.objects.get_mut(&Key::server()).zip(desired.objects.get(&Key::server()))
    else {
        return;
    };
    let defaults = |mut config: Config| {
        config.retain(|name, value| {
            default_of(name, info).is_some_and(|it| spelling::is_same(&[SERVER], name, value, it))
        });
        config
    };
    stored.spec.set_config(&defaults(declared.spec.config()).overlaid(&stored.spec.config()));
    for (member, placement) in &mut stored.placements {
        placement.config = defaults(declared.of(member)).overlaid(&placement.config);
    }
}
