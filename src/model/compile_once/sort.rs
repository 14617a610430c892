//! One sort for all lists whose speed does not matter. `sort_by_key` compiles a whole sort for each call.

use std::cmp::Ordering;

/// Sorts through indices.
pub trait OrderBy<T> {
    /// A stable sort, which computes each key once.
    fn order_by<K: Ord>(&mut self, key: impl FnMut(&T) -> K);
}

impl<T> OrderBy<T> for [T] {
    fn order_by<K: Ord>(&mut self, mut key: impl FnMut(&T) -> K) {
        let mut keys = Vec::with_capacity(self.len());
        for item in &*self {
            keys.push(key(item));
        }
        sort(keys.len(), &|one, other| keys[one].cmp(&keys[other]), &mut |one, other| self.swap(one, other));
    }
}

fn sort(length: usize, compare: &dyn Fn(usize, usize) -> Ordering, swap: &mut dyn FnMut(usize, usize)) {
    let mut origins = Vec::from_iter(0..length);
    origins.sort_by(|one, other| compare(*one, *other));
    // Each cycle of the permutation is followed once. A place that has its item is its own origin.
    for start in 0..length {
        let mut place = start;
        while origins[place] != start {
            let origin = std::mem::replace(&mut origins[place], place);
            swap(place, origin);
            place = origin;
        }
        origins[place] = place;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn it_agrees_with_the_standard_sort_on_all_lists_of_five() {
        for number in 0..5_u32.pow(5) {
            let mut ours = [0, 1, 2, 3, 4].map(|place| (number / 5_u32.pow(place) % 5, place));
            let mut standard = ours;
            ours.order_by(|it| it.0);
            standard.sort_by_key(|it| it.0);
            assert_eq!(ours, standard);
        }
    }
}
