//! The problems of a source's declaration. Pure.

use super::window::Window;
use super::{ROLLBACK, SITES_FILE, SourceSpec, access, address, forge, signers};
use crate::records::trial::Trial;
use crate::registry::Problem;
use crate::tables::{key_table, value};
use seedbed_model::{Code, Key, read_duration};

/// All problems of one source.
pub(super) fn problems(key: &Key, spec: &SourceSpec) -> Vec<Problem> {
    let mut problems = Vec::new();
    // The name is also used for a directory.
    if let Some(fault) = value::path_name_fault(&key.name) {
        problems.push(Problem::in_value(
            Code::InvalidName,
            &["name"],
            format!("`{}` cannot name a source: {fault}", key.name),
        ));
    }
    match (spec.path.as_str(), spec.git.as_str()) {
        ("", "") => problems.push(Problem::in_key(Code::MissingField, &[], "this source needs `path` or `git`")),
        ("", git) => problems.extend(git_problems(spec, git)),
        (path, "") => problems.extend(path_problems(spec, path)),
        _ => problems.push(Problem::in_key(
            Code::IdleRestriction,
            &["git"],
            "a source has a `path` or a `git`, not both",
        )),
    }
    problems.extend(layer_problems(spec.layers.directories()));
    problems.extend(site_problems(spec));
    problems.extend(secret_problems(spec));
    problems.extend(access::problems(spec));
    problems.extend(forge::problems(&key.name, spec));
    if spec.config.value(ROLLBACK).is_some() && spec.rollback().is_none() {
        let text = format!("`{ROLLBACK}` must be {}", Trial::TIME_RULE);
        problems.push(Problem::in_value(Code::WrongValueType, &["config", ROLLBACK], text));
    }
    problems.extend(window_problems(&spec.windows));
    problems.extend(variable_problems(spec.variables.iter().flatten()));
    if !spec.interval.is_empty() && read_duration(&spec.interval).is_none() {
        let text = format!("`{}` is not an interval: write 30s, 5m or 1h", spec.interval);
        problems.push(Problem::in_value(Code::InvalidServerValue, &["interval"], text));
    }
    problems
}

fn window_problems(windows: &[String]) -> Vec<Problem> {
    let problem = |(index, window): (usize, &String)| {
        let text = format!("`{window}` is not a window: write 22:00-05:00 or mon-wed,sat 02:00-04:00, in UTC");
        Problem::in_value(Code::InvalidServerValue, &["windows", &index.to_string()], text)
    };
    windows.iter().enumerate().filter(|(_, window)| Window::read(window).is_none()).map(problem).collect()
}

fn layer_problems(layers: &[String]) -> Vec<Problem> {
    let is_below =
        |layer: &str| !layer.is_empty() && !layer.starts_with('/') && !layer.split('/').any(|step| step == "..");
    let bad = layers.iter().enumerate().filter(|(_, layer)| !is_below(layer));
    let problem = |(index, layer): (usize, &String)| {
        let text = format!("`{layer}` is not a directory below the source");
        Problem::in_value(Code::InvalidServerValue, &["layers", &index.to_string()], text)
    };
    bad.map(problem).collect()
}

/// A site is declared once: a second value in its source would differ from what CI has checked.
fn site_problems(spec: &SourceSpec) -> Vec<Problem> {
    if !spec.follows_site() {
        return Vec::new();
    }
    let fields = [
        ("variables", spec.variables.is_some()),
        ("prune", spec.prune),
        ("max_deletes", spec.max_deletes.is_some()),
        ("merge", spec.merge),
    ];
    let problem = |(field, _): (&str, bool)| {
        Problem::in_key(Code::IdleRestriction, &[field], format!("this source follows a site, which decides `{field}`"))
            .helping(format!("set it for the site in {SITES_FILE}"))
    };
    fields.into_iter().filter(|(_, is_set)| *is_set).map(problem).collect()
}

fn variable_problems<'a>(variables: impl Iterator<Item = (&'a String, &'a String)>) -> Vec<Problem> {
    let secret = variables.filter(|(name, _)| key_table::is_secret_key(&name.to_lowercase()));
    let problem = |(name, _): (&String, &String)| {
        let text = format!("the variable `{name}` would be stored and shown as it is written");
        Problem::in_key(Code::ReferenceNotAllowed, &["variables", name], text)
            .helping("give the secret by reference where it is used: env:NAME, file:/path or exec:PROGRAM")
    };
    secret.map(problem).collect()
}

fn secret_problems(spec: &SourceSpec) -> Vec<Problem> {
    let mut problems = Vec::new();
    if !spec.secrets_dir.is_empty() && !spec.secrets_dir.starts_with('/') {
        let text = format!("`{}` is not an absolute path: the daemon cannot use relative paths", spec.secrets_dir);
        problems.push(Problem::in_value(Code::InvalidServerValue, &["secrets_dir"], text));
    }
    let is_part = |c: char| c.is_ascii_alphanumeric() || c == '_';
    let is_name =
        |name: &str| !name.is_empty() && !name.starts_with(|c: char| c.is_ascii_digit()) && name.chars().all(is_part);
    let bad = spec.env.iter().enumerate().filter(|(_, name)| !is_name(name));
    problems.extend(bad.map(|(index, name)| {
        let text = format!("`{name}` is not a valid name of an environment variable");
        Problem::in_value(Code::InvalidServerValue, &["env", &index.to_string()], text)
    }));
    problems
}

