//! Upgrades as clients see and steer them: who runs what, rolling restarts, and the switch to a new level.

use std::time::Duration;

use tokio::time::{sleep, timeout};

use super::situation;
use seedbed_api::ApiError;
use seedbed_api::maintenance::{MemberRelease, RestartStatus, UpgradePost, UpgradeStatus};
use seedbed_kinds::member::id_of;
use seedbed_kinds::records::maintenance::{Evacuation, Finalization, RollingRestart, TurnStage};
use seedbed_model::{Expect, Key, Level, MemberId, MemberName, Object, OrderBy as _, suggest};
use seedbed_plan::maintenance::{RestartStep, Situation, evacuate};
use seedbed_service::cluster::release::Release;
use seedbed_service::commit::{Changes, commit_changes, level_check};
use seedbed_service::replica::Replica;
use seedbed_service::server::ServerCore;

/// The time limit for the leader to raise the level.
const SWITCH_LIMIT: Duration = Duration::from_secs(30);
/// How often the level is read meanwhile.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Who runs what.
pub fn status(replica: &Replica) -> Result<UpgradeStatus, ApiError> {
    let (now, common) = (situation::read(replica, Situation::of_members, "")?, replica.store().level());
    let release = |record: Object| {
        let (Release { version, level, level_min }, name) = (Release::of(&record.spec), MemberName(record.key.name));
        MemberRelease { online: now.answers(&name), name, version, level, blocked: level_min > common }
    };
    Ok(UpgradeStatus {
        level: common,
        manual: now.state.get(&Key::server()).is_some_and(|server| Finalization::is_manual(&server.spec.config())),
        members: replica.members()?.into_iter().map(release).collect(),
        restart: RollingRestart::of(&now.state).map(|restart| match (restart.current(&now.state), &restart.error) {
            (Some(member), _) => RestartStatus::Running(progress(&now, &restart, member)),
            (None, Some(error)) => RestartStatus::Failed(error.clone()),
            (None, None) if restart.is_cancelled => RestartStatus::Cancelled,
            (None, None) => RestartStatus::Done,
        }),
    })
}

/// `[2/3] Evacuating node2: Moving instance/c1`.
fn progress(now: &Situation, restart: &RollingRestart, member: &Object) -> String {
    let (id, name) = (id_of(member), MemberName(member.key.name.clone()));
    let stage = restart.turn_of(id).map(|turn| turn.stage);
    let needs_quorum = !restart.force && matches!(stage, None | Some(TurnStage::Evacuating));
    let detail = match Evacuation::of(&now.state, &name).filter(|it| it.current.is_some()) {
        _ if now.is_offline(&name) => Some("it is offline: see the log of its daemon, and start that".to_owned()),
        Some(evacuation) => Some(evacuation.progress()),
        None => now.quorum_risk(id).filter(|_| needs_quorum).map(|risk| format!("it waits, as {risk}")),
    };
    let doing = stage.map_or_else(|| "Checking".to_owned(), |stage| format!("{stage:?}"));
    let place = (restart.total + 1).saturating_sub(restart.pending.len());
    format!("[{place}/{}] {doing} {name}{}", restart.total, detail.map(|it| format!(": {it}")).unwrap_or_default())
}

/// Begins a rolling restart. The members carry it out.
///
/// # Errors
/// While another one runs, when one of its members does not answer, when the cluster needs the vote of one, and below
/// the lowest level that runs.
pub async fn begin(server: &ServerCore, by: &str, post: &UpgradePost) -> Result<(), ApiError> {
    level_check::require_floor(&server.replica)?;
    decide(server, by, &|now| {
        refuse_while_restarting(now)?;
        let pending = order(&server.replica, now, &post.members)?;
        // A single member has nobody to give its instances or its vote to.
        let is_alone = now.state.members().len() == 1;
        let force = post.force || is_alone;
        if let Some(risk) = pending.iter().find_map(|id| now.quorum_risk(*id)).filter(|_| !force) {
            return Err(ApiError::conflict(format!("{risk}: to restart it anyway, add --force")));
        }
        let (total, evacuates) = (pending.len(), !post.no_evacuate && !is_alone);
        if evacuates {
            check_evacuations(now, &pending, &post.mode)?;
        }
        // A member that a failed attempt has left evacuated would never be restored.
        let failed = RollingRestart::of(&now.state).filter(|last| last.error.is_some());
        let evacuation = failed.and_then(|last| RestartStep::cancelled(now, &last).evacuation);
        let (mode, by) = (post.mode.clone(), by.to_owned());
        let restart = RollingRestart { pending, total, evacuates, mode, force, by, ..Default::default() };
        situation::of_restart(now, &RestartStep { restart, evacuation })
    })
    .await
}

