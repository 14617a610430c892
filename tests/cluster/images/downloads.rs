//! What a member asks of an image server, and how it gets along with one that fails.

use std::time::{Duration, Instant};

use super::server::Fault;
use super::with_site;

#[test]
fn a_stream_is_fetched_compressed_and_again_only_when_it_has_changed() {
    with_site(1, "fake", |site| {
        for (alias, image) in ["a", "b", "c"].map(|alias| (alias, site.publish(alias, "20260101"))) {
            site.ok(0, &format!("seedbed image copy ubuntu-minimal:{alias}"), &image);
        }
        assert_eq!(site.server.content.lock().n_streams, (1, 1));
        site.ok(0, "seedbed image copy ubuntu-minimal:a", &site.publish("a", "20260102"));
        assert_eq!(site.server.content.lock().n_streams, (2, 2));
    });
}

#[test]
fn a_download_goes_on_after_503_and_from_a_server_without_ranges() {
    with_site(1, "fake", |site| {
        let image = site.publish("base", "20260101");
        site.server.content.lock().faults.extend([
            ("index.json", Fault::Status("503 Busy\r\nretry-after: 2")),
            ("images.json", Fault::Status("502 Bad Gateway")),
            ("squashfs", Fault::NoRanges(40)),
            ("squashfs", Fault::Status("503 Busy")),
            ("squashfs", Fault::NoRanges(20)),
            ("squashfs", Fault::NoRanges(70)),
            ("squashfs", Fault::NoRanges(100)),
        ]);
        let begun = Instant::now();
        site.ok(0, "seedbed image copy images:base", &image);
        assert!(begun.elapsed() >= Duration::from_secs(4), "the pauses, of which the server has named one");
        assert!(site.server.content.lock().faults.is_empty());

        site.server.content.lock().faults.extend([("index.json", Fault::Status("403 Forbidden")); 2]);
        site.fails(0, "seedbed image copy images:base", "answered 403 Forbidden");
        assert_eq!(site.server.content.lock().faults.len(), 1, "a refusal is final");
    });
}
