//! `seedbed config trust`: the clients that are trusted, as in LXD's client.

use std::path::{Path, PathBuf};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use clap::{Args, Subcommand};
use hyper::Method;
use serde_json::{Value, json};

use super::operation;
use crate::instance::InProjects;
use crate::session::{Session, failure};
use seedbed_api::{Certificate, CertificateAdd, CertificateToken, Operation, paths};
use seedbed_client::der_of;
use seedbed_model::{decode, suggest, text_file};
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::screen::Table;

/// Fingerprints in tables are cut to this many digits, which are enough everywhere.
const DIGITS: usize = 12;

/// The arguments of `seedbed config trust`.
#[derive(Args, Debug)]
pub struct TrustArgs {
    #[command(subcommand)]
    verb: TrustVerb,
}

/// The commands of `seedbed config trust`.
#[derive(Subcommand, Debug)]
enum TrustVerb {
    /// List the certificates
    #[command(visible_alias = "ls")]
    List,
    /// Show one certificate
    Show {
        /// The first digits of its fingerprint
        fingerprint: String,
    },
    /// Trust a client by its certificate, or print a token with which it adds its own
    Add(AddArgs),
    /// List the unused tokens of clients
    ListTokens,
    /// Revoke the unused tokens of a client
    RevokeToken {
        /// The name of the client
        name: String,
    },
    /// Stop trusting a certificate
    #[command(visible_alias = "rm")]
    Remove {
        /// Its fingerprint, or the first 12 digits of it
        fingerprint: String,
    },
}

/// The arguments of `seedbed config trust add`.
#[derive(Args, Debug)]
struct AddArgs {
    /// The client's certificate as PEM; without one, a token is printed
    #[arg(id = "file", value_name = "CERTIFICATE", required_unless_present = "name")]
    certificate: Option<PathBuf>,
    /// A name for the certificate; the file name by default
    #[arg(long)]
    name: Option<String>,
    /// What the certificate may do: use the API, only read the metrics, or only read and plan without secrets [default: client]
    #[arg(long = "type", value_name = "TYPE", value_parser = ["client", "metrics", "plan"], requires = "file")]
    usage: Option<String>,
    /// Restrict it to these projects; without any the whole API is open to it
    #[arg(long, value_delimiter = ',', value_name = "PROJECT")]
    projects: Vec<String>,
}

/// Runs it.
///
/// # Errors
/// An error of the daemon.
pub async fn run(args: &TrustArgs, session: &Session) -> Result<Exit, Failure> {
    match &args.verb {
        TrustVerb::List => list(session).await?,
        TrustVerb::Show { fingerprint } => show(fingerprint, session).await?,
        TrustVerb::Add(args) => add(args, session).await?,
        TrustVerb::ListTokens => list_tokens(session).await?,
        TrustVerb::RevokeToken { name } => revoke(name, session).await?,
        TrustVerb::Remove { fingerprint } => {
            session.change(Method::DELETE, &path(fingerprint), &Value::Null, None).await?;
        }
    }
    Ok(Exit::Done)
}

/// Prints all certificates.
///
/// # Errors
/// An error of the daemon.
pub async fn list(session: &Session) -> Result<(), Failure> {
    let (all, _) = session.fetch(&format!("{}?recursion=1", paths::CERTIFICATES)).await?;
    let certificates: Vec<Certificate> =
        decode::value(&all).map_err(|cause| Failure::because("read the list of certificates", &cause))?;
    let mut table = Table::new(["TYPE", "NAME", "FINGERPRINT", "PROJECTS"]);
    for Certificate { kind, name, fingerprint, projects, .. } in &certificates {
        table.push([kind, name, &fingerprint.chars().take(DIGITS).collect(), &projects.join("\n")]);
    }
    session.screen.write_table(&table, &json!(certificates))
}

/// Prints one certificate in the form of LXD's API.
///
/// # Errors
/// An error of the daemon.
pub async fn show(fingerprint: &str, session: &Session) -> Result<(), Failure> {
    let (certificate, _) = session.fetch(&path(fingerprint)).await?;
    session.screen.write_value(&certificate)
}

async fn add(args: &AddArgs, session: &Session) -> Result<(), Failure> {
    let request = CertificateAdd {
        kind: args.usage.clone().unwrap_or_else(|| "client".to_owned()),
        name: args.name.clone().unwrap_or_default(),
        restricted: !args.projects.is_empty(),
        projects: args.projects.clone(),
        ..CertificateAdd::default()
    };
    match &args.certificate {
        Some(file) => add_file(file, request, session).await,
        None => issue(CertificateAdd { token: true, ..request }, session).await,
    }
}

async fn issue(request: CertificateAdd, session: &Session) -> Result<(), Failure> {
    let operation: Operation = session.client.post(paths::CERTIFICATES, &request).await.map_err(failure)?;
    let token = token_of(&operation).ok_or_else(|| Failure::new(Exit::Failed, "the daemon did not return a token"))?;
    session.screen.say(&format!("It admits one client until {}: lxc remote add NAME TOKEN", token.expires_at));
    let text = STANDARD.encode(json!(token).to_string());
    match session.screen.format.is_for_programs() {
        true => session.screen.write_value(&json!({ "token": text, "expires_at": token.expires_at })),
        false => session.screen.write_one(&format!("{text}\n")),
    }
}

/// The token of a client that an operation stands for. It has a secret only when it was just made.
fn token_of(operation: &Operation) -> Option<CertificateToken> {
    let mut fields = json!(operation.metadata);
    fields["client_name"] = fields.pointer("/request/name")?.clone();
    fields["expires_at"] = fields["expiresAt"].take();
    decode::value(&fields).ok()
}

async fn list_tokens(session: &Session) -> Result<(), Failure> {
    let mut all = operation::all(&InProjects::default(), session).await?;
    all.retain(|operation| token_of(operation).is_some());
    let mut table = Table::new(["NAME", "EXPIRES AT"]);
    for token in all.iter().filter_map(token_of) {
        table.push([token.client_name, token.expires_at]);
    }
    session.screen.write_table(&table, &json!(all))
}

async fn revoke(name: &str, session: &Session) -> Result<(), Failure> {
    let mut all = operation::all(&InProjects::default(), session).await?;
    all.retain(|operation| token_of(operation).is_some_and(|token| token.client_name == name));
    if all.is_empty() {
        return Err(Failure::new(Exit::Failed, format!("there is no unused token for `{name}`"))
            .hint(format!("list them: {}", suggest!("config trust list-tokens"))));
    }
    for operation in all {
        session.change(Method::DELETE, &paths::operation(&operation.id), &Value::Null, None).await?;
    }
    session.screen.say(&format!("Token of {name} revoked"));
    Ok(())
}

async fn add_file(file: &Path, request: CertificateAdd, session: &Session) -> Result<(), Failure> {
    let doing = format!("read {}", file.display());
    let text = text_file::read(file).map_err(|cause| Failure::because(&doing, &cause))?;
    let Some(der) = der_of(&text) else {
        let text =
            format!("{} contains no certificate in PEM format, which begins with BEGIN CERTIFICATE", file.display());
        return Err(Failure::new(Exit::Failed, text));
    };
    let own = file.file_name().unwrap_or_default().to_string_lossy().into_owned();
    let name = if request.name.is_empty() { own } else { request.name };
    let request = CertificateAdd { name, certificate: STANDARD.encode(der), ..request };
    session.change(Method::POST, paths::CERTIFICATES, &json!(request), None).await
}

fn path(fingerprint: &str) -> String {
    format!("{}/{}", paths::CERTIFICATES, paths::escape(fingerprint))
}
