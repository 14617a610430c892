//! The work queue of one member: which objects wait, which are being worked on, and which one is next. It is
//! client-go's work queue with dependencies between objects, and knows neither hosts nor time.
//!
//! An object has one worker at a time: a request that comes meanwhile is processed afterwards. An object waits for
//! those that it needs, and its removal for those that use it. The number of workers for each kind is limited. An
//! object that waits never delays another one that does not need it.

use std::collections::{BTreeMap, BTreeSet};

use seedbed_kinds::Intent;
use seedbed_model::{Key, KindName};

/// Objects, each with its task.
pub(super) struct WorkQueue<T> {
    waiting: BTreeMap<Key, Waiting<T>>,
    working: BTreeMap<Key, Gates>,
    /// The queues by kind, with the objects that may be ready.
    queues: BTreeMap<KindName, BTreeMap<Position, Key>>,
    /// The objects that wait for another one, by that one: they are checked again when it has been processed.
    parked: BTreeMap<Key, BTreeSet<Key>>,
    /// The waiting removals, by the objects that they need and by the resources that they will free.
    leaving: BTreeMap<Key, BTreeSet<Key>>,
    freeing: BTreeMap<String, BTreeSet<Key>>,
    n_added: u64,
}

/// What decides when an object is ready.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Gates {
    /// Whether it is created or removed.
    pub intent: Intent,
    /// What it needs on this member.
    pub needs: BTreeSet<Key>,
    /// The resources of the machine that it uses exclusively.
    pub occupies: BTreeSet<String>,
    /// The most objects of its kind that are worked on at the same time.
    pub parallel_max: usize,
}

/// Why an object is processed, in the order of priority.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Trigger {
    /// It is new, has changed, or has failed and is due again.
    Change,
    /// All objects are checked regularly, because the host may have been changed.
    Resync,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Position {
    trigger: Trigger,
    number: u64,
}

struct Waiting<T> {
    position: Position,
    gates: Gates,
    parked_on: Option<Key>,
    task: T,
}

impl<T> Default for WorkQueue<T> {
    fn default() -> Self {
        Self {
            waiting: BTreeMap::new(),
            working: BTreeMap::new(),
            queues: BTreeMap::new(),
            parked: BTreeMap::new(),
            leaving: BTreeMap::new(),
            freeing: BTreeMap::new(),
            n_added: 0,
        }
    }
}

impl<T> WorkQueue<T> {
    /// Adds an object to its queue. One that is queued already keeps its position and gets the new task.
    pub fn add(&mut self, key: Key, trigger: Trigger, gates: Gates, task: T) {
        self.n_added += 1;
        let new = Position { trigger, number: self.n_added };
        let position = self.take(&key).map_or(new, |waiting| waiting.position.min(new));
        if gates.intent == Intent::Absent {
            for need in &gates.needs {
                self.leaving.entry(need.clone()).or_default().insert(key.clone());
            }
            for thing in &gates.occupies {
                self.freeing.entry(thing.clone()).or_default().insert(key.clone());
            }
        }
        self.queue_of(&key).insert(position, key.clone());
        self.waiting.insert(key, Waiting { position, gates, parked_on: None, task });
    }

    /// Removes an object from its queue. Work on it that has begun continues.
    pub fn remove(&mut self, key: &Key) {
        self.take(key);
    }

    /// Removes all objects whose task is no longer wanted.
    pub fn retain(&mut self, is_wanted: impl Fn(&Key, &T) -> bool) {
        let unwanted = self.waiting.iter().filter(|(key, waiting)| !is_wanted(key, &waiting.task));
        for key in unwanted.map(|(key, _)| key.clone()).collect::<Vec<_>>() {
            self.take(&key);
        }
    }

    /// The task of a queued object.
    pub fn get(&self, key: &Key) -> Option<&T> {
        self.waiting.get(key).map(|waiting| &waiting.task)
    }

    /// The queued objects with their tasks.
    pub fn iter(&self) -> impl Iterator<Item = (&Key, &T)> {
        self.waiting.iter().map(|(key, waiting)| (key, &waiting.task))
    }

    /// Whether the object is queued or being worked on.
    pub fn has(&self, key: &Key) -> bool {
        self.waiting.contains_key(key) || self.working.contains_key(key)
    }

