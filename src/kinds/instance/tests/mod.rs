//! Tests of instances on fake machines: their lives, crashes in the middle, and what is refused.

mod checks;
mod lives;
mod origin;
mod power;
mod settings;
mod snapshots;
mod volumes;

use serde_json::{Value, json};

use super::actuator::InstanceActuator;
use crate::registry::{ActOutcome, AnyActuator, ContentInput, InputContent, Inputs, Intent, Local, Work};
use seedbed_fake::FakeHost;
use seedbed_host::{DesiredPool, Fingerprint, ImageMetadata, PoolStep, StepContext};
use seedbed_model::{Config, Key, MemberName, Revision, Spec};

fn spec(value: Value) -> Spec {
    let Value::Object(fields) = value else { panic!("a spec is an object, not {value}") };
    Spec(fields)
}

/// A machine with the storage pool `data` and an image.
async fn machine() -> (FakeHost, Fingerprint) {
    let fake = FakeHost::new();
    let (name, driver) = ("data".to_owned(), "btrfs".to_owned());
    let pool = DesiredPool { name, uid: Revision(1), driver, config: Config::default() };
    fake.host().storage.act(&pool, &PoolStep::Make).await.expect("a pool");
    let image = fake.images.add(ImageMetadata { architecture: "x86_64".to_owned(), ..ImageMetadata::default() });
    (fake, image)
}

/// The instance `c1` with its root in the pool `data`, and these fields beside.
fn instance(fields: Value) -> Work {
    let mut spec = spec(json!({"profiles": [], "devices": {"root": {"type": "disk", "path": "/", "pool": "data"}}}));
    spec.0.extend(self::spec(fields).0);
    let local = Local {
        key: Key::new("instance", "c1"),
        uid: Revision(7),
        member: MemberName::from("node1"),
        spec,
        config: Config::default(),
        known: false,
        declared: None,
        inputs: Inputs::default(),
    };
    Work { local, intent: Intent::Present }
}

/// The same instance with this profile.
fn with_profile(mut work: Work, name: &str, content: Value) -> Work {
    let key = Key::new("profile", name);
    let content = InputContent { spec: spec(content), config: Config::default() };
    work.local.inputs.insert(key.clone(), ContentInput { key, content: Some(content) });
    work.local.spec.0.insert("profiles".to_owned(), json!([name]));
    work
}

fn absent(work: &Work) -> Work {
    Work { intent: Intent::Absent, ..work.clone() }
}

async fn converge(fake: &FakeHost, work: &Work) -> ActOutcome {
    AnyActuator::converge(&InstanceActuator, &fake.member(), work, &StepContext::detached()).await
}

/// Converges, and remembers what the store would remember. Returns the steps.
#[track_caller]
fn follow(work: &mut Work, outcome: ActOutcome) -> String {
    let ActOutcome::Converged { computed, steps, .. } = outcome else { panic!("{outcome:?}") };
    work.local.config = work.local.config.overlaid(&computed);
    work.local.known = true;
    steps.join(", ")
}

#[track_caller]
fn reason(outcome: ActOutcome) -> &'static str {
    let ActOutcome::Failed(error) = outcome else { panic!("{outcome:?}") };
    error.reason
}
