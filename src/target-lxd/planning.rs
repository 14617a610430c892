//! Plans against a snapshot, with the planner of a Seedbed cluster, and adds what only the server knows or does.

use std::borrow::Cow;

use crate::checks::{cautions, kept_data, obstacles, parents, volume_guards};
use crate::extensions::{ServerExtensions, lacking};
use crate::info::Info;
use crate::link::ServerLink;
use crate::maintenance::evacuation;
use crate::maintenance::postponed::PostponedChanges;
use crate::planned::{AUTO, chosen_subnet, virtual_feature, writes};
use crate::product::listed::ListedKeys;
use crate::records::inventory::{Inventory, add_source};
use crate::records::undo::UndoRecord;
use crate::snapshot::guest_files::{GuestFile, GuestFiles};
use crate::snapshot::{ServerSnapshot, users};
use crate::state::past::{self, ServerPast};
use crate::state::service::stored_key;
use crate::write::{order, steps};
use crate::{mapping, product, refusals, restarts, state};
use seedbed_api::PlanRequest;
use seedbed_kinds::instance::service::{AFTER, FILES, HEALTH};
use seedbed_kinds::network::Network;
use seedbed_kinds::project::{Project, default_profile_key};
use seedbed_kinds::records::confirmation::RemainingChange;
use seedbed_kinds::{Resource as _, SeededRng, project_of};
use seedbed_model::{ClusterState, Code, Desired, Finding, Key, OrderBy as _, Severity, SyncPolicy, printable};
use seedbed_plan::{
    Action, Context, FieldChange, Impact, Mode, Plan, PlannedChange, preview_for_lxd, revert_for_lxd,
    roll_back_for_lxd, select,
};
use seedbed_target::TargetError;

/// What a plan needs besides the lists of a server.
#[derive(Default)]
pub struct FurtherInput {
    pub files: GuestFiles,
    /// Empty unless the key table leaves a declared key in doubt.
    listed: ListedKeys,
    /// Only for a rollback.
    past: Option<ServerPast>,
    /// Whether that leaves out what it cannot undo.
    is_partial: bool,
}

impl FurtherInput {
    /// `undone` is the record of an apply that has failed its trial.
    pub async fn read(
        link: &ServerLink,
        (request, undone): (&PlanRequest, Option<&UndoRecord>),
        snapshot: &ServerSnapshot,
    ) -> Result<Self, TargetError> {
        if request.back_to.is_none() && undone.is_none() {
            let files = link.declared_files(&request.desired, snapshot).await;
            let is_in_doubt = product::keys::has_doubtful(&request.desired, &snapshot.info);
            let listed =
                if is_in_doubt { ListedKeys::read(&link.client, &snapshot.info).await } else { ListedKeys::default() };
            return Ok(Self { files, listed, ..Self::default() });
        }
        let inventory = Inventory::of(snapshot)?;
        let mut state = inventory.state(snapshot, &request.desired);
        inventory.add_ids(&mut state);
        let recorded = request.back_to.map(|revision| past::since(revision, &inventory, &state)).transpose()?;
        let applies: Vec<UndoRecord> = recorded.into_iter().flatten().chain(undone.cloned()).collect();
        state::kept::add(&mut state, (snapshot, &inventory), &request.desired, Some(&past::roots(&applies)));
        let mut past = past::before(applies, &state);
        for (key, paths) in &mut past.absent {
            for (path, command) in std::mem::take(paths) {
                let is_there = !matches!(
                    GuestFile::read(&link.client, key, &path).await,
                    GuestFile::Missing | GuestFile::Directory
                );
                paths.extend(is_there.then_some((path, command)));
            }
        }
        let files = link.declared_files(&past.objects.desired(&state), snapshot).await;
        Ok(Self { files, past: Some(past), is_partial: undone.is_some(), ..Self::default() })
    }

    /// The inventory, in which the paths that a rollback deletes have `delete: allow`.
    pub fn inventory(&self, snapshot: &ServerSnapshot) -> Result<Inventory, TargetError> {
        let mut inventory = Inventory::of(snapshot)?;
        if self.past.is_some() {
            inventory.cancel_rebuilds();
        }
        for (key, paths) in self.past.iter().flat_map(|it| &it.absent) {
            let mut record = inventory.service(key);
            record.files.deletable.extend(paths.clone());
            inventory.set_service(key, record);
        }
        Ok(inventory)
    }