    /// The next object that is ready. It counts as being worked on until [`done`](Self::done). `None` when all queued
    /// objects have to wait.
    pub fn next(&mut self) -> Option<(Key, T)> {
        loop {
            let key = self.first()?;
            match self.blocker(&key) {
                Some(blocker) => self.park(&key, blocker),
                None => {
                    let waiting = self.take(&key)?;
                    self.working.insert(key.clone(), waiting.gates);
                    return Some((key, waiting.task));
                }
            }
        }
    }

    /// Ends the work on an object, whether it succeeded or not.
    pub fn done(&mut self, key: &Key) {
        self.working.remove(key);
        self.release(key);
    }

    /// The first object of all kinds below their limit.
    fn first(&self) -> Option<Key> {
        let heads = self.queues.iter().filter_map(|(kind, queue)| Some((kind, queue.first_key_value()?)));
        let open = heads.filter(|(kind, (_, key))| {
            let n_working = self.working.keys().filter(|working| working.kind == **kind).count();
            self.waiting.get(*key).is_some_and(|waiting| n_working < waiting.gates.parallel_max.max(1))
        });
        open.min_by_key(|(_, (position, _))| **position).map(|(_, (_, key))| key.clone())
    }

    /// The object for which another one has to wait. In a circular dependency, one of the objects does not wait.
    fn blocker(&self, key: &Key) -> Option<Key> {
        let gates = &self.waiting.get(key)?.gates;
        let at_work =
            self.working.iter().find(|(other, held)| *other == key || gates.wait_for_end_of(key, other, held));
        if let Some((other, _)) = at_work {
            return Some(other.clone());
        }
        let is_made = |need: &&Key| self.waiting.get(*need).is_some_and(|it| it.gates.intent == Intent::Present);
        let freed = |thing: &String| self.freeing.get(thing).into_iter().flatten();
        let in_line: Vec<&Key> = match gates.intent {
            Intent::Present => {
                gates.needs.iter().filter(is_made).chain(gates.occupies.iter().flat_map(freed)).collect()
            }
            Intent::Absent => self.leaving.get(key).into_iter().flatten().collect(),
        };
        in_line.into_iter().find(|other| !self.waits_for(other, key)).cloned()
    }

    /// Whether `from` is `to`, or waits for it through other objects that are all still queued.
    fn waits_for<'a>(&'a self, mut from: &'a Key, to: &Key) -> bool {
        while from != to {
            match self.waiting.get(from).and_then(|waiting| waiting.parked_on.as_ref()) {
                Some(next) if !self.working.contains_key(next) => from = next,
                Some(_) | None => return false,
            }
        }
        true
    }

    fn park(&mut self, key: &Key, blocker: Key) {
        let Some(waiting) = self.waiting.get_mut(key) else { return };
        let position = waiting.position;
        waiting.parked_on = Some(blocker.clone());
        self.queue_of(key).remove(&position);
        self.parked.entry(blocker.clone()).or_default().insert(key.clone());
        self.raise_priority(blocker, position.trigger);
    }

    /// Raises the priority of an object to that of the objects that wait for it.
    fn raise_priority(&mut self, key: Key, trigger: Trigger) {
        let mut next = Some(key);
        while let Some(key) = next {
            let Some(waiting) = self.waiting.get_mut(&key).filter(|waiting| waiting.position.trigger > trigger) else {
                return;
            };
            let before = waiting.position;
            waiting.position.trigger = trigger;
            let (position, parked_on) = (waiting.position, waiting.parked_on.clone());
            if parked_on.is_none() {
                let queue = self.queue_of(&key);
                queue.remove(&before);
                queue.insert(position, key);
            }
            next = parked_on;
        }
    }

    /// Removes an object from its queue, and requeues the objects that waited for it.
    fn take(&mut self, key: &Key) -> Option<Waiting<T>> {
        let waiting = self.waiting.remove(key)?;
        match &waiting.parked_on {
            Some(blocker) => forget(&mut self.parked, blocker, key),
            None => {
                self.queue_of(key).remove(&waiting.position);
            }
        }
        if waiting.gates.intent == Intent::Absent {
            waiting.gates.needs.iter().for_each(|need| forget(&mut self.leaving, need, key));
            waiting.gates.occupies.iter().for_each(|thing| forget(&mut self.freeing, thing, key));
        }
        self.release(key);
        Some(waiting)
    }

    fn release(&mut self, blocker: &Key) {
        for key in self.parked.remove(blocker).into_iter().flatten() {
            let Some(waiting) = self.waiting.get_mut(&key) else { continue };
            waiting.parked_on = None;
            let position = waiting.position;
            self.queue_of(&key).insert(position, key);
        }
    }

    fn queue_of(&mut self, key: &Key) -> &mut BTreeMap<Position, Key> {
        self.queues.entry(key.kind.clone()).or_default()
    }
}

