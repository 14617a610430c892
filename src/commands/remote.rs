//! `--remote`: a Seedbed cluster, an LXD or an Incus, instead of the daemon of this machine.

use std::path::{Path, PathBuf};

use clap::Args;

use seedbed_client::{Client, ClientError, Identity};
use seedbed_model::{ServerOptions, split_address, suggest, text_file};
use seedbed_target_lxd::MemberRemotes;
use seedbed_target_lxd::known::Remotes;
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;

/// The remotes that the environment of this process leads to.
pub(crate) const REMOTES: Remotes<'static> = Remotes { variable: &named_path };

fn named_path(variable: &str) -> Option<PathBuf> {
    std::env::var_os(variable).filter(|path| !path.is_empty()).map(PathBuf::from)
}

/// The options that name another machine, and the certificates of both sides.
#[derive(Args, Clone, Debug, Default)]
pub struct RemoteArgs {
    /// Talk to this Seedbed, LXD or Incus instead of the daemon of this machine: a name (see seedbed remote list),
    /// https://HOST:PORT, or the path of a socket
    // No variable of the environment: which cluster a command changes is to be seen in the command.
    #[arg(long = "remote", global = true, value_name = "REMOTE")]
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
        Self {
            remote_url: self.remote_url,
            cluster_cert: self.cluster_cert.or_else(|| named_path("SEEDBED_CLUSTER_CERT")),
            client_cert: self.client_cert.or_else(|| named_path("SEEDBED_CLIENT_CERT")),
            client_key: self.client_key.or_else(|| named_path("SEEDBED_CLIENT_KEY")),
        }
    }

    /// The same for this remote, if one is named.
    #[must_use]
    pub fn or_named(self, name: Option<String>) -> Self {
        Self { remote_url: name.or(self.remote_url), ..self }
    }

    /// The options with which another command reaches the same server; `None` without `--remote`.
    pub fn server_options(&self) -> Option<ServerOptions> {
        let shown = |file: &Option<PathBuf>| file.as_ref().map(|path| path.display().to_string());
        Some(ServerOptions {
            remote: self.remote_url.clone()?,
            cluster_cert: shown(&self.cluster_cert),
            client_cert: shown(&self.client_cert),
            client_key: shown(&self.client_key),
        })
    }

    /// Whether a client certificate or its key is given.
    pub fn has_identity(&self) -> bool {
        self.client_cert.is_some() || self.client_key.is_some()
    }

    /// The client of `--remote`, if that is given. Nothing is sent yet.
    ///
    /// # Errors
    /// When there is no remote of the name, or a certificate is missing or unusable.
    pub fn named_client(&self) -> Result<Option<Client>, Failure> {
        let Some(place) = self.remote_url.as_deref() else { return Ok(None) };
        let client = if !is_url(place) {
            client_of(place)
        } else if self.has_identity() {
            self.client(place)
        } else {
            Err(Failure::usage(format!("--client-cert and --client-key are needed to query {place}"))
                .hint(format!("on a member, trust the certificate: {}", suggest!("config trust add FILE")))
                .hint(format!(
                    "or enrol with a token: {}",
                    suggest!("remote add NAME {} --token TOKEN", place).without_remote()
                )))
        };
        client.map(Some)
    }

    /// The certificate of `--cluster-cert`, if that is given.
    ///
    /// # Errors
    /// When it cannot be read.
    pub fn server_pem(&self, url: &str) -> Result<Option<String>, Failure> {
        self.cluster_cert.as_deref().map(|file| read(Some(file), "--cluster-cert", url)).transpose()
    }

    /// The client certificate and its key, if one of them is given.
    ///
    /// # Errors
    /// When the other is missing, or one cannot be read.
    pub fn identity_pems(&self, url: &str) -> Result<Option<(String, String)>, Failure> {
        let both = || {
            Ok((
                read(self.client_cert.as_deref(), "--client-cert", url)?,
                read(self.client_key.as_deref(), "--client-key", url)?,
            ))
        };
        self.has_identity().then(both).transpose()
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
        let identity = self.identity_pems(url)?.map(|(certificate, key)| Identity::from_pem(&certificate, &key));
        let identity = identity.transpose().map_err(unusable)?;
        Client::https(address, &cluster, identity.as_ref()).map_err(unusable)
    }
}

/// The client for the name of a remote, or for a socket.
fn client_of(place: &str) -> Result<Client, Failure> {
    socket_of(place).map_or_else(|| REMOTES.find(place)?.client(), |socket| Ok(Client::foreign_unix(socket)))
}

/// The remotes that the members of a manifest can name.
pub(crate) fn of_members() -> MemberRemotes {
    MemberRemotes { connect: |place| client_of(place).map_err(|failure| failure.message), pins: REMOTES.cluster_pins() }
}

/// Whether a remote is given by its address. No name has a colon.
pub fn is_url(place: &str) -> bool {
    (place.is_empty() || place.contains(':')) && socket_of(place).is_none()
}

/// The socket of `unix://PATH`, or of a path with a slash. A directory stands for its `unix.socket`.
pub fn socket_of(place: &str) -> Option<PathBuf> {
    let path =
        place.strip_prefix("unix://").or_else(|| Some(place).filter(|it| it.contains('/') && !it.contains("://")))?;
    Some(if Path::new(path).is_dir() { Path::new(path).join("unix.socket") } else { path.into() })
}

/// The `HOST:PORT` of `https://HOST:PORT`.
pub fn address_of(url: &str) -> Option<&str> {
    let address = url.strip_prefix("https://")?.trim_end_matches('/');
    split_address(address)?.1.map(|_| address)
}

fn read(file: Option<&Path>, option: &str, url: &str) -> Result<String, Failure> {
    let file = file.ok_or_else(|| Failure::usage(format!("{option} is needed to query {url}")))?;
    text_file::read(file)
        .map_err(|cause| Failure::because(format!("read {}", file.display()), &cause).exiting(Exit::NoInput))
}