    fn revert(
        &self,
        past: &ServerPast,
        (snapshot, inventory): (&ServerSnapshot, &Inventory),
        state: &mut ClusterState,
        context: &Context<'_>,
        left: &mut Vec<RemainingChange>,
    ) -> Result<(Plan, Vec<Finding>), TargetError> {
        let mut earlier = past.objects.desired(state);
        let mut findings: Vec<Finding> = past.left.iter().map(past::not_rolled_back).collect();
        let rng = &mut SeededRng::new(0);
        left.extend_from_slice(&past.left);
        refusals::unknown_members(&earlier, state, snapshot)?;
        for (key, path) in
            past.absent.iter().flat_map(|(key, paths)| paths.keys().map(move |path| (key, printable(path))))
        {
            let note =
                Code::InvalidFile.warning(format!("{key}: the rollback deletes {path}, which did not exist before"));
            findings.push(Finding { severity: Severity::Note, ..note });
        }
        state::server_keys::add_defaults(state, &earlier, &snapshot.info);
        earlier.objects.retain(|key, it| {
            [FILES, HEALTH, AFTER].iter().any(|field| it.spec.0.contains_key(*field))
                || past.absent.contains_key(&stored_key(key, &it.spec, |key| state.get(key).is_some()))
        });
        state::service::add(state, &earlier, (inventory, &self.files));
        let mut objects = past.objects.clone();
        let plan = loop {
            let (mut plan, unreached) = if self.is_partial {
                let rollback = roll_back_for_lxd(objects.clone(), state, context, rng).map_err(TargetError::barred)?;
                (rollback.plan, rollback.left)
            } else {
                (revert_for_lxd(&objects, state, context, rng), Vec::new())
            };
            kept_data::exclude_ephemeral(&mut plan, state);
            let mut staying = kept_data::occupied(&plan, state, snapshot);
            for project in staying.iter().filter_map(|stays| project_of(&stays.key)) {
                objects.drop(&default_profile_key(project.as_str()));
            }
            staying.extend(kept_data::too_strict(&plan, &writes(&plan), state, snapshot));
            staying.iter().for_each(|stays| objects.drop(&stays.key));
            let is_final = staying.is_empty();
            let remaining = if is_final { unreached } else { staying };
            findings.extend(remaining.iter().map(past::not_rolled_back));
            left.extend(remaining);
            if is_final {
                break plan;
            }
        };
        findings.extend(
            refusals::used_deletions(&plan, snapshot)
                .into_iter()
                .map(|(_, it)| Code::RevertCannotDelete.error(it.message)),
        );
        Ok((plan, findings))
    }
}

/// A plan for a server.
pub struct ServerPlan {
    /// It has its errors in `barred`.
    pub plan: Plan,
    /// The state that it was made on.
    pub state: ClusterState,
    /// What it cannot undo, if it is a rollback.
    pub left: Vec<RemainingChange>,
}

