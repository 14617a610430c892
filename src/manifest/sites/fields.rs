//! The fields of a site, and the finding for every other field.

use seedbed_kinds::tables::key_table;
use seedbed_model::{Code, Finding};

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
    /// Its field in `sources`, and the names of its options written as fields.
    fields: &'static [&'static str],
    /// What it is, for a sentence.
    what: &'static str,
    /// The options that give it.
    options: &'static str,
}

const LOCATION: &str = "the location of the repository";
const SIGNERS: &str = "the list of trusted signers";
const GRANT: &str = "a grant";
const CREDENTIAL: &str = "a credential";
const GATE: &str = "a gate for changes";
const OPERATION: &str = "a setting of the running loop";

const OPERATOR_SETTINGS: &[OperatorSetting] = &[
    OperatorSetting { fields: &["git"], what: LOCATION, options: "--git" },
    OperatorSetting { fields: &["ref"], what: LOCATION, options: "--ref" },
    OperatorSetting { fields: &["path"], what: LOCATION, options: "--path" },
    OperatorSetting { fields: &["member"], what: LOCATION, options: "--member" },
    OperatorSetting { fields: &["verify", "verify_signatures"], what: SIGNERS, options: "--verify-signatures" },
    OperatorSetting { fields: &["raw", "allow_raw"], what: GRANT, options: "--allow-raw" },
    OperatorSetting { fields: &["exec", "allow_exec"], what: GRANT, options: "--allow-exec" },
    OperatorSetting { fields: &["env", "allow_env"], what: GRANT, options: "--allow-env" },
    OperatorSetting { fields: &["secrets_dir"], what: GRANT, options: "--secrets-dir" },
    OperatorSetting {
        fields: &["config"],
        what: "a mapping of credentials and gates",
        options: "--token, --ssh-key, --age-key, --hook-secret-file, --rollback or --strict",
    },
    OperatorSetting { fields: &["token"], what: CREDENTIAL, options: "--token" },
    OperatorSetting { fields: &["ssh_key"], what: CREDENTIAL, options: "--ssh-key" },
    OperatorSetting { fields: &["age_key"], what: CREDENTIAL, options: "--age-key" },
    OperatorSetting { fields: &["hook_secret"], what: CREDENTIAL, options: "--hook-secret-file" },
    OperatorSetting { fields: &["windows", "window"], what: GATE, options: "--window" },
    OperatorSetting { fields: &["canary"], what: GATE, options: "--canary" },
    OperatorSetting { fields: &["max_failures"], what: GATE, options: "--max-failures" },
    OperatorSetting { fields: &["rollback"], what: GATE, options: "--rollback" },
    OperatorSetting { fields: &["strict"], what: GATE, options: "--strict" },
    OperatorSetting { fields: &["interval"], what: OPERATION, options: "--interval" },
    OperatorSetting { fields: &["heal"], what: OPERATION, options: "--heal" },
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
        Some(meant) => finding.noting(format!("did you mean `{meant}`?")).helping(known_fields()),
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
        finding.noting("did you mean `sites`?")
    } else {
        finding
    }
}

fn known_fields() -> String {
    format!("known keys: {}", SITE_FIELDS.join(", "))
}

fn operator_setting(field: &str) -> Option<Finding> {
    let never = |what: &str| Code::InvalidSite.error(format!("`{field}` is {what}, which never comes from this file"));
    let spelled = field.replace('-', "_");
    if spelled == "suspended_until" {
        return Some(never(GATE).helping("use the command instead: seedbed source suspend NAME"));
    }
    let setting = OPERATOR_SETTINGS.iter().find(|setting| setting.fields.contains(&spelled.as_str()))?;
    let help = format!("use the option instead, as in: seedbed source add … {}", setting.options);
    let finding = never(setting.what).helping(help);
    Some(match field {
        "path" => finding.helping("the directories of a site are its `layers`"),
        "env" => finding.helping("the values of ${NAME} are in `variables` or `env_file`"),
        _ => finding,
    })
}
