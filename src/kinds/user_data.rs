//! Finds data for cloud-init that is meant as cloud-config, and that cloud-init would ignore.

use crate::declared_object::DeclaredObject;
use crate::registry::Spot;
use crate::secrets;
use seedbed_model::{Code, Finding};

const KEYS: [&str; 4] = ["cloud-init.user-data", "cloud-init.vendor-data", "user.user-data", "user.vendor-data"];

/// The first lines by which cloud-init recognises its formats, in lower case.
const HEADERS: [&str; 8] =
    ["#cloud-", "#!", "#include", "#part-handler", "#upstart-job", "## template:", "content-type:", "mime-version:"];

/// How the names of files with user data usually end.
const ENDINGS: [&str; 7] = [".yaml", ".yml", ".cfg", ".init", ".sh", ".tpl", ".txt"];

/// Frequent top-level keys of cloud-config.
const MODULES: [&str; 18] = [
    "apt",
    "bootcmd",
    "ca_certs",
    "chpasswd",
    "hostname",
    "locale",
    "mounts",
    "ntp",
    "package_update",
    "package_upgrade",
    "packages",
    "runcmd",
    "snap",
    "ssh_authorized_keys",
    "ssh_pwauth",
    "timezone",
    "users",
    "write_files",
];

/// A finding for each such value of an instance or a profile.
pub fn lint(object: &dyn DeclaredObject) -> Vec<Finding> {
    let all = object.spec().config_entries().filter(|(key, _)| KEYS.contains(key));
    all.filter_map(|(key, text)| Some(finding(key, text)?.at(object.place(&["config", key], Spot::Key)))).collect()
}

fn finding(key: &str, text: &str) -> Option<Finding> {
    if names_file(text) {
        let error =
            Code::MissingCloudConfigHeader.error(format!("`{key}` names a file, and would be stored as that name"));
        return Some(error.helping("write the text of the file as the value, or name its absolute path: file:/PATH"));
    }
    lacks_header(text).then(|| {
        Code::MissingCloudConfigHeader
            .warning(format!("`{key}` has keys of cloud-config, but not its header: cloud-init ignores it"))
            .helping("make `#cloud-config` the first line of the value, indented like the others")
    })
}

/// Whether a value is one word such as `file:web.init` or `web.yaml`.
fn names_file(text: &str) -> bool {
    let is_word = !text.trim().contains(char::is_whitespace) && !text.starts_with('#') && !secrets::is_reference(text);
    is_word && (text.starts_with("file:") || ENDINGS.iter().any(|ending| text.trim().ends_with(ending)))
}

fn lacks_header(text: &str) -> bool {
    let first = text.trim_start().lines().next().unwrap_or_default().to_ascii_lowercase();
    let is_module = |line: &str| line.split_once(':').is_some_and(|(key, _)| MODULES.contains(&key));
    !HEADERS.iter().any(|header| first.starts_with(header)) && text.lines().any(is_module)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_name_of_a_file_is_no_user_data() {
        let verdicts = ["file:web.init", "web.yaml", "file:/etc/web.yaml", "#!/bin/setup.sh", "a b.sh"].map(names_file);
        assert_eq!(verdicts, [true, true, false, false, false]);
    }

    #[test]
    fn only_cloud_config_without_any_header_is_reported() {
        for text in ["packages: [git]\n", "# cloud-config\nruncmd:\n- ls\n", "# ours\n#cloud-config\nusers: []\n"] {
            assert!(lacks_header(text), "{text}");
        }
        let others = ["#!/bin/sh\ncat <<E\nusers: x\nE\n", "## template: jinja\n#cloud-config\nusers: []", "a: 1", ""];
        for text in others.into_iter().chain(["#cloud-config\nusers: []", "\n#Cloud-Config\nusers: []"]) {
            assert!(!lacks_header(text), "{text}");
        }
    }
}
