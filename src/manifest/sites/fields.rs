//! The fields of a site, and the finding for every other field.

use seedbed_kinds::tables::key_table;
use seedbed_model::{Code, Finding, ShellWords, suggest};

/// The fields of a site.
pub(super) const SITE_FIELDS: [&str; 11] = [
    "name",
    "description",
    "layers",
    "env_file",
    "variables",
    "product",
    "version",
    "remote",
    "prune",
    "max_deletes",
    "merge",
];

/// A setting that only the operator of a loop may give. Whoever can commit could otherwise grant it to themselves.
struct OperatorSetting {
    /// The option that gives it. Its name is refused as a field, too.
    option: &'static str,
    /// Its field in `sources`, if that has another name than the option.
    field: Option<&'static str>,
    /// What it is, for a sentence.
    what: &'static str,
}

const LOCATION: &str = "the location of the repository";
const SIGNERS: &str = "the list of trusted signers";
const GRANT: &str = "a grant";
const CREDENTIAL: &str = "a credential";
const GATE: &str = "a gate for changes";
const OPERATION: &str = "a setting of the running loop";

const OPERATOR_SETTINGS: &[OperatorSetting] = &[
    OperatorSetting { option: "--git", field: None, what: LOCATION },
    OperatorSetting { option: "--ref", field: None, what: LOCATION },
    OperatorSetting { option: "--path", field: None, what: LOCATION },
    OperatorSetting { option: "--member", field: None, what: LOCATION },
    OperatorSetting { option: "--verify-signatures", field: Some("verify"), what: SIGNERS },
    OperatorSetting { option: "--allow-raw", field: Some("raw"), what: GRANT },
    OperatorSetting { option: "--allow-exec", field: Some("exec"), what: GRANT },
    OperatorSetting { option: "--allow-env", field: Some("env"), what: GRANT },
    OperatorSetting { option: "--secrets-dir", field: None, what: GRANT },
    OperatorSetting { option: "--token", field: None, what: CREDENTIAL },
    OperatorSetting { option: "--ssh-key", field: None, what: CREDENTIAL },
    OperatorSetting { option: "--age-key", field: None, what: CREDENTIAL },
    OperatorSetting { option: "--hook-secret-file", field: Some("hook_secret"), what: CREDENTIAL },
    OperatorSetting { option: "--window", field: Some("windows"), what: GATE },
    OperatorSetting { option: "--canary", field: None, what: GATE },
    OperatorSetting { option: "--max-failures", field: None, what: GATE },
    OperatorSetting { option: "--rollback", field: None, what: GATE },
    OperatorSetting { option: "--interval", field: None, what: OPERATION },
    OperatorSetting { option: "--heal", field: None, what: OPERATION },
];

/// The words of options and of other tools, each with the field that a site has for it.
const SYNONYMS: [(&str, &str); 7] = [
    ("overlay", "layers"),
    ("overlays", "layers"),
    ("paths", "layers"),
    ("var", "variables"),
    ("vars", "variables"),
    ("dialect", "product"),
    ("server", "remote"),
];

/// The finding for a field that no site has, without its place. `site` names the site in words.
pub(super) fn unknown_in_site(field: &str, site: &str) -> Finding {
    if let Some(finding) = operator_setting(field) {
        return finding;
    }
    let finding = Code::UnknownField.error(format!("unknown key `{field}` in {site}"));
    let synonym = SYNONYMS.iter().find(|(word, _)| *word == field).map(|(_, meant)| *meant);
    match synonym.or_else(|| key_table::nearest(&field.to_lowercase(), SITE_FIELDS.into_iter())) {
        Some(meant) => finding.suggesting(meant).helping(known_fields()),
        None => finding.helping(known_fields()),
    }
}

/// The finding for a field beside `sites`, without its place.
pub(super) fn unknown_at_top(field: &str) -> Finding {
    if let Some(finding) = operator_setting(field) {
        return finding;
    }
    let finding = Code::UnknownField.error(format!("unknown key `{field}` in a file of sites"));
    let finding = finding.helping("this file has only `sites:`; manifests belong into the layers of a site");
    if SITE_FIELDS.contains(&field) {
        finding.noting("this belongs inside an entry of `sites:`")
    } else if key_table::nearest(&field.to_lowercase(), ["sites"].into_iter()).is_some() {
        finding.suggesting("sites")
    } else {
        finding
    }
}

fn known_fields() -> String {
    format!("known keys: {}", SITE_FIELDS.join(", "))
}

fn operator_setting(field: &str) -> Option<Finding> {
    let never = |what: &str| Code::InvalidSite.error(format!("`{field}` is {what}, which never comes from this file"));
    let instead = |options: &'static str| {
        format!(
            "use the option instead, as in: {}",
            suggest!("source add … {}", ShellWords::fixed(options)).without_remote()
        )
    };
    if field == "suspended_until" {
        return Some(never(GATE).helping(format!("use the command instead: {}", suggest!("source suspend NAME"))));
    }
    if field == "config" {
        let options = "--token, --ssh-key, --age-key, --hook-secret-file or --rollback";
        return Some(never("a mapping of credentials and gates").helping(instead(options)));
    }
    let option = format!("--{}", field.replace('_', "-"));
    let setting = OPERATOR_SETTINGS.iter().find(|setting| setting.option == option || setting.field == Some(field))?;
    let finding = never(setting.what).helping(instead(setting.option));
    Some(match field {
        "path" => finding.helping("the directories of a site are its `layers`"),
        "env" => finding.helping("the values of ${NAME} are in `variables` or `env_file`"),
        _ => finding,
    })
}
