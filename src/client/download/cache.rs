//! The documents that this process has fetched, kept compressed in its memory.
//!
//! One is used only after its server has answered a conditional request with 304, so the cache is never stale.

use std::collections::VecDeque;
use std::io::{self, Read as _};

use bytes::Bytes;
use flate2::Compression;
use flate2::bufread::{GzEncoder, MultiGzDecoder};
use hyper::HeaderMap;
use hyper::header::{CONTENT_ENCODING, ETAG, HeaderValue, IF_MODIFIED_SINCE, IF_NONE_MATCH, LAST_MODIFIED};
use parking_lot::Mutex;

/// The documents that were used least recently go when there are more of them, or when they take more memory.
const DOCUMENTS_MAX: usize = 64;
const BYTES_MAX: usize = 16 << 20;
/// A longer `ETag` or date is not kept.
const VALIDATOR_BYTES_MAX: usize = 1024;

/// The cache of this process.
pub static CACHE: DocumentCache = DocumentCache::new();

/// The address of a document, and the certificate that its server had to have. A server that one project trusts by its
/// certificate must not decide what others get.
pub type CacheKey = (String, String);

/// A file that is read as a whole.
#[derive(Clone)]
pub struct FetchedDocument {
    /// The headers that ask whether it has changed; none when its server gives no way to ask.
    pub conditions: HeaderMap,
    gzip: Bytes,
}

impl FetchedDocument {
    /// The document of a response.
    pub fn new(headers: &HeaderMap, body: Vec<u8>) -> io::Result<Self> {
        let condition = |(validator, condition)| {
            let value = headers.get(validator).filter(|value: &&HeaderValue| value.len() <= VALIDATOR_BYTES_MAX)?;
            // A copy, because the value shares the buffer of its connection.
            Some((condition, HeaderValue::from_bytes(value.as_bytes()).ok()?))
        };
        let conditions = [(ETAG, IF_NONE_MATCH), (LAST_MODIFIED, IF_MODIFIED_SINCE)].into_iter().filter_map(condition);
        let encoding = headers.get(CONTENT_ENCODING).map(|encoding| encoding.as_bytes().to_ascii_lowercase());
        let mut gzip = Vec::new();
        if matches!(encoding.as_deref(), Some(b"gzip" | b"x-gzip")) {
            gzip = body;
        } else {
            GzEncoder::new(body.as_slice(), Compression::fast()).read_to_end(&mut gzip)?;
        }
        Ok(Self { conditions: conditions.collect(), gzip: gzip.into_boxed_slice().into() })
    }

    /// Its text, or as much of it as fits into `bytes_max`.
    pub fn text(&self, bytes_max: u64) -> io::Result<Vec<u8>> {
        let mut text = Vec::new();
        MultiGzDecoder::new(&*self.gzip).take(bytes_max).read_to_end(&mut text)?;
        Ok(text)
    }
}

/// Documents, the one that was used last first.
pub struct DocumentCache(Mutex<VecDeque<(CacheKey, FetchedDocument)>>);

impl DocumentCache {
    const fn new() -> Self {
        Self(Mutex::new(VecDeque::new()))
    }

    /// The document that was last fetched from there.
    pub fn get(&self, origin: &CacheKey) -> Option<FetchedDocument> {
        self.0.lock().iter().find(|(other, _)| other == origin).map(|(_, document)| document.clone())
    }

    /// Keeps a document that has just been used, if its server can be asked whether it has changed.
    pub fn keep(&self, origin: CacheKey, document: FetchedDocument) {
        let size =
            |(origin, document): &(CacheKey, FetchedDocument)| origin.0.len() + origin.1.len() + document.gzip.len();
        let (mut documents, entry) = (self.0.lock(), (origin, document));
        documents.retain(|(other, _)| *other != entry.0);
        if !entry.1.conditions.is_empty() && size(&entry) <= BYTES_MAX {
            documents.push_front(entry);
        }
        while documents.len() > DOCUMENTS_MAX || documents.iter().map(size).sum::<usize>() > BYTES_MAX {
            documents.pop_back();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn origin(number: usize) -> CacheKey {
        (format!("https://images.example/{number}"), String::new())
    }

    fn tagged() -> HeaderMap {
        [(ETAG, HeaderValue::from_static("\"a\""))].into_iter().collect()
    }

    #[test]
    fn a_document_is_kept_for_its_origin_while_its_server_can_confirm_it() {
        let cache = DocumentCache::new();
        cache.keep(origin(0), FetchedDocument::new(&tagged(), b"{}".to_vec()).expect("a document"));
        let kept = cache.get(&origin(0)).expect("kept");
        assert_eq!(kept.conditions[IF_NONE_MATCH], "\"a\"");
        assert_eq!([9, 1].map(|bytes_max| kept.text(bytes_max).expect("its text")), [&b"{}"[..], b"{"]);
        assert!(cache.get(&(origin(0).0, "another certificate".to_owned())).is_none());
        cache.keep(origin(0), FetchedDocument::new(&HeaderMap::new(), b"{}".to_vec()).expect("a document"));
        assert!(cache.get(&origin(0)).is_none());
    }

    #[test]
    fn the_oldest_documents_make_room() {
        let kept = |count: usize, bytes: usize| {
            let (cache, document) =
                (DocumentCache::new(), FetchedDocument { conditions: tagged(), gzip: vec![0; bytes].into() });
            (0..count).for_each(|number| cache.keep(origin(number), document.clone()));
            (0..count).filter(|number| cache.get(&origin(*number)).is_some()).collect::<Vec<_>>()
        };
        assert_eq!(kept(DOCUMENTS_MAX + 1, 1), (1..=DOCUMENTS_MAX).collect::<Vec<_>>());
        assert_eq!((kept(3, BYTES_MAX / 3), kept(1, BYTES_MAX)), (vec![1, 2], vec![]));
    }
}
