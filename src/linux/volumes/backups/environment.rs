//! The environment file of a backup target.

use std::path::Path;

use seedbed_host::HostError;
use seedbed_host::backups::BackupRepository;
use seedbed_model::{ReasonCode, dotenv, suggest};

/// The variable with the address of the repository.
pub const REPOSITORY: &str = "RESTIC_REPOSITORY";

/// The variables for restic. It fails if the file or the password file is missing, or if a variable contradicts the target.
pub fn read(repository: &BackupRepository) -> Result<Vec<(String, String)>, HostError> {
    let unusable = |path: &Path, cause: String| {
        let doing = format!("read `{}` of the backup target `{}`", path.display(), repository.target);
        HostError::permanent(doing, ReasonCode::FileMissing, cause)
    };
    let missing =
        |path, cause: std::io::Error| unusable(path, cause.to_string()).hinting("every member needs this file");
    std::fs::File::open(&repository.password_file).map_err(|cause| missing(&repository.password_file, cause))?;
    let Some(path) = &repository.environment_file else { return Ok(Vec::new()) };
    let text = std::fs::read_to_string(path).map_err(|cause| missing(path, cause))?;
    let mut variables = dotenv::read(&text).map_err(|(line, why)| unusable(path, format!("line {line}: {why}")))?;
    variables.retain(|(_, (name, value))| !(name.starts_with("RESTIC_") && value.is_empty()));
    for (line, (name, value)) in &variables {
        let field = match name.as_str() {
            REPOSITORY if without_user(value) == without_user(&repository.location) => continue,
            REPOSITORY | "RESTIC_REPOSITORY_FILE" => "repository",
            "RESTIC_PASSWORD_COMMAND" => "password_file",
            _ => continue,
        };
        let hint = format!(
            "remove the line, after you have checked `{field}`: {}",
            suggest!("backup target show {}", repository.target)
        );
        return Err(unusable(path, format!("line {line}: {name} contradicts `{field}` of the target")).hinting(hint));
    }
    Ok(variables.into_iter().map(|(_, variable)| variable).collect())
}

/// An address without the user and the password of its URL.
fn without_user(address: &str) -> String {
    let address = address.trim_end_matches('/');
    let Some((scheme, rest)) = address.split_once("://") else { return address.to_owned() };
    let user_end = rest.split('/').next().and_then(|authority| authority.rfind('@'));
    format!("{scheme}://{}", &rest[user_end.map_or(0, |at| at + 1)..])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_file_may_add_credentials_to_the_address_and_names_no_other_repository() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let repository = BackupRepository {
            location: "rest:https://store.example/site".to_owned(),
            password_file: file.path().into(),
            environment_file: Some(file.path().into()),
            ..BackupRepository::default()
        };
        for (line, is_accepted) in [
            ("RESTIC_REPOSITORY=rest:https://ops:hush@store.example/site/", true),
            ("RESTIC_REPOSITORY=", true),
            ("RESTIC_REPOSITORY=rest:https://ops:hush@store.example/other", false),
            ("RESTIC_REPOSITORY_FILE=/etc/hush", false),
            ("RESTIC_PASSWORD_COMMAND=hush", false),
        ] {
            std::fs::write(&file, line).unwrap();
            let error = read(&repository).err();
            assert_eq!(error.is_none(), is_accepted, "{line}");
            assert!(!format!("{error:?}").contains("hush"));
        }
    }
}
