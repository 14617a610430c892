//! Heals a member whose log contradicts that of the cluster: it takes a copy of the cluster's database. No epoch begins,
//! and the others go on meanwhile.

use super::epoch_query::EpochReply;
use super::fetch::fetch;
use super::prepare::{PreparedRecovery, Preparer};
use super::scratch::Scratch;
use crate::report::divergence;
use crate::rewrite::members;
use seedbed_api::{ApiError, RecoveryReport};
use seedbed_model::suggest;
use seedbed_service::store_failed;

impl Preparer<'_> {
    /// Goes on from the database of a member that has a leader, which the report names.
    pub async fn resync(&self) -> Result<PreparedRecovery, ApiError> {
        let (scratch, database) = (Scratch::beside(self.dir)?, self.dir.database());
        let own = scratch.copy_whole_log(&database)?;
        if members(own.state()).len() < 2 {
            return Err(ApiError::conflict("this server has no other members to copy from: start its daemon"));
        }
        let EpochReply { member, client, .. } = source(self.query_epochs(own.state()).await?)?;
        let (staged, copy) = fetch(self.dir, self.own, &member, &client).await?;
        if !copy.supersedes(&database).map_err(store_failed)? {
            return Err(ApiError::conflict(format!(
                "this member has later entries or votes than {member}, and the cluster may rely on them: start its daemon"
            )));
        }
        let effects = vec![
            "This member keeps its name, its roles, and the files of its instances and volumes.".to_owned(),
            format!("It keeps the database that it had: {}", suggest!("backup list")),
        ];
        let (revision, losses) = (copy.state().revision, divergence(own.state(), copy.state()));
        Ok(PreparedRecovery { report: RecoveryReport { member, revision, losses, effects }, staged })
    }
}

/// The member to copy from.
fn source(answers: Vec<EpochReply>) -> Result<EpochReply, ApiError> {
    match answers.into_iter().filter(|it| it.status.has_leader).max_by_key(|it| it.status.epoch) {
        Some(answer) if answer.status.is_member => Ok(answer),
        Some(_) => Err(ApiError::conflict("this member was removed: start its daemon, which says how to join again")),
        None => {
            Err(ApiError::conflict("no other member has a leader, so there is nothing to copy: start the others first"))
        }
    }
}
