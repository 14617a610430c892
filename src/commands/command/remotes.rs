//! `seedbed remote`: names for other servers, with the certificates to reach them.

use std::io::{IsTerminal as _, Write as _};
use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::{Args, Subcommand};
use serde_json::{Value, json};

use crate::remote::{REMOTES, RemoteArgs, socket_of};
use crate::session::{Session, failure};
use seedbed_client::{Client, Identity, fetch_certificate, fingerprint};
use seedbed_model::{Secret, split_address, suggest, text_file};
use seedbed_target_lxd::enrol::{self, TrustProof};
use seedbed_target_lxd::info::Info;
use seedbed_target_lxd::known::{self, KnownRemote};
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::screen::Table;

/// How long a server may take to answer.
const ANSWER_LIMIT: Duration = Duration::from_secs(30);
/// The port of an address that names none.
const USUAL_PORT: u16 = 8443;
/// The digits of a fingerprint that `lxc` shows.
const FINGERPRINT_DIGITS_MIN: usize = 12;

/// The arguments of `seedbed remote`.
#[derive(Args, Debug)]
pub struct RemotesArgs {
    #[command(subcommand)]
    verb: RemoteVerb,
}

#[derive(Subcommand, Debug)]
enum RemoteVerb {
    /// Give a server a name for --remote, and make it trust this client
    Add(AddRemoteArgs),
    /// List the remotes, those of lxc and incus included
    #[command(visible_alias = "ls")]
    List,
    /// Forget a remote; nothing changes on the server
    #[command(visible_alias = "rm")]
    Remove {
        /// The remote
        name: String,
    },
    /// Delete Seedbed's inventory, history and locks on an LXD or Incus; its objects stay
    Release {
        /// The remote, or the path of its socket; --remote may name it instead
        name: Option<String>,
    },
}

#[derive(Args, Debug)]
struct AddRemoteArgs {
    /// The name of the remote
    name: String,
    /// https://HOST[:PORT], or the path of a socket
    address: String,
    /// A token of `lxc config trust add`, `lxc auth identity create`, `incus config trust add` or `seedbed config trust add`
    #[arg(long, value_parser = |text: &str| Ok::<_, String>(Secret::new(text.trim().to_owned())))]
    token: Option<Secret>,
    /// A file with the trust password, or `-` for standard input
    #[arg(long, value_name = "FILE", conflicts_with = "token")]
    password_file: Option<PathBuf>,
    /// The fingerprint that the server's certificate must have; a token and --cluster-cert also provide it
    #[arg(long, value_name = "SHA256")]
    fingerprint: Option<String>,
    /// Pin no certificate: accept any that a certificate authority of this machine has issued for the host, as with ACME
    #[arg(long, conflicts_with = "fingerprint")]
    system_ca: bool,
}

/// Runs it.
///
/// # Errors
/// When a name is taken or unknown, or the server does not accept this client.
pub async fn run(args: &RemotesArgs, session: &Session) -> Result<Exit, Failure> {
    let remotes = REMOTES;
    match &args.verb {
        RemoteVerb::Add(args) => add(args, session).await?,
        RemoteVerb::List => list(&remotes.all()?, session)?,
        RemoteVerb::Remove { name } => {
            let is_trusted = remotes.remove(name)?.address.starts_with("https://");
            let trust = if is_trusted { "; the server trusts its certificate until you remove that there" } else { "" };
            session.screen.say(&format!("Removed the remote {name}{trust}"));
        }
        RemoteVerb::Release { name } => release(session.remote.clone().or_named(name.clone()), session).await?,
    }
    Ok(Exit::Done)
}

fn list(remotes: &[KnownRemote], session: &Session) -> Result<(), Failure> {
    let mut table = Table::new(["NAME", "ADDRESS", "FROM"]);
    remotes.iter().for_each(|it| table.push([&it.name, &it.address, it.program]));
    let value = |it: &KnownRemote| json!({ "name": it.name, "address": it.address, "from": it.program });
    session.screen.write_table(&table, &Value::Array(remotes.iter().map(value).collect()))
}

async fn release(remote: RemoteArgs, session: &Session) -> Result<(), Failure> {
    let session = Session::open(&session.state_dir, remote, session.screen)?.detected().await?;
    session.release().await?;
    session.screen.say(&format!(
        "{} no longer has records of Seedbed, or a history to roll back. Its objects are unchanged.",
        session.target().name()
    ));
    Ok(())
}

async fn add(args: &AddRemoteArgs, session: &Session) -> Result<(), Failure> {
    let (remotes, name) = (REMOTES, &args.name);
    remotes.vacant(name)?;
    let info = match socket_of(&args.address) {
        Some(socket) => {
            let socket = std::path::absolute(&socket).unwrap_or(socket);
            let info = query(&Client::foreign_unix(&socket)).await?;
            remotes.add(name, &socket.display().to_string(), None).map(|()| info)?
        }
        None => add_https(args, session).await?,
    };
    session.screen.say(&format!(
        "Added {name}: {} on {}. Next: {}",
        info.display_name(),
        info.name,
        suggest!("export --remote {}", name).without_remote()
    ));
    Ok(())
}

