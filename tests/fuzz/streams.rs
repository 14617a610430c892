//! What the fuzzer of simplestreams documents and the replay of its corpus do with bytes, and what must hold of any of them.
//!
//! The reader is private, so the replay is among its unit tests.

use super::{Stream, StreamIndex, parse};

/// Reads the bytes as an index and as a stream: never panics, every path stays below the server's address, and an image that
/// an alias finds is found by its fingerprint, too. Returns the number of streams and images that were found.
pub fn read(bytes: &[u8]) -> usize {
    let mut count = 0;
    if let Ok(index) = parse::<StreamIndex>(bytes) {
        index.streams().into_iter().for_each(check_path);
        count += index.streams().len();
    }
    let Ok(stream) = parse::<Stream>(bytes) else { return count };
    for image in ["base", "base/arm64"].into_iter().filter_map(|name| stream.find(name, "x86_64")) {
        image.paths.iter().for_each(|path| check_path(path));
        assert_eq!(image.paths.len(), 1 + usize::from(image.files.root.is_some()));
        assert!(image.properties.values().all(|value| !value.is_empty()), "{image:?}");
        assert!(stream.find(image.files.fingerprint.as_str(), "x86_64").is_some(), "{image:?}");
        count += 1;
    }
    count
}

fn check_path(path: &str) {
    let is_plain = path.bytes().all(|byte| byte.is_ascii_graphic() && !b"?#%@\\".contains(&byte));
    assert!(is_plain && !path.contains("//") && path.split('/').all(|step| step != ".."), "{path}");
}
