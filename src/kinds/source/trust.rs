//! Settings of a source that only users may change: its grants, its location while it has grants, its trusted
//! signers, and its commit statuses. Without this rule a source could pass its grants on to another source, or redirect one that has more.

use std::collections::BTreeSet;

use super::{SourceSpec, access, forge};
use crate::registry::Problem;
use seedbed_model::{Code, suggest};

/// The reasons why no source may change `old` into `new`.
pub fn beyond_sources(old: Option<&SourceSpec>, new: &SourceSpec) -> Vec<Problem> {
    let nothing = SourceSpec::default();
    let before = old.unwrap_or(&nothing);
    let mut problems: Vec<Problem> = granted(before, new).into_iter().map(|field| refuse(field, GIVES)).collect();
    let is_given = |key: &&str| new.config.value(key).is_some_and(|value| before.config.value(key) != Some(value));
    problems.extend(
        access::KEYS
            .into_iter()
            .filter(is_given)
            .map(|key| Problem { path: vec!["config".to_owned(), key.to_owned()], ..refuse(key, GIVES) }),
    );
    for key in forge::changed_keys(before, new) {
        problems.push(Problem { path: vec!["config".to_owned(), key.to_owned()], ..refuse(key, STATUSES) });
    }
    if has_any(new) {
        problems.extend(redirected(before, new).into_iter().map(|field| refuse(field, REDIRECTS)));
    }
    if is_weaker(&before.verify, &new.verify) {
        problems.push(refuse("verify", WEAKENS));
    }
    problems
}

const GIVES: &str = "would grant a source a permission that only users may grant";
const REDIRECTS: &str = "would change the location of a source that has permissions";
const STATUSES: &str = "would change how a source reports on commits, or which ones it accepts";
const WEAKENS: &str = "would accept commits without a signature of a trusted signer";

fn refuse(field: &str, what: &str) -> Problem {
    Problem::in_value(Code::GrantBySource, &[field], format!("`{field}` {what}"))
        .helping(format!("apply this one yourself: {}", suggest!("apply FILE")))
}

/// The grants that `new` has and `old` does not.
fn granted(old: &SourceSpec, new: &SourceSpec) -> Vec<&'static str> {
    let is_more = [
        ("raw", new.raw && !old.raw),
        ("exec", new.exec && !old.exec),
        ("secrets_dir", !new.secrets_dir.is_empty() && new.secrets_dir != old.secrets_dir),
        ("env", new.env.iter().any(|name| !old.env.contains(name))),
    ];
    is_more.into_iter().filter(|(_, is_more)| *is_more).map(|(field, _)| field).collect()
}

fn has_any(spec: &SourceSpec) -> bool {
    let has_credentials = [access::TOKEN, access::SSH_KEY, access::AGE_KEY, forge::API_TOKEN]
        .iter()
        .any(|key| spec.config.value(key).is_some());
    spec.may_be_raw() || !spec.secrets_dir.is_empty() || !spec.env.is_empty() || has_credentials
}

/// The changed fields that determine the content of the source.
pub fn redirected(old: &SourceSpec, new: &SourceSpec) -> Vec<&'static str> {
    let differs = [
        ("path", old.path != new.path),
        ("member", old.member != new.member),
        ("git", old.git != new.git),
        ("ref", old.reference != new.reference),
        ("verify", old.verify != new.verify),
        ("layers", old.layers != new.layers),
        ("variables", old.variables != new.variables),
    ];
    differs.into_iter().filter(|(_, differs)| *differs).map(|(field, _)| field).collect()
}