pub fn plan(
    request: &PlanRequest,
    snapshot: &ServerSnapshot,
    further @ FurtherInput { files, .. }: &FurtherInput,
) -> Result<ServerPlan, TargetError> {
    let server = snapshot.info.display_name();
    refuse_options(request, &server)?;
    let mode = if request.merge { Mode::Merge } else { Mode::Declarative };
    let mut desired = state::declared::fitted(request.desired.clone(), snapshot);
    let inventory = further.inventory(snapshot)?;
    let mut state = inventory.state(snapshot, &desired);
    evacuation::follow(&mut desired, &mut state, snapshot);
    state::implied::remove_bystanders(&mut state, &desired, &inventory);
    state::implied::add_chosen_credentials(&mut state);
    let dropped = state::implied::add_dropped_keys(&mut state, &desired);
    state::service::add(&mut state, &desired, (&inventory, files));
    if !request.merge {
        state::service::remove_changed_checks(&mut state, &desired, &inventory);
    }
    add_virtual_features(&mut state, &snapshot.info);
    state::server_keys::add_defaults(&mut state, &desired, &snapshot.info);
    inventory.add_ids(&mut state);
    state::kept::add(&mut state, (snapshot, &inventory), &desired, further.past.as_ref().map(|past| &past.roots));
    state::declared::match_image_names(&mut state, &desired);
    request.sync_policy.source.iter().for_each(|source| add_source(&mut state, source));
    let mut selected = select(&desired, &request.selection, mode, &state).map_err(|findings| {
        TargetError::invalid("these objects cannot be selected: nothing was changed").with_findings(findings)
    })?;
    let mut findings: Vec<Finding> = files.warnings().chain(dropped).collect();
    selected.desired.objects.retain(|key, declared| {
        refusals::not_applied(key, declared, snapshot).map(|finding| findings.push(finding)).is_none()
    });
    let declared = selected.desired.objects.len();
    findings.extend(state::unknown::set_aside(&mut selected.desired, &mut state, snapshot));
    let mut postponed = PostponedChanges::begin(&selected.desired, &mut state, snapshot);
    let desired = &selected.desired;
    let extensions = ServerExtensions { name: server, extensions: snapshot.info.extensions.clone(), is_seedbed: false };
    findings.extend(lacking(desired, &[extensions], Severity::Error));
    findings.extend(refusals::impossible(desired, snapshot));

    // What is left out is declared nevertheless, so nothing is pruned.
    let mut sync_policy = request.selection.narrow(request.sync_policy.clone());
    if desired.objects.len() < declared {
        sync_policy = SyncPolicy { prune: None, is_whole: false, ..sync_policy };
    }
    let (here, liveness) = (snapshot.here(), state::liveness(snapshot));
    let context = Context { here: &here, liveness: &liveness, mode, sync_policy: None };
    let mut left = Vec::new();
    let plan = match &further.past {
        None => loop {
            let context = Context { sync_policy: Some(&sync_policy), ..context };
            let plan = without_used_deletions(&selected.desired, &state, &context, snapshot);
            if !postponed.remove(&plan, &mut selected.desired, &mut state, snapshot) {
                break plan;
            }
            sync_policy.is_whole &=
                selected.desired.declares(&Key::server()) == request.desired.declares(&Key::server());
            if postponed.has_creation {
                sync_policy.prune = None;
            }
        },
        Some(past) => {
            let (plan, more) = further.revert(past, (snapshot, &inventory), &mut state, &context, &mut left)?;
            findings.extend(more);
            plan
        }
    };
    let desired = &selected.desired;
    let mut plan = plan.of_part(&selected).with_users(&state);
    plan.left_out.extend(postponed.keys);
    findings.extend(postponed.warnings);
    // This names the ids of the data too. The generations of a server cannot tell a saved plan that an object was replaced.
    plan.show_retention(&state);
    order_networks(&mut plan);
    hint_for_members(&mut plan);
    plan.changes.iter_mut().for_each(|change| add_effects(change, snapshot));
    state::service::name_repeated_checks(&mut plan, desired, &inventory);
    restarts::name_moves(&mut plan, &state);
    restarts::name_needed(&mut plan, &state);
    if request.selection.is_everything() {
        restarts::add_open(&mut plan, &inventory, (desired, &state), snapshot);
    }
    findings.extend(refusals::of_changes(&plan, desired, &state, snapshot));
    let planned_writes = writes(&plan);
    findings.extend(obstacles::of_instances(&plan, &planned_writes, &state, snapshot));
    findings.extend(kept_data::obstacles(&plan, &planned_writes, &state, (snapshot, &inventory)));
    if further.past.is_none() {
        findings.extend(volume_guards::refusals(&planned_writes, &state));
        findings.extend(volume_guards::warnings(&state));
    }
    findings.extend(parents::taken(&plan, &planned_writes, &state));
    findings.extend(product::changes::refused(&plan, desired, &state, &snapshot.info, &further.listed));
    findings.extend(product::keys::unknown(&plan, desired, &state, &snapshot.info, &further.listed));
    findings.extend(product::releases::refused(&plan, desired, &state, &snapshot.info));
    if !plan.is_empty() && plan.barred.is_empty() && !findings.iter().any(Finding::is_error) {
        match order::of(&plan, &state, &snapshot.info).map(|ordered| steps::paused_by(&ordered, &state)) {
            Ok(paused) => restarts::name_pauses(&mut plan, &paused),
            Err(errors) => findings.extend(errors),
        }
    }
    if request.back_to.is_some() {
        findings.extend(cautions::of_rollback(&writes(&plan), &inventory));
    }
    findings.extend(cautions::of_plan(&plan, request, &inventory, snapshot));
    plan.notes.extend(findings.extract_if(.., |finding| !finding.is_error()));
    let is_new = |it: &Finding| findings.iter().all(|known| known.message != it.message);
    let retyped: Vec<Finding> = refusals::retyped(&request.desired, &state).into_iter().filter(is_new).collect();
    plan.barred.extend(findings.into_iter().chain(retyped));
    plan.digest = plan.digest();
    Ok(ServerPlan { plan, state, left })
}

