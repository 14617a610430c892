//! Files of variables in the dotenv format. No finding quotes a value, because it may be secret.

use std::collections::BTreeMap;

use crate::yaml::encoding::decode;
use crate::yaml::substitute::Variables;
use seedbed_kinds::tables::key_table::is_secret_key;
use seedbed_model::dotenv::{self, VariableLine};
use seedbed_model::{Code, CollectMap as _, Finding, Place, ciphertext};

/// The content of a file.
pub struct FileVariables {
    /// The last value of each name.
    pub variables: Variables,
    /// A warning for each name that has another value in an earlier line.
    pub warnings: Vec<Finding>,
}

/// Reads the `env_file` of a site.
///
/// # Errors
/// When it is no text, is encrypted, has a line that is no variable, or a variable with the name of a secret.
pub fn read(path: &str, bytes: Vec<u8>) -> Result<FileVariables, Box<Finding>> {
    let text = decode(path, bytes)?;
    if is_encrypted(&text) {
        let error =
            Code::InvalidSite.error(format!("{path} is encrypted with SOPS, and files of variables are not decrypted"));
        let help = "in the manifest, refer to each secret: {sops: FILE, key: NAME}";
        return Err(Box::new(error.at(Place::of_file(path)).helping(help)));
    }
    let lines = dotenv::read(&text).map_err(|(line, why)| {
        Box::new(Code::InvalidSite.error(format!("this line is no variable: {why}")).at(place_of(path, line)))
    })?;
    if let Some((line, (name, _))) = lines.iter().find(|(_, (name, _))| is_secret_key(name)) {
        return Err(Box::new(secret_variable(name).at(place_of(path, *line))));
    }
    Ok(last_values(path, lines))
}

/// The error for a variable of a site that has the name of a secret. Its value could end up in any key.
pub(crate) fn secret_variable(name: &str) -> Finding {
    Code::InvalidSite
        .error(format!("the variable `{name}` would be stored and shown as it is written"))
        .helping("give the secret by reference where it is used: env:NAME, file:/path or {sops: FILE}")
}

fn place_of(path: &str, line: usize) -> Place {
    Place { line: u32::try_from(line).unwrap_or(u32::MAX), column: 1, ..Place::of_file(path) }
}

/// Whether a file has values that SOPS has encrypted.
pub fn is_encrypted(text: &str) -> bool {
    text.lines().any(|line| ciphertext::is_in(line) && !line.starts_with('#'))
}

/// The variables of these lines of a file.
pub fn last_values(file: &str, lines: Vec<VariableLine>) -> FileVariables {
    let (mut last, mut overridden) = (BTreeMap::new(), BTreeMap::new());
    for (line, (name, value)) in lines {
        if let Some((earlier, _)) = last.get(&name).filter(|(_, known)| *known != value) {
            overridden.insert(name.clone(), *earlier);
        }
        last.insert(name, (line, value));
    }
    let warning = |(name, earlier): (String, usize)| {
        let line = last[&name].0;
        Code::AmbiguousInput
            .warning(format!("{file}, line {line}: {name} is set again, so its value in line {earlier} is not used"))
            .helping("remove one of the lines")
    };
    let warnings = overridden.into_iter().map(warning).collect();
    FileVariables { variables: last.into_iter().map(|(name, (_, value))| (name, value)).collect_map(), warnings }
}
