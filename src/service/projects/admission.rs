//! Admission of log entries. Every entry passes here with its final content, so no way of making an instance or a volume,
//! be it a copy, a move, a restore or an import, gets around the limits and restrictions of its project.

use tokio::sync::{Mutex, MutexGuard};

use crate::error::store_failed;
use seedbed_api::ApiError;
use seedbed_kinds::Resource as _;
use seedbed_kinds::project::Project;
use seedbed_model::{Change, Write};
use seedbed_plan::projects;
use seedbed_store::Store;

/// With more changes, reading all projects first costs less than reading each changed object.
const MANY_CHANGES: usize = 256;

/// Admits the entries of one member.
#[derive(Default)]
pub struct ProjectAdmission {
    /// Of concurrent entries for one project the log takes one. Taking turns spares the others their retries.
    turn: Mutex<()>,
}

impl ProjectAdmission {
    /// Checks an entry, and adds the preconditions under which the check holds. The guard is to be held until the log has
    /// answered; entries that concern no project with limits or restrictions get none, and wait for nobody.
    ///
    /// # Errors
    /// 400 with all that the projects forbid.
    pub async fn admit(&self, store: &Store, write: &mut Write) -> Result<Option<MutexGuard<'_, ()>>, ApiError> {
        let changes: Vec<&Change> = write.changes.iter().collect();
        if changes.len() > MANY_CHANGES
            && !projects::may_have_rules(&changes, &store.list(Project::KIND).map_err(store_failed)?)
        {
            return Ok(None);
        }
        let read = || store.part(&|known| projects::read_set(&changes, known)).map_err(store_failed);
        if !projects::may_concern(&changes) || projects::concerned(&changes, &read()?).is_empty() {
            return Ok(None);
        }
        let turn = self.turn.lock().await;
        // What was deleted through another member has made room.
        store.read_index().await.map_err(store_failed)?;
        let state = read()?;
        let violations = projects::violations(&changes, &state);
        if !violations.is_empty() {
            return Err(ApiError::bad_request(violations.join("; ")));
        }
        write.expect.extend(projects::preconditions(&changes, &state));
        Ok(Some(turn))
    }
}
