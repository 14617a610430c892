//! The same world with another story: an image is spread, and an instance of it is started, stopped and moved, while members crash,
//! lose their power and leave. Any member may decide, as after a change of leader, also on a state that is old.

use seedbed_host::ImageMetadata;
use seedbed_kinds::instance::PowerState;
use seedbed_kinds::{self as kinds, Rng};
use seedbed_model::{
    Assignment, Change, Command, Config, Declared, Key, MemberName, PlacementPhase, PlacementPolicy, Put, Spec, Stage,
};
use seedbed_plan::requests::{self, ApiRequest};
use seedbed_plan::{self as plan, read_set};
use serde_json::json;

use crate::bugs::{self, Bug};
use crate::invariants::{self, Violation};
use crate::member::Member;
use crate::neighbours::{Neighbour, root_of};
use crate::people::{Known, expect, spec_of};
use crate::world::{ROUNDS_MAX, World};
use crate::{faults, in_threads, number_of, seeds, told};

const SEEDS: u64 = 60;
const STEPS: u32 = 1_200;
const COPIES: u32 = 2;

#[test]
fn every_seed_keeps_images_and_moving_instances() {
    let seeds: Vec<u64> = number_of("SEEDBED_SEED").map_or_else(|| seeds(SEEDS), |seed| vec![seed]);
    let runs = in_threads(&seeds, |seed| Workloads::run(seed, &bugs::NONE).map_err(|broken| told(seed, &broken)));
    let failures: Vec<&str> = runs.iter().filter_map(|run| run.as_ref().err()).map(String::as_str).collect();
    assert!(failures.is_empty(), "{} of {} seeds fail:\n{}", failures.len(), seeds.len(), failures.join("\n"));
    let n_moves: usize = runs.into_iter().flatten().sum();
    assert!(n_moves >= seeds.len() / 2, "only {n_moves} moves came to their end");
}

#[test]
fn a_member_that_gives_a_root_up_too_early_is_caught() {
    static BUG: Bug = Bug {
        objects: |mut objects| {
            for object in objects.iter_mut().filter(|object| object.is_moving()) {
                for next in object.placements.values_mut().filter(|it| it.assignment != Assignment::Withdrawn) {
                    (next.phase, next.observed, next.applied_generation) =
                        (PlacementPhase::Created, object.generation, object.generation);
                }
            }
            objects
        },
        ..bugs::NONE
    };
    let caught = (0..SEEDS).find_map(|seed| Workloads::run(seed, &BUG).err());
    assert_eq!(caught.map(|violation| violation.invariant), Some("data"));
}

struct Workloads {
    world: World,
    instance: Key,
    image: Key,
}

impl Workloads {
    /// Runs one seed, and returns how many moves came to their end.
    fn run(seed: u64, bug: &'static Bug) -> Result<usize, Violation> {
        // Transfers set timers. Nobody drives this runtime, so none of them ever fires.
        let timers = tokio::runtime::Builder::new_current_thread().enable_time().build().expect("a runtime");
        let _entered = timers.enter();
        let mut story = Self::begin(World::new(seed, bug))?;
        for _ in 0..STEPS {
            story.step()?;
            story.check_data()?;
        }
        faults::stop(&mut story.world.members, &story.world.log);
        story.settle()?;
        story.check_data()?;
        let changes = story.world.log.after(0).iter().flat_map(|entry| &entry.changes);
        let both =
            changes.filter(|it| it.key == story.instance).filter_map(|it| it.before.as_ref().zip(it.after.as_ref()));
        Ok(both.filter(|(before, after)| before.is_moving() && !after.is_moving()).count())
    }

    fn begin(mut world: World) -> Result<Self, Violation> {
        for _ in 0..4 {
            world.join()?;
        }
        let (first, says) =
            (world.somebody(), ImageMetadata { architecture: "x86_64".to_owned(), ..Default::default() });
        let machine = &world.members[&first].machine;
        let fingerprint = machine.fake.images.add(says);
        let files = machine.now(machine.fake.host().images.observe(&fingerprint)).ok().flatten().expect("it was added");
        let (instance, image) = (Key::new("instance", "sample"), Key::new("image", fingerprint.as_str()));
        let mut story = Self { world, instance, image };
        let import = story.place_image(spec_of(json!({"architecture": "x86_64", "metadata": files.metadata})), [first]);
        story.world.commit(import)?;
        let mut spec = kinds::of(&story.instance).expect("a kind").example();
        spec.0.insert("image".to_owned(), json!(fingerprint));
        let pool = (Key::new("storage-pool", "data"), spec_of(json!({"driver": "dir"})));
        for (key, spec) in [pool, (story.instance.clone(), spec)] {
            story.world.people.manifest.objects.insert(key, Declared { spec, ..Declared::default() });
        }
        story.settle()?;
        story.world.people.manifest.objects.clear();
        Ok(story)
    }