async fn add_https(args: &AddRemoteArgs, session: &Session) -> Result<Info, Failure> {
    let address = host_and_port(&args.address)?;
    let (url, credential) = (format!("https://{address}"), args.credential()?);
    let server = match session.remote.server_pem(&url)? {
        _ if args.system_ca => known::BY_AUTHORITY.to_owned(),
        Some(given) => given,
        None => accepted_certificate(args, &address).await?,
    };
    let (certificate, key) = match session.remote.identity_pems(&url)? {
        Some((certificate, key)) => (certificate, Secret::new(key)),
        None => enrol::new_identity().map_err(|cause| Failure::because("make a certificate", &cause))?,
    };
    let identity = Identity::from_pem(&certificate, key.reveal()).map_err(failure)?;
    let client = known::https(&address, &server, &identity).map_err(failure)?.with_timeout(ANSWER_LIMIT);
    let stranger = query(&client).await?;
    if let Some(credential) = credential.filter(|_| !stranger.is_trusted) {
        enrol::enrol(&client, &stranger, &credential).await.map_err(|error| untrusted(&url, &format!(": {error}")))?;
    }
    let info = Some(query(&client).await?).filter(|info| info.is_trusted).ok_or_else(|| untrusted(&url, ""))?;
    REMOTES.add(&args.name, &url, Some([&server, &certificate, key.reveal()]))?;
    Ok(info)
}

fn host_and_port(given: &str) -> Result<String, Failure> {
    let address = given.strip_prefix("https://").unwrap_or(given).trim_end_matches('/');
    match split_address(address).filter(|(host, _)| !host.is_empty() && !address.contains(['/', '@'])) {
        Some((_, Some(_))) => Ok(address.to_owned()),
        Some((_, None)) => Ok(format!("{address}:{USUAL_PORT}")),
        None => Err(Failure::usage("the address of a remote is https://HOST[:PORT], or the path of a socket")),
    }
}

/// The certificate of a server, if it is the one that the user means. No token or password is sent before that is known.
async fn accepted_certificate(args: &AddRemoteArgs, address: &str) -> Result<String, Failure> {
    let of_token = args.token.as_ref().map(|token| {
        enrol::fingerprint_in(token)
            .ok_or_else(|| Failure::usage("--token is not a token: copy the whole last line of `config trust add`"))
    });
    let expected = args.fingerprint.clone().or(of_token.transpose()?).map(|it| it.to_lowercase().replace(':', ""));
    if expected.as_ref().is_some_and(|digits| digits.len() < FINGERPRINT_DIGITS_MIN) {
        return Err(Failure::usage(format!("a fingerprint needs at least {FINGERPRINT_DIGITS_MIN} digits")));
    }
    let certificate = fetch_certificate(address).await.map_err(failure)?;
    let found = fingerprint(&certificate).map_err(failure)?;
    let refusal = Failure::new(Exit::Refused, format!("the certificate of {address} has the fingerprint {found}"));
    match expected {
        Some(expected) if found.starts_with(&expected) => Ok(certificate),
        Some(expected) => {
            Err(refusal.detail(format!("expected: {expected}")).hint("check the address: this may be another server"))
        }
        None if is_confirmed(&found) => Ok(certificate),
        None => Err(refusal
            .hint("compare it with `certificate_fingerprint` in the server's `info`, then add --fingerprint SHA256")),
    }
}

fn is_confirmed(fingerprint: &str) -> bool {
    let mut answer = String::new();
    std::io::stdin().is_terminal()
        && write!(std::io::stderr(), "Certificate fingerprint: {fingerprint}\nIs this the server? (yes/no): ").is_ok()
        && std::io::stdin().read_line(&mut answer).is_ok()
        && matches!(answer.trim(), "yes" | "y")
}

async fn query(client: &Client) -> Result<Info, Failure> {
    Info::query(&client.with_timeout(ANSWER_LIMIT), None)
        .await
        .map_err(|error| Failure { hints: Vec::new(), ..failure(error) })
}

fn untrusted(url: &str, cause: &str) -> Failure {
    Failure::new(Exit::Refused, format!("{url} does not trust this client{cause}"))
        .hint(
            "make a token there with `lxc config trust add` or `incus config trust add NAME`, and pass it with --token",
        )
        .hint("or name a certificate that it trusts: --client-cert FILE --client-key FILE")
}

impl AddRemoteArgs {
    fn credential(&self) -> Result<Option<TrustProof>, Failure> {
        let Some(file) = &self.password_file else { return Ok(self.token.clone().map(TrustProof::Token)) };
        let text = if file == Path::new("-") { text_file::read_from(std::io::stdin()) } else { text_file::read(file) };
        let text =
            text.map_err(|cause| Failure::because(format!("read {}", file.display()), &cause).exiting(Exit::NoInput))?;
        let password = text.trim_end_matches(['\r', '\n']);
        Ok(Some(TrustProof::Password(Secret::new(password.to_owned()))))
    }
}
