//! What programs have written while no client was connected to them: `record-output`. LXD shows it as logs of the
//! instance. It is kept in memory only, and the oldest makes room for the newest.

use std::collections::VecDeque;

use bytes::Bytes;
use parking_lot::Mutex;

use seedbed_model::{Key, Revision};

/// How much is kept of all programs together.
const KEPT_BYTES: usize = 64 << 20;

/// The recorded streams of this member's instances.
#[derive(Default)]
pub struct Recordings(Mutex<VecDeque<Recording>>);

struct Recording {
    /// The key and the uid of the instance.
    instance: (Key, Revision),
    name: String,
    bytes: Bytes,
}

impl Recording {
    fn is_of(&self, (key, uid): (&Key, Revision)) -> bool {
        self.instance.0 == *key && self.instance.1 == uid
    }
}

impl Recordings {
    /// How much is kept of one stream.
    pub const STREAM_BYTES_MAX: u64 = 16 << 20;

    /// Keeps a stream under a name.
    pub fn keep(&self, (key, uid): (&Key, Revision), name: String, bytes: Vec<u8>) {
        let mut all = self.0.lock();
        all.push_back(Recording { instance: (key.clone(), uid), name, bytes: bytes.into() });
        while all.iter().map(|it| it.bytes.len()).sum::<usize>() > KEPT_BYTES {
            all.pop_front();
        }
    }

    /// The names of the streams of an instance.
    pub fn names(&self, instance: (&Key, Revision)) -> Vec<String> {
        self.0.lock().iter().filter(|it| it.is_of(instance)).map(|it| it.name.clone()).collect()
    }

    /// A stream; `None` when it is not kept any more.
    pub fn get(&self, instance: (&Key, Revision), name: &str) -> Option<Bytes> {
        let all = self.0.lock();
        all.iter().find(|it| it.is_of(instance) && it.name == name).map(|it| it.bytes.clone())
    }

    /// Forgets a stream. False when there was none.
    pub fn forget(&self, instance: (&Key, Revision), name: &str) -> bool {
        let mut all = self.0.lock();
        let before = all.len();
        all.retain(|it| !it.is_of(instance) || it.name != name);
        all.len() < before
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_oldest_makes_room_for_the_newest() {
        let (key, other) = (Key::new("instance", "c1"), Key::new("instance", "c2"));
        let (recordings, instance) = (Recordings::default(), (&key, Revision(7)));
        let size = KEPT_BYTES / 2;
        for name in ["a", "b", "c"] {
            recordings.keep(instance, name.to_owned(), vec![0; size]);
        }
        assert_eq!(recordings.names(instance), ["b", "c"]);
        assert_eq!(recordings.names((&other, Revision(7))), [""; 0], "another one of the same apply has others");
        assert_eq!(recordings.names((&key, Revision(8))), [""; 0], "an earlier instance of the name has others");
        assert!(recordings.get(instance, "a").is_none() && recordings.get(instance, "c").is_some());
        assert!(recordings.forget(instance, "c") && !recordings.forget(instance, "c"));
    }
}
