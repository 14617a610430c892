//! Tests of `seedbed_host::fetch_image`, which needs two machines.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use tokio::io::AsyncReadExt as _;

use crate::{FakeHost, FakeImages};
use seedbed_host::{
    ByteStream, ExpectedImage, Fingerprint, HostFuture, ImageFiles, ImageMetadata, ImagePart, ImageSource, Images,
    MemberServices, StepContext, fetch_image,
};

fn says(text: &str) -> ImageMetadata {
    let properties = [("description".to_owned(), text.repeat(500))].into_iter().collect();
    ImageMetadata { architecture: "x86_64".to_owned(), properties, ..ImageMetadata::default() }
}

/// Gives seven hundred bytes at a time, and counts how often it is asked.
struct Broken {
    images: Arc<FakeImages>,
    asked: AtomicU32,
    /// How many answers have anything in them.
    full: u32,
}

impl ImageSource for Broken {
    fn find<'a>(&'a self, image: &'a Fingerprint) -> HostFuture<'a, Option<ImageFiles>> {
        self.images.observe(image)
    }

    fn read<'a>(&'a self, image: &'a Fingerprint, part: ImagePart, from: u64) -> HostFuture<'a, ByteStream> {
        Box::pin(async move {
            let limit = if self.asked.fetch_add(1, Ordering::Relaxed) < self.full { 700 } else { 0 };
            let stream = Images::read(self.images.as_ref(), image, part, from).await?;
            Ok(Box::pin(stream.take(limit)) as ByteStream)
        })
    }
}

/// An image on another machine, and a machine that gets it from there.
fn machines(full: u32) -> (Fingerprint, MemberServices, Arc<Broken>) {
    let images = FakeHost::new().images;
    let image = images.add(says("a test "));
    let source = Arc::new(Broken { images, asked: AtomicU32::new(0), full });
    let mut member = FakeHost::new().member();
    member.cluster.image_source = Arc::clone(&source) as _;
    (image, member, source)
}

fn only(image: &Fingerprint) -> ExpectedImage {
    ExpectedImage { fingerprint: Some(image.clone()), ..ExpectedImage::default() }
}

#[tokio::test]
async fn an_image_comes_once_however_often_its_stream_breaks_and_however_many_need_it() {
    let (image, member, source) = machines(u32::MAX);
    let (expected, context) = (only(&image), StepContext::detached());
    let fetch = || fetch_image(&member, &expected, &context);
    let (one, other) = tokio::join!(fetch(), fetch());
    let files = one.expect("fetched");
    assert_eq!(files, other.expect("fetched"));
    assert_eq!(u64::from(source.asked.load(Ordering::Relaxed)), files.size().div_ceil(700));
    assert_eq!(member.host.images.observe(&image).await, Ok(Some(files)));
}

#[tokio::test]
async fn nothing_is_kept_of_what_ends_early_or_is_something_else() {
    let context = StepContext::detached();
    let (image, member, _) = machines(2);
    let broken = fetch_image(&member, &only(&image), &context).await.expect_err("it ends");
    assert_eq!((broken.reason, member.host.images.list().await), ("TransferBroken", Ok(Vec::new())));
    let (image, member, _) = machines(u32::MAX);
    let wrong = ExpectedImage { metadata: Some(Fingerprint::of_digest(&[7; 32])), ..only(&image) };
    let refused = fetch_image(&member, &wrong, &context).await.expect_err("another image");
    assert_eq!((refused.reason, member.host.images.list().await), ("WrongFingerprint", Ok(Vec::new())));
}

#[tokio::test]
async fn an_image_that_nobody_has_is_missing() {
    let (member, image) = (FakeHost::new().member(), Fingerprint::of_digest(&[1; 32]));
    let missing = fetch_image(&member, &only(&image), &StepContext::detached()).await.expect_err("nobody has it");
    assert!(missing.reason == "ImageMissing" && missing.hint.is_some(), "{missing}");
}
