//! Masks the secrets in free text, such as the user data of cloud-init.

use similar::{ChangeTag, TextDiff};

use seedbed_kinds::instance::service::files;
use seedbed_kinds::tables::inline_secret;
use seedbed_kinds::tables::key_table::SECRET_WORDS;
use seedbed_model::FieldPath;

/// Larger values are not compared, because the time for that grows with the square of their lines.
pub const COMPARED_LINES_MAX: usize = 5_000;
/// What stands in place of a secret.
pub const MASK: &str = "(secret)";
/// Public keys decide who may log in, so a reviewer has to see them.
const PUBLIC_WORDS: [&str; 2] = ["ssh_authorized_keys", "ssh-authorized-keys"];
/// The directives with which nginx and Apache pass requests on.
const FORWARDING: [&str; 9] = [
    "proxy_pass",
    "fastcgi_pass",
    "uwsgi_pass",
    "scgi_pass",
    "grpc_pass",
    "memcached_pass",
    "ProxyPass",
    "ProxyPassMatch",
    "ProxyPassReverse",
];
/// Values that are no secret, whatever their setting is called.
const SWITCHES: [&str; 8] = ["yes", "no", "true", "false", "on", "off", "prohibit-password", "without-password"];
/// A value below one of these names the file with a secret. A slash alone would not do: base64 may begin with one.
const DIRECTORIES: [&str; 6] = ["/etc/", "/run/", "/var/", "/usr/", "/srv/", "/opt/"];

/// Whether a key has data for cloud-init, or the text of a file.
pub fn is_user_data(path: &str) -> bool {
    path.ends_with("-data") || files::path_of_text(&FieldPath::parse(path)).is_some()
}

/// Two versions of a value. Those of several lines and user data are masked, and a masked line that has changed says so.
pub fn pair(path: &str, before: Option<&String>, after: Option<&String>) -> (Option<String>, Option<String>) {
    let [old, new] = [before, after].map(|text| text.map(|it| it.split('\n').collect::<Vec<_>>()).unwrap_or_default());
    if !is_user_data(path) && [before, after].iter().flatten().all(|text| !text.trim_end().contains('\n')) {
        return (before.cloned(), after.cloned());
    }
    let (mut old_shown, mut new_shown) = (masked(&old), masked(&new));
    if before.is_some() && old.len().max(new.len()) <= COMPARED_LINES_MAX {
        for change in TextDiff::from_slices(&old, &new).iter_all_changes() {
            match (change.tag(), change.old_index(), change.new_index()) {
                (ChangeTag::Insert, _, Some(at)) if new_shown[at].ends_with(MASK) => {
                    new_shown[at].push_str(" (changed)")
                }
                // An unchanged line may be below a secret key on one side only.
                (_, Some(from), Some(to)) if old_shown[from].ends_with(MASK) => {
                    new_shown[to].clone_from(&old_shown[from])
                }
                (_, Some(from), Some(to)) => old_shown[from].clone_from(&new_shown[to]),
                _ => {}
            }
        }
    }
    (before.map(|_| old_shown.join("\n")), after.map(|_| new_shown.join("\n")))
}

/// A line with a secret word is masked, and so is the block below it.
pub fn masked(lines: &[&str]) -> Vec<String> {
    // The indentation of the secret key whose block is open, and whether a PEM block is open.
    let (mut block, mut is_in_pem) = (None, false);
    let mask = |line: &&str| {
        let content = line.trim_start();
        let indent = line.len() - content.len();
        let is_below = |key: &usize| content.is_empty() || indent > *key || indent == *key && content.starts_with("- ");
        block = block.filter(is_below);
        let is_hidden = is_in_pem || block.is_some();
        is_in_pem = (is_in_pem || content.contains("-----BEGIN")) && !content.contains("-----END");
        if is_hidden && !content.is_empty() {
            return format!("{}{MASK}", &line[..indent]);
        }
        let Some(start) = secret_start(line) else { return (*line).to_owned() };
        block = Some(line.len() - line.trim_start_matches([' ', '-']).len());
        format!("{} {MASK}", line[..start].trim_end())
    };
    lines.iter().map(mask).collect()
}

/// Whether a whole value may be secret, by its name or its form. Plans, exports, `render` and certificates for plans all ask this.
/// Other values may have secret lines, which [`pair`] masks.
pub fn may_be_secret(kind: &str, path: &str, text: &str) -> bool {
    let variable = path.strip_prefix("config.").unwrap_or(path).strip_prefix("environment.");
    let is_secret_variable = variable.is_some_and(|name| {
        let name = name.to_ascii_lowercase();
        let is_named = SECRET_WORDS.iter().any(|word| name.contains(word)) && !name.ends_with("authorized_keys");
        // The user of a URL and the path of a webhook often are tokens.
        let has_token = has_credentials(text) || text.contains("://") && text.contains("hook");
        is_named || has_token || text.contains('\n')
    });
    is_secret_variable || seedbed_kinds::is_secret(kind, path) || has_inline_secret(text)
}

/// Whether a text has a URL with a user name, which a password may follow.
pub fn has_credentials(text: &str) -> bool {
    text.split_once("://").is_some_and(|(_, rest)| rest.contains('@'))
}

/// Whether a value of one line has a URL with a password, or a part such as `token=…`. [`pair`] masks longer values line by line.
pub fn has_inline_secret(value: &str) -> bool {
    !value.trim_end().contains('\n') && inline_secret::start(value).is_some()
}

/// Where the secret part of a line begins. A command, which may have it anywhere, is masked whole.
fn secret_start(line: &str) -> Option<usize> {
    if !has_credentials(line) && (!has_secret_word(line) || is_public_setting(line)) {
        return None;
    }
    let start = line.len() - line.trim_start_matches([' ', '-']).len();
    let name = line[start..].find(|letter: char| !letter.is_ascii_alphanumeric() && !"_-.".contains(letter));
    let separator = name.map(|end| start + end).filter(|end| line[*end..].starts_with([':', '=']));
    Some(separator.map_or(start, |at| at + 1))
}

fn has_secret_word(line: &str) -> bool {
    let mut words = line.split_whitespace().peekable();
    while let Some(word) = words.next() {
        // In `proxy_pass = x`, the same word names a password.
        let is_target = |next: &&str| !next.starts_with(['=', ':']) && (next.ends_with(';') || line.contains("://"));
        if FORWARDING.contains(&word) && words.peek().is_some_and(is_target) {
            continue;
        }
        let lower = PUBLIC_WORDS.iter().fold(word.to_ascii_lowercase(), |text, public| text.replace(public, ""));
        if SECRET_WORDS.iter().any(|secret| lower.contains(secret)) {
            return true;
        }
    }
    false
}

/// Whether a line is only a name with a switch or a path, such as `PasswordAuthentication no`.
fn is_public_setting(line: &str) -> bool {
    const SEPARATORS: [char; 4] = [' ', '\t', ':', '='];
    let is_plain = |text: &str| text.chars().all(|it| it.is_ascii_alphanumeric() || "_-./".contains(it));
    let Some((name, value)) = line.trim().trim_start_matches(['#', '-', ' ']).split_once(SEPARATORS) else {
        return false;
    };
    let [name, value] = [name, value.trim_start_matches(SEPARATORS).trim_end_matches([';', ','])]
        .map(|it| it.trim_matches(['"', '\'']));
    let is_path = is_plain(value) && DIRECTORIES.iter().any(|directory| value.starts_with(directory));
    is_plain(name) && (is_path || SWITCHES.iter().any(|switch| value.eq_ignore_ascii_case(switch)))
}