/// Whether `new` accepts a commit that `old` refuses.
fn is_weaker(old: &str, new: &str) -> bool {
    let lines = |text: &str| {
        let lines = text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with('#'));
        lines.map(str::to_owned).collect::<BTreeSet<_>>()
    };
    let (old, new) = (lines(old), lines(new));
    !old.is_empty() && (new.is_empty() || !new.is_subset(&old))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ops() -> SourceSpec {
        SourceSpec { git: "file:///a".to_owned(), exec: true, ..SourceSpec::default() }
    }

    fn fields(old: Option<&SourceSpec>, new: &SourceSpec) -> Vec<String> {
        beyond_sources(old, new).into_iter().map(|problem| problem.path.join(".")).collect()
    }

    #[test]
    fn a_source_gives_nothing_and_leaves_what_was_given_where_it_was() {
        assert_eq!(fields(None, &ops()), ["exec", "git"]);
        assert_eq!(fields(Some(&ops()), &ops()), [""; 0]);
        let elsewhere = SourceSpec { git: "file:///b".to_owned(), ..ops() };
        assert_eq!(fields(Some(&ops()), &elsewhere), ["git"]);
        let branch = SourceSpec { reference: "evil".to_owned(), layers: vec!["x".to_owned()].into(), ..ops() };
        assert_eq!(fields(Some(&ops()), &branch), ["ref", "layers"]);
        let dropped = SourceSpec { exec: false, ..elsewhere };
        assert_eq!(fields(Some(&ops()), &dropped), [""; 0], "what it was given is gone, and so is the danger");
        let plain = SourceSpec { exec: false, ..ops() };
        let given = |spec: SourceSpec| fields(Some(&plain), &spec);
        assert_eq!(given(SourceSpec { raw: true, ..plain.clone() }), ["raw"]);
        assert_eq!(given(SourceSpec { secrets_dir: "/run".to_owned(), ..plain.clone() }), ["secrets_dir"]);
        assert_eq!(given(SourceSpec { env: vec!["PW".to_owned()], ..plain.clone() }), ["env"]);
        assert_eq!(given(SourceSpec { description: "x".to_owned(), ..plain.clone() }), [""; 0]);
    }

    #[test]
    fn a_source_cannot_send_a_token_to_another_server() {
        let private = SourceSpec { config: [(access::TOKEN, "file:/etc/token")].into(), exec: false, ..ops() };
        assert_eq!(fields(None, &private), ["config.auth.token", "git"]);
        assert_eq!(fields(Some(&private), &SourceSpec { git: "https://b/c".to_owned(), ..private.clone() }), ["git"]);
    }

    #[test]
    fn a_source_cannot_open_a_gate() {
        let with = |requires: &str| SourceSpec {
            config: [(forge::API_TOKEN, "file:/etc/token"), (forge::REQUIRES, requires)].into(),
            exec: false,
            ..ops()
        };
        let gated = with("staging@bot");
        assert_eq!(fields(Some(&gated), &gated), [""; 0]);
        for opened in [with(""), with("staging")] {
            assert_eq!(fields(Some(&gated), &opened), ["config.status.requires"]);
        }
        assert_eq!(fields(Some(&gated), &SourceSpec { reference: "own".to_owned(), ..gated.clone() }), ["ref"]);
    }

    #[test]
    fn signers_become_fewer_and_never_more_or_none() {
        let with = |verify: &str| SourceSpec { verify: verify.to_owned(), exec: false, ..ops() };
        let both = with("a ssh-ed25519 AAA\nb ssh-ed25519 BBB\n");
        let (one, other) = (with("a ssh-ed25519 AAA\n"), with("c ssh-ed25519 CCC\n"));
        assert_eq!(fields(Some(&both), &one), [""; 0]);
        assert_eq!(fields(Some(&with("")), &one), [""; 0]);
        for weaker in [with(""), with("# nobody\n"), other] {
            assert_eq!(fields(Some(&one), &weaker), ["verify"]);
        }
        assert_eq!(fields(Some(&one), &both), ["verify"]);
        let path = SourceSpec { git: String::new(), path: "/x".to_owned(), ..with("") };
        assert_eq!(fields(Some(&one), &path), ["verify"]);
    }
}
