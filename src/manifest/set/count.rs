//! Expands `count`. Plans, pruning and other products then see ordinary instances.

use serde_json::Value;

use super::memory_estimate;
use super::object_set::{ObjectSet, SetObject};
use seedbed_kinds::Problem;
use seedbed_kinds::directives::{COUNT, RENAMED_FROM};
use seedbed_kinds::instance::service::order::{COUNT_MAX, numbered};
use seedbed_model::{Code, Spec};

/// The keys of a device whose value only one instance can have.
const UNIQUE_KEYS: [&str; 4] = ["ipv4.address", "ipv6.address", "hwaddr", "host_name"];

/// Replaces each declaration with a `count` by its instances, which may take `bytes_max` together.
pub fn expand(set: &mut ObjectSet<'_>, bytes_max: usize) {
    let with_count = set.objects.iter().filter(|(_, found)| found.declared.spec.0.contains_key(COUNT));
    let keys: Vec<_> = with_count.map(|(key, _)| key.clone()).collect();
    let counted: Vec<_> = keys.iter().filter_map(|key| set.objects.remove_entry(key)).collect();
    let mut bytes = 0;
    for (key, mut found) in counted {
        let count = take_count(&mut found.declared.spec).and_then(|count| {
            bytes += count * memory_estimate::of(&key, &found.declared);
            let text = format!("the instances of all counts take more than {} MiB", bytes_max >> 20);
            if bytes <= bytes_max { Ok(count) } else { Err(invalid(&[COUNT], text)) }
        });
        // A second declaration of the name is one of each instance, as it is when the set is read in batches.
        let last = count.as_ref().map_or(1, |count| *count);
        let again: Vec<_> = set.duplicates.extract_if(.., |(twice, _)| *twice == key && last > 0).collect();
        for (_, place) in again {
            set.duplicates.extend((1..=last).map(|number| (numbered(&key, number), place.clone())));
        }
        match count {
            Ok(count) => (1..=count).for_each(|number| set.insert(numbered(&key, number), found.clone())),
            Err(problem) => {
                set.findings.push(found.finding(*problem));
                set.insert(numbered(&key, 1), SetObject { has_error: true, ..found });
            }
        }
    }
}

fn take_count(spec: &mut Spec) -> Result<usize, Box<Problem>> {
    let count = spec.0.remove(COUNT).and_then(|count| usize::try_from(count.as_u64()?).ok());
    let wrong = || invalid(&[COUNT], format!("`count` must be a number from 0 to {COUNT_MAX}"));
    let count = count.filter(|count| *count <= COUNT_MAX).ok_or_else(wrong)?;
    if count <= 1 {
        return Ok(count);
    }
    if !spec.text(RENAMED_FROM).is_empty() {
        let problem = invalid(&[RENAMED_FROM], format!("{count} instances cannot have one earlier name"));
        let help = "to rename them, declare them singly for one apply, each with its own `renamed_from`";
        return Err(Box::new(problem.helping(help)));
    }
    for (name, device) in spec.0.get("devices").and_then(Value::as_object).into_iter().flatten() {
        if let Some(key) =
            UNIQUE_KEYS.into_iter().find(|key| device[*key].as_str().is_some_and(|it| !["", "none"].contains(&it)))
        {
            return Err(invalid(&["devices", name, key], format!("{count} instances cannot have one `{key}`")));
        }
    }
    Ok(count)
}

fn invalid(path: &[&str], text: String) -> Box<Problem> {
    Box::new(Problem::in_value(Code::InvalidCount, path, text))
}