/// What would fail half way is refused before the first member restarts.
fn check_evacuations(now: &Situation, pending: &[MemberId], mode: &str) -> Result<(), ApiError> {
    for member in now.state.of_kind(Key::MEMBER).filter(|it| pending.contains(&id_of(it))) {
        if now.state.get(&Evacuation::key(id_of(member))).is_none()
            && let Err(refusal) = evacuate(now, member, mode, true)
        {
            return Err(ApiError::new(refusal.status, format!("{refusal}; see --action and --no-evacuate")));
        }
    }
    Ok(())
}

/// The named members, or all with the leader last, so that the lead changes only once.
fn order(replica: &Replica, now: &Situation, named: &[MemberName]) -> Result<Vec<MemberId>, ApiError> {
    let mut ids = Vec::new();
    for name in if named.is_empty() { now.state.members() } else { named.to_vec() } {
        let id = id_of(&replica.member(&name)?);
        require_answer(now, &name)?;
        if !ids.contains(&id) {
            ids.push(id);
        }
    }
    let leader = replica.store().leadership().borrow().leader.as_ref().map(|leader| leader.id);
    ids.order_by(|id| named.is_empty() && Some(*id) == leader);
    Ok(ids)
}

/// Cancels a rolling restart that runs or has failed. A member that it has evacuated is restored.
///
/// # Errors
/// 404 when there is none.
pub async fn cancel(server: &ServerCore, by: &str) -> Result<(), ApiError> {
    decide(server, by, &|now| {
        let open = RollingRestart::of(&now.state).filter(|it| it.error.is_some() || it.current(&now.state).is_some());
        let open = open.ok_or_else(|| ApiError::not_found("no rolling restart is under way"))?;
        situation::of_restart(now, &RestartStep::cancelled(now, &open))
    })
    .await
}

/// Switches to the newest level that all members speak, and waits for that. No member can go below it afterwards.
///
/// # Errors
/// When members lag, and while it is not certain what one runs: it does not answer, or is about to restart.
pub async fn finalize(server: &ServerCore, by: &str) -> Result<(), ApiError> {
    let level_of = |member: &Object| Release::of(&member.spec).level;
    let lowest = |members: &[Object]| members.iter().map(level_of).min().unwrap_or(Level::OLDEST);
    decide(server, by, &|now| {
        refuse_while_restarting(now)?;
        now.state.members().iter().try_for_each(|name| require_answer(now, name))?;
        let members = server.replica.members()?;
        let level = lowest(&members);
        if level > server.replica.store().level() {
            let (mut expect, changes) = situation::replace(now, Finalization::key(), Some(&Finalization { level }))?;
            expect.extend(members.iter().map(Expect::unchanged));
            return Ok((expect, changes));
        }
        let lagging: Vec<&str> =
            members.iter().filter(|it| level_of(it) == level).map(|it| it.key.name.as_str()).collect();
        if lagging.len() == members.len() {
            return Ok(Changes::default());
        }
        Err(ApiError::conflict(format!("the cluster stays at level {level}: upgrade {} first", lagging.join(", "))))
    })
    .await?;
    let level = lowest(&server.replica.members()?);
    let switched = async {
        while server.replica.store().level() < level {
            sleep(POLL_INTERVAL).await;
        }
    };
    let late = |_| {
        ApiError::new(
            504,
            format!("level {level} is agreed, but not in force yet: see {}", suggest!("cluster upgrade")),
        )
    };
    timeout(SWITCH_LIMIT, switched).await.map_err(late)
}

async fn decide(
    server: &ServerCore,
    by: &str,
    changes: &(dyn Fn(&Situation) -> Result<Changes, ApiError> + Sync),
) -> Result<(), ApiError> {
    server.replica.require_current().await?;
    let decide = || changes(&situation::read(&server.replica, Situation::of_instances, by)?);
    commit_changes(server, by, decide).await.map(drop)
}

fn refuse_while_restarting(now: &Situation) -> Result<(), ApiError> {
    if RollingRestart::of(&now.state).is_some_and(|restart| restart.current(&now.state).is_some()) {
        return Err(ApiError::conflict(format!(
            "a rolling restart is under way: wait for it, or: {}",
            suggest!("cluster upgrade --cancel")
        )));
    }
    Ok(())
}

fn require_answer(now: &Situation, name: &MemberName) -> Result<(), ApiError> {
    if now.answers(name) {
        return Ok(());
    }
    Err(ApiError::unavailable(format!("member {name} is offline: start it, or remove it from the cluster")))
}
