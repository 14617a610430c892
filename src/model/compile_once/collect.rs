//! Builds maps from iterators without a sort.

/// `collect` into a `BTreeMap` compiles a whole stable sort, about 13 kB, for each type of iterator.
pub trait CollectMap: Iterator + Sized {
    /// Inserts the entries one by one. As with `collect`, the last value of a key wins.
    fn collect_map<M: Default + Extend<Self::Item>>(self) -> M {
        let mut map = M::default();
        map.extend(self);
        map
    }
}

impl<K, V, I: Iterator<Item = (K, V)>> CollectMap for I {}
