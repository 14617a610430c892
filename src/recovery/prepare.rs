//! Prepares a restore or a recovery from quorum loss: checks it, makes the new database, and says what is lost.

use std::path::Path;
use std::time::Duration;

use super::epoch_query::{EpochReply, query_epochs};
use super::install::Staged;
use super::scratch::Scratch;
use super::{addresses, archive};
use crate::forgotten;
use crate::present::{with_present, with_present_names};
use crate::report::differences;
use crate::rewrite::{cancel_open_requests, changed, members, migrated, name_of};
use seedbed_api::{ApiError, RecoveryReport, RestoreOptions};
use seedbed_client::{Client, Identity};
use seedbed_kinds::data::KeptRecord;
use seedbed_kinds::member::id_of;
use seedbed_membership::error::api_error;
use seedbed_membership::state_dir::StateDir;
use seedbed_membership::{certificate, initial_records};
use seedbed_model::{ClusterState, Key, Level, MemberName, Object, Revision, Timestamp, suggest};
use seedbed_plan::{RestoreRecord, RestoreStates};
use seedbed_service::objects::lost_revisions::LostRevisions;
use seedbed_service::{CLUSTER_CERTIFICATE, CLUSTER_ID, Pair, store_failed};
use seedbed_store::{DatabaseCopy, Epoch, Peer, block_in_place};

const QUERY_TIMEOUT: Duration = Duration::from_secs(5);
/// The least number of revisions that are skipped: the lost history may have used them.
const SKIPPED_MIN: u64 = 1_000_000;
/// What is lost when there is no present state to compare with.
const BLIND: &str = "Who has joined, left or moved since: removed members and revoked clients are trusted again, and newer \
                     members stop their containers and leave. A member that still has its database has newer data.";

/// A recovery that has changed nothing yet.
pub struct PreparedRecovery {
    /// What it will do.
    pub report: RecoveryReport,
    pub(super) staged: Staged,
}

/// The machine on which a recovery is prepared.
pub struct Preparer<'a> {
    /// Its state directory.
    pub dir: &'a StateDir,
    /// Its own certificate.
    pub own: &'a Pair,
    /// Who asks, for the audit log.
    pub by: &'a str,
    /// Its time.
    pub now: Timestamp,
}

/// A recovery in the making.
struct Draft {
    scratch: Scratch,
    copy: DatabaseCopy,
    /// The state to go on from.
    state: ClusterState,
    /// The level of the Raft group, which never goes back.
    level: Level,
    /// The latest epoch and entry of every known history.
    known: Vec<(Epoch, u64)>,
    /// What a restore keeps of the applies that it forgets.
    record: RestoreRecord,
    losses: Vec<String>,
    effects: Vec<String>,
}

