//! Settings that a machine rejects, found before anything is changed.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::HostError;
use seedbed_model::ReasonCode;

/// A setting that cannot work on a machine, found without changing anything.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RejectedSetting {
    /// The operation that needs the setting: `` start the DHCP and DNS server of the bridge `br1` ``.
    pub doing: String,
    /// The setting: `raw.dnsmasq`.
    pub setting: String,
    /// The program that rejects the setting: `dnsmasq`. `None` when the machine itself cannot apply it.
    pub program: Option<String>,
    /// The reason: `` bad option `nonsense` (line 1) ``, `` there is no interface `ext9` ``.
    pub why: String,
    /// What to do next, when it is known.
    pub hint: Option<String>,
}

impl RejectedSetting {
    /// A setting that the machine itself cannot apply, with the error that says why.
    pub fn in_the_way(setting: &str, error: HostError) -> Self {
        let HostError { doing, cause, hint, .. } = error;
        Self { doing, setting: setting.to_owned(), program: None, why: cause, hint }
    }
}

impl fmt::Display for RejectedSetting {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { setting, program, why, .. } = self;
        match program {
            Some(program) => write!(f, "{setting} was rejected: {program}: {why}"),
            None => write!(f, "{setting} was rejected: {why}"),
        }
    }
}

impl From<RejectedSetting> for HostError {
    fn from(rejected: RejectedSetting) -> Self {
        let RejectedSetting { doing, setting, program, why, hint } = rejected;
        let cause = program.map_or_else(|| why.clone(), |program| format!("{program}: {why}"));
        Self::permanent(doing, ReasonCode::SettingRefused, cause)
            .hinting(hint.unwrap_or_else(|| format!("change {setting}")))
    }
}
