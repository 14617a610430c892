//! How git reaches a repository: credentials, whom it trusts, and the proxy. All of it goes into the environment of git, because
//! every user can read arguments.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;

use super::GitError;
use crate::secret::{Exec, Resolver, SecretFiles, SecretNames, fetch, has_trailing_space};
use seedbed_kinds::source::{SourceSpec, access};
use seedbed_model::SecretReference;

/// ssh asks nothing.
const SSH: &str = "ssh -oBatchMode=yes -oConnectTimeout=20";

/// The settings; an empty one is not used. It has no `Debug`, because it contains secrets.
#[derive(Clone, Default)]
pub struct GitAccess {
    /// The user name for the token.
    pub user: String,
    /// The token for https.
    pub token: String,
    /// The authorities for https, in PEM, instead of those of the machine.
    pub authorities: String,
    /// The path of the private key for ssh, instead of root's own.
    pub ssh_key: String,
    /// The host keys for ssh, instead of those that the machine knows.
    pub known_hosts: String,
    /// The address of the proxy for https.
    pub proxy: String,
}

impl GitAccess {
    /// The settings of a source, without a proxy. The token is read anew each time, so that it can be replaced.
    ///
    /// # Errors
    /// Why the token cannot be read.
    pub async fn of_source(
        spec: &SourceSpec,
        env: &(dyn Fn(&str) -> Option<String> + Send + Sync),
    ) -> Result<Self, String> {
        let text = |key: &str| spec.config.value(key).unwrap_or_default().to_owned();
        let mut token = String::new();
        if let Some(reference) = SecretReference::parse(&text(access::TOKEN)) {
            // Only users set this reference, so it needs no grant, and it gives none to the manifests.
            let resolver = Resolver { env, names: SecretNames::All, files: SecretFiles::All, exec: Exec::Allowed };
            let origin = reference.origin();
            token = fetch(reference, &resolver).await?;
            if has_trailing_space(&token) {
                tracing::warn!("the token from {origin} ends in white space, which is sent as part of it");
            }
        }
        Ok(Self {
            user: text(access::USER),
            token,
            authorities: text(access::AUTHORITIES),
            ssh_key: text(access::SSH_KEY),
            known_hosts: text(access::KNOWN_HOSTS),
            proxy: String::new(),
        })
    }

    /// The environment for a git that works in `home`. Writes the files that it names, none of which is secret. Blocks.
    pub(super) fn environment(&self, home: &Path) -> Result<Vec<(&'static str, String)>, GitError> {
        let (mut env, mut ssh) = (Vec::new(), SSH.to_owned());
        if !self.token.is_empty() {
            // GitHub, GitLab and Gitea accept any name with a personal token.
            let user = if self.user.is_empty() { "x-access-token" } else { &self.user };
            let header = format!("Authorization: Basic {}", BASE64_STANDARD.encode(format!("{user}:{}", self.token)));
            env.extend([("GIT_CONFIG_KEY_0", "http.extraHeader".to_owned()), ("GIT_CONFIG_VALUE_0", header)]);
            // After a redirect, git would send the header to the new server.
            let rest = [
                ("GIT_CONFIG_KEY_1", "http.followRedirects"),
                ("GIT_CONFIG_VALUE_1", "false"),
                ("GIT_CONFIG_COUNT", "2"),
            ];
            env.extend(rest.map(|(name, value)| (name, value.to_owned())));
        }
        if !self.authorities.is_empty() {
            env.push(("GIT_SSL_CAINFO", write(&home.join("ca.pem"), &self.authorities)?));
        }
        if !self.proxy.is_empty() {
            env.push(("https_proxy", self.proxy.clone()));
        }
        if !self.ssh_key.is_empty() {
            // A shell reads the command, so the path is a variable.
            ssh.push_str(" -oIdentitiesOnly=yes -i \"$SEEDBED_SSH_KEY\"");
            env.push(("SEEDBED_SSH_KEY", self.ssh_key.clone()));
        }
        if !self.known_hosts.is_empty() {
            write(&home.join("known_hosts"), &self.known_hosts)?;
            ssh.push_str(
                " -oStrictHostKeyChecking=yes -oUserKnownHostsFile=known_hosts -oGlobalKnownHostsFile=/dev/null",
            );
        }
        env.push(("GIT_SSH_COMMAND", ssh));
        Ok(env)
    }
}

fn write(file: &Path, text: &str) -> Result<String, GitError> {
    // Git may run as another user.
    let written = fs::write(file, text).and_then(|()| fs::set_permissions(file, fs::Permissions::from_mode(0o644)));
    written.map(|()| file.to_string_lossy().into_owned()).map_err(GitError::disk("write", file))
}