fn path_problems(spec: &SourceSpec, path: &str) -> Vec<Problem> {
    let mut problems = Vec::new();
    if !path.starts_with('/') {
        let text = format!("`{path}` is not an absolute path: the daemon cannot use relative paths");
        problems.push(Problem::in_value(Code::InvalidServerValue, &["path"], text));
    }
    let useless = [("ref", &spec.reference), ("verify", &spec.verify)].into_iter().filter(|(_, text)| !text.is_empty());
    problems.extend(useless.map(|(field, _)| {
        Problem::in_key(Code::IdleRestriction, &[field], format!("`{field}` has no meaning without `git`"))
    }));
    problems
}

fn git_problems(spec: &SourceSpec, git: &str) -> Vec<Problem> {
    let mut problems = Vec::new();
    if let Some(fault) = signers::fault(&spec.verify).filter(|_| !spec.verify.is_empty()) {
        let text = format!("`verify` {fault}, so every commit is refused");
        problems.push(Problem::in_key(Code::AmbiguousInput, &["verify"], text).helping(signers::FORMAT).as_warning());
    }
    if let Some(fault) = address::fault(git) {
        problems.push(Problem::in_value(
            Code::InvalidServerValue,
            &["git"],
            format!("this repository cannot be read: {fault}"),
        ));
    }
    let is_plain = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '_' | '-' | '/' | '+');
    if spec.reference.starts_with('-') || !spec.reference.chars().all(is_plain) || spec.reference.contains("..") {
        let text = format!("`{}` names no branch or tag", spec.reference);
        problems.push(Problem::in_value(Code::InvalidServerValue, &["ref"], text));
    }
    if !spec.member.is_empty() {
        problems.push(Problem::in_key(
            Code::IdleRestriction,
            &["member"],
            "`member` has no meaning with `git`: the leader reads it",
        ));
    }
    problems
}

#[cfg(test)]
mod tests {
    use super::*;

    fn messages(spec: SourceSpec) -> Vec<String> {
        let found = problems(&Key::new("source", "site"), &spec);
        found.into_iter().map(|problem| problem.message).collect()
    }

    fn git(address: &str) -> SourceSpec {
        SourceSpec { git: address.to_owned(), ..SourceSpec::default() }
    }

    #[test]
    fn a_source_is_a_directory_or_a_repository() {
        assert_eq!(messages(SourceSpec::default()), ["this source needs `path` or `git`"]);
        let both = SourceSpec { path: "/etc".to_owned(), ..git("https://git.example/site") };
        assert_eq!(messages(both), ["a source has a `path` or a `git`, not both"]);
        let path = SourceSpec { path: "etc".to_owned(), verify: "x".to_owned(), ..SourceSpec::default() };
        assert_eq!(
            messages(path),
            [
                "`etc` is not an absolute path: the daemon cannot use relative paths",
                "`verify` has no meaning without `git`"
            ]
        );
    }

    #[test]
    fn addresses_that_could_run_something_or_hold_a_secret_are_refused() {
        for good in
            ["https://git.example/site.git", "ssh://git@git.example/site", "git@git.example:site", "file:///srv/site"]
        {
            assert_eq!(messages(git(good)), [""; 0], "{good}");
        }
        for bad in [
            "ext::sh -c id",
            "-oProxyCommand=x:y",
            "http://git.example/site",
            "https://me:sekret@git.example/site",
            "https://token@git.example/site",
            "ssh://-oProxyCommand=id/site",
            "/etc",
            "../x",
            "site",
            "--upload-pack=id",
            "file://../x",
            "file://host/x",
            "file:///srv/../etc",
            "https:///site",
            "https://git.example/a\nb",
            "git@git.example:a\0b",
            "git@git.example:a b",
            "https://git.example/\u{202e}x",
            "git@-oProxyCommand=id:x",
        ] {
            let found = messages(git(bad));
            assert_eq!(found.len(), 1, "{bad}");
            assert!(!found[0].contains("sekret") && !found[0].contains("token@"), "{found:?}");
        }
    }

    #[test]
    fn a_reference_is_a_name_and_no_option() {
        for bad in ["--upload-pack=id", "a b", "a..b"] {
            assert_eq!(messages(SourceSpec { reference: bad.to_owned(), ..git("file:///x") }).len(), 1, "{bad}");
        }
        assert_eq!(messages(SourceSpec { reference: "release/1.2".to_owned(), ..git("file:///x") }), [""; 0]);
    }

    #[test]
    fn layers_lie_below_and_variables_are_no_secrets() {
        let layers = ["base", "../other", "/etc"].map(str::to_owned).to_vec();
        let variables =
            [("POOL", "data"), ("DB_PASSWORD", "sekret")].map(|(name, value)| (name.to_owned(), value.to_owned()));
        let found = messages(SourceSpec {
            layers: crate::source::SourceLayers::Directories(layers),
            variables: Some(variables.into()),
            ..git("file:///x")
        });
        assert_eq!(
            found,
            [
                "`../other` is not a directory below the source",
                "`/etc` is not a directory below the source",
                "the variable `DB_PASSWORD` would be stored and shown as it is written",
            ]
        );
    }
}