impl Gates {
    /// Whether the object `key` has to wait until the work on `other` has ended.
    fn wait_for_end_of(&self, key: &Key, other: &Key, held: &Self) -> bool {
        let is_next_in_order = match self.intent {
            Intent::Present => held.intent == Intent::Present && self.needs.contains(other),
            Intent::Absent => held.needs.contains(key),
        };
        is_next_in_order || !self.occupies.is_disjoint(&held.occupies)
    }
}

fn forget<K: Ord>(index: &mut BTreeMap<K, BTreeSet<Key>>, at: &K, key: &Key) {
    if let Some(keys) = index.get_mut(at) {
        keys.remove(key);
        if keys.is_empty() {
            index.remove(at);
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn gates(intent: Intent, needs: &[&str]) -> Gates {
        let needs = needs.iter().map(|key| key.parse().expect("a key")).collect();
        Gates { intent, needs, occupies: BTreeSet::new(), parallel_max: 2 }
    }

    fn add(queue: &mut WorkQueue<u32>, key: &str, trigger: Trigger, gates: Gates) {
        queue.add(key.parse().expect("a key"), trigger, gates, 0);
    }

    /// All objects that are ready.
    fn ready(queue: &mut WorkQueue<u32>) -> Vec<String> {
        std::iter::from_fn(|| queue.next()).map(|(key, _)| key.to_string()).collect()
    }

    fn done(queue: &mut WorkQueue<u32>, key: &str) -> Vec<String> {
        queue.done(&key.parse().expect("a key"));
        ready(queue)
    }

    use Intent::{Absent, Present};
    use Trigger::{Change, Resync};

    #[test]
    fn a_request_for_an_object_at_work_is_processed_afterwards() {
        let mut queue = WorkQueue::default();
        let key = Key::new("pool", "a");
        queue.add(key.clone(), Change, gates(Present, &[]), 1);
        assert_eq!(queue.next(), Some((key.clone(), 1)));
        queue.add(key.clone(), Change, gates(Present, &[]), 2);
        queue.add(key.clone(), Change, gates(Present, &[]), 3);
        assert_eq!(queue.next(), None);
        queue.done(&key);
        assert_eq!(queue.next(), Some((key, 3)), "only the newest");
    }

    #[test]
    fn makers_wait_for_what_they_need_and_removals_for_their_users() {
        let mut queue = WorkQueue::default();
        add(&mut queue, "vm/a", Change, gates(Present, &["pool/a"]));
        add(&mut queue, "vm/b", Change, gates(Present, &["pool/other"]));
        add(&mut queue, "pool/a", Change, gates(Present, &[]));
        assert_eq!(ready(&mut queue), ["vm/b", "pool/a"], "an object that is not queued exists already");
        assert_eq!(done(&mut queue, "pool/a"), ["vm/a"]);
        add(&mut queue, "pool/a", Change, gates(Absent, &[]));
        assert_eq!(ready(&mut queue), [""; 0], "it is in use");
        add(&mut queue, "vm/a", Change, gates(Absent, &["pool/a"]));
        assert_eq!(done(&mut queue, "vm/a"), ["vm/a"]);
        assert_eq!(done(&mut queue, "vm/a"), ["pool/a"]);
    }

    #[test]
    fn changes_go_before_resyncs_and_raise_the_priority_of_what_they_need() {
        let mut queue = WorkQueue::default();
        for key in ["pool/a", "pool/b", "pool/c"] {
            add(&mut queue, key, Resync, Gates { parallel_max: 1, ..gates(Present, &[]) });
        }
        add(&mut queue, "vm/a", Change, gates(Present, &["pool/c"]));
        assert_eq!(ready(&mut queue), ["pool/c"]);
        assert_eq!(done(&mut queue, "pool/c"), ["vm/a", "pool/a"]);
    }

    #[test]
    fn a_resource_that_a_removal_frees_is_used_after_it() {
        let mut queue = WorkQueue::default();
        let disk = |intent| Gates { occupies: ["/dev/sdb".to_owned()].into(), ..gates(intent, &[]) };
        add(&mut queue, "pool/new", Change, disk(Present));
        add(&mut queue, "pool/old", Change, disk(Absent));
        add(&mut queue, "pool/free", Change, gates(Present, &[]));
        assert_eq!(ready(&mut queue), ["pool/old", "pool/free"]);
        assert_eq!(done(&mut queue, "pool/old"), ["pool/new"]);
    }

    #[derive(Clone, Debug)]
    enum Event {
        Add { number: usize, trigger: Trigger, gates: Gates },
        Drop(usize),
        Start,
        End(usize),
    }

    fn key(number: usize) -> Key {
        Key::new(["pool", "net", "vm"][number % 3], &number.to_string())
    }

    /// Dependencies may be circular; with `is_ordered`, objects need only those with a lower number.
    fn event(is_ordered: bool) -> impl Strategy<Value = Event> {
        let add = (0..9_usize, any::<[bool; 2]>(), prop::collection::btree_set(0..9_usize, 0..3), 0..4_usize);
        prop_oneof![
            4 => add.prop_map(move |(number, [is_change, is_made], needs, thing)| {
                let needs = needs.into_iter().filter(|need| *need < number || (!is_ordered && *need != number));
                let gates = Gates {
                    intent: if is_made { Present } else { Absent },
                    needs: needs.map(key).collect(),
                    occupies: (thing < 2).then(|| thing.to_string()).into_iter().collect(),
                    parallel_max: 2,
                };
                Event::Add { number, trigger: if is_change { Change } else { Resync }, gates }
            }),
            1 => (0..9_usize).prop_map(Event::Drop),
            4 => Just(Event::Start),
            3 => (0..9_usize).prop_map(Event::End),
        ]
    }

    /// The rules, checked one by one without any index.
    fn must_wait(key: &Key, gates: &Gates, other: &Key, held: &Gates, is_at_work: bool) -> bool {
        let shares = !gates.occupies.is_disjoint(&held.occupies);
        match (gates.intent, held.intent) {
            (Present, Present) => gates.needs.contains(other) || (is_at_work && shares),
            (Present, Absent) => shares,
            (Absent, Absent) => held.needs.contains(key) || (is_at_work && shares),
            (Absent, Present) => is_at_work && (held.needs.contains(key) || shares),
        }
    }

    fn play(events: Vec<Event>, is_ordered: bool) {
        let mut queue: WorkQueue<usize> = WorkQueue::default();
        let (mut waiting, mut working) = (BTreeMap::new(), BTreeMap::<Key, Gates>::new());
        for (at, event) in events.into_iter().enumerate() {
            match event {
                Event::Add { number, trigger, gates } => {
                    queue.add(key(number), trigger, gates.clone(), at);
                    waiting.insert(key(number), (gates, at));
                }
                Event::Drop(number) => {
                    queue.retain(|other, _| *other != key(number));
                    waiting.remove(&key(number));
                }
                Event::End(number) => {
                    queue.done(&key(number));
                    working.remove(&key(number));
                }
                Event::Start => {
                    let Some((started, task)) = queue.next() else {
                        assert!(!working.is_empty() || waiting.is_empty(), "deadlock: {waiting:?}");
                        continue;
                    };
                    let (gates, newest) = waiting.remove(&started).expect("it was queued");
                    assert_eq!(task, newest);
                    assert!(!working.contains_key(&started), "{started} is worked on twice");
                    assert!(working.keys().filter(|other| other.kind == started.kind).count() < gates.parallel_max);
                    for (other, held) in &working {
                        assert!(!must_wait(&started, &gates, other, held, true), "{started} goes beside {other}");
                    }
                    for (other, (held, _)) in waiting.iter().filter(|_| is_ordered) {
                        assert!(!must_wait(&started, &gates, other, held, false), "{started} goes before {other}");
                    }
                    working.insert(started, gates);
                }
            }
        }
        // Whatever has happened, each object is processed in the end.
        working.keys().for_each(|key| queue.done(key));
        while let Some((key, _)) = queue.next() {
            waiting.remove(&key);
            queue.done(&key);
        }
        assert!(waiting.is_empty(), "they are never worked on: {waiting:?}");
        assert!(queue.parked.is_empty() && queue.leaving.is_empty() && queue.freeing.is_empty());
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(2_000))]

        #[test]
        fn dependencies_are_kept_and_every_object_is_processed(events in prop::collection::vec(event(true), 1..60)) {
            play(events, true);
        }

        #[test]
        fn circular_dependencies_do_not_deadlock(events in prop::collection::vec(event(false), 1..60)) {
            play(events, false);
        }
    }
}
