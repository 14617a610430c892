//! Resolves the secrets that manifests refer to, from this process's environment and from files.

use crate::session::Session;
use seedbed_gitops::round::subjects;
use seedbed_gitops::{Exec, Resolver, SecretFiles, SecretNames, resolve_secrets};
use seedbed_kinds::{directives, secrets};
use seedbed_model::{Code, Declared, Desired, Finding, Key};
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
    let errors = resolve(&mut desired, session).await;
    if errors.is_empty() { Ok(desired) } else { Err(refusal(&errors)) }
}

/// The same, but an object with a secret that cannot be read only lists its secrets, so that a plan takes the stored values.
/// Returns the error of each such object too.
///
/// # Errors
/// Any other reference that cannot be resolved.
pub(super) async fn resolved_in_part(
    declared: Desired,
    session: &Session,
) -> Result<(Desired, Vec<(Key, Finding)>), Failure> {
    let mut desired = declared.clone();
    let errors = resolve(&mut desired, session).await;
    let mut unread = Vec::new();
    for error in &errors {
        let key = subjects(std::slice::from_ref(error), &declared);
        if error.code != Code::UnreadableSecret
            || key.is_empty()
            || !key.iter().all(|key| directives::has(key, directives::SECRETS))
        {
            return Err(refusal(&errors));
        }
        unread.extend(key.into_iter().map(|key| (key, error.clone())));
    }
    for (key, _) in &unread {
        desired
            .objects
            .extend(declared.objects.get(key).map(|declared| (key.clone(), without_references(declared.clone()))));
    }
    Ok((desired, unread))
}

fn without_references(mut declared: Declared) -> Declared {
    let mut names = Vec::new();
    for (name, value) in secrets::values(&mut declared.spec) {
        names.extend(secrets::is_reference(value).then_some(name));
        *value = secrets::unescaped(value).to_owned();
    }
    for name in &names {
        secrets::take(&mut declared.spec, name);
    }
    secrets::mark(&mut declared.spec, names);
    declared
}

/// Shows the warnings, and returns the errors.
async fn resolve(desired: &mut Desired, session: &Session) -> Vec<Finding> {
    let findings = resolve_secrets(desired, &resolver()).await;
    let (errors, warnings): (Vec<_>, Vec<_>) = findings.into_iter().partition(Finding::is_error);
    warnings.iter().for_each(|finding| lines(finding).for_each(|line| session.screen.say(&line)));
    errors
}

fn refusal(errors: &[Finding]) -> Failure {
    let failure = Failure::new(Exit::Failed, "cannot resolve the secrets of the manifest");
    errors.iter().flat_map(lines).fold(failure, Failure::detail).untouched("Nothing was sent to the cluster.")
}
