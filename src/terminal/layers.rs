//! `--overlay`, `--var` and `--vars`: overlays for manifests, and values for `${NAME}` in them.

use std::path::{Path, PathBuf};

use clap::Args;

use super::exit::Exit;
use super::failure::Failure;
use seedbed_manifest::{self as manifest, Variables, env_file};
use seedbed_model::{Finding, dotenv};

/// The limit for a file of variables.
const VARS_BYTES_MAX: u64 = 16 << 20;

/// Options that adapt manifests to one place.
#[derive(Args, Clone, Debug, Default)]
pub struct LayerArgs {
    /// Files or a directory that override the others, object by object: null removes a key; may be given several times
    #[arg(long = "overlay", value_name = "PATH")]
    pub overlays: Vec<String>,
    /// A value for ${NAME}; without any variable, ${ is plain text
    #[arg(long = "var", value_name = "NAME=VALUE", value_parser = variable)]
    pub variables: Vec<(String, String)>,
    /// A file of variables, read as --env-file reads it; --var has priority
    #[arg(long, value_name = "FILE")]
    pub vars: Vec<PathBuf>,
    /// A file of variables in the dotenv format, with quotes and comments; it has priority over --vars
    #[arg(long, value_name = "FILE")]
    pub env_file: Vec<PathBuf>,
}

/// `NAME=VALUE`.
///
/// # Errors
/// When it is something else.
pub fn variable(text: &str) -> Result<(String, String), String> {
    match text.split_once('=') {
        Some((name, value)) if !name.trim().is_empty() => Ok((name.trim().to_owned(), value.to_owned())),
        _ => Err(format!("`{text}` is not NAME=VALUE")),
    }
}

impl LayerArgs {
    /// Whether none of the options is given.
    pub fn is_empty(&self) -> bool {
        self.overlays.is_empty() && self.variables.is_empty() && self.vars.is_empty() && self.env_file.is_empty()
    }

    /// The variables, and the warnings about their files. `None` when there are none, so that `${` is text.
    ///
    /// # Errors
    /// When a file cannot be read, or a line of it is no variable.
    pub fn variables(&self) -> Result<(Option<Variables>, Vec<Finding>), Failure> {
        let (mut all, mut warnings) = (Variables::new(), Vec::new());
        let invalid = |file: &Path, (line, why)| Failure::usage(format!("{}, line {line}: {why}", file.display()));
        for file in self.vars.iter().chain(&self.env_file) {
            let lines = dotenv::read(&text_of(file)?).map_err(|it| invalid(file, it))?;
            let read = env_file::last_values(&file.to_string_lossy(), lines);
            all.extend(read.variables);
            warnings.extend(read.warnings);
        }
        all.extend(self.variables.iter().cloned());
        let has_none = self.variables.is_empty() && self.vars.is_empty() && self.env_file.is_empty();
        Ok(((!has_none).then_some(all), warnings))
    }
}

fn text_of(file: &Path) -> Result<String, Failure> {
    let name = file.display().to_string();
    let read = std::fs::File::open(file).and_then(|file| manifest::read_at_most(file, VARS_BYTES_MAX));
    let bytes =
        read.map_err(|cause| Failure::because(format!("read the variables in {name}"), &cause).exiting(Exit::NoInput))?;
    let bytes = bytes.ok_or_else(|| Failure::usage(format!("{name} is larger than {} MiB", VARS_BYTES_MAX >> 20)))?;
    let text = manifest::decode(&name, bytes).map_err(|it| Failure::usage(format!("{name}: {}", it.message)))?;
    if env_file::is_encrypted(&text) {
        return Err(Failure::usage(format!("{name} is encrypted with SOPS, and files of variables are not decrypted"))
            .hint("in the manifest, refer to each secret: {sops: FILE, key: NAME}")
            .hint(format!("or decrypt it for this command: --env-file <(sops --decrypt {name})")));
    }
    Ok(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn variables_come_from_files_and_the_command_line_has_priority() {
        let file = tempfile::NamedTempFile::new().expect("a file");
        std::fs::write(file.path(), "# ours\nPOOL=data\n\nURL=a=b\n").expect("a file");
        let args = LayerArgs {
            overlays: Vec::new(),
            env_file: Vec::new(),
            variables: vec![("POOL".to_owned(), "fast".to_owned())],
            vars: vec![file.path().to_owned()],
        };
        let wanted = [("POOL", "fast"), ("URL", "a=b")].map(|(name, value)| (name.to_owned(), value.to_owned()));
        assert_eq!(args.variables().expect("variables").0, Some(wanted.into()));
        assert_eq!(LayerArgs::default().variables().expect("none").0, None);
        std::fs::write(file.path(), "URL='a b' # ours\n").expect("a file");
        let (variables, warnings) = args.variables().expect("variables");
        assert_eq!(variables.expect("some")["URL"], "a b");
        assert_eq!(warnings, []);
        std::fs::write(file.path(), "URL='90s music\n").expect("a file");
        assert!(args.variables().expect_err("an open quote").message.ends_with("line 1: its quote is not closed"));
        std::fs::write(file.path(), "sekret\n").expect("a file");
        let failure = args.variables().expect_err("a line without a name");
        assert!(!failure.message.contains("sekret"), "{}", failure.message);
    }
}
