//! A server between two writes. It takes a step only if that breaks no rule which holds before the apply and after it.

use std::collections::{BTreeMap, BTreeSet};

use super::effects::{self, ObjectWrite};
use super::rules::{ExclusiveUse, ObjectFacts, project_config, record_name, served_addresses};
use crate::info::Info;
use crate::write::steps::WriteStep;
use seedbed_kinds as kinds;
use seedbed_kinds::profile::is_heritable;
use seedbed_kinds::tables::value::read_size;
use seedbed_model::{ClusterState, Code, Config, Finding, Key, Object, ProjectName};
use seedbed_plan::effective::is_instance;
use seedbed_plan::projects::ProjectShare;

/// Why a server would refuse a step now.
pub struct RuleBreach {
    pub message: String,
    /// How to split the commit.
    pub remedy: String,
    /// The other objects that have what the step needs.
    pub holders: Vec<Key>,
}

impl RuleBreach {
    fn new(message: String, remedy: &str) -> Self {
        Self { message, remedy: format!("split the commit: {remedy}"), holders: Vec::new() }
    }
}

/// The state with its facts, and with indexes that keep the cost of a step apart from the size of the server.
#[derive(Clone, Default)]
struct IndexedState {
    state: ClusterState,
    facts: BTreeMap<Key, ObjectFacts>,
    users: BTreeMap<Key, BTreeSet<Key>>,
    holders: BTreeMap<ExclusiveUse, BTreeSet<Key>>,
    has_unique_record_names: bool,
    totals: BTreeMap<ProjectName, BTreeMap<String, u64>>,
}

pub struct WriteReplay {
    now: IndexedState,
    /// The server after all steps.
    end: IndexedState,
    /// The earlier keys of renamed objects. A server gives their users the new names.
    renamed: BTreeSet<Key>,
}

