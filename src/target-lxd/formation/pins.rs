//! A server that becomes a member presents the certificate of its cluster, and no longer the pinned one.
//!
//! The pin may be in a file of `lxc`, of `incus` or of the user, so its successor is stored apart, under a digest of the address
//! and the pin. A join's certificate is known beforehand. A bootstrap makes a new one, so a random proof is first left on the
//! server, where only its administrators can read it. The server that shows the proof is the same one.

use std::io::{self, Write as _};
use std::path::PathBuf;

use data_encoding::HEXLOWER;
use ring::rand::{SystemRandom, generate};
use serde_json::Value;
use sha2::{Digest as _, Sha256};

use super::operations::is_forming;
use crate::info::Info;
use crate::link::READ_LIMIT;
use seedbed_api::paths::SERVER;
use seedbed_client::{Client, fetch_certificate, fingerprint};

/// The key of the server that has the proof during a bootstrap.
pub(super) const PROOF_KEY: &str = "user.seedbed.bootstrap";

const CERTIFICATE: &str = "crt";
const PROOF: &str = "proof";

/// The directory with the certificates that have replaced pinned ones, if the user has one for the configuration.
#[derive(Clone, Debug)]
pub struct ClusterPins(pub Option<PathBuf>);

impl ClusterPins {
    /// Pins the certificate of the cluster, if an apply has made the server of `client` a member. Returns whether it has.
    pub async fn follow(&self, client: &Client) -> bool {
        if let Some(stored) = self.read(client, CERTIFICATE)
            && let Some(other) = client.with_pin(&stored)
            && Info::query(&other.with_timeout(READ_LIMIT), None).await.is_ok()
        {
            return client.repin(&stored);
        }
        let Some(proven) = self.proven(client).await else { return false };
        if self.expect(client, &proven).is_ok() {
            drop(self.file(client, PROOF).map(std::fs::remove_file));
        }
        client.repin(&proven)
    }

    async fn proven(&self, client: &Client) -> Option<String> {
        let expected = self.read(client, PROOF)?;
        let presented = fetch_certificate(client.first_pin()?.0).await.ok()?;
        let other = client.with_pin(&presented)?.with_timeout(READ_LIMIT);
        let is_done = !is_forming(&other).await.ok()?;
        let server: Value = other.get(SERVER).await.ok()?;
        let info = Info::read(&server);
        let is_final = is_done && info.is_clustered && info.fingerprint == fingerprint(&presented).ok()?;
        (is_final && digest(server["config"][PROOF_KEY].as_str()?) == expected).then_some(presented)
    }

    /// Stores the certificate that the server of `client` is going to present.
    pub(super) fn expect(&self, client: &Client, certificate: &str) -> io::Result<()> {
        if client.socket().is_some() { Ok(()) } else { self.write(client, CERTIFICATE, certificate) }
    }

    /// Makes a proof, and stores its digest.
    pub(super) fn new_proof(&self, client: &Client) -> io::Result<String> {
        let random = generate::<[u8; 32]>(&SystemRandom::new()).map_err(|_| io::Error::other("no random numbers"))?;
        let proof = HEXLOWER.encode(&random.expose());
        self.write(client, PROOF, &digest(&proof)).map(|()| proof)
    }

    fn file(&self, client: &Client, extension: &str) -> Option<PathBuf> {
        let (address, pin) = client.first_pin()?;
        let name = digest(&format!("{address} {}", fingerprint(pin).unwrap_or_default()));
        Some(self.0.as_ref()?.join(name).with_extension(extension))
    }

    fn read(&self, client: &Client, extension: &str) -> Option<String> {
        std::fs::read_to_string(self.file(client, extension)?).ok()
    }

    fn write(&self, client: &Client, extension: &str, text: &str) -> io::Result<()> {
        let store = || {
            let place = self.0.as_ref().zip(self.file(client, extension));
            let (dir, path) = place.ok_or_else(|| io::Error::other("HOME is not set"))?;
            std::fs::create_dir_all(dir)?;
            let mut file = tempfile::NamedTempFile::new_in(dir)?;
            file.write_all(text.as_bytes())?;
            file.persist(path)?.sync_all()
        };
        store().map_err(|cause| {
            io::Error::other(format!(
                "the cluster's certificate cannot be stored ({cause}): name a writable directory in SEEDBED_CONF"
            ))
        })
    }
}

fn digest(text: &str) -> String {
    HEXLOWER.encode(&Sha256::digest(text))
}