impl Preparer<'_> {
    /// Goes on from all that this member has.
    pub async fn quorum_loss(&self) -> Result<PreparedRecovery, ApiError> {
        let scratch = Scratch::beside(self.dir)?;
        let copy = scratch.copy_whole_log(&self.dir.database())?;
        let (term, last, mut draft) = (copy.term(), copy.last_index(), Draft::of(scratch, copy, self.now));
        if members(&draft.state).len() < 2 && draft.copy.n_voters() < 2 {
            return Err(ApiError::conflict("this member has no others, and needs no quorum: start its daemon"));
        }
        let answers = self.query_others(&mut draft).await?;
        draft.losses.push(format!("Changes after entry {last}, if the others have any, also acknowledged ones."));
        for EpochReply { member, status, .. } in &answers {
            if status.has_leader {
                return Err(ApiError::conflict(format!(
                    "the quorum is not lost: {member} has a leader. Start this daemon"
                )));
            }
            if (status.last_term, status.last_index) > (term, last) {
                draft.losses.push(format!(
                    "{member} has later entries, up to {}: recover there to keep them.",
                    status.last_index
                ));
            }
        }
        draft.effects.extend(self.outlook(&draft.state, &answers));
        self.finish(draft)
    }

    /// Goes on from a backup.
    pub async fn restore(&self, file: &Path, options: &RestoreOptions) -> Result<PreparedRecovery, ApiError> {
        let mut draft = block_in_place(|| self.read(file))?;
        let answers = self.query_others(&mut draft).await?;
        match self.me(&draft.state).map(name_of) {
            None => self.take_place(&mut draft, options)?,
            Some(me) if options.address.is_some() || options.member.as_ref().is_some_and(|it| *it != me) => {
                return Err(ApiError::bad_request(format!(
                    "this machine is {me}, and --as and --address are for new ones: `seedbed cluster edit` changes its address"
                )));
            }
            Some(_) => draft.effects.extend(self.outlook(&draft.state, &answers)),
        }
        block_in_place(|| self.finish(draft))
    }

    /// Reads a backup, and compares it with the present database.
    fn read(&self, file: &Path) -> Result<Draft, ApiError> {
        let (scratch, other) = (Scratch::beside(self.dir)?, Scratch::beside(self.dir)?);
        let (info, copy) = archive::unpack(file, &scratch)?;
        let mut draft = Draft::of(scratch, copy, self.now);
        draft.losses.push(format!("Every change since the backup of {}.", info.created_at));
        let database = self.dir.database();
        if !database.exists() {
            draft.go_on_blindly();
            return Ok(draft);
        }
        let present = other.copy_whole_log(&database).map_err(|error| {
            ApiError::failed(format!(
                "cannot compare the backup with the present database: {error}. If that is damaged, restore on another \
                 member, or stop the daemon and move `{}` away",
                database.display()
            ))
        })?;
        draft.known.push((Epoch::of(present.term()), present.last_index()));
        let (level, present) = (present.level(), present.state());
        if of_cluster(present, CLUSTER_ID) == of_cluster(&draft.state, CLUSTER_ID) {
            draft.level = draft.level.max(level);
            if present.revision > draft.state.revision {
                let backup = with_present_names(draft.state.clone(), present, self.now);
                draft.state = with_present(draft.state, present, self.now);
                draft.record =
                    RestoreRecord::of(RestoreStates { backup: &backup, replaced: present, restored: &draft.state });
                draft.effects.push(
                    "Members, the names and places of instances and volumes, the trust password and revocations stay as they are.".to_owned(),
                );
                draft
                    .effects
                    .push("So do protection, holds, owners, and the rules for backups and replicas.".to_owned());
                draft.state = forgotten::keep(draft.state, present, self.now);
            }
            draft.losses.extend(differences(present, &draft.state));
        } else if is_clustered(present) {
            return Err(ApiError::conflict(
                "the backup is of another cluster: restore it on a machine that is not in a cluster",
            ));
        } else {
            draft.losses.push("All that the database of this machine has now.".to_owned());
            draft.go_on_blindly();
        }
        Ok(draft)
    }

    fn me<'s>(&self, state: &'s ClusterState) -> Option<&'s Object> {
        members(state).into_iter().find(|member| self.is_me(member))
    }

    fn is_me(&self, member: &Object) -> bool {
        member.spec.text("certificate") == self.own.certificate
    }

    /// Refuses when a member runs that would not follow this machine.
    async fn query_others(&self, draft: &mut Draft) -> Result<Vec<EpochReply>, ApiError> {
        let answers = self.query_epochs(&draft.state).await?;
        if let Some(EpochReply { member, .. }) = answers.iter().find(|answer| !answer.status.is_member) {
            return Err(ApiError::conflict(format!(
                "{member} still runs, and does not know this machine: there would be two clusters. Do this on {member}, \
                 or switch it off permanently"
            )));
        }
        draft.known.extend(answers.iter().map(|answer| (Epoch(answer.status.epoch), answer.status.last_index)));
        Ok(answers)
    }

    /// The answers of the other members of `state`.
    pub(super) async fn query_epochs(&self, state: &ClusterState) -> Result<Vec<EpochReply>, ApiError> {
        let others = self.clients(state)?;
        Ok(query_epochs(others, of_cluster(state, CLUSTER_ID), QUERY_TIMEOUT).await)
    }

    fn clients(&self, state: &ClusterState) -> Result<Vec<(MemberName, Client)>, ApiError> {
        let identity = Identity::from_pem(&self.own.certificate, self.own.key.reveal());
        let identity = identity.map_err(|error| ApiError::failed(error.to_string()))?;
        let changes = addresses::read(self.dir)?;
        let client = |member: &Object| {
            let client =
                Client::to_member(&addresses::of(member, &changes), member.spec.text("certificate"), &identity);
            Some((name_of(member), client.ok()?))
        };
        Ok(members(state).into_iter().filter(|member| !self.is_me(member)).filter_map(client).collect())
    }

    /// What the other members will do.
    fn outlook(&self, state: &ClusterState, answers: &[EpochReply]) -> Vec<String> {
        let describe = |name: MemberName| match answers.iter().any(|answer| answer.member == name) {
            true => format!("{name} answers, and follows by itself."),
            false => format!(
                "{name} does not answer, and follows when it is back. Make sure that it is off, and not just cut \
                 off. If it is permanently lost: {}",
                suggest!("cluster remove {} --force", name)
            ),
        };
        members(state).into_iter().filter(|member| !self.is_me(member)).map(name_of).map(describe).collect()
    }

    /// Gives a new machine the record of a member.
    fn take_place(&self, draft: &mut Draft, options: &RestoreOptions) -> Result<(), ApiError> {
        let all = members(&draft.state);
        let is_meant = |it: &Object| options.member.as_ref().map_or(all.len() == 1, |name| *name == name_of(it));
        let Some(mut me) = all.iter().copied().find(|it| is_meant(it)).cloned() else {
            let names: Vec<&str> = all.iter().map(|member| member.key.name.as_str()).collect();
            let text = format!(
                "this machine is new: use --as to name the member that it replaces, one of {}",
                names.join(", ")
            );
            return Err(ApiError::bad_request(text));
        };
        me.spec.0.insert("certificate".to_owned(), self.own.certificate.clone().into());
        let address = options.address.as_deref().unwrap_or(me.spec.text("address"));
        let mut changes = Vec::new();
        if !address.is_empty() {
            let address = addresses::checked(address, &me, &all)?;
            addresses::require_local(&address)?;
            changes = addresses::changes(&me, draft.state.get(&Key::server()), &address);
        }
        draft
            .losses
            .push("The files of instances, volumes and images: they are not in a backup of the database.".to_owned());
        draft.effects.push(format!(
            "The old machines do not know this one, and would continue as a second cluster: never start them \
             again. Further new machines take their places with: {}",
            suggest!("cluster replace NAME")
        ));
        let name = name_of(&me);
        draft.state.objects.insert(me.key.clone(), me);
        draft.state = changed(std::mem::take(&mut draft.state), changes, self.now);
        let own = draft.state.objects.get_mut(&Key::server()).and_then(|server| server.placements.get_mut(&name));
        draft.effects.extend(own.map(|own| addresses::unset_foreign(&mut own.config)).unwrap_or_default());
        Ok(())
    }

    fn finish(&self, draft: Draft) -> Result<PreparedRecovery, ApiError> {
        let Draft { scratch, mut copy, mut state, level, known, record, losses, mut effects } = draft;
        let unknown = || ApiError::conflict("the database does not list this machine as a member: use another one");
        let me = self.me(&state).ok_or_else(unknown)?.clone();
        let peer = |member: &Object| Peer { id: id_of(member), address: member.spec.text("address").to_owned() };
        let peers: Vec<Peer> = members(&state).into_iter().map(peer).collect();
        let position = peers.iter().filter(|peer| peer.id < id_of(&me)).count();
        let epoch = known.iter().map(|it| it.0).max().unwrap_or_default().next(self.now, position);
        // Hosts tell their volumes apart by revisions, so none may be used twice. The clock is ahead of all that a
        // history can have reached of which nothing is known here.
        let skipped = known.iter().map(|it| it.1).max().unwrap_or_default().saturating_add(SKIPPED_MIN);
        let (from, to) = (state.revision, Revision(skipped.max(self.now.since_ms(Timestamp(0)))));
        state.revision = to;
        let noted = LostRevisions::add(&state, from);
        state = changed(state, vec![noted], self.now);
        if !record.is_empty() {
            let recorded = record.changes(&state, self.now, self.by);
            state = changed(state, recorded, self.now);
            effects.push(format!(
                "The renames, moves and rebuilds of later applies become one entry of the history; to undo them: {}",
                suggest!("rollback")
            ));
        }
        effects.extend(cancel_open_requests(&mut state, self.now));
        let files = if KeptRecord::all(&state).any(|record| record.kept.is_to_be_collected()) {
            "No files are deleted: forgotten instances are shut down, and their roots and forgotten volumes become kept data. \
             Forgotten snapshots and images stay as they are."
        } else {
            "No files are deleted: forgotten instances, volumes, snapshots and images stay as they are."
        };
        let pair = if is_clustered(&state) { Some(self.shared_pair(&mut effects)?) } else { None };
        let membership = &mut state.objects.get_mut(&Key::membership()).ok_or_else(unknown)?.spec;
        if let Some(pair) = &pair {
            membership.0.insert(CLUSTER_CERTIFICATE.to_owned(), pair.certificate.clone().into());
        }
        copy.begin(epoch, state, self.by, self.now).map_err(store_failed)?;
        copy.regroup(id_of(&me), &peers, level).map_err(store_failed)?;
        let mut staged = Staged::new(self.dir, scratch, &copy, &me)?;
        staged.pair = pair;
        effects.push(files.to_owned());
        effects.push(format!("Each member keeps the database that it had: {}", suggest!("backup list")));
        Ok(PreparedRecovery {
            report: RecoveryReport { member: name_of(&me), revision: from, losses, effects },
            staged,
        })
    }

    /// The certificate of the cluster does not go back: the old one may have been replaced for a reason.
    fn shared_pair(&self, effects: &mut Vec<String>) -> Result<Pair, ApiError> {
        if let Some(pair) = self.dir.pair("cluster").map_err(|error| api_error(&error))? {
            return Ok(pair);
        }
        effects.push("The cluster gets a new certificate: clients need the new cluster.crt.".to_owned());
        certificate::of_cluster(initial_records::hostname().as_str()).map_err(|error| api_error(&error))
    }
}

impl Draft {
    fn of(scratch: Scratch, copy: DatabaseCopy, now: Timestamp) -> Self {
        let level = copy.level();
        let (state, effects) = migrated(copy.state().clone(), level, now);
        let known = vec![(Epoch::of(copy.term()), copy.last_index())];
        Self { level, scratch, copy, state, known, record: RestoreRecord::default(), losses: Vec::new(), effects }
    }

    /// Goes on without a present state. The members of the backup may be gone, so their old programs must not block the cluster.
    fn go_on_blindly(&mut self) {
        self.losses.push(BLIND.to_owned());
        if self.level < Level::FLOOR {
            self.level = Level::FLOOR;
            self.effects.push(format!("The cluster goes on at level {}: upgrade the other members.", self.level));
        }
    }
}

/// A field of the record of the member list.
fn of_cluster<'s>(state: &'s ClusterState, field: &str) -> &'s str {
    state.get(&Key::membership()).map_or("", |record| record.spec.text(field))
}

/// Whether it is the state of a cluster.
pub fn is_clustered(state: &ClusterState) -> bool {
    !of_cluster(state, CLUSTER_CERTIFICATE).is_empty()
}