impl WriteReplay {
    /// The server before the steps. Fails if they leave an object that the server would not write or start.
    pub fn new(state: &ClusterState, steps: &[WriteStep<'_>], info: &Info) -> Result<Self, Vec<Finding>> {
        let now = IndexedState::of(state.clone(), info);
        let mut last = state.clone();
        for step in steps {
            store(effects::of(step, &last), &mut last);
        }
        let renamed = steps.iter().filter_map(|step| step.planned.earlier_key()).map(|key| key.unlocated()).collect();
        let replay = Self { now, end: IndexedState::of(last, info), renamed };
        let mut errors = replay.lasting_faults(steps);
        errors.extend(steps.iter().filter(|step| step.is_last).filter_map(|step| replay.lasting_clash(step)));
        errors.extend(steps.iter().filter_map(|step| replay.lasting_record_clash(step)));
        if errors.is_empty() { Ok(replay) } else { Err(errors) }
    }

    /// Whether an object names another one after the apply.
    pub fn is_used_by(&self, used: &Key, user: &Key) -> bool {
        self.end.facts.get(user).is_some_and(|facts| facts.needs.contains(&used.unlocated()))
    }

    /// Makes a step, unless the server would refuse it.
    pub fn make(&mut self, step: &WriteStep<'_>) -> Result<(), RuleBreach> {
        let (undo, verdict) = self.attempt(step);
        if verdict.is_err() {
            self.now.write(undo);
        }
        verdict
    }

    /// The same without making it.
    pub fn check(&mut self, step: &WriteStep<'_>) -> Result<(), RuleBreach> {
        let (undo, verdict) = self.attempt(step);
        self.now.write(undo);
        verdict
    }

    fn lasting_faults(&self, steps: &[WriteStep<'_>]) -> Vec<Finding> {
        let mut errors = Vec::new();
        for (key, facts) in self.end.facts.iter().filter(|(_, facts)| !facts.faults.is_empty()) {
            let own = steps.iter().find(|step| step.planned.key == *key);
            let before = self.now.facts.get(&own.map_or_else(|| key.clone(), |step| step.planned.stored_key()));
            if before.is_some_and(|before| before.faults.len() >= facts.faults.len()) {
                continue;
            }
            let cause = own.or_else(|| steps.iter().rev().find(|step| self.is_used_by(&step.planned.key, key)));
            for fault in
                facts.faults.keys().filter(|fault| before.is_none_or(|before| !before.faults.contains_key(*fault)))
            {
                let error = Code::CannotStart.error(fault.clone()).helping(format!("change {key} in the same commit"));
                errors.push(Finding { place: cause.and_then(|step| step.planned.at.clone()), ..error });
            }
        }
        errors
    }

    /// The error for a bridge that gets the address of another one which stays.
    fn lasting_clash(&self, step: &WriteStep<'_>) -> Option<Finding> {
        let key = &step.planned.key;
        let held = self.now.state.get(&step.planned.stored_key()).map(served_addresses).unwrap_or_default();
        let gained = served_addresses(self.end.state.get(key)?).into_iter().filter(|address| !held.contains(address));
        let has = |other: &Object, address: &String| other.key != *key && served_addresses(other).contains(address);
        let mut clashes = gained.filter_map(|address| {
            let other = self.end.state.of_kind(key.kind.as_str()).find(|other| has(other, &address))?;
            Some(format!("{key} cannot have the address {address}: {} keeps it", other.key))
        });
        let error =
            Code::OverlappingSubnets.error(clashes.next()?).helping("give it another subnet, or prune that bridge");
        Some(Finding { place: step.planned.at.clone(), ..error })
    }

    /// The error for a new record whose name has to be unique, and that another zone has.
    fn lasting_record_clash(&self, step: &WriteStep<'_>) -> Option<Finding> {
        let key = &step.planned.key;
        let name = record_name(key).filter(|_| !self.now.has(key))?;
        let other = self.end.rivals(&name).into_iter().find(|other| other != key)?;
        let text = format!("{key} has the name of {other}, and this LXD allows a name in only one of its zones");
        let error = Code::NotAppliedToLxd.error(text).helping("choose another name, or upgrade LXD");
        Some(Finding { place: step.planned.at.clone(), ..error })
    }

    /// Makes a step, and returns the writes that undo it.
    fn attempt(&mut self, step: &WriteStep<'_>) -> (Vec<ObjectWrite>, Result<(), RuleBreach>) {
        let writes = effects::of(step, &self.now.state);
        let as_stored = |write: &ObjectWrite| ObjectWrite {
            key: write.key.clone(),
            object: self.now.state.get(&write.key).cloned(),
        };
        let undo = writes.iter().map(as_stored).collect();
        let project = kinds::project_of(&step.planned.key);
        let old_config = project.as_ref().and_then(|project| project_config(project, &self.now.state));
        let before = self.now.write(writes);
        let mut verdict = before.iter().try_for_each(|(key, facts)| self.judge(key, facts.as_ref(), step));
        if let Some((project, old_config)) = project.zip(old_config) {
            verdict = verdict.and_then(|()| self.judge_project(&project, &old_config));
        }
        (undo, verdict)
    }

    /// Judges an object that a step has reached. `before` has its earlier facts, unless it is new.
    fn judge(&self, key: &Key, before: Option<&ObjectFacts>, step: &WriteStep<'_>) -> Result<(), RuleBreach> {
        let Some(now) = self.now.facts.get(key) else { return self.judge_deletion(key, step) };
        let nothing = ObjectFacts::default();
        // A renamed object is judged by what it was under its earlier name, which no fact remembers.
        let is_renamed = before.is_none() && step.planned.earlier_key().is_some();
        let (before, end) = (before.unwrap_or(&nothing), self.end.facts.get(key).unwrap_or(&nothing));
        let is_awaited = |need: &&Key| !self.now.has(need) && self.end.has(need);
        if let Some(missing) = now.needs.difference(&before.needs).find(is_awaited) {
            return Err(RuleBreach::new(format!("{key} needs {missing}"), &format!("create {missing} in the first")));
        }
        let is_passing = |fault: &String| !before.faults.contains_key(fault) && !end.faults.contains_key(fault);
        if let Some((fault, remedy)) = now.faults.iter().find(|(fault, _)| is_passing(fault)) {
            return Err(RuleBreach::new(fault.clone(), &format!("in the first, {remedy}")));
        }
        let is_new =
            |violation: &&String| !before.violations.contains(*violation) && !end.violations.contains(*violation);
        if let Some(violation) = now.violations.iter().find(is_new) {
            return Err(RuleBreach::new(
                violation.clone(),
                "loosen the project in the first, and tighten it in the second",
            ));
        }
        if let Some(pool) =
            before.root_pool.as_ref().filter(|pool| !step.moves && now.root_pool.as_ref() != Some(*pool))
        {
            let remedy = format!("give {key} a root disk of its own, or delete it, in the first");
            let breach =
                RuleBreach::new(format!("{key} would lose its root disk in the storage pool `{pool}`"), &remedy);
            return Err(RuleBreach { holders: vec![key.clone()], ..breach });
        }
        now.uses.difference(&before.uses).try_for_each(|used| self.judge_use(key, used))?;
        let grown =
            now.amounts.iter().filter(|(resource, amount)| before.amounts.get(*resource).unwrap_or(&0) < *amount);
        grown.filter(|_| !is_renamed).try_for_each(|(resource, _)| self.judge_limit(&key.project, resource))
    }

    fn judge_deletion(&self, key: &Key, step: &WriteStep<'_>) -> Result<(), RuleBreach> {
        let name = key.unlocated();
        if self.renamed.contains(&name) || self.now.has(&name) {
            return Ok(());
        }
        // The server decides about users that stay, such as the bridge of a host that an interface names.
        let is_released = |user: &&Key| !self.is_used_by(key, user) && **user != step.planned.key;
        match self.now.users.get(&name).into_iter().flatten().find(is_released) {
            None => Ok(()),
            Some(user) => {
                let remedy = format!("keep {key} in the first, and remove it in the second");
                Err(RuleBreach { holders: vec![user.clone()], ..RuleBreach::new(format!("{user} uses it"), &remedy) })
            }
        }
    }

    fn judge_use(&self, key: &Key, used: &ExclusiveUse) -> Result<(), RuleBreach> {
        // The server decides about objects that share it in the end.
        let sharing = self.end.rivals(used);
        let is_rival = |other: &Key| other != key && !sharing.contains(other);
        let holders: Vec<Key> = self.now.rivals(used).into_iter().filter(is_rival).collect();
        let Some(holder) = holders.first() else { return Ok(()) };
        let what = used.spoken();
        let remedy = format!("take {what} from {holder} in the first, and give it to {key} in the second");
        let breach = RuleBreach::new(format!("{holder} has {what}"), &remedy);
        Err(RuleBreach { holders, ..breach })
    }

    fn judge_limit(&self, project: &ProjectName, resource: &str) -> Result<(), RuleBreach> {
        if !self.now.exceeds(project, resource) || self.end.exceeds(project, resource) {
            return Ok(());
        }
        let takes_some = |(key, facts): &(&Key, &ObjectFacts)| {
            key.project == *project && facts.amounts.get(resource).is_some_and(|amount| *amount > 0)
        };
        let holders = self.now.facts.iter().filter(takes_some).map(|(key, _)| key.clone()).collect();
        let message = format!("the project {project} would exceed its limits.{resource}");
        Err(RuleBreach {
            holders,
            ..RuleBreach::new(message, "raise the limit in the first, and lower it in the second")
        })
    }

    /// A server checks the contents against a changed restriction even if the project is not restricted.
    fn judge_project(&self, project: &ProjectName, old: &Config) -> Result<(), RuleBreach> {
        let Some(new) = project_config(project, &self.now.state) else { return Ok(()) };
        let mut changed = old.keys().chain(new.keys()).filter(|name| old.get(*name) != new.get(*name));
        changed
            .clone()
            .filter_map(|name| name.strip_prefix("limits."))
            .try_for_each(|resource| self.judge_limit(project, resource))?;
        let Some(name) = changed.find(|name| name.starts_with("restricted.")) else { return Ok(()) };
        if kinds::tables::restricted::is_restricted(&new) {
            return Ok(());
        }
        let mut enforced = new.overlaid(&[("restricted", "true")].into());
        enforced.retain(|name, _| !name.starts_with("limits."));
        let with_devices =
            self.now.state.objects.values().filter(|object| {
                object.key.project == *project && (is_instance(&object.key) || is_heritable(&object.key))
            });
        let mut violations =
            with_devices.flat_map(|object| ProjectShare::of(object, &enforced, &self.now.state).violations);
        match violations.next() {
            None => Ok(()),
            Some(violation) => Err(RuleBreach {
                message: format!("the server checks a change of `{name}` even without `restricted`, and {violation}"),
                remedy: "declare `restricted: false`, and keep the `restricted.*` keys as they are".to_owned(),
                holders: Vec::new(),
            }),
        }
    }
}

impl IndexedState {
    fn of(state: ClusterState, info: &Info) -> Self {
        let keys: Vec<Key> = state.objects.keys().cloned().collect();
        let mut indexed = Self { state, has_unique_record_names: info.has_unique_record_names(), ..Self::default() };
        for key in &keys {
            indexed.refresh(key);
        }
        indexed
    }

    /// Stores objects. Returns those that this has reached, each with its earlier facts.
    fn write(&mut self, writes: Vec<ObjectWrite>) -> BTreeMap<Key, Option<ObjectFacts>> {
        let mut reached = BTreeSet::new();
        for write in &writes {
            reached.insert(write.key.clone());
            reached.extend(self.users.get(&write.key.unlocated()).into_iter().flatten().cloned());
        }
        store(writes, &mut self.state);
        reached.into_iter().map(|key| (key.clone(), self.refresh(&key))).collect()
    }

    /// Computes the facts of an object again, and returns the earlier ones.
    fn refresh(&mut self, key: &Key) -> Option<ObjectFacts> {
        let old = self.facts.remove(key);
        let totals = self.totals.entry(key.project.clone()).or_default();
        if let Some(old) = &old {
            for need in &old.needs {
                self.users.entry(need.clone()).or_default().remove(key);
            }
            for used in &old.uses {
                self.holders.entry(used.clone()).or_default().remove(key);
            }
            for (resource, amount) in &old.amounts {
                totals.entry(resource.clone()).and_modify(|total| *total = total.saturating_sub(*amount));
            }
        }
        if let Some(mut new) = self.state.get(key).map(|object| ObjectFacts::of(object, &self.state)) {
            new.uses.extend(record_name(key).filter(|_| self.has_unique_record_names));
            for need in &new.needs {
                self.users.entry(need.clone()).or_default().insert(key.clone());
            }
            for used in &new.uses {
                self.holders.entry(used.clone()).or_default().insert(key.clone());
            }
            for (resource, amount) in &new.amounts {
                let total = totals.entry(resource.clone()).or_default();
                *total = total.saturating_add(*amount);
            }
            self.facts.insert(key.clone(), new);
        }
        old
    }

    /// Whether any member has an object of this name.
    fn has(&self, name: &Key) -> bool {
        self.state.objects.range(name.clone()..).next().is_some_and(|(key, _)| key.unlocated() == *name)
    }

    /// The objects that have this, or a subnet that overlaps it.
    fn rivals(&self, used: &ExclusiveUse) -> BTreeSet<Key> {
        let ExclusiveUse::Subnet(subnet) = used else { return self.holders.get(used).cloned().unwrap_or_default() };
        let overlaps = |other: &ExclusiveUse| matches!(other, ExclusiveUse::Subnet(other) if other.overlaps(*subnet));
        self.holders.iter().filter(|(other, _)| overlaps(other)).flat_map(|(_, keys)| keys.iter().cloned()).collect()
    }

    fn exceeds(&self, project: &ProjectName, resource: &str) -> bool {
        let config = project_config(project, &self.state).unwrap_or_default();
        let limit = config.value(&format!("limits.{resource}")).and_then(read_size);
        let total = self.totals.get(project).and_then(|totals| totals.get(resource));
        limit.zip(total).is_some_and(|(limit, total)| *total > limit)
    }
}

fn store(writes: Vec<ObjectWrite>, state: &mut ClusterState) {
    for ObjectWrite { key, object } in writes {
        match object {
            Some(object) => state.objects.insert(key, object),
            None => state.objects.remove(&key),
        };
    }
}
