//! The typed HTTP client.

pub use seedbed_client::{
    Body, BodyReader, BufferedResponse, Client, ClientError, DownloadError, Downloader, ExternalServer,
    ExternalServerError, Force, Identity, Waited, body, der_of, detect_dead_peer, fetch_certificate, fingerprint,
    pem_of, reader_body,
};

old_names!(client);
