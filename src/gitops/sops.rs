//! Decrypts values with the `sops` program.

use std::collections::BTreeMap;
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use serde_json::Value;

use super::program::{Program, ProgramError};
use seedbed_manifest::included::EncryptedValue;
use seedbed_model::printable;

const LIMIT: Duration = Duration::from_secs(30);

/// What tells `sops` where the keys of a user are.
const USER_VARIABLES: [&str; 8] = [
    "PATH",
    "HOME",
    "XDG_CONFIG_HOME",
    "GNUPGHOME",
    "SOPS_AGE_KEY",
    KEY_COMMAND,
    KEY_FILE,
    "SOPS_AGE_SSH_PRIVATE_KEY_FILE",
];
const KEY_COMMAND: &str = "SOPS_AGE_KEY_CMD";
const KEY_FILE: &str = "SOPS_AGE_KEY_FILE";
/// How a file names a key service. Its author chooses that server, so `sops` gets no tokens to send there.
const KEY_SERVICES: [&str; 4] = ["vault_address", "vault_url", "arn:aws", "resource_id"];

/// The keys that `sops` may use.
#[derive(Clone, Copy, Debug)]
pub enum SopsKeys<'a> {
    /// Those of the user who runs the command.
    OfUser,
    /// The age key in this file, if one is granted.
    Granted(Option<&'a str>),
}

/// Decrypts each file once.
pub struct Decryptor<'a> {
    keys: SopsKeys<'a>,
    env: &'a (dyn Fn(&str) -> Option<String> + Send + Sync),
    /// By the encrypted text, and whether it was decrypted as JSON.
    known: BTreeMap<(String, bool), Result<Vec<u8>, String>>,
}

impl<'a> Decryptor<'a> {
    pub fn new(keys: SopsKeys<'a>, env: &'a (dyn Fn(&str) -> Option<String> + Send + Sync)) -> Self {
        Self { keys, env, known: BTreeMap::new() }
    }

    /// The secret. The error never contains it.
    pub async fn value(&mut self, value: &EncryptedValue) -> Result<Vec<u8>, String> {
        let id = (value.text.clone(), !value.key.is_empty());
        if !self.known.contains_key(&id) {
            let decrypted = self.decrypt(value).await;
            self.known.insert(id.clone(), decrypted);
        }
        let failed = |why: &str| printable(&format!("{}: {why}", value.sops)).into_owned();
        let plain = self.known[&id].as_ref().map_err(|why| failed(why))?;
        if value.key.is_empty() {
            return Ok(plain.clone());
        }
        let text = serde_json::from_slice(plain).ok().and_then(|tree| select(&tree, &value.key));
        text.map(String::into_bytes).ok_or_else(|| failed(&format!("it has no value `{}`", value.key)))
    }

    async fn decrypt(&self, value: &EncryptedValue) -> Result<Vec<u8>, String> {
        let (mut words, env) = match self.keys {
            SopsKeys::OfUser => {
                (Vec::new(), USER_VARIABLES.into_iter().filter_map(|it| Some((it, (self.env)(it)?))).collect())
            }
            SopsKeys::Granted(None) => {
                return Err("the source has no key; grant one: `source set --age-key PATH`".to_owned());
            }
            // A committer controls the file, which can name key servers for `sops` to call.
            SopsKeys::Granted(Some(key)) => {
                let isolation = ["unshare", "--net"].into_iter().filter(|_| rustix::process::geteuid().is_root());
                let env = vec![(KEY_FILE, key.to_owned()), ("HOME", "/nonexistent".to_owned())];
                (isolation.map(str::to_owned).collect(), env)
            }
        };
        // The ending of its name tells `sops` the format.
        let ending = ["yaml", "yml", "json", "env", "ini"]
            .into_iter()
            .find(|it| Path::new(&value.sops).extension() == Some(it.as_ref()));
        let copy = tempfile::Builder::new().suffix(&format!(".{}", ending.unwrap_or("bin"))).tempfile();
        let copy = copy.and_then(|mut copy| copy.write_all(value.text.as_bytes()).map(|()| copy));
        let copy = copy.map_err(|cause| format!("cannot write a temporary file: {cause}"))?;
        words.extend([self.program()?, "--decrypt".to_owned()]);
        words.extend((!value.key.is_empty()).then(|| "--output-type=json".to_owned()));
        words.push(copy.path().to_string_lossy().into_owned());
        let program =
            Program { name: words.remove(0), args: words, env, dir: PathBuf::from("/"), limit: LIMIT, user: None };
        let has_key_command = matches!(self.keys, SopsKeys::OfUser) && (self.env)(KEY_COMMAND).is_some();
        // The error output may quote a part of the file or of the key.
        program.run().await.map_err(|error| match error {
            ProgramError::Start(..) | ProgramError::Late(..) => error.to_string(),
            ProgramError::Failed(..) | ProgramError::Silent(..) => {
                format!("`sops` cannot decrypt it: {}", likely_cause(&value.text, has_key_command))
            }
        })
    }

    fn program(&self) -> Result<String, String> {
        let path = format!("{}:/usr/local/bin:/usr/bin", (self.env)("PATH").unwrap_or_default());
        let found = path.split(':').map(|dir| Path::new(dir).join("sops")).find(|it| it.is_absolute() && it.is_file());
        found
            .map(|it| it.to_string_lossy().into_owned())
            .ok_or_else(|| "the program `sops` is not installed".to_owned())
    }
}

fn likely_cause(file: &str, has_key_command: bool) -> &'static str {
    if KEY_SERVICES.iter().any(|field| file.contains(field)) {
        "it gets no tokens of Vault or a cloud from the environment; encrypt the file for an age key too"
    } else if has_key_command {
        "the command in SOPS_AGE_KEY_CMD gets no other variables of your shell; if it needs them, put its output into SOPS_AGE_KEY"
    } else {
        "the key does not fit, or the file is damaged; run `sops --decrypt` on it to see why"
    }
}

/// The scalar at a path. Keys may contain dots.
fn select(tree: &Value, path: &str) -> Option<String> {
    tree.as_object()?.iter().find_map(|(key, value)| match (path.strip_prefix(key.as_str())?, value) {
        ("", Value::String(text)) => Some(text.clone()),
        ("", Value::Number(_) | Value::Bool(_)) => Some(value.to_string()),
        (rest, _) => select(value, rest.strip_prefix('.')?),
    })
}

#[cfg(test)]
mod tests {
    use super::likely_cause;

    #[test]
    fn a_file_for_a_key_service_is_not_called_damaged() {
        assert!(
            likely_cause("sops_hc_vault__list_0__map_vault_address=https://vault.example", false).contains("no tokens")
        );
        assert!(
            likely_cause("sops: {kms: [], hc_vault: [], age: [{recipient: age1}]}", false).contains("does not fit")
        );
        assert!(likely_cause("sops: {age: [{recipient: age1}]}", true).contains("into SOPS_AGE_KEY"));
    }
}
