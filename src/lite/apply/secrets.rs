//! Resolves the secrets that manifests refer to, from this process's environment and from files.

use crate::session::Session;
use seedbed_model::{Desired, Finding};
use seedbed_sync::{Exec, Resolver, SecretFiles, SecretNames, resolve_secrets};
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;

/// Commands read secrets from their environment and from files. Only sources may run programs.
pub fn resolver() -> Resolver<'static> {
    Resolver { env: &variable, names: SecretNames::All, files: SecretFiles::All, exec: Exec::Refused }
}

fn variable(name: &str) -> Option<String> {
    std::env::var_os(name)?.into_string().ok()
}

/// Replaces secret references by their secrets.
///
/// # Errors
/// The references that cannot be resolved.
pub async fn resolved(mut desired: Desired, session: &Session) -> Result<Desired, Failure> {
    let findings = resolve_secrets(&mut desired, &resolver()).await;
    let (errors, warnings): (Vec<_>, Vec<_>) = findings.into_iter().partition(Finding::is_error);
    warnings.iter().for_each(|finding| session.screen.say(&finding.to_string()));
    match errors.is_empty() {
        true => Ok(desired),
        false => {
            let failure = Failure::new(Exit::Failed, "cannot resolve the secrets of the manifest");
            let failure = errors.iter().fold(failure, |failure, finding| failure.detail(finding.to_string()));
            Err(failure.untouched("Nothing was sent to the cluster."))
        }
    }
}
