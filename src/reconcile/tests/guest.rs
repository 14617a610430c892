//! A kind for these tests: it needs a pool, depends on a profile, and may take long to create.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use parking_lot::{Mutex, MutexGuard};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use seedbed_host::{HostError, MemberServices, StepContext};
use seedbed_kinds::{self as kinds, Actuator, AnyActuator, Inputs, Intent, Kind, KindNames, Local, Need, Resource};
use seedbed_model::{Key, PlacementPolicy};

pub const GUEST: &str = "guest";

/// The kinds of the program, and this one.
pub fn registry(kind: &str) -> Option<&'static dyn Kind> {
    if kind == GUEST { Some(&Guest) } else { kinds::find(kind) }
}

pub struct Guest;

#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct GuestSpec {
    #[serde(default)]
    pub pool: String,
    #[serde(default)]
    pub profile: String,
    /// How long its creation takes, in seconds.
    #[serde(default)]
    pub seconds: u64,
}

impl Resource for Guest {
    type Spec = GuestSpec;
    const WORDS: KindNames =
        KindNames { kind: GUEST, section: "guests", collection: "guests", noun: "guest", spoken: "guest" };
    const PLACEMENT_POLICY: PlacementPolicy = PlacementPolicy::Everywhere;
    const NAMES: &'static [&'static str] = &["storage-pool"];

    fn entities(&self, _: &GuestSpec) -> Vec<&'static str> {
        Vec::new()
    }

    fn needs(&self, _: &Key, spec: &GuestSpec) -> Vec<Need> {
        let pool = (!spec.pool.is_empty()).then(|| Key::new("storage-pool", &spec.pool));
        pool.map(|key| Need::required(key, &["pool"])).into_iter().collect()
    }

    fn actuator(&self) -> Option<&'static dyn AnyActuator> {
        Some(&GuestNode)
    }
}

struct GuestNode;

/// The state of each guest by its name, which is unique to a test.
static MADE: Mutex<BTreeMap<String, String>> = Mutex::new(BTreeMap::new());

fn made() -> MutexGuard<'static, BTreeMap<String, String>> {
    MADE.lock()
}

/// The state of a guest; `None` when it does not exist.
pub fn seen(name: &str) -> Option<String> {
    made().get(name).cloned()
}

pub enum Step {
    Make(String),
    Remove,
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Make(of) => write!(f, "make it of `{of}`"),
            Self::Remove => f.write_str("remove it"),
        }
    }
}

fn wanted(local: &Local<GuestSpec>) -> String {
    let profile = local.inputs.get(&Key::new("profile", &local.spec.profile));
    profile.map(|profile| profile.spec.text("description").to_owned()).unwrap_or_default()
}

impl Actuator for GuestNode {
    type Spec = GuestSpec;
    type Observed = String;
    type Step = Step;

    fn inputs(&self, _: &Key, spec: &GuestSpec, _: &Inputs) -> Vec<Key> {
        (!spec.profile.is_empty()).then(|| Key::new("profile", &spec.profile)).into_iter().collect()
    }

    async fn observe(&self, _: &MemberServices, local: &Local<GuestSpec>) -> Result<Option<String>, HostError> {
        Ok(seen(&local.key.name))
    }

    fn steps(&self, local: &Local<GuestSpec>, intent: Intent, have: Option<&String>) -> Result<Vec<Step>, HostError> {
        Ok(match (intent, have) {
            (Intent::Present, Some(have)) if *have == wanted(local) => Vec::new(),
            (Intent::Present, _) => vec![Step::Make(wanted(local))],
            (Intent::Absent, Some(_)) => vec![Step::Remove],
            (Intent::Absent, None) => Vec::new(),
        })
    }

    async fn act(
        &self,
        _: &MemberServices,
        local: &Local<GuestSpec>,
        step: &Step,
        context: &StepContext,
    ) -> Result<(), HostError> {
        let name = local.key.name.clone();
        match step {
            Step::Make(of) => {
                for second in 0..local.spec.seconds {
                    context.report("unpacking", second, Some(local.spec.seconds));
                    tokio::time::sleep(Duration::from_secs(1)).await;
                }
                made().insert(name, of.clone());
            }
            Step::Remove => {
                made().remove(&name);
            }
        }
        Ok(())
    }

    fn is_cancellable(&self, step: &Step) -> bool {
        matches!(step, Step::Make(_))
    }
}
