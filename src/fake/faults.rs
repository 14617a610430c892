//! Simulated failures and delays of a fake machine.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::{Mutex, MutexGuard};

use seedbed_host::HostError;
use seedbed_model::decode;

/// The simulated failures and delays of a fake machine. Clones share them.
#[derive(Clone, Debug, Default)]
pub struct Faults {
    table: Arc<Mutex<Table>>,
    /// The file with delays, for a daemon that runs in another process.
    file: Option<PathBuf>,
}

type Table = BTreeMap<(String, String), Fault>;

#[derive(Clone, Debug)]
enum Fault {
    Fails { left: u32, error: HostError },
    IsSlow(Duration),
}

impl Faults {
    /// The name for all objects.
    pub const ANY: &'static str = "*";
    /// The number of times for a failure without an end.
    pub const ALWAYS: u32 = u32::MAX;
    /// The name of the file with delays in milliseconds, in the machine's directory: `{"storage.make data": 300000}`.
    pub const SLOW_FILE: &'static str = "fake-slow.json";

    /// No failures, for a machine with its files in this directory.
    pub fn kept_in(dir: &Path) -> Self {
        Self { file: Some(dir.join(Self::SLOW_FILE)), ..Self::default() }
    }

    /// Makes the next `times` calls of `operation` on the object `name` fail ([`Faults::ANY`] for all objects).
    pub fn add(&self, operation: &str, name: &str, times: u32, error: HostError) {
        self.table().insert((operation.to_owned(), name.to_owned()), Fault::Fails { left: times, error });
    }

    /// Delays every call of `operation` on the object `name` by this duration ([`Faults::ANY`] for all objects).
    pub fn slow(&self, operation: &str, name: &str, pause: Duration) {
        self.table().insert((operation.to_owned(), name.to_owned()), Fault::IsSlow(pause));
    }

    /// Applies the delay and the failure of a call.
    ///
    /// # Errors
    /// The simulated failure.
    pub async fn meet(&self, operation: &str, name: &str) -> Result<(), HostError> {
        self.pause(operation, name).await;
        self.check(operation, name)
    }

    /// Applies the delay of a call.
    pub async fn pause(&self, operation: &str, name: &str) {
        let pause = [name, Self::ANY].iter().find_map(|named| {
            match self.table().get(&(operation.to_owned(), (*named).to_owned())) {
                Some(Fault::IsSlow(pause)) => Some(*pause),
                Some(Fault::Fails { .. }) | None => None,
            }
        });
        if let Some(pause) = pause.or_else(|| self.pause_in_file(operation, name)) {
            tokio::time::sleep(pause).await;
        }
    }

    fn pause_in_file(&self, operation: &str, name: &str) -> Option<Duration> {
        let text = std::fs::read_to_string(self.file.as_ref()?).ok()?;
        let pauses: BTreeMap<String, u64> = decode::text(&text).ok()?;
        pauses.get(&format!("{operation} {name}")).copied().map(Duration::from_millis)
    }

    /// Removes all failures and delays.
    pub fn clear(&self) {
        self.table().clear();
    }

    /// Applies the failure of a call, and counts the call.
    ///
    /// # Errors
    /// The simulated failure.
    pub fn check(&self, operation: &str, name: &str) -> Result<(), HostError> {
        let mut table = self.table();
        for named in [name, Self::ANY] {
            let Some(fault) = table.get_mut(&(operation.to_owned(), named.to_owned())) else { continue };
            match fault {
                Fault::IsSlow(_) | Fault::Fails { left: 0, .. } => {}
                Fault::Fails { left, error } => {
                    if *left != Self::ALWAYS {
                        *left -= 1;
                    }
                    return Err(error.clone());
                }
            }
        }
        Ok(())
    }

    fn table(&self) -> MutexGuard<'_, Table> {
        self.table.lock()
    }
}