/// Replaces the planner's hints about members, which name commands for a Seedbed cluster.
fn hint_for_members(plan: &mut Plan) {
    for note in plan.notes.iter_mut().filter(|note| note.code == Code::MemberNotJoined) {
        (note.message, note.help) = (format!("{}; {}", note.message, refusals::HOW_TO_JOIN), Vec::new());
    }
    let is_of_address = |it: &Finding| it.place.as_ref().is_some_and(|at| at.pointer.starts_with("/cluster/members/"));
    for error in plan.barred.iter_mut().filter(|it| it.code == Code::ImpossibleChange && is_of_address(it)) {
        error.help = vec!["declare its present address: the API of LXD and Incus cannot change it".to_owned()];
    }
}

/// The objects that a plan changes, under their old and their new names.
pub fn keys(plan: &Plan) -> Vec<Key> {
    plan.changes.iter().flat_map(|change| change.earlier_key().into_iter().chain([change.key.clone()])).collect()
}

/// Plans, and prunes no object that the server protects, or for which it knows a user that the planner does not, such as the network of an ACL.
fn without_used_deletions(
    desired: &Desired,
    state: &ClusterState,
    context: &Context<'_>,
    snapshot: &ServerSnapshot,
) -> Plan {
    let (mut state, mut notes) = (Cow::Borrowed(state), Vec::new());
    loop {
        // The seed is fixed, because the server replaces every value that is chosen with it.
        let mut plan = preview_for_lxd(desired, &state, context, &mut SeededRng::new(0));
        kept_data::exclude_ephemeral(&mut plan, &state);
        let is_owned = |key: &Key| state.get(key).is_some_and(|it| it.management.source.is_some());
        let occupied = kept_data::occupied(&plan, &state, snapshot).into_iter();
        let occupied = occupied.map(|stays| (stays.key.clone(), refusals::not_pruned(&stays.key, &stays.why)));
        let mut refused = refusals::used_deletions(&plan, snapshot).into_iter().chain(occupied);
        let Some((key, note)) = refused.find(|(key, _)| is_owned(key)) else {
            plan.notes.extend(notes);
            return plan;
        };
        state.to_mut().objects.entry(key).and_modify(|object| object.management.source = None);
        notes.push(note);
    }
}

fn refuse_options(request: &PlanRequest, server: &str) -> Result<(), TargetError> {
    let policy = &request.sync_policy;
    let used = [("--canary", policy.canary.is_some()), ("--resume", policy.resume)];
    used.into_iter().find(|(_, is_used)| *is_used).map_or(Ok(()), |(option, _)| Err(needs_seedbed(option, server)))
}

pub fn needs_seedbed(option: &str, server: &str) -> TargetError {
    TargetError::invalid(format!("{option} needs a Seedbed cluster, and this is {server}: run the command without it"))
}

fn add_virtual_features(state: &mut ClusterState, info: &Info) {
    for (key, object) in &mut state.objects {
        let Some(feature) = virtual_feature(key, info) else { continue };
        object.spec.set_config(&object.spec.config().overlaid(&[(feature, "true")].into()));
    }
}

/// A bridge may be the parent of another network, and either may be the uplink of an OVN network. They are deleted the other way round.
fn order_networks(plan: &mut Plan) {
    let group = |it: &PlannedChange| (it.key.kind.clone(), it.action == Action::Delete);
    for changes in plan.changes.chunk_by_mut(|one, next| group(one) == group(next)) {
        changes.order_by(|change| {
            let layer = i8::from(change.variant != "bridge") + i8::from(change.variant == mapping::OVN);
            if change.action == Action::Delete { -layer } else { layer }
        });
    }
}

fn add_effects(change: &mut PlannedChange, snapshot: &ServerSnapshot) {
    let feature = virtual_feature(&change.key, &snapshot.info);
    change.fields.retain(|field| feature.is_none() || field.path.config_key() != feature);
    // Only the server knows the routes of its hosts.
    for field in change.fields.iter_mut().filter(|field| chosen_subnet(&change.key, field).is_some()) {
        field.after = Some(AUTO.to_owned());
    }
    let Some(answers) = snapshot.objects.get(&change.key).filter(|_| change.action != Action::Adopt) else { return };
    if change.key.kind.as_str() != Project::KIND {
        change.used_by.extend(users(&answers.shared));
        change.used_by.sort();
        change.used_by.dedup();
    }
    let mut fields = change.fields.iter().chain(change.members.iter().flat_map(|row| &row.fields));
    let is_bridge = change.key.kind.as_str() == Network::KIND && answers.shared["type"] == "bridge";
    let is_setting = |field: &FieldChange| field.path.config_key().is_some_and(|key| !key.starts_with("user."));
    if is_bridge && change.action == Action::Update && fields.any(is_setting) {
        (change.restarts, change.impact) = ("its DHCP and DNS server".to_owned(), Impact::Restart);
    }
}