    fn step(&mut self) -> Result<(), Violation> {
        self.connect();
        let world = &mut self.world;
        match world.schedule.below(1_000) {
            0..440 => world.run_a_member(),
            440..660 => world.let_one_catch_up(),
            660..920 => return world.deliver_one(),
            920..955 => self.ask(),
            955..965 => self.restore_copies(),
            965..977 => faults::strike(&mut world.members, &world.log, world.now, &mut world.faults),
            977..996 => world.pass_some_time(),
            _ => return self.change_members(),
        }
        Ok(())
    }

    /// Tells each machine which others answer.
    fn connect(&self) {
        for member in self.world.members.values() {
            let placement = |other: &Member| member.replica.get(&self.instance)?.placements.get(&other.name);
            let neighbour = |other: &Member| Neighbour {
                fake: other.machine.fake.clone(),
                is_holder: placement(other).is_some_and(|placement| placement.assignment != Assignment::Lost),
            };
            let others = self.world.members.values().filter(|other| other.name != member.name && other.is_up());
            member.machine.neighbours.set(others.map(neighbour).collect());
        }
    }

    fn anybody(&mut self) -> MemberName {
        self.world.schedule.pick(&self.world.log.head.members()).expect("there are members").clone()
    }

    fn ask(&mut self) {
        let (here, target, key) = (self.anybody(), self.anybody(), &self.instance);
        let (liveness, world) = (self.world.liveness(), &mut self.world);
        let seen = if world.schedule.percent(30) { &world.members[&here].replica } else { &world.log.head };
        let state = seen.part(&|known| read_set::of_move(key, known));
        let stamp = world.people.stamp(&Known { state: &state, liveness: &liveness, here: &here, at: world.now });
        let request = ApiRequest { state: &state, liveness: &liveness, here: &here, key, stamp };
        let decided = match world.schedule.below(10) {
            0..2 => requests::set_power(&request, PowerState::Running, None),
            2..5 => requests::set_power(&request, PowerState::Stopped, None),
            _ => requests::move_instance(&request, &target),
        };
        world.under_way.extend(decided.ok());
    }

    /// What the leader does for an image that too few members have.
    fn restore_copies(&mut self) {
        let (leader, state) = (self.anybody(), &self.world.log.head);
        let image = &state.objects[&self.image];
        let members = plan::further_copies(image, image.placement_policy, &leader, state, &self.world.liveness());
        if !members.iter().eq(image.placements.keys()) {
            let command = self.place_image(image.spec.clone(), members);
            self.world.under_way.push(command);
        }
    }

    fn place_image(&mut self, spec: Spec, members: impl IntoIterator<Item = MemberName>) -> Command {
        let put = Put {
            key: self.image.clone(),
            placement_policy: PlacementPolicy::Replicas(COPIES),
            stage: Stage::Live,
            references: kinds::references(&self.image, &spec),
            spec,
            applied: None,
            management: None,
            placements: members.into_iter().map(|member| (member, Config::default())).collect(),
        };
        let unchanged = [&self.image, &Key::membership()].map(|key| expect(&self.world.log.head, key));
        self.world.people.write(self.world.now, unchanged.into(), vec![Change::Put(put)])
    }

    /// A member joins, or one is lost that has the only copy of nothing.
    fn change_members(&mut self) -> Result<(), Violation> {
        if self.world.members.len() < 4 {
            return self.world.join();
        }
        let name = self.anybody();
        let is_elsewhere = |holders: Vec<&MemberName>| holders.iter().any(|holder| **holder != name);
        let instance = &self.world.log.head.objects[&self.instance];
        let is_spare = instance
            .placements
            .get(&name)
            .is_none_or(|it| it.assignment == Assignment::Withdrawn && instance.has_arrived());
        if is_spare && is_elsewhere(self.with_image()) { self.world.leave(&name) } else { Ok(()) }
    }

    /// The members that are to keep the image, and do.
    fn with_image(&self) -> Vec<&MemberName> {
        let image = &self.world.log.head.objects[&self.image];
        let holds = |name: &&MemberName| self.world.members[*name].machine.holds(name, image);
        image.assigned().map(|(name, _)| name).filter(holds).collect()
    }

    fn n_roots(&self) -> usize {
        let root = root_of(&self.instance, self.world.log.head.objects[&self.instance].uid);
        self.world.members.values().filter(|member| member.machine.fake.volumes.has(&root)).count()
    }

    fn check_data(&self) -> Result<(), Violation> {
        let detail =
            || format!("at revision {}: no machine has the root of the instance", self.world.log.head.revision);
        (self.n_roots() > 0).then_some(()).ok_or_else(|| Violation { invariant: "data", detail: detail() })
    }

    /// Without faults the instance is on one machine, and the image on as many as it should be.
    fn settle(&mut self) -> Result<(), Violation> {
        for round in 0..ROUNDS_MAX {
            self.connect();
            self.restore_copies();
            if round >= 2 && self.world.is_at_rest() {
                break;
            }
            self.world.round()?;
        }
        invariants::check_end(&self.world.log.head, &self.world.members)?;
        self.world.still_to_do()?;
        let (n_roots, n_images) = (self.n_roots(), self.with_image().len());
        let detail = format!("at rest there are {n_roots} roots and {n_images} copies of the image");
        (n_roots == 1 && n_images == COPIES as usize).then_some(()).ok_or(Violation { invariant: "copies", detail })
    }
}
