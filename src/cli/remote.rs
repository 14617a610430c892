//! `--remote`: a cluster that is reached over HTTPS instead of the socket of this machine.

use std::path::{Path, PathBuf};

use clap::Args;

use seedbed_client::{Client, ClientError, Identity};
use seedbed_model::split_address;
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;

/// The options that name another machine, and the certificates of both sides.
#[derive(Args, Clone, Debug, Default)]
pub struct RemoteArgs {
    /// Talk to the member at https://HOST:PORT instead of the daemon of this machine
    // No variable of the environment: which cluster a command changes is to be seen in the command.
    #[arg(long = "remote", global = true, value_name = "URL")]
    pub remote_url: Option<String>,
    /// For https: the certificate of the cluster [env: SEEDBED_CLUSTER_CERT]
    #[arg(long, global = true, value_name = "FILE")]
    cluster_cert: Option<PathBuf>,
    /// For https: a certificate that the cluster trusts [env: SEEDBED_CLIENT_CERT]
    #[arg(long, global = true, value_name = "FILE")]
    client_cert: Option<PathBuf>,
    /// For https: its key [env: SEEDBED_CLIENT_KEY]
    #[arg(long, global = true, value_name = "FILE")]
    client_key: Option<PathBuf>,
}

impl RemoteArgs {
    /// The same, with the files that the environment names where no option does.
    #[must_use]
    pub fn or_environment(self) -> Self {
        let named = |name: &str| std::env::var_os(name).filter(|path| !path.is_empty()).map(PathBuf::from);
        Self {
            remote_url: self.remote_url,
            cluster_cert: self.cluster_cert.or_else(|| named("SEEDBED_CLUSTER_CERT")),
            client_cert: self.client_cert.or_else(|| named("SEEDBED_CLIENT_CERT")),
            client_key: self.client_key.or_else(|| named("SEEDBED_CLIENT_KEY")),
        }
    }

    /// Whether a client certificate or its key is given.
    pub fn has_identity(&self) -> bool {
        self.client_cert.is_some() || self.client_key.is_some()
    }

    /// A client for `url` that accepts only the certificate of the cluster. Nothing is sent yet.
    ///
    /// # Errors
    /// When the URL is not `https://HOST:PORT`, or a file is missing or unusable.
    pub fn client(&self, url: &str) -> Result<Client, Failure> {
        let address = address_of(url).ok_or_else(|| {
            Failure::usage(format!("`{url}` is not https://HOST:PORT")).hint("members listen on port 8443 by default")
        })?;
        let unusable = |error: ClientError| Failure::new(Exit::Failed, error.to_string());
        let cluster = read(self.cluster_cert.as_deref(), "--cluster-cert", url)?;
        let identity = if self.has_identity() {
            let certificate = read(self.client_cert.as_deref(), "--client-cert", url)?;
            let key = read(self.client_key.as_deref(), "--client-key", url)?;
            Some(Identity::from_pem(&certificate, &key).map_err(unusable)?)
        } else {
            None
        };
        Client::https(address, &cluster, identity.as_ref()).map_err(unusable)
    }
}

/// The `HOST:PORT` of `https://HOST:PORT`.
pub fn address_of(url: &str) -> Option<&str> {
    let address = url.strip_prefix("https://")?.trim_end_matches('/');
    split_address(address)?.1.map(|_| address)
}

fn read(file: Option<&Path>, option: &str, url: &str) -> Result<String, Failure> {
    let file = file.ok_or_else(|| Failure::usage(format!("{option} is needed to query {url}")))?;
    std::fs::read_to_string(file)
        .map_err(|cause| Failure::because(format!("read {}", file.display()), &cause).exiting(Exit::NoInput))
}
