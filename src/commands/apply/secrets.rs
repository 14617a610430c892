//! Resolves the secrets that manifests refer to, from this process's environment and from files.

use crate::session::Session;
use seedbed_gitops::{Exec, Resolver, SecretFiles, SecretNames, resolve_secrets};
use seedbed_model::{Desired, Finding};
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;

/// Commands read secrets from their environment and from files. Only sources may run programs.
pub fn resolver() -> Resolver<'static> {
    Resolver { env: &variable, names: SecretNames::All, files: SecretFiles::All, exec: Exec::Refused }
}

fn lines(finding: &Finding) -> impl Iterator<Item = String> {
    [finding.to_string()].into_iter().chain(finding.help.iter().map(|help| format!("  {help}")))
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
    warnings.iter().for_each(|finding| lines(finding).for_each(|line| session.screen.say(&line)));
    match errors.is_empty() {
        true => Ok(desired),
        false => {
            let failure = Failure::new(Exit::Failed, "cannot resolve the secrets of the manifest");
            let failure = errors.iter().flat_map(lines).fold(failure, Failure::detail);
            Err(failure.untouched("Nothing was sent to the cluster."))
        }
    }
}
