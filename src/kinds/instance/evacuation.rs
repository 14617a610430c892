//! What an instance wants done when its member is evacuated: `cluster.evacuate`. Pure.

use super::InstanceSpec;
use super::check::expanded;
use crate::replication::ReplicationSettings;
use seedbed_host::HaltPolicy;
use seedbed_model::{ClusterState, Config, Object};

/// No instance holds up the maintenance or the halt of its member for longer.
const SHUTDOWN_S_MAX: u32 = 3600;

/// What is done with an instance.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EvacuationPolicy {
    /// Why it stays on its member; `None` when it is to move.
    pub stays: Option<String>,
    /// Whether it is a failure when no other member can take it. Otherwise it is stopped then.
    pub must_move: bool,
    /// The seconds that it gets to shut down before it is killed.
    pub timeout_s: u32,
}

impl EvacuationPolicy {
    /// The modes that can be carried out.
    pub const MODES: [&str; 4] = ["auto", "migrate", "stop", "force-stop"];

    /// The policy of an instance, whose profiles are in `state`. A `mode` that is not empty goes before its key.
    ///
    /// # Errors
    /// When it asks for what cannot be done with a container.
    pub fn of(instance: &Object, state: &ClusterState, mode: &str) -> Result<Self, String> {
        let spec: InstanceSpec = instance.spec.read().map_err(|cause| format!("it cannot be read: {cause}"))?;
        let all = expanded(&instance.key, &spec, state);
        let mode = mode_of(&all.config, mode);
        let stays = match mode {
            "auto" => {
                let local = all.devices.iter().find(|(_, device)| !is_portable(device));
                local.map(|(name, _)| format!("its device `{name}` belongs to that machine"))
            }
            "migrate" => None,
            "stop" | "force-stop" => Some(format!("its mode is {mode}")),
            _ => {
                return Err(format!(
                    "its cluster.evacuate is {mode}, but the memory of containers cannot be stored: set it to migrate or stop"
                ));
            }
        };
        let timeout_s = if mode == "force-stop" { 0 } else { shutdown_timeout_s(&all.config) };
        Ok(Self { stays, must_move: mode == "migrate", timeout_s })
    }
}

/// The seconds that an instance with these keys gets to shut down before it is killed.
pub fn shutdown_timeout_s(config: &Config) -> u32 {
    let requested = config.value("boot.host_shutdown_timeout").and_then(|text| text.parse::<u32>().ok());
    requested.unwrap_or(HaltPolicy::default().timeout_s).min(SHUTDOWN_S_MAX)
}

/// Whether a device means the same on another member. Where volumes are is known to the scheduler.
fn is_portable(device: &Config) -> bool {
    match device.value("type") {
        Some("disk") => device.value("pool").is_some(),
        Some("nic") => device.value("network").is_some(),
        other => other == Some("none"),
    }
}

fn mode_of<'a>(config: &'a Config, requested: &'a str) -> &'a str {
    if requested.is_empty() { config.value("cluster.evacuate").unwrap_or("auto") } else { requested }
}

/// Whether an instance with these keys is switched over before planned work on its member.
pub fn switches_over(config: &Config, mode: &str) -> bool {
    ReplicationSettings::of(config).is_some_and(|it| it.is_automatic)
        && ["auto", "migrate"].contains(&mode_of(config, mode))
}
