//! The options of `seedbed source` for private repositories and push hooks.

use std::path::{Path, PathBuf};

use clap::Args;
use serde_json::{Map, Value};

use seedbed_kinds::source::access;
use seedbed_model::{CollectMap as _, ciphertext, text_file};
use seedbed_terminal::failure::Failure;

/// How the repository is reached. An empty value removes a setting.
#[derive(Args, Debug)]
#[command(next_help_heading = "Private repositories and push hooks")]
pub struct RepositoryAccess {
    /// The token for https, as file:/PATH, env:NAME or exec:PROGRAM; for a source of a cluster, every member needs it
    #[arg(long, value_name = "REFERENCE")]
    token: Option<String>,
    /// The user name that goes with the token, where the server needs a certain one
    #[arg(long, value_name = "NAME")]
    token_user: Option<String>,
    /// Trust these certificate authorities for https, instead of the system's; a source stores the text of the file
    #[arg(long, value_name = "FILE", value_parser = path)]
    git_ca: Option<PathBuf>,
    /// The absolute path of the private key for ssh; for a source of a cluster, on every member
    #[arg(long, value_name = "PATH")]
    ssh_key: Option<String>,
    /// Trust these host keys for ssh, as ssh-keyscan prints them; a source stores the text of the file
    #[arg(long, value_name = "FILE", value_parser = path)]
    known_hosts: Option<PathBuf>,
    /// Sync at once when a git server calls /1.0/sources/NAME/hook with the secret in this file
    #[arg(long, value_name = "FILE", value_parser = path)]
    hook_secret_file: Option<PathBuf>,
}

impl RepositoryAccess {
    /// The field `config` of the source; `None` without any option.
    pub fn field(&self) -> Result<Option<(String, Value)>, Failure> {
        let config: Map<String, Value> =
            self.keys()?.into_iter().map(|(key, text)| (key.to_owned(), text.into())).collect_map();
        Ok((!config.is_empty()).then(|| ("config".to_owned(), Value::Object(config))))
    }

    /// The keys of a source that the options set.
    pub fn keys(&self) -> Result<Vec<(&'static str, String)>, Failure> {
        let texts = [(access::TOKEN, &self.token), (access::USER, &self.token_user), (access::SSH_KEY, &self.ssh_key)];
        let mut keys: Vec<_> = texts.into_iter().filter_map(|(key, text)| Some((key, text.clone()?))).collect();
        let files = [
            (access::AUTHORITIES, &self.git_ca),
            (access::KNOWN_HOSTS, &self.known_hosts),
            (access::HOOK_SECRET, &self.hook_secret_file),
        ];
        for (key, file) in files {
            keys.extend(file.as_deref().map(read_text).transpose()?.map(|text| (key, text)));
        }
        Ok(keys)
    }
}

// The default parser refuses an empty path.
fn path(text: &str) -> Result<PathBuf, !> {
    text.parse()
}

/// The text of a file with a secret or with certificates, however an editor has saved it.
pub fn read_text(file: &Path) -> Result<String, Failure> {
    if file.as_os_str().is_empty() {
        return Ok(String::new());
    }
    let text = text_file::read(file).map_err(|cause| Failure::because(format!("read {}", file.display()), &cause))?;
    match text.trim().replace("\r\n", "\n") {
        text if text.is_empty() => Err(Failure::usage(format!("{} is empty", file.display()))),
        text if text.contains('\0') => {
            Err(Failure::usage(format!("{} contains NUL bytes: save it as UTF-8 text", file.display())))
        }
        text if ciphertext::is_in(&text) => Err(Failure::usage(format!("{}: {}", file.display(), ciphertext::REFUSAL))),
        text => Ok(text),
    }
}
