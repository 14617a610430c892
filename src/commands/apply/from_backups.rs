//! `apply --from-backups`: the instances and volumes that an apply creates get the files of their latest backups.

use super::Invocation;
use crate::session::{Session, failure};
use seedbed_api::backup_targets::{SiteRestoreItem, SiteRestorePost};
use seedbed_api::paths;
use seedbed_kinds::backups::{TARGET_KIND, argument_words};
use seedbed_model::suggest;
use seedbed_plan::{Action, Plan};
use seedbed_terminal::failure::Failure;

/// The options that go with `--from-backups`.
#[derive(clap::Args, Debug, Default)]
pub struct SiteRestoreArgs {
    /// Let backups.keep also delete the backups that the earlier cluster has made of the restored objects
    #[arg(long, requires = "from_backups")]
    take_over_backups: bool,
    /// Use only the backups of this cluster, if several have written to a target
    #[arg(long, value_name = "ID", requires = "from_backups")]
    from_cluster: Option<String>,
    /// Restore older or empty data if a backup is missing or cannot be read
    #[arg(long, requires = "from_backups")]
    skip_unreadable: bool,
}

/// The request for the objects of a plan.
pub struct SiteRestore(SiteRestorePost);

impl SiteRestore {
    /// It covers the objects that the plan creates, and the declared ones that wait for a restore.
    pub fn of(invocation: &Invocation, plan: &Plan, args: &SiteRestoreArgs) -> Self {
        let declared = &invocation.desired.objects;
        let targets = declared.iter().filter(|(key, _)| key.kind.as_str() == TARGET_KIND);
        // A renamed object brings its files along, and so does one with kept data.
        let has_no_files = |it: &&seedbed_plan::PlannedChange| {
            it.action != Action::Delete && it.earlier_key().is_none() && it.kept_data().is_none()
        };
        let objects = plan.changes.iter().filter(has_no_files).map(|change| change.key.clone()).collect();
        let targets = targets.map(|(key, target)| (key.name.clone(), target.spec.clone())).collect();
        Self(SiteRestorePost {
            targets,
            objects,
            dry_run: true,
            take_over: args.take_over_backups,
            from_cluster: args.from_cluster.clone().unwrap_or_default(),
            skip_unreadable: args.skip_unreadable,
        })
    }

    /// Shows which backup each object gets.
    ///
    /// # Errors
    /// When a target cannot be read.
    pub async fn show(&self, session: &Session) -> Result<(), Failure> {
        let items = self.send(&self.0, session).await?;
        for SiteRestoreItem { object, backup, newer, warning } in &items {
            session.screen.say(&match backup {
                Some(it) => {
                    format!("{object} is restored from the backup {} of {} in {}", it.id, it.taken_at, it.target)
                }
                None => format!("{object} has no backup, and begins empty"),
            });
            warning.iter().for_each(|it| session.screen.say(&format!("warning: {it}; to choose, add --from-cluster")));
            if let Some((it, key)) = newer.as_ref().zip(object.parse().ok()) {
                let command =
                    suggest!("backup restore {} --overwrite --backup {}", argument_words(&key), it.id).to_string();
                session.screen.say(&format!(
                    "  It has a newer backup of {}, without its instance; to use that afterwards: {command}",
                    it.taken_at
                ));
            }
        }
        if items.is_empty() {
            session.screen.say("Nothing is restored: the plan has no instance or volume without files.");
        }
        Ok(())
    }

    /// Stores the requests. The commit of the plan has to follow.
    ///
    /// # Errors
    /// When a target cannot be read, or the cluster takes no writes.
    pub async fn request(&self, session: &Session) -> Result<(), Failure> {
        self.send(&SiteRestorePost { dry_run: false, ..self.0.clone() }, session).await.map(drop)
    }

    async fn send(&self, post: &SiteRestorePost, session: &Session) -> Result<Vec<SiteRestoreItem>, Failure> {
        session
            .client
            .post(paths::BACKUP_SITE, post)
            .await
            .map_err(|error| failure(error).untouched("Nothing was applied."))
    }
}
