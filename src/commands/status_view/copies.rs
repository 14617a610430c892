//! The copies of data that `status` reports on: backups and replicas.

use serde_json::{Value, json};

use crate::session::Session;
use seedbed_api::paths;
use seedbed_api::replication::ReplicationOverview;
use seedbed_model::Object;
use seedbed_status::backups::BackupOverview;
use seedbed_status::replicas;
use seedbed_status::time::DisplayTime;
use seedbed_target::Capability;

/// The state of both.
pub struct DataCopies {
    backups: BackupOverview,
    replicas: ReplicationOverview,
}

impl DataCopies {
    /// The copies of these objects. A client that may not ask for the replicas is shown none.
    pub async fn of(objects: &[Object], session: &Session) -> Self {
        let replicas = if !session.can(Capability::ReplicatesInstances) && !objects.is_empty() {
            let retired = session.target().kept_data().await.ok();
            retired.map(|retired| ReplicationOverview { retired, ..ReplicationOverview::default() })
        } else if replicas::is_in_use(objects) {
            session.client.get(paths::FAILOVER).await.ok()
        } else {
            None
        };
        Self { backups: BackupOverview::of(objects), replicas: replicas.unwrap_or_default() }
    }

    /// One line each for backups, replicas and retired data, where there are any.
    pub fn summaries(&self, display_time: &DisplayTime) -> Vec<String> {
        self.backups
            .summary(display_time)
            .into_iter()
            .chain(replicas::summary(&self.replicas))
            .chain(replicas::retired_summary(&self.replicas))
            .collect()
    }

    /// Each problem, with its advice below it.
    pub fn problem_lines(&self, display_time: &DisplayTime) -> Vec<String> {
        [self.backups.problem_lines(display_time), replicas::problem_lines(&self.replicas)].concat()
    }

    /// Adds the fields for programs.
    pub fn add_to(&self, status: &mut Value, display_time: &DisplayTime) {
        if !self.backups.rows.is_empty() {
            status["backups"] = self.backups.json(display_time);
        }
        if self.replicas != ReplicationOverview::default() {
            status["replication"] = json!(self.replicas);
        }
    }
}
