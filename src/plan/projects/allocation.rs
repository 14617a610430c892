//! How much of its limits a project has given out. As in LXD, the limits of its instances and volumes count, and not what
//! they use at the moment.

use std::collections::{BTreeMap, BTreeSet};

use super::content::ProjectContent;
use seedbed_kinds::Resource as _;
use seedbed_kinds::custom_volume::VolumeName;
use seedbed_kinds::image::{Image, ImageSpec};
use seedbed_kinds::network::Network;
use seedbed_kinds::storage_volume::StorageVolume;
use seedbed_kinds::tables::value::read_size;
use seedbed_model::Key;

/// The resources that every project shows.
const RESOURCES: [&str; 8] =
    ["containers", "cpu", "disk", "instances", "memory", "networks", "processes", "virtual-machines"];

/// The sums over one project.
#[derive(Default)]
pub struct Allocation {
    /// By resource: the name of its limit without `limits.`.
    pub amounts: BTreeMap<String, u64>,
    /// The objects that may take any amount of a resource.
    unbounded: BTreeSet<(String, Key)>,
}

impl Allocation {
    /// Adds up a project.
    pub fn of(project: &ProjectContent) -> Self {
        let mut sums = Self { amounts: RESOURCES.map(|name| (name.to_owned(), 0)).into(), ..Self::default() };
        for (key, instance) in project.instances() {
            let count = |name| instance.config.value(name).and_then(|text| text.parse().ok());
            sums.add("instances", key, Some(1));
            let is_virtual = project.state.get(key).is_some_and(|stored| stored.spec.text("type") == "virtual-machine");
            sums.add(if is_virtual { "virtual-machines" } else { "containers" }, key, Some(1));
            sums.add("cpu", key, count("limits.cpu"));
            sums.add("processes", key, count("limits.processes"));
            sums.add("memory", key, instance.config.value("limits.memory").and_then(read_size));
            for root in instance.roots() {
                sums.add_disk(project, key, root.value("pool"), root.value("size"));
            }
        }
        for volume in project.of_kind(StorageVolume::KIND) {
            let pool = VolumeName::of(&volume.key).map(|name| name.pool);
            sums.add_disk(project, &volume.key, pool, volume.spec.config().value("size"));
        }
        for image in project.of_kind(Image::KIND) {
            let bytes = |spec: ImageSpec| spec.metadata.size.saturating_add(spec.root.map_or(0, |root| root.size));
            sums.add("disk", &image.key, image.spec.read().map(bytes).ok());
        }
        for network in project.of_kind(Network::KIND) {
            sums.add("networks", &network.key, Some(1));
        }
        sums
    }

    /// A sentence for each selected object that may take any amount of a limited resource.
    pub(super) fn without_amounts(
        &self,
        project: &ProjectContent,
        is_selected: &dyn Fn(&(String, Key)) -> bool,
    ) -> Vec<String> {
        let mut found = Vec::new();
        for (resource, key) in
            self.unbounded.iter().filter(|entry| is_selected(entry) && project.limit(&entry.0).is_some())
        {
            let own = if resource.starts_with("disk") { "a size".to_owned() } else { format!("limits.{resource}") };
            found.push(format!("{key} needs {own} as a fixed amount, because its project has limits.{resource}"));
        }
        found
    }

    fn add_disk(&mut self, project: &ProjectContent, key: &Key, pool: Option<&str>, size: Option<&str>) {
        let bytes = size.and_then(read_size);
        self.add("disk", key, bytes);
        if let Some(of_pool) = pool.map(|pool| format!("disk.pool.{pool}")).filter(|it| project.limit(it).is_some()) {
            self.add(&of_pool, key, bytes);
        }
    }

    fn add(&mut self, resource: &str, key: &Key, amount: Option<u64>) {
        let sum = self.amounts.entry(resource.to_owned()).or_default();
        match amount {
            Some(amount @ 1..) => *sum = sum.saturating_add(amount),
            // To kernels and file systems zero often means no limit.
            Some(0) | None => drop(self.unbounded.insert((resource.to_owned(), key.clone()))),
        }
    }
}

/// The limits that are exceeded after a change, and were not, or by less, before it.
pub fn exceeded(before: Option<&ProjectContent>, after: &ProjectContent) -> Vec<String> {
    let (old, new) = (before.map(Allocation::of).unwrap_or_default(), Allocation::of(after));
    let old_limit = |resource: &str| before.and_then(|before| before.limit(resource));
    let mut found = Vec::new();
    for (resource, amount) in &new.amounts {
        let Some(limit) = after.limit(resource) else { continue };
        let old_amount = old.amounts.get(resource).copied().unwrap_or_default();
        let old_excess = old_limit(resource).map_or(0, |limit| old_amount.saturating_sub(limit));
        if amount.saturating_sub(limit) > old_excess {
            let is_size = resource == "memory" || resource.starts_with("disk");
            let [limit, amount] = [limit, *amount]
                .map(|number| if is_size { seedbed_model::ByteSize(number).to_string() } else { number.to_string() });
            found.push(format!(
                "limits.{resource} of the project {} is {limit}, and {amount} would be used: free some, or raise the limit",
                after.name
            ));
        }
    }
    let is_new = |entry: &(String, Key)| old_limit(&entry.0).is_none() || !old.unbounded.contains(entry);
    found.extend(new.without_amounts(after, &is_new));
    found
}
